//! What the code under test takes for the machine: the clock, and the question by which a runtime goes to sleep.
//!
//! Both are functions of the C library. A program that defines them itself has its own; the run's randomness comes in the same way (crate
//! `simulator`, `entropy`).

#![allow(unsafe_code, reason = "a C symbol can only be defined this way")]

use std::{
    ffi::{c_int, c_void},
    sync::atomic::{AtomicU64, Ordering},
};

use crate::outside;

const SECOND: u64 = 1_000_000_000;
/// No clock begins at zero: code that subtracts an hour from now must find a moment.
const MONOTONIC_START: i64 = 1_000_000;
/// The first lecture of the course whose labs these are.
const CALENDAR_START: i64 = 1_642_000_000;

/// The run's clock, in nanoseconds.
static NOW: AtomicU64 = AtomicU64::new(0);

/// What time it is from now on.
pub(crate) fn set_clock(now: u64) {
    NOW.store(now, Ordering::Relaxed);
}

/// `clock_gettime(2)`: whatever clock is asked for, time passes when the run says so.
///
/// # Safety
/// `time` must be valid for writes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    let now = NOW.load(Ordering::Relaxed);
    let start = if clock == libc::CLOCK_REALTIME { CALENDAR_START } else { MONOTONIC_START };
    let (seconds, rest) = ((now / SECOND).cast_signed(), (now % SECOND).cast_signed());
    // SAFETY: the caller vouches for it.
    unsafe { time.write(libc::timespec { tv_sec: start + seconds, tv_nsec: rest }) };
    0
}

/// `epoll_wait(2)`: no task can go on, and the next timer is due in `timeout` milliseconds; -1 stands for never. There is nothing else to wait for: the
/// process has neither sockets nor threads.
///
/// # Safety
/// None: the arguments that point somewhere are not used.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn epoll_wait(_: c_int, _: *mut c_void, _: c_int, timeout: c_int) -> c_int {
    // A busy runtime looks now and then whether something has come, and does not wait.
    if timeout != 0 {
        outside::stand_still(u32::try_from(timeout).ok());
    }
    0
}
