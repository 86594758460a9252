//! Leader Append-Only: a leader never overwrites or deletes entries in its log; it only appends new
//! ones.
//!
//! This is checked from events, by comparing the end of a leader's log between consecutive events
//! of its term.

use super::{
    Violation,
    event::{NumericServerId, ReportedState},
    tables::PerServer,
    violation,
};

const RULE: &str = "Leader Append-Only (Figure 3, §5.3)";

/// A leader's log as it was last seen.
struct LeaderLog {
    term: u64,
    last_index: u64,
    tail: Vec<(u64, u64)>,
}

#[derive(Default)]
pub(super) struct LeaderAppendOnly {
    logs: PerServer<LeaderLog>,
    /// The buffer that held the previous end of a log. It is reused to avoid an allocation.
    spare: Vec<(u64, u64)>,
}

impl LeaderAppendOnly {
    pub(super) fn observe(&mut self, state: &ReportedState<'_>) -> Option<Violation> {
        if !state.is_leader {
            self.logs.remove(state.who.server);
            return None;
        }
        // No other event changes a log or starts a leadership.
        if !matches!(state.topic, "LOG" | "LEADER") {
            return None;
        }
        let (server, term, last_index) = (state.server, state.term, state.last_index());
        let mut tail = std::mem::take(&mut self.spare);
        tail.extend(state.log_tail());
        let before = self.logs.insert(state.who.server, LeaderLog { term, last_index, tail })?;
        let violation = check_log_only_grew(server, &before, self.logs.get(state.who.server)?);
        self.spare = before.tail;
        self.spare.clear();
        violation
    }

    pub(super) fn record_crash(&mut self, who: &NumericServerId) {
        self.logs.remove(who.server);
    }
}

/// Checks whether `server` truncated or overwrote its log while leading the same term.
fn check_log_only_grew(server: &str, before: &LeaderLog, now: &LeaderLog) -> Option<Violation> {
    let LeaderLog { term, last_index, .. } = *now;
    if before.term != term {
        return None;
    }
    if last_index < before.last_index {
        let was = before.last_index;
        return violation!(
            "server {server} removes entries from its own log while it leads term {term}: its last index drops from {was} to {last_index}"
        );
    }
    let changed =
        |(index, term): &&(u64, u64)| before.tail.iter().any(|(i, t)| i == index && t != term);
    let (index, _) = now.tail.iter().find(changed)?;
    violation!("server {server} overwrites entry {index} of its own log while it leads term {term}")
}
