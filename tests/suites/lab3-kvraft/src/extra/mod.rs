//! Extra tests: what the official ones seem to check, but let through. They are ours, not the course's.

mod empty_values;
mod faults;
mod late_requests;
mod preempted;
mod random_faults;

use simulator::Case;

pub(super) fn cases() -> Vec<Case> {
    [faults::CASES, late_requests::CASES, preempted::CASES, empty_values::CASES, random_faults::CASES]
        .concat()
}
