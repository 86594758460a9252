//! The two test functions that most tests of Lab 3 share.
//!
//! Ports `GenericTest` and `GenericTestSpeed` from `src/kvraft/test_test.go` of Spring 2022.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use clients::OperationLog;
use labrpc::Latency;
use run_protocol::{Clock, FailureKind};
use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Sim, Symptom};
use tokio::{task::JoinHandle, time::Instant};

use crate::harness::{Config, Settings, check_appends, text_to_append};

/// A server is expected to finish an election within about this time.
pub const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// How long an operation may take when a majority can communicate: five seconds to elect a leader,
/// and five for a clerk to find it.
pub const RECOVERY_TIMEOUT: Duration = Duration::from_secs(10);

/// The time allowed for a thousand operations, at three operations per heartbeat interval of
/// 100 ms.
const SPEED_TEST_TIME_LIMIT: Duration = Duration::from_nanos(33_333_333 * 1000);
const SPEED_TEST_OPERATIONS: usize = 1000;
const SPEED_TEST_SERVERS: usize = 3;
/// The mean CPU time is not meaningful for fewer operations than this.
const CPU_CHECK_OPERATIONS_MIN: usize = 20;

/// The parameters of the course's generic test, in which clients run operations under the
/// configured faults.
#[derive(Clone, Copy)]
pub struct GenericTest {
    /// The number of clients.
    pub clients: usize,
    /// The number of servers.
    pub servers: usize,
    /// The network loses and delays messages.
    pub unreliable: bool,
    /// All servers crash and restart in every iteration.
    pub crash: bool,
    /// The servers are repeatedly partitioned at random.
    pub partitions: bool,
    /// The size of the Raft state, in bytes, above which a server must take a snapshot. This is the
    /// labs' `maxraftstate`, and `None` (the labs' -1) disables snapshots.
    pub raft_state_bytes_max: Option<usize>,
    /// Every client uses all keys instead of only its own.
    pub random_keys: bool,
}

impl GenericTest {
    /// Returns the parameters for a test on a reliable network, without faults or snapshots.
    pub const fn new(clients: usize, servers: usize) -> Self {
        GenericTest {
            clients,
            servers,
            unreliable: false,
            crash: false,
            partitions: false,
            raft_state_bytes_max: None,
            random_keys: false,
        }
    }

    /// Runs three iterations of client operations under the configured faults, and then checks the
    /// whole history.
    pub async fn run(self, sim: Sim) {
        let reliability = if self.unreliable { Unreliable } else { Reliable };
        // With these latencies, a client completes about as many operations as in the course. With
        // the quick one, several clients would complete ten times as many.
        let latency = if self.clients == 1 { Latency::Quick } else { Latency::Slow };
        let settings = Settings::new(self.servers, reliability)
            .with_maxraftstate(self.raft_state_bytes_max)
            .with_latency(latency)
            .with_real_clock_latency();
        let cfg = Config::new(&sim, settings).begin_with_test_title();
        let log = cfg.operation_log().clone();
        let mut checker = cfg.make_client(&cfg.all_server_ids()).with_operation_log(&log, 0);
        for iteration in 0..3 {
            let _step = sim.begin_step(format!("iteration {iteration} of 3"));
            let clients = self.run_iteration(&cfg, &log).await;
            for (client, task) in clients.into_iter().enumerate() {
                let count = task.await.expect("the client does not panic");
                let value = checker.get(&client.to_string()).await;
                if !self.random_keys {
                    check_appends(client, &value, count)
                        .unwrap_or_else(|error| sim.fail_with_symptom(Symptom::WrongResult, error));
                }
            }
            cfg.check_log_and_snapshot_sizes();
        }
        log.must_be_linearizable(&sim, sim.title());
        cfg.end_section();
        cfg.cleanup();
    }

    /// Lets clients work for five seconds, with partitions or a restart of all servers. On return,
    /// the clients have been told to stop but may still be in their last call.
    async fn run_iteration(self, cfg: &Config, log: &OperationLog) -> Vec<JoinHandle<usize>> {
        let stop = Arc::new(AtomicBool::new(false));
        let clients = (0..self.clients)
            .map(|client| {
                tokio::spawn(self.run_client_until_stopped(
                    cfg.clone(),
                    log.clone(),
                    client,
                    stop.clone(),
                ))
            })
            .collect();
        let stop_partitions = Arc::new(AtomicBool::new(false));
        let mut partitioner = None;
        if self.partitions {
            // Allow the clients to perform some operations without interruption.
            tokio::time::sleep(Duration::from_secs(1)).await;
            partitioner =
                Some(tokio::spawn(cfg.clone().partition_at_random(stop_partitions.clone())));
        }
        tokio::time::sleep(Duration::from_secs(5)).await;
        stop.store(true, Ordering::Release);
        stop_partitions.store(true, Ordering::Release);
        if let Some(partitioner) = partitioner {
            partitioner.await.expect("the partitioner does not panic");
            // Reconnect all servers and leave time for an election, because clients may still be
            // waiting for servers in a minority.
            cfg.connect_all();
            tokio::time::sleep(ELECTION_TIMEOUT).await;
        }
        if self.crash {
            cfg.all_server_ids().into_iter().for_each(|i| cfg.shutdown_server(i));
            // Keep all servers down for longer than an election takes.
            tokio::time::sleep(ELECTION_TIMEOUT).await;
            cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
            cfg.connect_all();
        }
        clients
    }

    /// Runs one client's operations without a pause until it is stopped. Returns how many elements
    /// it has written.
    async fn run_client_until_stopped(
        self,
        cfg: Config,
        log: OperationLog,
        me: usize,
        stop: Arc<AtomicBool>,
    ) -> usize {
        cfg.sim().yield_randomly().await;
        let mut clerk = cfg.make_client(&cfg.all_server_ids()).with_operation_log(&log, me);
        let mut made = 0;
        let mut last = String::new();
        if !self.random_keys {
            clerk.put(&me.to_string(), "").await;
        }
        while !stop.load(Ordering::Acquire) {
            let key =
                if self.random_keys { cfg.random_below(self.clients as u64) } else { me as u64 }
                    .to_string();
            let value = text_to_append(me, made);
            if cfg.random_below(1000) < 500 {
                clerk.append(&key, &value).await;
                last.push_str(&value);
                made += 1;
            } else if self.random_keys && cfg.random_below(1000) < 100 {
                clerk.put(&key, &value).await;
                made += 1;
            } else {
                let got = clerk.get(&key).await;
                if !self.random_keys && got != last {
                    let parting = clients::describe_first_difference(&last, &got);
                    cfg.sim().fail_with_symptom(
                        Symptom::WrongResult,
                        format!(
                            "get wrong value, key {key}, wanted:\n{last}\n, got\n{got}\n{parting}"
                        ),
                    );
                }
            }
            cfg.sim().wait_for_servers_work().await;
        }
        made
    }
}

impl Config {
    /// Repeatedly assigns every server to a random side. The last partition stays in effect.
    pub async fn partition_at_random(self, stop: Arc<AtomicBool>) {
        while !stop.load(Ordering::Acquire) {
            let (one, other): (Vec<usize>, Vec<usize>) = self
                .all_server_ids()
                .into_iter()
                .partition(|_| self.random_below_for_faults(2) == 0);
            self.partition(&one, &other);
            tokio::time::sleep(
                ELECTION_TIMEOUT + Duration::from_millis(self.random_below_for_faults(200)),
            )
            .await;
        }
    }

    /// Checks that logs are trimmed if snapshots are enabled, and that there are no snapshots
    /// otherwise.
    #[track_caller]
    pub fn check_log_and_snapshot_sizes(&self) {
        if let Some(max) = self.raft_state_bytes_max() {
            let size = self.log_size();
            let all = self.log_sizes();
            let message = format!(
                "logs were not trimmed ({size} > 8*{max})\nbytes of Raft state, by server: {all:?}\n\
                 a server's Raft state may be at most 8 times maxraftstate, which is {max} \
                 bytes"
            );
            self.sim().check_with_symptom(Symptom::LogTooLarge, size <= 8 * max, message);
        } else {
            let size = self.snapshot_size();
            let message = format!(
                "snapshot too large ({size}), should not be used when maxraftstate = -1\n\
                 snapshots are disabled in this test, but a server has saved one of {size} \
                 bytes"
            );
            self.sim().check(size == 0, message);
        }
    }
}

/// Goal: operations do not wait for heartbeats.
/// Method: one client makes a thousand appends in sequence.
pub(crate) async fn run_speed_test(sim: Sim, raft_state_bytes_max: Option<usize>) {
    run_speed_test_with_work(sim, raft_state_bytes_max, || ()).await;
}

/// Like `run_speed_test`, but also calls `work` for each operation.
pub(crate) async fn run_speed_test_with_work(
    sim: Sim,
    raft_state_bytes_max: Option<usize>,
    work: impl Fn() + Send,
) {
    // The latency of the other tests would use up a third of the time that the course allows.
    let settings = Settings::new(SPEED_TEST_SERVERS, Reliable)
        .with_maxraftstate(raft_state_bytes_max)
        .with_latency(Latency::Jitter);
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    // This Get returns only when a leader has been elected.
    clerk.inner_clerk().get("x").await;
    let done = Arc::new(AtomicUsize::new(0));
    let count = done.clone();
    sim.set_work_done_reporter(move || format!("{} operations", count.load(Ordering::Relaxed)));
    let (start, worked) = (Instant::now(), sim.cpu_time());
    for j in 0..SPEED_TEST_OPERATIONS {
        clerk.inner_clerk().append("x", &text_to_append(0, j)).await;
        done.store(j + 1, Ordering::Relaxed);
        work();
        check_cpu_time_per_operation(&sim, sim.cpu_time() - worked, j + 1);
    }
    let took = start.elapsed();
    let value = clerk.inner_clerk().get("x").await;
    check_appends(0, &value, SPEED_TEST_OPERATIONS)
        .unwrap_or_else(|error| sim.fail_with_symptom(Symptom::WrongResult, error));
    let message = format!("Operations completed too slowly {:?}/op > 33.333333ms/op", took / 1000);
    sim.check_with_symptom(Symptom::TooSlow, took <= SPEED_TEST_TIME_LIMIT, message);
    cfg.finish();
}

/// Checks the CPU time, which the virtual clock does not count. A solution that would be too slow
/// even with one CPU per server cannot be fast enough on any clock, and fails. A solution that is
/// too slow only on a single CPU may be fast enough, so it just gets a note.
fn check_cpu_time_per_operation(sim: &Sim, work: Duration, operations: usize) {
    let real = sim.clock() == Clock::Real;
    if real || operations < CPU_CHECK_OPERATIONS_MIN {
        return;
    }
    let each = work / u32::try_from(operations).unwrap_or(u32::MAX);
    let limit = SPEED_TEST_TIME_LIMIT / 1000;
    let at_best = each / u32::try_from(SPEED_TEST_SERVERS).unwrap_or(u32::MAX);
    if at_best > limit {
        let message = format!(
            "Operations completed too slowly: {operations} operations used {each:.1?} of CPU time per operation; even on \
             {SPEED_TEST_SERVERS} servers with one CPU each, that would exceed the limit: {at_best:.1?}/op > 33.333333ms/op"
        );
        sim.fail_at(FailureKind::Slow, message, std::panic::Location::caller());
    }
    if operations == SPEED_TEST_OPERATIONS && each > limit {
        println!(
            "info: the test used {each:.1?} of CPU time per operation, which the virtual clock \
             does not count: with CLOCK=real this may be too slow"
        );
    }
}

/// Defines tests that only run [`GenericTest`] with the given parameters.
macro_rules! generic {
    ($($test:ident: $flags:expr;)*) => {
        $(async fn $test(sim: simulator::Sim) {
            $flags.run(sim).await;
        })*
    };
}
pub(crate) use generic;
