//! A server of a group: its RPC handlers, and the background tasks that it starts.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use kvraft::{Rsm, kv, session::Request};
use labrpc::{End, Service};
use raft::Raft;
use tarpc::{context::Context, server::Serve as _};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{
    directory::EndpointCache,
    handover::{Departure, HandOver},
    machine::{Command, Output, ShardKv},
    place::Place,
    rpc::{Refusal, ShardKvService},
    shared::Shared,
    transport::{ActiveTransport, Transport},
};

/// A server. Clones are handles to the same server.
#[derive(Clone)]
pub struct ShardKvServer {
    pub(crate) shared: Arc<Shared>,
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
        let shared = Arc::new(Shared {
            gid,
            name,
            rsm: Rsm::make(peers, me, persister, raft_state_bytes_max, ShardKv::new(gid)),
            directory: EndpointCache::new(make_end),
            behind: Notify::new(),
            reconfigured: Notify::new(),
            killed: CancellationToken::new(),
            catch_up_target: OnceLock::new(),
        });
        let server = ShardKvServer { shared };
        let controller: Vec<End> = controller.iter().map(End::lenient).collect();
        let (shared, mut controller) =
            (server.shared.clone(), shardctrler::Clerk::new(&controller));
        server.spawn_until_killed(async move {
            shared.learn_catch_up_target(&mut controller).await;
            shared.follow_configurations(controller).await;
        });
        server.spawn_until_killed(server.shared.clone().move_shards());
        server
    }

    /// Runs `forever` as a background task until the server is killed.
    fn spawn_until_killed(&self, forever: impl Future<Output = ()> + Send + 'static) {
        let killed = self.shared.killed.clone();
        tokio::spawn(async move { killed.run_until_cancelled(forever).await });
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        self.shared.rsm.raft()
    }

    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &Rsm<ShardKv> {
        &self.shared.rsm
    }

    /// Returns this server's RPC services: one for clerks and other groups, and Raft's for the
    /// other servers of its group.
    pub fn services(&self) -> labrpc::Server {
        let server = self.clone();
        let service = Service::new("ShardKvService", move |ctx, request| {
            server.clone().serve().serve(ctx, request)
        });
        let services = labrpc::Server::new().with(service).with(self.raft().service());
        ActiveTransport::add_services(self, services)
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.shared.killed.cancel();
        self.shared.rsm.kill();
    }
}

impl ShardKvService for ShardKvServer {
    // lab: 4B
    /// Executes a clerk's request by sending it through the log.
    async fn submit(self, _: Context, request: Request<kv::Command>) -> Result<String, Refusal> {
        if !self.shared.has_caught_up() {
            let is_leader = self.shared.is_leader();
            return Err(if is_leader { Refusal::NotReady } else { Refusal::WrongLeader });
        }
        // Ownership is checked when the request is applied. A check here would be useless, because
        // the shard can move between now and then.
        match self.shared.rsm.submit(Command::Client(request)).await {
            Ok(Output::Answer(Some(value))) => Ok(value),
            Ok(Output::WrongGroup) => Err(Refusal::WrongGroup),
            Ok(Output::Answer(None) | Output::Done) | Err(_) => Err(Refusal::WrongLeader),
        }
    }

    // lab: 4B
    /// Returns the data of a departing shard to the destination group. `ActiveTransport::encode`
    /// encodes it.
    async fn pull(self, _: Context, id: HandOver) -> Result<Bytes, Refusal> {
        if self.shared.killed.is_cancelled() {
            return Err(Refusal::NotReady);
        }
        if self.shared.rsm.inspect(|group| group.config().num) < id.num {
            // The caller has a newer configuration than we do, so poll the controller now.
            self.shared.behind.notify_one();
            return Err(Refusal::NotReady);
        }
        let contents = self.shared.rsm.inspect(|group| match group.departures().get(&id) {
            Some(Departure::Ready(contents)) => Some(contents.clone()),
            Some(Departure::Expected) | None => None,
        });
        let contents = contents.ok_or(Refusal::NotReady)?;
        Ok(ActiveTransport::encode(id, &contents))
    }

    // lab: 4B
    /// Deletes a departed shard through the log, now that the destination has committed it
    /// (challenge 1).
    ///
    /// Whichever server is the leader, the deletion comes later in the log than the configuration
    /// that started the transfer. The destination pulled the data from a server that had applied
    /// that configuration, so it is committed and every leader has it (Leader Completeness, Figure
    /// 3).
    async fn delete(self, _: Context, id: HandOver) -> Result<(), Refusal> {
        let done = self.shared.rsm.submit(Command::Delete(id)).await;
        done.map(drop).map_err(|_| Refusal::WrongLeader)
    }
}
