//! Terms and the commit index never decrease. This holds for a server's term across all its
//! incarnations, and for its commit index within one incarnation.
//!
//! Terms are checked through the interface and from events. Commit indexes are checked from events.

use super::{
    Violation,
    event::{NumericServerId, ReportedState},
    tables::PerServer,
    violation,
};

/// The name under which violations of this invariant are reported.
pub const RULE: &str = "Terms and commit index never go back (Figure 2)";

/// Checks that a server's term never decreases, and that its commit index never decreases within
/// one incarnation.
#[derive(Default)]
pub(super) struct MonotonicityCheck {
    terms: PerServer<u64>,
    /// The terms that servers report through `get_state`. On the real clock these may lag behind
    /// the terms in events, so they are compared only with each other.
    said: PerServer<u64>,
    commits: PerServer<u64>,
    /// The servers that have crashed at least once.
    has_crashed: PerServer<()>,
}

impl MonotonicityCheck {
    /// Records that `server` reports `term`.
    pub(super) fn record_term(
        &mut self,
        who: &NumericServerId,
        server: &str,
        term: u64,
    ) -> Option<Violation> {
        let before = self.said.insert(who.server, term)?;
        self.check_term_not_decreased(who, server, before, term)
    }

    /// Returns the term that a server last reported, or 0 if it has reported none.
    pub(super) fn last_reported_term(&self, who: &NumericServerId) -> u64 {
        self.said.get(who.server).copied().unwrap_or(0)
    }

    pub(super) fn observe(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        let ReportedState { server, term, commit, .. } = *state;
        if let Some(before) = self.terms.insert(state.who.server, term)
            && let Some(violation) = self.check_term_not_decreased(&state.who, server, before, term)
        {
            return Some(violation);
        }
        let before = self.commits.insert(state.who.server, commit)?;
        if commit >= before {
            return None;
        }
        violation!(
            "server {server} had committed up to index {before}, but its commit index is now {commit}"
        )
    }

    /// Records a crash, in which a server forgets only its commit index. `durable` is its term on
    /// disk, which may be older than a term that it was about to save and that no other server has
    /// seen.
    pub(super) fn roll_back_to_durable_state(
        &mut self,
        who: &NumericServerId,
        durable: Option<u64>,
    ) {
        self.commits.remove(who.server);
        for terms in [&mut self.terms, &mut self.said] {
            if let (Some(durable), Some(term)) = (durable, terms.get_mut(who.server)) {
                *term = durable.min(*term);
            }
        }
    }

    /// Records that a server has crashed, which may explain why its term goes back.
    pub(super) fn record_crash(&mut self, who: &NumericServerId) {
        self.has_crashed.insert(who.server, ());
    }

    /// Returns a violation if the server's `term` is lower than its earlier term `before`.
    fn check_term_not_decreased(
        &self,
        who: &NumericServerId,
        server: &str,
        before: u64,
        term: u64,
    ) -> Option<Violation> {
        if term >= before {
            return None;
        }
        let crash = if self.has_crashed.get(who.server).is_some() {
            ", and current_term must survive a crash"
        } else {
            ""
        };
        violation!(
            "server {server} was in term {before}, but is now in term {term}: a term never decreases{crash}"
        )
    }
}
