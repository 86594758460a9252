//! Records the bytes of log entries, snapshots and messages in a traced run, so that a failure
//! report can follow a value through them. See [`trace::payload`] for the format.

use std::collections::BTreeMap;

use run_protocol::{Clock, TraceMode};
use trace::payload;

use crate::context::Sim;

/// The limit for the encoded payloads of one run. Later payloads are not recorded.
const PAYLOAD_BYTES_MAX: usize = 32 << 20;

/// Identifies the bytes that [`Sim::record_payload`] adds to the trace.
#[derive(Clone, Copy, Debug)]
pub enum Payload<'a> {
    /// A log entry that a leader sends for the first time.
    Entry {
        /// The leader.
        server: &'a str,
        /// The entry's index.
        index: u64,
        /// The entry's term.
        term: u64,
        /// The term of the entry before it.
        prev_term: u64,
    },
    /// The state of a leader's log, as inferred from its requests. No bytes are recorded with it.
    Log {
        /// The leader.
        server: &'a str,
        /// The leader's term.
        term: u64,
        /// The leader's commit index.
        commit: u64,
        /// The index and the term of the last entry that the leader has sent.
        last: (u64, u64),
    },
    /// The snapshot in a server's storage.
    Snapshot {
        /// The server.
        server: &'a str,
        /// The last entry that the snapshot covers, if the server reports it.
        index: Option<u64>,
    },
    /// A request or a reply that has arrived at a server of a different replica group. In Spring
    /// 2026, it is a message from or to a controller.
    Message {
        /// The sender.
        from: &'a str,
        /// The receiver.
        to: &'a str,
    },
    /// The full value that a client has just written or read. The trace event for that call or
    /// return contains only the end of a long value.
    Value {
        /// The call's key.
        key: &'a str,
    },
}

/// The previous payload of each kind for each server or key, against which the next payload is
/// encoded. The map is a B-tree, because creating one more hash map would change the random seeds
/// of the hash maps in the code under test.
#[derive(Default)]
pub(crate) struct PreviousPayloads {
    previous: BTreeMap<(&'static str, String), Vec<u8>>,
    encoded_bytes: usize,
}

impl Sim {
    /// Returns whether [`Sim::record_payload`] has an effect. Payloads are recorded only in traced
    /// runs on the virtual clock, and not in the tests of Raft.
    pub fn records_payloads(&self) -> bool {
        let spec = &self.shared.spec;
        matches!(spec.trace, TraceMode::File(_) | TraceMode::Diagnosis(_) | TraceMode::Hash)
            && spec.clock == Clock::Virtual
            && run_protocol::course::lab_of_part(&spec.part).solution != "raft"
    }

    /// Adds a payload to the trace.
    pub fn record_payload(&self, what: Payload<'_>, bytes: &[u8]) {
        if !self.records_payloads() {
            return;
        }
        let (name, stream) = match what {
            Payload::Entry { server, .. } => ("entry", server),
            Payload::Log { server, .. } => ("log", server),
            Payload::Snapshot { server, .. } => ("snapshot", server),
            Payload::Message { from, .. } => ("message", from),
            Payload::Value { key } => ("value", key),
        };
        let mut streams = self.shared.payloads.lock();
        if streams.encoded_bytes > PAYLOAD_BYTES_MAX {
            return;
        }
        let previous = streams.previous.insert((name, stream.to_owned()), bytes.to_vec());
        let data = payload::encode(&previous.unwrap_or_default(), bytes);
        streams.encoded_bytes += data.len();
        let is_last = streams.encoded_bytes > PAYLOAD_BYTES_MAX;
        drop(streams);
        macro_rules! record {
            ($($field:tt)*) => {
                tracing::trace!(target: "tests", topic = payload::TOPIC, stream, data, $($field)* "{name}")
            };
        }
        match what {
            Payload::Entry { index, term, prev_term, .. } => record!(index, term, prev_term,),
            Payload::Log { term, commit, last: (last_index, last_term), .. } => {
                record!(term, commit, last_index, last_term,);
            }
            Payload::Snapshot { index, .. } => record!(index,),
            Payload::Message { to, .. } => record!(to,),
            Payload::Value { .. } => record!(),
        }
        if is_last {
            tracing::trace!(target: "tests", topic = payload::TOPIC, "limit reached");
        }
    }
}
