//! Extra tests that apply to any design. They are not part of the course.

mod elsewhere;
mod rules;

use simulator::Case;

pub(super) fn cases() -> Vec<Case> {
    [rules::jobs::CASES, elsewhere::CASES, rules::recovery::CASES].concat()
}
