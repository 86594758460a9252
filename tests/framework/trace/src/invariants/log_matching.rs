//! Log Matching: if two logs contain an entry with the same index and term, they are identical up
//! to it.
//!
//! This is checked from events, which show the end of a log whenever it changes. All entries with
//! the same index and term must be preceded by an entry of the same term. By induction, this covers
//! the whole log.

use super::{
    Violation,
    event::{NumericServerId, ReportedState},
    tables::Table,
    violation,
};
use crate::EventKind;

const RULE: &str = "Log Matching (Figure 3, §5.3)";

/// Checks that all entries with the same index and term are preceded by an entry of the same term.
#[derive(Default)]
pub(super) struct LogMatchingCheck {
    /// Maps an entry's group, index and term to the preceding entry's term and the server that
    /// first reported it.
    before: Table<(usize, u64, u64), (u64, NumericServerId)>,
}

impl LogMatchingCheck {
    pub(super) fn observe(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        if state.topic != "LOG" {
            return None;
        }
        // Unchanged entries have already been compared.
        let changed_from = match state.what {
            EventKind::Appends { index: from } | EventKind::Stores { from, .. } => from,
            _ => 0,
        };
        let mut previous = None;
        for (index, term) in state.log_tail_from(changed_from.saturating_sub(1)) {
            let term_before = previous.replace(term).filter(|_| index >= changed_from);
            if let Some(violation) =
                term_before.and_then(|before| self.check_preceding_term(state, index, term, before))
            {
                return Some(violation);
            }
        }
        None
    }

    /// Records that the entry with `index` and `term` follows an entry of term `before`. Returns a
    /// violation if a server has reported another term for the preceding entry.
    fn check_preceding_term(
        &mut self,
        state: &ReportedState<'_>,
        index: u64,
        term: u64,
        before: u64,
    ) -> Option<Violation> {
        let key = (state.who.group, index, term);
        let (known, first) = *self.before.entry(key).or_insert((before, state.who));
        if known == before {
            return None;
        }
        let (server, first) = (state.server, state.peer_name(first.place));
        // No entry precedes index 0.
        let previous = index.checked_sub(1)?;
        violation!(
            "servers {server} and {first} both have entry {index} of term {term}, but entry {previous} before it is of term {before} \
             on server {server}, and of term {known} on server {first}"
        )
    }
}
