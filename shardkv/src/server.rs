//! A server of a group, and its RPC handlers.

use std::sync::Arc;

use bytes::Bytes;
use kvraft::{NotLeader, Rsm, kv, session::Request};
use labrpc::Service;
use raft::Raft;
use tarpc::{context::Context, server::Serve as _};

use crate::{
    machine::{Command, Output, ShardKv},
    place::Place,
    rpc::{ShardKvError, ShardKvService},
    shared::Shared,
    transfer::{SHARD, TransferId},
};

/// A server. Clones are handles to the same server.
#[derive(Clone)]
pub struct ShardKvServer {
    rsm: Rsm<ShardKv>,
    shared: Arc<Shared>,
}

impl ShardKvServer {
    /// Starts a server from the state in its storage, if any. Returns immediately.
    ///
    /// If no client has used any of the group's current shards, this server can serve them only
    /// after it has reached the controller once. To reuse a gid on empty storage, see
    /// [`shardctrler::Clerk::join`].
    pub fn start(place: Place) -> ShardKvServer {
        let Place { peers, me, persister, raft_state_bytes_max, gid, controller, make_end } = place;
        let name = peers[me].server_name().unwrap_or_default();
        let rsm = Rsm::make(peers, me, persister, raft_state_bytes_max, ShardKv::new(gid));
        let shared = Shared::start_tasks(rsm.clone(), gid, name, &controller, make_end);
        ShardKvServer { rsm, shared }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &Rsm<ShardKv> {
        &self.rsm
    }

    /// Returns this server's RPC services: one for clerks and other groups, and Raft's for the
    /// other servers of its group.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        let service = Service::new("ShardKvService", move |ctx, request| {
            server.clone().serve().serve(ctx, request)
        });
        labrpc::Server::new().with(service).with(self.raft().service())
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.shared.kill();
        self.rsm.kill();
    }
}

impl ShardKvService for ShardKvServer {
    // lab: 4B
    /// Executes a clerk's request by sending it through the log, unless the server must first
    /// catch up (`Shared::check_caught_up`).
    async fn submit(
        self,
        _: Context,
        request: Request<kv::Command>,
    ) -> Result<String, ShardKvError> {
        self.shared.check_caught_up()?;
        // Ownership is checked when the request is applied. A check here would not be enough,
        // because the shard can move between now and then.
        reply_from_output(self.rsm.submit(Command::Client(request)).await)
    }

    // lab: 4B
    /// Returns the data of a departing shard to the destination group. `SHARD` encodes it.
    /// Refuses unless this server has the frozen data of that very transfer.
    async fn pull(self, _: Context, id: TransferId) -> Result<Bytes, ShardKvError> {
        self.shared.check_config_reached(id.num)?;
        let contents = self.rsm.inspect(|group| group.departing_shard(id));
        let contents = contents.ok_or(ShardKvError::NotReady)?;
        Ok(SHARD.encode(&contents).expect("a shard can be encoded").into())
    }

    // lab: 4B
    /// Deletes a departed shard through the log, now that the destination has committed it
    /// (challenge 1).
    ///
    /// Whichever server is the leader, the deletion comes later in the log than the configuration
    /// that started the transfer. The destination pulled the data from a server that had applied
    /// that configuration, so it is committed and every leader has it (Leader Completeness, Figure
    /// 3).
    async fn delete(self, _: Context, id: TransferId) -> Result<(), ShardKvError> {
        let done = self.rsm.submit(Command::Delete(id)).await;
        done.map(drop).map_err(|_| ShardKvError::WrongLeader)
    }
}

// lab: 4B
/// Converts the result of a clerk's request to the reply.
///
/// # Errors
/// Returns the reason why the clerk must try again elsewhere or later.
pub fn reply_from_output(output: Result<Output, NotLeader>) -> Result<String, ShardKvError> {
    match output {
        Ok(Output::Answer(Some(value))) => Ok(value),
        Ok(Output::WrongGroup) => Err(ShardKvError::WrongGroup),
        Ok(Output::Answer(None) | Output::Done) | Err(NotLeader) => Err(ShardKvError::WrongLeader),
    }
}
