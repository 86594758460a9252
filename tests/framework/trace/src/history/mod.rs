//! What a trace says of one key, one shard or one client, of all groups together: who called, who answered, whose the shard was, and which messages have
//! brought its contents.
//!
//! | file | its question |
//! | --- | --- |
//! | `calls` | what have clients asked for, and who has answered? |
//! | `shards` | whose is a shard, who has heard of it, and where are its contents? |
//! | `concerned` | which key is a failure about? |
//! | `verdict` | what is wrong, in a sentence? |
//! | `doubled`, `lost` | which write was carried out twice, or is missing, and why? |
//! | `silence` | why does nobody answer? |
//!
//! It needs no event of a solution: the test framework sees all of this in the messages. This module must not know who asks. Start reading at
//! [`way`].

mod calls;
pub mod concerned;
mod doubled;
mod lost;
mod shards;
mod silence;
#[cfg(test)]
mod tests;
mod verdict;

use calls::Call;
use shards::Shards;

use crate::{
    Event, Name, Trace, What, gid_of,
    invariants::suspect::{self, Finding},
};
pub use verdict::Read;

/// What a history is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A key that clients use.
    Key(String),
    /// A shard of Lab 4B.
    Shard(u64),
    /// A client, by its name.
    Client(String),
}

/// One line.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    /// When, on the clock of the run.
    pub micros: u64,
    /// The event that says so, by its index: what happens at the same time keeps the order of the trace.
    pub event: usize,
    /// What happens.
    pub text: String,
    /// Whether a shard has another owner, or its contents another place: what clients see comes of that.
    pub is_step: bool,
}

impl Line {
    /// As it is printed.
    pub fn printed(&self) -> String {
        format!("{:>10.6}  {}\n", self.micros as f64 / 1e6, self.text)
    }
}

/// So many of these lines: the last ones, of which up to one half is kept for steps of the shard, however long ago they were.
pub fn shortened<'a>(lines: &[&'a Line], most: usize) -> Vec<&'a Line> {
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

/// All that is known of clients and shards.
pub struct History<'a> {
    trace: &'a Trace,
    calls: Vec<Call<'a>>,
    shards: Shards<'a>,
}

impl<'a> History<'a> {
    /// Reads them out of a trace.
    pub fn new(trace: &'a Trace) -> Self {
        History { trace, calls: calls::of(trace), shards: Shards::new(trace) }
    }

    /// Whether the servers are divided into groups that have shards.
    pub fn has_shards(&self) -> bool {
        self.shards.are_there()
    }

    /// All lines about it, in the order of time.
    pub fn lines(&self, subject: &Subject) -> Vec<Line> {
        let mut lines = match subject {
            Subject::Key(key) if self.calls.iter().all(|call| call.key != key) => Vec::new(),
            Subject::Key(key) => {
                let calls = self.calls.iter().filter(|call| call.key == key);
                calls.flat_map(Call::lines).chain(self.of_shard(self.shards.of_key(key))).collect()
            }
            Subject::Shard(shard) => {
                self.answering(*shard).into_iter().chain(self.of_shard(*shard)).collect()
            }
            Subject::Client(client) => {
                let calls = self.calls.iter().filter(|call| call.client == client);
                calls.flat_map(Call::lines).collect::<Vec<_>>()
            }
        };
        lines.sort();
        lines
    }

    /// What is before all lines: which shard it is.
    pub fn heading(&self, subject: &Subject) -> String {
        match subject {
            Subject::Key(key) if self.has_shards() => {
                format!("key '{key}' is in shard {}\n", self.shards.of_key(key))
            }
            _ => String::new(),
        }
    }

    /// Steps of a shard: as the framework sees them, and as the solution reports them.
    fn of_shard(&self, shard: u64) -> Vec<Line> {
        if !self.has_shards() {
            return Vec::new();
        }
        let own = self.trace.events.iter().enumerate().filter(|(_, event)| is_step(event, shard));
        let own = own.map(|(index, event)| {
            let who = event.text(Name::Server).map_or(String::new(), |server| format!("{server}: "));
            Line { micros: event.micros(), event: index, text: who + &event.log_line(), is_step: false }
        });
        self.shards.lines(shard).into_iter().chain(own).collect()
    }

    /// Each time that another group than before answers for a shard.
    fn answering(&self, shard: u64) -> Vec<Line> {
        let of_shard = self.calls.iter().filter(|call| self.shards.of_key(call.key) == shard);
        let mut answers: Vec<_> = of_shard.filter_map(|call| Some((call, call.answer.as_ref()?))).collect();
        answers.sort_by_key(|(_, answer)| answer.event);
        let mut last = None;
        answers.retain(|(call, _)| {
            let group = call.answered_by().and_then(gid_of);
            std::mem::replace(&mut last, group) != group
        });
        answers.into_iter().map(|(call, answer)| call.answered(answer)).collect()
    }
}

/// What has led to the first wrong event of a run with shards.
pub struct Way {
    /// Which key and shard it is about.
    pub heading: String,
    /// What has happened to them, of all groups together.
    pub lines: Vec<Line>,
}

/// The way to the first wrong event, if that is about a key or a shard of Lab 4B; at most so many lines, as [`shortened`] chooses them.
pub fn way(trace: &Trace, most: usize) -> Option<Way> {
    let found = suspect::first_bad(trace)?;
    let subject = concerned::by(trace, found.event)?;
    let history = History::new(trace);
    let lines = history.lines(&subject);
    let before: Vec<&Line> = lines.iter().filter(|line| line.event <= found.event).collect();
    let lines: Vec<Line> = shortened(&before, most).into_iter().cloned().collect();
    let is_there = history.has_shards() && !lines.is_empty();
    is_there.then(|| Way { heading: history.heading(&subject).trim_end().to_owned(), lines })
}

/// What is wrong with the key or shard that the failure is about, in a sentence or two; empty if the events do not show it.
pub fn cause(trace: &Trace) -> String {
    let found = suspect::first_bad(trace).and_then(|Finding { event, .. }| {
        let subject = concerned::by(trace, event)?;
        Some(History::new(trace).verdict(&subject, concerned::read(trace, event)))
    });
    found.unwrap_or_default()
}

/// Whether a solution reports something of this shard. That each request was served is said by the calls.
fn is_step(event: &Event, shard: u64) -> bool {
    event.topic() == "SHARD"
        && event.number(Name::Shard) == Some(shard)
        && !matches!(event.what(), What::Serves { .. } | What::Carries { .. })
}
