//! The Lab 4A harness: what the course calls the config.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use clients::SectionStartCounters;
use cluster_core::Cluster;
use raft_storage::status::Status;
use rand::rngs::SmallRng;
use run_protocol::Section;
use simulator::{Lock, Reliability, Sim};

use super::{
    common::{Config as ShardConfig, ConfigNum},
    settings::Settings,
    solution::{RegisteredSolution, Solution},
};

/// The harness as the tests of this crate use it. The name is the course's.
pub(crate) type Config = Harness<RegisteredSolution>;

/// The harness of one test of the solution `S`. Clones share the same harness.
#[derive(Clone)]
pub struct Harness<S: Solution> {
    shared: Arc<HarnessState<S>>,
}

/// The state that all clones of a harness share.
struct HarnessState<S: Solution> {
    sim: Sim,
    cluster: Cluster<S::Server>,
    /// The random stream that orders each clerk's servers.
    clerks: Lock<SmallRng>,
    next_clerk: AtomicU64,
    calls: AtomicU64,
    baseline: Lock<SectionStartCounters>,
}

impl<S: Solution> Harness<S> {
    /// Starts and connects all servers on a reliable network, and then makes it unreliable if
    /// requested.
    pub fn new(sim: &Sim, settings: Settings) -> Self {
        let Settings { servers, reliability } = settings;
        let shared = Arc::new(HarnessState {
            sim: sim.clone(),
            cluster: Cluster::new(sim, servers),
            clerks: Lock::new(sim.rng("clerks")),
            next_clerk: AtomicU64::new(0),
            calls: AtomicU64::new(0),
            baseline: Lock::default(),
        });
        let config = Self { shared };
        let weak = Arc::downgrade(&config.shared);
        sim.set_server_state_reporter(move || {
            weak.upgrade().map_or_else(Vec::new, |s| s.cluster.server_status_lines())
        });
        let net = config.cluster().net.clone();
        sim.set_work_done_reporter(move || format!("{} requests", net.total_count()));
        let weak = Arc::downgrade(&config.shared);
        config.cluster().set_restart_function(move |i| {
            if let Some(shared) = weak.upgrade() {
                let config = Self { shared };
                config.start_server(i);
                config.cluster().connect(i);
            }
        });
        (0..servers).for_each(|i| config.start_server(i));
        config.connect_all();
        config.cluster().net.reliable(reliability == Reliability::Reliable);
        config
    }

    /// Returns the simulation that runs this test.
    pub fn sim(&self) -> &Sim {
        &self.shared.sim
    }

    /// The servers, and the network between them.
    pub fn cluster(&self) -> &Cluster<S::Server> {
        &self.shared.cluster
    }

    /// Returns the IDs of all servers.
    pub fn all_server_ids(&self) -> Vec<usize> {
        (0..self.cluster().len()).collect()
    }

    /// Starts server `i` from its storage, crashing it first if it is running. This does not
    /// connect it.
    pub fn start_server(&self, i: usize) {
        start_server::<S>(self.cluster(), i);
    }

    /// Crashes server `i`: disconnects it, detaches its storage, and then kills it.
    pub fn shutdown_server(&self, i: usize) {
        if self.sim().may_inject("crash", &self.cluster().name(i)) {
            self.cluster().crash(i);
        }
    }

    /// Connects all servers with each other. Clerks are not affected.
    pub fn connect_all(&self) {
        self.cluster().connect_all();
    }

    /// Returns the running server with the lowest ID that believes it is the leader.
    pub fn leader(&self) -> Option<usize> {
        self.cluster().leader()
    }

    /// Allocates a number for a new clerk, and creates the clerk's endpoints to all servers.
    /// Returns the number and the endpoints, which are in random order.
    pub(crate) fn allocate_clerk_endpoints(&self) -> (u64, Vec<labrpc::End>) {
        let number = self.shared.next_clerk.fetch_add(1, Ordering::Relaxed);
        (number, self.cluster().create_clerk_endpoints(number, &mut self.shared.clerks.lock()))
    }

    /// Connects clerk `number` to these servers as well.
    pub fn connect_client(&self, number: u64, to: &[usize]) {
        self.cluster().connect_clerk(number, to);
    }

    /// Disconnects clerk `number` from these servers.
    pub fn disconnect_client(&self, number: u64, from: &[usize]) {
        self.cluster().disconnect_clerk(number, from);
    }

    /// Partitions the servers, one link at a time. Clerks and servers on neither side are not
    /// affected.
    pub fn partition(&self, one: &[usize], other: &[usize]) {
        self.cluster().partition(one, other);
    }

    /// Returns the Raft status of server `i`, which must be idle.
    #[track_caller]
    pub fn raft_status(&self, i: usize) -> Status {
        self.cluster().skip_test_unless_status_is_reported(self.sim());
        let status = self.cluster().replica(i).and_then(|server| S::to_handle(server).status());
        status.unwrap_or_else(|| {
            self.sim().fail(format!(
                "cannot read the Raft status of server {i}, because it has crashed or is busy"
            ))
        })
    }

    /// Checks that exactly the configurations 0 to `newest` exist. Each server of the reference
    /// solution is inspected. With any other design, a clerk queries every configuration.
    pub async fn check_config_history(&self, newest: ConfigNum) {
        let servers = || self.cluster().replicas().into_iter().map(S::to_handle).collect();
        if let Some(inspection) = S::adapter().inspect_histories(self.sim(), &servers, newest) {
            return inspection.await;
        }
        let mut clerk = self.make_client(&self.all_server_ids());
        let made = S::to_common(&clerk.query_newest_config().await).num;
        self.sim().check(
            made == newest,
            format!("{newest} changes were asked for, but {made} were made"),
        );
        for num in 0..=newest {
            let found = S::to_common(&clerk.query(num).await).num;
            self.sim().check(
                found == num,
                format!("a Query for configuration {num} returned configuration {found}"),
            );
        }
    }

    /// Counts one call of a clerk.
    pub(crate) fn count_clerk_call(&self) {
        self.shared.calls.fetch_add(1, Ordering::Relaxed);
    }

    /// Prints the test's title from its row in `CASES`, and returns the harness.
    #[must_use]
    pub fn begin_with_test_title(self) -> Self {
        self.begin(self.sim().title());
        self
    }

    /// Prints the title of a new section of the test.
    pub fn begin(&self, title: &str) {
        self.shared.calls.store(0, Ordering::Relaxed);
        *self.shared.baseline.lock() =
            SectionStartCounters::begin(self.sim(), &self.cluster().net, title);
    }

    /// Reports that the current section has passed. This lab prints no statistics.
    pub fn end_section(&self) {
        let (net, calls) = (&self.cluster().net, self.shared.calls.load(Ordering::Relaxed));
        let section = self.shared.baseline.lock().statistics_since_start(
            self.sim(),
            net,
            self.cluster().len(),
            calls,
        );
        self.sim().report_section_passed(Section { line: "  ... Passed".into(), ..section });
    }

    /// Reports that the last section has passed, and ends the test.
    pub fn finish_test(&self) {
        self.end_section();
        self.cleanup();
    }

    /// Fails if the `newest` configuration is still the first, although the test has asked for
    /// changes. A clerk that does nothing would otherwise pass a test that compares configurations.
    pub(crate) fn check_has_changed(&self, newest: &ShardConfig) {
        let seen =
            format!("after the test's changes, the newest configuration is still {newest:?}");
        self.sim().check(newest.num > 0, seen);
    }

    /// Ends the test by killing the servers and shutting down the network.
    pub fn cleanup(&self) {
        self.cluster().cleanup();
    }
}

/// Starts controller server `i` from its storage, crashing it first if it is running. This does not
/// connect it.
pub fn start_server<S: Solution>(cluster: &Cluster<S::Server>, i: usize) {
    if cluster.is_alive(i) {
        cluster.crash(i);
    }
    let ends = cluster.create_server_endpoints(i);
    let persister = cluster.prepare_persister_for_start(i);
    let server = cluster.on_behalf_of(i, || S::adapter().start_server(&ends, i, persister));
    cluster.install_server(i, S::from_handle(server.clone()), server.controls());
}
