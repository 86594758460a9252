//! Messages that say what has been said already, to servers that are still the same: mostly heartbeats.
//!
//! A message is a repetition if the last one of its kind between the same two said the same, byte by byte, and nothing has happened since but such repetitions:
//! no message with other contents, no save, no fault, no step of the test. Then it finds its receiver as the last one left it, and what could become
//! of it could have become of that one, an interval earlier. So of a row of heartbeats the first is tried, and after a fault the first again.
//!
//! Lost by that is a bug that counts equal messages, or that needs a fault at one certain distance from what the test does next.

use std::{
    collections::{HashMap, HashSet},
    hash::{DefaultHasher, Hash, Hasher},
    sync::Arc,
};

#[derive(Debug, Default)]
pub(super) struct Repeated {
    /// How often something has happened that may have changed a server.
    changes: u64,
    /// What was said last, by sender and receiver, and how often something had happened until then.
    said: HashMap<u64, (u64, u64)>,
    /// The names of the requests that are repetitions.
    requests: HashSet<Arc<str>>,
}

impl Repeated {
    /// Something has happened that is no message, or a message has met with a fault.
    pub(super) fn change(&mut self) {
        self.changes += 1;
    }

    /// Looks at a request that is being sent. `way` is its sender, its receiver and its kind.
    pub(super) fn sent(&mut self, request: &Arc<str>, way: (&str, &str, &str), bytes: &[u8]) {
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

    /// Whether the request of this name is a repetition, and with it its answer.
    pub(super) fn contains(&self, request: &str) -> bool {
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

    /// Sends these, each a receiver and a content; a `-` is a change of another kind. Returns which are repetitions.
    fn repeated(messages: &[&str]) -> Vec<usize> {
        let mut repeated = Repeated::default();
        for (place, message) in messages.iter().enumerate() {
            match message.split_once(' ') {
                Some((to, said)) => {
                    repeated.sent(&place.to_string().into(), ("0", to, "append_entries"), said.as_bytes());
                }
                None => repeated.change(),
            }
        }
        (0..messages.len()).filter(|place| repeated.contains(&place.to_string())).collect()
    }

    #[test]
    fn what_was_said_before_a_change_is_news_after_it() {
        assert_eq!(repeated(&["1 a", "1 a", "1 a", "-", "1 a", "1 a"]), [1, 2, 5]);
        assert_eq!(repeated(&["1 a", "1 b", "1 a"]), [0; 0]);
        // The other one has heard something new meanwhile: that may matter to this one as well.
        assert_eq!(repeated(&["1 a", "2 a", "1 a", "2 a", "1 a", "2 b", "1 a"]), [3, 4]);
    }
}
