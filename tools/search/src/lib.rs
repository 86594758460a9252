//! The search of `lab explore` as a library. `lab play` uses it to search from the middle of a run.
//!
//! | file | purpose |
//! | --- | --- |
//! | `levels` | chooses the next number of faults and the time for it |
//! | `level` | searches in several processes in parallel |
//! | `runs` | executes one run |
//!
//! Start reading at [`Search::search_all_levels`].

mod level;
mod levels;
mod runs;

use std::{num::NonZeroUsize, thread};

pub use levels::{Search, SearchOptions};
pub use runs::{TimeLimitOverrides, run};

/// A schedule that causes a failure.
#[derive(Debug)]
pub struct FailingSchedule {
    /// The schedule, in the file format.
    pub schedule: String,
    /// The failure that it causes.
    pub failure: run_protocol::Failure,
}

/// Returns the number of processes that can run in parallel.
pub fn cpu_core_count() -> usize {
    thread::available_parallelism().map_or(1, NonZeroUsize::get)
}
