//! Persisted before answered: the term, vote and log are on stable storage before a server answers
//! an RPC. This file also checks that every election and commit has the support of more than half
//! of the servers.
//!
//! This is checked from events and confirmed by the storage itself: an announced save counts only
//! once the storage has observed it. The majority that elects a leader or stores a committed entry
//! must be a majority according to the saved state. If it is not even a majority according to the
//! servers' own reports, the violation has nothing to do with persistence.
//!
//! One check also works for a solution that announces no saves: a server that has taken part in a
//! term can restart only if it has saved something before its crash. State that survives a crash by
//! any means other than storage would not survive a real crash.

use std::collections::VecDeque;

use super::{
    SaveCountReader, Violation,
    event::{NumericServerId, ReportedState},
    tables::PerServer,
    violation,
};
use crate::EventKind;

/// The name under which violations of this invariant are reported.
pub const RULE: &str = "Persisted before answered (Figure 2, §5.1)";
const MAJORITY_RULE: &str = "A majority decides (§5.2, §5.3)";

/// The Raft state that one save contains.
#[derive(Clone, Copy, Default)]
pub(super) struct SavedState {
    pub(super) term: u64,
    pub(super) voted_for: Option<u64>,
    last_index: u64,
}

/// What is known about one server's storage.
struct ObservedStorage {
    group: usize,
    saves: SaveCountReader,
    /// The saves that the server has announced in events, but that are not yet known to be durable.
    /// Each comes with the number of saves that the storage had observed when it was announced.
    announced: VecDeque<(u64, SavedState)>,
    durable: SavedState,
    /// The durable state of a disk that has since been replaced. It still counts towards a
    /// majority, because an election or a commit that relied on it was valid.
    replaced: Option<SavedState>,
    /// The saves that were in progress when the power failed, which may have reached the disk.
    left: Vec<SavedState>,
    /// Whether the server crashed while it ran on real threads, where the exact moment of a crash
    /// is not known. Its stored state is then unknown until it restarts.
    is_unknown: bool,
    /// The term in which the server crashed most recently, if it had never saved anything.
    unsaved_term: Option<u64>,
    /// The server's state in memory, whether saved or not.
    held: SavedState,
}

impl ObservedStorage {
    /// Removes the announced saves that have become durable, and returns the state that would
    /// survive a crash now.
    fn update_durable_state(&mut self) -> SavedState {
        let seen = (self.saves)();
        while let Some((before, saved)) = self.announced.front().copied()
            && before < seen.durable.unwrap_or(seen.saves)
        {
            self.durable = saved;
            self.announced.pop_front();
        }
        self.durable
    }
}

#[derive(Default)]
pub(super) struct PersistenceCheck {
    storages: PerServer<ObservedStorage>,
    /// Whether the run is recorded. There is then no storage to confirm a save, so announcements
    /// are trusted.
    is_recorded: bool,
}

impl PersistenceCheck {
    /// Registers a server's storage, or a copy that replaces it.
    pub(super) fn register_storage(&mut self, who: &NumericServerId, saves: SaveCountReader) {
        match self.storages.get_mut(who.server) {
            Some(storage) => {
                // Saves that the old storage has not observed are lost.
                storage.update_durable_state();
                let seen = (storage.saves)().saves;
                let left = storage.announced.drain(..).filter(|(before, _)| *before < seen);
                storage.left.extend(left.map(|(_, saved)| saved));
                storage.saves = saves;
            }
            None => {
                let (group, announced, durable) =
                    (who.group, VecDeque::new(), SavedState::default());
                let (held, left, replaced) = (durable, Vec::new(), None);
                let storage = ObservedStorage {
                    group,
                    saves,
                    announced,
                    durable,
                    replaced,
                    left,
                    is_unknown: false,
                    unsaved_term: None,
                    held,
                };
                self.storages.insert(who.server, storage);
            }
        }
    }

    /// Records that the server's disk was replaced with an empty one.
    pub(super) fn record_disk_replacement(&mut self, who: &NumericServerId) {
        if let Some(storage) = self.storages.get_mut(who.server) {
            storage.replaced = Some(storage.update_durable_state());
            storage.announced.clear();
            storage.left.clear();
            (storage.durable, storage.held) = (SavedState::default(), SavedState::default());
        }
    }

    /// Returns the state that would survive a power failure now, or `None` if the storage is in
    /// memory.
    pub(super) fn state_on_disk(&mut self, who: &NumericServerId) -> Option<SavedState> {
        let storage = self.storages.get_mut(who.server)?;
        (storage.saves)().durable?;
        Some(storage.update_durable_state())
    }

    /// Records the crash of a server that runs on another thread. It may be between an event and
    /// its save, and may save more before it loses its storage. Returns the state that is certainly
    /// stored.
    pub(super) fn record_crash_of_threaded_server(&mut self, who: &NumericServerId) -> SavedState {
        let Some(storage) = self.storages.get_mut(who.server) else { return SavedState::default() };
        storage.is_unknown = true;
        storage.update_durable_state()
    }

    /// Switches to checking a recorded run. There is no real storage then, so every announced save
    /// is trusted.
    pub(super) fn mark_run_as_recorded(&mut self) {
        self.is_recorded = true;
    }

    pub(super) fn observe(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        if let Some(storage) = self.storages.get_mut(state.who.server) {
            let ReportedState { term, voted_for, .. } = *state;
            storage.held = SavedState { term, voted_for, last_index: state.last_index() };
            if state.topic == "PERSIST" {
                // Remove the saves that have become durable from `announced`, so that it stays
                // short.
                storage.update_durable_state();
                storage.announced.push_back(((storage.saves)().saves, storage.held));
            }
        }
        match state.what {
            // In a recorded run, a crash may have come between the announcement and the save.
            EventKind::ComesUp if !self.is_recorded => self.check_restart(state),
            EventKind::Leads { .. } => self.check_votes_are_saved(state),
            EventKind::Commits { index, .. } => self.check_committed_entry_is_saved(state, index),
            _ => None,
        }
    }

    /// Records that a server has crashed in `term`. A server that never restarts needs no storage,
    /// so the crash itself violates nothing.
    pub(super) fn record_crash(&mut self, who: &NumericServerId, term: u64) {
        if let Some(storage) = self.storages.get_mut(who.server) {
            storage.unsaved_term = (term > 0 && (storage.saves)().saves == 0).then_some(term);
        }
    }

    /// Checks that a server that restarts had saved something before its crash.
    pub(super) fn check_saved_before_restart(
        &self,
        who: &NumericServerId,
        server: &str,
    ) -> Option<Violation> {
        let term = self.storages.get(who.server)?.unsaved_term?;
        violation!("server {server} restarts after term {term}, but has never saved anything")
    }

    /// Checks that a server starts with the state that its last incarnation saved.
    fn check_restart(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        let storage = self.storages.get_mut(state.who.server)?;
        let (saved, left) = (storage.update_durable_state(), std::mem::take(&mut storage.left));
        let ReportedState { server, term, voted_for, .. } = *state;
        let last = state.log_tail().last().map(|(index, _)| index);
        let is_it = |saved: &SavedState| {
            (term, voted_for, last.unwrap_or(saved.last_index))
                == (saved.term, saved.voted_for, saved.last_index)
        };
        if std::mem::take(&mut storage.is_unknown) {
            storage.durable = storage.held;
            return None;
        }
        if let Some(kept) = left.into_iter().find(is_it) {
            storage.durable = kept;
            return None;
        }
        // Nothing is known about a server that never announces a save.
        if saved.term == 0 || is_it(&saved) {
            return None;
        }
        let last = last.unwrap_or(saved.last_index);
        let vote =
            |vote: Option<u64>| vote.map_or("nobody".to_owned(), |server| server.to_string());
        let (voted_for, saved_vote) = (vote(voted_for), vote(saved.voted_for));
        violation!(
            "server {server} comes up in term {term} with a vote for {voted_for} and a log up to \
             index {last}, but before its crash it had saved term {}, a vote for {saved_vote} and \
             a log up to index {}",
            saved.term,
            saved.last_index
        )
    }

    /// Checks that a majority has saved its vote for a server that has just been elected.
    fn check_votes_are_saved(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        let (server, term) = (state.server, state.term);
        let support = self.count_supporting_servers(&state.who, |saved| {
            saved.term > term || (saved.term == term && saved.voted_for == Some(state.who.place))
        })?;
        let SupportCounts { servers, held, durable, .. } = support;
        let what = format!("server {server} leads term {term} with {held} of {servers} votes");
        check_majority(
            what,
            support,
            format!("{durable} of these votes are saved in storage and would survive a crash"),
        )
    }

    /// Checks that a majority has saved the entry at `index`, which a leader has just committed.
    fn check_committed_entry_is_saved(
        &mut self,
        state: &ReportedState<'_>,
        index: u64,
    ) -> Option<Violation> {
        let server = state.server;
        let support =
            self.count_supporting_servers(&state.who, |saved| saved.last_index >= index)?;
        let SupportCounts { servers, held, durable, .. } = support;
        let what = format!(
            "server {server} commits entry {index}, which {held} of {servers} servers have"
        );
        check_majority(
            what,
            support,
            format!(
                "{durable} of these servers have saved the entry in storage, where it would survive a crash"
            ),
        )
    }

    /// Counts the group's servers whose state satisfies `holds`, including this server. Returns
    /// `None` if nothing is known about storage.
    fn count_supporting_servers(
        &mut self,
        who: &NumericServerId,
        holds: impl Fn(SavedState) -> bool,
    ) -> Option<SupportCounts> {
        let group = self.storages.iter_mut().filter(|(_, storage)| storage.group == who.group);
        let (mut support, mut has_saved) =
            (SupportCounts { servers: 0, held: 0, durable: 0, majority: 0 }, false);
        for (server, storage) in group {
            // Before Lab 2C, servers save nothing. A guided lab's placeholder makes empty saves.
            let seen = (storage.saves)();
            has_saved |= seen.saves > 0 && !seen.is_empty;
            let is_itself = server == who.server;
            support.servers += 1;
            let was_there = storage.replaced.is_some_and(&holds);
            support.held += usize::from(is_itself || was_there || holds(storage.held));
            // With in-memory storage, this server's own save takes no time, so it counts as done.
            let is_saved = is_itself && seen.durable.is_none();
            support.durable +=
                usize::from(is_saved || was_there || holds(storage.update_durable_state()));
        }
        support.majority = support.servers / 2 + 1;
        (has_saved && support.servers > 0).then_some(support)
    }
}

/// How many servers of a group have voted for a leader or hold an entry.
#[derive(Clone, Copy)]
struct SupportCounts {
    servers: usize,
    /// The count according to the servers' own reports.
    held: usize,
    /// The count according to the saved state.
    durable: usize,
    majority: usize,
}

/// Checks that the action described by `what` has a majority. `saved` describes how many servers
/// have saved it.
fn check_majority(what: String, support: SupportCounts, saved: String) -> Option<Violation> {
    let SupportCounts { held, durable, majority, .. } = support;
    if durable >= majority {
        return None;
    }
    let (rule, why) = if held < majority {
        (MAJORITY_RULE, format!("{what}, but a majority is {majority}"))
    } else {
        (RULE, format!("{what}, but only {saved}, and a majority is {majority}"))
    };
    Some(Violation { rule, why })
}
