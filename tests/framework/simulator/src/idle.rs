//! Detects a deadlock on the virtual clock, where the only remaining event is the time limit.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use tokio::time::Instant;

use crate::lock::Lock;

/// A jump of the virtual clock by this much indicates a deadlock. Working servers have timers that
/// fire several times a second, so such a jump means that no server is working.
const DEADLOCK_IDLE_TIME: Duration = Duration::from_secs(5);

/// The maximum number of intermediate stops of tokio's clock on its way to a distant timer, one per
/// level of its timer wheel.
const TIMER_WHEEL_STOPS_MAX: usize = 3;

/// The latest instants at which the virtual clock jumped because no task could run. Clones share
/// the same list.
#[derive(Clone, Default)]
pub(super) struct ClockJumps(Arc<Lock<VecDeque<Instant>>>);

impl ClockJumps {
    /// Records a clock jump. Must be called whenever no task can run, before the clock jumps to the
    /// next timer.
    pub(super) fn record_jump(&self) {
        let mut jumps = self.0.lock();
        if jumps.len() > TIMER_WHEEL_STOPS_MAX {
            jumps.pop_front();
        }
        jumps.push_back(Instant::now());
    }

    /// Returns when a task last ran, if none has run for at least [`DEADLOCK_IDLE_TIME`]. Returns
    /// `None` if the run is still active.
    pub(super) fn deadlocked_since(&self) -> Option<Instant> {
        let jumps = self.0.lock();
        let is_recent = |jump: &&Instant| jump.elapsed() < DEADLOCK_IDLE_TIME;
        if jumps.iter().filter(is_recent).count() > TIMER_WHEEL_STOPS_MAX {
            return None;
        }
        jumps.iter().rfind(|jump| !is_recent(jump)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A deadlocked run, whose only remaining timer is its time limit, is distinguished from an
    /// active run. The test records one old clock jump and a varying number of recent ones.
    #[tokio::test(start_paused = true)]
    async fn a_deadlock_is_detected_if_the_clock_rarely_jumps() {
        for (recent, is_still) in
            [(0, true), (TIMER_WHEEL_STOPS_MAX, true), (TIMER_WHEEL_STOPS_MAX + 1, false)]
        {
            let jumps = ClockJumps::default();
            jumps.record_jump();
            let last = Instant::now();
            tokio::time::advance(DEADLOCK_IDLE_TIME).await;
            (0..recent).for_each(|_| jumps.record_jump());
            assert_eq!(jumps.deadlocked_since(), is_still.then_some(last), "{recent} jumps since");
        }
    }
}
