//! Derives trace events about shards from the network traffic of a recorded run: which
//! configurations exist, which server has learned of which, and which messages carry a shard's data
//! to another group. This gives a history even to a solution that emits no events.
//!
//! The solution defines the messages between groups. Whatever their format, they contain clients'
//! keys and configurations as [`labgob`] encodes them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use labrpc::{Message, Network};
use linearizability::kv::Op;
use serde::Serialize;
use shardctrler_tests::common::{Config as Configuration, ConfigNum, Gid};
use simulator::{Lock, Payload, Sim};
use trace::gid_of;

use super::solution::key2shard;

/// How many leading characters of a value are used to recognise it.
const VALUE_PREFIX_LENGTH: usize = 32;

/// The maximum number of controller replies that are kept until their configuration is known.
const PENDING_CONTROLLER_REPLIES_MAX: usize = 100;

/// Watches the network's messages for configurations and shard transfers. Clones share their
/// observations.
#[derive(Clone, Default)]
pub(crate) struct ShardObserver(Arc<Lock<Observations>>);

// These collections are `BTreeMap`s and `BTreeSet`s, because creating one more hash map would
// change the seeds of the hash maps in the code under test.
/// What the test has learned about configurations and shard transfers by inspecting the network's
/// messages.
#[derive(Default)]
struct Observations {
    /// Each configuration as it is encoded in a message.
    configurations: BTreeMap<ConfigNum, Vec<u8>>,
    /// The beginnings of the last two values of each key.
    keys: BTreeMap<String, [String; 2]>,
    heard: BTreeSet<(String, ConfigNum)>,
    carried: BTreeSet<(Gid, Gid, usize, ConfigNum)>,
    /// Replies from the controller that match no known configuration yet, each with the server that
    /// received it. The test that created a configuration may learn of it later than the servers
    /// do.
    unread: Vec<(String, Vec<u8>)>,
}

impl ShardObserver {
    /// Starts inspecting the messages of this network, if the run is recorded.
    pub(crate) fn watch(&self, sim: &Sim, net: &Network) {
        let (sight, sim) = (self.clone(), sim.clone());
        net.read_by(move |message| sight.0.lock().inspect_message(&sim, message));
    }

    /// Records a new configuration.
    pub(crate) fn record_configuration(&self, config: &Configuration) {
        let Configuration { num, shards, .. } = config;
        let mut seen = self.0.lock();
        if *num == 0 || !is_run_recorded() || seen.configurations.contains_key(num) {
            return;
        }
        clients::trace_configuration(*num, shards);
        let pattern = encode_nested(&(num, shards));
        seen.configurations.insert(*num, pattern);
        for (server, answer) in std::mem::take(&mut seen.unread) {
            seen.observe_controller_reply(&server, &answer);
        }
    }

    /// Records that a client writes a key.
    pub(crate) fn record_write(&self, op: Op, key: &str, value: &str) {
        if op == Op::Get || !is_run_recorded() {
            return;
        }
        let mut seen = self.0.lock();
        let begin: String = value.chars().take(VALUE_PREFIX_LENGTH).collect();
        let last =
            seen.keys.entry(key.to_owned()).or_insert_with(|| [begin.clone(), begin.clone()]);
        if op == Op::Put {
            // Keep the previous value too, because the key has it until the put is executed.
            last.rotate_left(1);
            last[1] = begin;
        }
    }
}

/// Returns whether the run is recorded. Otherwise nothing would read the events.
fn is_run_recorded() -> bool {
    tracing::event_enabled!(target: "labrpc", tracing::Level::TRACE)
}

impl Observations {
    /// Inspects one network message for a shard transfer or for a configuration from the
    /// controller.
    fn inspect_message(&mut self, sim: &Sim, message: Message<'_>) {
        let Message { from, to, bytes, is_reply } = message;
        match (gid_of(from), gid_of(to)) {
            (Some(source), Some(destination)) if source != destination => {
                sim.record_payload(Payload::Message { from, to }, bytes);
                self.observe_transfer(message, source, destination);
            }
            (None, Some(_))
                if is_reply
                    && !self.observe_controller_reply(to, bytes)
                    && self.unread.len() < PENDING_CONTROLLER_REPLIES_MAX =>
            {
                self.unread.push((to.to_owned(), bytes.to_owned()));
            }
            _ => {}
        }
    }

    /// Handles a controller's reply to a group's server. Returns whether it contained a known
    /// configuration.
    fn observe_controller_reply(&mut self, server: &str, answer: &[u8]) -> bool {
        let known = self
            .configurations
            .iter()
            .rev()
            .find(|(_, pattern)| contains_subslice(answer, pattern));
        let Some((&num, _)) = known else { return false };
        if self.heard.insert((server.to_owned(), num)) {
            tracing::trace!(target: "tests", topic = "SHARD", server, num, "hears");
        }
        true
    }

    /// Handles a message from one group to another. A shard that is resent in the same
    /// configuration produces no new event.
    fn observe_transfer(
        &mut self,
        Message { from, to, bytes, .. }: Message<'_>,
        source: Gid,
        destination: Gid,
    ) {
        let mut shards: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
        for (key, values) in &self.keys {
            let name = encode_nested(key);
            if contains_subslice(bytes, &name)
                && values.iter().any(|value| contains_subslice(bytes, value.as_bytes()))
            {
                shards.entry(key2shard(key)).or_default().push(key);
            }
        }
        let newest = self.configurations.keys().next_back().copied().unwrap_or(0);
        for (shard, keys) in shards {
            if self.carried.insert((source, destination, shard, newest)) {
                let (keys, bytes) = (keys.join(" "), bytes.len());
                tracing::trace!(target: "tests", topic = "SHARD", server = from, to, shard, keys, bytes, "carried");
            }
        }
    }
}

/// Encodes a value as it appears inside another value, without the leading tag. The encoding of
/// `()` consists of just that tag.
fn encode_nested(value: &impl Serialize) -> Vec<u8> {
    let tag = labgob::encode(&()).map_or(0, |nothing| nothing.len());
    labgob::encode(value).expect("numbers and texts can be encoded").split_off(tag)
}

/// Returns whether `part` occurs in `bytes`.
fn contains_subslice(bytes: &[u8], part: &[u8]) -> bool {
    let Some((first, _)) = part.split_first() else { return true };
    let last = bytes.len().saturating_sub(part.len() - 1);
    bytes[..last]
        .iter()
        .enumerate()
        .any(|(at, byte)| byte == first && bytes[at..].starts_with(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_sequence_is_found_at_any_offset() {
        let found =
            ["", "a", "abc", "c", "bc"].map(|part| contains_subslice(b"abc", part.as_bytes()));
        assert_eq!(found, [true; 5]);
        assert!(
            !contains_subslice(b"abc", b"abcd")
                && !contains_subslice(b"", b"a")
                && !contains_subslice(b"aab", b"abb")
        );
    }

    #[test]
    fn a_value_is_recognized_inside_another_value() {
        let message =
            labgob::encode(&(7_u8, vec![("key".to_owned(), 300_u64)])).expect("plain values");
        assert!(
            contains_subslice(&message, &encode_nested(&"key"))
                && contains_subslice(&message, &encode_nested(&300_u64))
        );
        assert!(
            !contains_subslice(&message, &encode_nested(&"ke")),
            "a prefix of the key must not match, because its encoded length differs"
        );
    }

    #[test]
    fn a_server_name_identifies_its_group() {
        assert_eq!(
            ["server-100-2", "ctrler0", "client 3", "server-x-1"].map(gid_of),
            [Some(100), None, None, None]
        );
    }
}
