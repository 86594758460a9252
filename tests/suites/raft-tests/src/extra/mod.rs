//! Extra tests for bugs that the official tests seem to cover but miss. They are not part of the
//! course.

mod busy_service;
mod late_snapshots;
pub(crate) mod later_years;
mod preempted;
mod quiet_leader;
mod random_faults;
mod refused_snapshot;
mod rules;
mod safety;
mod saved_terms;
mod single_messages;
mod snapshot_boundary;
mod snapshots;
mod storage;
mod timers;

use simulator::Case;

pub(super) use self::random_faults::check_all_servers_agree;

pub(super) fn cases() -> Vec<Case> {
    [
        later_years::CASES,
        safety::CASES,
        quiet_leader::CASES,
        single_messages::CASES,
        snapshots::CASES,
        late_snapshots::CASES,
        refused_snapshot::CASES,
        snapshot_boundary::CASES,
        storage::CASES,
        saved_terms::CASES,
        timers::CASES,
        busy_service::CASES,
        preempted::CASES,
        random_faults::CASES,
        rules::election::CASES,
        rules::log::CASES,
        rules::persistence::CASES,
        rules::snapshots::CASES,
    ]
    .concat()
}
