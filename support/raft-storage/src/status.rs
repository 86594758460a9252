//! A summary of a server's state, for reports.

use crate::{Index, ServerId, Term};

/// A summary of one server's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The server's ID.
    pub server: ServerId,
    /// `follower`, `candidate` or `leader`.
    pub role: &'static str,
    /// The latest term that the server has seen.
    pub term: Term,
    /// The candidate for which the server has voted in that term.
    pub voted_for: Option<ServerId>,
    /// The highest index that the server knows to be committed.
    pub commit_index: Index,
    /// The highest index that the server has delivered to its service.
    pub last_applied: Index,
    /// The first index after the server's snapshot.
    pub first_index: Index,
    /// The last index of the server's log.
    pub last_index: Index,
    /// Term of the last entry.
    pub last_term: Term,
}

impl std::fmt::Display for Status {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Status {
            server,
            role,
            term,
            commit_index,
            last_applied,
            first_index,
            last_index,
            last_term,
            ..
        } = self;
        write!(f, "server {server}: {role:9} term {term}, ")?;
        match self.voted_for {
            Some(candidate) => write!(f, "voted for {candidate}, ")?,
            None => write!(f, "no vote, ")?,
        }
        match *last_index {
            0 => write!(f, "log empty, ")?,
            last if last < *first_index => {
                write!(f, "log empty after index {last} (last term {last_term}), ")?;
            }
            last => write!(f, "log {first_index}..={last} (last term {last_term}), ")?,
        }
        write!(f, "committed {commit_index}, applied {last_applied}")
    }
}
