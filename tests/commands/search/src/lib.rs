//! The search of `lab explore` as a library. `lab play` uses it to search from the middle of a run.
//!
//! | file | its question |
//! | --- | --- |
//! | `levels` | how many faults come next, and how much time do they get? |
//! | `level` | how do several processes search at the same time? |
//! | `runs` | how is one run done? |
//!
//! Start reading at [`Search::all_levels`].

mod level;
mod levels;
mod runs;

use std::{num::NonZeroUsize, thread};

pub use levels::{Search, Wanted};
pub use runs::{Limits, run};

/// A schedule that causes a failure.
#[derive(Debug)]
pub struct Found {
    /// The schedule, in the file format.
    pub schedule: String,
    /// The failure that it causes.
    pub failure: protocol::Failure,
}

/// Returns the number of processes that can run in parallel.
pub fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZeroUsize::get)
}
