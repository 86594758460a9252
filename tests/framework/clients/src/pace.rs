//! Whether a clerk asks anybody.

use simulator::Sim;
use tokio::time::Instant;

/// Even where half of all hops take no time, no clerk that asks a server is answered so often in one moment.
const CALLS_AT_ONCE_MAX: u32 = 10_000;

/// How often a clerk has been answered in the present moment.
#[derive(Default)]
pub struct Pace {
    moment: Option<Instant>,
    calls: u32,
}

impl Pace {
    /// Counts a call that has returned. Fails the run if a clerk returns again and again while no time passes: a client that goes on until it is asked to
    /// stop would never let it pass.
    #[track_caller]
    pub fn count(&mut self, sim: &Sim) {
        let now = Some(Instant::now());
        if self.moment != now {
            *self = Pace { moment: now, calls: 0 };
        }
        self.calls += 1;
        let message = "calls of a clerk have returned at once: it has to ask a server, which takes time";
        sim.check(self.calls < CALLS_AT_ONCE_MAX, format_args!("{CALLS_AT_ONCE_MAX} {message}"));
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    /// Goal: a clerk that asks nobody ends its run, and one that is quick does not. Method: as many answers as there may be, at two moments, and one more.
    #[tokio::test(start_paused = true)]
    async fn too_many_answers_at_once_fail_the_run() {
        let (sim, mut pace) = (Sim::unwatched(1), Pace::default());
        for _ in 0..2 {
            tokio::time::advance(std::time::Duration::from_millis(1)).await;
            (1..CALLS_AT_ONCE_MAX).for_each(|_| pace.count(&sim));
        }
        assert!(catch_unwind(AssertUnwindSafe(|| pace.count(&sim))).is_err());
    }
}
