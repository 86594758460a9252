//! The table of events: for each its fields, its lane, and every wording of it. A new event is one row.
//!
//! A row is `Variant { fields } = "name in the trace", column: value, …;` with the columns of [`Row`]. A column that a row leaves out has the value
//! of its topic, which also holds for events that a solution adds. Columns after `if` replace the others where the condition holds.
//! In a text, `{field}` is the value of a field, and `[…]` is left out unless the event has all fields in it.

use std::collections::BTreeMap;

use crate::{
    Event, Name,
    row::{Effect::*, Field, Fields, Lane::*, Row, Tally, Text::By, Weight::*, events},
};

events! {
    "TIMER" => {
        /// A server has not heard from a leader for too long.
        TimesOut = "election timeout";
    }
    "VOTE" => {
        /// A server begins an election.
        StandsForElection = "candidate", label: "candidate of term {term}", tally: Tally(elections),
            weight: Major, sentence: "{server} stands for election in term {term}";
        /// A server has been asked for its vote. `last_index` and `last_term` are its own.
        Votes {
            candidate: u64, candidate_term: u64, candidate_last_index: u64, candidate_last_term: u64,
            last_index: u64, last_term: u64, vote_granted: bool, why: Option<&'a str>
        } = "asked for a vote", line: By(vote), label: "votes for {candidate}",
            weight: Major, sentence: "{server} votes for {candidate} in term {term}", plural: "vote for {candidate} in term {term}"
            => if is_refusal, label: "no vote for {candidate}[: {why}]",
                weight: Minor, sentence: "{server} does not vote for {candidate}[: {why}]", plural: "";
        /// By its `status()`, a server has given its vote.
        HasVoted = "has voted", line: "has voted for {voted_for}", label: "has voted for {voted_for}";
    }
    "LEADER", effect: Step => {
        /// A server leads its term, with a log up to there.
        Leads { last_log_index: u64 } = "elected", label: "leads term {term}",
            weight: Leadership, sentence: "{server} leads term {term}";
        /// A leader has become a follower.
        StepsDown { why: &'a str } = "steps down", label: "steps down: {why}",
            weight: Leadership, sentence: "{server} steps down: {why}";
    }
    "TERM", label: "term {term}" => {
        /// A server has started, from its storage or with nothing.
        ComesUp = "comes up", effect: Start;
        /// A server follows, in a later term.
        SeesNewerTerm = "newer term seen";
    }
    "LOG" => {
        /// A leader has got a command.
        Appends { index: u64 } = "appended as leader", label: "appends {index}", tally: Tally(uncommitted),
            weight: Minor, sentence: "{server} takes a command as entry {index} of term {term}", is_series: true;
        /// A follower's log has changed from `from` on.
        Stores { from: u64, last_log_index: u64 } = "stored", effect: Step, label: "stores {last_log_index}",
            sentence: "{server} stores entry {last_log_index}"
            => if is_range, label: "stores {from}–{last_log_index}", sentence: "{server} stores entries {from} to {last_log_index}";
        /// The entry before the new ones does not match; at `at` the logs may still agree.
        RefusesEntries { prev: u64, at: u64 } = "append refused", label: "lacks entry {prev}";
        /// By its `status()`, a server's log has another last entry.
        LogEnds { index: u64 } = "log ends", line: "log ends with entry {index} of term {entry_term}", label: "log up to {index}";
    }
    "COMMIT", effect: Step, label: "commits {index}" => {
        /// A leader has found the entry on a majority.
        Commits { index: u64, entry_term: u64 } = "by majority",
            weight: Major, sentence: "{server} commits entry {index}, which is of term {entry_term}", is_series: true;
        /// A follower has heard that the entry is committed.
        LearnsCommit { index: u64, entry_term: u64 } = "by leader", sentence: "{server} learns that entry {index} is committed";
        /// By its `status()`, a server has another commit index.
        HasCommitted { index: u64 } = "committed", line: "committed up to {index}";
    }
    "APPLY", effect: Step => {
        /// These entries go to the service.
        Applies { from: u64, to: u64 } = "commands", label: "applies {to}" => if is_range, label: "applies {from}–{to}";
        /// The leader's snapshot goes to the service.
        AppliesSnapshot { index: u64 } = "snapshot", label: "takes over snapshot {index}";
        /// By its `status()`, a server's service has got everything up to there.
        HasApplied { index: u64 } = "applied", line: "applied up to {index}", label: "applies {index}";
    }
    "PERSIST", label: "saves" => {
        /// Term, vote and so many entries go to storage.
        Saves { from: u64, entries: u64, last_log_index: u64 } = "saved";
    }
    "SNAP", effect: Step, label: "installs snapshot {index}" => {
        /// The log is discarded up to there.
        TakesSnapshot { index: u64 } = "taken by the service", label: "snapshot up to {index}";
        /// The state is replaced by the leader's.
        InstallsSnapshot { index: u64 } = "installed from the leader",
            weight: Minor, sentence: "{server} installs a snapshot up to entry {index}";
        /// By its `status()`, a server has another snapshot.
        SnapshotEnds { index: u64 } = "snapshot ends", line: "snapshot up to {index}", label: "snapshot up to {index}";
    }
    "NET", weight: Fault => {
        /// A request leaves. All further events of this message have its number, `call`.
        Sends { call: u64, from: &'a str, to: &'a str, method: &'a str, bytes: u64 } = "send",
            lane: Sender, line: "#{call} → {to} {method}[: {says}]", tally: Tally(requests);
        /// Its handler begins; late, if no caller waits for the reply.
        Delivers { call: u64 } = "deliver" | "deliver late", lane: Receiver, line: "#{call} {event} ← {from}";
        /// The reply leaves the server.
        Replies { call: u64 } = "reply", lane: Receiver, line: "#{call} reply → {from}[: {says}]";
        /// The reply has reached the caller.
        Returns { call: u64, bytes: u64 } = "return", lane: Sender, line: "#{call} ← {to}";
        /// The caller gets no reply.
        Drops { call: u64, why: &'a str } = "drop", lane: Sender, line: "#{call} ✗ {why}";
        /// A server sends more requests than any solution needs.
        Storm { from: &'a str, request: &'a str, requests: u64 } = "storm";
        /// The test connects a server.
        Connects = "connect", effect: Start, sentence: "{server} is connected again", plural: "are connected again";
        /// The test cuts a server off.
        Disconnects = "disconnect", effect: Start, sentence: "{server} is cut off", plural: "are cut off";
        /// The requests of one server to another, and their replies, are lost from now on, or arrive again.
        Link { from: &'a str, to: &'a str } = "link cut" | "link restored", label: "{event}: {from} → {to}";
        /// The test splits the servers.
        Partition { one: &'a str, other: &'a str } = "partition", effect: Step, label: "partition {one} | {other}";
    }
    "CRASH", effect: Step, weight: Fault => {
        /// The test or a schedule crashes a server.
        Crashes = "crash", effect: Start, sentence: "{server} crashes", plural: "crash";
        /// A server starts, from its storage.
        Starts = "start", effect: Start,
            sentence: "{server} starts again from its storage", plural: "start again from their storage";
        /// Nothing is left of what a server had saved.
        NewDisk = "new disk", sentence: "{server} gets a new disk";
    }
    "CLIENT", lane: Clients, effect: Step, label: "{op} [{key}]" => {
        /// An operation begins.
        Calls { client: &'a str, op: &'a str, key: &'a str, value: &'a str = "" } = "call",
            line: By(client), weight: Minor, sentence: By(client);
        /// It ends.
        IsAnswered { client: &'a str, op: &'a str, key: &'a str, output: &'a str = "" } = "return",
            line: By(client), weight: Major, sentence: By(client);
    }
    "SHARD", lane: Shards, effect: Step, label: "shard {shard} {event}", sentence: "{server}: {event}" => {
        /// The controller has made this configuration, or the leader of group `gid` puts it into its log. `shards` has the owner of each.
        Configuration { num: u64, gid: Option<u64>, shards: Vec<u64> } = "configuration", label: "configuration {num}"
            => if is_of_no_group, weight: Major, sentence: "there is configuration {num}";
        /// A server of a group has heard of this configuration.
        Hears { num: u64 } = "hears", label: "hears of configuration {num}", sentence: "{server} hears of configuration {num}";
        /// A message from this server has brought `to` what clients have written to `keys`, which are in this shard.
        Carries { to: &'a str, shard: u64, keys: &'a str, bytes: u64 } = "carried",
            weight: Major, sentence: "the contents of shard {shard} come from {server} to {to}";
        /// A group carries out a client's request; configuration `num` gives the shard to `owner`.
        Serves { gid: u64, num: u64, shard: u64, owner: u64 } = "served";
        /// A step of a shard transfer.
        Moves { gid: u64, num: u64, shard: u64 } = "pulled" | "installed" | "deleted" | "settled";
    }
    "TEST", effect: Step => {
        /// A section of the test begins.
        Begins { title: &'a str } = "begin", effect: Title, label: "{title}";
        /// A scenario describes what it plays.
        Scene { text: &'a str } = "scene", label: "{text}";
        /// This operation fits into no order. Times are in microseconds.
        NotLinearizable { client: u64, op: &'a str, since: u64, until: u64 } = "not linearizable",
            label: "not linearizable: client {client}, {op}";
        /// The run has failed.
        Fails { why: &'a str, file: &'a str = "", line: u64 = 0 } = "failure", label: "FAILURE: {why}",
            line: "failure: {why}[, at {file}:{line}]", weight: Failure, sentence: By(failure);
    }
    "NOTE" => {}
}

fn is_refusal(event: &Event) -> bool {
    event.flag(Name::VoteGranted) != Some(true)
}

fn is_range(event: &Event) -> bool {
    let last = event.number(Name::To).or_else(|| event.number(Name::LastLogIndex));
    event.number(Name::From).is_some_and(|first| Some(first) < last)
}

fn is_of_no_group(event: &Event) -> bool {
    event.number(Name::Gid).is_none()
}

/// The candidate, and why it is refused, or else where both logs end.
fn vote(event: &Event) -> Option<String> {
    let end = |index, term| match event.number(index)? {
        0 => Some("none".to_owned()),
        index => Some(format!("{index} of term {}", event.number(term)?)),
    };
    let (theirs, ours) =
        (end(Name::CandidateLastIndex, Name::CandidateLastTerm)?, end(Name::LastIndex, Name::LastTerm)?);
    let why =
        event.text(Name::Why).map_or_else(|| format!("its last entry {theirs}, mine {ours}"), str::to_owned);
    let answer = if is_refusal(event) { "refuses" } else { "grants" };
    Some(format!(
        "{answer} {} (T{}): {why}",
        event.number(Name::Candidate)?,
        event.number(Name::CandidateTerm)?
    ))
}

fn client(event: &Event) -> Option<String> {
    match event.what() {
        What::Calls { client, op, key, value } => {
            Some(format!("{client} calls {}", operation(op, key, value)))
        }
        What::IsAnswered { client, op, key, output } => {
            Some(format!("{client} is answered: {}", result(op, key, output)))
        }
        _ => None,
    }
}

/// Characters of a client's value in a trace, the last ones: of appended values, the beginning is known from earlier events.
pub const VALUE_CHARACTERS: usize = 40;

/// A client's value, with a sign if the trace may have only its end.
fn marked(value: &str) -> String {
    format!("{}{value}", if value.chars().count() == VALUE_CHARACTERS { "…" } else { "" })
}

/// What a client asks for, as the linearizability checker writes it: `get('k')`. Where the machine is no map, its command is all there is.
pub(crate) fn operation(op: &str, key: &str, value: &str) -> String {
    match op.to_lowercase().as_str() {
        "get" => format!("get('{key}')"),
        op @ ("put" | "append") => format!("{op}('{key}', '{}')", marked(value)),
        _ => op.to_owned(),
    }
}

/// The same with its answer: `get('k') -> 'v'`.
pub(crate) fn result(op: &str, key: &str, output: &str) -> String {
    match op.to_lowercase().as_str() {
        "get" => format!("get('{key}') -> '{}'", marked(output)),
        op @ ("put" | "append") => format!("{op}('{key}')"),
        _ => format!("{op} -> {}", marked(output)),
    }
}

/// The first line of the failure message, without the words that only announce the next one.
fn failure(event: &Event) -> Option<String> {
    let line = event.text(Name::Why)?.lines().next()?;
    let whole =
        line.strip_suffix(':').and_then(|line| line.rsplit_once(": ")).map_or(line, |(whole, _)| whole);
    Some(format!("broken: {whole}"))
}

fn elections(events: &[&Event]) -> Vec<String> {
    let terms = || events.iter().map(|event| event.number(Name::Term).unwrap_or(0));
    let (first, last) = (terms().min().unwrap_or(0), terms().max().unwrap_or(0));
    let terms = if first == last { format!("term {first}") } else { format!("terms {first} to {last}") };
    let names: Vec<&str> = grouped(events, Event::server).into_keys().collect();
    let (count, s) = (events.len(), |count| if count == 1 { "" } else { "s" });
    vec![format!(
        "{count} election{} without a winner (candidate{} {}; {terms})",
        s(count),
        s(names.len()),
        names.join(", ")
    )]
}

/// A commit would have ended the repetition.
fn uncommitted(events: &[&Event]) -> Vec<String> {
    let by_server = grouped(events, Event::server).into_iter().map(|(server, events)| {
        let entries = if events.len() == 1 { "entry" } else { "entries" };
        format!("{} {entries} appended by {server}, none committed", events.len())
    });
    by_server.collect()
}

fn requests(events: &[&Event]) -> Vec<String> {
    let by_method = grouped(events, Event::method).into_iter().map(|(method, events)| {
        let senders: Vec<&str> =
            grouped(&events, |event| event.text(Name::From).unwrap_or("?")).into_keys().collect();
        format!("{} × {method} from {}", events.len(), senders.join(", "))
    });
    by_method.collect()
}

pub(crate) fn grouped<'a>(
    events: &[&'a Event],
    key: fn(&Event) -> &str,
) -> BTreeMap<&'a str, Vec<&'a Event>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    events.iter().for_each(|event| groups.entry(key(event)).or_default().push(*event));
    groups
}
