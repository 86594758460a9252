//! The harness for the tests of `rsm`: three servers that replicate a counter.

use std::{
    panic::Location,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use cluster_core::{ServerControls, ServerHandle};
use kvsrv1_tests::{OpaqueCall, Operation, Outcome, Reliability, Tester, trace_call};
use labgob::{DecodeError, Decoder};
use labrpc::Latency;
use raft_storage::{ServerId, Term};
use run_protocol::FailureKind;
use serde::{Deserialize, Serialize};
use simulator::Sim;
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::solution::adapter;
use crate::{Group, StartArgs};

/// The number of servers in every test of `rsm`.
pub(crate) const SERVER_COUNT: usize = 3;

/// How long [`CounterCluster::submit`] keeps looking for a leader.
pub(crate) const SUBMIT_TIMEOUT: Duration = Duration::from_secs(10);

/// A request to the counter.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Adds one. The padding makes a log entry about as large as in Go's encoding, for which the
    /// course has chosen its limits on the size of the log.
    Inc {
        /// Bytes without a meaning.
        padding: [u8; 32],
    },
    /// A command that leaves the counter unchanged.
    Null,
    /// The tests submit this command only to a leader without a majority, so it must never be
    /// applied.
    Dec,
}

pub(crate) const INCREMENT_COMMAND: Command = Command::Inc { padding: [0; 32] };

/// The state machine. The test shares its value, and reads it without using the network.
#[derive(Default)]
pub struct Counter(Arc<AtomicU64>);

impl Counter {
    /// Executes a command. Returns the new value after an `Inc`, and `None` after a `Null`.
    pub fn apply(&mut self, command: Command) -> Option<u64> {
        match command {
            Command::Inc { .. } => Some(self.0.fetch_add(1, Relaxed) + 1),
            Command::Null => None,
            Command::Dec => panic!(
                "DoOp should execute only Inc and not rsm.Dec\n\
                 the test submits Dec commands only to a leader that is cut off from the \
                 majority, so they must never be committed or applied"
            ),
        }
    }

    /// Appends the value to `out`.
    pub fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.0.load(Relaxed), out).expect("a number can be encoded");
    }

    /// Replaces the value with one that [`Counter::snapshot`] has written.
    pub fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0.store(from.get()?, Relaxed);
        Ok(())
    }
}

/// The solution's `Rsm`, with a counter as its state machine.
#[derive(Clone)]
pub(crate) struct CounterRsm(ServerHandle);

impl CounterRsm {
    /// Submits a command. The error says only that this server is not the leader.
    pub(crate) fn submit(&self, command: Command) -> OpaqueCall<'_, Result<Option<u64>, ()>> {
        adapter().submit(&self.0, command)
    }

    /// Returns the term of the server's Raft, and whether it believes that it is the leader.
    pub(crate) fn get_state(&self) -> (Term, bool) {
        self.0.get_state()
    }
}

/// One server and its copy of the counter.
#[derive(Clone)]
pub(crate) struct CounterServer {
    pub(crate) rsm: CounterRsm,
    value: Arc<AtomicU64>,
    has_crashed: watch::Receiver<bool>,
    me: ServerId,
}

impl CounterServer {
    /// Returns the present value of this server's counter.
    pub(crate) fn value(&self) -> u64 {
        self.value.load(Relaxed)
    }

    /// Returns the current term of this server's Raft.
    pub(crate) fn term(&self) -> Term {
        self.rsm.get_state().0
    }

    /// Returns the output of a command, or `None` if the server refuses it or crashes. In the
    /// course, a crash ends the server's process, so the call returns whatever `submit` does.
    pub(crate) async fn submit_until_crash(mut self, command: Command) -> Option<Option<u64>> {
        // In a trace, each caller makes one call at a time.
        static CALLERS: AtomicU64 = AtomicU64::new(0);
        let caller = format!("caller {}", CALLERS.fetch_add(1, Relaxed));
        let name = match command {
            Command::Inc { .. } => "Inc",
            Command::Null => "Null",
            Command::Dec => "Dec",
        };
        let server = format!("server-0-{}", self.me);
        let call = format!("submit({name}) on {server}");
        let operation =
            Operation::Submit { server: &server, in_minority: matches!(command, Command::Dec) };
        let submit = async {
            tokio::select! {
                biased;
                _ = self.has_crashed.wait_for(|&has_crashed| has_crashed) => None,
                result = self.rsm.submit(command) => result.ok(),
            }
        };
        let outcome = |result: &Option<Option<u64>>| match *result {
            None => Outcome::Failed,
            Some(None) => Outcome::Done,
            Some(Some(value)) => Outcome::Number(value),
        };
        trace_call(&caller, &call, operation, submit, outcome).await
    }
}

fn start_counter_server(args: StartArgs) -> (CounterServer, ServerControls) {
    let (me, value) = (args.me, Arc::new(AtomicU64::new(0)));
    let rsm = adapter().start_counter(args, Counter(value.clone()));
    let (controls, (crash, has_crashed)) = (rsm.clone().controls(), watch::channel(false));
    let kill = Box::new(move || {
        crash.send_replace(true);
        (controls.kill)();
    });
    let server = CounterServer { rsm: CounterRsm(rsm), value, has_crashed, me };
    (server, ServerControls { kill, ..controls })
}

/// The servers of one test. Clones refer to the same servers.
#[derive(Clone)]
pub(crate) struct CounterCluster {
    pub(crate) tester: Tester,
    pub(crate) group: Arc<Group<CounterServer>>,
    leader: Arc<AtomicUsize>,
}

impl CounterCluster {
    /// Starts the servers and prints the test's title.
    pub(crate) fn start(sim: &Sim, maxraftstate: Option<usize>) -> CounterCluster {
        let tester = Tester::new(sim, SERVER_COUNT, Reliability::Reliable, Latency::Quick);
        let group =
            Group::start_single_group(&tester, start_counter_server, SERVER_COUNT, maxraftstate);
        tester.begin(sim.title());
        CounterCluster { tester, group, leader: Arc::default() }
    }

    /// Returns the server that last executed a command for [`CounterCluster::submit`].
    pub(crate) fn leader(&self) -> usize {
        self.leader.load(Relaxed)
    }

    /// Returns a server that the test has not crashed.
    pub(crate) fn server(&self, i: usize) -> CounterServer {
        self.group.cluster.replica(i).expect("the server is running")
    }

    /// Submits a command to each connected server in `among` until a server executes it. Returns
    /// its output, or `None` after [`SUBMIT_TIMEOUT`].
    pub(crate) async fn submit(&self, command: Command, among: &[usize]) -> Option<u64> {
        let (cluster, start) = (&self.group.cluster, Instant::now());
        while start.elapsed() < SUBMIT_TIMEOUT {
            let first = self.leader();
            for i in (first..SERVER_COUNT).chain(0..first) {
                if among.contains(&i)
                    && cluster.is_connected(i)
                    && let Some(server) = cluster.replica(i)
                    && let Some(output) = server.submit_until_crash(command).await
                {
                    self.tester.count_operation();
                    self.leader.store(i, Relaxed);
                    return output;
                }
            }
            sleep(Duration::from_millis(50)).await;
        }
        None
    }

    /// Increments the counter. Returns its new value, or 0 if no server has returned one.
    #[track_caller]
    pub(crate) fn increment(&self) -> impl Future<Output = u64> + use<> {
        let (counters, caller) = (self.clone(), Location::caller());
        async move {
            let _step = counters.tester.sim().begin_step_at("submitting an Inc", caller);
            counters.submit(INCREMENT_COMMAND, &counters.group.server_ids()).await.unwrap_or(0)
        }
    }

    /// Waits until at least `servers` servers have this value, and fails after about 30 seconds.
    #[track_caller]
    pub(crate) fn wait_for_value_on_servers(
        &self,
        value: u64,
        servers: usize,
    ) -> impl Future<Output = ()> {
        let caller = Location::caller();
        async move {
            let (mut pause, mut count, mut values) = (Duration::from_millis(10), 0, Vec::new());
            for _ in 0..30 {
                let replicas = self.group.cluster.replicas();
                values = replicas.iter().map(CounterServer::value).collect();
                count = values.iter().filter(|&&found| found == value).count();
                if count >= servers {
                    return;
                }
                sleep(pause).await;
                if pause < Duration::from_secs(1) {
                    pause *= 2;
                }
            }
            let explanation = if value == 0 {
                format!(
                    "0 means that no submit of the last increment returned a counter value; the servers' counters are {values:?}"
                )
            } else {
                format!(
                    "at least {servers} servers should have the counter value {value}, but the servers' counters are {values:?}"
                )
            };
            let message = format!(
                "checkCounter: only {count} srvs have {value} instead of {servers}\n{explanation}"
            );
            self.tester.sim().fail_at(FailureKind::Check, message, caller);
        }
    }
}
