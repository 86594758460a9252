//! For a solution that does not report when its term or its role changes: it is asked, again and again.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use labrpc::Network;
use raft::Term;
use tokio::sync::watch;

use super::{Cluster, controls::Controls};

/// Between two questions, as long as anybody sends something.
const INTERVAL: Duration = Duration::from_millis(20);

/// Between two questions when all is quiet. So long that a run in which nothing is alive can still be distinguished from one that goes on.
const QUIET_INTERVAL: Duration = Duration::from_secs(2);

impl<R: Clone + Send + 'static> Cluster<R> {
    /// The state of a server, as far as questions show it, until the server is dropped.
    pub(super) fn sample(&self, controls: &Arc<Controls>) -> watch::Receiver<(Term, bool)> {
        let (sender, receiver) = watch::channel((controls.state)());
        tokio::spawn(ask_again(self.net.clone(), Arc::downgrade(controls), sender));
        receiver
    }
}

async fn ask_again(net: Network, asked: Weak<Controls>, state: watch::Sender<(Term, bool)>) {
    let mut sent = 0;
    loop {
        let before = std::mem::replace(&mut sent, net.total_count());
        tokio::time::sleep(if sent == before { QUIET_INTERVAL } else { INTERVAL }).await;
        let Some(controls) = asked.upgrade() else { return };
        let now = (controls.state)();
        state.send_if_modified(|known| std::mem::replace(known, now) != now);
    }
}
