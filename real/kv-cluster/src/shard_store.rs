//! Connects the service of Lab 4 to the Redis front end, and maps Redis slots to shards.

use std::ops::RangeInclusive;

use labrpc::End;
use raft::Term;
use redis_front_end::{Batch, Group, SLOTS, Store};
use server_process::{founding::FoundedPart, one_group::OneGroup, status::Members};
use shardctrler::{Config, ConfigNum, N_SHARDS};
use shardkv::key2shard;

use crate::{
    Command, ShardClerk,
    group::{Directory, GroupServer, Router, controller},
};

/// The number of Redis slots in each shard. The last shard has a few less.
const SLOTS_PER_SHARD: u16 = SLOTS.div_ceil(N_SHARDS as u16);

/// Why a command is refused before the first group has joined, or after the last has left.
pub const NO_GROUP_MESSAGE: &str =
    "the cluster has no group, so nothing was done. Add one with `kvctl join GROUP HOST:PORT,…`";

/// Returns the key under which Lab 4 stores a client's `key`, which belongs to `slot`.
///
/// The lab assigns a key to a shard by its first byte. Clients' keys should be spread by their slot
/// instead, so the stored key starts with a digit that selects the slot's shard.
pub fn stored_key(key: &str, slot: u16) -> String {
    format!("{}{key}", key_prefix_for_shard(shard_of_slot(slot)))
}

/// Returns the digit that [`key2shard`] maps to this shard.
fn key_prefix_for_shard(shard: usize) -> char {
    let digit = (b'0'..=b'9').map(char::from).find(|digit| key2shard(&digit.to_string()) == shard);
    digit.expect("the ten digits cover the ten shards")
}

/// Returns the shard that contains a Redis slot.
fn shard_of_slot(slot: u16) -> usize {
    usize::from(slot / SLOTS_PER_SHARD)
}

/// Returns the slots of a shard.
fn slots_of_shard(shard: usize) -> RangeInclusive<u16> {
    let first = shard as u16 * SLOTS_PER_SHARD;
    first..=(first + SLOTS_PER_SHARD).min(SLOTS) - 1
}

/// The [`Store`] of one server of Lab 4, through which it serves Redis clients.
pub struct ShardStore {
    server: GroupServer,
    directory: Directory,
    controller: Vec<End>,
    /// A clerk of the controller, and the newest configuration that it has fetched.
    newest: tokio::sync::Mutex<(shardctrler::Clerk, Config)>,
    members: Members,
    router: Option<Router>,
    controller_group: Option<OneGroup>,
}

impl ShardStore {
    /// Creates the store. It asks `controller` which group owns a key, and reaches that group
    /// through `directory`.
    pub fn new(server: GroupServer, directory: Directory, controller: Vec<End>) -> Self {
        let controller: Vec<End> = controller.iter().map(controller::checked_controller).collect();
        let newest = (shardctrler::Clerk::new(&controller), Config::default()).into();
        ShardStore {
            server,
            directory,
            controller,
            newest,
            members: Members::default(),
            router: None,
            controller_group: None,
        }
    }

    /// Makes the store refuse the keys of a group that `router` finds in another cluster.
    #[must_use]
    pub fn with_router(self, router: Router) -> Self {
        ShardStore { router: Some(router), ..self }
    }

    /// Makes the store refuse all keys while this controller waits for `kvctl init`.
    #[must_use]
    pub fn with_controller(self, controller: OneGroup) -> Self {
        ShardStore { controller_group: Some(controller), ..self }
    }

    /// Returns whether the cluster has no group, given that this server's configuration `num` has
    /// none. Asks the controller, because a group may have joined since.
    async fn has_no_group(&self, num: ConfigNum) -> bool {
        let (clerk, newest) = &mut *self.newest.lock().await;
        if newest.num <= num || newest.groups.is_empty() {
            *newest = clerk.newest().await;
        }
        newest.groups.is_empty()
    }

    /// Returns the latest configuration that this server has applied.
    fn config(&self) -> Config {
        self.server.inspect(|group| group.config.clone())
    }
}

impl Store for ShardStore {
    type Clerk = ShardClerk;

    const TRIES_LOCAL_FIRST: bool = false;
    const IS_SHARDED: bool = true;

    fn clerk(&self) -> ShardClerk {
        ShardClerk::new(&self.controller, self.directory.make_end())
    }

    async fn submit(clerk: &mut ShardClerk, batch: Batch) -> String {
        clerk.submit(Command::Steps(batch.into())).await
    }

    fn stored_key(&self, key: String, slot: u16) -> String {
        stored_key(&key, slot)
    }

    /// Converts a stored key back to the client's key, by removing the digit that selects the
    /// shard.
    fn client_key(stored: &str) -> &str {
        stored.get(1..).unwrap_or_default()
    }

    /// Returns, for each shard, the prefix of its stored keys if this group owns it.
    fn shard_key_prefixes(&self) -> Vec<Option<String>> {
        let (shards, gid) = self.server.inspect(|group| (group.config.shards, group.gid));
        let is_ours = |shard: usize| shards[shard] == gid;
        (0..N_SHARDS)
            .map(|shard| is_ours(shard).then(|| key_prefix_for_shard(shard).to_string()))
            .collect()
    }

    fn shard(slot: u16) -> usize {
        shard_of_slot(slot)
    }

    fn leader_term(&self, slot: u16) -> Option<Term> {
        let (term, is_leader) = self.server.raft().get_state();
        let is_ours =
            || self.server.inspect(|group| group.config.shards[shard_of_slot(slot)] == group.gid);
        (is_leader && is_ours()).then_some(term)
    }

    async fn refusal(&self, shard: usize) -> Option<String> {
        let (num, gid, addresses) = self.server.inspect(|group| {
            let config = &group.config;
            (config.num, config.shards[shard], config.servers_of(shard).map(<[_]>::to_vec))
        });
        if num == 0
            && let Some(controller) = &self.controller_group
            && controller.is_unfounded().await
        {
            return Some(FoundedPart::Controller.describe_unfounded());
        }
        let Some(addresses) = addresses else {
            return self.has_no_group(num).await.then(|| NO_GROUP_MESSAGE.into());
        };
        self.router.as_ref()?.refusal(gid, &addresses).await
    }

    async fn groups(&self) -> Vec<Group> {
        let config = self.config();
        let mut groups = Vec::new();
        for (gid, servers) in &config.groups {
            let group = servers.iter().map(|server| (server.clone(), self.directory.end(server)));
            let shards = (0..N_SHARDS).filter(|&shard| config.shards[shard] == *gid);
            let servers = self.members.ask(group.collect()).await.into_iter().map(Into::into);
            let slots = shards.map(slots_of_shard).collect();
            groups.push(Group { slots, servers: servers.collect() });
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{Latency, Network};
    use labrpc_tcp::Party;
    use raft::Persister;

    use super::*;
    use crate::group::transfers::tests::{OTHER, OWN, leader, reconfigure};

    #[test]
    fn every_slot_belongs_to_exactly_one_shard() {
        let shards: Vec<usize> = (0..SLOTS).map(|slot| key2shard(&stored_key("k", slot))).collect();
        assert!(shards.is_sorted() && shards[0] == 0 && shards.last() == Some(&9), "{shards:?}");
        assert!(
            (0..N_SHARDS).flat_map(slots_of_shard).eq(0..SLOTS),
            "the shards must cover each slot exactly once"
        );
    }

    /// A controller that runs for years must not need ever more memory. The test sends rejected
    /// commands, because accepted ones create configurations that are kept.
    #[tokio::test(start_paused = true)]
    async fn the_controller_compacts_its_log() {
        let (net, persister) = (Network::new(1, Latency::None), Persister::new());
        let end = net.make_end("controller");
        let server = shardctrler::start_server(vec![end.client()], 0, persister.clone());
        net.add_server("controller", server.services());
        net.connect("controller", "controller");
        net.enable("controller", true);
        let mut clerk = shardctrler::Clerk::new(&[end]);
        for _ in 0..1000 {
            clerk.leave(&[1; 100]).await.expect_err("there is no such group");
        }
        assert!(persister.raft_state_size() < 1 << 16, "{} bytes", persister.raft_state_size());
        server.kill();
    }

    /// A leader must stop claiming a slot once its shard has moved, so that clients are redirected.
    #[tokio::test(start_paused = true)]
    async fn a_leader_reports_ownership_of_only_the_redis_slots_of_its_group() {
        let group = leader().await;
        let directory = Directory::new(Party::new("lab", "test").expect("the names are valid"));
        let store = ShardStore::new(group.server().clone(), directory, Vec::new());
        for (num, gid, keeps) in [(1, OWN, true), (2, OTHER, false)] {
            reconfigure(&group, num, gid).await.expect("the server is the leader");
            assert_eq!(store.leader_term(0).is_some(), keeps, "configuration {num}");
        }
        group.server().kill();
    }
}
