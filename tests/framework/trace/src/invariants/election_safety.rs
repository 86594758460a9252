//! Election Safety: at most one leader can be elected in a given term.
//!
//! From the interface (a server that says that it leads a term), and from events (elections, and the votes that lead to them).

use super::{
    Violation,
    event::{State, Who},
    persisted::Saved,
    tables::Table,
    violation,
};
use crate::What;

const RULE: &str = "Election Safety (Figure 3, §5.2)";

#[derive(Default)]
pub(super) struct ElectionSafety {
    /// By group and term: who has led it first.
    leaders: Table<(usize, u64), (usize, String)>,
    /// By server and term: whom it has voted for.
    votes: Table<(usize, u64), u64>,
}

impl ElectionSafety {
    /// `server` leads `term`.
    pub(super) fn leader(&mut self, who: &Who, server: &str, term: u64) -> Option<Violation> {
        let (first, name) =
            self.leaders.entry((who.group, term)).or_insert_with(|| (who.server, server.to_owned()));
        if *first == who.server {
            return None;
        }
        violation!("servers {name} and {server} have both led term {term}")
    }

    /// The power has failed: a vote that was not on the disk has not left the server.
    pub(super) fn lost_power(&mut self, who: &Who, saved: &Saved) {
        let is_saved = |term, vote| term < saved.term || term == saved.term && Some(vote) == saved.voted_for;
        self.votes.retain(|(server, term), vote| *server != who.server || is_saved(*term, *vote));
    }

    /// A vote that is given.
    pub(super) fn vote(&mut self, state: &State<'_>) -> Option<Violation> {
        let What::Votes { candidate, candidate_term: term, vote_granted: true, .. } = state.what else {
            return None;
        };
        let first = *self.votes.entry((state.who.server, term)).or_insert(candidate);
        if first == candidate {
            return None;
        }
        let (server, candidate, first) = (state.server, state.peer(candidate), state.peer(first));
        violation!(
            "server {server} votes for {candidate} in term {term}, and has voted for {first}: one vote per term, and it \
             must survive a crash"
        )
    }
}
