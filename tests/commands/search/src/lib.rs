//! The search of `lab explore`, for other programs: `lab play` begins one in the middle of a run.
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

/// A schedule that breaks something.
#[derive(Debug)]
pub struct Found {
    /// As a file has it.
    pub schedule: String,
    /// What it breaks.
    pub failure: protocol::Failure,
}

/// So many processes can do something at the same time.
pub fn cores() -> usize {
    thread::available_parallelism().map_or(1, NonZeroUsize::get)
}
