//! Writes a snapshot to its own file in slices, so that other saves can proceed between them.
//!
//! **A log must never refer to a snapshot that is not durable.** Raft therefore compacts its log
//! only after the last slice has been synced. A crash before that leaves the previous snapshot and
//! all entries since. The save that compacts the log passes the same bytes, which are recognised
//! and not written again.

use std::{fmt, io, mem};

use bytes::Bytes;

use super::{
    files::{File, Folder, drop_in_background},
    frame::SnapshotFile,
    journal::{snapshot_name, temporary_name},
};

/// The maximum size of a slice. A save may have to wait for one slice.
const SLICE_BYTES_MAX: usize = 2 << 20;
/// Even a small snapshot is split into this many slices, so that tests cover the steps between
/// them.
const SLICES_MIN: usize = 4;

/// The consecutive parts of a snapshot, each of which is encoded when it is needed. The disk's
/// thread does that between two saves, so a part should have at most about 2 MB, and the iterator
/// must not block or panic.
pub type SnapshotParts = Box<dyn Iterator<Item = Bytes> + Send>;

/// A snapshot that is not on the disk yet.
pub enum NewSnapshot {
    /// A snapshot that is in memory.
    Whole(Bytes),
    /// A snapshot that is encoded into its file, so that it is never in memory as a whole.
    InParts {
        /// The parts, which must not all be empty.
        parts: SnapshotParts,
        /// The approximate size of all parts together.
        bytes: usize,
    },
}

impl NewSnapshot {
    /// Returns the size in bytes, which is approximate for a snapshot in parts.
    pub fn size(&self) -> usize {
        match self {
            NewSnapshot::Whole(bytes) => bytes.len(),
            NewSnapshot::InParts { bytes, .. } => *bytes,
        }
    }
}

impl fmt::Debug for NewSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewSnapshot").field("size", &self.size()).finish()
    }
}

/// A snapshot that is written to its file one slice at a time. No log refers to it yet.
pub(super) struct SlicedSnapshot {
    number: u64,
    /// The snapshot, which is `Whole` at the latest when all of it is durable.
    snapshot: NewSnapshot,
    /// The bytes that are encoded, but not written.
    unwritten: Bytes,
    file: Box<dyn File>,
    /// The number of bytes that are durable, and their checksum.
    written: usize,
    crc: crc32fast::Hasher,
}

impl SlicedSnapshot {
    /// Prepares to write `snapshot` to the empty `file`, whose name contains `number`.
    pub(super) fn new(number: u64, snapshot: NewSnapshot, file: Box<dyn File>) -> Self {
        let unwritten = match &snapshot {
            NewSnapshot::Whole(bytes) => bytes.clone(),
            NewSnapshot::InParts { .. } => Bytes::new(),
        };
        let crc = crc32fast::Hasher::new();
        SlicedSnapshot { number, snapshot, unwritten, file, written: 0, crc }
    }

    pub(super) fn file_number(&self) -> u64 {
        self.number
    }

    /// Returns whether `snapshot` is the one being written. Compares addresses, because comparing
    /// the contents would be too slow.
    pub(super) fn is_writing(&self, snapshot: &Bytes) -> bool {
        self.bytes().is_some_and(|bytes| bytes.as_ptr_range() == snapshot.as_ptr_range())
    }

    /// Makes the next slice durable. The file is in `folder`.
    pub(super) fn write_slice(&mut self, folder: &dyn Folder) -> io::Result<()> {
        if self.unwritten.is_empty()
            && let NewSnapshot::InParts { parts, .. } = &mut self.snapshot
        {
            let Some(part) = parts.next() else {
                let name = temporary_name(&snapshot_name(self.number));
                let read = || folder.read(&name).map(Bytes::from);
                self.snapshot =
                    NewSnapshot::Whole(self.file.map_into_memory().map_or_else(read, Ok)?);
                return Ok(());
            };
            self.unwritten = part;
        }
        let slice_bytes = self.snapshot.size().div_ceil(SLICES_MIN).clamp(1, SLICE_BYTES_MAX);
        let slice = self.unwritten.split_to(slice_bytes.min(self.unwritten.len()));
        self.file.write(&slice)?;
        self.file.sync()?;
        self.crc.update(&slice);
        self.written += slice.len();
        if self.file_if_complete().is_some()
            && let Some(mapped) = self.file.map_into_memory()
        {
            let whole = mem::replace(&mut self.snapshot, NewSnapshot::Whole(mapped));
            drop_in_background((whole, slice, mem::take(&mut self.unwritten)));
        }
        Ok(())
    }

    /// Returns the snapshot, unless parts of it are missing. Once it is complete, it is mapped from
    /// its file.
    pub(super) fn bytes(&self) -> Option<&Bytes> {
        match &self.snapshot {
            NewSnapshot::Whole(bytes) => Some(bytes),
            NewSnapshot::InParts { .. } => None,
        }
    }

    /// Returns the description that a log needs of this snapshot, once all of it is durable.
    pub(super) fn file_if_complete(&self) -> Option<SnapshotFile> {
        let (number, bytes, crc) = (self.number, self.written as u64, self.crc.clone().finalize());
        (self.written == self.bytes()?.len()).then_some(SnapshotFile { number, bytes, crc })
    }
}
