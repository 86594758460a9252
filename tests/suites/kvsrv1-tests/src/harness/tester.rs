//! The state that all parts of one test share.

use std::{
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use clients::{OperationLog, SectionStartCounters};
use labrpc::{Latency, Network};
use linearizability::versioned::VersionedModel;
use rand::{RngExt, distr::Alphabetic, rngs::SmallRng};
use run_protocol::Section;
use simulator::{Lock, Reliability, Sim};

use super::{api::Clerk, solution};
use crate::{Client, Endpoints};

/// The name of the single server of Lab 2, which stores the configurations in Lab 5.
pub const SERVER_NAME: &str = "server-0-0";

/// The network, history and statistics of one test. Clones refer to the same test.
#[derive(Clone)]
pub struct Tester {
    shared: Arc<TesterState>,
}

struct TesterState {
    sim: Sim,
    net: Network,
    reliability: Reliability,
    /// The number that the statistics line prints as `#peers`.
    peers: usize,
    history: OperationLog<VersionedModel>,
    workload: Lock<SmallRng>,
    clients: AtomicUsize,
    operations: AtomicU64,
    baseline: Lock<SectionStartCounters>,
}

impl Tester {
    /// Creates a tester with an empty network. `peers` is printed in the statistics line.
    ///
    /// The latency applies on both clocks. It limits the pace of clients that never pause, as CPU
    /// time does in the course.
    pub fn new(sim: &Sim, peers: usize, reliability: Reliability, latency: Latency) -> Self {
        let net = sim.network_with_latency_on_both_clocks(latency);
        net.reliable(reliability == Reliability::Reliable);
        let shared = Arc::new(TesterState {
            sim: sim.clone(),
            net,
            reliability,
            peers,
            history: OperationLog::default().with_model(VersionedModel),
            workload: Lock::new(sim.rng("workload")),
            clients: AtomicUsize::new(0),
            operations: AtomicU64::new(0),
            baseline: Lock::default(),
        });
        let weak = Arc::downgrade(&shared);
        let count = move || weak.upgrade().map_or(0, |s| s.operations.load(Ordering::Relaxed));
        sim.set_work_done_reporter(move || format!("{} operations", count()));
        Self { shared }
    }

    /// Creates a tester with Lab 2's server on its network, and prints the test's title.
    pub fn with_server(sim: &Sim, reliability: Reliability, latency: Latency) -> Self {
        let tester = Self::new(sim, 1, reliability, latency);
        tester.net().add_server(SERVER_NAME, solution::start_server());
        tester.begin(sim.title());
        tester
    }

    /// Returns the simulation that runs this test.
    pub fn sim(&self) -> &Sim {
        &self.shared.sim
    }

    /// Returns the network.
    pub fn net(&self) -> &Network {
        &self.shared.net
    }

    /// Returns whether the network loses messages.
    pub fn reliability(&self) -> Reliability {
        self.shared.reliability
    }

    /// Returns the history of the recorded calls.
    pub fn history(&self) -> &OperationLog<VersionedModel> {
        &self.shared.history
    }

    /// Fails the test unless the calls that have been recorded so far are linearizable.
    #[track_caller]
    pub fn check_linearizable(&self) {
        self.history().must_be_linearizable(self.sim(), self.sim().title());
    }

    /// Creates the endpoints of a new client, which can reach every server. Reports name the client
    /// by its role and a unique number, such as `controller 3`.
    pub fn create_client_endpoints(&self, role: &str) -> Endpoints {
        let number = self.shared.clients.fetch_add(1, Ordering::Relaxed);
        Endpoints::new(self.net(), role, number)
    }

    /// Creates a client of Lab 2's server.
    pub(crate) fn create_client(&self) -> Client<Clerk> {
        Client::new(self, |endpoints| {
            solution::adapter().new_clerk(endpoints.endpoint_to(SERVER_NAME))
        })
    }

    /// Returns a random number in `0..bound`.
    pub fn random_below(&self, bound: usize) -> usize {
        self.shared.workload.lock().random_range(0..bound)
    }

    /// Returns a string of random letters.
    pub fn random_letters(&self, length: usize) -> String {
        let mut rng = self.shared.workload.lock();
        (0..length).map(|_| char::from(rng.sample(Alphabetic))).collect()
    }

    /// Starts a task now, and returns a future of its output.
    pub fn spawn<T, F>(&self, future: F) -> impl Future<Output = T> + use<T, F>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let sim = self.sim().clone();
        let task = tokio::spawn(async move {
            sim.yield_randomly().await;
            future.await
        });
        async move {
            match task.await {
                Ok(output) => output,
                // The task has already recorded its failure, which ends the run.
                Err(_) => std::future::pending().await,
            }
        }
    }

    /// Starts a task for each future now, and returns a future of their outputs, in order.
    pub fn run_all<T: Send + 'static>(
        &self,
        futures: impl IntoIterator<Item: Future<Output = T> + Send + 'static>,
    ) -> Pin<Box<dyn Future<Output = Vec<T>> + Send>> {
        let tasks: Vec<_> = futures.into_iter().map(|future| self.spawn(future)).collect();
        Box::pin(async move {
            let mut outputs = Vec::new();
            for task in tasks {
                outputs.push(task.await);
            }
            outputs
        })
    }

    /// Counts one operation for the statistics line.
    pub fn count_operation(&self) {
        self.shared.operations.fetch_add(1, Ordering::Relaxed);
    }

    /// Prints a section's title and resets the statistics.
    pub fn begin(&self, title: &str) {
        let network = match self.reliability() {
            Reliability::Reliable => "reliable",
            Reliability::Unreliable => "unreliable",
        };
        let title = format!("{title} ({network} network)...");
        self.shared.operations.store(0, Ordering::Relaxed);
        *self.shared.baseline.lock() = SectionStartCounters::begin(self.sim(), self.net(), &title);
    }

    /// Reports that the current section has passed, with its statistics.
    pub fn end_section(&self) {
        let TesterState { sim, net, peers, operations, baseline, .. } = &*self.shared;
        let operations = operations.load(Ordering::Relaxed);
        let section = baseline.lock().statistics_since_start(sim, net, *peers, operations);
        let Section { seconds, rpcs, .. } = section;
        let line = format!(
            "  ... Passed --  time {seconds:4.1}s #peers {peers} #RPCs {rpcs:5} #Ops {operations:4}"
        );
        sim.report_section_passed(Section { line, ..section });
    }
}
