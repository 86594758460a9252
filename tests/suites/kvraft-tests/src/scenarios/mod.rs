//! The scenarios for `lab explore` and `lab play`.

mod bounded;
mod play;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [bounded::CASES, play::CASES].concat()
}
