//! Tests with truly concurrent calls, on several threads and the real clock.
//!
//! The virtual clock uses one thread, so a call that does not await returns before anything else
//! runs. The official test of concurrent calls of `Start` therefore cannot find a race there. These
//! tests look for such races for about a second. In Spring 2022 they run with the official tests,
//! and count in the default grading policy. They check only safety, never how long a run takes.

#![allow(clippy::disallowed_methods, reason = "this test needs real threads on the real clock")]

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
};

use raft_storage::{Index, Term};
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::task::{JoinHandle, spawn_blocking};

use crate::harness::{CommitWaitOutcome, Config, Settings, Value};

pub(super) const CASES: &[Case] = cases! {
    "2B" Threaded on_real_clock "TestThreadedStarts2B" threaded_starts_2b "Test (2B): concurrent Start()s, on threads";
    "2C" Threaded on_real_clock "TestThreadedCrashes2C" threaded_crashes_2c "Test (2C): Start()s and queries while servers crash, on threads";
    "2D" Threaded on_real_clock "TestThreadedSnapshots2D" threaded_snapshots_2d "Test (2D): Start()s and snapshots at the same time, on threads";
};

/// Returns the number of threads that call concurrently, depending on the available cores.
fn caller_thread_count() -> usize {
    std::thread::available_parallelism().map_or(2, |cores| cores.get().clamp(2, 4))
}

/// The index and term that `Start` returned, and the command.
type AcceptedCommand = (Index, Term, Value);

/// A spinning barrier. Waking a sleeping thread takes longer than a call does, so with a blocking
/// barrier the calls would not overlap.
struct SpinBarrier {
    threads: usize,
    arrived: AtomicUsize,
}

impl SpinBarrier {
    /// Waits until every thread has reached the barrier `times` times.
    fn wait(&self, times: usize) {
        self.arrived.fetch_add(1, Ordering::AcqRel);
        let mut spins = 0;
        while self.arrived.load(Ordering::Acquire) < times * self.threads {
            spins += 1;
            // Yield now and then, because the missing thread may be waiting for a core.
            if spins % 10_000 == 0 { std::thread::yield_now() } else { std::hint::spin_loop() }
        }
    }
}

/// Makes several threads submit `each` commands each to one server, in lockstep. Returns the
/// accepted commands.
async fn submit_from_several_threads(
    cfg: &Config,
    server: usize,
    each: usize,
) -> Vec<AcceptedCommand> {
    let gathering =
        Arc::new(SpinBarrier { threads: caller_thread_count(), arrived: AtomicUsize::new(0) });
    let threads: Vec<JoinHandle<Vec<AcceptedCommand>>> = (0..caller_thread_count())
        .map(|_| {
            let (cfg, gathering) = (cfg.clone(), gathering.clone());
            let commands: Vec<Value> = (0..each).map(|_| cfg.random_command()).collect();
            spawn_blocking(move || {
                let start = |(times, command): (usize, Value)| {
                    gathering.wait(times);
                    match cfg.start_on(server, command.clone())? {
                        (index, term, true) => Some((index, term, command)),
                        _ => None,
                    }
                };
                (1..).zip(commands).filter_map(start).collect()
            })
        })
        .collect();
    let mut answers = Vec::new();
    for thread in threads {
        answers.extend(thread.await.expect("the thread does not panic"));
    }
    answers
}

/// Checks that no two commands got the same index in the same term.
fn check_indices_are_unique(cfg: &Config, answers: &[AcceptedCommand]) {
    let mut places = BTreeMap::new();
    for (index, term, command) in answers {
        if let Some(other) = places.insert((index, term), command) {
            let message = format!(
                "`start` has returned index {index} in term {term} for two commands: {other} and {command}"
            );
            cfg.sim().fail(message);
        }
    }
}

/// Checks that each command is at the index that Start returned, unless the term has changed.
async fn check_commands_are_at_their_indices(
    cfg: &Config,
    server: usize,
    answers: &[AcceptedCommand],
) {
    let Some((last, term, _)) = answers.iter().max_by_key(|(index, _, _)| *index) else { return };
    if cfg.wait(*last, cfg.server_count(), Some(*term)).await == CommitWaitOutcome::MovedOn {
        return;
    }
    for (index, at, command) in answers.iter().filter(|(_, at, _)| at == term) {
        let (_, found) = cfg.n_committed(*index);
        let message = format!(
            "`start` on server {server} returned index {index} in term {at} for {command}, but \
             the command committed at that index is {found:?}"
        );
        cfg.sim().check(found.as_ref() == Some(command), message);
    }
}

/// Goal: each command gets its own index, and is committed at that index.
/// Method: several threads submit commands to the leader at the same time, while another queries
/// the state of all servers.
/// Error: choosing the index and appending to the log do not happen in one critical section.
async fn threaded_starts_2b(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    for round in 0..3 {
        let questions = start_query_thread(&cfg);
        cfg.net().reliable(round % 3 > 0);
        let answers = submit_from_several_threads(&cfg, leader, 96).await;
        questions.stop_and_join().await;
        check_indices_are_unique(&cfg, &answers);
        cfg.net().reliable(true);
        check_commands_are_at_their_indices(&cfg, leader, &answers).await;
    }
    cfg.end("");
}

/// Goal: a server can be queried, given commands and killed at any moment.
/// Method: threads make such calls while servers crash and restart. In the end the group must work,
/// and no term may have had two leaders.
/// Error: a lock is taken twice, locks are taken in different orders, or the code unwraps a value
/// that a killed server no longer has.
async fn threaded_crashes_2c(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    cfg.wait_for_leader_among(&[0, 1, 2]).await;
    for round in 0..6 {
        let questions = start_query_thread(&cfg);
        let starts = tokio::spawn({
            let cfg = cfg.clone();
            async move { submit_from_several_threads(&cfg, round, 16).await }
        });
        cfg.crash(round + usize::from(round % 2 == 0));
        cfg.restart(round + 1);
        check_indices_are_unique(&cfg, &starts.await.expect("the calls return"));
        questions.stop_and_join().await;
    }
    cfg.heal();
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Goal: concurrent commands, snapshots and deliveries leave everything in order.
/// Method: threads submit commands to the leader, services take snapshots every ten entries, and a
/// thread queries the state of every server.
/// Error: a service that receives a command waits for a lock that Raft holds while it waits for the
/// service.
async fn threaded_snapshots_2d(sim: Sim) {
    let settings = Settings::new(3, Reliable).with_snapshots();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    for _ in 0..4 {
        let questions = start_query_thread(&cfg);
        let answers = submit_from_several_threads(&cfg, leader, 24).await;
        check_indices_are_unique(&cfg, &answers);
        check_commands_are_at_their_indices(&cfg, leader, &answers).await;
        questions.stop_and_join().await;
    }
    cfg.end("");
}

/// A thread that calls every query method of every server until it is stopped.
struct QueryThread {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

fn start_query_thread(cfg: &Config) -> QueryThread {
    let (cfg, stop) = (cfg.clone(), Arc::new(AtomicBool::new(false)));
    let stopped = stop.clone();
    let thread = spawn_blocking(move || {
        while !stopped.load(Ordering::Acquire) {
            for raft in (0..cfg.server_count()).filter_map(|i| cfg.raft(i)) {
                raft.get_state();
                raft.status();
                drop(raft.watch_state());
            }
            // Leave some CPU time for the other threads.
            std::thread::sleep(std::time::Duration::from_micros(200));
        }
    });
    QueryThread { stop, thread }
}

impl QueryThread {
    /// Tells the thread to stop, and waits for it to exit.
    async fn stop_and_join(self) {
        self.stop.store(true, Ordering::Release);
        self.thread.await.expect("the query thread does not panic");
    }
}
