//! Extra tests for bugs that the official tests seem to cover but miss. They are not part of the
//! course.

mod bounds;
mod faults;
mod large_shard;
mod late_messages;
mod ownership;
mod preempted;
mod random_faults;
mod rules;
mod scripted;

use simulator::Case;

pub use large_shard::LARGE_SHARD_CASES;

pub(super) fn cases() -> Vec<Case> {
    [
        rules::serving::CASES,
        rules::transfers::CASES,
        rules::recovery::CASES,
        rules::scripts::CASES,
        ownership::CASES,
        faults::CASES,
        bounds::CASES,
        scripted::CASES,
        preempted::CASES,
        random_faults::CASES,
        late_messages::CASES,
    ]
    .concat()
}
