//! Diagnoses problems in a history that fit in a sentence, such as a duplicated or lost write, or a
//! group that answers without the shard's data.

use std::ops::Range;

use crate::{
    Messages, What, gid_of,
    history::{History, Subject, calls::Call, shards::Move},
    seconds,
};

/// A value that a client has read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Read<'a> {
    /// The value.
    pub text: &'a str,
    /// The index of the event that reports the value.
    pub event: usize,
    /// Whether the value is cut off at its start and at its end. Traces keep only the end of a long
    /// value, and failure messages quote only a part.
    pub is_cut: [bool; 2],
    /// A write that is known to have been applied more than once.
    pub repeated: Option<&'a str>,
    /// The start of the text that the value is known to lack.
    pub missing: Option<&'a str>,
}

impl History<'_> {
    /// Returns the full diagnosis of a key or shard. `read` is a client's wrong read, if there is
    /// one.
    pub fn verdict(&self, subject: &Subject, read: Option<Read<'_>>) -> String {
        let (shard, key) = match subject {
            Subject::Key(key) => (self.shards.of_key(key), Some(key)),
            Subject::Shard(shard) => (*shard, None),
            Subject::Client(_) => return String::new(),
        };
        let mut sentences = Vec::new();
        let early = if self.has_shards() { self.too_early(shard) } else { None };
        if let (Some(key), Some(read)) = (key, read) {
            if let Some(sentence) = self.of_another_key(key, &read) {
                return sentence;
            }
            let doubled = self.doubled(key, &read);
            // A repeated write is out of order, so part of the value does not show what came before
            // it.
            let is_in_order = doubled.is_none() || read.is_cut == [false; 2];
            sentences.extend(doubled.or_else(|| self.put_again(key, &read)));
            sentences.extend(
                self.lost(key, read, early.is_none()).filter(|_| is_in_order).into_iter().flatten(),
            );
        }
        if self.has_shards() {
            sentences.extend(early);
            sentences.extend(self.too_late(shard));
        }
        sentences.extend(self.shards.skipped(shard));
        // A client that read a wrong value did get an answer, so other waiting clients are a
        // coincidence.
        if read.is_none() {
            sentences.extend(self.silence(shard));
        }
        sentences.iter().map(|sentence| format!("{sentence}\n")).collect()
    }

    /// Describes text in the value that was written to another key and never to this one. Short
    /// texts are ignored, because they can match by chance.
    fn of_another_key(&self, key: &str, read: &Read<'_>) -> Option<String> {
        const BYTES_MIN: usize = 5;
        let is_own = |text: &str| {
            self.writes(key).any(|own| own.value.contains(text) || text.contains(own.value))
        };
        let is_there =
            |call: &&Call<'_>| call.value.len() >= BYTES_MIN && read.text.contains(call.value);
        let other = self.calls.iter().filter(is_there).find(|call| !is_own(call.value))?;
        Some(format!(
            "'{}' is in the value, and was written to key '{}': has a handler got the result of another command?\n",
            other.value, other.key
        ))
    }

    /// Returns the last read of the key that was answered up to this event.
    pub(super) fn reading(&self, key: &str, event: usize) -> Option<&Call<'_>> {
        let is_it = |call: &&Call<'_>| {
            call.key == key
                && call.op == "Get"
                && call.answer.as_ref().is_some_and(|answer| answer.event <= event)
        };
        self.calls
            .iter()
            .filter(is_it)
            .max_by_key(|call| call.answer.as_ref().map(|answer| answer.event))
    }

    /// Returns the writes that may appear in a read that starts at the event `begin`, which are
    /// those since the last Put before it.
    pub(super) fn written(&self, key: &str, begin: usize) -> Vec<&Call<'_>> {
        let puts = self
            .calls
            .iter()
            .filter(|call| call.key == key && call.op == "Put" && call.has_ended(begin));
        let since = puts.map(|put| put.event).max().unwrap_or(0);
        self.writes(key).filter(|call| call.event >= since).collect()
    }

    /// Returns the servers that received a leader's snapshot during these events, with the times.
    pub(super) fn snapshots_got(&self, events: Range<usize>) -> Vec<(String, u64)> {
        let messages = Messages::new(&self.trace.events);
        let is_silent =
            !self.trace.events.iter().any(|event| matches!(event.what(), What::Appends { .. }));
        let got = self.trace.events[events].iter().filter_map(|event| {
            let server = match event.what() {
                What::InstallsSnapshot { .. } => event.server(),
                // This Raft emits no events, so rely on the message, although the snapshot may have
                // been refused.
                What::Delivers { .. } if is_silent => {
                    messages
                        .of(event)
                        .filter(|message| message.method.to_lowercase().contains("snapshot"))?
                        .to
                }
                _ => return None,
            };
            Some((server.to_owned(), event.micros()))
        });
        got.collect()
    }

    /// Describes a crash of all servers of the group, or of all servers if there is no group,
    /// between two events.
    pub(super) fn crashed(&self, gid: Option<u64>, since: usize, until: usize) -> Option<String> {
        if gid.is_none() && self.has_shards() {
            return None;
        }
        let is_of = |server: &str| gid_of(server) == gid;
        let mut left: Vec<String> =
            self.trace.servers().into_iter().filter(|server| is_of(server)).collect();
        let last = self.trace.events[since..until].iter().find(|event| {
            let is_crash = matches!(event.what(), What::Crashes);
            left.retain(|server| !is_crash || event.server() != server);
            is_crash && left.is_empty()
        })?;
        let whose =
            gid.map_or("all servers".to_owned(), |gid| format!("all servers of group {gid}"));
        Some(format!("{whose} have crashed by {}", seconds(last.micros())))
    }

    pub(super) fn writes(&self, key: &str) -> impl DoubleEndedIterator<Item = &Call<'_>> {
        self.calls
            .iter()
            .filter(move |call| call.key == key && call.op != "Get" && !call.value.is_empty())
    }

    /// Returns all calls for this shard.
    pub(super) fn of(&self, shard: u64) -> impl Iterator<Item = &Call<'_>> {
        self.calls.iter().filter(move |call| self.shards.of_key(call.key) == shard)
    }

    /// Describes a group that answered for a shard before the shard's data arrived.
    fn too_early(&self, shard: u64) -> Option<String> {
        self.shards.moves(shard).into_iter().find_map(|Move { num, to, .. }| {
            let made = self.shards.made(num)?;
            let is_written = |call: &Call<'_>| call.op != "Get" && call.has_ended(made);
            if !self.shards.sees_contents() || !self.of(shard).any(is_written) {
                return None;
            }
            let (arrival, when) = match self.shards.arrival(shard, to, made) {
                Some((event, micros)) => {
                    (event, format!("its contents have come at {}", seconds(micros)))
                }
                None => (usize::MAX, "no message has brought it the contents".to_owned()),
            };
            let early = self.of(shard).find_map(|call| {
                let (event, micros) = call.answered_at()?;
                let by = call.answered_by().and_then(gid_of);
                let is_early = by == Some(to) && (made..arrival).contains(&event);
                // A group may lag behind and still hold the shard from an earlier configuration.
                (is_early && !self.shards.has(shard, to, call.asked_at().0)).then_some(micros)
            })?;
            let time = seconds(early);
            Some(format!("group {to} has answered for shard {shard} at {time}, and {when}"))
        })
    }

    /// Describes a group that answered a call that began after the shard's next owner had already
    /// answered.
    fn too_late(&self, shard: u64) -> Option<String> {
        let moves = self.shards.moves(shard);
        moves.iter().enumerate().find_map(|(place, &Move { num, from, to })| {
            let made = self.shards.made(num)?;
            let returned = moves[place + 1..].iter().find(|later| later.to == from);
            let until = returned.and_then(|later| self.shards.made(later.num)).unwrap_or(usize::MAX);
            let answers = |gid: u64| {
                self.of(shard).filter_map(move |call| {
                    let answer = call.answer.as_ref()?;
                    (call.answered_by().and_then(gid_of) == Some(gid)).then_some((call, answer))
                })
            };
            let (_, first) = answers(to).find(|(_, answer)| (made..until).contains(&answer.event))?;
            let (_, late) =
                answers(from).find(|(call, answer)| call.event > first.event && answer.event < until)?;
            Some(format!(
                "group {from} has answered for shard {shard} at {}, though it is group {to}'s by configuration {num}, which has answered for it since {}",
                seconds(late.micros),
                seconds(first.micros)
            ))
        })
    }
}

/// Marks the causes as alternatives, of which only one needs to be true.
pub(super) fn alternatives(causes: Vec<String>) -> Vec<String> {
    let marked = |(place, cause)| if place == 0 { cause } else { format!("or: {cause}") };
    causes.into_iter().enumerate().map(marked).collect()
}
