//! One server of the replicated key/value service (4B, and snapshots in 4C).

use kvsrv1::{Error, Version};
use labrpc::{ClientEnd, Service};
use raft::{Persister, Raft, RaftEnd, ServerId};
use tarpc::{context::Context, server::Serve};

use crate::rsm::NotLeader;

/// The RPCs that clerks send to a server. The tests never call them, so you may change them.
#[tarpc::service]
pub trait KvService {
    /// Answers a Get as the server of Lab 2 does, or with `NotLeader`.
    async fn get(key: String) -> Result<Result<(String, Version), Error>, NotLeader>;

    /// Answers a Put as the server of Lab 2 does, or with `NotLeader`.
    async fn put(
        key: String,
        value: String,
        version: Version,
    ) -> Result<Result<(), Error>, NotLeader>;
}

/// An RPC client for one server, created with `Stub::from(end.client())`.
pub type Stub = KvServiceClient<ClientEnd<KvServiceRequest, KvServiceResponse>>;

/// A server. Clones must be handles to the same server.
#[derive(Clone)]
pub struct KvServer {
    // Your fields here, such as an `Rsm` for your state machine.
}

impl KvServer {
    /// Starts a server from the state in `persister`, and returns immediately. The arguments are
    /// those of `Rsm::make`.
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        let _ = (peers, me, persister, maxraftstate);
        todo!("KvServer::start")
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        todo!("KvServer::raft")
    }

    /// Returns this server's RPC services: its own for clerks, and Raft's.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        let service = Service::new("KvService", move |context, request| {
            server.clone().serve().serve(context, request)
        });
        labrpc::Server::new().with(service).with(self.raft().service())
    }

    /// Stops the server.
    pub fn kill(&self) {
        todo!("KvServer::kill")
    }
}

impl KvService for KvServer {
    async fn get(
        self,
        _: Context,
        key: String,
    ) -> Result<Result<(String, Version), Error>, NotLeader> {
        let _ = key;
        todo!("KvServer::get")
    }

    async fn put(
        self,
        _: Context,
        key: String,
        value: String,
        version: Version,
    ) -> Result<Result<(), Error>, NotLeader> {
        let _ = (key, value, version);
        todo!("KvServer::put")
    }
}
