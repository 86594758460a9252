//! The tests of Lab 1: each test of the course's script, and cases that the script does not cover.
//! They run real processes in real time.
//!
//! To write your own test (the page *A test of your own* has an example), use [`JobHarness`]. It
//! provides the books, a working directory, and the programs to run there. Each running program is
//! a [`Process`]. Such a test runs on the real clock; see [`Case::on_real_clock`].
//!
//! This crate must not depend on how a solution distributes the work. It starts the programs listed
//! in `interface.rs` and reads their files. Start reading at `official.rs`, then `harness.rs`.

#[cfg(feature = "inside")]
mod bad_input;
mod compat;
mod elsewhere;
#[cfg(feature = "inside")]
mod exit;
mod extra;
#[cfg(feature = "inside")]
mod faults;
mod finished_files;
mod harness;
mod history;
pub mod interface;
#[cfg(feature = "inside")]
mod limits;
mod lossy_link;
mod official;
mod official_crash;
#[cfg(feature = "inside")]
mod options;
#[cfg(feature = "inside")]
mod own_files;
mod panic_verdict;
mod panics;
mod process;
#[cfg(feature = "inside")]
mod shapes;
mod small_job;
mod spring_2026;
mod started;
mod test_folder;
#[cfg(feature = "inside")]
mod texts;
mod timeline;
mod work;

pub use compat::*;
pub use harness::JobHarness;
pub use process::Process;

use protocol::TestCase;
use simulator::Case;

/// Tests that use options of the reference solution's programs.
#[cfg(feature = "inside")]
const REFERENCE_ONLY_CASES: [&[Case]; 7] = [
    shapes::CASES,
    options::CASES,
    faults::CASES,
    bad_input::CASES,
    limits::CASES,
    own_files::CASES,
    texts::CASES,
];

/// Other solutions may not have these options, so the tests are left out.
#[cfg(not(feature = "inside"))]
const REFERENCE_ONLY_CASES: [&[Case]; 0] = [];

/// Returns all tests of Lab 1, in the order of the course's script.
pub fn cases() -> Vec<Case> {
    let official = [official::CASES, official_crash::CASES, spring_2026::CASES].concat();
    let white_box = REFERENCE_ONLY_CASES.concat().into_iter().map(Case::white_box);
    let real = official.into_iter().chain(white_box).map(Case::on_real_clock);
    // These apply to any design. Those that are not `slow` follow every run of the official tests.
    let any_design = extra::cases()
        .into_iter()
        .map(|case| Case { about: TestCase { real_clock: true, ..case.about }, ..case });
    real.chain(any_design).collect()
}
