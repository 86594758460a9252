//! Checks the *InstallSnapshot RPC* (Figure 13): which part of the log survives a snapshot.

use std::time::Duration;

use crate::{
    Call, Rule, Violation, group::Group, messages::LogPosition, request_vote::entry,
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
            if server.log.last().is_some_and(|known| known.index > index) {
                group.obeyed.note(Rule::KeepBehindSnapshot);
            }
        }
        _ => {
            server.conflicting_snapshot = last;
            server.log.forget();
        }
    }
}

/// Checks a snapshot that the leader of `term` sends. The term that the request gives for the
/// snapshot's `last` entry must be the term of that entry in the leader's log.
pub(crate) fn check_sent(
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
    let (name, last) = (group.name(leader).to_owned(), entry(last));
    let why = || {
        format!(
            "server {name} sends a snapshot up to {last}, but that entry has term {known}: an entry keeps its term when it is in a snapshot"
        )
    };
    group.suspicions.note(leader, at, Rule::EntryBefore, why);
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
        return group.obeyed.note(Rule::DiscardLog);
    }
    let (name, snapshot, last) = (group.name(candidate).to_owned(), entry(snapshot), entry(last));
    let why = || {
        format!(
            "server {name} has received a snapshot up to {snapshot}, but its log still ends with {last}: a log that conflicts with a snapshot is discarded"
        )
    };
    group.suspicions.note(candidate, at, Rule::DiscardLog, why);
}

/// Checks a snapshot up to `index` that a server has delivered to its service. Indexes start at 1.
pub(crate) fn check_applied(
    group: &mut Group,
    number: usize,
    index: u64,
    at: Duration,
) -> Option<Violation> {
    let last = group.log_index(index)?;
    let server = &mut group.servers[number];
    let before = server.applied.last();
    server.applied.applies(last, at);
    // A snapshot that ends exactly at the applied index changes nothing, so only an older snapshot
    // is a violation.
    if last < before {
        let name = &server.name;
        let why = format!(
            "server {name} has applied up to {before}, and then delivers an older snapshot up to {last}"
        );
        return Some(Violation::new(Rule::Ahead, why));
    }
    group.obeyed.note(Rule::Ahead);
    from_old_leader(group, number, last).filter(|_| last > before)
}

/// Returns a violation if the snapshot up to `last` that server `number` has delivered to its
/// service can only have come from the leader of an older term.
fn from_old_leader(group: &Group, number: usize, last: i64) -> Option<Violation> {
    let server = &group.servers[number];
    let request =
        server.stale.filter(|request| request.rule == Rule::OldSnapshot && request.last == last)?;
    // In these cases the snapshot may also have come from a valid leader, or this server may have
    // taken the snapshot itself.
    if last <= server.commit_max || server.campaign.leads || !group.indices.commit_indices_agree() {
        return None;
    }
    let why = format!(
        "server {} installs {}, although it was in term {} already",
        server.name,
        request.describe(group),
        server.term.term
    );
    Some(Violation::new(Rule::OldSnapshot, why).or(server.may_have_lost(server.term, None)))
}
