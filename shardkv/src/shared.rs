//! The state that a server's handlers and background tasks share.

use std::sync::{Arc, OnceLock};

use labrpc::End;
use shardctrler::{ConfigNum, Gid};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{
    configurations::POLL_INTERVAL,
    directory::{EndpointCache, MakeEnd},
    replica::GroupReplica,
    rpc::ShardKvError,
};

/// One server's identity, its view of the group, and the signals that wake its tasks.
pub struct Shared {
    pub(crate) gid: Gid,
    /// This server's name in traces.
    pub(crate) name: String,
    /// The server's `Rsm`, through which the tasks read the group's state and submit commands.
    pub(crate) replica: Box<dyn GroupReplica>,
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

impl Shared {
    /// Starts the background tasks of a server in group `gid`. Traces call the server `name`.
    pub fn start_tasks(
        replica: impl GroupReplica + 'static,
        gid: Gid,
        name: String,
        controller: &[End],
        make_end: MakeEnd,
    ) -> Arc<Shared> {
        let shared = Arc::new(Shared {
            gid,
            name,
            replica: Box::new(replica),
            directory: EndpointCache::new(make_end),
            behind: Notify::new(),
            reconfigured: Notify::new(),
            killed: CancellationToken::new(),
            catch_up_target: OnceLock::new(),
        });
        let (poller, mut controller) = (shared.clone(), shardctrler::Clerk::new(controller));
        shared.spawn_until_killed(async move {
            poller.learn_catch_up_target(&mut controller).await;
            poller.follow_configurations(controller).await;
        });
        shared.spawn_until_killed(shared.clone().move_shards());
        shared
    }

    /// Runs `forever` as a background task until the server is killed.
    fn spawn_until_killed(&self, forever: impl Future<Output = ()> + Send + 'static) {
        let killed = self.killed.clone();
        tokio::spawn(async move { killed.run_until_cancelled(forever).await });
    }

    /// Stops the background tasks.
    pub fn kill(&self) {
        self.killed.cancel();
    }

    /// Returns whether this server believes that it is the leader. It does no harm if that is out
    /// of date, because nothing takes effect until it has been committed.
    pub(crate) fn is_leader(&self) -> bool {
        self.replica.raft().get_state().1
    }

    /// Asks the controller how far this server must catch up. Followers do so too, so that they can
    /// take over while the controller is down.
    pub(crate) async fn learn_catch_up_target(&self, controller: &mut shardctrler::Clerk) {
        // If a whole cluster is starting, the controller needs as long as we do to elect a leader.
        let term = || self.replica.raft().get_state().0;
        while term() == 0 {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let newest = controller.newest().await.num;
        self.catch_up_target.get_or_init(|| newest);
    }

    /// Returns false while a new or restarted server may still be replaying old configurations.
    /// No official test depends on it, and you need not understand the reason that follows.
    ///
    /// A gid can join again on new servers. They replay the configurations from the start, and
    /// meanwhile seem to own shards whose data the old servers had. A write that they accepted then
    /// would be lost, so they neither serve nor pull a shard until they have caught up. It follows
    /// that a group with any client's session has caught up before, so it needs no controller to
    /// resume after a restart. A group without sessions does.
    pub(crate) fn has_caught_up(&self) -> bool {
        self.catch_up_target.get().is_some_and(|target| self.replica.config_num() >= *target)
            || self.replica.has_sessions()
    }

    /// Checks that this server may put a clerk's request into the log.
    ///
    /// # Errors
    /// Refuses the request until the server has caught up.
    pub fn check_caught_up(&self) -> Result<(), ShardKvError> {
        if self.has_caught_up() {
            return Ok(());
        }
        Err(if self.is_leader() { ShardKvError::NotReady } else { ShardKvError::WrongLeader })
    }

    // lab: 4B, helper
    /// Checks that this server is running, and has applied configuration `num`.
    ///
    /// # Errors
    /// Returns [`ShardKvError::NotReady`] otherwise.
    pub fn check_config_reached(&self, num: ConfigNum) -> Result<(), ShardKvError> {
        if self.killed.is_cancelled() {
            return Err(ShardKvError::NotReady);
        }
        if self.replica.config_num() < num {
            // The caller has a newer configuration than we do, so poll the controller now.
            self.behind.notify_one();
            return Err(ShardKvError::NotReady);
        }
        Ok(())
    }
}
