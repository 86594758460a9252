//! Lab 1: the course's test script, test by test, and what it leaves untried. Real processes, in real time.
//!
//! For a test of one's own (the page *A test of your own* has an example), [`Rig`] has the books, a working directory, and the
//! programs to run there; each is a [`Process`]. Such a test runs on the real clock: [`Case::on_real_clock`].
//!
//! This crate must not know how the work is shared out: it starts the programs of `interface.rs`, and reads their files. Start reading at `official.rs`,
//! then `rig.rs`.

#[cfg(feature = "inside")]
mod bad_input;
mod edge_cases;
mod elsewhere;
#[cfg(feature = "inside")]
mod faults;
pub mod interface;
#[cfg(feature = "inside")]
mod limits;
mod official;
mod official_crash;
#[cfg(feature = "inside")]
mod options;
#[cfg(feature = "inside")]
mod own_files;
mod panics;
mod process;
mod rig;
#[cfg(feature = "inside")]
mod shapes;
mod started;
#[cfg(feature = "inside")]
mod texts;
mod work;

pub use process::Process;
pub use rig::Rig;

use protocol::TestCase;
use simulator::Case;

/// Tests that use options of the reference's programs.
#[cfg(feature = "inside")]
const INSIDE: [&[Case]; 7] = [
    shapes::CASES,
    options::CASES,
    faults::CASES,
    bad_input::CASES,
    limits::CASES,
    own_files::CASES,
    texts::CASES,
];

/// Another solution has other options, or none.
#[cfg(not(feature = "inside"))]
const INSIDE: [&[Case]; 0] = [];

/// All tests of Lab 1, in the order of the course's script.
pub fn cases() -> Vec<Case> {
    let official = [official::CASES, official_crash::CASES].concat();
    let real = official.into_iter().chain(INSIDE.concat()).map(Case::on_real_clock);
    // These apply to any design, and are quick enough to follow every run of the official tests.
    let after_green = elsewhere::CASES
        .iter()
        .chain(edge_cases::CASES)
        .map(|case| Case { about: TestCase { real_clock: true, ..case.about }, ..*case });
    real.chain(after_green).collect()
}
