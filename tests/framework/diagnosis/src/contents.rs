//! Decodes a trace's payloads into each group's log, each server's snapshots, and the messages
//! between groups. Nothing here depends on a solution's types: callers search the bytes.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use trace::{Event, Name, Trace, payload};

use crate::Moment;

/// The maximum total size, in bytes, of the decoded payloads of a trace.
const DECODED_BYTES_MAX: usize = 1 << 30;

/// A log entry.
pub(super) struct Entry<'a> {
    /// When a leader first sent the entry.
    pub(super) at: Moment,
    /// The leader that first sent the entry.
    pub(super) server: &'a str,
    pub(super) index: u64,
    pub(super) term: u64,
    prev_term: u64,
    pub(super) bytes: Vec<u8>,
    /// When a leader first announced that the entry is committed.
    pub(super) committed: Option<Moment>,
    /// The number of the shard configuration that the entry contains, if any.
    pub(super) configuration: Option<u64>,
}

/// The state of a leader's log, as its requests show it.
#[derive(Clone, Copy)]
pub(super) struct LeaderLogState<'a> {
    pub(super) server: &'a str,
    /// When the server sent its first request as the leader of this term.
    pub(super) since: Moment,
    pub(super) term: u64,
    pub(super) commit: u64,
    pub(super) last_index: u64,
    pub(super) last_term: u64,
}

/// All entries that the leaders of one group have sent.
#[derive(Default)]
pub(super) struct GroupLog<'a> {
    /// The entries, in the order in which they were first sent.
    pub(super) entries: Vec<Entry<'a>>,
    /// Maps an index and a term to a position in `entries`.
    positions: BTreeMap<(u64, u64), usize>,
    /// The leader of the highest term.
    pub(super) leader: Option<LeaderLogState<'a>>,
}

impl<'a> GroupLog<'a> {
    /// Returns the committed entries.
    pub(super) fn committed_entries(&self) -> impl DoubleEndedIterator<Item = &Entry<'a>> {
        self.entries.iter().filter(|entry| entry.committed.is_some())
    }

    /// Returns the different entry that was committed at this entry's index, if there is one.
    pub(super) fn replacing_entry(&self, entry: &Entry<'_>) -> Option<&Entry<'a>> {
        let same_index = self.positions.range((entry.index, 0)..=(entry.index, u64::MAX));
        let mut others = same_index.map(|(_, position)| &self.entries[*position]);
        others.find(|other| other.term != entry.term && other.committed.is_some())
    }

    /// Records the state of a leader's log, and marks the entries up to its commit index as
    /// committed. It finds them by going backwards from the leader's last entry.
    fn record_leader_state(&mut self, mut leader: LeaderLogState<'a>) {
        let mut next = (leader.last_index, leader.last_term);
        while let Some(entry) = self.positions.get(&next).map(|at| &mut self.entries[*at]) {
            if entry.committed.is_some() || entry.index == 0 {
                break;
            }
            entry.committed = (entry.index <= leader.commit).then_some(leader.since);
            next = (entry.index - 1, entry.prev_term);
        }
        match self.leader {
            Some(known) if known.term > leader.term => return,
            Some(known) if known.term == leader.term => leader.since = known.since,
            _ => {}
        }
        self.leader = Some(leader);
    }
}

/// A snapshot in a server's storage.
pub(super) struct Snapshot<'a> {
    /// When the snapshot was first seen in storage, which is at the server's next message after the
    /// save.
    pub(super) at: Moment,
    pub(super) server: &'a str,
    /// The index of the last entry that the snapshot covers. It is known only if the solution
    /// implements `status()`.
    pub(super) index: Option<u64>,
    pub(super) bytes: Vec<u8>,
}

/// A request or a reply that one replica group has sent and another has received. It may carry a
/// shard's data.
pub(super) struct InterGroupMessage<'a> {
    pub(super) at: Moment,
    pub(super) from: &'a str,
    pub(super) to: &'a str,
    pub(super) bytes: Vec<u8>,
}

/// The decoded payloads. It is empty if the trace has none, or lacks some of them.
#[derive(Default)]
pub(super) struct DecodedPayloads<'a> {
    /// Each group's log, keyed by the name prefix that [`group_prefix_of`] returns.
    pub(super) logs: BTreeMap<&'a str, GroupLog<'a>>,
    pub(super) snapshots: Vec<Snapshot<'a>>,
    pub(super) transfers: Vec<InterGroupMessage<'a>>,
}

impl<'a> DecodedPayloads<'a> {
    /// Decodes the payloads. If any is missing, all are ignored, because a diagnosis draws
    /// conclusions from the fact that no payload contains a value.
    pub(super) fn new(trace: &'a Trace) -> Self {
        let mut contents = DecodedPayloads::default();
        let is_whole = trace.broken.is_empty()
            && decode_each_payload(
                trace,
                |name| name != "value",
                |at, event, bytes| {
                    contents.add(at, event, bytes);
                },
            );
        if is_whole { contents } else { DecodedPayloads::default() }
    }

    /// Adds one decoded payload: a log entry, the state of a leader's log, a snapshot or a message
    /// between groups.
    fn add(&mut self, at: Moment, event: &'a Event, bytes: Vec<u8>) {
        let server = event.text("stream").unwrap_or_default();
        let number = |name: &str| event.number(name).unwrap_or(0);
        match event.name() {
            "entry" => {
                let (index, term, prev_term) =
                    (number("index"), number("term"), number("prev_term"));
                let log = self.logs.entry(group_prefix_of(server)).or_default();
                log.positions.insert((index, term), log.entries.len());
                log.entries.push(Entry {
                    at,
                    server,
                    index,
                    term,
                    prev_term,
                    bytes,
                    committed: None,
                    configuration: None,
                });
            }
            "log" => self.logs.entry(group_prefix_of(server)).or_default().record_leader_state(
                LeaderLogState {
                    server,
                    since: at,
                    term: number("term"),
                    commit: number("commit"),
                    last_index: number("last_index"),
                    last_term: number("last_term"),
                },
            ),
            "snapshot" => {
                let index = event.number(Name::Index);
                match self.snapshots.iter_mut().rfind(|known| known.server == server) {
                    // A snapshot that was recorded at a crash gets its index after the restart.
                    Some(known) if known.bytes == bytes => known.index = known.index.or(index),
                    _ => self.snapshots.push(Snapshot { at, server, index, bytes }),
                }
            }
            "message" => {
                let to = event.text(Name::To).unwrap_or_default();
                self.transfers.push(InterGroupMessage { at, from: server, to, bytes });
            }
            _ => {}
        }
    }

    /// Returns the log of this server's group, if any of its entries could be read.
    pub(super) fn log(&self, server: &str) -> Option<&GroupLog<'a>> {
        self.logs.get(group_prefix_of(server))
    }
}

/// Passes each payload with a wanted name to `take`. Returns whether all could be decoded.
pub(super) fn decode_each_payload<'a>(
    trace: &'a Trace,
    is_wanted: impl Fn(&str) -> bool,
    mut take: impl FnMut(Moment, &'a Event, Vec<u8>),
) -> bool {
    let (mut previous, mut total) = (FxHashMap::<_, Vec<u8>>::default(), 0);
    for payload::Payload { position, event } in &trace.payloads {
        if !is_wanted(event.name()) {
            continue;
        }
        let previous = previous.entry((event.name(), event.text("stream"))).or_default();
        // When the recorder reaches its size limit, it writes a payload event without data, so the
        // payloads are incomplete.
        let data = event.fields.get("data").and_then(|data| data.as_str());
        let Some(bytes) = data.and_then(|data| payload::decode(previous, data)) else {
            return false;
        };
        total += bytes.len();
        if total > DECODED_BYTES_MAX {
            return false;
        }
        previous.clone_from(&bytes);
        // A payload belongs to the event before it.
        take(Moment { event: position.saturating_sub(1), micros: event.micros() }, event, bytes);
    }
    true
}

/// Returns the prefix that the names of a group's servers share.
pub(super) fn group_prefix_of(server: &str) -> &str {
    server.trim_end_matches(|c: char| c.is_ascii_digit())
}

/// Returns whether `part` occurs in `bytes`.
pub(super) fn contains_bytes(bytes: &[u8], part: &[u8]) -> bool {
    part.is_empty()
        || bytes.windows(part.len()).any(|window| window[0] == part[0] && window == part)
}

/// Returns a number as `labgob` encodes it.
pub(super) fn encoded_number(number: u64) -> Vec<u8> {
    let (marker, length): (&[u8], _) = match number {
        0..=250 => (&[], 1),
        251..=0xffff => (&[251], 2),
        0x1_0000..=0xffff_ffff => (&[252], 4),
        _ => (&[253], 8),
    };
    [marker, &number.to_le_bytes()[..length]].concat()
}

/// Returns whether `bytes` has `text` as a whole string: after its length, or in quotes as in JSON.
pub(super) fn contains_string(bytes: &[u8], text: &str) -> bool {
    contains_bytes(bytes, &[&encoded_number(text.len() as u64), text.as_bytes()].concat())
        || contains_bytes(bytes, format!("\"{text}\"").as_bytes())
}
