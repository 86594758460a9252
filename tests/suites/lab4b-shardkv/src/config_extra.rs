//! What the official tests never do: to the controller, to the links, and to find out what groups have.

use std::{panic::Location, time::Duration};

use protocol::FailureKind;
use shardctrler::{Config as Configuration, Gid};
use shardctrler_suite::interface::Clerk;
use shardkv::ShardKvServer;
use tokio::time::Instant;

use super::{
    config::{Config, start_controller_server},
    group::SERVERS,
    views,
};

/// What is said where servers do not report which shards they serve.
const NEEDS_VIEWS: &str = "this test needs the optional method ShardKvServer::serves()";

/// When shards that are still on their way will not arrive any more: configurations may be taken one by one, ten a second, each with its shard transfers.
const ARRIVED_WITHIN: Duration = Duration::from_secs(30);

/// How often a test looks whether something has come about.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

impl Config {
    /// Moves one shard to one group, by its index.
    #[track_caller]
    pub fn move_shard(&self, shard: usize, group: usize) -> impl Future<Output = Configuration> + Send {
        let step = self.sim().step(format!("Move({shard}, {group})"));
        let (config, gid) = (self.clone(), self.group(group).gid);
        async move {
            let _step = step;
            let mut clerk = config.shared.changes.lock().await;
            let answer = Clerk::move_shard(&mut *clerk, shard, gid).await;
            config.made("Move", answer, &mut clerk).await
        }
    }

    /// The leader of the controller, if one of its servers thinks it is.
    pub fn controller_leader(&self) -> Option<usize> {
        self.shared.controller.leader()
    }

    /// Crashes server `i` of the controller.
    pub fn shutdown_controller(&self, i: usize) {
        self.shared.controller.crash(i);
    }

    /// Starts server `i` of the controller from its storage, and connects it.
    pub fn start_controller(&self, i: usize) {
        start_controller_server(&self.shared.controller, i);
    }

    /// The living servers of a group.
    pub fn replicas(&self, group: usize) -> Vec<ShardKvServer> {
        (0..SERVERS).filter_map(|i| self.group(group).cluster.replica(i)).collect()
    }

    /// Cuts every link of server `i` of a group, or restores them: to its group and to the controller. Clients and other groups still
    /// reach it.
    pub fn isolate(&self, group: usize, i: usize, cut: bool) {
        let group = self.group(group);
        if cut {
            group.cluster.disconnect(i);
        } else {
            group.cluster.connect(i);
        }
        group.reach_controller(i, !cut);
    }

    /// The leader of a group, if one of its servers thinks it is.
    pub fn leader(&self, group: usize) -> Option<usize> {
        let leads = |&i: &usize| {
            let server = self.group(group).cluster.replica(i);
            server.is_some_and(|server| server.raft().get_state().1)
        };
        (0..SERVERS).find(leads)
    }

    /// Which groups serve a shard, as their most advanced servers have it. Skips the test if they do not say.
    pub fn serving(&self, shard: usize) -> Vec<Gid> {
        self.known_serving(shard).unwrap_or_else(|| self.sim().skip(NEEDS_VIEWS))
    }

    fn known_serving(&self, shard: usize) -> Option<Vec<Gid>> {
        let mut serving = Vec::new();
        for (index, group) in self.shared.groups.iter().enumerate() {
            if let Some(server) = self.foremost(index)
                && views::serves(&server, shard)?
            {
                serving.push(group.gid);
            }
        }
        Some(serving)
    }

    /// Which client has asked for a key, and which groups serve it, in words.
    pub(super) fn describe_key(&self, client: &str, key: &str) -> String {
        let shard = shardkv::key2shard(key);
        let serving = self.known_serving(shard);
        let serving = serving.map_or_else(String::new, |gids| format!(", which groups {gids:?} serve now"));
        format!("asked by {client}; the key is in shard {shard}{serving}")
    }

    /// The server of a group that has got farthest.
    fn foremost(&self, group: usize) -> Option<ShardKvServer> {
        let applied = |server: &ShardKvServer| {
            cluster::views::status(server.raft()).map_or(0, |status| status.last_applied)
        };
        self.replicas(group).into_iter().max_by_key(applied)
    }

    /// Whether a group waits for shards, if it says.
    pub(super) fn awaits_shards(&self, group: usize) -> Option<bool> {
        views::awaits_shards(&self.foremost(group)?)
    }

    /// Waits until every living server of these groups has taken the newest configuration and no shard is on its way, and fails if that
    /// does not come about. Nobody need use the service meanwhile. Servers that do not say how far they are get `usually`.
    #[track_caller]
    pub fn settle(&self, groups: &[usize], usually: Duration) -> impl Future<Output = ()> + Send {
        let (config, groups) = (self.clone(), groups.to_vec());
        let at = Location::caller();
        async move {
            let newest = config.newest().await;
            let mut all = groups.iter().flat_map(|&group| config.replicas(group));
            if all.any(|server| views::has_settled(&server, newest.num).is_none()) {
                return tokio::time::sleep(usually).await;
            }
            let open = || groups.iter().filter_map(|&group| config.unsettled(group, &newest)).collect();
            config.within(ARRIVED_WITHIN, "all shards have arrived", at, open).await;
        }
    }

    /// Waits until these shards are served by the groups that this configuration says, and fails if that takes longer than `limit`.
    #[track_caller]
    pub fn must_serve(
        &self,
        newest: &Configuration,
        shards: &[usize],
        limit: Duration,
    ) -> impl Future<Output = ()> + Send {
        let (config, newest, shards) = (self.clone(), newest.clone(), shards.to_vec());
        let at = Location::caller();
        async move {
            let open = || shards.iter().filter_map(|&shard| config.misplaced(shard, &newest)).collect();
            config.within(limit, "all shards are served by their groups", at, open).await;
        }
    }

    /// Looks again and again, and fails if something is still open after `limit`.
    async fn within(
        &self,
        limit: Duration,
        what: &str,
        at: &'static Location<'static>,
        open: impl Fn() -> Vec<String> + Send,
    ) {
        let _step = self.sim().step_at(format!("waiting until {what}"), at);
        let deadline = Instant::now() + limit;
        loop {
            let open = open();
            if open.is_empty() {
                return;
            }
            if Instant::now() > deadline {
                let message =
                    format!("{what}: this has not come about within {limit:?}\n{}", open.join("\n"));
                self.sim().fail_at(FailureKind::Check, message, at);
            }
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    }

    /// What keeps a group from having come to rest in this configuration.
    fn unsettled(&self, group: usize, newest: &Configuration) -> Option<String> {
        let is_behind = |server: &&ShardKvServer| views::has_settled(server, newest.num) == Some(false);
        let behind = self.replicas(group).iter().filter(is_behind).count();
        let (gid, num) = (self.group(group).gid, newest.num);
        (behind > 0).then(|| {
            format!(
                "group {gid}: has_settled({num}) is false on {behind} servers: they are behind, or have shards on their way (one without an owner is not)"
            )
        })
    }

    /// How a shard is not where this configuration says.
    fn misplaced(&self, shard: usize, newest: &Configuration) -> Option<String> {
        let (serving, owner) = (self.serving(shard), newest.shards[shard]);
        (serving != [owner]).then(|| {
            let num = newest.num;
            format!("shard {shard} should be served by group {owner} in configuration {num}, and is by {serving:?}")
        })
    }

    /// Starts all groups again, from storage, so that they ask the controller whose servers' names begin so.
    pub(super) fn start_groups_under(&self, controller: &str) {
        for (index, group) in self.shared.groups.iter().enumerate() {
            self.shutdown_group(index);
            (0..SERVERS).for_each(|i| group.start_server(i, controller));
        }
    }

    /// A clerk of the controller whose servers' names begin so.
    pub(super) fn controller_clerk(&self, prefix: &str) -> shardctrler::Clerk {
        shardctrler::Clerk::new(&self.shared.ends.to_controller("tester", prefix).1)
    }
}
