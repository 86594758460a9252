//! A waker that records a backtrace whenever it is cloned.
//!
//! Whatever a task waits for stores the task's waker, so the innermost future clones it. The
//! standard library's safe wakers cannot observe their clones, which is why this file builds its
//! own vtable.

#![allow(unsafe_code, reason = "only a waker with a custom vtable can observe its clones")]

use std::{
    backtrace::Backtrace,
    mem,
    sync::{Arc, Mutex, PoisonError},
    task::{RawWaker, RawWakerVTable, Waker},
};

/// The maximum number of backtraces that are recorded for one task.
pub(super) const BACKTRACES_PER_TASK_MAX: usize = 8;

static VTABLE: RawWakerVTable = RawWakerVTable::new(clone, wake, wake_by_ref, drop_waker);

/// The state that a waker which records backtraces shares with its clones.
pub(super) struct BacktraceWaker {
    real: Waker,
    stacks: Mutex<Vec<Backtrace>>,
}

impl BacktraceWaker {
    /// Creates the state of a waker that forwards wake-ups to `real`.
    pub(super) fn new(real: Waker) -> Arc<Self> {
        Arc::new(Self { real, stacks: Mutex::default() })
    }

    /// Returns a waker that records a backtrace in this `BacktraceWaker` whenever it is cloned.
    pub(super) fn waker(self: &Arc<Self>) -> Waker {
        // SAFETY: the pointer comes from an `Arc<Leaf>` whose reference count the new waker owns,
        // as all functions of the vtable expect. `BacktraceWaker` is `Send` and `Sync`.
        unsafe { Waker::from_raw(RawWaker::new(Arc::into_raw(self.clone()).cast(), &VTABLE)) }
    }

    /// Takes the backtraces of the calls that cloned the waker.
    pub(super) fn take_backtraces(&self) -> Vec<Backtrace> {
        mem::take(&mut *self.stacks.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Records the caller's backtrace if a query for the waiting tasks is in progress, up to a
    /// limit per task.
    fn capture_backtrace_if_querying(&self) {
        if super::IS_QUERYING.load(std::sync::atomic::Ordering::Relaxed) {
            let mut stacks = self.stacks.lock().unwrap_or_else(PoisonError::into_inner);
            if stacks.len() < BACKTRACES_PER_TASK_MAX {
                stacks.push(Backtrace::force_capture());
            }
        }
    }
}

/// # Safety
/// `leaf` must be the data pointer of a live waker with this vtable.
unsafe fn clone(leaf: *const ()) -> RawWaker {
    // SAFETY: the original waker keeps its reference count, and the clone gets its own.
    let this = unsafe {
        Arc::increment_strong_count(leaf.cast::<BacktraceWaker>());
        &*leaf.cast::<BacktraceWaker>()
    };
    this.capture_backtrace_if_querying();
    RawWaker::new(leaf, &VTABLE)
}

/// # Safety
/// As for [`clone`]. The call consumes the waker.
unsafe fn wake(leaf: *const ()) {
    // SAFETY: this takes over the reference count of the consumed waker.
    unsafe { Arc::from_raw(leaf.cast::<BacktraceWaker>()) }.real.wake_by_ref();
}

/// # Safety
/// As for [`clone`].
unsafe fn wake_by_ref(leaf: *const ()) {
    // SAFETY: the waker stays alive, and so does its `BacktraceWaker`.
    unsafe { &*leaf.cast::<BacktraceWaker>() }.real.wake_by_ref();
}

/// # Safety
/// As for [`clone`]. The call consumes the waker.
unsafe fn drop_waker(leaf: *const ()) {
    // SAFETY: this takes over the reference count of the consumed waker.
    drop(unsafe { Arc::from_raw(leaf.cast::<BacktraceWaker>()) });
}
