//! The key/value service as a state machine, and the server that replicates it.

use kvsrv1::{Error, Store, Version};
use labgob::{DecodeError, Decoder};
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize};
use tarpc::RequestName;

use crate::{
    group,
    rsm::{Rsm, StateMachine},
};

/// A clerk's request, which is also the command in the log.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Command {
    Get { key: String },
    Put { key: String, value: String, version: Version },
}

impl RequestName for Command {
    fn name(&self) -> &str {
        match self {
            Command::Get { .. } => "KVServer.Get",
            Command::Put { .. } => "KVServer.Put",
        }
    }
}

/// The result of a [`Command`]. Each variant belongs to the command of the same name.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum Output {
    Get(Result<(String, Version), Error>),
    Put(Result<(), Error>),
}

/// Lab 2's store as a state machine.
#[derive(Default)]
pub(crate) struct Database {
    store: Store,
}

impl StateMachine for Database {
    type Command = Command;
    type Output = Output;

    fn apply(&mut self, command: Command) -> Output {
        match command {
            Command::Get { key } => Output::Get(self.store.get(&key)),
            Command::Put { key, value, version } => {
                Output::Put(self.store.put(key, value, version))
            }
        }
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.store, out).expect("strings and numbers can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.store = from.get()?;
        Ok(())
    }
}

/// One server of the replicated key/value service. Clones are handles to the same server.
#[derive(Clone)]
pub struct KvServer {
    rsm: Rsm<Database>,
}

impl KvServer {
    /// Starts a server from the state in `persister`, and returns immediately. It takes a snapshot
    /// when Raft's state approaches `maxraftstate` bytes, or never if that is `None`.
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        KvServer { rsm: Rsm::make(peers, me, persister, maxraftstate, Database::default()) }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns this server's RPC services: one for clerks, and Raft's for the other servers.
    pub fn services(&self) -> labrpc::Server {
        group::services(&self.rsm)
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.rsm.kill();
    }
}
