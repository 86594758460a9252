//! Replaces the calls by which a runtime goes to sleep and by which a thread is started.
//!
//! They are C library functions, which a program overrides by defining them. The crate
//! `simulator` replaces the clock and the source of random numbers in the same way.

#![allow(unsafe_code, reason = "defining a C symbol requires unsafe code")]

use std::ffi::{c_int, c_void};

pub use simulator::clock::clock_gettime;

use crate::outside;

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

/// Overrides `pthread_create(3)`. The sandbox would refuse the thread too, but the test process
/// would not learn of it. The unit tests of this crate keep the C library's function.
#[cfg_attr(not(test), unsafe(no_mangle))]
pub extern "C" fn pthread_create(
    _: *mut c_void,
    _: *const c_void,
    _: *const c_void,
    _: *mut c_void,
) -> c_int {
    outside::report_refused_thread();
    libc::EPERM
}
