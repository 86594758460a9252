//! Charges virtual time for the servers' work, so that slow code completes fewer operations.
//!
//! Many tests let clients call the service for a fixed time. In the course, a Raft that saves its
//! whole log on every change completes few operations in that time. If work were free, it would
//! complete as many as the fastest solution, at a CPU cost that grows with their square.
//!
//! Those clients wait for the work between their operations. Within an operation, a clerk waits
//! only after minutes of work ([`Sim::throttle_costly_call`]). The servers' messages and timers are
//! never delayed, so the cost can neither cause an election nor fail a speed test.
//!
//! The course's clients are slow but never idle, so they take part in every event, however short.
//! Where that matters, a test suspends the waits with [`Sim::keep_clients_busy_during`].

use std::{future::poll_fn, pin::pin, sync::Arc, task::ready, time::Duration};

use labrpc::{Network, tasks};
use run_protocol::Clock;
use tokio::{sync::Notify, time::timeout};

use crate::Sim;

/// The cost of a byte of Raft state that is saved, or of a byte that is sent.
///
/// With the course's `labgob`, Go 1.26 and `-race`, encoding and saving a log of 1,000 key/value
/// operations takes 8.1 µs of CPU time per entry, and such an entry has about 30 bytes here.
const NANOS_PER_BYTE: u64 = 300;
/// Clients do not wait for less unfinished work than this, so a short burst delays nobody.
const BACKLOG_MIN: Duration = Duration::from_millis(20);
/// The limit on unfinished work, so that clients continue even if heartbeats alone use all the time.
const BACKLOG_MAX: Duration = Duration::from_secs(1);
/// The limit on a suspension of the waits, so that a step that hangs does not use up the CPU time.
const SUSPENSION_MAX: Duration = Duration::from_secs(1);
/// By how much the work during one call may exceed the call's duration before its clerk is
/// throttled. This is the course's time limit for a whole test.
const CALL_BACKLOG_MAX: Duration = Duration::from_secs(120);

/// Tracks how long the servers of a run would be busy if they shared one CPU.
#[derive(Default)]
pub(crate) struct WorkMeter {
    networks: Vec<Network>,
    saved_bytes: u64,
    /// The part of the total cost that `busy_until` includes.
    charged_cost: Duration,
    /// The time at which the work will be finished, or the time of the last update if that is later.
    busy_until: Duration,
    /// The times at which the suspensions of the unfinished steps expire.
    suspension_deadlines: Vec<Duration>,
    /// Wakes the waiting clients when a suspension begins.
    suspension_began: Arc<Notify>,
}

impl WorkMeter {
    /// Counts the messages of this network as work.
    pub(crate) fn add_network(&mut self, network: Network) {
        self.networks.push(network);
    }

    /// Returns the cost of all work since the run began.
    fn total_cost(&self) -> Duration {
        let bytes = self.saved_bytes + self.networks.iter().map(Network::total_bytes).sum::<u64>();
        Duration::from_nanos(bytes * NANOS_PER_BYTE)
    }

    /// Charges the work since the last call, and returns how much work is unfinished at `now`.
    fn update_backlog(&mut self, now: Duration) -> Duration {
        let cost = self.total_cost() - self.charged_cost;
        self.charged_cost += cost;
        self.busy_until = (self.busy_until + cost).clamp(now, now + BACKLOG_MAX);
        self.busy_until - now
    }
}

impl Sim {
    /// Counts the saving of this many bytes of Raft state as work.
    pub fn count_saved_bytes(&self, bytes: usize) {
        self.shared.work.lock().saved_bytes += bytes as u64;
    }

    /// Waits until the servers would have finished their work so far, but for at most a second. A
    /// client that runs for a fixed time calls this after each operation. On the real clock it
    /// returns at once, because work takes time there anyway.
    pub async fn wait_for_servers_work(&self) {
        let (backlog, suspension_began) = {
            let (mut work, now) = (self.shared.work.lock(), self.now());
            let backlog = work.update_backlog(now);
            let is_suspended = work.suspension_deadlines.iter().any(|&deadline| now < deadline);
            if backlog < BACKLOG_MIN || is_suspended || self.clock() != Clock::Virtual {
                return;
            }
            (backlog, work.suspension_began.clone())
        };
        timeout(backlog, suspension_began.notified()).await.ok();
    }

    /// Runs one call of a clerk. While the work during the call exceeds its duration by more than
    /// two minutes, the clerk waits for the servers' work whenever it is woken.
    ///
    /// A clerk that is refused for ever may add a log entry with every retry. In the course, the
    /// retries slow down as the log grows, and the test times out. Without the waits, the run would
    /// reach its CPU time limit first, and would be reported as too slow instead of as a hang.
    pub async fn throttle_costly_call<T>(&self, call: impl Future<Output = T>) -> T {
        let total_cost = || self.shared.work.lock().total_cost();
        let (start, cost_before) = (self.now(), total_cost());
        let (mut call, mut pause) = (pin!(call), None);
        poll_fn(|context| {
            let cost_max = self.now().saturating_sub(start) + CALL_BACKLOG_MAX;
            if pause.is_none() && total_cost() - cost_before > cost_max {
                pause = Some(Box::pin(self.wait_for_servers_work()));
            }
            // The report of a hang must show the clerk's own line, and not the pause.
            if let Some(pause) = pause.as_mut().filter(|_| !tasks::are_asked()) {
                ready!(pause.as_mut().poll(context));
            }
            pause = None;
            call.as_mut().poll(context)
        })
        .await
    }

    /// Runs a step that the clients must not miss, such as the move of their shard. Until the step
    /// ends, but for at most a second, no client waits in [`Sim::wait_for_servers_work`]. The work
    /// is still counted, so the clients wait for it afterwards.
    pub async fn keep_clients_busy_during(&self, step: impl Future<Output = ()>) {
        let deadline = self.now() + SUSPENSION_MAX;
        {
            let mut work = self.shared.work.lock();
            work.suspension_deadlines.push(deadline);
            work.suspension_began.notify_waiters();
        }
        step.await;
        let deadlines = &mut self.shared.work.lock().suspension_deadlines;
        if let Some(position) = deadlines.iter().position(|&other| other == deadline) {
            deadlines.swap_remove(position);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many operations a client completes in five seconds, if each waits 10 ms for the
    /// network and causes work that costs `work_millis`.
    async fn completed_operations(sim: &Sim, work_millis: u64) -> u32 {
        let mut count = 0;
        while sim.now() < Duration::from_secs(5) {
            tokio::time::sleep(Duration::from_millis(10)).await;
            sim.count_saved_bytes((work_millis * 1_000_000 / NANOS_PER_BYTE) as usize);
            sim.wait_for_servers_work().await;
            count += 1;
        }
        count
    }

    #[tokio::test(start_paused = true)]
    async fn slow_code_completes_fewer_operations_but_never_starves_its_clients() {
        for (work_millis, expected) in [(0, 500), (9, 500), (100, 50), (60_000, 5)] {
            let count = completed_operations(&Sim::new_without_watchdog(1), work_millis).await;
            assert_eq!(count, expected, "{work_millis} ms each");
        }
    }

    /// A call makes 100 attempts of 10 ms. If each costs two seconds, the 61st exceeds the limit, and
    /// each of the other 39 then waits for a second.
    #[tokio::test(start_paused = true)]
    async fn a_call_is_throttled_only_after_minutes_of_work() {
        for (work_seconds, expected_seconds) in [(1, 1), (2, 1 + 39)] {
            let sim = Sim::new_without_watchdog(1);
            // Work that was done before the call does not count.
            sim.count_saved_bytes(1 << 30);
            let retry = async {
                for _ in 0..100 {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                    sim.count_saved_bytes((work_seconds * 1_000_000_000 / NANOS_PER_BYTE) as usize);
                }
            };
            sim.throttle_costly_call(retry).await;
            assert_eq!(sim.now().as_secs(), expected_seconds, "{work_seconds} s per attempt");
        }
    }

    /// The step begins while the client waits after its first operation. The client then completes
    /// an operation every 10 ms during the suspension, and about one per second afterwards.
    #[tokio::test(start_paused = true)]
    async fn clients_stay_busy_during_a_step_but_for_at_most_a_second() {
        for (step_millis, expected) in [(205, 1 + 20 + 5), (60_000, 1 + 99 + 4)] {
            let sim = Sim::new_without_watchdog(1);
            let run_step = async {
                tokio::time::sleep(Duration::from_millis(500)).await;
                let step = tokio::time::sleep(Duration::from_millis(step_millis));
                sim.keep_clients_busy_during(step).await;
            };
            let (count, ()) = tokio::join!(completed_operations(&sim, 60_000), run_step);
            assert_eq!(count, expected, "a step of {step_millis} ms");
        }
    }
}
