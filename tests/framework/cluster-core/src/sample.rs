//! Polls the term and role of a solution that does not report their changes.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use labrpc::Network;
use raft_storage::Term;
use tokio::sync::watch;

use super::{Cluster, controls::ServerControls};

/// The polling interval while messages are being sent.
const ACTIVE_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The polling interval while the network is quiet. It is long enough that a deadlocked run can
/// still be distinguished from an active one.
const QUIET_POLL_INTERVAL: Duration = Duration::from_secs(2);

impl<R: Clone + Send + 'static> Cluster<R> {
    /// Polls a server's term and leadership until the server is dropped. Returns a channel that
    /// receives each change.
    pub(super) fn spawn_state_poller(
        &self,
        controls: &Arc<ServerControls>,
    ) -> watch::Receiver<(Term, bool)> {
        let (sender, receiver) = watch::channel((controls.state)());
        tokio::spawn(poll_state(self.net.clone(), Arc::downgrade(controls), sender));
        receiver
    }
}

async fn poll_state(net: Network, asked: Weak<ServerControls>, state: watch::Sender<(Term, bool)>) {
    let mut sent = 0;
    loop {
        let before = std::mem::replace(&mut sent, net.total_count());
        tokio::time::sleep(if sent == before { QUIET_POLL_INTERVAL } else { ACTIVE_POLL_INTERVAL })
            .await;
        let Some(controls) = asked.upgrade() else { return };
        let now = (controls.state)();
        state.send_if_modified(|known| std::mem::replace(known, now) != now);
    }
}
