//! The state that a server's handlers and background tasks share.

use std::sync::OnceLock;

use shardctrler::{ConfigNum, Gid};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{
    configurations::POLL_INTERVAL, directory::EndpointCache, generic::Replicated, machine::Status,
};

/// One server's identity, its replicated state machine, and the signals that wake its tasks.
pub(crate) struct Shared<R> {
    pub(crate) gid: Gid,
    /// This server's name in traces.
    pub(crate) name: String,
    pub(crate) rsm: R,
    pub(crate) directory: EndpointCache,
    /// Lets a handler wake the polling task if another group has a newer configuration. Like
    /// `reconfigured`, it only saves time, so it need not be used.
    pub(crate) behind: Notify,
    /// Lets the polling task wake `move_shards` after a new configuration.
    pub(crate) reconfigured: Notify,
    pub(crate) killed: CancellationToken,
    /// A configuration that was the controller's newest at some time after this server started.
    pub(crate) catch_up_target: OnceLock<ConfigNum>,
}

impl<R: Replicated> Shared<R> {
    /// Returns whether this server believes that it is the leader. It does no harm if that is out
    /// of date, because nothing takes effect until it has been committed.
    pub(crate) fn is_leader(&self) -> bool {
        self.rsm.raft().get_state().1
    }

    /// Asks the controller how far this server must catch up. Followers do so too, so that they can
    /// take over while the controller is down.
    pub(crate) async fn learn_catch_up_target(&self, controller: &mut shardctrler::Clerk) {
        // If a whole cluster is starting, the controller needs as long as we do to elect a leader.
        while self.rsm.raft().get_state().0 == 0 {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let newest = controller.newest().await.num;
        self.catch_up_target.get_or_init(|| newest);
    }

    /// Returns whether this group is past all configurations that may have meant other servers.
    ///
    /// A gid can join again on new servers. They replay the configurations from the start, and
    /// meanwhile seem to own shards whose data the old servers had. A write that they accepted then
    /// would be lost, so they neither serve nor pull a shard until they have caught up. It follows
    /// that a group with any client's session has caught up before, so it needs no controller to
    /// resume after a restart. A group without sessions does.
    pub(crate) fn has_caught_up(&self) -> bool {
        let has_sessions = |status: &Status<R::Store>| match status {
            Status::Serving(shard) | Status::Parked(shard) => !shard.sessions().is_empty(),
            Status::Absent | Status::Arriving => false,
        };
        self.rsm.inspect(|group| {
            self.catch_up_target.get().is_some_and(|target| group.config().num >= *target)
                || group.shards().iter().any(has_sessions)
        })
    }
}
