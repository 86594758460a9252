//! Leader Completeness: an entry that is committed in a term is in the logs of the leaders of all
//! later terms.
//!
//! This is checked from events. Elections are compared with the committed entries, and votes with
//! the election restriction that ensures the property (§5.4.1).

use super::{Violation, event::ReportedState, state_machine_safety::StateMachineSafety, violation};
use crate::EventKind;

const RULE: &str = "Leader Completeness (Figure 3, §5.4)";

/// Checks a newly elected leader's log.
pub(super) fn check_new_leaders_log(
    state: &ReportedState<'_>,
    last_index: u64,
    committed: &StateMachineSafety,
) -> Option<Violation> {
    let (server, term) = (state.server, state.term);
    if let Some(index) = committed.first_committed_index_after(&state.who, last_index, term) {
        return violation!(
            "server {server} leads term {term} without entry {index}, which is committed"
        );
    }
    let other = |(index, theirs): &(u64, u64)| {
        committed
            .term_of_committed_entry(&state.who, *index, term)
            .is_some_and(|committed| committed != *theirs)
    };
    let (index, theirs) = state.log_tail().find(other)?;
    violation!(
        "server {server} leads term {term} with entry {index} of term {theirs}, but a different entry is committed at that index"
    )
}

/// Checks a granted vote.
pub(super) fn check_granted_vote(state: &ReportedState<'_>) -> Option<Violation> {
    let EventKind::Votes {
        candidate,
        candidate_last_index,
        candidate_last_term,
        last_index,
        last_term,
        vote_granted: true,
        ..
    } = state.what
    else {
        return None;
    };
    let (theirs, ours) = ((candidate_last_index, candidate_last_term), (last_index, last_term));
    // Compare the terms first.
    let by_term = |(index, term): (u64, u64)| (term, index);
    if by_term(theirs) >= by_term(ours) {
        return None;
    }
    let (server, candidate) = (state.server, state.peer_name(candidate));
    let (end, own) = (describe_log_end(theirs), describe_log_end(ours));
    violation!(
        "server {server} votes for server {candidate}, whose log {end}, while the voter's own log {own}: the candidate is not up-to-date (§5.4.1)"
    )
}

/// Describes the end of a log, given the index and term of its last entry.
fn describe_log_end((index, term): (u64, u64)) -> String {
    if index == 0 {
        "is empty".to_owned()
    } else {
        format!("ends with entry {index} of term {term}")
    }
}
