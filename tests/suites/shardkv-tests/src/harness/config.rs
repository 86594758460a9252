//! The Lab 4B harness: what the course calls the config.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use clients::{OperationLog, SectionStartCounters};
use cluster_core::{Cluster, ServerHandle};
use labrpc::{Latency, Network};
use raft_storage::persister::Persister;
use rand::{RngExt, rngs::SmallRng};
use run_protocol::Section;
use shardctrler_tests::{
    Answer, Clerk as ControllerClerk,
    common::{Config as Configuration, Gid, NEWEST},
};
use simulator::{Lock, Reliability, Sim, Symptom};

use super::{
    agreement::merge_status_lines,
    group::{EndpointFactory, Group, SERVERS_PER_GROUP},
    settings::Settings,
    shard_observer::ShardObserver,
    solution::{Clerk, adapter},
};

const FIRST_GID: Gid = 100;

/// The prefix of the controller's server names.
pub(crate) const CONTROLLER_NAME_PREFIX: &str = "ctrler";

/// The harness of one test. The name is the course's. Clones share the same harness.
#[derive(Clone)]
pub struct Config {
    pub(crate) shared: Arc<HarnessState>,
}

/// The state that all clones of a harness share.
pub(crate) struct HarnessState {
    sim: Sim,
    net: Network,
    pub(crate) ends: Arc<EndpointFactory>,
    pub(crate) controller: Cluster<ServerHandle>,
    /// The name prefix of the controller servers that all groups and clerks query.
    asked: &'static str,
    pub(crate) groups: Vec<Group>,
    raft_state_bytes_max: Option<usize>,
    /// The tester's own controller clerk. The lock ensures that it makes one change at a time.
    pub(crate) changes: tokio::sync::Mutex<Box<dyn ControllerClerk>>,
    /// The workload and the faults use separate random streams, so that a change in one does not
    /// reshuffle the other.
    workload: Lock<SmallRng>,
    faults: Lock<SmallRng>,
    log: OperationLog,
    pub(crate) sight: ShardObserver,
    clients: AtomicU64,
    baseline: Lock<SectionStartCounters>,
}

impl Config {
    /// Starts the controller and all groups on a reliable network, and then makes it unreliable if
    /// requested.
    pub fn new(sim: &Sim, settings: Settings) -> Self {
        Self::new_querying(sim, CONTROLLER_NAME_PREFIX, settings)
    }

    /// Like `new`, but servers and clerks query the servers whose names start with `asked`. The
    /// controller is started only if they query it.
    pub(super) fn new_querying(sim: &Sim, asked: &'static str, settings: Settings) -> Self {
        let Settings { groups, reliability, raft_state_bytes_max, .. } = settings;
        let net = if settings.has_real_clock_latency {
            sim.network_with_latency_on_both_clocks(Latency::Slow)
        } else {
            sim.network_with_virtual_latency(Latency::Slow)
        };
        let ends = EndpointFactory::new(net.clone());
        let controller = match asked {
            CONTROLLER_NAME_PREFIX => start_controller(sim, &net, CONTROLLER_NAME_PREFIX),
            _ => Cluster::with_name_prefix(sim, net.clone(), CONTROLLER_NAME_PREFIX, 0),
        };
        let clerk = shardctrler_tests::adapter()
            .new_clerk(&ends.make_controller_endpoints("tester", asked).1);
        let gids = FIRST_GID..FIRST_GID + groups as Gid;
        let groups = gids.map(|gid| Group::new(sim, &ends, gid, raft_state_bytes_max)).collect();
        let shared = Arc::new(HarnessState {
            sim: sim.clone(),
            net,
            ends,
            controller,
            asked,
            groups,
            raft_state_bytes_max,
            changes: tokio::sync::Mutex::new(clerk),
            workload: Lock::new(sim.rng("workload")),
            faults: Lock::new(sim.rng("faults")),
            log: OperationLog::default(),
            sight: ShardObserver::default(),
            clients: AtomicU64::new(0),
            baseline: Lock::default(),
        });
        shared.sight.watch(sim, &shared.net);
        let weak = Arc::downgrade(&shared);
        sim.set_server_state_reporter(move || {
            weak.upgrade().map_or_else(Vec::new, |shared| shared.status_lines())
        });
        let config = Self { shared };
        let net = config.shared.net.clone();
        sim.set_work_done_reporter(move || format!("{} requests", net.total_count()));
        config
            .all_group_indices()
            .into_iter()
            .for_each(|group| config.register_restart_callback(group));
        let weak = Arc::downgrade(&config.shared);
        config.shared.controller.set_restart_function(move |i| {
            if let Some(shared) = weak.upgrade() {
                start_controller_server(&shared.controller, i);
            }
        });
        config.all_group_indices().into_iter().for_each(|group| config.start_group(group));
        config.shared.net.reliable(reliability == Reliability::Reliable);
        config
    }

    /// Registers the callback that restarts this group's servers after a schedule has crashed them.
    fn register_restart_callback(&self, group: usize) {
        let weak = Arc::downgrade(&self.shared);
        self.group(group).cluster.set_restart_function(move |i| {
            if let Some(shared) = weak.upgrade() {
                Self { shared }.start_server(group, i);
            }
        });
    }

    /// Returns the simulation that runs this test.
    pub fn sim(&self) -> &Sim {
        &self.shared.sim
    }

    /// Returns the network.
    pub fn net(&self) -> &Network {
        &self.shared.net
    }

    /// Returns the history of client operations for the linearizability check.
    pub fn operation_log(&self) -> &OperationLog {
        &self.shared.log
    }

    /// Returns the group with this index. Indexes start at 0, and the gid is the index plus 100.
    pub fn group(&self, group: usize) -> &Group {
        &self.shared.groups[group]
    }

    /// Returns the indices of all groups.
    pub fn all_group_indices(&self) -> Vec<usize> {
        (0..self.shared.groups.len()).collect()
    }

    /// Starts server `i` of a group from its storage, crashing it first if it is running, and
    /// connects it.
    pub fn start_server(&self, group: usize, i: usize) {
        self.group(group).start_server(i, self.shared.asked);
    }

    /// Crashes server `i` of a group, whether or not it is running.
    pub fn shutdown_server(&self, group: usize, i: usize) {
        if self.sim().may_inject("crash", &self.group(group).cluster.name(i)) {
            self.group(group).shutdown_server(i);
        }
    }

    /// Starts all servers of a group.
    pub fn start_group(&self, group: usize) {
        (0..SERVERS_PER_GROUP).for_each(|i| self.start_server(group, i));
    }

    /// Crashes all servers of a group.
    pub fn shutdown_group(&self, group: usize) {
        (0..SERVERS_PER_GROUP).for_each(|i| self.shutdown_server(group, i));
    }

    /// Joins groups in one change. Returns when the controller has accepted it, not when shards
    /// have moved.
    #[track_caller]
    pub fn join(&self, groups: &[usize]) -> impl Future<Output = Configuration> + Send {
        let step = self.sim().begin_step(format!("Join({groups:?})"));
        let servers = groups
            .iter()
            .map(|&group| (self.group(group).gid, self.group(group).server_names()))
            .collect();
        let config = self.clone();
        async move {
            let _step = step;
            let mut clerk = config.shared.changes.lock().await;
            let answer = clerk.join(servers).await;
            config.configuration_after_change("Join", answer, &mut **clerk).await
        }
    }

    /// Removes groups in one change. Returns when the controller has accepted it.
    #[track_caller]
    pub fn leave(&self, groups: &[usize]) -> impl Future<Output = Configuration> + Send {
        let step = self.sim().begin_step(format!("Leave({groups:?})"));
        let gids: Vec<Gid> = groups.iter().map(|&group| self.group(group).gid).collect();
        let config = self.clone();
        async move {
            let _step = step;
            let mut clerk = config.shared.changes.lock().await;
            let answer = clerk.leave(&gids).await;
            config.configuration_after_change("Leave", answer, &mut **clerk).await
        }
    }

    /// Queries the controller for the newest configuration.
    pub async fn query_newest_config(&self) -> Configuration {
        self.shared.changes.lock().await.query(NEWEST).await
    }

    /// Returns the configuration that a change created, or the newest one if the reply does not
    /// contain it.
    pub(crate) async fn configuration_after_change(
        &self,
        what: &str,
        answer: Answer,
        clerk: &mut dyn ControllerClerk,
    ) -> Configuration {
        let made = match answer {
            Ok(Some(made)) => made,
            Ok(None) => clerk.query(NEWEST).await,
            Err(refusal) => self.sim().fail(format!("{what} refused: {refusal}")),
        };
        self.shared.sight.record_configuration(&made);
        made
    }

    /// Disconnects the named client from all servers, including those that it has not contacted
    /// yet.
    pub fn disconnect_client(&self, name: &str) {
        self.shared.ends.set_endpoints_enabled(name, false);
    }

    /// Reconnects the named client to all servers.
    pub fn connect_client(&self, name: &str) {
        self.shared.ends.set_endpoints_enabled(name, true);
    }

    /// Returns the name prefix of the controller servers that all groups and clerks query.
    pub(crate) fn controller_name_prefix(&self) -> &'static str {
        self.shared.asked
    }

    /// Creates a clerk of the controller, whose requests come from `owner`.
    pub(crate) fn make_clerk_for_changes(&self, owner: &str) -> Box<dyn ControllerClerk> {
        let (_, ends) = self.shared.ends.make_controller_endpoints(owner, self.shared.asked);
        shardctrler_tests::adapter().new_clerk(&ends)
    }

    /// Allocates a number for a new client, and creates a clerk that queries the controller whose
    /// server names start with `controller`. Returns the number and the clerk.
    pub(crate) fn create_numbered_clerk(&self, controller: &str) -> (u64, Box<dyn Clerk>) {
        let number = self.shared.clients.fetch_add(1, Ordering::Relaxed);
        let name = super::client::client_name(number);
        let ends = &self.shared.ends;
        let clerk = adapter()
            .new_clerk(&ends.make_controller_endpoints(&name, controller).1, ends.make_end(&name));
        (number, clerk)
    }

    /// Fails if a Raft state in storage has outgrown its limit, or there is a snapshot where there
    /// must be none.
    #[track_caller]
    pub fn check_log_and_snapshot_sizes(&self) {
        for persister in self.persisters() {
            if let Some(max) = self.shared.raft_state_bytes_max {
                let size = persister.raft_state_size();
                let message = format!(
                    "persister.RaftStateSize() {size}, but maxraftstate {max}\n\
                     a server's saved Raft state has {size} bytes, more than 8 times maxraftstate"
                );
                self.sim().check_with_symptom(Symptom::LogTooLarge, size <= 8 * max, message);
            } else {
                let message = "maxraftstate is -1, but snapshot is non-empty!\n\
                    snapshots are disabled in this test, but a server has saved one";
                self.sim().check(persister.snapshot_size() == 0, message);
            }
        }
    }

    /// Returns the total size in bytes of all groups' Raft states and snapshots.
    pub fn storage_size(&self) -> usize {
        self.persisters()
            .iter()
            .map(|persister| persister.raft_state_size() + persister.snapshot_size())
            .sum()
    }

    fn persisters(&self) -> Vec<Persister> {
        self.shared.groups.iter().flat_map(|group| group.cluster.persisters()).collect()
    }

    /// Returns a uniformly distributed number in `0..=most` from the workload's random stream.
    pub fn random_number_up_to(&self, most: u64) -> u64 {
        self.shared.workload.lock().random_range(0..=most)
    }

    /// Returns a uniformly distributed number in `0..bound`, like Go's `rand.Int() % bound`.
    pub fn random_below(&self, bound: u64) -> u64 {
        self.random_number_up_to(bound - 1)
    }

    /// Returns a string of this length from the workload's random stream.
    pub fn random_string(&self, length: usize) -> String {
        const ALPHABET: &[u8; 64] =
            b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        let mut rng = self.shared.workload.lock();
        (0..length).map(|_| char::from(ALPHABET[rng.random_range(0..ALPHABET.len())])).collect()
    }

    /// Returns a uniformly distributed number in `0..=most` from the faults' random stream.
    pub fn random_number_for_faults(&self, most: u64) -> u64 {
        self.shared.faults.lock().random_range(0..=most)
    }

    /// Returns a pause of less than 900 ms from the faults' random stream.
    pub fn random_pause_duration(&self) -> Duration {
        Duration::from_millis(self.shared.faults.lock().random_range(0..900))
    }

    /// Prints the test's title from its row in `CASES`, and returns the harness.
    #[must_use]
    pub fn begin_with_test_title(self) -> Self {
        self.begin(self.sim().title());
        self
    }

    /// Prints the test's title.
    pub fn begin(&self, title: &str) {
        *self.shared.baseline.lock() = SectionStartCounters::begin(self.sim(), self.net(), title);
    }

    /// Kills all servers and reports that the test has passed.
    pub fn end(&self) {
        self.end_by(|group| self.shutdown_group(group));
    }

    /// Like [`Config::end`], but records no crashes, which a picture of the run would show as faults.
    pub(crate) fn end_without_crashes(&self) {
        self.end_by(|group| self.group(group).cluster.cleanup());
    }

    fn end_by(&self, kill_group: impl FnMut(usize)) {
        let servers = (self.all_group_indices().len() + 1) * SERVERS_PER_GROUP;
        let section =
            self.shared.baseline.lock().statistics_since_start(self.sim(), self.net(), servers, 0);
        self.all_group_indices().into_iter().for_each(kill_group);
        self.shared.controller.cleanup();
        self.sim().report_section_passed(Section { line: "  ... Passed".into(), ..section });
    }
}

impl HarnessState {
    /// Returns the status lines for a failure report: one per server, or one per group whose
    /// servers agree. Does not block.
    fn status_lines(&self) -> Vec<String> {
        let of = |name: String, lines: Vec<String>| {
            merge_status_lines(lines).into_iter().map(move |line| format!("{name}: {line}"))
        };
        let groups = self.groups.iter().flat_map(|group| {
            of(format!("group {}", group.gid), group.cluster.server_status_lines())
        });
        of("controller".into(), self.controller.server_status_lines()).chain(groups).collect()
    }
}

/// Starts a controller whose server names start with `prefix`.
pub(crate) fn start_controller(sim: &Sim, net: &Network, prefix: &str) -> Cluster<ServerHandle> {
    let controller = Cluster::with_name_prefix(sim, net.clone(), prefix, SERVERS_PER_GROUP);
    (0..SERVERS_PER_GROUP).for_each(|i| start_controller_server(&controller, i));
    controller
}

/// Starts controller server `i` from its storage, crashing it first if it is running, and connects
/// it.
pub(crate) fn start_controller_server(controller: &Cluster<ServerHandle>, i: usize) {
    if controller.is_alive(i) {
        controller.crash(i);
    }
    let ends = controller.create_server_endpoints(i);
    let persister = controller.prepare_persister_for_start(i);
    let start = || shardctrler_tests::adapter().start_server(&ends, i, persister);
    let server = controller.on_behalf_of(i, start);
    controller.install_server(i, server.clone(), server.controls());
    controller.connect(i);
}
