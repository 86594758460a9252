//! What the processes of a search report to each other: some numbers in memory that they share.

#![allow(unsafe_code, reason = "memory that outlives a fork can only be had from the system")]

use std::{
    io,
    ptr::{self, NonNull},
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
};

/// Seen by all processes that come from this one.
#[derive(Debug)]
pub(crate) struct Board(NonNull<Shared>);

#[derive(Debug, Default)]
struct Shared {
    tried: AtomicU64,
    is_over: AtomicBool,
    has_failed: AtomicBool,
}

// SAFETY: there are atomics behind it, and it is never unmapped.
unsafe impl Send for Board {}
// SAFETY: as above.
unsafe impl Sync for Board {}

impl Board {
    pub(crate) fn new() -> io::Result<Board> {
        let (access, kind) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
        // SAFETY: new memory, at a place that the system chooses.
        let memory = unsafe { libc::mmap(ptr::null_mut(), size_of::<Shared>(), access, kind, -1, 0) };
        if memory == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let place = NonNull::new(memory.cast::<Shared>()).ok_or_else(|| io::Error::other("no memory"))?;
        // SAFETY: it is large enough, begins at a page, and nobody else knows it yet.
        unsafe { place.write(Shared::default()) };
        Ok(Board(place))
    }

    fn shared(&self) -> &Shared {
        // SAFETY: written in `new`, and never unmapped.
        unsafe { self.0.as_ref() }
    }

    /// One schedule more has been tried.
    pub(crate) fn count(&self) {
        self.shared().tried.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn tried(&self) -> u64 {
        self.shared().tried.load(Ordering::Relaxed)
    }

    /// Ends the search. True for the process that does it.
    pub(crate) fn end(&self) -> bool {
        !self.shared().is_over.swap(true, Ordering::AcqRel)
    }

    /// A schedule has broken something. No code under test can take that back.
    pub(crate) fn fail(&self) {
        self.shared().has_failed.store(true, Ordering::Release);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.shared().has_failed.load(Ordering::Acquire)
    }

    pub(crate) fn is_over(&self) -> bool {
        self.shared().is_over.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: of several processes that find something at the same time, one reports it.
    #[test]
    fn a_search_is_ended_once() {
        let board = Board::new().expect("there is memory");
        assert_eq!([board.is_over(), board.end(), board.end(), board.is_over()], [false, true, false, true]);
    }
}
