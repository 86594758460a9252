//! A snapshot covers only committed entries, and an older snapshot never replaces a newer one, even
//! after a crash.
//!
//! This is checked from events. The harness of Lab 2 checks a snapshot's contents for any solution,
//! because its own services create the snapshots.

use super::{
    Violation,
    event::{NumericServerId, ReportedState},
    tables::PerServer,
    violation,
};
use crate::EventKind;

const RULE: &str = "A snapshot covers what is committed, and never goes back (§7)";

#[derive(Default)]
pub(super) struct SnapshotCheck {
    /// The last index in the newest snapshot of each server.
    newest: PerServer<u64>,
}

impl SnapshotCheck {
    pub(super) fn observe(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        let (EventKind::TakesSnapshot { index } | EventKind::InstallsSnapshot { index }) =
            state.what
        else {
            return None;
        };
        let ReportedState { server, commit, .. } = *state;
        let before = self.newest_snapshot_index(&state.who).max(index);
        self.newest.insert(state.who.server, before);
        if index > commit {
            return violation!(
                "server {server} has a snapshot up to index {index}, but has committed only up to index {commit}"
            );
        }
        if index < before {
            return violation!(
                "server {server} had a snapshot up to index {before}, but has replaced it with an older snapshot up to index {index}"
            );
        }
        None
    }

    /// Records a power failure during a disk write. The server may then restart from its previous
    /// snapshot, which is allowed because that snapshot and the log after it contain the same
    /// state.
    pub(super) fn record_power_failure(&mut self, who: &NumericServerId) {
        self.newest.remove(who.server);
    }

    fn newest_snapshot_index(&self, who: &NumericServerId) -> u64 {
        self.newest.get(who.server).copied().unwrap_or(0)
    }
}
