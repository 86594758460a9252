//! Notices when this process does not attend to a run, for example after Ctrl-Z, or while a pager
//! does not read its output. That time must not count against the run.

use std::time::{Duration, Instant};

/// The longest time for which the supervisor of a run sleeps between two looks at the clock.
pub(crate) const TICK_INTERVAL: Duration = Duration::from_millis(250);
/// A longer gap between two looks at the clock is a pause.
const GAP_MAX: Duration = Duration::from_secs(2);
/// The capacity of the smallest pipe. A run that has printed less has not waited for its reader.
const PIPE_BYTES_MIN: usize = 4096;

/// The pauses of this process during one run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pauses {
    /// The total duration of the pauses.
    pub(crate) total: Duration,
    /// Whether the run printed so much during a pause that it may have had to wait.
    pub(crate) may_have_blocked_run: bool,
}

/// A clock that does not advance during pauses.
pub(crate) struct SupervisionClock {
    last_look: Instant,
    /// The time since the start, without the pauses.
    pub(crate) now: Duration,
    pub(crate) pauses: Pauses,
}

impl SupervisionClock {
    pub(crate) fn start() -> Self {
        Self { last_look: Instant::now(), now: Duration::ZERO, pauses: Pauses::default() }
    }

    /// Advances the clock. After a pause, it calls `read_backlog`, which must read the output that
    /// the run has printed meanwhile, and return its length.
    pub(crate) fn advance(&mut self, read_backlog: impl FnOnce() -> usize) {
        let gap = self.last_look.elapsed();
        self.last_look += gap;
        if gap > GAP_MAX {
            self.pauses.total += gap;
            self.pauses.may_have_blocked_run |= read_backlog() >= PIPE_BYTES_MIN;
        } else {
            self.now += gap;
        }
    }
}
