//! Timestamps that order client events and map them to the run's clock.

use std::sync::Arc;

use simulator::{Lock, Sim};
use tokio::time::Instant;

/// Issues unique timestamps, and records the time on the run's clock at which each was issued.
///
/// Clock times alone are not enough. In virtual time many events happen at the same instant, and
/// operations that share an instant count as concurrent. A stale read that starts at the instant a
/// write ends would be accepted. Clones share one counter.
#[derive(Clone, Default)]
pub(super) struct TimestampSource(Arc<Lock<Vec<Instant>>>);

impl TimestampSource {
    /// Returns the next timestamp: 1, 2, 3, …
    pub(super) fn next(&self) -> u64 {
        let mut taken = self.0.lock();
        taken.push(Instant::now());
        taken.len() as u64
    }

    /// Returns the time of each timestamp, starting with timestamp 1, in microseconds since the
    /// start of the run. These times match those in the trace.
    pub(super) fn times_in_micros(&self, sim: &Sim) -> Vec<u64> {
        let (now, since_start) = (Instant::now(), sim.now());
        self.0
            .lock()
            .iter()
            .map(|&at| since_start.saturating_sub(now - at).as_micros() as u64)
            .collect()
    }
}
