//! Detects messages that repeat an earlier message to unchanged servers. Most of them are
//! heartbeats.
//!
//! A message is a repetition if the previous message of its kind between the same two servers had
//! the same bytes, and nothing but other repetitions has happened since: no message with new
//! contents, no save, no fault and no step of the test. It then finds its receiver as the previous
//! message left it, so any fault could equally have hit the previous message one interval earlier.
//! A search therefore tries only the first of a series of heartbeats, and the first one after each
//! fault.
//!
//! This misses a bug that counts identical messages, or one that needs a fault at a specific
//! interval before the test's next action.

use std::{
    collections::{HashMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

/// Tracks which requests merely repeat an earlier request while no server has changed.
#[derive(Debug, Default)]
pub(super) struct RepeatDetector {
    /// The number of events so far that may have changed a server.
    changes: u64,
    /// For each sender, receiver and kind, the hash of the last message and the value of `changes`
    /// at that time.
    said: HashMap<u64, (u64, u64)>,
    /// The names of the requests that are repetitions.
    requests: HashSet<Arc<str>>,
}

impl RepeatDetector {
    /// Records that a server may have changed, because of a fault or an event other than a message.
    pub(super) fn record_server_change(&mut self) {
        self.changes += 1;
    }

    /// Records a request that is being sent. `way` is its sender, its receiver and its kind.
    pub(super) fn record_request(
        &mut self,
        request: &Arc<str>,
        way: (&str, &str, &str),
        bytes: &[u8],
    ) {
        let (way, content) = (hash(way), hash(bytes));
        let last = self.said.get(&way).copied();
        if last.is_none_or(|(said, _)| said != content) {
            self.changes += 1;
        }
        let now = (content, self.changes);
        if last == Some(now) {
            self.requests.insert(request.clone());
        }
        self.said.insert(way, now);
    }

    /// Returns whether the named request, and therefore its reply, is a repetition.
    pub(super) fn is_repetition(&self, request: &str) -> bool {
        self.requests.contains(request)
    }
}

fn hash(what: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    what.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends these messages, and returns the indexes of those that are repetitions. Each message is
    /// written as its receiver and its content. `-` stands for a change to a server that is not a
    /// message.
    fn indexes_of_repetitions(messages: &[&str]) -> Vec<usize> {
        let mut repeated = RepeatDetector::default();
        for (place, message) in messages.iter().enumerate() {
            match message.split_once(' ') {
                Some((to, said)) => {
                    repeated.record_request(
                        &place.to_string().into(),
                        ("0", to, "append_entries"),
                        said.as_bytes(),
                    );
                }
                None => repeated.record_server_change(),
            }
        }
        (0..messages.len()).filter(|place| repeated.is_repetition(&place.to_string())).collect()
    }

    #[test]
    fn a_message_is_not_a_repeat_after_a_state_change() {
        assert_eq!(indexes_of_repetitions(&["1 a", "1 a", "1 a", "-", "1 a", "1 a"]), [1, 2, 5]);
        assert_eq!(indexes_of_repetitions(&["1 a", "1 b", "1 a"]), [0; 0]);
        // Server 2 receives a new message in the meantime, which may affect server 1 too, so the
        // last message is not a repetition.
        assert_eq!(
            indexes_of_repetitions(&["1 a", "2 a", "1 a", "2 a", "1 a", "2 b", "1 a"]),
            [3, 4]
        );
    }
}
