//! Encodes and decodes the core's persistent state with `labgob`. The persister stores the
//! [`Head`], and one byte string, called a record, for each log entry.

use std::ops::Range;

use bytes::Bytes;
use labgob::Tag;

use crate::{
    log::Entry,
    persister::{Change, Persister},
    ready::{Head, Persist},
    state::Saved,
};

/// Each stored value starts with one of these type tags. Changing them makes old data unreadable.
const HEAD_TAG: Tag = Tag::new("raft::ready::Head");
const ENTRY_TAG: Tag = Tag::new("raft::log::Entry");

// lab: 2C
/// Saves the changes to the *Persistent state* of Figure 2 and to the snapshot, in one atomic step.
///
/// A [`Change`] has the fields `head`, `keep`, `append` and `snapshot`. It numbers the records by
/// log index, so `keep` starts just after the snapshot, or at 1, and ends before `persist.from`. The
/// head and each record are encoded by their tag.
///
/// Pass the change to [`Persister::save`]. `node.rs` sends the messages that depend on it only
/// afterwards.
pub(crate) fn save(persister: &Persister, persist: Persist) {
    let Persist { head, from, entries, snapshot } = persist;
    debug_assert!(labgob::check_round_trip(&head) && entries.iter().all(labgob::check_round_trip));
    // In memory, this saves at once, like `Persister::save`. A backend on a disk waits by itself.
    persister.save_later(Change {
        head: HEAD_TAG.encode(&head).expect("a head can be encoded").into(),
        // Stored entries outside this range are dropped.
        keep: head.last_included_index + 1..from,
        append: encode_entries(&entries),
        snapshot,
    });
}

/// Encodes each entry as a record. All records share one allocation.
fn encode_entries(entries: &[Entry]) -> Vec<Bytes> {
    let mut bytes = Vec::with_capacity(entries.iter().map(|entry| entry.command.len() + 16).sum());
    let mut encode = |entry| {
        let start = bytes.len();
        ENTRY_TAG.encode_into(entry, &mut bytes).expect("an entry can be encoded");
        start..bytes.len()
    };
    let parts: Vec<Range<usize>> = entries.iter().map(&mut encode).collect();
    let bytes = Bytes::from(bytes);
    parts.into_iter().map(|part| bytes.slice(part)).collect()
}

// lab: 2C
/// Reads the *Persistent state* of Figure 2 and the snapshot, as [`save`] has written them. A
/// leader needs the snapshot in order to send it. A server's first start does not call this function.
///
/// Panics if they cannot be decoded, because a server that has lost part of its state must not take
/// part.
pub(crate) fn restore(persister: &Persister) -> Saved {
    let state = persister.raft_state();
    let head: Head =
        HEAD_TAG.decode(&state.head).unwrap_or_else(|e| panic!("saved Raft state: {e}"));
    let entry = |record: &bytes::Bytes| -> Entry {
        ENTRY_TAG.decode(record).unwrap_or_else(|e| panic!("saved log entry: {e}"))
    };
    Saved {
        head,
        entries: state.records.iter().map(entry).collect(),
        snapshot: persister.read_snapshot(),
    }
}
