//! Extra tests for bugs that the official tests seem to cover but miss. They are not part of the
//! course.

mod later_years;
mod preempted;
mod quiet_leader;
mod random_faults;
mod refused_snapshot;
mod rules;
mod saved_terms;
mod single_messages;
mod spring_2026;
mod storage;
mod threaded;
mod timers;

use simulator::Case;

pub(super) use self::{random_faults::check_all_servers_agree, spring_2026::renamed_extra_tests};

pub(super) fn cases() -> Vec<Case> {
    [
        threaded::CASES,
        later_years::CASES,
        quiet_leader::CASES,
        single_messages::CASES,
        refused_snapshot::CASES,
        storage::CASES,
        saved_terms::CASES,
        timers::CASES,
        preempted::CASES,
        random_faults::CASES,
        rules::election::CASES,
        rules::log::CASES,
        rules::persistence::CASES,
        rules::snapshots::CASES,
        rules::older_terms::CASES,
        rules::slow_peers::CASES,
    ]
    .concat()
}
