//! Detects a clerk that returns without contacting a server.

use simulator::Sim;
use tokio::time::Instant;

/// The number of calls within one instant at which a clerk fails the run. A clerk that contacts a
/// server never completes this many calls in one instant, even if half of all network hops take no
/// time.
const CALLS_PER_INSTANT_MAX: u32 = 10_000;

/// Counts the calls that a clerk has completed at the current instant.
#[derive(Default)]
pub struct CallsPerInstantCounter {
    moment: Option<Instant>,
    calls: u32,
}

impl CallsPerInstantCounter {
    /// Counts a call that has returned. Fails the run if a clerk keeps returning while no time
    /// passes, because a client that loops until it is told to stop would then keep the clock from
    /// ever advancing.
    #[track_caller]
    pub fn count_returned_call(&mut self, sim: &Sim) {
        let now = Some(Instant::now());
        if self.moment != now {
            *self = CallsPerInstantCounter { moment: now, calls: 0 };
        }
        self.calls += 1;
        let message = "calls of a clerk returned while no time passed, so the clerk must be answering without contacting a server";
        sim.check(
            self.calls < CALLS_PER_INSTANT_MAX,
            format_args!("{CALLS_PER_INSTANT_MAX} {message}"),
        );
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    /// A clerk that never contacts a server fails its run, but a merely fast one does not. The test
    /// completes the maximum number of calls at each of two instants, and then one more call.
    #[tokio::test(start_paused = true)]
    async fn the_run_fails_if_too_many_calls_return_in_one_instant() {
        let (sim, mut pace) = (Sim::new_without_watchdog(1), CallsPerInstantCounter::default());
        for _ in 0..2 {
            tokio::time::advance(std::time::Duration::from_millis(1)).await;
            (1..CALLS_PER_INSTANT_MAX).for_each(|_| pace.count_returned_call(&sim));
        }
        assert!(catch_unwind(AssertUnwindSafe(|| pace.count_returned_call(&sim))).is_err());
    }
}
