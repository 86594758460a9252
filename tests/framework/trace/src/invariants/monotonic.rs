//! Terms and commit index never go back: a server's term for all its incarnations, its commit index within one.
//!
//! Terms from the interface and from events, commit indices from events.

use super::{
    Violation,
    event::{State, Who},
    tables::PerServer,
    violation,
};

const RULE: &str = "Terms and commit index never go back (Figure 2)";

#[derive(Default)]
pub(super) struct Monotonic {
    terms: PerServer<u64>,
    /// What servers say of themselves. In real time that may come a moment after the events: it is compared with itself only.
    said: PerServer<u64>,
    commits: PerServer<u64>,
    /// The servers that have crashed at least once.
    has_crashed: PerServer<()>,
}

impl Monotonic {
    /// `server` says that it is in `term`.
    pub(super) fn said(&mut self, who: &Who, server: &str, term: u64) -> Option<Violation> {
        let before = self.said.insert(who.server, term)?;
        self.term_goes_back(who, server, before, term)
    }

    /// The term that a server has last said it is in; 0 if it has said nothing.
    pub(super) fn term(&self, who: &Who) -> u64 {
        self.said.get(who.server).copied().unwrap_or(0)
    }

    pub(super) fn observe(&mut self, state: &State<'_>) -> Option<Violation> {
        let State { server, term, commit, .. } = *state;
        if let Some(before) = self.terms.insert(state.who.server, term)
            && let Some(violation) = self.term_goes_back(&state.who, server, before, term)
        {
            return Some(violation);
        }
        let before = self.commits.insert(state.who.server, commit)?;
        if commit >= before {
            return None;
        }
        violation!("server {server} had committed up to {before}, and now up to {commit}")
    }

    /// A server forgets what it knew to be committed, and only that. `durable`: its term on a disk, which may be behind what it was about to save; nobody
    /// has heard of that.
    pub(super) fn crashed(&mut self, who: &Who, durable: Option<u64>) {
        self.commits.remove(who.server);
        for terms in [&mut self.terms, &mut self.said] {
            if let (Some(durable), Some(term)) = (durable, terms.get_mut(who.server)) {
                *term = durable.min(*term);
            }
        }
    }

    /// Records that a server has crashed, which may explain why its term goes back.
    pub(super) fn note_crash(&mut self, who: &Who) {
        self.has_crashed.insert(who.server, ());
    }

    fn term_goes_back(&self, who: &Who, server: &str, before: u64, term: u64) -> Option<Violation> {
        if term >= before {
            return None;
        }
        let crash = if self.has_crashed.get(who.server).is_some() {
            ", and current_term must survive a crash"
        } else {
            ""
        };
        violation!("server {server} was in term {before} and is in {term}: a term never decreases{crash}")
    }
}
