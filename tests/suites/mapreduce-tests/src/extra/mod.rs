//! Extra tests that apply to any design. They are not part of the course.

mod rules;

use simulator::Case;

use crate::elsewhere;

pub(super) fn cases() -> Vec<Case> {
    [rules::jobs::CASES, elsewhere::CASES, rules::recovery::CASES].concat()
}
