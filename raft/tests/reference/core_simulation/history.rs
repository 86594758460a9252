//! Records the history of a run, and checks the properties of Figure 3 against it.

use std::collections::BTreeMap;

use raft::{Index, ServerId, Term, log::Entry, log::Log, state::Core};

use super::server::{COMMAND_BYTES, Server};

/// The leaders and commits so far, which no server may contradict.
#[derive(Debug, Default)]
pub(crate) struct History {
    /// The leader of each term, and how many times that server had started when it was elected.
    leaders: BTreeMap<Term, (ServerId, u32)>,
    /// Every committed entry from index 1 on, with the term in which it was committed.
    committed: Vec<(Entry, Term)>,
    /// The concatenated commands of all committed entries.
    commands: Vec<u8>,
    /// For each server, how many times it has started, and its highest commit index since that
    /// start.
    seen: Vec<(u32, Index)>,
    pub(crate) count: EventCounts,
}

/// Counts events, so that a test can verify that its simulation did something.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct EventCounts {
    pub(crate) elections: usize,
    pub(crate) commits: usize,
    pub(crate) installs: usize,
    pub(crate) crashes: usize,
}

impl EventCounts {
    pub(crate) fn add(&mut self, other: EventCounts) {
        self.elections += other.elections;
        self.commits += other.commits;
        self.installs += other.installs;
        self.crashes += other.crashes;
    }
}

impl History {
    pub(crate) fn new(servers: usize) -> Self {
        History { seen: vec![(0, 0); servers], ..History::default() }
    }

    /// Checks all safety properties after an event on server `me`, and records any new leader or
    /// committed entries.
    pub(crate) fn check_safety_properties(&mut self, servers: &[Server], me: ServerId) {
        let server = &servers[me];
        let Some((core, status)) = server.core_and_status_if_running() else { return };
        let mut news = false;
        if status.role == "leader" {
            news |= self.check_election_safety(status.term, (me, server.incarnation));
        }
        news |= self.record_committed(core, me, server.incarnation);
        self.check_state_machine_safety(&server.state);
        for other in servers.iter().filter_map(|other| other.core.as_ref()) {
            check_log_matching(core.log(), other.log());
        }
        if news {
            let leaders = servers
                .iter()
                .filter_map(Server::core_and_status_if_running)
                .filter(|(_, status)| status.role == "leader");
            leaders
                .for_each(|(core, status)| self.check_leader_completeness(core.log(), status.term));
        }
    }

    /// §5.2: at most one leader can be elected in a given term. Returns true if this leader is new.
    fn check_election_safety(&mut self, term: Term, leader: (ServerId, u32)) -> bool {
        let is_new = !self.leaders.contains_key(&term);
        let first = *self.leaders.entry(term).or_insert(leader);
        assert_eq!(first, leader, "Election Safety: two leaders in term {term}");
        self.count.elections += usize::from(is_new);
        is_new
    }

    /// Checks that the commits of `me` agree with earlier ones, and records them. Returns true if
    /// any were new.
    fn record_committed(&mut self, core: &Core, me: ServerId, incarnation: u32) -> bool {
        let status = core.status();
        let (seen_in, seen) = self.seen[me];
        assert!(
            seen_in != incarnation || status.commit_index >= seen,
            "the commit index has decreased without a restart"
        );
        self.seen[me] = (incarnation, status.commit_index);
        let known = self.committed.len() as Index;
        for index in status.first_index..=status.commit_index.min(known) {
            let entry = core.log().entry(index).expect("a committed entry in the log");
            assert_eq!(
                entry,
                &self.committed[index as usize - 1].0,
                "State Machine Safety is violated at index {index}"
            );
        }
        for index in known + 1..=status.commit_index {
            let entry = core
                .log()
                .entry(index)
                .expect("a newly committed entry cannot be in a snapshot yet");
            self.commands.extend_from_slice(&entry.command);
            self.committed.push((entry.clone(), status.term));
            self.count.commits += 1;
        }
        status.commit_index > known
    }

    /// §5.4.3: no two servers apply different commands for the same index.
    fn check_state_machine_safety(&self, state: &[u8]) {
        assert!(
            self.commands.starts_with(state),
            "State Machine Safety: the {} applied commands differ from the committed ones",
            state.len() / COMMAND_BYTES
        );
    }

    /// §5.4: an entry that was committed in a term is in the logs of the leaders of all higher
    /// terms.
    fn check_leader_completeness(&self, log: &Log, term: Term) {
        for (index, (entry, _)) in
            (1..).zip(&self.committed).filter(|(_, (_, committed_in))| *committed_in < term)
        {
            let holds_it = index <= log.last_included_index() || log.entry(index) == Some(entry);
            assert!(holds_it, "Leader Completeness: the leader of term {term} lacks entry {index}");
        }
    }
}

/// §5.3: if two logs contain an entry with the same index and term, they are identical up to that
/// index.
fn check_log_matching(one: &Log, other: &Log) {
    let first = one.last_included_index().max(other.last_included_index()) + 1;
    let last = one.last_index().min(other.last_index());
    let Some(meeting) = (first..=last).rev().find(|&index| one.term(index) == other.term(index))
    else {
        return;
    };
    for index in first..=meeting {
        assert_eq!(
            one.entry(index),
            other.entry(index),
            "Log Matching: the logs have the same term at {meeting}, but differ at {index}"
        );
    }
}
