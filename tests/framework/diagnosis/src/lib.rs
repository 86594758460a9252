//! Explains a failed run of a service from its trace. The basis is the history of one key,
//! shard or client across all groups: who called, who answered, which group owned the shard, and
//! which messages carried its data.
//!
//! | file | purpose |
//! | --- | --- |
//! | `calls` | reconstructs the clients' calls and who answered them |
//! | `shards` | tracks each shard's owner, who knows of it, and where its data is |
//! | `concerned` | finds the key that a failure is about |
//! | `contents` | decodes log entries, snapshots and the messages between groups |
//! | `evidence` | answers the questions that all diagnoses ask |
//! | `failure` | reads the symptom that the test has recorded |
//! | `old_traces` | recovers symptoms and operations from the traces of earlier releases |
//! | `diagnose` | chooses the diagnosis that fits a symptom |
//! | `causes` | lists every cause, with its ID, symptom and text |
//! | `wrong_read` | finds the write that a value lacks or repeats |
//! | `lost`, `doubled` | follows that write to the place where it goes wrong |
//! | `hang` | follows who waits for whom |
//! | `storage` | explains a log or a snapshot that is too large |
//! | `versioned` | diagnoses the Puts, locks, shards and controllers of Spring 2026 |
//!
//! It needs no events from the solution and knows none of its types, because keys and values can be
//! found in any encoded message. A diagnosis names a cause only if its evidence shows it. Start
//! reading at [`diagnose()`].

mod calls;
mod causes;
pub mod concerned;
mod contents;
mod diagnose;
mod doubled;
mod evidence;
mod failure;
mod hang;
mod lost;
mod old_traces;
mod shards;
mod storage;
#[cfg(test)]
mod tests;
mod versioned;
mod wrong_read;

use run_protocol::course::edition_of;
use trace::{Event, EventKind, Name, Trace, gid_of, invariants::suspect};

use calls::Call;
pub use causes::{CAUSES, CauseDescription};
pub use diagnose::{Diagnosis, diagnose};
pub use failure::TracedFailure;
use shards::Shards;

/// Returns whether the trace is of an edition whose key/value services have versioned puts.
fn has_versioned_puts(trace: &Trace) -> bool {
    edition_of(&trace.header.part).properties().has_versioned_puts
}

/// A point in a run: the index of an event, and its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Moment {
    event: usize,
    micros: u64,
}

/// The key, shard or client that a history is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HistorySubject {
    /// A key that clients use.
    Key(String),
    /// A shard, by its number.
    Shard(u64),
    /// A client, by its name.
    Client(String),
}

/// One line of a history.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    /// The time on the run's clock.
    pub micros: u64,
    /// The index of the event that this line describes. It keeps simultaneous lines in the order of
    /// the trace.
    pub event: usize,
    /// What happens.
    pub text: String,
    /// Whether the line shows a shard changing its owner or its data moving. Such steps explain
    /// what clients see.
    pub is_step: bool,
}

impl Line {
    /// Creates a line with this text for the event at this moment.
    fn at(Moment { event, micros }: Moment, text: String) -> Line {
        Line { micros, event, text, is_step: false }
    }

    /// Formats the line for printing.
    pub fn format_with_time(&self) -> String {
        format!("{:>10.6}  {}\n", self.micros as f64 / 1e6, self.text)
    }
}

/// Returns the last lines, at most `most` of them. Up to half of that number is reserved for lines
/// about a shard's changes of owner and transfers, however long ago they happened.
pub fn last_lines_and_shard_moves<'a>(lines: &[&'a Line], most: usize) -> Vec<&'a Line> {
    let steps = lines.iter().filter(|line| line.is_step).count().min(most / 2);
    let mut room = [most - steps, steps];
    let mut kept: Vec<&Line> = lines
        .iter()
        .rev()
        .copied()
        .filter(|line| {
            let room = &mut room[usize::from(line.is_step)];
            room.checked_sub(1).map(|less| *room = less).is_some()
        })
        .collect();
    kept.reverse();
    kept
}

/// Everything that a trace shows about clients and shards.
pub struct History<'a> {
    trace: &'a Trace,
    calls: Vec<Call<'a>>,
    shards: Shards<'a>,
}

impl<'a> History<'a> {
    /// Extracts the history from a trace.
    pub fn new(trace: &'a Trace) -> Self {
        History { trace, calls: calls::calls_in_trace(trace), shards: Shards::new(trace) }
    }

    /// Returns whether the servers are divided into groups that own shards.
    pub fn has_shards(&self) -> bool {
        self.shards.has_configurations()
    }

    /// Returns the number of shards, which is 0 in a run without shards.
    pub fn shard_count(&self) -> u64 {
        self.shards.shard_numbers().end
    }

    /// Returns the key of each call that has one.
    pub fn keys(&self) -> impl Iterator<Item = &'a str> {
        self.calls.iter().map(|call| call.key).filter(|key| !key.is_empty())
    }

    /// Returns all lines about the subject, in time order.
    pub fn lines(&self, subject: &HistorySubject) -> Vec<Line> {
        let mut lines = match subject {
            HistorySubject::Key(key) if self.calls.iter().all(|call| call.key != key) => Vec::new(),
            HistorySubject::Key(key) => {
                let calls = self.calls.iter().filter(|call| call.key == key);
                calls
                    .flat_map(Call::lines)
                    .chain(self.shard_lines(self.shards.shard_of_key(key)))
                    .collect()
            }
            HistorySubject::Shard(shard) => self
                .answering_group_lines(*shard)
                .into_iter()
                .chain(self.shard_lines(*shard))
                .collect(),
            HistorySubject::Client(client) => {
                let calls = self.calls.iter().filter(|call| call.client == client);
                calls.flat_map(Call::lines).collect::<Vec<_>>()
            }
        };
        lines.sort();
        lines
    }

    /// Returns whether a diagnosis concerns this key, or a key of this shard.
    pub fn is_about(&self, diagnosis: &Diagnosis, subject: &HistorySubject) -> bool {
        match (&diagnosis.subject, subject) {
            (Some(HistorySubject::Key(key)), HistorySubject::Shard(shard)) => {
                self.shards.shard_of_key(key) == *shard
            }
            (own, _) => own.as_ref() == Some(subject),
        }
    }

    /// Returns the heading above the lines, which says which shard a key is in.
    pub fn heading(&self, subject: &HistorySubject) -> String {
        match subject {
            HistorySubject::Key(key) if self.has_shards() => {
                format!("key '{key}' is in shard {}\n", self.shards.shard_of_key(key))
            }
            _ => String::new(),
        }
    }

    /// Returns the lines about a shard's owners and transfers, both those that the framework
    /// observed and those that the solution reported.
    fn shard_lines(&self, shard: u64) -> Vec<Line> {
        if !self.has_shards() {
            return Vec::new();
        }
        let own = self
            .trace
            .events
            .iter()
            .enumerate()
            .filter(|(_, event)| is_solution_event_about_shard(event, shard));
        let own = own.map(|(index, event)| {
            let who =
                event.text(Name::Server).map_or(String::new(), |server| format!("{server}: "));
            Line {
                micros: event.micros(),
                event: index,
                text: who + &event.log_line(),
                is_step: false,
            }
        });
        self.shards.lines(shard).into_iter().chain(own).collect()
    }

    /// Returns a line for each time that a different group starts to answer for the shard.
    fn answering_group_lines(&self, shard: u64) -> Vec<Line> {
        let of_shard = self
            .calls
            .iter()
            .filter(|call| !call.key.is_empty() && self.shards.shard_of_key(call.key) == shard);
        let mut answers: Vec<_> =
            of_shard.filter_map(|call| Some((call, call.answer.as_ref()?))).collect();
        answers.sort_by_key(|(_, answer)| answer.at);
        let mut last = None;
        answers.retain(|(call, _)| {
            let group = call.answering_server().and_then(gid_of);
            std::mem::replace(&mut last, group) != group
        });
        answers.into_iter().map(|(call, answer)| call.answer_line(answer)).collect()
    }
}

/// The history that led to the first bad event of a run with shards.
pub struct HistoryBeforeFailure {
    /// The heading, which names the key and the shard that the history is about.
    pub heading: String,
    /// What happened to that key and shard, across all groups.
    pub lines: Vec<Line>,
}

/// Returns the history up to the first bad event, if that event is about a key or a shard of Lab
/// 4B. The history is shortened to at most `most` lines.
pub fn history_before_failure(trace: &Trace, most: usize) -> Option<HistoryBeforeFailure> {
    let found = suspect::find_first_bad_event(trace)?;
    let subject = concerned::subject_of_event(trace, found.event)?;
    let history = History::new(trace);
    let lines = history.lines(&subject);
    let before: Vec<&Line> = lines.iter().filter(|line| line.event <= found.event).collect();
    let lines: Vec<Line> = last_lines_and_shard_moves(&before, most).into_iter().cloned().collect();
    let is_there = history.has_shards() && !lines.is_empty();
    is_there.then(|| HistoryBeforeFailure {
        heading: history.heading(&subject).trim_end().to_owned(),
        lines,
    })
}

/// Returns the text of the failure's [`Diagnosis`], or an empty string if there is none.
pub fn diagnosis_text(trace: &Trace) -> String {
    diagnose(trace).map(|diagnosis| diagnosis.to_string()).unwrap_or_default()
}

/// Returns whether this is a solution's event about this shard. Events for served requests are
/// excluded, because the calls already show them.
fn is_solution_event_about_shard(event: &Event, shard: u64) -> bool {
    event.topic() == "SHARD"
        && event.number(Name::Shard) == Some(shard)
        && !matches!(event.kind(), EventKind::Serves { .. } | EventKind::Carries { .. })
}
