//! A snapshot that is written to a file of its own, in slices: saves go on between them.
//!
//! **No log may begin after a snapshot that is not durable.** So the log stays whole while a snapshot is written: a
//! crash finds the earlier snapshot and all entries since. Raft compacts its log only when the last slice is synced.
//! The save that does so has the same bytes, so they are not written again.

use std::{io, mem};

use bytes::Bytes;

use super::{
    files::{File, drop_aside},
    frame::SnapshotFile,
};

/// The largest slice: the next save waits for it.
const SLICE_BYTES_MAX: usize = 2 << 20;
/// A short snapshot has so many slices, too: so every test tries what can happen between them.
const SLICES_MIN: usize = 4;

/// A snapshot that no log refers to yet.
pub(super) struct SlicedSnapshot {
    number: u64,
    bytes: Bytes,
    file: Box<dyn File>,
    /// How much of it is durable, and the checksum of that.
    written: usize,
    crc: crc32fast::Hasher,
}

impl SlicedSnapshot {
    /// Nothing is written yet. `file` is called by the same `number`.
    pub(super) fn new(number: u64, bytes: Bytes, file: Box<dyn File>) -> Self {
        SlicedSnapshot { number, bytes, file, written: 0, crc: crc32fast::Hasher::new() }
    }

    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Whether these very bytes are being written. To compare them would take too long.
    pub(super) fn is_of(&self, snapshot: &Bytes) -> bool {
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
            && let Some(mapped) = self.file.mapped()
        {
            drop_aside(mem::replace(&mut self.bytes, mapped));
        }
        Ok(())
    }

    /// The snapshot: from the file, once all of it is there.
    pub(super) fn bytes(&self) -> Bytes {
        self.bytes.clone()
    }

    /// What a log has to say of it, once all of it is durable.
    pub(super) fn whole(&self) -> Option<SnapshotFile> {
        let (number, bytes, crc) = (self.number, self.written as u64, self.crc.clone().finalize());
        (self.written == self.bytes.len()).then_some(SnapshotFile { number, bytes, crc })
    }
}
