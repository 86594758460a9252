//! The operations into which Redis commands are translated. A store executes them.

use serde::{Deserialize, Serialize};

/// Steps that must be executed atomically. They all belong to one shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// A stored key that belongs to the batch's shard.
    pub routing_key: String,
    /// The steps, in order.
    pub steps: Vec<Step>,
}

impl Batch {
    /// Returns a batch that changes nothing but counts as a write, so that it goes through the log.
    pub(crate) fn no_op(routing_key: &str) -> Batch {
        Batch { routing_key: routing_key.into(), steps: vec![Step::Delete(Vec::new())] }
    }
}

/// One operation on the map. Steps are stored in logs, so new variants must be added at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Returns the value of a key.
    Get(String),
    /// Returns the values of several keys.
    GetAll(Vec<String>),
    /// Sets all the values, or none of them if the condition does not hold.
    Set {
        /// The keys and their new values.
        pairs: Vec<(String, String)>,
        /// The condition for the write.
        only: Condition,
        /// Whether to return the old value of the first key.
        give_old: bool,
    },
    /// Appends to a value, and returns its new length.
    Append(String, String),
    /// Adds to an integer, and returns the sum.
    Add(String, i64),
    /// Deletes keys, and returns how many of them existed.
    Delete(Vec<String>),
    /// Deletes a key, and returns its value.
    Take(String),
    /// Returns an inclusive range of a value's bytes. Negative offsets count from the end.
    Part(String, i64, i64),
    /// Returns the length of a value in bytes.
    Length(String),
    /// Returns how many of these keys exist.
    Count(Vec<String>),
    /// Returns the number of keys.
    Size,
    /// Returns all keys, sorted.
    Keys,
    /// Scans a part of the map, starting at this position. Returns the next position (0 at the
    /// end), followed by the keys.
    Scan(u16),
    /// Returns the total size of all keys and values.
    Bytes,
    /// Enables the size limits for the following steps, so that a write that would exceed one is
    /// refused. It comes first in a batch and has no result.
    ///
    /// Logs of data format 2 lack this step. Their writes may have been acknowledged, so they take
    /// effect whatever their size, and only the reply is limited.
    Limits {
        /// If true and the reply could exceed
        /// [`PIPELINED_REPLY_BYTES_MAX`](crate::limits::PIPELINED_REPLY_BYTES_MAX), no step is
        /// executed, and the only result is [`Frame::postponed`](crate::Frame::postponed).
        is_pipelined: bool,
    },
    /// Takes the place of a write for which the store has no room, and returns
    /// [`Frame::postponed`](crate::Frame::postponed). It counts as a write, so that the client's
    /// session keeps this result.
    Refuse,
}

/// The condition under which [`Step::Set`] takes effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Condition {
    /// Unconditionally.
    Always,
    /// Only if none of the keys exists.
    New,
    /// Only if all of the keys exist.
    Present,
}

impl Step {
    /// Returns whether the step leaves the map unchanged.
    pub fn is_read(&self) -> bool {
        match self {
            Step::Get(_) | Step::GetAll(_) | Step::Part(..) | Step::Length(_) => true,
            Step::Count(_) | Step::Size | Step::Keys | Step::Scan(_) | Step::Bytes => true,
            Step::Limits { .. } => true,
            Step::Set { .. }
            | Step::Append(..)
            | Step::Add(..)
            | Step::Delete(_)
            | Step::Take(_)
            | Step::Refuse => false,
        }
    }

    /// Returns mutable references to the keys that the step accesses.
    pub(crate) fn keys_mut(&mut self) -> Vec<&mut String> {
        match self {
            Step::Get(key) | Step::Append(key, _) | Step::Add(key, _) => vec![key],
            Step::Take(key) | Step::Part(key, ..) | Step::Length(key) => vec![key],
            Step::GetAll(keys) | Step::Delete(keys) | Step::Count(keys) => {
                keys.iter_mut().collect()
            }
            Step::Set { pairs, .. } => pairs.iter_mut().map(|(key, _)| key).collect(),
            Step::Size | Step::Keys | Step::Scan(_) | Step::Bytes => Vec::new(),
            Step::Limits { .. } | Step::Refuse => Vec::new(),
        }
    }

    /// Returns how many bytes of keys and values the step can add to the store.
    pub fn added_bytes_max(&self) -> usize {
        match self {
            Step::Set { pairs, .. } => {
                pairs.iter().map(|(key, value)| key.len() + value.len()).sum()
            }
            Step::Append(key, value) => key.len() + value.len(),
            Step::Add(key, _) => key.len(),
            _ => 0,
        }
    }

    /// Returns the size of the step's keys and values, as the client sent them.
    pub(crate) fn argument_bytes(&mut self) -> usize {
        let bytes = |text: &String| text.chars().count();
        let values = match self {
            Step::Set { pairs, .. } => pairs.iter().map(|(_, value)| bytes(value)).sum(),
            Step::Append(_, value) => bytes(value),
            _ => 0,
        };
        values + self.keys_mut().into_iter().map(|key| bytes(key)).sum::<usize>()
    }

    /// Returns how many stored values the step's result contains.
    pub fn returned_value_count(&self) -> usize {
        match self {
            Step::Get(_) | Step::Take(_) | Step::Part(..) | Step::Set { give_old: true, .. } => 1,
            Step::GetAll(keys) => keys.len(),
            _ => 0,
        }
    }
}
