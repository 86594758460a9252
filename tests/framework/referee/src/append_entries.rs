//! Checks the *AppendEntries RPC*: which requests a follower may accept.

use std::time::Duration;

use crate::{
    Call, Rule, Violation, all_servers,
    group::Group,
    messages::{Entry, LogPosition, Reply},
    request_vote::describe_entry,
    server::{StateBeforeRequest, TermObservation},
    stale::{self, StaleRequest},
};

/// The fields of an AppendEntries request.
#[derive(Clone, Copy)]
pub(crate) struct AppendEntriesFields<'a> {
    pub(crate) term: u64,
    pub(crate) prev: Option<LogPosition>,
    pub(crate) entries: Option<&'a [Entry]>,
    pub(crate) count: Option<usize>,
    pub(crate) commit: Option<i64>,
}

impl<'a> AppendEntriesFields<'a> {
    /// Returns the previous entry's position and the new entries, if both are readable.
    fn prev_and_entries(self) -> Option<(LogPosition, &'a [Entry])> {
        Some((self.prev?, self.entries?))
    }

    /// Returns the index of the last entry that the request carries or confirms.
    pub(crate) fn last_index(self) -> Option<i64> {
        Some(self.prev?.index + self.count? as i64)
    }
}

/// Records that a leader's request has reached a follower. Returns the follower's entry that
/// conflicts with the request's previous entry, if any.
pub(crate) fn record_arrival(
    group: &mut Group,
    number: u64,
    call: &Call,
    append: AppendEntriesFields<'_>,
    at: Duration,
) -> Option<LogPosition> {
    let before_first = group.indices.index_before_first_entry();
    let server = &mut group.servers[call.to];
    server.appends += 1;
    if append.term < server.term.term {
        // A request from an older term must have no effect.
        if let Some((prev, entries)) = append.prev_and_entries() {
            let last = prev.index + entries.len() as i64;
            let conflicts = server
                .log
                .first_conflict(prev, entries)
                .is_some_and(|place| place.index > prev.index);
            if conflicts || !entries.is_empty() && server.end_max.is_some_and(|end| end < last) {
                server.stale = Some(StaleRequest {
                    rule: Rule::OldLeader,
                    leader: call.from,
                    term: append.term,
                    last,
                    at,
                });
            }
        }
        return None;
    }
    server.log.by = server.log.by.max(append.term);
    let last = append.last_index().unwrap_or(i64::MAX);
    let commit = append.commit.unwrap_or(i64::MAX);
    server.confirmed.record_arrival(number, append.term, last, commit);
    server.commit_max = server.commit_max.max(server.confirmed.commit_index_max());
    if server.incarnation == 0 && server.end_max.is_none() && server.appends == 1 {
        // This is the follower's first request, so its log must still be empty.
        server.end_max = before_first.filter(|_| server.campaign.term == 0);
    }
    let end_max = server.end_max;
    server.end_max = server.end_max.map(|end| end.max(last));
    let Some((prev, entries)) = append.prev_and_entries() else {
        server.log.forget_entries();
        return None;
    };
    if server.log.request_ends_before_known_entries(prev, entries) {
        server.log.forget_entries();
    }
    let conflict = server.log.first_conflict(prev, entries);
    if let Some(conflict) = conflict {
        server.log.truncate_from(conflict.index);
        if conflict.index > prev.index {
            group.obeyed.increment(Rule::Conflict);
        }
    }
    let is_short =
        end_max.filter(|end| *end < prev.index).map(|index| LogPosition { term: 0, index });
    conflict.filter(|place| place.index == prev.index).or(is_short)
}

/// Checks a follower's reply to a leader.
pub(crate) fn check_reply(
    group: &mut Group,
    number: u64,
    call: &Call,
    append: AppendEntriesFields<'_>,
    (before, reply): (StateBeforeRequest, Reply),
    at: Duration,
) -> Option<Violation> {
    let AppendEntriesFields { term, .. } = append;
    let verdict = reply.accepts_append(term);
    let (is_accepted, is_unknown) = (verdict == Some(true), verdict.is_none());
    all_servers::check_reply_term(group, call, term, (before, reply), at);
    let server = &mut group.servers[call.to];
    server.confirmed.record_answer(number, is_accepted || is_unknown);
    let is_heartbeat = append.count == Some(0);
    if !is_accepted {
        // If the server replied with a rejection, it has ignored the old leader's entries, so that
        // request cannot explain a later change of its log.
        let is_rejected = reply.success == Some(false);
        server
            .stale
            .take_if(|stale| is_rejected && (stale.rule, stale.term) == (Rule::OldLeader, term));
        group.checks_heartbeats |=
            is_heartbeat && reply.success == Some(false) && reply.term == Some(term);
        if term < before.term.term {
            group.obeyed.increment(Rule::OldLeader);
        } else if call.conflict.is_some() {
            group.obeyed.increment(Rule::EntryBefore);
        }
        return None;
    }
    server.record_term(term, at);
    // A follower may confirm less than the request carries, for example only its snapshot.
    if reply.matched.is_some_and(|matched| Some(matched) < append.last_index()) {
        return check_stale_leader(group, call, term, (before, reply));
    }
    // If the follower accepted a heartbeat although its log does not match the heartbeat's previous
    // entry, its reply proves nothing about its log or its commit index.
    let is_unchecked = is_heartbeat && call.conflict.is_some();
    if let (Some(last), Some(commit), false) = (append.last_index(), append.commit, is_unchecked) {
        server.applied.record_commit(commit.min(last), at);
    }
    let broken = check_stale_leader(group, call, term, (before, reply))
        .or_else(|| check_missing_previous_entry(group, call, append, before, at));
    // A previous term of 0 means that the request starts at the beginning of the log, where every
    // follower's log matches the leader's.
    let follows_nothing = append.prev.is_some_and(|prev| prev.term == 0);
    let shows_log = !is_unchecked && (!is_heartbeat || group.checks_heartbeats || follows_nothing);
    let server = &mut group.servers[call.to];
    // Update the follower's known log, unless a newer leader may have changed the log since this
    // request arrived.
    if broken.is_none()
        && term == server.log.by
        && let Some((prev, entries)) = append.prev_and_entries()
    {
        let last = prev.index + entries.len() as i64;
        if server.log.last_known_entry().is_some_and(|known| known.index > last) {
            group.obeyed.increment(Rule::KeepEntries);
            server.shorter =
                Some(StaleRequest { rule: Rule::KeepEntries, leader: call.from, term, last, at });
        } else {
            server.shorter = None;
        }
        if shows_log {
            server.log.record_entries(prev, entries);
            server.log.record_acknowledgement(last, server.incarnation);
            server.stale = None;
        }
    }
    broken
}

/// Returns a violation if a follower that has accepted a request of `term` was already in a higher
/// term.
fn check_stale_leader(
    group: &Group,
    call: &Call,
    term: u64,
    (before, reply): (StateBeforeRequest, Reply),
) -> Option<Violation> {
    let TermObservation { term: known, at, .. } = before.term;
    if term >= known {
        return None;
    }
    let (follower, leader, at) = (group.name(call.to), group.name(call.from), at.as_secs_f64());
    let why = format!(
        "server {follower} accepts entries that server {leader} sent in term {term}, but was already in term {known} at {at:.3} s"
    );
    Some(Violation::new(Rule::OldLeader, why).with_alternative_rule(
        group.servers[call.to].rule_broken_if_term_was_lost(before.term, reply.term),
    ))
}

/// Detects that new entries were accepted although the previous entry is missing or has another
/// term.
fn check_missing_previous_entry(
    group: &mut Group,
    call: &Call,
    append: AppendEntriesFields<'_>,
    before: StateBeforeRequest,
    at: Duration,
) -> Option<Violation> {
    let (prev, entries) = append.prev_and_entries()?;
    // Another request may have repaired the log in the meantime.
    if before.appends != group.servers[call.to].appends {
        return None;
    }
    // The position before the first entry has term 0. Any other term there is the leader's mistake.
    let start = LogPosition { term: 0, index: prev.index };
    let LogPosition { term, index } = call.conflict.filter(|conflict| *conflict != start)?;
    let (follower, prev) = (group.name(call.to).to_owned(), describe_entry(prev));
    let instead = match term {
        0 => format!("no valid request has given this server any entry past index {index}"),
        _ => format!(
            "its own log was last known to have {} instead",
            describe_entry(LogPosition { term, index })
        ),
    };
    if entries.is_empty() {
        // Accepting a heartbeat may only mean that the follower recognizes the leader.
        let why =
            format!("server {follower} accepts a heartbeat that follows {prev}, but {instead}");
        group.suspicions.record(call.to, at, Rule::EntryBefore, || why);
        return None;
    }
    let why = format!("server {follower} accepts entries that follow {prev}, but {instead}");
    Some(stale::mention_stale_request(group, call.to, Violation::new(Rule::EntryBefore, why)))
}
