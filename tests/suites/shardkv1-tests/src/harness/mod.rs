//! The harness: the server that stores configurations, the groups, and the steps that tests share.

pub(crate) mod shardcfg;
pub(crate) mod solution;

use std::{
    collections::{BTreeMap, BTreeSet},
    panic::Location,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use cluster_core::{ServerControls, ServerHandle};
use kvraft1_tests::{Group, StartArgs};
use kvsrv1_tests::api::Clerk;
use kvsrv1_tests::api::KvClerk;
use kvsrv1_tests::{
    Client, Endpoints, Operation, Outcome, PutCounts, Reliability, Tester, numbered_keys,
    spawn_concurrent_writers, trace_call, trace_configuration,
};
use labrpc::{Latency, Message};
use run_protocol::FailureKind;
use simulator::{Lock, Payload, Sim};
use tokio::{
    sync::mpsc,
    time::{sleep, timeout},
};

use crate::harness::{
    shardcfg::{FIRST_GID, Gid, SHARDS, ShardConfig, key_to_shard},
    solution::{MakeEnd, SolutionController, adapter},
};

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// The number of keys that most tests write.
pub(crate) const KEY_COUNT: usize = 5 * SHARDS;

const SERVERS_PER_GROUP: usize = 3;

/// The pause after a group has joined or left.
const PAUSE_AFTER_CHANGE: Duration = Duration::from_millis(200);

/// The settings of a test.
#[derive(Clone, Copy)]
pub(crate) struct TestSettings {
    pub(crate) reliability: Reliability,
    pub(crate) latency: Latency,
    pub(crate) maxraftstate: Option<usize>,
}

/// The settings of a test with a reliable, fast network and no snapshots.
pub(crate) const RELIABLE_SETTINGS: TestSettings = TestSettings {
    reliability: Reliability::Reliable,
    latency: Latency::Quick,
    maxraftstate: None,
};

/// The settings of a test with an unreliable, fast network and no snapshots.
pub(crate) const UNRELIABLE_SETTINGS: TestSettings =
    TestSettings { reliability: Reliability::Unreliable, ..RELIABLE_SETTINGS };

impl TestSettings {
    /// Slows the network down for clients that never pause, so that they make about as many calls
    /// as in the course.
    pub(crate) fn with_latency_for_busy_clients(self) -> TestSettings {
        TestSettings { latency: Latency::Slow, ..self }
    }
}

/// The servers of one test. Clones refer to the same servers.
#[derive(Clone)]
pub(crate) struct Harness {
    pub(crate) tester: Tester,
    maxraftstate: Option<usize>,
    groups: Arc<Lock<BTreeMap<Gid, Arc<Group<ServerHandle>>>>>,
    next_gid: Arc<AtomicU64>,
    /// The shards to which racing clients write.
    racing_shards: Arc<Lock<BTreeSet<usize>>>,
}

impl Harness {
    /// Starts the server that stores configurations, and prints the test's title.
    pub(crate) fn start_without_groups(sim: &Sim, setup: TestSettings) -> Harness {
        let harness = Harness {
            tester: Tester::with_server(sim, setup.reliability, setup.latency),
            maxraftstate: setup.maxraftstate,
            groups: Arc::default(),
            next_gid: Arc::new(AtomicU64::new(FIRST_GID + 1)),
            racing_shards: Arc::default(),
        };
        let recorder = sim.clone();
        harness.tester.net().read_by(move |Message { from, to, bytes, .. }| {
            if from.contains("controller") || to.contains("controller") {
                recorder.record_payload(Payload::Message { from, to }, bytes);
            }
        });
        let groups = Arc::downgrade(&harness.groups);
        sim.set_server_state_reporter(move || {
            let groups = groups.upgrade().and_then(|groups| Some(groups.try_lock()?.clone()));
            let mut lines = Vec::new();
            for (gid, group) in groups.unwrap_or_default() {
                let mut servers = group.cluster.server_status_lines();
                let dead = servers.iter().filter(|line| line.ends_with(": dead")).count();
                if dead == group.cluster.len() {
                    servers = vec![format!("all {} servers: dead", servers.len())];
                }
                lines.extend(servers.iter().map(|line| format!("group {gid}, {line}")));
            }
            lines
        });
        harness
    }

    /// Like `start_without_groups`, but also starts the first group, and returns the controller
    /// that has stored the first configuration.
    pub(crate) async fn start(sim: &Sim, setup: TestSettings) -> (Harness, Controller) {
        let harness = Harness::start_without_groups(sim, setup);
        let mut controller = harness.make_controller();
        harness.create_group(FIRST_GID).await;
        let first = ShardConfig::default().join(FIRST_GID, harness.group(FIRST_GID).names());
        let first = first.expect("the configuration was empty");
        trace_configuration(first.num, &first.shards);
        controller.inner.init_config(first).await;
        (harness, controller)
    }

    /// Returns a group number that has not been used yet.
    pub(crate) fn new_gid(&self) -> Gid {
        self.next_gid.fetch_add(1, Ordering::Relaxed)
    }

    #[track_caller]
    pub(crate) fn group(&self, gid: Gid) -> Arc<Group<ServerHandle>> {
        let Some(group) = self.groups.lock().get(&gid).cloned() else {
            self.tester.sim().fail(format!("the test needs group {gid}, which has never joined"));
        };
        group
    }

    /// Starts a group with empty storage, even if a group with this number has existed before.
    pub(crate) async fn create_group(&self, gid: Gid) {
        let previous = self.groups.lock().remove(&gid);
        let group = match previous {
            Some(previous) => previous.replace_with_empty_group(),
            None => {
                Group::new(&self.tester, start_server, gid, SERVERS_PER_GROUP, self.maxraftstate)
            }
        };
        self.groups.lock().insert(gid, group);
        self.start_group(gid).await;
    }

    /// Starts a group's servers from their storage, one after the other, and then connects them.
    pub(crate) async fn start_group(&self, gid: Gid) {
        self.group(gid).start_all().await;
    }

    /// Creates a controller with its own endpoints.
    pub(crate) fn make_controller(&self) -> Controller {
        self.controller_with_make_end(make_end)
    }

    /// Creates a controller whose `MakeEnd` is built by `connect`.
    pub(crate) fn controller_with_make_end(
        &self,
        connect: impl FnOnce(&Endpoints) -> MakeEnd,
    ) -> Controller {
        let endpoints = self.tester.create_client_endpoints("controller");
        let inner = adapter().new_controller(connect(&endpoints));
        Controller { inner, endpoints, harness: self.clone() }
    }

    /// Creates a client with a controller of its own.
    pub(crate) fn make_client(&self) -> Client<Clerk> {
        Client::new(&self.tester, |endpoints| {
            adapter().new_clerk(make_end(endpoints), make_end(endpoints))
        })
    }

    /// Starts clients that race to write keys chosen at random from the first `keys` keys.
    pub(crate) fn start_racing_put_clients(
        &self,
        clients: usize,
        keys: usize,
        duration: Duration,
    ) -> impl Future<Output = PutCounts> + use<> {
        let clients = (0..clients).map(|_| self.make_client()).collect();
        let keys = numbered_keys(keys);
        self.racing_shards.lock().extend(keys.iter().map(|key| key_to_shard(key)));
        spawn_concurrent_writers(&self.tester, clients, &keys, duration)
    }

    /// Writes values of 20 characters to [`KEY_COUNT`] keys, and reads them back.
    pub(crate) async fn write_test_keys(&self) -> WrittenKeys {
        self.write_test_keys_with_value_length(20).await
    }

    /// Writes values of this length to [`KEY_COUNT`] keys, and reads them back.
    pub(crate) async fn write_test_keys_with_value_length(&self, length: usize) -> WrittenKeys {
        let entry = |key| (key, self.tester.random_letters(length));
        let entries: Vec<_> = numbered_keys(KEY_COUNT).into_iter().map(entry).collect();
        let mut client = self.make_client();
        for (key, value) in &entries {
            // The Gets below check the result, which may be `ErrMaybe`.
            client.put(key, value, 0).await.ok();
        }
        let mut data = WrittenKeys { client, entries };
        data.check().await;
        data
    }

    /// Checks that some keys are unavailable while a group is down, and then restarts the group.
    #[track_caller]
    pub(crate) fn check_group_is_needed(
        &self,
        gid: Gid,
        entries: &[(String, String)],
    ) -> impl Future<Output = ()> {
        let caller = Location::caller();
        async move {
            let fail = |message| self.tester.sim().fail_at(FailureKind::Check, message, caller);
            self.group(gid).shutdown();
            let (sender, mut answers) = mpsc::unbounded_channel();
            for (key, expected) in entries.iter().cloned() {
                let (mut client, sender) = (self.make_client(), sender.clone());
                tokio::spawn(async move {
                    let value = client
                        .get(&key)
                        .await
                        .map_or_else(|error| error.to_string(), |(value, _)| value);
                    // The test ignores the Gets that finish after the group has restarted.
                    sender.send((key, expected, value)).ok();
                });
            }
            let mut completed = 0;
            while let Ok(Some((key, expected, value))) = timeout(2 * SECOND, answers.recv()).await {
                if value != expected {
                    fail(format!("Get({key}): expected:\n{expected}\nreceived:\n{value}"));
                }
                completed += 1;
            }
            if completed >= KEY_COUNT {
                fail(format!(
                    "expected less than {KEY_COUNT} completions with shard {gid} down\n\
                     group {gid} is shut down, so Gets of its keys should wait, but all {KEY_COUNT} \
                     Gets completed"
                ));
            }
            self.start_group(gid).await;
        }
    }
}

fn start_server(args: StartArgs) -> (ServerHandle, ServerControls) {
    let server = adapter().start_server(args);
    (server.clone(), server.controls())
}

/// Returns the labs' `make_end` function, which looks up the endpoint for a server's name in
/// `endpoints`.
fn make_end(endpoints: &Endpoints) -> MakeEnd {
    let endpoints = endpoints.clone();
    Arc::new(move |server| endpoints.endpoint_to(server))
}

/// The keys that a test has written once, their values, and the client that has written them.
pub(crate) struct WrittenKeys {
    pub(crate) client: Client<Clerk>,
    pub(crate) entries: Vec<(String, String)>,
}

impl WrittenKeys {
    /// Checks that every key has its value and version 1.
    pub(crate) async fn check(&mut self) {
        self.check_chosen_keys(|_| true).await;
    }

    /// Checks the keys that `is_chosen` accepts, and returns how many there were.
    pub(crate) async fn check_chosen_keys(&mut self, is_chosen: impl Fn(&str) -> bool) -> usize {
        let mut count = 0;
        for (key, value) in &self.entries {
            if is_chosen(key) {
                self.client.check_get(key, value, 1).await;
                count += 1;
            }
        }
        count
    }
}

/// A controller under test, with the steps that tests perform through it.
pub(crate) struct Controller {
    pub(crate) inner: Box<dyn SolutionController>,
    pub(crate) endpoints: Endpoints,
    harness: Harness,
}

impl Controller {
    fn sim(&self) -> &Sim {
        self.harness.tester.sim()
    }

    pub(crate) async fn query(&mut self) -> ShardConfig {
        let _step = self.sim().begin_step(format_args!("{}: Query", self.endpoints.name()));
        let outcome = |config: &ShardConfig| Outcome::Number(config.num);
        let (name, query) = (self.endpoints.name(), self.inner.query());
        let config = trace_call(name, "query()", Operation::Query, query, outcome).await;
        trace_configuration(config.num, &config.shards);
        config
    }

    /// Calls the solution's `init_controller`, the course's InitController.
    pub(crate) async fn init(&mut self) {
        let _step =
            self.sim().begin_step(format_args!("{}: InitController", self.endpoints.name()));
        let (name, init) = (self.endpoints.name(), self.inner.init_controller());
        trace_call(name, "init_controller()", Operation::InitController, init, |()| Outcome::Done)
            .await;
    }

    /// Queries the configuration, and returns whether it contains group `gid`.
    pub(crate) async fn is_member(&mut self, gid: Gid) -> bool {
        self.query().await.is_member(gid)
    }

    /// Proposes that an existing group joins.
    pub(crate) async fn join(&mut self, gid: Gid) {
        let old = self.query().await;
        let Some(new) = old.join(gid, self.harness.group(gid).names()) else {
            self.sim().fail(format!("join: group {gid} is already present"));
        };
        self.propose_successor_of(&old, new, &format!("group {gid} joins")).await;
    }

    /// Proposes that a group leaves. Its servers keep running.
    pub(crate) async fn leave(&mut self, gid: Gid) {
        let old = self.query().await;
        let Some(new) = old.leave(gid) else {
            self.sim().fail(format!("leave: group {gid} is already not present"));
        };
        self.propose_successor_of(&old, new, &format!("group {gid} leaves")).await;
    }

    /// Proposes the configuration that follows `old`, and keeps the racing clients busy if one of
    /// their shards moves. A client that paused during a whole leave would never be told that its
    /// shard has moved, and would next call a group that is gone.
    async fn propose_successor_of(&mut self, old: &ShardConfig, new: ShardConfig, change: &str) {
        let is_moved = |&shard: &usize| old.shards[shard] != new.shards[shard];
        if self.harness.racing_shards.lock().iter().any(is_moved) {
            let sim = self.sim().clone();
            sim.keep_clients_busy_during(self.propose_configuration(new, change)).await;
        } else {
            self.propose_configuration(new, change).await;
        }
    }

    /// Proposes a configuration. `change` describes it for reports.
    pub(crate) async fn propose_configuration(&mut self, new: ShardConfig, change: &str) {
        let (name, ShardConfig { num, shards, .. }) = (self.endpoints.name(), &new);
        let call = format!("change_config_to({num}, {shards:?})");
        let _step = self.sim().begin_step(format_args!("{name}: ChangeConfigTo({num}), {change}"));
        let operation = Operation::ChangeConfig { num: *num, shards: shards.to_vec() };
        trace_call(name, &call, operation, self.inner.change_config_to(new), |()| Outcome::Done)
            .await;
    }

    /// Creates each group and lets it join. Returns false as soon as one does not become a member.
    pub(crate) async fn join_groups(&mut self, gids: impl IntoIterator<Item = Gid>) -> bool {
        for gid in gids {
            self.harness.create_group(gid).await;
            self.join(gid).await;
            if !self.is_member(gid).await {
                return false;
            }
            sleep(PAUSE_AFTER_CHANGE).await;
        }
        true
    }

    /// Like `join_groups`, for the tests in which the course ignores the result.
    pub(crate) async fn join_groups_or_warn(&mut self, gids: impl IntoIterator<Item = Gid>) {
        if !self.join_groups(gids).await {
            let message = "ChangeConfigTo has returned, but Query does not show the new group";
            self.sim().checks().report_warning("completed joins", message.into());
        }
    }

    /// Lets each group leave and shuts it down. Returns false as soon as one remains a member.
    pub(crate) async fn leave_groups(&mut self, gids: impl IntoIterator<Item = Gid>) -> bool {
        for gid in gids {
            self.leave(gid).await;
            if self.is_member(gid).await {
                return false;
            }
            self.harness.group(gid).shutdown();
            sleep(PAUSE_AFTER_CHANGE).await;
        }
        true
    }
}
