//! State Machine Safety: if a server has applied an entry at an index, no other server will ever
//! apply another one there.
//!
//! This is checked from events, which report what each server considers committed and will
//! therefore apply. The appliers of Lab 2 compare the commands themselves for any solution, and
//! report violations under the same name.

use std::collections::BTreeMap;

use super::{
    Violation,
    event::{NumericServerId, ReportedState},
    tables::PerServer,
    violation,
};

/// The invariant's name, for other crates that detect a violation of it.
pub const RULE: &str = "State Machine Safety (Figure 3, §5.4.3)";

/// A committed entry.
struct CommittedEntry {
    term: u64,
    /// The earliest term in which a server considered the entry committed.
    in_term: u64,
    by: NumericServerId,
}

#[derive(Default)]
pub(super) struct StateMachineSafety {
    entries: BTreeMap<(usize, u64), CommittedEntry>,
    /// For each server, the last committed index that has been compared with the other servers'
    /// entries.
    compared: PerServer<u64>,
}

impl StateMachineSafety {
    pub(super) fn observe(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        if state.topic != "COMMIT" {
            return None;
        }
        let before = self.compared.insert(state.who.server, state.commit).unwrap_or(0);
        let mut committed = state
            .log_tail_from(before.saturating_add(1))
            .take_while(|(index, _)| *index <= state.commit);
        committed.find_map(|(index, term)| self.record_and_check_commit(state, index, term))
    }

    /// Records a crash, after which the server commits again from its snapshot.
    pub(super) fn record_crash(&mut self, who: &NumericServerId) {
        self.compared.remove(who.server);
    }

    /// Records that a server has committed the entry with `index` and `term`. Returns a violation
    /// if an entry of another term was committed at that index.
    fn record_and_check_commit(
        &mut self,
        state: &ReportedState<'_>,
        index: u64,
        term: u64,
    ) -> Option<Violation> {
        let new = || CommittedEntry { term, in_term: state.term, by: state.who };
        let first = self.entries.entry((state.who.group, index)).or_insert_with(new);
        first.in_term = first.in_term.min(state.term);
        if first.term == term {
            return None;
        }
        let (server, other, by) = (state.server, first.term, state.peer_name(first.by.place));
        violation!(
            "server {server} has committed entry {index} of term {term}, but server {by} has committed an entry of term {other} at that index"
        )
    }

    /// Returns the first entry after `last_index` that was committed before `term`.
    pub(super) fn first_committed_index_after(
        &self,
        who: &NumericServerId,
        last_index: u64,
        term: u64,
    ) -> Option<u64> {
        let range = (who.group, last_index.checked_add(1)?)..=(who.group, u64::MAX);
        let found = self.entries.range(range).find(|(_, entry)| entry.in_term < term);
        found.map(|((_, index), _)| *index)
    }

    /// Returns the term of the entry at `index`, if it was committed before `term`.
    pub(super) fn term_of_committed_entry(
        &self,
        who: &NumericServerId,
        index: u64,
        term: u64,
    ) -> Option<u64> {
        let entry = self.entries.get(&(who.group, index)).filter(|entry| entry.in_term < term)?;
        Some(entry.term)
    }
}
