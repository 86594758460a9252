//! What is known of a group of servers.

use rustc_hash::FxHashMap;

use crate::{figure::Kept, messages::Place, server::Server, suspicions::Suspicions, timers::Candidacy};

/// All servers, and how their solution counts.
pub(crate) struct Group {
    pub(crate) servers: Vec<Server>,
    pub(crate) indices: Indices,
    /// By index, from the first entry on: term and command of the entry that a leader has sent last.
    pub(crate) commands: Vec<(u64, u64)>,
    /// Whether commands travel as they were given, once that is known.
    pub(crate) are_plain: Option<bool>,
    /// Candidacies since a leader was heard from.
    pub(crate) elections: Vec<Candidacy>,
    pub(crate) suspicions: Suspicions,
    pub(crate) kept: Kept,
    /// Services say what they have got.
    pub(crate) is_applying: bool,
    /// The first server that was seen to lead each term.
    pub(crate) leaders: FxHashMap<u64, usize>,
    /// A reply to RequestVote has been readable. Until then, votes may travel in some other way.
    pub(crate) has_readable_votes: bool,
    /// A follower has rejected a heartbeat of its own term. Until then, accepting a heartbeat may
    /// mean no more than recognising the leader, and says nothing about the log.
    pub(crate) checks_heartbeats: bool,
    /// A leader has sent an entry whose command is empty.
    pub(crate) has_entries_without_commands: bool,
}

/// Which index means that nothing is there yet: some say 0, and some -1, and not everywhere the same.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Indices {
    /// In requests for votes.
    vote: Option<i64>,
    /// In the leader's requests: the entry before the new ones.
    append: Option<i64>,
    /// In the same: what is committed.
    commit: Option<i64>,
}

impl Indices {
    /// A candidate's log ends there.
    pub(crate) fn ends(&mut self, last: Option<Place>) {
        if let Some(Place { term: 0, index }) = last {
            self.vote.get_or_insert(index);
        }
    }

    /// New entries follow this one. The first request of all comes before anything can be committed.
    pub(crate) fn follow(&mut self, prev: Option<Place>, commit: Option<i64>) {
        if self.commit.is_none() {
            self.commit = commit;
        }
        if let Some(Place { term: 0, index }) = prev {
            self.append.get_or_insert(index);
        }
    }

    /// The index before the first entry, in the leader's requests.
    pub(crate) fn before_first(&self) -> Option<i64> {
        self.append
    }

    /// Whether requests for votes count like the leader's.
    pub(crate) fn of_votes_agree(&self) -> bool {
        self.append.is_some() && self.append == self.vote
    }

    /// Whether commit indices count like those of entries.
    pub(crate) fn of_commits_agree(&self) -> bool {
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
            indices: Indices::default(),
            commands: Vec::new(),
            are_plain: None,
            elections: Vec::new(),
            suspicions: Suspicions::default(),
            kept: Kept::default(),
            is_applying: false,
            leaders: FxHashMap::default(),
            has_readable_votes: false,
            checks_heartbeats: false,
            has_entries_without_commands: false,
        }
    }

    /// A server has crashed, and nothing of it is left if it has stored nothing.
    pub(crate) fn crashed(&mut self, server: usize, is_stored: bool) {
        self.servers[server].crashed(is_stored);
        if !is_stored {
            self.commands.clear();
        }
    }

    /// Converts an index that a service has seen (the first is 1) to the index that messages use.
    /// Returns `None` if the relation between the two is unknown.
    pub(crate) fn log_index(&self, index: u64) -> Option<i64> {
        self.indices
            .before_first()
            .filter(|_| !self.has_entries_without_commands)?
            .checked_add_unsigned(index)
    }

    /// More than half of the servers.
    pub(crate) fn majority(&self) -> usize {
        self.servers.len() / 2 + 1
    }

    /// What a server is called.
    pub(crate) fn name(&self, server: usize) -> &str {
        &self.servers[server].name
    }
}
