//! One server of a group (5A). Build it on `kvraft1::rsm`.

use labrpc::{ClientEnd, Service};
use raft::{Persister, Raft, RaftEnd, ServerId};
use tarpc::{context::Context, server::Serve};

use crate::shardcfg::Gid;

/// The RPCs that clerks and controllers send to a server. This one is only an example of the
/// syntax. The course suggests Get, Put, FreezeShard, InstallShard and DeleteShard. The tests never
/// call them, so choose your own arguments and results.
#[tarpc::service]
pub trait ShardService {
    /// Returns the value of a key.
    async fn get(key: String) -> String;
}

/// An RPC client for one server, created with `Stub::from(end.client())`.
pub type Stub = ShardServiceClient<ClientEnd<ShardServiceRequest, ShardServiceResponse>>;

/// A server. Clones must be handles to the same server.
#[derive(Clone)]
pub struct ShardServer {
    // Your fields here, such as an `Rsm` for your state machine.
}

impl ShardServer {
    /// Starts a server of group `gid` from the state in `persister`, and returns immediately. The
    /// other arguments are those of `Rsm::make`. At every start, including a restart, group
    /// `shardcfg::FIRST_GID` begins with all shards, and every other group with none. A snapshot
    /// then replaces that state, and the log is applied to it.
    pub fn start(
        gid: Gid,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ShardServer {
        let _ = (gid, peers, me, persister, maxraftstate);
        todo!("ShardServer::start")
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        todo!("ShardServer::raft")
    }

    /// Returns this server's RPC services: its own for clerks and controllers, and Raft's.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        let service = Service::new("ShardService", move |context, request| {
            server.clone().serve().serve(context, request)
        });
        labrpc::Server::new().with(service).with(self.raft().service())
    }

    /// Stops the server.
    pub fn kill(&self) {
        todo!("ShardServer::kill")
    }
}

impl ShardService for ShardServer {
    async fn get(self, _: Context, key: String) -> String {
        let _ = key;
        todo!("ShardServer::get")
    }
}
