//! What a cluster can do with a server, whatever lab it is of.

use labrpc::Server;
use raft::{Raft, Status, Term};
use tokio::sync::watch;

use crate::views;

/// How a server is handled from outside. Each suite makes them for the servers of its lab.
pub struct Controls {
    /// Notifies the server that it has been given up.
    pub kill: Box<dyn Fn() + Send + Sync>,
    /// What it offers on the network.
    pub services: Server,
    /// What it is doing, in one line. Must not block: `None` if it is busy.
    pub status: Box<dyn Fn() -> Option<String> + Send + Sync>,
    /// The same, field by field.
    pub look: Box<dyn Fn() -> Option<Status> + Send + Sync>,
    /// Its term, and whether it believes that it leads.
    pub state: Box<dyn Fn() -> (Term, bool) + Send + Sync>,
    /// The same with every change, if it reports them.
    pub changes: Option<watch::Receiver<(Term, bool)>>,
}

impl Controls {
    /// Those of a server on this Raft server.
    pub fn new(raft: &Raft, services: Server, kill: impl Fn() + Send + Sync + 'static) -> Controls {
        let (asked, looked_at, elected) = (raft.clone(), raft.clone(), raft.clone());
        #[cfg(feature = "disk")]
        let services = services.with(raft.piece_service()).with(raft.rejoin_service());
        Controls {
            kill: Box::new(kill),
            services,
            status: Box::new(move || views::status(&asked).map(|status| status.to_string())),
            look: Box::new(move || views::status(&looked_at)),
            state: Box::new(move || elected.get_state()),
            changes: views::watch_state(raft),
        }
    }
}
