//! The tests of Lab 1: each test of the course's script, and cases that the script does not cover.
//! They run real processes in real time.
//!
//! [`JobHarness`] provides the books, a working directory, and the programs to run there. Each
//! running program is a [`Process`].
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It starts the
//! programs listed in [`interface`] and reads their files. Start reading at `official/part_1.rs`,
//! then `harness/job.rs`.

mod extra;
mod harness;
pub mod interface;
mod official;

pub use harness::{
    job::{Harness, JobHarness, is_result_file_name, to_owned_arguments},
    process::Process,
    solution::{Adapter, RegisteredSolution, Solution, register},
};

use run_protocol::TestCase;
use simulator::Case;

/// Returns the tests of Lab 1, in the order of the course's script. They run on the
/// [`RegisteredSolution`].
pub fn cases() -> Vec<Case> {
    let real = official::cases().into_iter().map(Case::on_real_clock);
    // These apply to any design. Those that are not `slow` follow every run of the official tests.
    let any_design = extra::cases()
        .into_iter()
        .map(|case| Case { about: TestCase { real_clock: true, ..case.about }, ..case });
    real.chain(any_design).collect()
}
