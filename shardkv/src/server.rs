//! A server of a group: its RPC handlers, and the background tasks that it starts.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use kvraft::{Rsm, StateMachine, kv, session::Request};
use labrpc::{End, Service};
use raft::Raft;
use tarpc::{context::Context, server::Serve as _};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::{
    directory::{EndpointCache, MakeEnd},
    generic::Replicated,
    handover::{Departure, HandOver, SHARD, Shard},
    machine::{Command, Output, ShardKv},
    place::Place,
    rpc::{Refusal, ShardKvService},
    shared::Shared,
};

/// A server. Clones are handles to the same server.
pub struct ShardKvServer<R = Rsm<ShardKv>> {
    shared: Arc<Shared<R>>,
}

impl<R> Clone for ShardKvServer<R> {
    fn clone(&self) -> Self {
        ShardKvServer { shared: self.shared.clone() }
    }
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
        Self::start_tasks(rsm, name, &controller, make_end)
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
}

impl ShardKvService for ShardKvServer {
    async fn submit(self, _: Context, request: Request<kv::Command>) -> Result<String, Refusal> {
        self.execute(request).await
    }

    async fn pull(self, _: Context, id: HandOver) -> Result<Bytes, Refusal> {
        let contents = self.departing_shard(id)?;
        Ok(SHARD.encode(&contents).expect("a shard can be encoded").into())
    }

    async fn delete(self, _: Context, id: HandOver) -> Result<(), Refusal> {
        self.delete_shard(id).await
    }
}

impl<R: Replicated> ShardKvServer<R> {
    /// Starts the background tasks of a server around `rsm`. Traces call the server `name`.
    pub fn start_tasks(rsm: R, name: String, controller: &[End], make_end: MakeEnd) -> Self {
        let shared = Arc::new(Shared {
            gid: rsm.inspect(ShardKv::gid),
            name,
            rsm,
            directory: EndpointCache::new(make_end),
            behind: Notify::new(),
            reconfigured: Notify::new(),
            killed: CancellationToken::new(),
            catch_up_target: OnceLock::new(),
        });
        let server = ShardKvServer { shared };
        // Over TCP, an unreadable reply of the controller must not stop this server.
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
    pub fn rsm(&self) -> &R {
        &self.shared.rsm
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.shared.killed.cancel();
        self.shared.rsm.kill();
    }

    // lab: 4B
    /// Executes a clerk's request by sending it through the log, unless the server must first
    /// catch up (`has_caught_up`).
    ///
    /// # Errors
    /// Returns the reason why the clerk must try again elsewhere or later.
    pub async fn execute(
        &self,
        request: Request<<R::Store as StateMachine>::Command>,
    ) -> Result<String, Refusal> {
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
    /// Returns the data of a departing shard, for the destination group.
    ///
    /// # Errors
    /// Returns [`Refusal::NotReady`] if this server does not have the data.
    pub fn departing_shard(&self, id: HandOver) -> Result<Arc<Shard<R::Store>>, Refusal> {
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
        contents.ok_or(Refusal::NotReady)
    }

    // lab: 4B
    /// Deletes a departed shard through the log, now that the destination has committed it
    /// (challenge 1).
    ///
    /// Whichever server is the leader, the deletion comes later in the log than the configuration
    /// that started the transfer. The destination pulled the data from a server that had applied
    /// that configuration, so it is committed and every leader has it (Leader Completeness, Figure
    /// 3).
    ///
    /// # Errors
    /// Returns [`Refusal::WrongLeader`] if this server cannot commit the deletion.
    pub async fn delete_shard(&self, id: HandOver) -> Result<(), Refusal> {
        let done = self.shared.rsm.submit(Command::Delete(id)).await;
        done.map(drop).map_err(|_| Refusal::WrongLeader)
    }
}
