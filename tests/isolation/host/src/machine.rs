//! Replaces two system services for the code under test: the clock, and the call by which a runtime
//! goes to sleep.
//!
//! Both are C library functions, which a program overrides by defining them itself. The module
//! `entropy` of the crate `simulator` replaces the source of random numbers in the same way.

#![allow(unsafe_code, reason = "defining a C symbol requires unsafe code")]

use std::{
    ffi::{c_int, c_void},
    sync::atomic::{AtomicU64, Ordering},
};

use crate::outside;

/// The number of nanoseconds in a second.
const NANOS_PER_SECOND: u64 = 1_000_000_000;
/// The initial value of the monotonic clock, in seconds. It is not zero, so that code can subtract
/// an hour from the current time.
const MONOTONIC_START_SECONDS: i64 = 1_000_000;
/// The Unix time at which the calendar clock starts, around the course's first lecture.
const CALENDAR_START_UNIX_SECONDS: i64 = 1_642_000_000;

/// The current time in nanoseconds, as the test process last sent it.
static NOW: AtomicU64 = AtomicU64::new(0);

/// Sets the current time, in nanoseconds.
pub(crate) fn set_clock(now: u64) {
    NOW.store(now, Ordering::Relaxed);
}

/// Overrides `clock_gettime(2)`. Every clock advances only when the test process sends a new time.
///
/// # Safety
/// `time` must be valid for writes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    let now = NOW.load(Ordering::Relaxed);
    let start = if clock == libc::CLOCK_REALTIME {
        CALENDAR_START_UNIX_SECONDS
    } else {
        MONOTONIC_START_SECONDS
    };
    let (seconds, rest) =
        ((now / NANOS_PER_SECOND).cast_signed(), (now % NANOS_PER_SECOND).cast_signed());
    // SAFETY: the caller guarantees that `time` is valid for writes.
    unsafe { time.write(libc::timespec { tv_sec: start + seconds, tv_nsec: rest }) };
    0
}

/// Overrides `epoll_wait(2)`. The runtime calls it when no task can proceed and the next timer is
/// due in `timeout` milliseconds, where -1 means never. There is nothing else to wait for, because
/// the process has neither sockets nor threads.
///
/// # Safety
/// There are no requirements, because the pointer argument is not used.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn epoll_wait(_: c_int, _: *mut c_void, _: c_int, timeout: c_int) -> c_int {
    // A runtime that still has work to do calls this function now and then with a timeout of zero.
    // Only a call with another timeout shows that all tasks are waiting.
    if timeout != 0 {
        outside::end_idle_turn(u32::try_from(timeout).ok());
    }
    0
}
