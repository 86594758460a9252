//! The queries that all diagnoses share: which entries hold a call, when a server restored a
//! snapshot, and which configurations a group has committed.

use std::{
    collections::BTreeSet,
    ops::{Deref, Range},
};

use trace::{EventKind, Message, Messages, Name, Trace, gid_of, truncate_with_ellipsis};

use crate::{
    History, Line, Moment,
    calls::{Attempt, Call},
    causes::{self, Cause},
    contents::{
        DecodedPayloads, Entry, GroupLog, Snapshot, contains_bytes, contains_string,
        encoded_number, group_prefix_of,
    },
};

/// The maximum number of bytes by which a log entry may be larger than the client's request that it
/// contains.
pub(super) const ENTRY_OVERHEAD_BYTES_MAX: usize = 64;

/// The maximum time, in microseconds, from a request's arrival at a leader until the leader sends
/// its log entry. Later entries are not attributed to the request. Even a leader that is cut off is
/// assumed to try to send the entry within this time.
const ENTRY_SEND_DELAY_MICROS_MAX: u64 = 10_000_000;

/// How many characters of a message a report shows.
const SHOWN_CHARACTERS_MAX: usize = 48;

/// A trace's history together with its decoded payloads.
pub(super) struct Evidence<'a> {
    history: History<'a>,
    pub(super) contents: DecodedPayloads<'a>,
    pub(super) messages: Messages<'a>,
    /// When the run failed.
    pub(super) end: Moment,
}

impl<'a> Deref for Evidence<'a> {
    type Target = History<'a>;

    fn deref(&self) -> &History<'a> {
        &self.history
    }
}

/// The facts that a diagnosis has collected.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) lines: Vec<Line>,
    /// See [`Diagnosis::blocked`](super::Diagnosis::blocked).
    pub(super) blocked: Vec<String>,
}

/// A function that collects facts, and returns the cause that they prove.
type CauseCheck<'c> = dyn Fn(&mut Findings) -> Option<Cause> + 'c;

impl Findings {
    /// Adds a line that describes what happened at this moment.
    pub(super) fn add_line(&mut self, at: Moment, text: String) {
        self.lines.push(Line::at(at, text));
    }

    /// Runs independent checks in order, and returns the first cause that one of them proves. Adds
    /// only the facts on which that cause rests, or those of all checks if none proves a cause.
    pub(super) fn choose_cause(&mut self, checks: &[&CauseCheck<'_>]) -> Option<Cause> {
        let mut unused = Vec::new();
        for check in checks {
            let mut facts = Findings::default();
            if let Some(cause) = check(&mut facts) {
                self.lines.extend(facts.lines);
                return Some(cause);
            }
            unused.extend(facts.lines);
        }
        self.lines.extend(unused);
        None
    }
}

/// A moment at which a service has to replace its state with a snapshot.
pub(super) struct SnapshotRestore<'e> {
    pub(super) at: Moment,
    /// Whether the server restarted. Otherwise it received the snapshot from its leader.
    pub(super) is_restart: bool,
    pub(super) snapshot: &'e Snapshot<'e>,
}

impl SnapshotRestore<'_> {
    /// Describes the event. The caller adds what the snapshot contains.
    pub(super) fn describe(&self) -> String {
        let verb = if self.is_restart { "restarts with its" } else { "gets the leader's" };
        format!("{} {verb} {}", server_name(self.snapshot.server), snapshot_name(self.snapshot))
    }

    /// Returns the cause for a server that has an older state than this snapshot afterwards.
    pub(super) fn cause_if_ignored(&self) -> Cause {
        let server = server_name(self.snapshot.server);
        if self.is_restart {
            causes::snapshot_not_restored(server)
        } else {
            causes::snapshot_not_installed(server)
        }
    }
}

impl<'a> Evidence<'a> {
    pub(super) fn new(trace: &'a Trace, end: Moment) -> Self {
        let (history, mut contents) = (History::new(trace), DecodedPayloads::new(trace));
        // An entry is taken to contain a configuration if its bytes include the configuration's
        // number, followed by the owner of each shard.
        let encoded = |(num, owners): (u64, &[u64])| {
            let numbers = std::iter::once(num).chain(owners.iter().copied());
            (num, numbers.flat_map(encoded_number).collect::<Vec<u8>>())
        };
        let patterns: Vec<_> = history.shards.configurations().map(encoded).collect();
        for entry in contents.logs.values_mut().flat_map(|log| &mut log.entries) {
            let found = patterns.iter().rfind(|(_, pattern)| contains_bytes(&entry.bytes, pattern));
            entry.configuration = found.map(|(num, _)| *num);
        }
        Evidence { history, contents, messages: Messages::new(&trace.events), end }
    }

    pub(super) fn moment_of_event(&self, event: usize) -> Moment {
        Moment { event, micros: self.trace.events[event].micros() }
    }

    /// Returns whether clients' writes can be recognized in the log entries. If they cannot,
    /// finding no entry for a call does not prove that the call was never logged.
    pub(super) fn can_recognize_writes_in_entries(&self) -> bool {
        let writes = self.calls.iter().filter(|call| call.is_write());
        writes.take(20).any(|write| !self.entries_of(write).is_empty())
    }

    /// Returns the log entries that hold this call, in the order in which they were sent.
    pub(super) fn entries_of(&self, call: &Call<'_>) -> Vec<&Entry<'a>> {
        // Entries are matched by the call's key, so a call without a key matches none.
        if call.key.is_empty() {
            return Vec::new();
        }
        // Search only up to the client's next call with the same key and value, whose entries look
        // the same. For a call without a value, that is its next call on the same key.
        let is_alike = |other: &&Call<'_>| {
            other.at > call.at
                && (other.client, other.key) == (call.client, call.key)
                && (call.value.is_empty() || other.value == call.value)
        };
        let until = self.calls.iter().find(is_alike).map_or(usize::MAX, |next| next.at.event);
        // Other clients may use the same key and value, but their requests have other marks.
        let mark = self.mark_of(call);
        let is_other_write = |entry: &Entry<'_>| {
            let mut writes =
                self.calls.iter().filter(|other| other.key == call.key && !other.value.is_empty());
            writes.any(|other| contains_string(&entry.bytes, &other.value))
        };
        let is_own = |entry: &Entry<'_>| {
            mark.as_ref().is_none_or(|mark| contains_bytes(&entry.bytes, mark))
                && contains_string(&entry.bytes, call.key)
                && match &*call.value {
                    "" => mark.is_some() || !is_other_write(entry),
                    value => contains_string(&entry.bytes, value),
                }
        };
        let (mut entries, mut taken) = (Vec::new(), BTreeSet::new());
        for (position, attempt) in call.attempts.iter().enumerate() {
            let (Some(delivered), Some(log)) = (attempt.delivered, self.contents.log(attempt.to))
            else {
                continue;
            };
            let until = attempt
                .replied
                .filter(|_| !call.is_write())
                .map_or(until, |at| at.event.min(until));
            // If the server has replied and is asked again, later entries belong to the later
            // attempt.
            let mut retries =
                call.attempts[position + 1..].iter().filter(|retry| retry.to == attempt.to);
            let retry = retries
                .find_map(|retry| retry.delivered)
                .filter(|at| attempt.replied.is_some_and(|replied| replied < *at));
            let until = retry.map_or(until, |at| at.event.min(until));
            let later = &log.entries[log.entries.partition_point(|entry| entry.at < delivered)..];
            let is_soon = |entry: &&Entry<'_>| {
                entry.at.event < until
                    && entry.at.micros < delivered.micros + ENTRY_SEND_DELAY_MICROS_MAX
            };
            let matching = later.iter().take_while(is_soon).filter(|entry| {
                entry.server == attempt.to
                    && entry.bytes.len() <= attempt.bytes + ENTRY_OVERHEAD_BYTES_MAX
                    && is_own(entry)
                    && taken.insert((entry.server, entry.index, entry.term))
            });
            entries.extend(matching.take(attempt.delivery_count_upper_bound()));
        }
        entries.sort_by_key(|entry| (entry.at, entry.index));
        entries
    }

    /// Returns the bytes of a large number or a long string that is in all requests of the call,
    /// and also in a log. It serves only to tell the call's entries from others, because it may
    /// identify the client, the call, or something else.
    fn mark_of(&self, call: &Call<'_>) -> Option<Vec<u8>> {
        let fields = call.numeric_fields(call.attempts.first()?).into_iter();
        let constant = fields
            .filter(|(_, text)| call.attempts.iter().all(|attempt| attempt.request.contains(text)));
        let entries = || self.contents.logs.values().flat_map(|log| &log.entries);
        let mut marks = constant.flat_map(|(_, text)| distinctive_encodings(text));
        marks.find(|mark| entries().any(|entry| contains_bytes(&entry.bytes, mark)))
    }

    /// Adds lines to `findings` for the call's start, its lost requests and replies, its log
    /// entries and its answer.
    pub(super) fn describe_call(&self, call: &Call<'_>, findings: &mut Findings) {
        findings.add_line(call.at, format!("{} calls {}", call.client, call.format_operation()));
        let entries = self.entries_of(call);
        // Causes rest on the first and the last committed entry, or on the last entry of all.
        let is_committed = |entry: &&Entry<'_>| entry.committed.is_some();
        let first = entries.iter().position(is_committed).unwrap_or(0);
        let last = entries.iter().rposition(is_committed).unwrap_or(0);
        for (position, entry) in entries.iter().enumerate() {
            if ![first, last, entries.len() - 1].contains(&position) {
                continue;
            }
            findings.add_line(entry.at, self.describe_entry(entry, "it"));
            let is_source = |attempt: &&Attempt<'_>| {
                attempt.to == entry.server && attempt.delivered.is_some_and(|at| at <= entry.at)
            };
            let attempt = call.attempts.iter().rfind(is_source);
            let is_retried = |attempt: &&Attempt<'_>| call.is_retried(attempt);
            if let Some(attempt) = attempt.filter(is_retried) {
                let (server, at) = (server_name(attempt.to), attempt.ended.unwrap_or(entry.at));
                let outcome = match attempt.reply_received_at() {
                    Some(_) => format!("{server} replies {}", shorten_and_quote(attempt.reply)),
                    None => format!("{} from {server}", attempt.describe_missing_reply()),
                };
                findings.add_line(at, format!("{outcome}, and the clerk tries again"));
            }
        }
        let Some(answer) = &call.answer else { return };
        let reply = match call.last_reply() {
            Some(attempt) => {
                format!(
                    "after {} replied {}",
                    server_name(attempt.to),
                    shorten_and_quote(attempt.reply)
                )
            }
            None => "although its last request got no reply".to_owned(),
        };
        findings.add_line(answer.at, format!("the call returns {reply}"));
    }

    /// Describes an entry that holds `what`, and whether it was committed.
    pub(super) fn describe_entry(&self, entry: &Entry<'_>, what: &str) -> String {
        let replacement =
            self.contents.log(entry.server).and_then(|log| log.replacing_entry(entry));
        let fate = match (entry.committed, replacement) {
            (Some(_), _) => "it is committed".to_owned(),
            (None, Some(other)) => format!("an entry of term {} is committed instead", other.term),
            (None, None) => "no message shows its outcome".to_owned(),
        };
        let (server, index, term) = (server_name(entry.server), entry.index, entry.term);
        format!("{server} sends {what} as log entry {index} of term {term}; {fate}")
    }

    /// Returns a line about the leader of the highest term in this server's group.
    pub(super) fn leader_line(&self, server: &str) -> Option<Line> {
        let leader = self.contents.log(server)?.leader?;
        let text = format!("{} is the leader of term {}", server_name(leader.server), leader.term);
        Some(Line::at(leader.since, text))
    }

    /// Returns whether `server` completed a round trip to a server of its group during `events`.
    pub(super) fn has_round_trip(&self, server: &str, events: Range<usize>) -> bool {
        self.messages_sent_since(events.start)
            .iter()
            .take_while(|message| message.sent < events.end)
            .any(|message| {
                message.from == server
                    && group_prefix_of(message.to) == group_prefix_of(server)
                    && message.returned.is_some_and(|at| at < events.end)
            })
    }

    /// Returns whether a request's method, or a variant in the request, has `word` in its name.
    pub(super) fn is_request_named(&self, message: &Message<'_>, word: &str) -> bool {
        let request = self.trace.events[message.sent].text(Name::Says).unwrap_or_default();
        let variants = request.split(' ').filter_map(|part| Some(part.split_once('(')?.0));
        let variants = variants.filter(|name| name.starts_with(char::is_uppercase));
        variants.chain([message.method]).any(|name| name.to_lowercase().contains(word))
    }

    /// Returns the messages that were sent from this event on.
    pub(super) fn messages_sent_since(&self, event: usize) -> &[Message<'a>] {
        &self.messages.list[self.messages.list.partition_point(|message| message.sent < event)..]
    }

    /// Returns whether a request of this client could not be delivered, from this event on. In a
    /// run with groups, such requests are not among a call's attempts, because their target is
    /// unknown.
    pub(super) fn has_undeliverable_request(&self, client: &str, since: usize) -> bool {
        self.messages_sent_since(since)
            .iter()
            .any(|message| message.from == client && message.to == "nobody")
    }

    /// Returns a line about the first answer of `server` to the leader of a term after `term`.
    pub(super) fn answer_to_newer_leader(&self, server: &str, term: u64) -> Option<Line> {
        let leader = self.contents.log(server)?.leader.filter(|leader| leader.term > term)?;
        let heard = self.messages_sent_since(leader.since.event).iter().find_map(|message| {
            message.returned.filter(|_| (message.from, message.to) == (leader.server, server))
        })?;
        let text =
            format!("{server} answers {}, the leader of term {}", leader.server, leader.term);
        Some(Line::at(self.moment_of_event(heard), text))
    }

    /// Returns the last time that a server started, crashed or was removed.
    pub(super) fn last_crash_event(&self, server: &str) -> Option<(Moment, EventKind<'a>)> {
        let events = &self.trace.events[..self.end.event];
        let at = events
            .iter()
            .rposition(|event| event.topic() == "CRASH" && event.server() == server)?;
        Some((self.moment_of_event(at), events[at].kind()))
    }

    /// Returns a cause if no snapshot has room for the key and the value of `write`. A snapshot
    /// that is larger may hold them in a form that is not recognized.
    pub(super) fn diagnose_snapshots_without_data(&self, write: &Call<'_>) -> Option<Cause> {
        let largest = self.contents.snapshots.iter().map(|snapshot| snapshot.bytes.len()).max()?;
        (largest <= write.key.len() + write.value.len()).then(causes::snapshot_without_data)
    }

    /// Returns the snapshots of one server.
    pub(super) fn snapshots_of(
        &self,
        server: &str,
    ) -> impl DoubleEndedIterator<Item = &Snapshot<'a>> {
        self.contents.snapshots.iter().filter(move |snapshot| snapshot.server == server)
    }

    /// Returns the server's restarts from a snapshot and the snapshots that it got from a leader.
    pub(super) fn snapshot_restores(&self, server: &str) -> Vec<SnapshotRestore<'_>> {
        let mut restores = Vec::new();
        for (event, fields) in self.trace.events.iter().enumerate() {
            if fields.topic() == "CRASH"
                && fields.server() == server
                && fields.kind() == EventKind::Starts
            {
                let snapshot =
                    self.snapshots_of(server).rfind(|snapshot| snapshot.at.event < event);
                let at = self.moment_of_event(event);
                restores.extend(snapshot.map(|snapshot| SnapshotRestore {
                    at,
                    is_restart: true,
                    snapshot,
                }));
            }
        }
        let installs =
            self.messages.list.iter().filter(|message| {
                message.to == server && self.is_request_named(message, "snapshot")
            });
        for message in installs {
            let Some(delivered) = message.delivered else { continue };
            let saved = self.snapshots_of(server).find(|snapshot| snapshot.at.event > delivered);
            let is_leaders = |saved: &&Snapshot<'_>| {
                // The leader's own snapshot may be recorded only when the reply returns.
                let is_at_once = saved.at.micros == self.moment_of_event(delivered).micros;
                self.snapshots_of(message.from)
                    .any(|sent| (is_at_once || sent.at < saved.at) && sent.bytes == saved.bytes)
            };
            let snapshot = saved.filter(is_leaders);
            restores.extend(snapshot.map(|snapshot| SnapshotRestore {
                at: snapshot.at,
                is_restart: false,
                snapshot,
            }));
        }
        restores.sort_by_key(|restore| restore.at);
        restores.dedup_by_key(|restore| restore.at);
        restores
    }

    /// Returns the committed entries of this server's group that hold a configuration, each with
    /// the configuration's number.
    pub(super) fn logged_configurations(&self, server: &str) -> Vec<(u64, &Entry<'a>)> {
        let entries = self.contents.log(server).into_iter().flat_map(GroupLog::committed_entries);
        entries.filter_map(|entry| Some((entry.configuration?, entry))).collect()
    }

    /// Describes how a group skipped a configuration that changes its shards, if it did so before
    /// the moment `until`.
    pub(super) fn diagnose_skipped_configuration(
        &self,
        gid: u64,
        until: Moment,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (missed, received, at) =
            self.shards.first_skipped_configuration(gid).filter(|(.., at)| *at < until)?;
        // Merely receiving a later configuration is harmless. The group has skipped one only if it
        // has also committed a later configuration.
        let logged = self.logged_configurations(&format!("server-{gid}-0"));
        if !logged.iter().any(|(num, _)| *num > missed) {
            return None;
        }
        let text = format!(
            "group {gid} gets configuration {received}, but never gets configuration {missed}"
        );
        findings.add_line(at, text);
        Some(causes::configuration_skipped(gid, missed))
    }
}

/// Returns the byte sequences that may represent a field's value in a payload. Returns an empty list
/// for a number that is so small that it could appear by chance.
fn distinctive_encodings(text: &str) -> Vec<Vec<u8>> {
    match text.parse::<i128>() {
        Ok(number) if number.unsigned_abs() < 1 << 20 => Vec::new(),
        Ok(number) => {
            let zigzag = if number < 0 { -2 * number - 1 } else { 2 * number };
            let numbers = [number, zigzag].into_iter().filter_map(|n| u64::try_from(n).ok());
            numbers.map(encoded_number).collect()
        }
        Err(_) => vec![text.as_bytes().to_vec()],
    }
}

/// Returns a server's name as a report prints it. In Labs 3 and 4A, servers are named only by
/// numbers, so the word "server" is added.
pub(super) fn server_name(server: &str) -> String {
    if group_prefix_of(server).is_empty() { format!("server {server}") } else { server.to_owned() }
}

/// Returns the name of a server's group as a report prints it, such as "group 100".
pub(super) fn group_name(server: &str) -> String {
    match gid_of(server) {
        Some(0) => "the cluster".to_owned(),
        Some(gid) => format!("group {gid}"),
        None if group_prefix_of(server).is_empty() => "the cluster".to_owned(),
        None => "the controller".to_owned(),
    }
}

/// Returns how a report refers to a snapshot, such as "snapshot up to entry 9".
pub(super) fn snapshot_name(snapshot: &Snapshot<'_>) -> String {
    snapshot.index.map_or("snapshot".to_owned(), |index| format!("snapshot up to entry {index}"))
}

/// Shortens the text of a message and puts it in backticks.
pub(super) fn shorten_and_quote(text: &str) -> String {
    format!("`{}`", truncate_with_ellipsis(text, SHOWN_CHARACTERS_MAX))
}
