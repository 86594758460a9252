//! The invariants of Raft and the services. Each is a named check in its own file, and is always
//! on.
//!
//! Each check is a plain value that consumes events and reports the one that violates its
//! invariant. The simulator decides whether that fails the test or is a warning. The checks have
//! two sources:
//!
//! * **What any solution shows** through the labs' interface and in the harness: terms and roles
//!   ([`Invariants::check_reported_state`]), what appliers deliver, and what clients receive. These
//!   checks also work for code that emits no events.
//! * **What the reference solution reports** in the events of `raft`, `shardkv` and `tests`, which
//!   also make up a trace: votes, logs, commits and saves. These checks do not apply to a solution
//!   that emits no such events.
//!
//! | invariant | file | any solution | events |
//! | --- | --- | --- | --- |
//! | Election Safety (Figure 3, §5.2) | `election_safety` | yes | yes, and votes |
//! | Leader Append-Only (Figure 3, §5.3) | `leader_append_only` | | yes |
//! | Log Matching (Figure 3, §5.3) | `log_matching` | | yes |
//! | Leader Completeness (Figure 3, §5.4) | `leader_completeness` | | yes, and votes |
//! | State Machine Safety (Figure 3, §5.4.3) | `state_machine_safety` | Lab 2: what is applied | yes |
//! | No commit of an older term by counting (Figure 8, §5.4.2) | `own_term` | | yes |
//! | A majority decides (§5.2, §5.3) | `persisted` | | yes |
//! | Persisted before answered (Figure 2, §5.1) | `persisted` | something is saved at all | yes, with the storage itself |
//! | snapshots cover what is committed, and never go back (§7) | `snapshots` | Lab 2: what is in them | yes |
//! | terms and commit index never go back (Figure 2) | `monotonic` | terms | yes |
//! | Exactly once (Lab 3, §8) | `exactly_once` | yes: what clients read | |
//! | Linearizability (Lab 3, §8) | `fresh_reads` | yes: what clients read while nobody writes | |
//! | one owner per shard and configuration (Lab 4B) | `one_owner` | | yes |
//!
//! The same checks run on a recorded trace. See [`suspect`].
//!
//! This module must not depend on any lab or on where events come from. In a live run, `simulator`
//! passes them on as they arrive. For a recorded run, [`Trace`](crate::Trace) reads them. Start
//! reading at [`Invariants::observe`], then one check, such as `election_safety`.

mod election_safety;
mod event;
mod exactly_once;
mod fresh_reads;
mod leader_append_only;
mod leader_completeness;
mod log_matching;
mod monotonic;
mod one_owner;
mod own_term;
mod persisted;
mod snapshots;
mod state_machine_safety;
pub mod suspect;
mod tables;
#[cfg(test)]
mod tests;

use event::{ReportedState, ServerNames};

use crate::{EventKind, Fields, Name};
pub use monotonic::RULE as NEVER_GOES_BACK;
pub use persisted::RULE as PERSISTED_BEFORE_ANSWERED;
pub use state_machine_safety::RULE as STATE_MACHINE_SAFETY;
use tables::PerServer;

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The invariant, with the section of the paper that states it.
    pub rule: &'static str,
    /// Which servers have broken it, and how.
    pub why: String,
}

impl Violation {
    /// Returns the one-line failure message.
    pub fn message(&self) -> String {
        format!("{}: {}", self.rule, self.why)
    }
}

/// Creates a [`Violation`] of the invariant `RULE` that the calling file defines.
macro_rules! violation {
    ($($why:tt)+) => {
        Some($crate::invariants::Violation { rule: RULE, why: format!($($why)+) })
    };
}
use violation;

/// Returns whether a live run checks events of this topic. The other events are numerous and add
/// nothing about terms, votes, logs or commits. In a recorded trace, they are read anyway.
pub fn is_topic_checked_live(topic: &str) -> bool {
    !matches!(topic, "NET" | "TEST" | "APPLY" | "TIMER")
}

/// Returns how many saves a server's storage has observed.
pub type SaveCountReader = std::sync::Arc<dyn Fn() -> SaveCounts + Send + Sync>;

/// How many saves a server's storage has observed, and how many of them are durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SaveCounts {
    /// The total number of saves.
    pub saves: u64,
    /// How many of them would survive a power failure. `None` means all, because the storage is in
    /// memory.
    pub durable: Option<u64>,
    /// Whether the storage contains no Raft state, even if it has observed saves.
    pub is_empty: bool,
}

impl From<u64> for SaveCounts {
    fn from(saves: u64) -> Self {
        SaveCounts { saves, durable: None, is_empty: saves == 0 }
    }
}

/// All checks of one run, and what they have seen so far.
#[derive(Default)]
pub struct Invariants {
    names: ServerNames,
    /// The current incarnation of each server that emits events. No other server can observe what
    /// an earlier incarnation still does.
    incarnations: PerServer<u64>,
    election_safety: election_safety::ElectionSafetyCheck,
    /// A second Election Safety check, which uses only the results of `get_state` and no events.
    confirmed_leaders: election_safety::ElectionSafetyCheck,
    leader_append_only: leader_append_only::LeaderAppendOnly,
    log_matching: log_matching::LogMatchingCheck,
    committed: state_machine_safety::StateMachineSafety,
    persisted: persisted::PersistenceCheck,
    snapshots: snapshots::SnapshotCheck,
    monotonic: monotonic::MonotonicityCheck,
    exactly_once: exactly_once::ExactlyOnceCheck,
    fresh_reads: fresh_reads::StaleReadCheck,
    one_owner: one_owner::OneOwnerPerShardCheck,
}

impl Invariants {
    /// Checks one event, and returns the violation that it shows, if any.
    pub fn observe(&mut self, event: &dyn Fields) -> Option<Violation> {
        match event.text(Name::Topic)? {
            "CLIENT" => {
                let what = EventKind::from_event(event);
                let (doubled, old) =
                    (self.exactly_once.observe(&what), self.fresh_reads.observe(&what));
                return doubled.or(old);
            }
            "SHARD" => return self.one_owner.observe(&EventKind::from_event(event)),
            "CRASH" if EventKind::from_event(event) == EventKind::NewDisk => {
                self.record_disk_replacement(event.text(Name::Server)?);
            }
            "CRASH" if EventKind::from_event(event) == EventKind::Removed => {
                self.names.forget(event.text(Name::Server)?);
            }
            "CRASH" => return self.handle_crash_event(event),
            _ => {}
        }
        let state = ReportedState::from_event(&mut self.names, event)?;
        if !self.is_from_current_incarnation(&state) {
            return None;
        }
        // A server comes up before the test records its start. If it has never saved anything, that
        // is the cause of whatever else this event violates.
        (state.what == EventKind::ComesUp)
            .then(|| self.persisted.check_saved_before_restart(&state.who, state.server))
            .flatten()
            .or_else(|| self.monotonic.observe(&state))
            .or_else(|| self.election_safety.check_vote(&state))
            .or_else(|| leader_completeness::check_granted_vote(&state))
            .or_else(|| self.check_elected_leader(&state))
            .or_else(|| self.leader_append_only.observe(&state))
            .or_else(|| self.log_matching.observe(&state))
            .or_else(|| own_term::check_commit_is_of_own_term(&state))
            .or_else(|| self.persisted.observe(&state))
            .or_else(|| self.snapshots.observe(&state))
            .or_else(|| self.committed.observe(&state))
    }

    /// Checks the state that a server reports through the labs' `GetState`.
    pub fn check_reported_state(
        &mut self,
        server: &str,
        term: u64,
        is_leader: bool,
    ) -> Option<Violation> {
        let who = self.names.get_or_assign_id(server);
        self.monotonic
            .record_term(&who, server, term)
            .or_else(|| is_leader.then(|| self.election_safety.check_leader(&who, server, term))?)
    }

    /// Records that `get_state` on `server` has reported it as the leader of `term`. Returns a
    /// violation if `get_state` has reported another leader for that term. This check uses only the
    /// interface that the lab requires, and no events.
    pub fn check_confirmed_leader(&mut self, server: &str, term: u64) -> Option<Violation> {
        self.confirmed_leaders.check_leader(&self.names.get_or_assign_id(server), server, term)
    }

    /// Registers the storage that `server` uses from now on.
    pub fn register_storage(&mut self, server: &str, saves: SaveCountReader) {
        let who = self.names.get_or_assign_id(server);
        self.persisted.register_storage(&who, saves);
    }

    /// Declares that the following events come from a recorded run.
    fn mark_run_as_recorded(&mut self) {
        self.persisted.mark_run_as_recorded();
    }

    /// Checks an event in which a server is elected leader. Other events are ignored.
    fn check_elected_leader(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        let EventKind::Leads { last_log_index } = state.what else { return None };
        self.election_safety.check_leader(&state.who, state.server, state.term).or_else(|| {
            leader_completeness::check_new_leaders_log(state, last_log_index, &self.committed)
        })
    }

    /// Updates all checks for a server that crashes or restarts. Returns a violation if it restarts
    /// after taking part in a term without ever having saved anything.
    fn handle_crash_event(&mut self, event: &dyn Fields) -> Option<Violation> {
        let server = event.text(Name::Server)?;
        let who = self.names.get_or_assign_id(server);
        let said = self.monotonic.last_reported_term(&who);
        // A recorded run shows only that the server had a disk, and not what was on it. Assuming
        // that the disk was empty avoids false reports.
        let saved = self.persisted.state_on_disk(&who);
        let saved =
            saved.or_else(|| event.flag(Name::OnDisk).map(|_| persisted::SavedState::default()));
        let saved = event
            .flag(Name::OnThreads)
            .map(|_| self.persisted.record_crash_of_threaded_server(&who))
            .or(saved);
        self.monotonic.roll_back_to_durable_state(&who, saved.map(|saved| saved.term));
        if let Some(saved) = saved {
            self.election_safety.forget_unsaved_votes(&who, &saved);
            self.snapshots.record_power_failure(&who);
        }
        self.leader_append_only.record_crash(&who);
        self.committed.record_crash(&who);
        if EventKind::from_event(event) != EventKind::Crashes {
            return self.persisted.check_saved_before_restart(&who, server);
        }
        self.monotonic.record_crash(&who);
        self.incarnations.insert(who.server, 0);
        self.persisted.record_crash(&who, said);
        None
    }

    /// Records that a server's disk was replaced with an empty one. The server still must not vote
    /// again in a term in which it has voted.
    fn record_disk_replacement(&mut self, server: &str) {
        let who = self.names.get_or_assign_id(server);
        self.monotonic.roll_back_to_durable_state(&who, Some(0));
        self.persisted.record_disk_replacement(&who);
        self.snapshots.record_power_failure(&who);
    }

    /// Returns whether the event comes from the server's current incarnation. A crashed server may
    /// keep running for a while, but it is cut off from the network and storage.
    fn is_from_current_incarnation(&mut self, state: &ReportedState<'_>) -> bool {
        let Some(incarnation) = state.incarnation else { return true };
        if state.what == EventKind::ComesUp {
            self.incarnations.insert(state.who.server, incarnation);
        }
        self.incarnations.get(state.who.server).copied().unwrap_or(0) == incarnation
    }
}
