//! Figure 8: a leader commits only entries of its own term by counting replicas. Earlier entries
//! are committed along with them.
//!
//! This is checked from events, which report each commit by a leader with the term of the last
//! entry that it covers.

use super::{Violation, event::ReportedState, violation};
use crate::EventKind;

const RULE: &str = "No commit of an older term by counting (Figure 8, §5.4.2)";

/// Checks a leader's commit.
pub(super) fn check_commit_is_of_own_term(state: &ReportedState<'_>) -> Option<Violation> {
    let EventKind::Commits { index, entry_term } = state.what else { return None };
    let (server, term) = (state.server, state.term);
    if entry_term >= term {
        return None;
    }
    violation!(
        "server {server}, leader of term {term}, commits entry {index} of term {entry_term}, although that entry may still be overwritten until an entry of \
         term {term} is committed"
    )
}
