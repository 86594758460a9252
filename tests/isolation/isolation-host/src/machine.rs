//! Replaces the call by which a runtime goes to sleep.
//!
//! It is a C library function, which a program overrides by defining it. The crate `simulator`
//! replaces the clock and the source of random numbers in the same way.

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
