//! The scenarios for `lab explore`, `lab play` and `lab scenario`.

mod bounded;
mod bounded_liveness;
mod election_questions;
mod log_questions;
mod play;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [
        election_questions::CASES,
        log_questions::CASES,
        bounded::CASES,
        bounded_liveness::CASES,
        bounded::HAND_WRITTEN_SCHEDULE_CASES,
        play::CASES,
    ]
    .concat()
}
