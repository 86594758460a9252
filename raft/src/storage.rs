//! Encodes the core's state with `labgob`, and decodes it. The persister stores a head, and a byte string (record) for each log entry.

use std::ops::Range;

use bytes::Bytes;
use labgob::Tag;

use crate::{
    log::Entry,
    persister::{Change, Persister},
    ready::{Head, Persist},
    state::Saved,
};

/// Each stored value begins with one of these type tags: changing them makes old data unreadable.
const HEAD: Tag = Tag::new("raft::ready::Head");
const ENTRY: Tag = Tag::new("raft::log::Entry");

// lab: 2C, until then: persister.save_later(Change::default());
/// Saves what has changed, as one atomic step: Figure 2's *Persistent state* and the snapshot.
pub(crate) fn save(persister: &Persister, persist: Persist) {
    let Persist { head, from, entries, snapshot } = persist;
    debug_assert!(labgob::check_round_trip(&head) && entries.iter().all(labgob::check_round_trip));
    // In the labs this is saved on return; only a disk finishes later.
    persister.save_later(Change {
        head: HEAD.encode(&head).expect("a head can be encoded").into(),
        // Stored entries outside this range are dropped.
        keep: head.last_included_index + 1..from,
        append: records(&entries),
        snapshot,
    });
}

/// The entries as bytes, in one allocation for all of them.
fn records(entries: &[Entry]) -> Vec<Bytes> {
    let mut bytes = Vec::with_capacity(entries.iter().map(|entry| entry.command.len() + 16).sum());
    let mut encode = |entry| {
        let start = bytes.len();
        ENTRY.encode_into(entry, &mut bytes).expect("an entry can be encoded");
        start..bytes.len()
    };
    let parts: Vec<Range<usize>> = entries.iter().map(&mut encode).collect();
    let bytes = Bytes::from(bytes);
    parts.into_iter().map(|part| bytes.slice(part)).collect()
}

// lab: 2C
/// Reads what [`save`] has written: Figure 2's *Persistent state*, and the snapshot.
///
/// Panics if the bytes are not what [`save`] wrote: a server must not go on with half a memory.
pub(crate) fn restore(persister: &Persister) -> Saved {
    let state = persister.raft_state();
    let head: Head = HEAD.decode(&state.head).unwrap_or_else(|e| panic!("saved Raft state: {e}"));
    let entry = |record: &bytes::Bytes| -> Entry {
        ENTRY.decode(record).unwrap_or_else(|e| panic!("saved log entry: {e}"))
    };
    Saved { head, entries: state.records.iter().map(entry).collect(), snapshot: persister.read_snapshot() }
}
