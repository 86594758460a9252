//! Harness operations that the official tests never use: controller faults, link faults, and
//! inspecting which shards the groups hold.

use std::{panic::Location, time::Duration};

use cluster_core::ServerHandle;
use shardctrler_tests::{
    Clerk,
    common::{Config as Configuration, Gid},
};
use simulator::Symptom;
use tokio::time::Instant;

use super::{
    config::{Config, start_controller_server},
    solution::adapter,
};

/// The reason for skipping a test when servers do not report which shards they serve.
const SERVED_SHARDS_UNKNOWN_SKIP_REASON: &str =
    "this test needs the optional method ShardKvServer::serves()";

/// Returns how long the groups may take to reach the configuration `newest`. They may still have
/// every earlier configuration before them, and the lab's page allows a second for each.
pub(crate) fn time_to_reach(newest: &Configuration) -> Duration {
    Duration::from_secs(newest.num.max(30))
}

/// How often a test polls for a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Config {
    /// Moves `shard` to the group with the index `group`.
    #[track_caller]
    pub fn move_shard(
        &self,
        shard: usize,
        group: usize,
    ) -> impl Future<Output = Configuration> + Send {
        let step = self.sim().begin_step(format!("Move({shard}, {group})"));
        let (config, gid) = (self.clone(), self.group(group).gid);
        async move {
            let _step = step;
            let mut clerk = config.shared.changes.lock().await;
            let answer = clerk.move_shard(shard, gid).await;
            config.configuration_after_change("Move", answer, &mut **clerk).await
        }
    }

    /// Returns the controller server that believes it is the leader, if any.
    pub fn controller_leader(&self) -> Option<usize> {
        self.shared.controller.leader()
    }

    /// Crashes server `i` of the controller.
    pub fn shutdown_controller_server(&self, i: usize) {
        self.shared.controller.crash(i);
    }

    /// Starts server `i` of the controller from its storage, and connects it.
    pub fn start_controller(&self, i: usize) {
        start_controller_server(&self.shared.controller, i);
    }

    /// Returns the running servers of a group.
    pub fn running_servers(&self, group: usize) -> Vec<ServerHandle> {
        self.group(group).cluster.replicas()
    }

    /// Cuts or restores the links from server `i` of a group to its peers and to the controller.
    /// Clients and other groups can still reach it.
    pub fn set_server_isolated(&self, group: usize, i: usize, cut: bool) {
        let group = self.group(group);
        if cut {
            group.cluster.disconnect(i);
        } else {
            group.cluster.connect(i);
        }
        group.set_controller_reachable(i, !cut);
    }

    /// Returns the server of a group that believes it is the leader, if any.
    pub fn leader(&self, group: usize) -> Option<usize> {
        self.group(group).cluster.leader()
    }

    /// Returns the groups that serve a shard, according to each group's most advanced server. Skips
    /// the test if the solution does not report this.
    pub fn groups_serving(&self, shard: usize) -> Vec<Gid> {
        self.serving_groups_if_reported(shard)
            .unwrap_or_else(|| self.sim().skip(SERVED_SHARDS_UNKNOWN_SKIP_REASON))
    }

    /// Like `groups_serving`, but returns `None` if the solution does not report this.
    pub(crate) fn serving_groups_if_reported(&self, shard: usize) -> Option<Vec<Gid>> {
        let mut serving = Vec::new();
        for (index, group) in self.shared.groups.iter().enumerate() {
            if let Some(server) = self.most_advanced_server(index)
                && adapter().serves(&server, shard)?
            {
                serving.push(group.gid);
            }
        }
        Some(serving)
    }

    /// Describes which client asked for a key, and which groups serve it.
    pub(crate) fn describe_key(&self, client: &str, key: &str) -> String {
        let shard = adapter().key2shard(key);
        let serving = self.serving_groups_if_reported(shard);
        let serving =
            serving.map_or_else(String::new, |gids| format!(", now served by groups {gids:?}"));
        format!("asked by {client}; the key is in shard {shard}{serving}")
    }

    /// Returns the server of a group that has applied the most entries.
    fn most_advanced_server(&self, group: usize) -> Option<ServerHandle> {
        let applied =
            |server: &ServerHandle| server.status().map_or(0, |status| status.last_applied);
        self.running_servers(group).into_iter().max_by_key(applied)
    }

    /// Waits until every running server of these groups has reached the newest configuration and no
    /// shard is in transit, and fails if that does not happen. No client needs to use the service
    /// meanwhile. If servers do not report their progress, this sleeps for `usually` instead.
    #[track_caller]
    pub fn wait_for_shard_transfers(
        &self,
        groups: &[usize],
        usually: Duration,
    ) -> impl Future<Output = ()> + Send {
        let (config, groups) = (self.clone(), groups.to_vec());
        let at = Location::caller();
        async move {
            let newest = config.query_newest_config().await;
            let mut all = groups.iter().flat_map(|&group| config.running_servers(group));
            if all.any(|server| adapter().has_settled(&server, newest.num).is_none()) {
                return tokio::time::sleep(usually).await;
            }
            let open = || {
                groups
                    .iter()
                    .filter_map(|&group| config.describe_unsettled_group(group, &newest))
                    .collect()
            };
            config
                .wait_until_conditions_hold(
                    time_to_reach(&newest),
                    "all shards have arrived",
                    at,
                    open,
                )
                .await;
        }
    }

    /// Fails unless all groups finish their transfers. If servers do not report their progress,
    /// there is nothing to check, and this does not wait.
    #[track_caller]
    pub(crate) fn check_that_transfers_finish(&self) -> impl Future<Output = ()> + Send {
        self.wait_for_shard_transfers(&[0, 1, 2], Duration::ZERO)
    }

    /// Waits until these shards are served by their owners in `newest`, and fails if that takes
    /// longer than `limit`.
    #[track_caller]
    pub fn wait_until_owners_serve_shards(
        &self,
        newest: &Configuration,
        shards: &[usize],
        limit: Duration,
    ) -> impl Future<Output = ()> + Send {
        let (config, newest, shards) = (self.clone(), newest.clone(), shards.to_vec());
        let at = Location::caller();
        async move {
            let open = || {
                shards
                    .iter()
                    .filter_map(|&shard| config.describe_misplaced_shard(shard, &newest))
                    .collect()
            };
            config
                .wait_until_conditions_hold(
                    limit,
                    "all shards are served by their groups",
                    at,
                    open,
                )
                .await;
        }
    }

    /// Polls `open` until it lists no unmet conditions, and fails if some remain after `limit`.
    async fn wait_until_conditions_hold(
        &self,
        limit: Duration,
        what: &str,
        at: &'static Location<'static>,
        open: impl Fn() -> Vec<String> + Send,
    ) {
        let _step = self.sim().begin_step_at(format!("waiting until {what}"), at);
        let deadline = Instant::now() + limit;
        loop {
            let open = open();
            if open.is_empty() {
                return;
            }
            if Instant::now() > deadline {
                let message = format!(
                    "timed out after {limit:?} while waiting until {what}\n{}",
                    open.join("\n")
                );
                self.sim().fail_with_symptom_at(Symptom::Waiting, message, at);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Describes why a group has not settled in this configuration, or returns `None` if it has.
    fn describe_unsettled_group(&self, group: usize, newest: &Configuration) -> Option<String> {
        let is_behind =
            |server: &&ServerHandle| adapter().has_settled(server, newest.num) == Some(false);
        let behind = self.running_servers(group).iter().filter(is_behind).count();
        let (gid, num) = (self.group(group).gid, newest.num);
        (behind > 0).then(|| {
            format!(
                "group {gid}: has_settled({num}) is false on {behind} servers: these servers have not reached configuration {num}, or a shard transfer is unfinished. A shard without an owner does not count as an unfinished transfer"
            )
        })
    }

    /// Describes which groups serve a shard. Returns `None` if it is served by its owner in
    /// `newest` and by no other group.
    fn describe_misplaced_shard(&self, shard: usize, newest: &Configuration) -> Option<String> {
        let (serving, owner) = (self.groups_serving(shard), newest.shards[shard]);
        (serving != [owner]).then(|| {
            let num = newest.num;
            format!("shard {shard} should be served by group {owner} in configuration {num}, but is served by the groups {serving:?}")
        })
    }

    /// Creates a clerk of the controller whose server names start with `prefix`.
    pub(crate) fn make_controller_clerk(&self, prefix: &str) -> Box<dyn Clerk> {
        shardctrler_tests::adapter()
            .new_clerk(&self.shared.ends.make_controller_endpoints("tester", prefix).1)
    }
}
