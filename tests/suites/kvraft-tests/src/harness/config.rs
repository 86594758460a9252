//! The Lab 3 harness: what the course calls the config, for any service on Raft.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use clients::{OperationLog, SectionStartCounters};
use cluster_core::{Cluster, ServerHandle};
use linearizability::AnnotationKind;
use raft_storage::{Term, persister::Persister, status::Status};
use rand::{RngExt, rngs::SmallRng};
use run_protocol::Section;
use simulator::{Lock, Reliability, Sim};
use tokio::runtime::Handle;

use super::settings::Settings;

/// The harness of one test, with a group of servers and their clerks. The name is the course's.
/// Clones share the same harness.
#[derive(Clone)]
pub struct Config {
    shared: Arc<HarnessState>,
}

struct HarnessState {
    sim: Sim,
    cluster: Cluster<ServerHandle>,
    settings: Settings,
    /// The workload, the faults and each clerk's order of servers use separate random streams, so
    /// that a change in one does not reshuffle the others.
    workload: Lock<SmallRng>,
    faults: Lock<SmallRng>,
    clerks: Lock<SmallRng>,
    log: OperationLog,
    next_clerk: AtomicU64,
    operations: AtomicU64,
    baseline: Lock<SectionStartCounters>,
}

impl Config {
    /// Starts and connects all servers on a reliable network, and then makes it unreliable if
    /// requested.
    pub fn new(sim: &Sim, settings: Settings) -> Self {
        let Settings { servers, reliability, .. } = settings;
        let net = (settings.create_network)(sim, settings.latency);
        let cluster = Cluster::on_network(sim, net, servers);
        let shared = Arc::new(HarnessState {
            sim: sim.clone(),
            cluster,
            settings,
            workload: Lock::new(sim.rng("workload")),
            faults: Lock::new(sim.rng("faults")),
            clerks: Lock::new(sim.rng("clerks")),
            log: OperationLog::default(),
            next_clerk: AtomicU64::new(0),
            operations: AtomicU64::new(0),
            baseline: Lock::default(),
        });
        let config = Self { shared };
        let weak = Arc::downgrade(&config.shared);
        sim.set_server_state_reporter(move || {
            weak.upgrade().map_or_else(Vec::new, |s| s.cluster.server_status_lines())
        });
        let weak = Arc::downgrade(&config.shared);
        let count = move || weak.upgrade().map_or(0, |s| s.operations.load(Ordering::Relaxed));
        sim.set_work_done_reporter(move || format!("{} operations", count()));
        let weak = Arc::downgrade(&config.shared);
        config.shared.cluster.set_restart_function(move |i| {
            if let Some(shared) = weak.upgrade() {
                Self { shared }.restart_crashed_server(i);
            }
        });
        (0..servers).for_each(|i| config.start_server(i));
        config.connect_all();
        config.shared.cluster.net.reliable(reliability == Reliability::Reliable);
        config
    }

    /// Returns the simulation that runs this test.
    pub fn sim(&self) -> &Sim {
        &self.shared.sim
    }

    /// Returns the number of servers.
    pub fn server_count(&self) -> usize {
        self.shared.cluster.len()
    }

    /// Returns the IDs of all servers.
    pub fn all_server_ids(&self) -> Vec<usize> {
        (0..self.server_count()).collect()
    }

    /// Returns the size of the Raft state, in bytes, above which a server must take a snapshot.
    /// This is the labs' `maxraftstate`, and `None` (the labs' -1) disables snapshots.
    pub fn raft_state_bytes_max(&self) -> Option<usize> {
        self.shared.settings.raft_state_bytes_max
    }

    /// Starts server `i` from its storage, crashing it first if it is running. This does not
    /// connect it.
    pub fn start_server(&self, i: usize) {
        let cluster = &self.shared.cluster;
        if cluster.is_alive(i) {
            self.crash(i);
        }
        let ends = cluster.create_server_endpoints(i);
        let persister = cluster.prepare_persister_for_start(i);
        let Settings { start_server, raft_state_bytes_max, .. } = self.shared.settings;
        let server =
            cluster.on_behalf_of(i, || start_server(&ends, i, persister, raft_state_bytes_max));
        self.operation_log().add_annotation(AnnotationKind::Restart, format!("server {i} starts"));
        if self.shared.settings.has_history_and_statistics
            && let Some(state) = server.watch_state()
        {
            // Avoid `tokio::spawn`, so that this harness task does not appear in the report of a
            // hang.
            Handle::current().spawn(record_leadership_changes(
                self.operation_log().clone(),
                i,
                state,
            ));
        }
        cluster.install_server(i, server.clone(), server.controls());
    }

    /// Restarts and connects a server that a schedule has crashed.
    fn restart_crashed_server(&self, i: usize) {
        self.start_server(i);
        self.shared.cluster.connect(i);
    }

    /// Returns the history of client operations and server events.
    pub fn operation_log(&self) -> &OperationLog {
        &self.shared.log
    }

    /// Crashes server `i`: disconnects it, detaches its storage, and then kills it.
    pub fn shutdown_server(&self, i: usize) {
        if self.sim().may_inject("crash", &self.shared.cluster.name(i)) {
            self.crash(i);
        }
    }

    fn crash(&self, i: usize) {
        self.operation_log().add_annotation(AnnotationKind::Crash, format!("server {i} crashes"));
        self.shared.cluster.crash(i);
    }

    /// Whether server `i` is alive.
    pub fn is_alive(&self, i: usize) -> bool {
        self.shared.cluster.is_alive(i)
    }

    /// Makes server `i` crash after `saves` more saves, in the middle of whatever it is doing.
    pub fn crash_after_saves(&self, i: usize, saves: u64) {
        self.shared.cluster.crash_after_saves(i, saves);
    }

    /// Cancels the crashes that [`Config::crash_after_saves`] has scheduled.
    pub fn cancel_planned_crashes(&self) {
        self.all_server_ids().into_iter().for_each(|i| self.shared.cluster.cancel_planned_crash(i));
    }

    /// Connects all servers with each other. Clerks are not affected.
    pub fn connect_all(&self) {
        self.operation_log().end_partition();
        self.shared.cluster.connect_all();
    }

    /// Partitions the servers, one link at a time. Clerks and servers on neither side are not
    /// affected.
    pub fn partition(&self, one: &[usize], other: &[usize]) {
        if !self.sim().may_inject("split", "the servers") {
            return self.connect_all();
        }
        self.operation_log().end_partition();
        self.operation_log()
            .add_annotation(AnnotationKind::Partition, format!("{one:?} | {other:?}"));
        self.shared.cluster.partition(one, other);
    }

    /// Chooses the two sides of a partition, without changing the network. Returns a majority
    /// without the leader and a minority that contains it.
    pub fn make_partition(&self) -> (Vec<usize>, Vec<usize>) {
        let leader = self.shared.cluster.leader().unwrap_or(0);
        let others: Vec<usize> =
            self.all_server_ids().into_iter().filter(|&i| i != leader).collect();
        let (majority, rest) = others.split_at(self.server_count() / 2 + 1);
        (majority.to_vec(), [rest, &[leader]].concat())
    }

    /// Returns the next clerk's number and its endpoints to all servers, in random order. Only the
    /// endpoints to the servers in `to` are connected.
    pub fn allocate_clerk_endpoints(&self, to: &[usize]) -> (u64, Vec<labrpc::End>) {
        let number = self.shared.next_clerk.fetch_add(1, Ordering::Relaxed);
        let ends =
            self.shared.cluster.create_clerk_endpoints(number, &mut self.shared.clerks.lock());
        self.connect_client(number, to);
        (number, ends)
    }

    pub(crate) fn name_clerk(&self, clerk: u64, name: &str) {
        self.shared.cluster.set_clerk_name(clerk, name);
    }

    /// Connects clerk `number` to these servers as well.
    pub fn connect_client(&self, number: u64, to: &[usize]) {
        self.shared.cluster.connect_clerk(number, to);
    }

    /// Disconnects clerk `number` from these servers.
    pub fn disconnect_client(&self, number: u64, from: &[usize]) {
        self.shared.cluster.disconnect_clerk(number, from);
    }

    /// The network's name for a clerk's endpoint to server `i`.
    pub fn name_of_clerk_endpoint(&self, number: u64, i: usize) -> String {
        self.shared.cluster.clerk_endpoint_name(number, i)
    }

    /// Returns the servers, and the links between them.
    pub fn cluster(&self) -> &Cluster<ServerHandle> {
        &self.shared.cluster
    }

    /// Returns the network.
    pub fn net(&self) -> &labrpc::Network {
        &self.shared.cluster.net
    }

    /// Returns the running server with the lowest ID that believes it is the leader.
    pub fn leader(&self) -> Option<usize> {
        self.shared.cluster.leader()
    }

    /// Returns server `i`, which must be running, for checks and calls that a clerk cannot make.
    /// The handle's method `downcast` returns the solution's own type.
    #[track_caller]
    pub fn server(&self, i: usize) -> ServerHandle {
        let server = self.shared.cluster.replica(i);
        server.unwrap_or_else(|| self.sim().fail(format!("server {i} is dead")))
    }

    /// The storage of server `i`.
    #[track_caller]
    pub fn persister(&self, i: usize) -> Persister {
        let persister = self.shared.cluster.persister(i);
        persister.unwrap_or_else(|| self.sim().fail(format!("server {i} has never been started")))
    }

    /// Returns the Raft status of server `i`. Skips the test if the server does not report one.
    #[track_caller]
    pub fn raft_status(&self, i: usize) -> Status {
        self.skip_unless_status_is_reported();
        let status = self.server(i).status();
        status.unwrap_or_else(|| {
            self.sim().skip(format!("the test needs the Raft status of server {i}, which is busy"))
        })
    }

    /// Skips the test if the solution does not report a Raft status.
    pub fn skip_unless_status_is_reported(&self) {
        self.shared.cluster.skip_test_unless_status_is_reported(self.sim());
    }

    /// Returns the largest value of `size` among the storages of all servers.
    fn largest_stored_size(&self, size: impl Fn(&Persister) -> usize) -> usize {
        self.shared.cluster.persisters().iter().map(size).max().unwrap_or(0)
    }

    /// Returns the size of the largest Raft state in storage, lagging servers included, in bytes.
    /// The name is the course's.
    pub fn log_size(&self) -> usize {
        self.largest_stored_size(Persister::raft_state_size)
    }

    /// Size of each server's Raft state in storage, in bytes.
    pub(crate) fn log_sizes(&self) -> Vec<usize> {
        self.shared.cluster.persisters().iter().map(Persister::raft_state_size).collect()
    }

    /// Size of the largest snapshot in storage, in bytes.
    pub fn snapshot_size(&self) -> usize {
        self.largest_stored_size(Persister::snapshot_size)
    }

    /// Returns a uniformly distributed number in `0..=most` from the workload's random stream.
    pub fn random(&self, most: u64) -> u64 {
        self.shared.workload.lock().random_range(0..=most)
    }

    /// Returns a uniformly distributed number in `0..bound`, like Go's `rand.Int() % bound`.
    pub fn random_below(&self, bound: u64) -> u64 {
        self.random(bound - 1)
    }

    /// Returns true with a probability of `percent` in 100, using the workload's random stream.
    pub fn random_bool_with_percent(&self, percent: u64) -> bool {
        self.random_below(100) < percent
    }

    /// Returns a uniformly distributed number in `0..=most` from the random stream for partitions
    /// and crashes.
    pub fn random_number_for_faults(&self, most: u64) -> u64 {
        self.shared.faults.lock().random_range(0..=most)
    }

    /// Like `random_below`, but uses the random stream for faults.
    pub(crate) fn random_below_for_faults(&self, bound: u64) -> u64 {
        self.random_number_for_faults(bound - 1)
    }

    /// Counts one operation for the statistics line.
    pub fn count_operation(&self) {
        self.shared.operations.fetch_add(1, Ordering::Relaxed);
    }

    /// Prints the test's title from its row in `CASES`, starts measuring its statistics, and
    /// returns the harness.
    #[must_use]
    pub fn begin_with_test_title(self) -> Self {
        self.begin(self.sim().title());
        self
    }

    /// Prints the title of a new section of the test, and starts measuring the section's
    /// statistics.
    pub fn begin(&self, title: &str) {
        self.shared.operations.store(0, Ordering::Relaxed);
        *self.shared.baseline.lock() =
            SectionStartCounters::begin(self.sim(), &self.shared.cluster.net, title);
    }

    /// Reports that the current section has passed, with its statistics.
    pub fn end_section(&self) {
        let operations = self.shared.operations.load(Ordering::Relaxed);
        let net = &self.shared.cluster.net;
        let section = self.shared.baseline.lock().statistics_since_start(
            self.sim(),
            net,
            self.server_count(),
            operations,
        );
        let Section { seconds, servers, rpcs, .. } = section;
        let line = if self.shared.settings.has_history_and_statistics {
            format!("  ... Passed --  {seconds:4.1}  {servers} {rpcs:5} {operations:4}")
        } else {
            "  ... Passed".to_owned()
        };
        self.sim().report_section_passed(Section { line, ..section });
    }

    /// Reports that the last section has passed, and ends the test.
    pub fn finish(&self) {
        self.end_section();
        self.cleanup();
    }

    /// Ends the test by killing the servers and shutting down the network.
    pub fn cleanup(&self) {
        self.shared.cluster.cleanup();
    }
}

/// Records each time that server `i` becomes leader, until the server is dropped.
async fn record_leadership_changes(
    log: OperationLog,
    i: usize,
    mut state: tokio::sync::watch::Receiver<(Term, bool)>,
) {
    while state.changed().await.is_ok() {
        let (term, is_leader) = *state.borrow_and_update();
        if is_leader {
            log.add_annotation(AnnotationKind::Leader, format!("server {i} leads term {term}"));
        }
    }
}
