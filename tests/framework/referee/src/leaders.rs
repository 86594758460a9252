//! Checks *Rules for Servers*: which server may lead, what a leader sends, and what it may commit.

use std::time::Duration;

use crate::{
    Call, Rule, Violation, all_servers,
    append_entries::AppendEntriesFields,
    group::Group,
    messages::{Entry, LogPosition, Request},
    request_vote::describe_entry,
    stale,
};

/// The time within which a leader must react to a reply that it has received.
const LEADER_REACTION_DELAY_MAX: Duration = Duration::from_millis(50);

/// A leader that has moved back through a follower's log this many times, by one entry each time,
/// is suspected of backing up too slowly. Fewer steps may only mean that each term has few entries.
const SINGLE_ENTRY_BACKTRACKS_MAX: u32 = 20;

/// Checks that a server that acts as the leader of `term` has won its election.
pub(crate) fn check_elected(group: &mut Group, leader: usize, term: u64) -> Option<Violation> {
    let (servers, majority) = (group.servers.len(), group.majority());
    let server = &mut group.servers[leader];
    let campaign = &mut server.campaign;
    // A server that has exchanged an unrecognized request is not accused, because it may have
    // requested its votes that way.
    if campaign.leads && term > campaign.term && server.other_request.is_zero() {
        let (name, led) = (&server.name, campaign.term);
        let why = format!(
            "server {name} was the leader of term {led}, and now acts as the leader of term {term} without an election in that term"
        );
        return Some(Violation::new(Rule::StepDown, why));
    }
    if campaign.term != term || campaign.leads {
        return None;
    }
    let votes = 1 + campaign.votes.iter().filter(|&&vote| vote).count();
    if votes >= majority {
        group.obeyed.increment(Rule::Majority);
        let candidates = group.elections.iter().filter(|candidacy| candidacy.term == term);
        if candidates.count() == 1 {
            group.obeyed.increment(Rule::Random);
        }
    }
    // The server may have votes that the referee cannot see: its own vote, if it requests that by
    // an RPC to itself, or a vote in an unreadable reply.
    campaign.leads =
        votes >= majority || campaign.is_unread || !group.has_readable_votes || server.asks_itself;
    if campaign.leads {
        return None;
    }
    let why = format!(
        "server {} leads term {term} although only {votes} of {servers} votes of this term have reached it, and a majority is {majority} votes",
        server.name
    );
    Some(Violation::new(Rule::Majority, why))
}

/// Checks an AppendEntries request that a leader sends.
pub(crate) fn check_append_request(
    group: &mut Group,
    call: &Call,
    append: AppendEntriesFields<'_>,
    at: Duration,
) -> Option<Violation> {
    group.indices.infer_from_append_entries(append.prev, append.commit);
    let AppendEntriesFields { term, prev, entries, commit, .. } = append;
    group.has_entries_without_commands |=
        entries.is_some_and(|all| all.iter().any(|entry| entry.is_empty));
    let broken = check_elected(group, call.from, term);
    all_servers::record_leader_request(group, call.from, term, at);
    let refused = group.servers[call.from].campaign.refused[call.to];
    if refused.zip(prev).is_some_and(|((refused, _), prev)| prev.index < refused) {
        group.obeyed.increment(Rule::BackUp);
    }
    let leader = &mut group.servers[call.from];
    leader.record_term(term, at);
    if leader.leads.is_some_and(|(known, _)| known == term) {
        leader.sent = leader.sent.max(append.last_index());
    }
    leader.end_max = None;
    // A request from the sender's earlier term may be sent late, after a newer leader has changed
    // the sender's log. Such a request does not show the current log.
    if leader.term.term > term || leader.log.by > term {
        return broken;
    }
    leader.log.by = leader.log.by.max(term);
    let (Some(prev), Some(entries)) = (prev, entries) else { return broken };
    let conflict = leader.log.first_conflict(prev, entries);
    let was_accepted = conflict.is_some_and(|place| leader.log.is_acknowledged(place.index));
    if let Some(place) = conflict {
        leader.log.truncate_from(place.index);
    }
    leader.log.record_entries(prev, entries);
    if conflict.is_none() && !entries.is_empty() {
        group.obeyed.increment(Rule::AppendOnly);
    }
    broken
        .or_else(|| Some(replaced_entry_finding(group, call.from, conflict?, prev, was_accepted)))
        .or_else(|| check_same_command(group, call.from, prev, entries))
        .or_else(|| check_commit_index(group, call.from, term, commit?, at))
}

/// Notes a suspicion if the leader resent entries that it knew the follower had rejected.
fn note_resent_rejected_entries(group: &mut Group, call: &Call, prev: LogPosition, at: Duration) {
    let refused = group.servers[call.from].campaign.refused[call.to];
    if refused.is_some_and(|(refused, when)| {
        refused == prev.index && when + LEADER_REACTION_DELAY_MAX < call.sent
    }) {
        let (leader, follower) = (group.name(call.from).to_owned(), group.name(call.to).to_owned());
        let why = || {
            format!(
                "server {leader} sends entries after {} to server {follower} again, although server {follower} has already refused these entries",
                describe_entry(prev)
            )
        };
        group.suspicions.record(call.from, at, Rule::BackUp, why);
    }
}

/// Records that the entries after `prev` were rejected. Backing up one entry at a time is correct,
/// but too slow for long logs.
fn record_backtracking_step(group: &mut Group, call: &Call, prev: LogPosition, at: Duration) {
    let lowest = &mut group.servers[call.from].campaign.lowest[call.to];
    let steps = match *lowest {
        Some((index, _)) if index <= prev.index => return,
        Some((index, steps)) if index == prev.index + 1 => steps + 1,
        _ => 0,
    };
    *lowest = Some((prev.index, steps));
    if steps >= SINGLE_ENTRY_BACKTRACKS_MAX {
        let (leader, follower) = (group.name(call.from).to_owned(), group.name(call.to).to_owned());
        let why = || {
            format!(
                "server {leader} has gone back {steps} entries to find where the log of server \
                 {follower} matches its own. It goes back only one entry per refused request. That \
                 is allowed, but too slow for long logs"
            )
        };
        group.suspicions.record(call.from, at, Rule::BackUp, why);
    }
}

/// Notes a suspicion if a leader resends a snapshot up to `last` that the follower has already
/// acknowledged.
pub(crate) fn note_resent_snapshot(
    group: &mut Group,
    call: &Call,
    last: Option<LogPosition>,
    at: Duration,
) {
    let installed = group.servers[call.from].campaign.installed[call.to];
    if let Some((place, when)) = installed
        .filter(|(place, when)| Some(*place) == last && *when + LEADER_REACTION_DELAY_MAX < at)
    {
        let (leader, follower) = (group.name(call.from).to_owned(), group.name(call.to).to_owned());
        let (last, when) = (describe_entry(place), when.as_secs_f64());
        let why = || {
            format!(
                "server {leader} sends its snapshot up to {last} to server {follower} again, although server {follower} acknowledged the snapshot at {when:.3} s"
            )
        };
        group.suspicions.record(call.from, at, Rule::BackUp, why);
    }
}

/// Builds the finding for a leader that sends a different entry at the index of `known`. `known` is
/// an entry that this server had earlier accepted as a follower or sent as a leader.
fn replaced_entry_finding(
    group: &Group,
    leader: usize,
    known: LogPosition,
    prev: LogPosition,
    was_accepted: bool,
) -> Violation {
    let (name, had) = (group.name(leader), describe_entry(known));
    if prev == (LogPosition { term: 0, index: known.index }) {
        let why = format!(
            "server {name} had {had}, but now sends 0 as that entry's term. An entry must keep its term when it is in a snapshot"
        );
        return Violation::new(Rule::EntryBefore, why);
    }
    if prev.index == known.index {
        let why = format!(
            "server {name} had {had} in its log, but now contradicts that by sending prev_log_index {} with prev_log_term {}",
            prev.index, prev.term
        );
        let changed = if was_accepted { Rule::Conflict } else { Rule::AppendOnly };
        return stale::mention_stale_request(
            group,
            leader,
            Violation::new(changed, why).with_alternative_rule(Some(Rule::EntryBefore)),
        );
    }
    let is_own = group.servers[leader].leads.is_some_and(|(term, _)| term == known.term);
    let rule = if was_accepted && !is_own { Rule::Conflict } else { Rule::AppendOnly };
    let why = format!(
        "server {name} had {had}, but as the leader it now sends a different entry at that index"
    );
    stale::mention_stale_request(group, leader, Violation::new(rule, why))
}

/// Checks that entries with the same index and term have the same command.
fn check_same_command(
    group: &mut Group,
    leader: usize,
    prev: LogPosition,
    entries: &[Entry],
) -> Option<Violation> {
    let first = prev.index - group.indices.index_before_first_entry()?;
    let mut found = None;
    for (place, sent) in (first..).zip(entries) {
        let (Ok(place), Some(command)) = (usize::try_from(place), sent.command) else { continue };
        if place >= group.commands.len() {
            group.commands.resize(place + 1, (0, 0));
        }
        let (term, known) = std::mem::replace(&mut group.commands[place], (sent.term, command));
        if term == sent.term && known != command {
            let index = prev.index + 1 + (place as i64 - first);
            found.get_or_insert(LogPosition { term, index });
        }
    }
    let (name, found) = (group.name(leader), describe_entry(found?));
    let why = format!(
        "server {name} sends {found} with a different command than was sent earlier for the same index and term"
    );
    Some(Violation::new(Rule::AppendOnly, why))
}

/// Checks the commit index that a leader announces.
fn check_commit_index(
    group: &mut Group,
    leader: usize,
    term: u64,
    commit: i64,
    at: Duration,
) -> Option<Violation> {
    let (majority, servers) = (group.majority(), group.servers.len());
    let before_first = group
        .indices
        .index_before_first_entry()
        .filter(|_| group.indices.commit_and_entries_use_same_numbering())?;
    let server = &mut group.servers[leader];
    let known = server.commit_max.max(before_first);
    server.commit_max = known.max(commit);
    server.applied.record_commit(commit, at);
    let campaign = &server.campaign;
    if commit <= known || campaign.term != term {
        return None;
    }
    let last = campaign.highest_index_accepted_by(majority);
    if campaign.matched.iter().filter(|&&last| last >= commit).count() < majority {
        // The majority includes the leader's own copy, so that copy must be stored by now.
        server.log.record_acknowledgement(commit, server.incarnation);
    }
    let name = &server.name;
    if last < commit {
        let have = 1 + campaign.matched.iter().filter(|&&last| last >= commit).count();
        let why = format!(
            "server {name} commits entry {commit}, which at most {have} of {servers} servers have accepted, but a majority is {majority} servers"
        );
        return Some(Violation::new(Rule::Replicated, why));
    }
    group.obeyed.increment(Rule::Replicated);
    let Some(of) = server.log.term(last).filter(|of| *of < term) else {
        if server.log.term(known + 1).is_some_and(|of| of < term) {
            group.obeyed.increment(Rule::OwnTerm);
        }
        return None;
    };
    let why = format!(
        "server {name} commits entry {commit} as the leader of term {term}, but no entry of that term is stored on a majority of the servers yet: the last entry that a majority stores has term {of}"
    );
    Some(Violation::new(Rule::OwnTerm, why))
}

/// Records a reply that has reached its caller.
pub(crate) fn record_reply(group: &mut Group, call: &Call, at: Duration) {
    let Some(reply) = call.reply else { return };
    all_servers::record_reply_term(group, call, reply, at);
    let campaign = &mut group.servers[call.from].campaign;
    match call.request {
        Some(Request::Vote { term, .. }) if term == campaign.term => match reply.vote {
            Some(is_granted) => campaign.votes[call.to] |= is_granted,
            None => campaign.is_unread = true,
        },
        Some(Request::Append { term, .. } | Request::Install { term, .. })
            if term == campaign.term =>
        {
            campaign.matched[call.to] = campaign.matched[call.to].max(call.accepted);
            let is_refused = reply.success == Some(false) && reply.term == Some(term);
            campaign.installed[call.to] = match call.request {
                Some(Request::Install { last: Some(last), .. })
                    if reply.term == Some(term) && !is_refused =>
                {
                    Some((last, at))
                }
                _ => None,
            };
            let refused =
                call.append_entries_fields().and_then(|append| append.prev).filter(|_| is_refused);
            if let Some(prev) = refused {
                note_resent_rejected_entries(group, call, prev, at);
                record_backtracking_step(group, call, prev, at);
            } else if reply.success == Some(true) {
                group.servers[call.from].campaign.lowest[call.to] = None;
            }
            group.servers[call.from].campaign.refused[call.to] =
                refused.map(|prev| (prev.index, at));
        }
        // An unrecognized request may have been a request for a vote, or a snapshot.
        Some(Request::Question) | None => {
            campaign.is_unread |= reply.vote == Some(true);
            if call.request.is_none() && call.may_lead {
                campaign.matched[call.to] = i64::MAX;
            }
        }
        _ => {}
    }
}

/// Handles a call that the referee stops tracking, or whose reply it has not seen. From now on the
/// vote counts as granted, or the entries as accepted, unless a reply has rejected the request.
pub(crate) fn record_possible_reply(group: &mut Group, call: &Call) {
    let campaign = &mut group.servers[call.from].campaign;
    let accepted = match call.request {
        Some(Request::Vote { term, .. }) if term == campaign.term => {
            campaign.votes[call.to] |= call.reply.is_none_or(|reply| reply.vote != Some(false));
            None
        }
        Some(Request::Append { term, .. }) if term == campaign.term => {
            call.append_entries_fields().and_then(AppendEntriesFields::last_index)
        }
        Some(Request::Install { term, last }) if term == campaign.term => {
            last.map(|last| last.index + 1)
        }
        _ => None,
    };
    if let Some(accepted) =
        accepted.filter(|_| call.reply.is_none_or(|reply| reply.success != Some(false)))
    {
        campaign.matched[call.to] = campaign.matched[call.to].max(accepted);
    }
}
