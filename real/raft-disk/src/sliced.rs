//! Writes a snapshot to its own file in slices, so that other saves can proceed between them.
//!
//! **A log must never refer to a snapshot that is not durable.** Raft therefore compacts its log
//! only after the last slice has been synced. A crash before that leaves the previous snapshot and
//! all entries since. The save that compacts the log passes the same bytes, which are recognised
//! and not written again.

use std::{io, mem};

use bytes::Bytes;

use super::{
    files::{File, drop_in_background},
    frame::SnapshotFile,
};

/// The maximum size of a slice. A save may have to wait for one slice.
const SLICE_BYTES_MAX: usize = 2 << 20;
/// Even a small snapshot is split into this many slices, so that tests cover the steps between
/// them.
const SLICES_MIN: usize = 4;

/// A snapshot that is written to its file one slice at a time. No log refers to it yet.
pub(super) struct SlicedSnapshot {
    number: u64,
    bytes: Bytes,
    file: Box<dyn File>,
    /// The number of bytes that are durable, and their checksum.
    written: usize,
    crc: crc32fast::Hasher,
}

impl SlicedSnapshot {
    /// Prepares to write `bytes` to the empty `file`, whose name contains `number`.
    pub(super) fn new(number: u64, bytes: Bytes, file: Box<dyn File>) -> Self {
        SlicedSnapshot { number, bytes, file, written: 0, crc: crc32fast::Hasher::new() }
    }

    pub(super) fn file_number(&self) -> u64 {
        self.number
    }

    /// Returns whether `snapshot` is the one being written. Compares addresses, because comparing
    /// the contents would be too slow.
    pub(super) fn is_writing(&self, snapshot: &Bytes) -> bool {
        self.bytes.as_ptr_range() == snapshot.as_ptr_range()
    }

    /// Makes the next slice durable.
    pub(super) fn write_slice(&mut self) -> io::Result<()> {
        let slice_bytes = self.bytes.len().div_ceil(SLICES_MIN).min(SLICE_BYTES_MAX);
        let rest = &self.bytes[self.written..];
        let slice = &rest[..slice_bytes.min(rest.len())];
        self.file.write(slice)?;
        self.file.sync()?;
        self.crc.update(slice);
        self.written += slice.len();
        if self.written == self.bytes.len()
            && let Some(mapped) = self.file.map_into_memory()
        {
            drop_in_background(mem::replace(&mut self.bytes, mapped));
        }
        Ok(())
    }

    /// Returns the snapshot. Once it is complete, it is mapped from its file.
    pub(super) fn bytes(&self) -> Bytes {
        self.bytes.clone()
    }

    /// Returns the description that a log needs of this snapshot, once all of it is durable.
    pub(super) fn file_if_complete(&self) -> Option<SnapshotFile> {
        let (number, bytes, crc) = (self.number, self.written as u64, self.crc.clone().finalize());
        (self.written == self.bytes.len()).then_some(SnapshotFile { number, bytes, crc })
    }
}
