//! Counters in shared memory, through which the processes of a search communicate.

#![allow(unsafe_code, reason = "memory that forked processes share requires a call of mmap")]

use std::{
    io,
    ptr::{self, NonNull},
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
};

/// A handle to memory that is shared with all processes forked from this one.
#[derive(Debug)]
pub(crate) struct SharedSearchState(NonNull<SearchCounters>);

/// The state that all processes of a search share: the number of schedules tried, whether the
/// search is over, and whether a schedule has failed.
#[derive(Debug, Default)]
struct SearchCounters {
    tried: AtomicU64,
    is_over: AtomicBool,
    has_failed: AtomicBool,
}

// SAFETY: the pointer refers only to atomics, and the memory is never unmapped.
unsafe impl Send for SharedSearchState {}
// SAFETY: the pointer refers only to atomics, which threads may share.
unsafe impl Sync for SharedSearchState {}

impl SharedSearchState {
    pub(crate) fn new() -> io::Result<SharedSearchState> {
        let (access, kind) =
            (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
        // SAFETY: this maps new memory at an address that the system chooses.
        let memory = unsafe {
            libc::mmap(ptr::null_mut(), size_of::<SearchCounters>(), access, kind, -1, 0)
        };
        if memory == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        let place = NonNull::new(memory.cast::<SearchCounters>())
            .ok_or_else(|| io::Error::other("mmap returned a null pointer"))?;
        // SAFETY: the memory is large enough, page-aligned, and not yet shared.
        unsafe { place.write(SearchCounters::default()) };
        Ok(SharedSearchState(place))
    }

    fn shared_counters(&self) -> &SearchCounters {
        // SAFETY: `new` initialized the memory, and it is never unmapped.
        unsafe { self.0.as_ref() }
    }

    /// Counts one more schedule as tried.
    pub(crate) fn count_tried_schedule(&self) {
        self.shared_counters().tried.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns how many schedules all processes of the search have tried so far.
    pub(crate) fn tried_schedule_count(&self) -> u64 {
        self.shared_counters().tried.load(Ordering::Relaxed)
    }

    /// Ends the search. Returns true only for the first process that does so.
    pub(crate) fn end_search(&self) -> bool {
        !self.shared_counters().is_over.swap(true, Ordering::AcqRel)
    }

    /// Records that a schedule has failed. The code under test cannot undo this.
    pub(crate) fn record_failure(&self) {
        self.shared_counters().has_failed.store(true, Ordering::Release);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.shared_counters().has_failed.load(Ordering::Acquire)
    }

    pub(crate) fn is_over(&self) -> bool {
        self.shared_counters().is_over.load(Ordering::Acquire)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If several processes find a failure at the same time, only one reports it.
    #[test]
    fn only_the_first_caller_ends_a_search() {
        let board = SharedSearchState::new().expect("there is memory");
        assert_eq!(
            [board.is_over(), board.end_search(), board.end_search(), board.is_over()],
            [false, true, false, true]
        );
    }
}
