//! Detects that a run on the virtual clock has come to a standstill: no event is left but the time limit.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use tokio::time::Instant;

use crate::lock::Lock;

/// Live servers have timers that fire several times a second: if time passes faster than this, nothing is alive.
const STANDSTILL: Duration = Duration::from_secs(5);

/// On its way to a far timer, tokio's clock stops this often at most, once per level of its timer wheel.
const STOPS_MAX: usize = 3;

/// The moments at which time last jumped, because no task could go on. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Jumps(Arc<Lock<VecDeque<Instant>>>);

impl Jumps {
    /// To be called whenever no task can go on, before time jumps to the next timer.
    pub(super) fn note(&self) {
        let mut jumps = self.0.lock();
        if jumps.len() > STOPS_MAX {
            jumps.pop_front();
        }
        jumps.push_back(Instant::now());
    }

    /// When the last event was, if that was long ago.
    pub(super) fn standstill_since(&self) -> Option<Instant> {
        let jumps = self.0.lock();
        let is_recent = |jump: &&Instant| jump.elapsed() < STANDSTILL;
        if jumps.iter().filter(is_recent).count() > STOPS_MAX {
            return None;
        }
        jumps.iter().rfind(|jump| !is_recent(jump)).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a run of which nothing is left but its time limit is distinguished from one that goes on. Method: jumps of the clock, some of them long ago.
    #[tokio::test(start_paused = true)]
    async fn a_few_jumps_in_five_seconds_are_a_standstill() {
        for (recent, is_still) in [(0, true), (STOPS_MAX, true), (STOPS_MAX + 1, false)] {
            let jumps = Jumps::default();
            jumps.note();
            let last = Instant::now();
            tokio::time::advance(STANDSTILL).await;
            (0..recent).for_each(|_| jumps.note());
            assert_eq!(jumps.standstill_since(), is_still.then_some(last), "{recent} jumps since");
        }
    }
}
