//! Extra tests for bugs that the official tests seem to cover but miss. They are not part of the
//! course.

mod empty_values;
mod late_requests;
mod preempted;
mod random_faults;
mod rules;

use simulator::Case;

pub(super) fn cases() -> Vec<Case> {
    [
        rules::service::CASES,
        rules::scripts::CASES,
        late_requests::CASES,
        preempted::CASES,
        empty_values::CASES,
        random_faults::CASES,
    ]
    .concat()
}
