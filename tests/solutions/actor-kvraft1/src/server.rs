//! One server of the replicated key/value service.

use kvsrv1::{Error, Store, Version};
use labgob::{DecodeError, Decoder};
use labrpc::{ClientEnd, Service};
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize};
use tarpc::{context::Context, server::Serve};

use crate::rsm::{NotLeader, Rsm, StateMachine};

/// A client's operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Op {
    /// A Get.
    Read {
        /// The key to read.
        key: String,
    },
    /// A Put.
    Write {
        /// The key to write.
        key: String,
        /// The new value.
        value: String,
        /// The version that the key must have.
        expected: Version,
    },
}

/// The result of a successful operation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// The value and version that a Get has read.
    Found(String, Version),
    /// A Put has taken effect.
    Written,
}

impl Op {
    /// Returns the key that this operation reads or writes.
    pub fn key(&self) -> &str {
        let (Op::Read { key } | Op::Write { key, .. }) = self;
        key
    }
}

impl StateMachine for Store {
    type Command = Op;
    type Output = Result<Outcome, Error>;

    fn apply(&mut self, op: Op) -> Self::Output {
        match op {
            Op::Read { key } => {
                self.get(&key).map(|(value, version)| Outcome::Found(value, version))
            }
            Op::Write { key, value, expected } => {
                self.put(key, value, expected).map(|()| Outcome::Written)
            }
        }
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(self, out).expect("the state can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        *self = from.get()?;
        Ok(())
    }
}

#[tarpc::service]
pub(crate) trait KvService {
    async fn execute(op: Op) -> Result<Result<Outcome, Error>, NotLeader>;
}

pub(crate) type Stub = KvServiceClient<ClientEnd<KvServiceRequest, KvServiceResponse>>;

/// A handle to one server.
#[derive(Clone)]
pub struct KvServer {
    rsm: Rsm<Store>,
}

impl KvServer {
    /// Starts server `me` from the state in `persister`.
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        KvServer { rsm: Rsm::make(peers, me, persister, maxraftstate, Store::default()) }
    }

    /// Returns this server's Raft.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns the RPC services that this server offers.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        let service = Service::new("KvService", move |context, request| {
            server.clone().serve().serve(context, request)
        });
        labrpc::Server::new().with(service).with(self.raft().service())
    }

    /// Stops the server.
    pub fn kill(&self) {
        self.rsm.kill();
    }
}

impl KvService for KvServer {
    async fn execute(self, _: Context, op: Op) -> Result<Result<Outcome, Error>, NotLeader> {
        self.rsm.submit(op).await
    }
}
