//! Stand-ins for the controller, for other groups and for a group's log, on a simulated network.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use bytes::Bytes;
use futures::future::BoxFuture;
use kvraft::{
    NotLeader, kv,
    service::{Reply, SERVICE_NAME},
    session::Request,
};
use labrpc::{End, Latency, Network, Server, Service};
use raft::{Persister, Raft};
use shardctrler::{Config, ConfigNum};
use shardkv::{
    Arrival, Command, GroupReplica, MakeEnd, Output, Place, ShardKvError, ShardKvServer,
    ShardKvService, Shared, TransferId,
};
use tarpc::{context::Context, server::Serve as _};
use tokio::time::sleep;

use crate::{A, B, shard_3_at};

/// How long a stand-in takes to reply. Without it, a loop of calls would stop the paused clock.
const DELAY: Duration = Duration::from_millis(10);

/// What the stand-ins know, and what they have been asked to do.
#[derive(Default)]
pub(crate) struct State {
    /// The controller's configurations, from number 0 on.
    pub(crate) configs: Vec<Config>,
    /// The number of the configuration that the log has applied.
    pub(crate) num: ConfigNum,
    pub(crate) arrivals: BTreeMap<TransferId, Arrival>,
    /// The requests that clerks have sent.
    pub(crate) requests: Vec<Request<kv::Command>>,
    /// The steps that have succeeded. A step that is repeated is listed once.
    pub(crate) steps: Vec<String>,
    /// The steps that are still to fail, once for each time that they are listed.
    pub(crate) failures: Vec<&'static str>,
    end_count: usize,
}

/// The stand-ins of one test.
#[derive(Clone)]
pub(crate) struct Fakes {
    net: Network,
    state: Arc<Mutex<State>>,
}

impl Fakes {
    /// Starts a controller with these configurations, and the only server of group 100.
    pub(crate) fn new(configs: &[Config]) -> Fakes {
        let state = State { configs: [&[Config::default()], configs].concat(), ..State::default() };
        let fakes = Fakes { net: Network::new(1, Latency::Jitter), state: Arc::new(state.into()) };
        let (controller, group) = (fakes.clone(), fakes.clone());
        let query = Service::new(SERVICE_NAME, move |_, request: Request<shardctrler::Command>| {
            let configs = &controller.state().configs;
            let shardctrler::Command::Query { num } = request.command else {
                panic!("only Query may be sent to the controller")
            };
            let config = configs[(num as usize).min(configs.len() - 1)].clone();
            async move {
                sleep(DELAY).await;
                Ok(Reply::Done(Ok::<_, shardctrler::Refusal>(config)))
            }
        });
        fakes.net.add_server("controller", Server::new().with(query));
        let serve = move |context, request| group.clone().serve().serve(context, request);
        fakes
            .net
            .add_server("server-100", Server::new().with(Service::new("ShardKvService", serve)));
        fakes
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no stand-in has panicked")
    }

    /// Returns a new endpoint for a server. Calls fail if there is no such server.
    pub(crate) fn end(&self, server: &str) -> End {
        self.state().end_count += 1;
        let name = format!("end-{}", self.state().end_count);
        let end = self.net.make_end(&name);
        self.net.connect(&name, server);
        self.net.enable(&name, true);
        end
    }

    pub(crate) fn make_end(&self) -> MakeEnd {
        let fakes = self.clone();
        Arc::new(move |server| fakes.end(server))
    }

    /// Starts three real servers of group 100 in configuration 1, and returns them with their
    /// leader first. Their controller is `controller`.
    pub(crate) async fn start_group(&self, controller: &str) -> Vec<ShardKvServer> {
        let names = ["real-0", "real-1", "real-2"];
        let start = |me: usize| {
            let server = ShardKvServer::start(Place {
                peers: names.iter().map(|name| self.end(name).client()).collect(),
                me,
                persister: Persister::new(),
                raft_state_bytes_max: None,
                gid: A,
                controller: vec![self.end(controller)],
                make_end: self.make_end(),
            });
            self.net.add_server(names[me], server.services());
            server
        };
        let mut servers: Vec<_> = (0..names.len()).map(start).collect();
        // Wait for a commit, because a leader that has just been elected may soon be replaced.
        for _ in 0..1000 {
            sleep(DELAY).await;
            servers.rotate_left(1);
            if servers[0].rsm().submit(Command::Reconfigure(shard_3_at(1, A))).await.is_ok() {
                break;
            }
        }
        servers
    }

    /// Starts the background tasks of the leader of group 101, whose log is a stand-in.
    pub(crate) async fn start_tasks(&self) {
        let raft = self.start_group("nobody").await[0].raft().clone();
        let (log, controller) = (Log { raft, fakes: self.clone() }, [self.end("controller")]);
        Shared::start_tasks(log, B, "leader".into(), &controller, self.make_end());
    }

    /// Returns the steps when there are `count` of them, or after 20 s on the paused clock.
    pub(crate) async fn steps(&self, count: usize) -> Vec<String> {
        for _ in 0..200 {
            if self.state().steps.len() < count {
                sleep(10 * DELAY).await;
            }
        }
        self.state().steps.clone()
    }

    /// Performs a step, and returns whether it succeeds.
    async fn step(&self, step: String) -> bool {
        sleep(DELAY).await;
        let mut state = self.state();
        let failure = state.failures.iter().position(|it| *it == step);
        if let Some(at) = failure {
            state.failures.remove(at);
        } else if !state.steps.contains(&step) {
            state.steps.push(step);
        }
        failure.is_none()
    }
}

impl ShardKvService for Fakes {
    async fn submit(
        self,
        _: Context,
        request: Request<kv::Command>,
    ) -> Result<String, ShardKvError> {
        self.state().requests.push(request);
        self.step("submit".into()).await.then(|| "x".into()).ok_or(ShardKvError::WrongLeader)
    }

    async fn pull(self, _: Context, id: TransferId) -> Result<Bytes, ShardKvError> {
        let is_done = self.step(format!("pull({}, {})", id.num, id.shard)).await;
        is_done.then(shard_bytes).ok_or(ShardKvError::NotReady)
    }

    async fn delete(self, _: Context, id: TransferId) -> Result<(), ShardKvError> {
        let is_done = self.step(format!("delete({}, {})", id.num, id.shard)).await;
        is_done.then_some(()).ok_or(ShardKvError::WrongLeader)
    }
}

/// Returns the encoded shard with which the stand-in for group 100 answers a pull.
fn shard_bytes() -> Bytes {
    shardkv::SHARD.encode(&crate::data(3, "x")).expect("a shard can be encoded").into()
}

/// A log that records its commands as steps. Its Raft only says that this server is the leader.
struct Log {
    raft: Raft,
    fakes: Fakes,
}

impl GroupReplica for Log {
    fn raft(&self) -> &Raft {
        &self.raft
    }

    fn config_num(&self) -> ConfigNum {
        self.fakes.state().num
    }

    fn arrivals(&self) -> BTreeMap<TransferId, Arrival> {
        self.fakes.state().arrivals.clone()
    }

    fn has_sessions(&self) -> bool {
        true
    }

    fn submit(&self, command: Command) -> BoxFuture<'_, Result<Output, NotLeader>> {
        let step = match &command {
            // An old configuration has no effect, so submitting one is allowed.
            Command::Reconfigure(config) if config.num <= self.config_num() => None,
            Command::Reconfigure(config) => Some(format!("Reconfigure({})", config.num)),
            Command::Install { id, contents } if *contents == shard_bytes() => {
                Some(format!("Install({}, {})", id.num, id.shard))
            }
            Command::Install { .. } => Some("Install of other data".into()),
            Command::Settle(id) => Some(format!("Settle({}, {})", id.num, id.shard)),
            _ => None,
        };
        Box::pin(async move {
            sleep(DELAY).await;
            let Some(step) = step else { return Ok(Output::Done) };
            if !self.fakes.step(step).await {
                return Err(NotLeader);
            }
            let mut state = self.fakes.state();
            match command {
                Command::Reconfigure(config) if config.num == state.num + 1 => state.num += 1,
                Command::Install { id, .. } => {
                    state.arrivals.entry(id).and_modify(|it| it.installed = true);
                }
                Command::Settle(id) => drop(state.arrivals.remove(&id)),
                _ => {}
            }
            Ok(Output::Done)
        })
    }
}
