//! What a server is doing about the leadership, and what has become of its requests for votes: the answer to why it does not lead.

use std::time::Duration;

use crate::{Call, Referee, Rule, messages::Request, request_vote, server::Server, timers::Reason};

/// Whether a server leads, or else what it has done last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It has crashed, or has never been started.
    Down,
    /// It has started, and nothing else.
    Started {
        /// When.
        at: Duration,
    },
    /// It leads this term.
    Leads {
        /// The term.
        term: u64,
        /// When it has first sent something as the leader.
        since: Duration,
    },
    /// It has led this term, and knows of a higher one.
    Deposed {
        /// The term that it has led.
        term: u64,
        /// The highest one that it knows of.
        newer: u64,
    },
    /// It has heard from the leader of its term.
    Follows {
        /// The leader's number.
        leader: usize,
        /// When it has heard from it last.
        last: Duration,
    },
    /// It has given its vote to another one.
    Voted {
        /// That one's number.
        candidate: usize,
        /// In which term.
        term: u64,
        /// When.
        at: Duration,
    },
    /// It has asked for votes.
    Stands,
}

/// A request for a vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ballot {
    /// The sender.
    pub candidate: usize,
    /// The receiver.
    pub voter: usize,
    /// For which term.
    pub term: u64,
    /// What the voter has said, if it has, and that can be read.
    pub is_granted: Option<bool>,
}

impl Referee {
    /// What a server is doing now, by its messages.
    pub fn standing(&self, server: usize) -> Standing {
        let server = &self.group.servers[server];
        let newest = newest_term(server);
        match (server.leads, server.put_off) {
            (_, None) => Standing::Down,
            (Some((term, since)), _) if term >= newest => Standing::Leads { term, since },
            (_, Some((Reason::Started, at))) => Standing::Started { at },
            (_, Some((Reason::Leader(leader), last))) => Standing::Follows { leader, last },
            (_, Some((Reason::Voted, at))) => {
                let last = server.votes.iter().max_by_key(|(term, _)| **term);
                last.map_or(Standing::Started { at }, |(&term, &(candidate, _))| Standing::Voted {
                    candidate,
                    term,
                    at,
                })
            }
            (Some((term, _)), Some((Reason::Itself, _))) if term >= server.campaign.term => {
                Standing::Deposed { term, newer: newest }
            }
            (_, Some((Reason::Itself, _))) => Standing::Stands,
        }
    }

    /// Returns the role and the term that a server's messages show, or `None` if they show neither.
    /// The role is `unknown` for a leader that has seen a higher term: no message shows its reaction.
    pub fn role(&self, server: usize) -> Option<(&'static str, u64)> {
        let known = &self.group.servers[server];
        let term = known.term.term.max(known.answered_term);
        match self.standing(server) {
            _ if self.understood.is_lacking() => None,
            Standing::Down | Standing::Started { .. } => None,
            Standing::Leads { term, .. } => Some(("leader", term)),
            Standing::Deposed { .. } => Some(("unknown", term)),
            Standing::Follows { .. } | Standing::Voted { .. } => Some(("follower", term)),
            Standing::Stands if term > known.campaign.term => Some(("unknown", term)),
            Standing::Stands => Some(("candidate", term)),
        }
    }

    /// The request of this number, if it asks for a vote.
    pub fn ballot(&self, call: u64) -> Option<Ballot> {
        let call = self.calls.get(&call)?;
        let Some(Request::Vote { term, .. }) = call.request else { return None };
        let is_granted = call.reply.and_then(|reply| reply.vote);
        Some(Ballot { candidate: call.from, voter: call.to, term, is_granted })
    }

    /// Why the vote of this request was refused: what the voter had shown before, and the rule. To be asked as soon as it has answered; `None`: nothing shows it.
    pub fn why_refused(&self, call: u64) -> Option<(Rule, String)> {
        request_vote::why_refused(&self.group, self.calls.get(&call)?)
    }

    /// Whether this request is one that the paper knows, and so is its reply, if there is one.
    pub fn is_known(&self, call: u64) -> bool {
        let is_known = |call: &Call| {
            !matches!(call.request, Some(Request::Question) | None)
                && call.reply.is_none_or(|reply| reply.term.is_some())
        };
        self.calls.get(&call).is_some_and(is_known)
    }
}

/// The highest term that a server has shown to know of.
fn newest_term(server: &Server) -> u64 {
    let heard = server.outdated.map_or(0, |(term, _)| term);
    server.term.term.max(server.answered_term).max(heard)
}
