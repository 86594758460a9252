//! Leader Completeness: an entry that is committed in a term is in the logs of the leaders of all
//! later terms.
//!
//! This is checked from events. Elections are compared with the committed entries, and votes with
//! the election restriction that ensures the property (§5.4.1).

use super::{Violation, event::State, state_machine_safety::StateMachineSafety, violation};
use crate::What;

const RULE: &str = "Leader Completeness (Figure 3, §5.4)";

/// Checks a newly elected leader's log.
pub(super) fn leader(
    state: &State<'_>,
    last_index: u64,
    committed: &StateMachineSafety,
) -> Option<Violation> {
    let (server, term) = (state.server, state.term);
    if let Some(index) = committed.after(&state.who, last_index, term) {
        return violation!(
            "server {server} leads term {term} without entry {index}, which is committed"
        );
    }
    let other = |(index, theirs): &(u64, u64)| {
        committed.term_of(&state.who, *index, term).is_some_and(|committed| committed != *theirs)
    };
    let (index, theirs) = state.tail().find(other)?;
    violation!(
        "server {server} leads term {term} with entry {index} of term {theirs}, but a different entry is committed at that index"
    )
}

/// Checks a granted vote.
pub(super) fn vote(state: &State<'_>) -> Option<Violation> {
    let What::Votes {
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
    let (server, candidate) = (state.server, state.peer(candidate));
    let (end, own) = (end(theirs), end(ours));
    violation!(
        "server {server} votes for {candidate}, whose log {end}, while its own log {own}: the candidate is not up-to-date (§5.4.1)"
    )
}

/// Describes the end of a log, given the index and term of its last entry.
fn end((index, term): (u64, u64)) -> String {
    if index == 0 {
        "is empty".to_owned()
    } else {
        format!("ends with entry {index} of term {term}")
    }
}
