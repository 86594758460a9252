//! How far an entry has come: for the question why it is not committed.

use crate::Referee;

/// What a leader's messages show of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spread {
    /// Whether the leader has sent it, or confirmed it with an entry behind it.
    pub is_sent: bool,
    /// Its term, if that is known.
    pub term: Option<u64>,
    /// By the number of the server: whether it can have accepted the entry, as far as the leader has heard. The leader has it.
    pub accepted: Vec<bool>,
}

/// A leader's request, and what a follower of the same term has answered. Indices are those of the messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replication {
    /// The receiver.
    pub follower: usize,
    /// The term of both.
    pub term: u64,
    /// The entry before the new ones.
    pub prev: i64,
    /// The last entry that it brings or confirms.
    pub last: i64,
    /// If not, the logs differ at `prev`.
    pub is_accepted: bool,
}

impl Referee {
    /// The request of this number, if it brings entries or is a heartbeat, and its answer can be read.
    pub fn replication(&self, call: u64) -> Option<Replication> {
        let call = self.calls.get(&call)?;
        let (append, reply) = (call.append()?, call.reply?);
        let term = reply.term.filter(|term| *term == append.term)?;
        let is_accepted = reply.success.or(reply.is_free_of_conflict.then_some(true))?;
        Some(Replication {
            follower: call.to,
            term,
            prev: append.prev?.index,
            last: append.last()?,
            is_accepted,
        })
    }

    /// Whether messages show which entries are committed: leaders count both alike, or none has sent anything yet.
    pub fn shows_commits(&self) -> bool {
        let indices = &self.group.indices;
        let is_comparable = indices.of_commits_agree() && !self.group.has_entries_without_commands;
        is_comparable || self.group.servers.iter().all(|server| server.leads.is_none())
    }

    /// The last entry that a server has certainly committed since it has started, as services count: the first one ever is 1.
    pub fn committed(&self, server: usize) -> Option<u64> {
        let before_first = self.group.log_index(0).filter(|_| self.group.indices.of_commits_agree())?;
        let committed = self.group.servers[server].applied.committed()?;
        u64::try_from(committed - before_first).ok()
    }

    /// How far the entry at `index`, as services count, has come from this leader. `None`: no message shows how entries are counted.
    pub fn spread(&self, leader: usize, index: u64) -> Option<Spread> {
        let entry = self.group.log_index(index)?;
        let server = &self.group.servers[leader];
        let has = |(other, last): (usize, &i64)| other == leader || *last >= entry;
        Some(Spread {
            is_sent: server.sent.is_some_and(|last| last >= entry),
            term: server.log.term(entry),
            accepted: server.campaign.matched.iter().enumerate().map(has).collect(),
        })
    }
}
