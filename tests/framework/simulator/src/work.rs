//! Charges virtual time for the servers' work, so that slow code completes fewer operations.
//!
//! Many tests let clients call the service for a fixed time. In the course, a Raft that saves its
//! whole log on every change completes few operations in that time. If work were free, it would
//! complete as many as the fastest solution, at a CPU cost that grows with their square.
//!
//! Only those clients wait for the work, between their operations. Messages, timers and timed
//! operations are never delayed, so the cost can neither cause an election nor fail a speed test.
//!
//! The course's clients are slow but never idle, so they take part in every event, however short.
//! Where that matters, a test suspends the waits with [`Sim::keep_clients_busy_during`].

use std::{sync::Arc, time::Duration};

use labrpc::Network;
use protocol::Clock;
use tokio::{sync::Notify, time::timeout};

use crate::Sim;

/// The cost of a byte of Raft state that is saved, or of a byte that is sent. The page *Figures*
/// has the measurement in Go from which it is derived.
const NANOS_PER_BYTE: u64 = 300;
/// Clients do not wait for less unfinished work than this, so a short burst delays nobody.
const BACKLOG_MIN: Duration = Duration::from_millis(20);
/// The limit on unfinished work, so that clients continue even if heartbeats alone use all the time.
const BACKLOG_MAX: Duration = Duration::from_secs(1);
/// The limit on a suspension of the waits, so that a step that hangs does not use up the CPU time.
const SUSPENSION_MAX: Duration = Duration::from_secs(1);

/// Tracks how long the servers of a run would be busy if they shared one CPU.
#[derive(Default)]
pub(crate) struct WorkMeter {
    networks: Vec<Network>,
    saved_bytes: u64,
    /// The number of saved and sent bytes that `busy_until` includes.
    charged_bytes: u64,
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

    /// Charges the work since the last call, and returns how much work is unfinished at `now`.
    fn update_backlog(&mut self, now: Duration) -> Duration {
        let bytes = self.saved_bytes + self.networks.iter().map(Network::total_bytes).sum::<u64>();
        let cost = Duration::from_nanos((bytes - self.charged_bytes) * NANOS_PER_BYTE);
        self.charged_bytes = bytes;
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
