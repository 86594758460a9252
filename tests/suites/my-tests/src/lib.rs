//! Tests of your own, on the harnesses of all labs.
//!
//! There is an example for each lab, and the page *A test of your own* lists them. Add your test to
//! one of these files or to a new file next to them, and give it a row in a `CASES` table. Add a
//! new table to `cases` below. `lab test` finds the tests once this program is built.
//!
//! This crate must use only the suites' public interfaces. If it needs more, add that to the suite.
//! Start reading at `ground.rs`.

#![warn(clippy::disallowed_methods)]

mod ground;
mod lab_1;
mod lab_2;
mod lab_3a;
mod lab_3b;
mod lab_4a;
mod lab_4b;

use simulator::Case;

/// All tests of your own.
pub fn cases() -> Vec<Case> {
    #[allow(unused_mut, reason = "some handouts have no further examples")]
    let mut all = ground::CASES.to_vec();
    all.extend_from_slice(lab_1::CASES);
    all.extend_from_slice(lab_2::CASES);
    all.extend_from_slice(lab_3a::CASES);
    all.extend_from_slice(lab_3b::CASES);
    all.extend_from_slice(lab_4a::CASES);
    all.extend_from_slice(lab_4b::CASES);
    all
}
