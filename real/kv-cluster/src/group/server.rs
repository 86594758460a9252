//! Serves a group's RPCs with the real commands, and runs the lab's tasks on a durable state machine.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use kvraft::{NotLeader, session::Request};
use kvraft_durable::DurableRsm;
use labrpc::{ClientEnd, End, Service};
use raft::Raft;
use raft_durable::DurableRaft;
use shardctrler::ConfigNum;
use shardkv::{
    Arrival, GroupReplica, Output, Place, ShardKvError, Shared, TransferId, reply_from_output,
};
use tarpc::{context::Context, server::Serve};

use super::{Chunk, ChunkedTransport, Command, GroupMachine, Shard, ShardKv, source::Source};

/// The RPCs of [`shardkv::ShardKvService`] in the same order, with the real commands.
#[tarpc::service]
pub trait ShardKvService {
    /// Executes a clerk's command.
    async fn submit(request: Request<crate::Command>) -> Result<String, ShardKvError>;
    /// Returns a departing shard, or its first chunk if it is large.
    async fn pull(id: TransferId) -> Result<Bytes, ShardKvError>;
    /// Deletes the source's copy of a shard that the destination has committed.
    async fn delete(id: TransferId) -> Result<(), ShardKvError>;
}

/// An endpoint for calling one server.
pub type ServerEnd = ClientEnd<ShardKvServiceRequest, ShardKvServiceResponse>;

/// The RPC for the later chunks of a large shard.
#[tarpc::service]
pub trait ShardPieceService {
    /// Returns one chunk of a departing shard. Any server of the group may answer, because the data
    /// is frozen and all servers divide it into the same chunks.
    async fn piece(id: TransferId, number: u64) -> Result<Bytes, ShardKvError>;
}

/// An endpoint for requesting chunks from one server.
pub type ShardPieceEnd = ClientEnd<ShardPieceServiceRequest, ShardPieceServiceResponse>;

/// A server of a group. Clones are handles to the same server.
#[derive(Clone)]
pub struct GroupServer {
    rsm: DurableRsm<GroupMachine>,
    lab: Arc<Shared>,
}

impl GroupServer {
    /// Like [`shardkv::ShardKvServer::start`], for any storage.
    pub fn on_storage(place: Place) -> GroupServer {
        let Place { peers, me, persister, raft_state_bytes_max, gid, controller, make_end } = place;
        let (name, machine) = (peers[me].server_name().unwrap_or_default(), GroupMachine::new(gid));
        let rsm = DurableRsm::on_storage(peers, me, persister, raft_state_bytes_max, machine);
        // An unreadable reply of the controller must not stop this server.
        let controller: Vec<End> = controller.iter().map(End::lenient).collect();
        let destination = rsm.clone();
        let source = Arc::new(move |name: &str| Source::end(make_end(name), destination.clone()));
        let lab = Shared::start_tasks(DurableReplica(rsm.clone()), gid, name, &controller, source);
        GroupServer { rsm, lab }
    }

    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &DurableRsm<GroupMachine> {
        &self.rsm
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &DurableRaft {
        self.rsm().raft()
    }

    /// Calls `look` on the local state, which may be stale.
    pub fn inspect<T>(&self, look: impl FnOnce(&ShardKv) -> T) -> T {
        self.rsm.inspect(|machine| look(&machine.lab))
    }

    /// Returns this server's RPC services for clerks, other groups and its peers.
    pub fn services(&self) -> labrpc::Server {
        let (server, source) = (self.clone(), self.clone());
        let services = labrpc::Server::new()
            .with(Service::new("ShardKvService", move |ctx, request| {
                ShardKvService::serve(server.clone()).serve(ctx, request)
            }))
            .with(Service::new("ShardPieceService", move |ctx, request| {
                ShardPieceService::serve(source.clone()).serve(ctx, request)
            }));
        self.raft().add_services(services)
    }

    /// Stops the server.
    pub fn kill(&self) {
        self.lab.kill();
        self.rsm.kill();
    }

    /// Returns the frozen data of a departing shard, if this server has it.
    fn departing_shard(&self, id: TransferId) -> Result<Arc<Shard>, ShardKvError> {
        self.lab.check_config_reached(id.num)?;
        self.inspect(|group| group.departing_shard(id)).ok_or(ShardKvError::NotReady)
    }
}

impl ShardKvService for GroupServer {
    async fn submit(
        self,
        _: Context,
        request: Request<crate::Command>,
    ) -> Result<String, ShardKvError> {
        self.lab.check_caught_up()?;
        reply_from_output(self.rsm.submit(Command::Client(request)).await)
    }

    async fn pull(self, _: Context, id: TransferId) -> Result<Bytes, ShardKvError> {
        Ok(ChunkedTransport::encode(id, &*self.departing_shard(id)?))
    }

    async fn delete(self, _: Context, id: TransferId) -> Result<(), ShardKvError> {
        self.rsm.submit(Command::Delete(id)).await.map(drop).map_err(|_| ShardKvError::WrongLeader)
    }
}

impl ShardPieceService for GroupServer {
    async fn piece(self, _: Context, id: TransferId, number: u64) -> Result<Bytes, ShardKvError> {
        Chunk::encode(id, &*self.departing_shard(id)?, number).ok_or(ShardKvError::NotReady)
    }
}

/// Returns the client for the real RPCs of a server.
pub(crate) fn real_client(server: &End) -> ShardKvServiceClient<ServerEnd> {
    server.client().into()
}

/// The durable state machine, as the lab's tasks see it.
struct DurableReplica(DurableRsm<GroupMachine>);

impl GroupReplica for DurableReplica {
    fn raft(&self) -> &Raft {
        self.0.raft().lab()
    }

    fn config_num(&self) -> ConfigNum {
        self.0.inspect(|group| group.lab.config.num)
    }

    fn arrivals(&self) -> BTreeMap<TransferId, Arrival> {
        self.0.inspect(|group| group.lab.arrivals.clone())
    }

    fn has_sessions(&self) -> bool {
        self.0.inspect(|group| group.lab.owned_data().any(|shard| !shard.sessions().is_empty()))
    }

    fn submit(&self, command: shardkv::Command) -> BoxFuture<'_, Result<Output, NotLeader>> {
        let command = match command {
            shardkv::Command::Client(_) => unreachable!("the tasks submit no client's request"),
            shardkv::Command::Reconfigure(config) => Command::Reconfigure(config),
            shardkv::Command::Install { id, contents } => Command::Install { id, contents },
            shardkv::Command::Delete(id) => Command::Delete(id),
            shardkv::Command::Settle(id) => Command::Settle(id),
        };
        self.0.submit(command).boxed()
    }
}
