//! The referee's knowledge of a group of servers.

use rustc_hash::FxHashMap;

use crate::{
    figure::ObeyedCounts, messages::LogPosition, server::Server, suspicions::Suspicions,
    timers::Candidacy,
};

/// All servers of a group, and the conventions that their solution uses.
pub(crate) struct Group {
    pub(crate) servers: Vec<Server>,
    pub(crate) indices: IndexConvention,
    /// The term and command hash that a leader most recently sent for each index, starting with the
    /// first entry.
    pub(crate) commands: Vec<(u64, u64)>,
    /// Whether log entries carry commands exactly as they were submitted, and not wrapped in a type
    /// of the solution. `None` until the first applied command has been compared.
    pub(crate) are_plain: Option<bool>,
    /// The elections that servers have started since a leader last sent a request or was heard by a
    /// follower.
    pub(crate) elections: Vec<Candidacy>,
    pub(crate) suspicions: Suspicions,
    pub(crate) obeyed: ObeyedCounts,
    /// Whether services report the entries that they receive.
    pub(crate) is_applying: bool,
    /// The first server that was seen to lead each term.
    pub(crate) leaders: FxHashMap<u64, usize>,
    /// Whether any reply to RequestVote has been readable. Until one is, the solution may be
    /// sending its votes in some other way.
    pub(crate) has_readable_votes: bool,
    /// Whether any follower has rejected a heartbeat from the leader of its term, which shows that
    /// this solution compares logs on heartbeats. Until then, an accepted heartbeat may only mean
    /// that the follower recognises the leader, and proves nothing about the follower's log.
    pub(crate) checks_heartbeats: bool,
    /// Whether a leader has sent an entry whose command is empty.
    pub(crate) has_entries_without_commands: bool,
}

/// The index that stands for "no entry yet". Solutions use 0 or -1, and not necessarily the same
/// value in every field.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IndexConvention {
    /// The "no entry yet" value of RequestVote's last log index.
    vote: Option<i64>,
    /// The "no entry yet" value of AppendEntries' previous log index.
    append: Option<i64>,
    /// The "no entry yet" value of AppendEntries' commit index.
    commit: Option<i64>,
}

impl IndexConvention {
    /// Infers RequestVote's "no entry yet" value from a candidate whose log is empty.
    pub(crate) fn infer_from_request_vote(&mut self, last: Option<LogPosition>) {
        if let Some(LogPosition { term: 0, index }) = last {
            self.vote.get_or_insert(index);
        }
    }

    /// Infers the "no entry yet" values from an AppendEntries request. The first request of a run
    /// is sent before anything can be committed, so its commit index is that value.
    pub(crate) fn infer_from_append_entries(
        &mut self,
        prev: Option<LogPosition>,
        commit: Option<i64>,
    ) {
        if self.commit.is_none() {
            self.commit = commit;
        }
        if let Some(LogPosition { term: 0, index }) = prev {
            self.append.get_or_insert(index);
        }
    }

    /// Returns the index before the first entry, as AppendEntries uses it.
    pub(crate) fn index_before_first_entry(&self) -> Option<i64> {
        self.append
    }

    /// Returns whether RequestVote and AppendEntries number entries in the same way.
    pub(crate) fn both_rpcs_use_same_index_numbering(&self) -> bool {
        self.append.is_some() && self.append == self.vote
    }

    /// Returns whether commit indexes and entry indexes are numbered in the same way.
    pub(crate) fn commit_and_entries_use_same_numbering(&self) -> bool {
        self.append.is_some() && self.append == self.commit
    }
}

impl Group {
    pub(crate) fn new(names: impl IntoIterator<Item = String>) -> Self {
        let names: Vec<String> = names.into_iter().collect();
        let count = names.len();
        let servers = names.into_iter().map(|name| Server::new(name, count)).collect();
        Group {
            servers,
            indices: IndexConvention::default(),
            commands: Vec::new(),
            are_plain: None,
            elections: Vec::new(),
            suspicions: Suspicions::default(),
            obeyed: ObeyedCounts::default(),
            is_applying: false,
            leaders: FxHashMap::default(),
            has_readable_votes: false,
            checks_heartbeats: false,
            has_entries_without_commands: false,
        }
    }

    /// Records a server's crash. If `is_stored` is false, the server has saved nothing and loses
    /// all its state.
    pub(crate) fn record_crash(&mut self, server: usize, is_stored: bool) {
        self.servers[server].record_crash(is_stored);
        if !is_stored {
            self.commands.clear();
        }
    }

    /// Converts an index that a service has seen (the first is 1) to the index that messages use.
    /// Returns `None` if the relation between the two is unknown.
    pub(crate) fn to_log_index(&self, index: u64) -> Option<i64> {
        self.indices
            .index_before_first_entry()
            .filter(|_| !self.has_entries_without_commands)?
            .checked_add_unsigned(index)
    }

    /// Returns the smallest number of servers that is more than half.
    pub(crate) fn majority(&self) -> usize {
        self.servers.len() / 2 + 1
    }

    /// Returns a server's name.
    pub(crate) fn name(&self, server: usize) -> &str {
        &self.servers[server].name
    }
}
