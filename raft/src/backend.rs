//! The few steps of [`node`](crate::node) that depend on where the server stores its state.
//!
//! The labs use [`InMemoryBackend`], for which a save is complete when the call returns. A server
//! with a disk has to wait for its saves, and so uses another implementation of [`Backend`].

use std::{fmt::Debug, sync::Arc};

use bytes::Bytes;
use labrpc::Service;
use tarpc::server::Serve;

#[cfg(feature = "server")]
use crate::real_server;
use crate::{
    Index, Persister, Raft, RaftEnd, node::Shared, ready::Message, rpc::RaftService, state::Core,
};

/// The steps of a server that depend on its storage. The default methods suit storage that saves
/// immediately and never loses data.
pub(crate) trait Backend: Debug + Send + Sync {
    /// Sends a request in the background, and passes the reply to the core.
    fn send(&self, shared: Arc<Shared>, message: Message);

    /// Saves the service's snapshot, and discards the log up to `index`.
    fn snapshot(&self, shared: &Arc<Shared>, index: Index, snapshot: Bytes);

    /// Returns the RPC service that the peers call.
    fn service(&self, raft: Raft) -> Service {
        Service::new("RaftService", move |ctx, request| raft.clone().serve().serve(ctx, request))
    }

    /// Called once, after the server's tasks have been spawned.
    fn after_start(&self, _shared: &Arc<Shared>) {}

    /// Called before the ticker checks the election timeout.
    fn before_tick(&self, _shared: &Shared) {}

    /// Called with the lock held, after a change has been passed to the persister.
    fn after_save(&self, _shared: &Arc<Shared>, _core: &Core) {}

    /// Returns the role that reports should show instead of follower, candidate or leader, if any.
    fn special_role(&self) -> Option<&'static str> {
        None
    }

    /// Returns the state of the features that only real servers use.
    #[cfg(feature = "server")]
    fn real_server(&self) -> &real_server::RealServerState;
}

/// The backend of the labs.
#[derive(Debug)]
pub(crate) struct InMemoryBackend {
    /// Needed because [`Raft::read_index`] and [`Raft::piece_service`] also work without a disk.
    #[cfg(feature = "server")]
    pub(crate) real_server: real_server::RealServerState,
}

impl Backend for InMemoryBackend {
    fn send(&self, shared: Arc<Shared>, message: Message) {
        tokio::spawn(shared.send(message));
    }

    fn snapshot(&self, shared: &Arc<Shared>, index: Index, snapshot: Bytes) {
        shared.compact_log(index, snapshot);
    }

    #[cfg(feature = "server")]
    fn real_server(&self) -> &real_server::RealServerState {
        &self.real_server
    }
}

/// Returns the backend that suits `persister`, and `core` configured for that backend.
#[cfg(feature = "server")]
pub(crate) fn choose(
    core: Core,
    peers: &[RaftEnd],
    persister: &Persister,
) -> (Box<dyn Backend>, Core) {
    let state = real_server::RealServerState::new(peers, persister, core.me);
    if !persister.is_on_disk() && !state.may_lose_data() {
        return (Box::new(InMemoryBackend { real_server: state }), core);
    }
    let core = core.sent_in_pieces();
    let core = if persister.is_on_disk() { core.saved_later() } else { core };
    (Box::new(real_server::DurableBackend(state)), core)
}

/// Returns the in-memory backend, which is the only one in this build, together with the unchanged
/// `core`.
#[cfg(not(feature = "server"))]
pub(crate) fn choose(
    core: Core,
    _peers: &[RaftEnd],
    persister: &Persister,
) -> (Box<dyn Backend>, Core) {
    assert!(!persister.is_on_disk(), "this build of Raft supports only in-memory storage");
    (Box::new(InMemoryBackend {}), core)
}
