//! Checks *Rules for Servers, All Servers*: how terms are handled and which entries are applied.

use std::time::Duration;

use crate::{
    Call, Rule, Violation,
    group::Group,
    messages::{CommandHash, Reply},
    server::{StateBeforeRequest, TermObservation},
    stale,
    timers::{self, TimerReset},
};

/// The time within which a leader must step down after it receives a reply with a higher term.
const STEP_DOWN_DELAY_MAX: Duration = Duration::from_millis(150);
/// The time within which a committed entry is expected to reach the service.
const APPLY_DELAY_MAX: Duration = Duration::from_secs(1);

/// Checks the term in a server's reply to a leader's request. `asked` is the term of that request.
pub(crate) fn check_reply_term(
    group: &mut Group,
    call: &Call,
    asked: u64,
    (before, reply): (StateBeforeRequest, Reply),
    at: Duration,
) {
    let Some(term) = reply.term else { return };
    let TermObservation { term: known, at: when, .. } = before.term;
    let (name, leader) = (group.name(call.to).to_owned(), group.name(call.from).to_owned());
    if term < asked {
        // A server's first reply to a new leader may still carry the server's old term, which does
        // no harm. Only further replies with a lower term are suspicious.
        if std::mem::replace(&mut group.servers[call.to].answered_below, asked) == asked {
            let why = || {
                format!(
                    "server {name} keeps answering in term {term} to server {leader}, although server {leader} is the leader of the higher term {asked}"
                )
            };
            group.suspicions.record(call.to, at, Rule::AdoptTerm, why);
        }
    } else if term < known {
        let when = when.as_secs_f64();
        let why = || {
            format!(
                "server {name} answers server {leader} in term {term}, but was already in term {known} at {when:.3} s"
            )
        };
        group.suspicions.record(call.to, at, Rule::AnswerTerm, why);
    } else if term > asked {
        group.obeyed.increment(Rule::AnswerTerm);
    } else {
        group.obeyed.increment(Rule::RisingTerm);
        if known < asked {
            group.obeyed.increment(Rule::AdoptTerm);
        }
        timers::record_timer_reset(group, call.to, TimerReset::Leader(call.from), at);
    }
}

/// Records the term of a reply that a server has received, if it is higher than the term of the
/// server's campaign and of earlier replies.
pub(crate) fn record_reply_term(group: &mut Group, call: &Call, reply: Reply, at: Duration) {
    let server = &mut group.servers[call.from];
    if let Some(term) = reply.term
        && term > server.campaign.term
        && server.outdated.is_none_or(|(known, _)| known < term)
    {
        server.outdated = Some((term, at));
    }
}

/// Records that a server sends a request as the leader of `term`.
pub(crate) fn record_leader_request(group: &mut Group, leader: usize, term: u64, at: Duration) {
    timers::record_timer_reset(group, leader, TimerReset::Itself, at);
    group.elections.clear();
    group.leaders.entry(term).or_insert(leader);
    let leads = &mut group.servers[leader].leads;
    if leads.is_none_or(|(known, _)| known < term) {
        *leads = Some((term, at));
        group.servers[leader].sent = None;
    }
    if let Some((higher, when)) = group.servers[leader].outdated
        && higher > term
        && when + STEP_DOWN_DELAY_MAX < at
    {
        let (name, when) = (group.name(leader).to_owned(), when.as_secs_f64());
        let why = || {
            format!(
                "server {name} still leads term {term}, although it received a reply with term {higher} at {when:.3} s"
            )
        };
        group.suspicions.record(leader, at, Rule::StepDown, why);
    }
}

/// Checks that an applied entry may really have been committed. Indexes start at 1.
pub(crate) fn check_applied_entry(
    group: &mut Group,
    number: usize,
    index: u64,
    at: Duration,
) -> Option<Violation> {
    group.is_applying = true;
    let before_first = group
        .indices
        .index_before_first_entry()
        .filter(|_| group.indices.commit_and_entries_use_same_numbering())?;
    let entry = group.to_log_index(index)?;
    let (majority, servers) = (group.majority(), group.servers.len());
    let server = &mut group.servers[number];
    server.applied.record_apply(entry, at);
    let campaign = &server.campaign;
    let by_itself =
        if campaign.leads { campaign.highest_index_accepted_by(majority) } else { i64::MIN };
    if entry <= server.commit_max.max(by_itself) || server.asks_itself {
        group.obeyed.increment(Rule::Apply);
        if !campaign.leads {
            group.obeyed.increment(Rule::FollowerCommit);
        }
        return None;
    }
    let (name, term) = (&server.name, campaign.term);
    if campaign.leads && server.term.term == term {
        let have = 1 + campaign.matched.iter().filter(|&&last| last >= entry).count();
        let why = format!(
            "server {name} applies entry {entry} as the leader of term {term}, but at most {have} of {servers} servers have accepted the entry, and a majority is {majority} servers"
        );
        return Some(Violation::new(Rule::Replicated, why));
    }
    let last = server.commit_max.max(before_first);
    let is_restarted =
        server.incarnation > 0 && matches!(server.last_timer_reset, Some((TimerReset::Started, _)));
    let when = if is_restarted { " right after its restart" } else { "" };
    let why = format!(
        "server {name} applies entry {entry}{when}, but no leader has told it that any entry \
         after {last} is committed"
    );
    Some(stale::mention_stale_request(group, number, Violation::new(Rule::FollowerCommit, why)))
}

/// Checks that the command that a server has applied is the one that the leader sent at this index.
pub(crate) fn check_applied_command(
    group: &mut Group,
    number: usize,
    index: u64,
    command: &[u8],
) -> Option<Violation> {
    let (term, sent) = *group.commands.get(usize::try_from(index.checked_sub(1)?).ok()?)?;
    let entry = group.to_log_index(index)?;
    let server = &group.servers[number];
    if server.log.term(entry) != Some(term) || !server.log.is_acknowledged(entry) {
        return None;
    }
    let is_it = CommandHash::from_bytes(command).0 == sent;
    // A solution may wrap commands in its own type, so that the bytes that it sends differ from
    // those that it applies. If even the first command differs, this check is disabled.
    let are_plain = *group.are_plain.get_or_insert(is_it);
    if is_it || !are_plain {
        return None;
    }
    let why = format!(
        "server {} has accepted the leader's log up to entry {entry} of term {term}, but applies a different command at that index. Either this server did not check the previous entry's term, or it kept a conflicting entry",
        server.name
    );
    Some(Violation::new(Rule::Conflict, why).with_alternative_rule(Some(Rule::EntryBefore)))
}

/// After a test has failed, looks for entries that were committed but not applied.
pub(crate) fn find_unapplied_entries(group: &mut Group, at: Duration) {
    if !group.is_applying
        || group.has_entries_without_commands
        || !group.indices.commit_and_entries_use_same_numbering()
    {
        return;
    }
    for number in 0..group.servers.len() {
        let server = &group.servers[number];
        let Some((committed, applied)) =
            server.applied.unapplied_since(at.saturating_sub(APPLY_DELAY_MAX))
        else {
            continue;
        };
        let name = server.name.clone();
        let why = || {
            format!(
                "messages show that server {name} has committed entry {committed}, but its service has received entries only up to index {applied}, and no further entry for at least a second"
            )
        };
        group.suspicions.record(number, at, Rule::Apply, why);
    }
}
