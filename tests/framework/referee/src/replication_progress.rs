//! How far an entry has been replicated, which helps to explain why it is not committed.

use crate::Referee;

/// What a leader's messages show about an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicationProgress {
    /// Whether the leader has sent the entry, or a request whose previous entry is this entry or a
    /// later one.
    pub is_sent: bool,
    /// The entry's term, if it is known.
    pub term: Option<u64>,
    /// For each server, whether it can have accepted the entry, judging by the replies that the
    /// leader has received. The leader's own element is true.
    pub accepted: Vec<bool>,
}

/// A leader's request and the reply of a follower in the same term. Indexes are numbered as in the
/// messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendEntriesExchange {
    /// The receiver.
    pub follower: usize,
    /// The term of both servers.
    pub term: u64,
    /// The index of the entry that precedes the request's new entries.
    pub prev: i64,
    /// The last entry that the request carries or confirms.
    pub last: i64,
    /// Whether the follower accepted the request. If not, the logs differ at `prev`.
    pub is_accepted: bool,
}

impl Referee {
    /// Describes this call, if it is an AppendEntries request (including a heartbeat) with a
    /// readable reply.
    pub fn append_entries_exchange(&self, call: u64) -> Option<AppendEntriesExchange> {
        let call = self.calls.get(&call)?;
        let (append, reply) = (call.append_entries_fields()?, call.reply?);
        let term = reply.term.filter(|term| *term == append.term)?;
        let is_accepted = reply.success.or(reply.is_free_of_conflict.then_some(true))?;
        Some(AppendEntriesExchange {
            follower: call.to,
            term,
            prev: append.prev?.index,
            last: append.last_index()?,
            is_accepted,
        })
    }

    /// Returns whether messages show which entries are committed. They do if commit indexes and
    /// entry indexes are comparable, or if no leader has sent anything yet.
    pub fn can_infer_commits(&self) -> bool {
        let indices = &self.group.indices;
        let is_comparable = indices.commit_and_entries_use_same_numbering()
            && !self.group.has_entries_without_commands;
        is_comparable || self.group.servers.iter().all(|server| server.leads.is_none())
    }

    /// Returns the last entry that a server has certainly committed since it started. The index is
    /// the service's, which starts at 1.
    pub fn last_committed_index(&self, server: usize) -> Option<u64> {
        let before_first = self
            .group
            .to_log_index(0)
            .filter(|_| self.group.indices.commit_and_entries_use_same_numbering())?;
        let committed = self.group.servers[server].applied.commit_index()?;
        u64::try_from(committed - before_first).ok()
    }

    /// Returns how far this leader has replicated the entry that services know as `index`. Returns
    /// `None` if no message shows how entries are numbered.
    pub fn replication_progress(&self, leader: usize, index: u64) -> Option<ReplicationProgress> {
        let entry = self.group.to_log_index(index)?;
        let server = &self.group.servers[leader];
        let has = |(other, last): (usize, &i64)| other == leader || *last >= entry;
        Some(ReplicationProgress {
            is_sent: server.sent.is_some_and(|last| last >= entry),
            term: server.log.term(entry),
            accepted: server.campaign.matched.iter().enumerate().map(has).collect(),
        })
    }
}
