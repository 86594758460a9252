//! Checks the *RequestVote RPC*: which candidate may get a vote, and what a request reveals about
//! its candidate.

use std::time::Duration;

use crate::{
    Call, Rule, Violation,
    group::Group,
    install_snapshot,
    messages::{LogPosition, Reply, Request},
    server::{RepliesInTerm, Server, StateBeforeRequest, TermObservation},
    stale,
    timers::{self, TimerReset},
};

/// Checks a request for a vote. It shows that the sender is a candidate in `term`, has voted for
/// itself, and has a log that ends with `last`.
pub(crate) fn check_request(
    group: &mut Group,
    call: &Call,
    (term, last): (u64, Option<LogPosition>),
    at: Duration,
) -> Option<Violation> {
    group.indices.infer_from_request_vote(last);
    let broken = check_term_persisted(group, call.from, term)
        .or_else(|| check_last_term(group, call.from, last?))
        .or_else(|| check_entries_persisted(group, call.from, term, last?));
    if broken.is_none() {
        count_persistence_rules_as_obeyed(group, &group.servers[call.from]);
    }
    if let Some(last) = last.filter(|_| term > group.servers[call.from].log.by) {
        install_snapshot::check_conflict_discarded(group, call.from, last, at);
    }
    let servers = group.servers.len();
    let agree = group.indices.both_rpcs_use_same_index_numbering();
    let candidate = &mut group.servers[call.from];
    candidate.record_term(term, at);
    candidate.asks_itself |= call.from == call.to;
    if term > candidate.campaign.term {
        candidate.end_campaign();
        candidate.campaign = RepliesInTerm::new(term, servers);
    }
    // Trust `last` only if no leader can have changed the log since the election began.
    if agree
        && term > candidate.log.by
        && let Some(last) = last
    {
        candidate.log.record_last_entry(last);
        (candidate.end_max, candidate.stale) = (Some(last.index), None);
    }
    timers::check_election_timing(group, call.from, call.to, term, at);
    let votes_for_itself = !group.servers[call.from].asks_itself;
    broken.or_else(|| {
        votes_for_itself.then(|| record_and_check_vote(group, call.from, call.from, term, at))?
    })
}

/// Counts the persistence rules as obeyed if a candidate still has its state from before a crash.
fn count_persistence_rules_as_obeyed(group: &Group, candidate: &Server) {
    if candidate.term.term > 0 && candidate.term.incarnation != candidate.incarnation {
        group.obeyed.increment(Rule::StoredTerm);
    }
    if candidate.log.last_known_entry().is_some()
        && candidate.log.incarnation != candidate.incarnation
    {
        group.obeyed.increment(Rule::StoredLog);
    }
}

/// Checks that a candidate's term is higher than any term that it was in before it crashed.
fn check_term_persisted(group: &Group, candidate: usize, term: u64) -> Option<Violation> {
    let server = &group.servers[candidate];
    let TermObservation { term: before, at, incarnation } = server.term;
    if incarnation == server.incarnation || term > before {
        return None;
    }
    let (name, at) = (&server.name, at.as_secs_f64());
    let why = format!(
        "server {name} asks for votes in term {term}, but was already in term {before} at {at:.3} s, before it crashed"
    );
    Some(Violation::new(Rule::StoredTerm, why))
}

/// Checks that a candidate whose log is not empty has a last term.
fn check_last_term(group: &Group, candidate: usize, last: LogPosition) -> Option<Violation> {
    let is_wrong = group.indices.both_rpcs_use_same_index_numbering()
        && last.term == 0
        && Some(last.index) > group.indices.index_before_first_entry();
    let why = || {
        format!(
            "server {} asks for votes with last index {} and last term 0, but no entry has term 0. \
             The last term is that of the last entry, even if that entry is in a snapshot",
            group.name(candidate),
            last.index
        )
    };
    is_wrong.then(|| Violation::new(Rule::UpToDate, why()))
}

/// Checks that a candidate's log does not end before an entry that it has accepted and that no
/// later leader can have removed.
fn check_entries_persisted(
    group: &Group,
    candidate: usize,
    term: u64,
    last: LogPosition,
) -> Option<Violation> {
    let server = &group.servers[candidate];
    let known = server.log.last_known_entry()?;
    if !group.indices.both_rpcs_use_same_index_numbering() || term <= server.log.by || last >= known
    {
        return None;
    }
    // A log that ends with an entry that it must have is too short, but has kept no conflict.
    let is_prefix = last.term == known.term || server.log.term(last.index) == Some(last.term);
    let late = if is_prefix { Rule::KeepEntries } else { Rule::Conflict };
    let (rule, since) = cause_of_lost_entries(server).unwrap_or((late, ""));
    if let Some(request) =
        server.shorter.filter(|request| (request.rule, request.last) == (rule, last.index))
    {
        let why = format!(
            "server {} has lost {}: at {:.3} s it accepted an AppendEntries with {}, and its \
             RequestVote shows that its log now ends there. Only conflicting entries may be removed",
            server.name,
            describe_entries_after(last, known),
            request.at.as_secs_f64(),
            request.describe(group)
        );
        return Some(stale::mention_stale_request(group, candidate, Violation::new(rule, why)));
    }
    let (name, last, known) = (&server.name, describe_log_end(last), describe_entry(known));
    let why = format!(
        "server {name} asks for votes with a log that {last}, although its log already had {known}{since}"
    );
    Some(stale::mention_stale_request(group, candidate, Violation::new(rule, why)))
}

/// Returns the event, a crash or a snapshot, that may explain why a server has lost acknowledged
/// entries, with the corresponding rule.
fn cause_of_lost_entries(server: &Server) -> Option<(Rule, &'static str)> {
    if server.log.incarnation != server.incarnation {
        return Some((Rule::StoredLog, ", before it crashed"));
    }
    server.log.has_snapshot.then_some((
        Rule::KeepBehindSnapshot,
        ", before it received a snapshot that matches its log",
    ))
}

/// Checks a server's reply to a request for its vote.
pub(crate) fn check_reply(
    group: &mut Group,
    call: &Call,
    (term, last): (u64, Option<LogPosition>),
    (before, reply): (StateBeforeRequest, Reply),
    at: Duration,
) -> Option<Violation> {
    group.has_readable_votes |= reply.vote.is_some();
    if reply.vote != Some(true) {
        examine_vote_refusal(group, call, (term, last?), (before, reply), at);
        return None;
    }
    group.servers[call.to].record_term(term, at);
    timers::record_timer_reset(group, call.to, TimerReset::Voted, at);
    // A late request from the winner of the term describes a log that has grown since, and another
    // vote for that server changes nothing.
    let has_won = group.leaders.get(&term) == Some(&call.from);
    let last = last.filter(|_| !has_won);
    let broken = record_and_check_vote(group, call.to, call.from, term, at)
        .or_else(|| check_stale_candidate(group, call, term, (before, reply)))
        .or_else(|| check_candidate_up_to_date(group, call, last?, before));
    if broken.is_none() {
        group.obeyed.increment(Rule::FreeVote);
    }
    broken
}

/// Examines a voter's refusal to grant its vote. The refusal is suspicious if the candidate's term
/// is new to the voter and the voter's log is not more up to date than the candidate's.
fn examine_vote_refusal(
    group: &mut Group,
    call: &Call,
    (term, last): (u64, LogPosition),
    (before, reply): (StateBeforeRequest, Reply),
    at: Duration,
) {
    let voter = &group.servers[call.to];
    // The voter may have saved a vote whose reply was never sent, or voted for itself and crashed
    // before sending its requests.
    let may_have_voted = voter.contested >= term || before.term.incarnation != voter.incarnation;
    let has_reason =
        voter.votes.contains_key(&term) || voter.campaign.term >= term || may_have_voted;
    let is_behind = voter.log.last_known_entry().is_some_and(|known| last < known)
        || voter.end_max.is_some_and(|end| last.index < end);
    if reply.vote == Some(false) {
        let voted_for = voter.votes.get(&term).map(|(candidate, _)| *candidate);
        let reasons = [
            (term < before.term.term, Rule::OldCandidate),
            (voted_for.is_some_and(|candidate| candidate != call.from), Rule::VoteOnce),
            (is_behind, Rule::UpToDate),
        ];
        reasons
            .into_iter()
            .filter(|(is_it, _)| *is_it)
            .for_each(|(_, rule)| group.obeyed.increment(rule));
    }
    // A server that follows a leader may ignore a candidate without adopting its term, so a refusal
    // is suspicious only if the reply has the candidate's term.
    if reply.vote == Some(false)
        && reply.term == Some(term)
        && before.term.term < term
        && !has_reason
        && !is_behind
        && !may_have_unseen_entries(voter, last)
    {
        // Some tests ignore violations, so also suspect a candidate whose request is invalid.
        match check_last_term(group, call.from, last) {
            Some(wrong) => group.suspicions.record(call.from, at, Rule::FreeVote, || wrong.why),
            None => group.servers[call.to].refusals.push((call.from, term, at)),
        }
    }
}

/// Records that a request for a vote has reached a server.
pub(crate) fn record_arrival(group: &mut Group, call: &Call, term: u64) {
    let voter = &mut group.servers[call.to];
    match voter.asked_by {
        (known, _) if known < term => voter.asked_by = (term, call.from),
        (known, first) if known == term && first == call.from => {}
        _ => voter.contested = voter.contested.max(term),
    }
}

/// After a test has failed, notes the refusals that are still unexplained. A refusal is explained
/// if the voter turns out to have been a candidate whose requests had not left yet.
pub(crate) fn note_unexplained_refusals(group: &mut Group) {
    for number in 0..group.servers.len() {
        for (candidate, term, at) in std::mem::take(&mut group.servers[number].refusals) {
            if group.servers[number]
                .votes
                .get(&term)
                .is_some_and(|(voted_for, _)| *voted_for == number)
            {
                continue;
            }
            let (voter, candidate) =
                (group.name(number).to_owned(), group.name(candidate).to_owned());
            let why = || {
                format!(
                    "server {voter} refuses its vote to server {candidate} in term {term}, although it has given no vote in that term and its log is not ahead of the candidate's. Figure 2 grants this vote, because an equal log is up to date, and voted_for applies only to the term in which it was set"
                )
            };
            group.suspicions.record(number, at, Rule::FreeVote, why);
        }
    }
}

/// Returns whether a voter's log may be ahead of `last` by entries that no message has shown. A
/// leader appends entries before it sends them.
fn may_have_unseen_entries(voter: &Server, last: LogPosition) -> bool {
    let Some(end) = voter.end_max else { return voter.log.by > 0 };
    voter.log.by > last.term && voter.log.last_known_entry().is_none_or(|known| known.index < end)
}

/// Returns the rule and the earlier evidence that justify a refusal that a voter has just sent.
pub(crate) fn why_refused(group: &Group, call: &Call) -> Option<(Rule, String)> {
    let (Some(Request::Vote { term, last }), Some(before), Some(reply)) =
        (&call.request, call.before, call.reply)
    else {
        return None;
    };
    let (voter, candidate) = (&group.servers[call.to], group.name(call.from));
    if reply.vote != Some(false) {
        return None;
    }
    let known = before.term.term.max(reply.term.unwrap_or(0));
    if known > *term {
        return Some((Rule::OldCandidate, format!("it was in term {known} already")));
    }
    if let Some((other, when)) = voter.votes.get(term).filter(|(other, _)| *other != call.from) {
        let voted_for =
            if *other == call.to { "itself" } else { &format!("server {}", group.name(*other)) };
        let why =
            format!("it had voted for {voted_for} in term {term} at {:.3} s", when.as_secs_f64());
        return Some((Rule::VoteOnce, why));
    }
    let (last, known) = ((*last)?, before.last?);
    let is_certain = before.cuts == voter.log.cuts
        && (last.term < known.term
            || group.indices.both_rpcs_use_same_index_numbering() && last < known);
    let why = || {
        format!(
            "it had {}, and the log of server {candidate} {}",
            describe_entry(known),
            describe_log_end(last)
        )
    };
    is_certain.then(|| (Rule::UpToDate, why()))
}

/// Records the vote of `voter` for `candidate`. Returns a violation if the voter has already voted
/// for another server in `term`.
fn record_and_check_vote(
    group: &mut Group,
    voter: usize,
    candidate: usize,
    term: u64,
    at: Duration,
) -> Option<Violation> {
    let (first, when) = *group.servers[voter].votes.entry(term).or_insert((candidate, at));
    // A vote for the server that has already won this term cannot elect anybody else.
    if first == candidate || group.leaders.get(&term) == Some(&candidate) && candidate != voter {
        return None;
    }
    let called =
        |candidate: usize| if candidate == voter { "itself" } else { group.name(candidate) };
    let crash = group.servers[voter].crashed_at.filter(|crash| *crash >= when);
    let alternative = crash.map(|_| Rule::StoredTerm);
    let crash = crash
        .map_or_else(String::new, |at| format!(", after a crash at {:.3} s", at.as_secs_f64()));
    let (name, first, second, when) =
        (group.name(voter), called(first), called(candidate), when.as_secs_f64());
    let why = format!(
        "server {name} gave its vote to {first} in term {term} at {when:.3} s, and to {second} in the same term{crash}"
    );
    Some(Violation::new(Rule::VoteOnce, why).with_alternative_rule(alternative))
}

/// Returns a violation if a server that has granted its vote in `term` was already in a higher
/// term.
fn check_stale_candidate(
    group: &Group,
    call: &Call,
    term: u64,
    (before, reply): (StateBeforeRequest, Reply),
) -> Option<Violation> {
    let TermObservation { term: known, at, .. } = before.term;
    if term >= known {
        return None;
    }
    let (voter, candidate, at) = (group.name(call.to), group.name(call.from), at.as_secs_f64());
    let why = format!(
        "server {voter} gives its vote to server {candidate} in term {term}, but was already in term {known} at {at:.3} s"
    );
    Some(Violation::new(Rule::OldCandidate, why).with_alternative_rule(
        group.servers[call.to].rule_broken_if_term_was_lost(before.term, reply.term),
    ))
}

/// Detects a vote for a candidate whose log ends before an entry that the voter had throughout the
/// call.
fn check_candidate_up_to_date(
    group: &Group,
    call: &Call,
    last: LogPosition,
    before: StateBeforeRequest,
) -> Option<Violation> {
    let known = before.last?;
    let is_certain = group.indices.both_rpcs_use_same_index_numbering()
        && before.cuts == group.servers[call.to].log.cuts;
    if !is_certain || last >= known {
        return None;
    }
    let (voter, candidate, last, known) =
        (group.name(call.to), group.name(call.from), describe_log_end(last), describe_entry(known));
    // Either the voter has lost the entry, or it still has it and compares logs wrongly.
    let (rule, alternative, since) = match cause_of_lost_entries(&group.servers[call.to]) {
        Some((rule, since)) => (rule, Rule::UpToDate, since),
        None => (
            Rule::UpToDate,
            Rule::KeepEntries,
            " in its own log. Either the voter compares logs wrongly, or an AppendEntries request \
             with fewer entries has removed that entry from its log",
        ),
    };
    let why = format!(
        "server {voter} gives its vote to server {candidate}, whose log {last}, although the voter had {known}{since}"
    );
    Some(stale::mention_stale_request(
        group,
        call.to,
        Violation::new(rule, why).with_alternative_rule(Some(alternative)),
    ))
}

/// Describes the end of a log for a message: "is empty", or "ends with" and the last entry.
fn describe_log_end(last: LogPosition) -> String {
    if last.term == 0 {
        "is empty".to_owned()
    } else {
        format!("ends with {}", describe_entry(last))
    }
}

/// Describes the entries after `kept`, up to `last`.
fn describe_entries_after(kept: LogPosition, last: LogPosition) -> String {
    if kept.index + 1 == last.index {
        describe_entry(last)
    } else {
        format!("entries {} to {}", kept.index + 1, last.index)
    }
}

/// Formats a log position for a message, such as "entry 5 of term 2". In most logs, index 0 is
/// only the position before the first entry.
pub(crate) fn describe_entry(LogPosition { term, index }: LogPosition) -> String {
    if index > 0 {
        format!("entry {index} of term {term}")
    } else {
        format!("index {index} with term {term}")
    }
}
