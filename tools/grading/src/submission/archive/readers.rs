//! Readers that limit how much of an archive the libraries can load into memory.
//!
//! The crates `tar` and `zip` read headers of any length before they return an entry. So the limits
//! are enforced below them, where they cover every kind of header.

use std::{
    cell::Cell,
    io::{self, ErrorKind, Read, Seek, SeekFrom},
};

/// The number of bytes that a [`LimitedReader`] may still read. The crates `tar` and `zip` take
/// ownership of their reader, so we keep this counter outside it, where we can still set it before
/// each call to them.
#[derive(Default)]
pub(super) struct ReadBudget {
    left: Cell<u64>,
    is_exceeded: Cell<bool>,
}

impl ReadBudget {
    /// Calls `read`, and returns its result with the number of bytes that it has read. If it tries
    /// to read more than `bytes_max`, fails with the error that `exceeded` returns.
    pub(super) fn spend<T>(
        &self,
        bytes_max: u64,
        read: impl FnOnce() -> io::Result<T>,
        exceeded: impl FnOnce() -> io::Error,
    ) -> io::Result<(T, u64)> {
        self.left.set(bytes_max);
        let result = read();
        // A library may replace or ignore the reader's error.
        if self.is_exceeded.get() {
            return Err(exceeded());
        }
        Ok((result?, bytes_max - self.left.get()))
    }
}

/// A reader that fails when its budget is used up. Seeking is free.
pub(super) struct LimitedReader<'a, R> {
    pub(super) inner: R,
    pub(super) budget: &'a ReadBudget,
}

impl<R: Read> Read for LimitedReader<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        let Some(left) = self.budget.left.get().checked_sub(length as u64) else {
            self.budget.is_exceeded.set(true);
            return Err(ErrorKind::FileTooLarge.into());
        };
        self.budget.left.set(left);
        Ok(length)
    }
}

impl<R: Seek> Seek for LimitedReader<'_, R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.inner.seek(to)
    }
}

/// A stream that seeks forwards by discarding bytes, up to a position of `bytes_max`.
pub(super) struct ForwardReader<R> {
    inner: R,
    position: u64,
    bytes_max: u64,
}

impl<R> ForwardReader<R> {
    pub(super) fn new(inner: R, bytes_max: u64) -> Self {
        Self { inner, position: 0, bytes_max }
    }
}

impl<R: Read> Read for ForwardReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        self.position += length as u64;
        Ok(length)
    }
}

impl<R: Read> Seek for ForwardReader<R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let SeekFrom::Current(distance @ 0..) = to else {
            return Err(ErrorKind::Unsupported.into());
        };
        let distance = distance.unsigned_abs();
        if self.position + distance > self.bytes_max {
            return Err(super::too_large(&format!("more than {} GB", self.bytes_max >> 30)));
        }
        if io::copy(&mut self.by_ref().take(distance), &mut io::sink())? < distance {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        Ok(self.position)
    }
}
