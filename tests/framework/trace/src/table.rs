//! The table of events, with each event's fields, lane and wordings. To add an event, add one row.
//!
//! A row has the form `Variant { fields } = "name in the trace", column: value, …;`, with the
//! columns of [`EventPresentation`]. An omitted column takes its topic's value, as do events that a
//! solution adds. Columns after `if` override the others when the condition holds. In a text,
//! `{field}` is replaced by the field's value, and `[…]` is omitted unless the event has all the
//! fields inside it.

use std::collections::BTreeMap;

use crate::{
    Event, Name, format_micros_as_seconds,
    row::{
        EventFieldType, EventPresentation, Fields, FoldSummarizer, FoldingEffect::*, Importance::*,
        Lane::*, Wording::By, events,
    },
    truncate_with_ellipsis,
};

events! {
    "TIMER" => {
        /// A server has not heard from a leader for too long.
        TimesOut = "election timeout";
    }
    "VOTE" => {
        /// A server begins an election.
        StandsForElection = "candidate", label: "candidate of term {term}", tally: FoldSummarizer(summarize_failed_elections),
            weight: Major, sentence: "{server} stands for election in term {term}";
        /// A server has been asked for its vote. `last_index` and `last_term` describe the end of
        /// the voter's log.
        Votes {
            candidate: u64, candidate_term: u64, candidate_last_index: u64, candidate_last_term: u64,
            last_index: u64, last_term: u64, vote_granted: bool, why: Option<&'a str>
        } = "asked for a vote", line: By(describe_vote), label: "votes for {candidate}",
            weight: Major, sentence: "{server} votes for {candidate} in term {term}", plural: "vote for {candidate} in term {term}"
            => if is_refused_vote, label: "no vote for {candidate}[: {why}]",
                weight: Minor, sentence: "{server} does not vote for {candidate}[: {why}]", plural: "";
        /// A server's `status()` shows that it has voted.
        HasVoted = "has voted", line: "has voted for {voted_for}", label: "has voted for {voted_for}";
    }
    "LEADER", effect: Step => {
        /// A server is elected leader, with a log up to `last_log_index`.
        Leads { last_log_index: u64 } = "elected", label: "leads term {term}",
            weight: Leadership, sentence: "{server} leads term {term}";
        /// A leader has become a follower.
        StepsDown { why: &'a str } = "steps down", label: "steps down: {why}",
            weight: Leadership, sentence: "{server} steps down: {why}";
    }
    "TERM", label: "term {term}" => {
        /// A server has started, either from its storage or empty.
        ComesUp = "comes up", effect: Start;
        /// A server becomes a follower in a later term.
        SeesNewerTerm = "newer term seen";
    }
    "LOG" => {
        /// A leader has appended a command.
        Appends { index: u64 } = "appended as leader", label: "appends {index}", tally: FoldSummarizer(summarize_uncommitted_appends),
            weight: Minor, sentence: "{server} takes a command as entry {index} of term {term}", is_series: true;
        /// A follower's log has changed, starting at index `from`.
        Stores { from: u64, last_log_index: u64 } = "stored", effect: Step, label: "stores {last_log_index}",
            sentence: "{server} stores entry {last_log_index}"
            => if covers_several_entries, label: "stores {from}–{last_log_index}", sentence: "{server} stores entries {from} to {last_log_index}";
        /// A follower rejects new entries, because its log does not match the leader's at index
        /// `prev`. The logs may still agree at index `at`.
        RefusesEntries { prev: u64, at: u64 } = "append refused", label: "lacks entry {prev}";
        /// A server's `status()` shows a new last log entry.
        LogEnds { index: u64 } = "log ends", line: "log ends with entry {index} of term {entry_term}", label: "log up to {index}";
    }
    "COMMIT", effect: Step, label: "commits {index}" => {
        /// A leader commits an entry, because a majority of the servers has stored it.
        Commits { index: u64, entry_term: u64 } = "by majority",
            weight: Major, sentence: "{server} commits entry {index}, which is of term {entry_term}", is_series: true;
        /// A follower has heard that the entry is committed.
        LearnsCommit { index: u64, entry_term: u64 } = "by leader", sentence: "{server} learns that entry {index} is committed";
        /// A server's `status()` shows a new commit index.
        HasCommitted { index: u64 } = "committed", line: "committed up to {index}";
    }
    "APPLY", effect: Step => {
        /// A server delivers the entries `from` to `to` to its service.
        Applies { from: u64, to: u64 } = "commands", label: "applies {to}" => if covers_several_entries, label: "applies {from}–{to}";
        /// A server delivers the leader's snapshot to its service.
        AppliesSnapshot { index: u64 } = "snapshot", label: "takes over snapshot {index}";
        /// Entry `index` waits in an apply channel whose receivers have all been dropped. `file`
        /// and `line` are where the service has last used the channel.
        IsUnread { index: u64, file: &'a str, line: u64 } = "unread",
            line: "nobody is left to receive entry {index}", label: "nobody receives {index}";
        /// A server's `status()` shows that its service has received everything up to `index`.
        HasApplied { index: u64 } = "applied", line: "applied up to {index}", label: "applies {index}";
    }
    "PERSIST", label: "saves" => {
        /// The term, the vote and `entries` log entries are saved.
        Saves { from: u64, entries: u64, last_log_index: u64 } = "saved";
    }
    "SNAP", effect: Step, label: "installs snapshot {index}" => {
        /// The service has taken a snapshot, and the server discards its log up to `index`.
        TakesSnapshot { index: u64 } = "taken by the service", label: "snapshot up to {index}";
        /// A follower replaces its state with the leader's snapshot up to `index`.
        InstallsSnapshot { index: u64 } = "installed from the leader",
            weight: Minor, sentence: "{server} installs a snapshot up to entry {index}";
        /// A server's `status()` shows a new snapshot.
        SnapshotEnds { index: u64 } = "snapshot ends", line: "snapshot up to {index}", label: "snapshot up to {index}";
    }
    "NET", weight: Fault => {
        /// A request is sent. All further events of this message have the same number in `call`.
        Sends { call: u64, from: &'a str, to: &'a str, method: &'a str, bytes: u64 = 0 } = "send",
            lane: Sender, line: "#{call} → {to} {method}[: {says}]", tally: FoldSummarizer(summarize_repeated_requests);
        /// The request's handler starts. The delivery is late if no caller is waiting for the
        /// reply.
        Delivers { call: u64 } = "deliver" | "deliver late", lane: Receiver, line: "#{call} {event} ← {from}";
        /// The reply leaves the server.
        Replies { call: u64 } = "reply", lane: Receiver, line: "#{call} reply → {from}[: {says}]";
        /// The reply has reached the caller.
        Returns { call: u64, bytes: u64 = 0 } = "return", lane: Sender, line: "#{call} ← {to}[, {unawaited}]";
        /// The test holds the request or its reply, while the caller waits.
        IsHeld { call: u64 } = "hold", lane: Sender, line: "#{call} is held for {ms} ms";
        /// The caller drops the call, for example after a timeout. The request is not withdrawn.
        GivesUp { call: u64 } = "give up", lane: Sender, line: "#{call} gives up waiting for {to}";
        /// The request cannot reach its receiver. The caller learns that only at `drop`.
        IsUndeliverable { call: u64 } = "undeliverable", lane: Sender, line: "#{call} cannot reach {to}";
        /// The caller gets no reply.
        Drops { call: u64, why: &'a str } = "drop", lane: Sender, line: "#{call} ✗ {why}";
        /// A server sends more requests than any solution needs.
        Storm { from: &'a str, request: &'a str, requests: u64 } = "storm";
        /// The test connects a server.
        Connects = "connect", effect: Start, sentence: "{server} is connected again", plural: "are connected again";
        /// The test cuts a server off.
        Disconnects = "disconnect", effect: Start, sentence: "{server} is cut off", plural: "are cut off";
        /// The link from one server to another is cut or restored. While it is cut, the requests in
        /// that direction and their replies are lost. It can be restored for a disconnected server.
        Link { from: &'a str, to: &'a str } = "link cut" | "link restored", effect: Step,
            line: "{event}: {from} → {to}", label: "{event}: {from} → {to}", sentence: "{event}: {from} → {to}";
        /// The test changes which servers a client reaches, or the links between groups.
        LinksChange { text: &'a str } = "links change", effect: Step, line: "{text}", label: "{text}";
        /// The test partitions the servers into two sets that cannot reach each other.
        Partition { one: &'a str, other: &'a str } = "partition", effect: Step, label: "partition {one} | {other}";
    }
    "CRASH", effect: Step, weight: Fault => {
        /// The test or a schedule crashes a server.
        Crashes = "crash", effect: Start, sentence: "{server} crashes", plural: "crash";
        /// A server starts, from its storage.
        Starts = "start", effect: Start,
            sentence: "{server} starts again from its storage", plural: "start again from their storage";
        /// A server's disk is replaced, so everything that it had saved is lost.
        NewDisk = "new disk", sentence: "{server} gets a new disk";
        /// A server is removed permanently, together with its group. A new group may reuse their
        /// names.
        Removed = "removed", sentence: "{server} is removed";
    }
    "CLIENT", lane: Clients, effect: Step, label: "{op} [{key}]" => {
        /// An operation begins.
        Calls { client: &'a str, op: &'a str, key: &'a str, value: &'a str = "" } = "call",
            line: By(describe_client_event), weight: Minor, sentence: By(describe_client_event);
        /// An operation returns.
        IsAnswered { client: &'a str, op: &'a str, key: &'a str, output: &'a str = "" } = "return",
            line: By(describe_client_event), weight: Major, sentence: By(describe_client_event);
    }
    "SHARD", lane: Shards, effect: Step, label: "shard {shard} {event}", sentence: "{server}: {event}" => {
        /// The controller has created this configuration, or the leader of group `gid` appends it
        /// to its log. `shards` holds each shard's owner.
        Configuration { num: u64, gid: Option<u64>, shards: Vec<u64> } = "configuration", label: "configuration {num}"
            => if has_no_gid, weight: Major, sentence: "there is configuration {num}";
        /// A server of a group has heard of this configuration.
        Hears { num: u64 } = "hears", label: "hears of configuration {num}", sentence: "{server} hears of configuration {num}";
        /// A message from this server has delivered to `to` the data that clients wrote to `keys`,
        /// which are in this shard.
        Carries { to: &'a str, shard: u64, keys: &'a str, bytes: u64 } = "carried",
            weight: Major, sentence: "the contents of shard {shard} come from {server} to {to}";
        /// A group applies a client's request. Configuration `num` assigns the shard to `owner`.
        Serves { gid: u64, num: u64, shard: u64, owner: u64 } = "served";
        /// A step of a shard transfer, which the receiving group `gid` records.
        Moves { gid: u64, num: u64, shard: u64 } = "pulled" | "installed" | "deleted" | "settled"
            => if is_deletion, label: "the previous owner has deleted shard {shard}";
    }
    "PROC", effect: Step => {
        /// A process of a MapReduce job starts.
        ProcessStarts = "started", line: "starts with PID {pid}", label: "starts";
        /// The test pauses the process.
        ProcessPauses = "paused", line: "is paused by the test", label: "is paused";
        /// The test resumes the process.
        ProcessResumes = "resumed", line: "is resumed", label: "is resumed";
        /// The process ends by itself.
        ProcessExits = "exited", line: "exits[ ({status})]", label: "exits[ ({status})]";
        /// The test kills the process.
        ProcessIsKilled = "killed", line: "is killed by the test", label: "is killed";
        /// The process has had too many events, and some are not in the trace.
        EventsAreOmitted = "omitted", line: "[{count} ]events are left out", label: "[{count} ]events are left out";
    }
    "APP", effect: Step => {
        /// A worker calls the application's `map`.
        Maps = "map", line: "map({file})", label: "map({file})";
        /// A worker calls the application's `reduce`, and then `more` times with further keys.
        Reduces = "reduce", line: "reduce({key}, values: {values})[, then {more} more]", label: "reduce({key})[ +{more}]";
    }
    "RPC" => {
        /// A process makes a call that does not end soon.
        WaitsForReply = "waits", line: "{request} waits for its reply", label: "{request} waits";
        /// A call has ended after `waited` microseconds, with a `reply` or an `error`.
        CallEnds = "ended", line: By(describe_ended_call), label: By(describe_ended_call), tally: FoldSummarizer(summarize_polling);
    }
    "PRINT" => {
        /// A process prints a line.
        Prints = "line", line: "{text}", label: "{text}";
    }
    "TEST", effect: Step => {
        /// The test creates a group of servers, whose names are separated by commas. A trace in
        /// memory has them in [`Trace::created_servers`](crate::Trace::created_servers).
        CreatesGroup { servers: &'a str } = "group";
        /// A section of the test begins.
        Begins { title: &'a str } = "begin", effect: Title, label: "{title}";
        /// A scenario describes in words what it is currently doing.
        Scene { text: &'a str } = "scene", label: "{text}";
        /// This operation cannot be linearized. Times are in microseconds.
        NotLinearizable { client: u64, op: &'a str, since: u64, until: u64 } = "not linearizable",
            label: "not linearizable: client {client}, {op}";
        /// The test cannot carry out `text`, which is a line of its schedule.
        RefusesLine { text: &'a str, why: &'a str } = "invalid line", label: "invalid line: {why}";
        /// The run has failed.
        Fails { why: &'a str, file: &'a str = "", line: u64 = 0 } = "failure", label: "FAILURE: {why}",
            line: "failure: {why}[, at {file}:{line}]", weight: Failure, sentence: By(describe_failure);
    }
    "NOTE" => {}
}

fn is_refused_vote(event: &Event) -> bool {
    event.flag(Name::VoteGranted) != Some(true)
}

fn is_deletion(event: &Event) -> bool {
    event.name() == "deleted"
}

/// Returns whether the event covers more than one log entry.
fn covers_several_entries(event: &Event) -> bool {
    let last = event.number(Name::To).or_else(|| event.number(Name::LastLogIndex));
    event.number(Name::From).is_some_and(|first| Some(first) < last)
}

/// Returns whether the event names no group. A configuration event then comes from the controller.
fn has_no_gid(event: &Event) -> bool {
    event.number(Name::Gid).is_none()
}

/// Describes a vote: the candidate, and either the reason for a refusal or where both logs end.
fn describe_vote(event: &Event) -> Option<String> {
    let end = |index, term| match event.number(index)? {
        0 => Some("none".to_owned()),
        index => Some(format!("{index} of term {}", event.number(term)?)),
    };
    let (theirs, ours) = (
        end(Name::CandidateLastIndex, Name::CandidateLastTerm)?,
        end(Name::LastIndex, Name::LastTerm)?,
    );
    let why = event
        .text(Name::Why)
        .map_or_else(|| format!("its last entry {theirs}, mine {ours}"), str::to_owned);
    let answer = if is_refused_vote(event) { "refuses" } else { "grants" };
    Some(format!(
        "{answer} {} (T{}): {why}",
        event.number(Name::Candidate)?,
        event.number(Name::CandidateTerm)?
    ))
}

/// Describes a client's call or its result.
fn describe_client_event(event: &Event) -> Option<String> {
    /// Some tests pad their values to fill a log.
    const VALUE_CHARACTERS_MAX: usize = 48;
    let line = match event.kind() {
        EventKind::Calls { client, op, key, value } => {
            format!("{client} calls {}", format_operation(op, key, value))
        }
        EventKind::IsAnswered { client, op, key, output } => {
            format!("{client} is answered: {}", format_operation_with_result(op, key, output))
        }
        _ => return None,
    };
    // Every second part is a quoted value.
    let shorten = |(position, part): (usize, &str)| match position % 2 {
        1 => truncate_with_ellipsis(part, VALUE_CHARACTERS_MAX),
        _ => part.to_owned(),
    };
    Some(line.split('\'').enumerate().map(shorten).collect::<Vec<_>>().join("'"))
}

/// Describes a process's RPC with its outcome, and with its duration unless that is short.
fn describe_ended_call(event: &Event) -> Option<String> {
    const SHOWN_MICROS_MIN: u64 = 100_000;
    let outcome = match event.text("error") {
        Some(error) => format!("fails: {error}"),
        None => format!("→ {}", event.text("reply").unwrap_or("?")),
    };
    let waited = event.number("waited").filter(|micros| *micros >= SHOWN_MICROS_MIN);
    let waited = waited.map(|micros| format!(" after {}", format_micros_as_seconds(micros)));
    Some(format!("{} {outcome}{}", event.text(Name::Request)?, waited.unwrap_or_default()))
}

/// Summarizes repeated RPCs, with one phrase for each process.
fn summarize_polling(events: &[&Event]) -> Vec<String> {
    let by_process = group_events_by(events, Event::server).into_iter();
    by_process.map(|(process, events)| format!("{} calls of {process}", events.len())).collect()
}

/// How many characters a trace keeps of the end of a client's value. The beginning of an appended
/// value is known from earlier events.
pub const RECORDED_VALUE_CHARACTERS_MAX: usize = 40;

/// Returns a client's value, with an ellipsis if the trace may have only its end.
pub(crate) fn with_ellipsis_if_truncated(value: &str) -> String {
    format!(
        "{}{value}",
        if value.chars().count() == RECORDED_VALUE_CHARACTERS_MAX { "…" } else { "" }
    )
}

/// Formats a call as the linearizability checker does, such as `get('k')`. For a state machine that
/// is not a map, returns just the command.
pub fn format_operation(op: &str, key: &str, value: &str) -> String {
    match op.to_lowercase().as_str() {
        "get" => format!("get('{key}')"),
        op @ ("put" | "append") => {
            format!("{op}('{key}', '{}')", with_ellipsis_if_truncated(value))
        }
        _ => op.to_owned(),
    }
}

/// Formats a call with its result, such as `get('k') -> 'v'`.
pub fn format_operation_with_result(op: &str, key: &str, output: &str) -> String {
    match op.to_lowercase().as_str() {
        "get" => format!("get('{key}') -> '{}'", with_ellipsis_if_truncated(output)),
        op @ ("put" | "append") => format!("{op}('{key}')"),
        _ => format!("{op} -> {}", with_ellipsis_if_truncated(output)),
    }
}

/// Returns the first line of the failure message, without a final phrase that only introduces the
/// next line.
fn describe_failure(event: &Event) -> Option<String> {
    let line = event.text(Name::Why)?.lines().next()?;
    let whole = line
        .strip_suffix(':')
        .and_then(|line| line.rsplit_once(": "))
        .map_or(line, |(whole, _)| whole);
    Some(format!("broken: {whole}"))
}

/// Summarizes repeated elections, none of which had a winner.
fn summarize_failed_elections(events: &[&Event]) -> Vec<String> {
    let terms = || events.iter().map(|event| event.number(Name::Term).unwrap_or(0));
    let (first, last) = (terms().min().unwrap_or(0), terms().max().unwrap_or(0));
    let terms =
        if first == last { format!("term {first}") } else { format!("terms {first} to {last}") };
    let names: Vec<&str> = group_events_by(events, Event::server).into_keys().collect();
    let (count, s) = (events.len(), |count| if count == 1 { "" } else { "s" });
    vec![format!(
        "{count} election{} without a winner (candidate{} {}; {terms})",
        s(count),
        s(names.len()),
        names.join(", ")
    )]
}

/// Summarizes repeated appends. None was committed, because a commit would have ended the
/// repetition.
fn summarize_uncommitted_appends(events: &[&Event]) -> Vec<String> {
    let by_server = group_events_by(events, Event::server).into_iter().map(|(server, events)| {
        let entries = if events.len() == 1 { "entry" } else { "entries" };
        format!("{} {entries} appended by {server}, none committed", events.len())
    });
    by_server.collect()
}

/// Summarizes repeated requests, with one phrase for each method.
fn summarize_repeated_requests(events: &[&Event]) -> Vec<String> {
    let by_method = group_events_by(events, Event::method).into_iter().map(|(method, events)| {
        let senders: Vec<&str> =
            group_events_by(&events, |event| event.text(Name::From).unwrap_or("?"))
                .into_keys()
                .collect();
        format!("{} × {method} from {}", events.len(), senders.join(", "))
    });
    by_method.collect()
}

/// Groups events by the text that `key` returns for each.
pub(crate) fn group_events_by<'a>(
    events: &[&'a Event],
    key: fn(&Event) -> &str,
) -> BTreeMap<&'a str, Vec<&'a Event>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    events.iter().for_each(|event| groups.entry(key(event)).or_default().push(*event));
    groups
}
