//! A server's role in elections and the outcome of its requests for votes, which help to explain
//! why it is not the leader.

use std::time::Duration;

use crate::{
    Call, Referee, Rule, messages::Request, request_vote, server::Server, timers::TimerReset,
};

/// Whether a server is the leader or, if not, what it did last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerActivity {
    /// The server has crashed, or has never been started.
    Down,
    /// The server has started, but has done nothing since.
    Started {
        /// When the server started.
        at: Duration,
    },
    /// The server is the leader of `term`.
    Leads {
        /// The term.
        term: u64,
        /// When the server sent its first request as the leader of this term.
        since: Duration,
    },
    /// The server was the leader, but has since seen a higher term.
    Deposed {
        /// The term in which the server was the leader.
        term: u64,
        /// The highest term that the server has seen.
        newer: u64,
    },
    /// The server has heard from the leader of its term.
    Follows {
        /// The leader's number.
        leader: usize,
        /// When the server last heard from the leader.
        last: Duration,
    },
    /// The server has voted for another server.
    Voted {
        /// The candidate's number.
        candidate: usize,
        /// The term of the vote.
        term: u64,
        /// When the server voted.
        at: Duration,
    },
    /// The server is a candidate that has asked for votes.
    Stands,
}

/// A RequestVote request, and whether the vote was granted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoteExchange {
    /// The sender.
    pub candidate: usize,
    /// The receiver.
    pub voter: usize,
    /// The term of the election.
    pub term: u64,
    /// Whether the vote was granted, or `None` if there is no readable reply.
    pub is_granted: Option<bool>,
}

impl Referee {
    /// Returns what a server is currently doing, judging by its messages.
    pub fn server_activity(&self, server: usize) -> ServerActivity {
        let server = &self.group.servers[server];
        let newest = newest_term(server);
        match (server.leads, server.last_timer_reset) {
            (_, None) => ServerActivity::Down,
            (Some((term, since)), _) if term >= newest => ServerActivity::Leads { term, since },
            (_, Some((TimerReset::Started, at))) => ServerActivity::Started { at },
            (_, Some((TimerReset::Leader(leader), last))) => {
                ServerActivity::Follows { leader, last }
            }
            (_, Some((TimerReset::Voted, at))) => {
                let last = server.votes.iter().max_by_key(|(term, _)| **term);
                last.map_or(ServerActivity::Started { at }, |(&term, &(candidate, _))| {
                    ServerActivity::Voted { candidate, term, at }
                })
            }
            (Some((term, _)), Some((TimerReset::Itself, _))) if term >= server.campaign.term => {
                ServerActivity::Deposed { term, newer: newest }
            }
            (_, Some((TimerReset::Itself, _))) => ServerActivity::Stands,
        }
    }

    /// Returns the role and the term that a server's messages show, or `None` if they show neither.
    /// The role is `unknown` for a leader that has seen a higher term, because no message shows
    /// whether it has stepped down.
    pub fn role(&self, server: usize) -> Option<(&'static str, u64)> {
        let known = &self.group.servers[server];
        let term = known.term.term.max(known.answered_term);
        match self.server_activity(server) {
            _ if self.coverage.may_have_unrecognized_messages() => None,
            ServerActivity::Down | ServerActivity::Started { .. } => None,
            ServerActivity::Leads { term, .. } => Some(("leader", term)),
            ServerActivity::Deposed { .. } => Some(("unknown", term)),
            ServerActivity::Follows { .. } | ServerActivity::Voted { .. } => {
                Some(("follower", term))
            }
            ServerActivity::Stands if term > known.campaign.term => Some(("unknown", term)),
            ServerActivity::Stands => Some(("candidate", term)),
        }
    }

    /// Describes this call, if it is a request for a vote.
    pub fn vote_exchange(&self, call: u64) -> Option<VoteExchange> {
        let call = self.calls.get(&call)?;
        let Some(Request::Vote { term, .. }) = call.request else { return None };
        let is_granted = call.reply.and_then(|reply| reply.vote);
        Some(VoteExchange { candidate: call.from, voter: call.to, term, is_granted })
    }

    /// Returns the rule and the earlier evidence that explain why this call's vote was refused, or
    /// `None` if nothing explains it. Call this as soon as the voter has replied.
    pub fn why_refused(&self, call: u64) -> Option<(Rule, String)> {
        request_vote::why_refused(&self.group, self.calls.get(&call)?)
    }

    /// Returns whether this call's request, and its reply if there is one, are messages that the
    /// paper defines.
    pub fn is_defined_by_paper(&self, call: u64) -> bool {
        let is_known = |call: &Call| {
            !matches!(call.request, Some(Request::Question) | None)
                && call.reply.is_none_or(|reply| reply.term.is_some())
        };
        self.calls.get(&call).is_some_and(is_known)
    }
}

/// Returns the highest term that a server has demonstrably seen.
pub(crate) fn newest_term(server: &Server) -> u64 {
    let heard = server.outdated.map_or(0, |(term, _)| term);
    server.term.term.max(server.answered_term).max(heard)
}
