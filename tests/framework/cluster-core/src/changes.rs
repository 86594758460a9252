//! Generates trace events for a solution that emits none, by comparing successive results of the
//! solution's `status()` method.

use raft_storage::status::Status;

/// A trace event that describes one change of a server's status. If the change concerns log
/// entries, they are those from index `from` to `index`, inclusive.
#[derive(Debug, PartialEq)]
struct StatusChange {
    topic: &'static str,
    name: &'static str,
    from: Option<u64>,
    index: Option<u64>,
}

/// Emits a trace event for each difference between two statuses of a server. `before` is `None` if
/// the server has just started.
pub(crate) fn trace_status_changes(server: &str, before: Option<&Status>, now: &Status) {
    if before == Some(now) {
        return;
    }
    let Status { role, term, commit_index: commit, last_index, last_term, .. } = *now;
    let voted_for = now.voted_for.map(|server| server as u64);
    let log = if last_index == 0 { String::new() } else { format!("{last_index}:{last_term}") };
    // Use an incarnation number that no server has, so that the invariant checks ignore these
    // events. The events are incomplete, because much may have happened between two samples.
    let life = u64::MAX;
    for StatusChange { topic, name, from, index } in status_changes(before, now) {
        let entry_term = (topic == "LOG").then_some(last_term);
        tracing::trace!(target: "tests", topic, server, life, role, term, voted_for, commit, log, from, index, entry_term, "{name}");
    }
}

/// Writes an event with a role and a term that were inferred from messages. The event has no vote,
/// commit index or log, so pages show those as unknown.
pub(crate) fn trace_inferred_role(server: &str, (role, term): (&'static str, u64)) {
    let topic = if role == "leader" { "LEADER" } else { "TERM" };
    tracing::trace!(target: "tests", topic, server, role, term, "{role}");
}

/// Writes an event for an entry that a server without `status()` has delivered.
pub(crate) fn trace_applied_entry(server: &str, index: u64) {
    tracing::trace!(target: "tests", topic = "APPLY", server, index, "applied");
}

/// Lists the differences between a server's previous and current status.
fn status_changes(before: Option<&Status>, now: &Status) -> Vec<StatusChange> {
    let was = |number: fn(&Status) -> u64| before.map_or(0, number);
    let plain = |topic, name| StatusChange { topic, name, from: None, index: None };
    let mut changes = Vec::new();
    if before.is_none_or(|before| (before.term, before.role) != (now.term, now.role)) {
        changes.push(plain(if now.role == "leader" { "LEADER" } else { "TERM" }, now.role));
    }
    if now.voted_for.is_some()
        && before.is_none_or(|before| (before.term, before.voted_for) != (now.term, now.voted_for))
    {
        changes.push(plain("VOTE", "has voted"));
    }
    let mut moved = |topic, name, number: fn(&Status) -> u64, is_replaced: bool| {
        let (old, new) = (was(number), number(now));
        if old != new || is_replaced {
            changes.push(StatusChange {
                topic,
                name,
                from: Some(new.min(old + 1)),
                index: Some(new),
            });
        }
    };
    moved("SNAP", "snapshot ends", |status| status.first_index.saturating_sub(1), false);
    moved(
        "LOG",
        "log ends",
        |status| status.last_index,
        was(|status| status.last_term) != now.last_term,
    );
    moved("COMMIT", "committed", |status| status.commit_index, false);
    moved("APPLY", "applied", |status| status.last_applied, false);
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    const FOLLOWER_STATUS: Status = Status {
        server: 0,
        role: "follower",
        term: 2,
        voted_for: Some(1),
        commit_index: 1,
        last_applied: 1,
        first_index: 1,
        last_index: 3,
        last_term: 1,
    };

    /// Each change of a status gets the right topic and range of log indexes, so that
    /// `lab logs --topic` and `--index` can find what a student's server did. The test changes each
    /// field of a status.
    #[test]
    fn each_status_change_is_traced_with_its_topic_and_index_range() {
        for (now, events) in [
            (FOLLOWER_STATUS, ""),
            (Status { role: "leader", ..FOLLOWER_STATUS }, "LEADER"),
            (Status { term: 3, ..FOLLOWER_STATUS }, "TERM, VOTE"),
            (Status { term: 3, voted_for: None, ..FOLLOWER_STATUS }, "TERM"),
            (Status { last_index: 6, ..FOLLOWER_STATUS }, "LOG 4..=6"),
            (Status { last_index: 2, ..FOLLOWER_STATUS }, "LOG 2..=2"),
            (Status { last_term: 2, ..FOLLOWER_STATUS }, "LOG 3..=3"),
            (
                Status { commit_index: 3, last_applied: 2, ..FOLLOWER_STATUS },
                "COMMIT 2..=3, APPLY 2..=2",
            ),
            (Status { first_index: 2, ..FOLLOWER_STATUS }, "SNAP 1..=1"),
        ] {
            let words = |change: &StatusChange| match change.from.zip(change.index) {
                Some((from, index)) => format!("{} {from}..={index}", change.topic),
                None => change.topic.to_owned(),
            };
            let found: Vec<String> =
                status_changes(Some(&FOLLOWER_STATUS), &now).iter().map(words).collect();
            assert_eq!(found.join(", "), events, "{now:?}");
        }
    }
}
