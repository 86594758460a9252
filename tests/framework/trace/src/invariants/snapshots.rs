//! A snapshot covers what is committed, and a newer one never gives way to an older one, crash or not.
//!
//! From events. What is in a snapshot, the harness of Lab 2 compares for any solution: its services make them.

use super::{
    Violation,
    event::{State, Who},
    tables::PerServer,
    violation,
};
use crate::What;

const RULE: &str = "A snapshot covers what is committed, and never goes back (§7)";

#[derive(Default)]
pub(super) struct Snapshots {
    /// The last index in the newest snapshot of each server.
    newest: PerServer<u64>,
}

impl Snapshots {
    pub(super) fn observe(&mut self, state: &State<'_>) -> Option<Violation> {
        let (What::TakesSnapshot { index } | What::InstallsSnapshot { index }) = state.what else {
            return None;
        };
        let State { server, commit, .. } = *state;
        let before = self.newest(&state.who).max(index);
        self.newest.insert(state.who.server, before);
        if index > commit {
            return violation!(
                "server {server} has a snapshot up to index {index}, and has committed up to {commit}"
            );
        }
        if index < before {
            return violation!(
                "server {server} had a snapshot up to index {before}, and now has one up to {index}"
            );
        }
        None
    }

    /// The power has failed while a disk was at work: the snapshot before the newest one, with the log since, says the same.
    pub(super) fn lost_power(&mut self, who: &Who) {
        self.newest.remove(who.server);
    }

    fn newest(&self, who: &Who) -> u64 {
        self.newest.get(who.server).copied().unwrap_or(0)
    }
}
