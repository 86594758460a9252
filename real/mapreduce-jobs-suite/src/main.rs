//! Tests that use options of the reference solution's programs. Other solutions may not have these
//! options, so the feature `inside` is off for them, and the tests are left out.

mod bad_input;
mod exit;
mod faults;
mod limits;
mod options;
mod own_files;
mod shapes;
mod texts;

use simulator::Case;

pub(super) fn cases() -> Vec<Case> {
    let tables = [
        shapes::CASES,
        options::CASES,
        faults::CASES,
        bad_input::CASES,
        limits::CASES,
        own_files::CASES,
        texts::CASES,
    ];
    tables.concat().into_iter().map(|case| case.white_box().on_real_clock()).collect()
}
