//! Runs the lab's server on a durable state machine, and serves its RPCs with the real commands.

use bytes::Bytes;
use kvraft::{NotLeader, clerk::Group, session::Request};
use kvraft_durable::DurableRsm;
use labrpc::{ClientEnd, Service};
use raft::Raft;
use raft_durable::DurableRaft;
use shardkv::{
    HandOver, Output, Place, Refusal, ServerRpcClient, ShardKvServer,
    generic::{Replicated, SourceCalls, Store, WrongGroup, answer_of_group},
};
use tarpc::{
    client::RpcError,
    context::{self, Context},
    server::Serve,
};

use super::{Chunk, ChunkedTransport, Command, GroupMachine, ShardKv, next_piece};
use crate::{
    Kv,
    clerk::{probe, send_any_size},
};

/// The RPCs of [`shardkv::ShardKvService`] in the same order, with the real commands.
#[tarpc::service]
pub trait ShardKvService {
    /// Executes a clerk's command.
    async fn submit(request: Request<crate::Command>) -> Result<String, Refusal>;
    /// Returns a departing shard, or its first chunk if it is large.
    async fn pull(id: HandOver) -> Result<Bytes, Refusal>;
    /// Deletes the source's copy of a shard that the destination has committed.
    async fn delete(id: HandOver) -> Result<(), Refusal>;
}

/// An endpoint for calling one server.
pub type ServerEnd = ClientEnd<ShardKvServiceRequest, ShardKvServiceResponse>;

/// The RPC for the later chunks of a large shard.
#[tarpc::service]
pub trait ShardPieceService {
    /// Returns one chunk of a departing shard. Any server of the group may answer, because the data
    /// is frozen and all servers divide it into the same chunks.
    async fn piece(id: HandOver, number: u64) -> Result<Bytes, Refusal>;
}

/// An endpoint for requesting chunks from one server.
pub type ShardPieceEnd = ClientEnd<ShardPieceServiceRequest, ShardPieceServiceResponse>;

/// A server of a group. Clones are handles to the same server.
#[derive(Clone)]
pub struct GroupServer(ShardKvServer<DurableGroup>);

impl GroupServer {
    /// Like [`ShardKvServer::start`], for any storage.
    pub fn on_storage(place: Place) -> GroupServer {
        let Place { peers, me, persister, raft_state_bytes_max, gid, controller, make_end } = place;
        let (name, machine) = (peers[me].server_name().unwrap_or_default(), GroupMachine::new(gid));
        let rsm = DurableRsm::on_storage(peers, me, persister, raft_state_bytes_max, machine);
        GroupServer(ShardKvServer::start_tasks(DurableGroup(rsm), name, &controller, make_end))
    }

    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &DurableRsm<GroupMachine> {
        &self.0.rsm().0
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &DurableRaft {
        self.rsm().raft()
    }

    /// Calls `look` on the local state, which may be stale.
    pub fn inspect<T>(&self, look: impl FnOnce(&ShardKv) -> T) -> T {
        self.0.rsm().inspect(look)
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
        self.0.kill();
    }
}

impl ShardKvService for GroupServer {
    async fn submit(self, _: Context, request: Request<crate::Command>) -> Result<String, Refusal> {
        self.0.execute(request).await
    }

    async fn pull(self, _: Context, id: HandOver) -> Result<Bytes, Refusal> {
        Ok(ChunkedTransport::encode(id, &*self.0.departing_shard(id)?))
    }

    async fn delete(self, _: Context, id: HandOver) -> Result<(), Refusal> {
        self.0.delete_shard(id).await
    }
}

impl ShardPieceService for GroupServer {
    async fn piece(self, _: Context, id: HandOver, number: u64) -> Result<Bytes, Refusal> {
        Chunk::encode(id, &*self.0.departing_shard(id)?, number).ok_or(Refusal::NotReady)
    }
}

/// Returns the client for the real RPCs of a server that the lab has looked up.
fn real_client(server: &ServerRpcClient) -> ShardKvServiceClient<ServerEnd> {
    server.end().client().into()
}

impl Store for Kv {
    fn key(command: &crate::Command) -> &str {
        command.key()
    }

    async fn send(
        group: &mut Group<ServerRpcClient>,
        request: &Request<crate::Command>,
    ) -> Option<Result<String, WrongGroup>> {
        let attempt = |server, request: &Request<_>| {
            let (server, request) = (real_client(&server), request.clone());
            async move { Ok(answer_of_group(server.submit(context::current(), request).await?)) }
        };
        send_any_size(group, request, probe(request).as_ref(), Result::is_err, attempt).await
    }
}

/// The durable state machine, as the lab's tasks and handlers use it.
struct DurableGroup(DurableRsm<GroupMachine>);

impl Replicated for DurableGroup {
    type Store = Kv;

    fn raft(&self) -> &Raft {
        self.0.raft().lab()
    }

    fn inspect<T>(&self, look: impl FnOnce(&ShardKv) -> T) -> T {
        self.0.inspect(|group| look(&group.lab))
    }

    async fn submit(&self, command: Command) -> Result<Output, NotLeader> {
        self.0.submit(command).await
    }

    fn kill(&self) {
        self.0.kill();
    }
}

impl SourceCalls for DurableGroup {
    /// Asks for the next chunk, or else for the start of the shard. Data that cannot be decoded
    /// counts as a refusal, because in the log it would stop every server.
    async fn request_shard(
        &self,
        server: ServerRpcClient,
        id: HandOver,
    ) -> Result<Option<Bytes>, RpcError> {
        let reply = match self.0.inspect(|group| group.incomplete.next_chunk(id)) {
            Some(number) => {
                let client = ShardPieceServiceClient::from(server.end().client());
                client.piece(context::current(), id, number).await?
            }
            None => real_client(&server).pull(context::current(), id).await?,
        };
        let warn =
            |error: &_| tracing::warn!("cannot decode the data of shard {}: {error}", id.shard);
        Ok(reply.ok().filter(|contents| next_piece(contents).inspect_err(warn).is_ok()))
    }

    async fn request_deletion(
        server: ServerRpcClient,
        id: HandOver,
    ) -> Result<Option<()>, RpcError> {
        Ok(real_client(&server).delete(context::current(), id).await?.ok())
    }
}
