//! Checks the *InstallSnapshot RPC* (Figure 13): which part of the log survives a snapshot.

use std::time::Duration;

use crate::{
    Call, Rule, Violation, group::Group, messages::LogPosition, request_vote::describe_entry,
    stale::StaleRequest,
};

/// Records that a leader's snapshot up to `last` has reached a follower.
pub(crate) fn record_arrival(
    group: &mut Group,
    number: u64,
    call: &Call,
    (term, last): (u64, Option<LogPosition>),
    at: Duration,
) {
    let server = &mut group.servers[call.to];
    server.appends += 1;
    if term < server.term.term {
        let stale = |last: LogPosition| StaleRequest {
            rule: Rule::OldSnapshot,
            leader: call.from,
            term,
            last: last.index,
            at,
        };
        server.stale = last.map(stale).or(server.stale);
        return;
    }
    server.log.by = server.log.by.max(term);
    server.end_max = None;
    // Solutions differ on whether a snapshot "up to 7" includes entry 7, so allow both.
    let end = last.map_or(i64::MAX, |last| last.index + 1);
    server.confirmed.record_arrival(number, term, end, end);
    server.commit_max = server.commit_max.max(end);
    match last {
        Some(LogPosition { term, index }) if server.log.term(index) == Some(term) => {
            server.log.has_snapshot = true;
            if server.log.last_known_entry().is_some_and(|known| known.index > index) {
                group.obeyed.increment(Rule::KeepBehindSnapshot);
            }
        }
        _ => {
            server.conflicting_snapshot = last;
            server.log.forget_entries();
        }
    }
}

/// Checks a snapshot that the leader of `term` sends. The term that the request gives for the
/// snapshot's `last` entry must be the term of that entry in the leader's log.
pub(crate) fn check_sent_snapshot(
    group: &mut Group,
    leader: usize,
    term: u64,
    last: Option<LogPosition>,
    at: Duration,
) {
    let Some(last) = last else { return };
    let log = &group.servers[leader].log;
    // Some solutions send the index of the first entry after the snapshot, so the term of the
    // preceding entry is accepted too.
    let is_right = |known: &u64| *known == last.term || log.term(last.index - 1) == Some(last.term);
    let Some(known) = log.term(last.index).filter(|known| log.by == term && !is_right(known))
    else {
        return;
    };
    let (name, last) = (group.name(leader).to_owned(), describe_entry(last));
    let why = || {
        format!(
            "server {name} sends a snapshot up to {last}, but in its log that entry has term {known}. An entry must keep its term when it is in a snapshot"
        )
    };
    group.suspicions.record(leader, at, Rule::EntryBefore, why);
}

/// Checks whether a candidate whose log ends with `last` has kept entries that conflict with a
/// snapshot it received.
pub(crate) fn check_conflict_discarded(
    group: &mut Group,
    candidate: usize,
    last: LogPosition,
    at: Duration,
) {
    let Some(snapshot) = group.servers[candidate].conflicting_snapshot else { return };
    if last.term >= snapshot.term || last.index <= snapshot.index {
        return group.obeyed.increment(Rule::DiscardLog);
    }
    let (name, snapshot, last) =
        (group.name(candidate).to_owned(), describe_entry(snapshot), describe_entry(last));
    let why = || {
        format!(
            "server {name} has received a snapshot up to {snapshot}, but its log still ends with {last}. A server must discard a log that conflicts with a snapshot"
        )
    };
    group.suspicions.record(candidate, at, Rule::DiscardLog, why);
}

/// Checks a snapshot up to `index` that a server has delivered to its service. Indexes start at 1.
pub(crate) fn check_applied_snapshot(
    group: &mut Group,
    number: usize,
    index: u64,
    at: Duration,
) -> Option<Violation> {
    let last = group.to_log_index(index)?;
    let server = &mut group.servers[number];
    let before = server.applied.applied_index();
    server.applied.record_apply(last, at);
    // A snapshot that ends exactly at the applied index changes nothing, so only an older snapshot
    // is a violation.
    if last < before {
        let name = &server.name;
        let why = format!(
            "server {name} has applied up to entry {before}, and then delivers an older snapshot up to entry {last} to its service"
        );
        return Some(Violation::new(Rule::Ahead, why));
    }
    group.obeyed.increment(Rule::Ahead);
    check_snapshot_from_old_leader(group, number, last).filter(|_| last > before)
}

/// Returns a violation if the snapshot up to `last` that server `number` has delivered to its
/// service can only have come from the leader of an older term.
fn check_snapshot_from_old_leader(group: &Group, number: usize, last: i64) -> Option<Violation> {
    let server = &group.servers[number];
    let request =
        server.stale.filter(|request| request.rule == Rule::OldSnapshot && request.last == last)?;
    // In these cases the snapshot may also have come from a valid leader, or this server may have
    // taken the snapshot itself.
    if last <= server.commit_max
        || server.campaign.leads
        || !group.indices.commit_and_entries_use_same_numbering()
    {
        return None;
    }
    let why = format!(
        "server {} installs {}, although the installing server was already in term {}",
        server.name,
        request.describe(group),
        server.term.term
    );
    Some(
        Violation::new(Rule::OldSnapshot, why)
            .with_alternative_rule(server.rule_broken_if_term_was_lost(server.term, None)),
    )
}
