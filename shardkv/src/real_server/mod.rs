//! Lab 4 as real processes: how slots become shards, and addresses ends.

mod chunks;
mod registration;
mod transfers;

use std::{
    collections::HashMap,
    ops::RangeInclusive,
    sync::{Arc, Mutex, PoisonError},
};

use kvraft::{
    KvClerk,
    kv::Command,
    real_server::{Part, SLOTS, Steps, Store, slot, status::Members},
};
use labrpc::{End, tcp::Party};
use raft::Term;
use shardctrler::{Config, N_SHARDS};

pub use chunks::{
    Parts, Piece, ShardPieceEnd, ShardPieceService, ShardPieceServiceClient, next_piece,
};
pub use registration::Registration;
pub use transfers::{Transfer, TransferEnd, TransferService, TransferServiceClient, Transfers};

use crate::{Clerk, MakeEnd, ShardKvServer, key2shard};

/// How many slots each shard has; the last one has a few less.
const SLOTS_PER_SHARD: u16 = SLOTS.div_ceil(N_SHARDS as u16);

/// The key under which Lab 4 keeps what people call `key`. Shards go by first letters; people's keys should be spread
/// evenly, and those with the same part in braces stay together. So the shard of the key's slot comes first, as the
/// digit that leads there.
pub fn kept_key(key: &str, slot: u16) -> String {
    format!("{}{key}", digit(shard(slot)))
}

/// The digit that leads to a shard.
fn digit(shard: usize) -> char {
    let digit = (b'0'..=b'9').map(char::from).find(|digit| key2shard(&digit.to_string()) == shard);
    digit.expect("the ten digits cover the ten shards")
}

fn shard(slot: u16) -> usize {
    usize::from(slot / SLOTS_PER_SHARD)
}

/// The slots of a shard.
fn slots(shard: usize) -> RangeInclusive<u16> {
    let first = shard as u16 * SLOTS_PER_SHARD;
    first..=(first + SLOTS_PER_SHARD).min(SLOTS) - 1
}

/// A client of either lab, for keys as people call them.
pub enum AnyClerk {
    /// Of the one group of Lab 3.
    Lab3(KvClerk),
    /// Of all groups that Lab 4's controller knows.
    Lab4(Box<Clerk>),
}

impl AnyClerk {
    /// Has a command carried out, exactly once. Retries for ever.
    pub async fn submit(&mut self, mut command: Command) -> String {
        match self {
            AnyClerk::Lab3(clerk) => clerk.carry_out(command).await,
            AnyClerk::Lab4(clerk) => {
                if let Command::Get { key }
                | Command::Put { key, .. }
                | Command::Append { key, .. } = &mut command
                {
                    *key = kept_key(key, slot(key));
                }
                clerk.submit(command).await
            }
        }
    }

    /// Appends to a value, exactly once. Unlike [`Command::Append`], this keeps the size limit.
    ///
    /// # Errors
    /// The server's message if the value would become too large. Nothing has changed then.
    pub async fn append(&mut self, key: String, value: String) -> Result<(), String> {
        let key = match self {
            AnyClerk::Lab3(_) => key,
            AnyClerk::Lab4(_) => kept_key(&key, slot(&key)),
        };
        let output = self.submit(Command::Steps(Steps::append(key, value))).await;
        Steps::refusal(&output).map_or(Ok(()), Err)
    }
}

/// Ends by address: one for each, however often it is asked for.
#[derive(Clone)]
pub struct Directory {
    party: Party,
    ends: Arc<Mutex<HashMap<String, End>>>,
}

impl Directory {
    /// Of all that `party` can reach.
    pub fn new(party: Party) -> Self {
        Directory { party, ends: Arc::default() }
    }

    /// The end to the server at `address`: in a real cluster, that is what the configurations call it.
    pub fn end(&self, address: &str) -> End {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        ends.entry(address.to_owned()).or_insert_with(|| self.party.end(address)).clone()
    }

    /// The labs' `make_end`.
    pub fn make_end(&self) -> MakeEnd {
        let directory = self.clone();
        Arc::new(move |address| directory.end(address))
    }
}

/// One server of Lab 4 behind the door for Redis clients, and the way to the others.
pub struct ShardStore {
    server: ShardKvServer,
    directory: Directory,
    controller: Vec<End>,
    members: Members,
}

impl ShardStore {
    /// Finds the others in `directory`, and asks the `controller` where to look.
    pub fn new(server: ShardKvServer, directory: Directory, controller: Vec<End>) -> Self {
        ShardStore { server, directory, controller, members: Members::default() }
    }

    /// The newest configuration that this server has heard of.
    fn config(&self) -> Config {
        self.server.rsm().inspect(|group| group.config().clone())
    }
}

impl Store for ShardStore {
    type Clerk = Clerk;

    const ASKS_HERE_FIRST: bool = false;

    fn clerk(&self) -> Clerk {
        Clerk::new(&self.controller, self.directory.make_end())
    }

    async fn submit(clerk: &mut Clerk, command: Command) -> String {
        clerk.submit(command).await
    }

    fn key(&self, key: String, slot: u16) -> String {
        kept_key(&key, slot)
    }

    fn called(kept: &str) -> &str {
        kept.get(1..).unwrap_or_default()
    }

    fn places(&self) -> Vec<Option<String>> {
        let shards = self.config().shards;
        let is_ours = |shard: usize| shards[shard] == self.server.shared.gid;
        (0..N_SHARDS).map(|shard| is_ours(shard).then(|| digit(shard).to_string())).collect()
    }

    fn part(slot: u16) -> usize {
        shard(slot)
    }

    fn keeps(&self, slot: u16) -> Option<Term> {
        let (term, is_leader) = self.server.raft().get_state();
        let is_ours = || {
            self.server
                .rsm()
                .inspect(|group| group.config().shards[shard(slot)] == self.server.shared.gid)
        };
        (is_leader && is_ours()).then_some(term)
    }

    async fn parts(&self) -> Vec<Part> {
        let config = self.config();
        let mut parts = Vec::new();
        for (gid, servers) in &config.groups {
            let group = servers.iter().map(|server| (server.clone(), self.directory.end(server)));
            let shards = (0..N_SHARDS).filter(|&shard| config.shards[shard] == *gid);
            let (slots, servers) =
                (shards.map(slots).collect(), self.members.ask(group.collect()).await);
            parts.push(Part { slots, servers });
        }
        parts
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{Latency, Network};
    use raft::Persister;

    use super::{
        transfers::tests::{OTHER, OWN, reconfigure},
        *,
    };

    #[test]
    fn every_slot_has_its_shard() {
        let shards: Vec<usize> = (0..SLOTS).map(|slot| key2shard(&kept_key("k", slot))).collect();
        assert!(shards.is_sorted() && shards[0] == 0 && shards.last() == Some(&9), "{shards:?}");
        assert!(
            (0..N_SHARDS).flat_map(slots).eq(0..SLOTS),
            "no slot twice, and none that nobody knows"
        );
    }

    /// Goal: a controller that runs for years needs no more and more memory. Method: ask for what it refuses, since
    /// every new configuration is kept.
    #[tokio::test(start_paused = true)]
    async fn a_controller_has_a_short_log() {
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

    /// Goal: a client that wants to be redirected is, when its keys have gone to another group. Method: a leader
    /// whose shards come and go.
    #[tokio::test(start_paused = true)]
    async fn a_leader_keeps_the_keys_of_its_group_only() {
        let group = transfers::tests::leader().await;
        let directory = Directory::new(Party::new("lab", "test").expect("names"));
        let store = ShardStore::new(group.server().clone(), directory, Vec::new());
        for (num, gid, keeps) in [(1, OWN, true), (2, OTHER, false)] {
            reconfigure(&group, num, gid).await.expect("it leads");
            assert_eq!(store.keeps(0).is_some(), keeps, "configuration {num}");
        }
        group.server().kill();
    }
}
