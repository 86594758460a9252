//! A group's state machine, and the server that replicates it.

use kvraft1::rsm::{Rsm, StateMachine};
use kvsrv1::{Error, Store, Version};
use labgob::{DecodeError, Decoder};
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize};
use tarpc::RequestName;

use crate::{
    shard::Shard,
    shardcfg::{ConfigNum, FIRST_GID, Gid, SHARDS, key_to_shard},
};

/// A request from a clerk or a controller, which is also the command in the log. The log orders
/// each Put before or after a freeze, and all servers of the group agree on that order.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Command {
    Get { key: String },
    Put { key: String, value: String, version: Version },
    Freeze { shard: usize, num: ConfigNum },
    Install { shard: usize, num: ConfigNum, store: Store },
    Delete { shard: usize, num: ConfigNum },
}

impl RequestName for Command {
    fn name(&self) -> &str {
        match self {
            Command::Get { .. } => "KVServer.Get",
            Command::Put { .. } => "KVServer.Put",
            Command::Freeze { .. } => "KVServer.FreezeShard",
            Command::Install { .. } => "KVServer.InstallShard",
            Command::Delete { .. } => "KVServer.DeleteShard",
        }
    }
}

/// The result of a [`Command`].
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Output {
    Get(Result<(String, Version), Error>),
    Put(Result<(), Error>),
    /// This group does not serve the key's shard, so the Get or Put was not executed.
    WrongGroup,
    /// The shard is frozen, and these are its keys.
    Frozen(Store),
    /// The requested step of a shard's move has been performed, either now or earlier.
    Done,
}

/// The state of one group.
pub(crate) struct GroupState {
    shards: [Shard; SHARDS],
}

impl GroupState {
    fn new(gid: Gid) -> GroupState {
        let shard = |_| if gid == FIRST_GID { Shard::initial() } else { Shard::default() };
        GroupState { shards: std::array::from_fn(shard) }
    }
}

impl StateMachine for GroupState {
    type Command = Command;
    type Output = Output;

    fn apply(&mut self, command: Command) -> Output {
        match command {
            Command::Get { key } => match self.shards[key_to_shard(&key)].store_if_serving() {
                Some(store) => Output::Get(store.get(&key)),
                None => Output::WrongGroup,
            },
            Command::Put { key, value, version } => {
                match self.shards[key_to_shard(&key)].store_if_serving() {
                    Some(store) => Output::Put(store.put(key, value, version)),
                    None => Output::WrongGroup,
                }
            }
            Command::Freeze { shard, num } => {
                self.shards[shard].freeze(num).map_or(Output::Done, Output::Frozen)
            }
            Command::Install { shard, num, store } => {
                self.shards[shard].install(num, store);
                Output::Done
            }
            Command::Delete { shard, num } => {
                self.shards[shard].delete(num);
                Output::Done
            }
        }
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.shards, out).expect("strings and numbers can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.shards = from.get()?;
        Ok(())
    }
}

/// One server of a group. Clones are handles to the same server.
#[derive(Clone)]
pub struct ShardServer {
    rsm: Rsm<GroupState>,
}

impl ShardServer {
    /// Starts a server of group `gid` from the state in `persister`, and returns immediately. It
    /// takes a snapshot when Raft's state approaches `maxraftstate` bytes, or never if that is
    /// `None`.
    ///
    /// A group that joins again without its storage needs new server names. Otherwise a clerk with
    /// an old configuration could read wrong values, because a fresh group accepts late installs,
    /// and a fresh group [`FIRST_GID`] serves every shard.
    pub fn start(
        gid: Gid,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ShardServer {
        ShardServer { rsm: Rsm::make(peers, me, persister, maxraftstate, GroupState::new(gid)) }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns this server's RPC services: one for clerks and controllers, and Raft's for the other
    /// servers.
    pub fn services(&self) -> labrpc::Server {
        kvraft1::group::services(&self.rsm)
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.rsm.kill();
    }
}
