//! Election Safety: at most one leader can be elected in a given term.
//!
//! This is checked through the interface (a server reports that it leads a term) and from events
//! (elections and their votes).

use super::{
    Violation,
    event::{NumericServerId, ReportedState},
    persisted::SavedState,
    tables::Table,
    violation,
};
use crate::EventKind;

const RULE: &str = "Election Safety (Figure 3, §5.2)";

/// Checks that each term has at most one leader, and that each server votes for at most one
/// candidate per term.
#[derive(Default)]
pub(super) struct ElectionSafetyCheck {
    /// The first leader of each group and term.
    leaders: Table<(usize, u64), (usize, String)>,
    /// Each server's vote in each term.
    votes: Table<(usize, u64), u64>,
}

impl ElectionSafetyCheck {
    /// Records that `server` leads `term`.
    pub(super) fn check_leader(
        &mut self,
        who: &NumericServerId,
        server: &str,
        term: u64,
    ) -> Option<Violation> {
        let (first, name) = self
            .leaders
            .entry((who.group, term))
            .or_insert_with(|| (who.server, server.to_owned()));
        if *first == who.server {
            return None;
        }
        violation!("servers {name} and {server} have both led term {term}")
    }

    /// Forgets the server's votes that were not on disk when the power failed. Such a vote was
    /// never sent to the candidate, so the server may vote again.
    pub(super) fn forget_unsaved_votes(&mut self, who: &NumericServerId, saved: &SavedState) {
        let is_saved =
            |term, vote| term < saved.term || term == saved.term && Some(vote) == saved.voted_for;
        self.votes.retain(|(server, term), vote| *server != who.server || is_saved(*term, *vote));
    }

    /// Checks a granted vote.
    pub(super) fn check_vote(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        let EventKind::Votes { candidate, candidate_term: term, vote_granted: true, .. } =
            state.what
        else {
            return None;
        };
        let first = *self.votes.entry((state.who.server, term)).or_insert(candidate);
        if first == candidate {
            return None;
        }
        let (server, candidate, first) =
            (state.server, state.peer_name(candidate), state.peer_name(first));
        violation!(
            "server {server} votes for server {candidate} in term {term}, but has already voted for server {first} in that term. A server \
             has one vote per term, and that vote must survive a crash"
        )
    }
}
