//! Raft's harness: what the course calls the config.

use std::{
    marker::PhantomData,
    sync::{
        Arc, MutexGuard,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use cluster_core::Cluster;
use labrpc::Network;
use raft_storage::persister::Persister;
use rand::{RngExt, rngs::SmallRng};
use run_protocol::Section;
use simulator::{Lock, Reliability, Sim};

use super::{
    applier::ServiceTimingByServer,
    logs::{DeliveredCommands, Value},
    settings::Settings,
    solution::{MakeRaft, RaftHandle, RegisteredSolution, Solution},
};

/// The tester's election timeout. A solution is expected to finish an election within about this
/// time.
pub const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// The harness as the tests of this crate use it. The name is the course's.
pub(crate) type Config = Harness<RegisteredSolution>;

/// The harness of one test of the solution `S`. Clones share the same harness.
#[derive(Clone)]
pub struct Harness<S> {
    pub(crate) shared: Arc<HarnessState>,
    solution: PhantomData<S>,
}

pub(crate) struct HarnessState {
    sim: Sim,
    pub(crate) cluster: Cluster<RaftHandle>,
    pub(crate) make_raft: MakeRaft,
    logs: Lock<DeliveredCommands>,
    pub(crate) script: Lock<super::script::Script>,
    rng: Lock<SmallRng>,
    /// When the service on top of each server takes snapshots, or `None` if the services take none.
    pub(crate) pace: Option<ServiceTimingByServer>,
    /// Whether the network was reliable when the test started.
    is_reliable: bool,
    /// The number of successful calls of [`Harness::one`].
    pub(crate) agreements: AtomicU64,
    finished: AtomicBool,
    baseline: Lock<CountersAtBegin>,
}

/// The values of the counters when `begin` was called.
#[derive(Default)]
struct CountersAtBegin {
    title: String,
    at: Duration,
    rpcs: u64,
    bytes: u64,
    max_index: u64,
}

impl<S: Solution> Harness<S> {
    /// Creates the network, and starts and connects all servers.
    pub fn new(sim: &Sim, settings: Settings) -> Self {
        Self::new_on_network(sim, sim.create_network(), settings)
    }

    /// Like `new`, but on the given network.
    pub fn new_on_network(sim: &Sim, net: Network, settings: Settings) -> Self {
        let cluster = Cluster::on_network(sim, net, settings.servers);
        Self::start_with_cluster(sim, cluster, "test", settings)
    }

    /// Creates a second group in the same run, on its own network. Each server's name is `prefix`
    /// followed by its ID.
    pub fn make_second_group(sim: &Sim, prefix: &str, servers: usize) -> Self {
        let cluster = Cluster::with_name_prefix(sim, sim.create_network(), prefix, servers);
        let settings = Settings::new(servers, Reliability::Reliable);
        Self::start_with_cluster(sim, cluster, &format!("test {prefix}"), settings)
    }

    /// Creates the harness for `cluster`, and starts and connects all servers. `rng` names the
    /// harness's random stream.
    fn start_with_cluster(
        sim: &Sim,
        cluster: Cluster<RaftHandle>,
        rng: &str,
        settings: Settings,
    ) -> Self {
        let (servers, reliable) = (cluster.len(), settings.reliability == Reliability::Reliable);
        let shared = Arc::new(HarnessState {
            sim: sim.clone(),
            cluster,
            make_raft: S::make,
            logs: Lock::new(DeliveredCommands::new(servers)),
            script: Lock::default(),
            rng: Lock::new(sim.rng(rng)),
            pace: settings.service_timing,
            is_reliable: reliable,
            agreements: AtomicU64::new(0),
            finished: AtomicBool::new(false),
            baseline: Lock::default(),
        });
        let config = Self { shared, solution: PhantomData };
        config.add_server_states_to_failure_report();
        let weak = Arc::downgrade(&config.shared);
        config.shared.cluster.set_restart_function(move |i| {
            if let Some(shared) =
                weak.upgrade().filter(|shared| !shared.finished.load(Ordering::Acquire))
            {
                Config { shared, solution: PhantomData }.restart(i);
            }
        });
        config.net().reliable(reliable);
        config.net().long_delays(true);
        (0..servers).for_each(|i| config.start_server(i));
        (0..servers).for_each(|i| config.connect(i));
        config
    }

    /// Registers the callbacks that add the servers' states and the request count to a failure
    /// report.
    fn add_server_states_to_failure_report(&self) {
        let shared = Arc::downgrade(&self.shared);
        self.sim().set_server_state_reporter(move || {
            shared.upgrade().map_or_else(Vec::new, |s| s.cluster.server_status_lines())
        });
        let net = self.net().clone();
        self.sim().set_work_done_reporter(move || format!("{} requests", net.total_count()));
    }

    /// Returns the simulation that runs this test.
    pub fn sim(&self) -> &Sim {
        &self.shared.sim
    }

    /// Returns the network.
    pub fn net(&self) -> &Network {
        &self.shared.cluster.net
    }

    /// Returns the number of servers.
    pub fn server_count(&self) -> usize {
        self.shared.cluster.len()
    }

    /// Returns server `i` (modulo the number of servers), if it is running.
    pub fn raft(&self, i: usize) -> Option<S::Raft> {
        self.handle(i).map(S::from_handle)
    }

    /// Like `raft`, but returns the same type for every solution.
    pub(crate) fn handle(&self, i: usize) -> Option<RaftHandle> {
        self.shared.cluster.replica(i % self.server_count())
    }

    /// Returns this harness in the type that the helpers of this crate take.
    pub(crate) fn to_config(&self) -> Config {
        Config { shared: self.shared.clone(), solution: PhantomData }
    }

    /// Returns server `i`, and fails the test if it is not running.
    #[track_caller]
    pub fn running_raft(&self, i: usize) -> S::Raft {
        let dead = || self.sim().fail(format!("the test expects server {i} to be alive"));
        self.raft(i).unwrap_or_else(dead)
    }

    /// Whether the harness has connected this server.
    pub fn is_connected(&self, i: usize) -> bool {
        self.shared.cluster.is_connected(i % self.server_count())
    }

    /// Connects a server to all other connected servers.
    pub fn connect(&self, i: usize) {
        self.shared.cluster.connect(i % self.server_count());
    }

    /// Isolates a server.
    pub fn disconnect(&self, i: usize) {
        let i = i % self.server_count();
        if self.sim().may_inject("cut", &self.shared.cluster.name(i)) {
            self.shared.cluster.disconnect(i);
        }
    }

    /// Enables or disables requests from `i` to `j`, along with their replies.
    pub fn set_one_way_link_enabled(&self, i: usize, j: usize, enabled: bool) {
        self.shared.cluster.set_link_enabled(
            i % self.server_count(),
            j % self.server_count(),
            enabled,
        );
    }

    /// Returns the network's name for the endpoint from `i` to `j`. Server `i` must have been
    /// started.
    #[track_caller]
    pub fn endpoint_name(&self, i: usize, j: usize) -> String {
        let never = || self.sim().fail(format!("server {i} has never been started"));
        self.shared
            .cluster
            .endpoint_name(i % self.server_count(), j % self.server_count())
            .unwrap_or_else(never)
    }

    /// Skips the test if the servers persist nothing yet. This is for tests in
    /// which servers crash and must remember their votes. Call it once there is a leader, because
    /// by then its voters have saved something.
    pub fn skip_unless_state_is_persisted(&self) {
        if self.shared.cluster.persisters().iter().all(|persister| persister.raft_state_size() == 0)
        {
            self.sim().skip("this test crashes servers, so it needs a Raft that saves its state");
        }
    }

    /// Crashes a server.
    pub fn crash(&self, i: usize) {
        let i = i % self.server_count();
        if self.sim().may_inject("crash", &self.shared.cluster.name(i)) {
            self.shared.cluster.crash(i);
        }
    }

    /// Makes server `i` crash after `saves` more saves, in the middle of whatever it is doing.
    pub fn crash_after_saves(&self, i: usize, saves: u64) {
        self.shared.cluster.crash_after_saves(i % self.server_count(), saves);
    }

    /// Cancels the crashes that [`Harness::crash_after_saves`] has scheduled.
    pub fn cancel_planned_crashes(&self) {
        (0..self.server_count()).for_each(|i| self.shared.cluster.cancel_planned_crash(i));
    }

    /// Crashes a server, whatever its state, starts it again from its storage, and connects it.
    pub fn restart(&self, i: usize) {
        self.start_server(i);
        self.connect(i);
    }

    /// Crashes all servers, and then restarts them.
    pub(crate) async fn crash_and_restart_all(&self) {
        (0..self.server_count()).for_each(|i| self.crash(i));
        self.restart_servers(&Vec::from_iter(0..self.server_count())).await;
    }

    /// Waits between two calls of `start` in a burst. In 2022 they are function calls, which take
    /// no time. In 2026 each is a round trip to another process, so Raft replicates in between.
    /// That takes half as long as an RPC between two servers, which passes through the tester.
    pub(crate) async fn pause_between_starts(&self) {
        if self.is_spring_2026() {
            self.sleep_ms(self.random(1)).await;
        }
    }

    /// Returns whether the test belongs to Spring 2026, whose output and timing differ.
    pub(crate) fn is_spring_2026(&self) -> bool {
        self.sim().part() == crate::official::spring_2026::PART
    }

    /// Locks and returns the record of what every server has delivered.
    pub fn lock_delivered_logs(&self) -> MutexGuard<'_, DeliveredCommands> {
        self.shared.logs.lock()
    }

    /// Returns the size of the largest Raft state in storage, in bytes. The name is the course's.
    pub fn log_size(&self) -> usize {
        self.shared.cluster.persisters().iter().map(Persister::raft_state_size).max().unwrap_or(0)
    }

    /// Returns the stored snapshot of a running or crashed server, which is empty if there is none.
    pub fn stored_snapshot(&self, i: usize) -> Bytes {
        self.shared
            .cluster
            .persister(i % self.server_count())
            .map_or_else(Bytes::new, |storage| storage.read_snapshot())
    }

    /// Returns the number of RPCs that have reached the current incarnation of a server.
    pub fn rpc_count(&self, i: usize) -> u64 {
        self.net().count(i)
    }

    /// A uniformly distributed number from `0..=most`.
    pub fn random(&self, most: u64) -> u64 {
        self.rng().random_range(0..=most)
    }

    /// Returns a uniformly distributed number in `0..bound`, like Go's `rand.Int() % bound`.
    pub fn random_below(&self, bound: u64) -> u64 {
        self.random(bound - 1)
    }

    /// Returns true with a probability of `numerator` in 1000.
    pub fn chance_per_thousand(&self, numerator: u64) -> bool {
        self.random_below(1000) < numerator
    }

    /// Returns a random command that is almost certainly unique.
    pub fn random_command(&self) -> Value {
        Value::Int(self.random(i64::MAX as u64))
    }

    pub(crate) fn rng(&self) -> MutexGuard<'_, SmallRng> {
        self.shared.rng.lock()
    }

    /// Sleeps for some milliseconds.
    pub async fn sleep_ms(&self, ms: u64) {
        // Even a sleep of zero must let other tasks run.
        if ms == 0 {
            tokio::task::yield_now().await;
        } else {
            tokio::time::sleep(Duration::from_millis(ms)).await;
        }
    }

    /// Turns off long delays, so that a call to an unreachable server fails quickly.
    pub(crate) fn without_long_delays(self) -> Self {
        self.net().long_delays(false);
        self
    }

    /// Prints the test's title from its row in `CASES`, starts measuring its statistics, and
    /// returns the harness.
    #[must_use]
    pub fn begin_with_test_title(self) -> Self {
        self.begin(self.sim().title());
        self
    }

    /// Prints the test's title, and starts measuring its statistics.
    pub fn begin(&self, title: &str) {
        let title = match (self.is_spring_2026(), self.shared.is_reliable) {
            (false, _) => title.to_owned(),
            (true, true) => format!("{title} (reliable network)..."),
            (true, false) => format!("{title} (unreliable network)..."),
        };
        *self.shared.baseline.lock() = CountersAtBegin {
            title: title.clone(),
            at: self.sim().now(),
            rpcs: self.net().total_count(),
            bytes: self.net().total_bytes(),
            max_index: self.lock_delivered_logs().max_index(),
        };
        self.sim().begin_section(&title);
    }

    /// Kills all servers without reporting anything. Use it for a test's second group.
    pub fn end_quietly(&self) {
        self.shared.finished.store(true, Ordering::Release);
        self.shared.cluster.cleanup();
    }

    /// Reports that the test has passed, with its statistics, and cleans up.
    pub fn end(&self, warning: &str) {
        let section = self.section_statistics(warning);
        self.sim().report_section_passed(section);
        self.end_quietly();
    }

    /// Returns whether the test has ended.
    pub fn is_finished(&self) -> bool {
        self.shared.finished.load(Ordering::Acquire)
    }

    /// Returns the test's statistics since `begin`, for the line that reports that it has passed.
    fn section_statistics(&self, warning: &str) -> Section {
        let base = self.shared.baseline.lock();
        let seconds = (self.sim().now() - base.at).as_secs_f64();
        let servers = self.server_count();
        let rpcs = self.net().total_count() - base.rpcs;
        let bytes = self.net().total_bytes() - base.bytes;
        let (operations, figures) = if self.is_spring_2026() {
            let ops = self.shared.agreements.load(Ordering::Relaxed);
            (ops, format!("time {seconds:4.1}s #peers {servers} #RPCs {rpcs:5} #Ops {ops:4}"))
        } else {
            let entries = self.lock_delivered_logs().max_index() - base.max_index;
            (entries, format!("{seconds:4.1}  {servers} {rpcs:4} {bytes:7} {entries:4}"))
        };
        Section {
            title: base.title.clone(),
            warning: warning.into(),
            line: format!("  ... Passed --  {figures}"),
            seconds,
            servers,
            rpcs,
            bytes,
            operations,
        }
    }
}
