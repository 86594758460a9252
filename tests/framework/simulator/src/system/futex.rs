//! Lets a thread observe its own use of `std::sync::Mutex`.
//!
//! A mutex is one word, and calls `futex(2)` only if it is contended: before it sleeps, and after
//! it is unlocked by a thread that had to wait for it. This file defines the C function through
//! which the standard library makes those calls. Every call still goes to the kernel, with two
//! exceptions: a seeded thread's requests for random bytes go to `entropy`, and a deadline on the
//! virtual clock becomes a timeout, which `blocking` may reduce to zero.

#![allow(
    unsafe_code,
    reason = "defining a C symbol and locking a mutex by its address require unsafe code"
)]

use std::{
    cell::Cell,
    sync::atomic::{AtomicU32, Ordering},
};

/// Whether this system lets a thread observe its futex calls.
pub(crate) const IS_OBSERVABLE: bool = cfg!(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
));

const UNLOCKED: u32 = 0;
/// The state of a locked mutex whose owner must wake a waiter.
pub(crate) const CONTENDED: u32 = 2;

/// A call of `futex(2)` that the thread is about to make.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "no call is observed there"))]
pub(crate) enum FutexCall {
    /// The thread sleeps if the word at this address still has the expected value.
    Wait { address: usize, expected: u32 },
    /// The thread wakes a thread that sleeps at this address.
    Wake { address: usize },
}

/// A callback that runs before each futex call on its thread.
type FutexCallObserver = Box<dyn FnMut(FutexCall)>;

thread_local! {
    static OBSERVER: Cell<Option<FutexCallObserver>> = const { Cell::new(None) };
}

/// Calls `observer` before each futex call on this thread, except the observer's own calls, until
/// the returned guard is dropped.
pub(crate) fn install_observer(observer: impl FnMut(FutexCall) + 'static) -> ObserverGuard {
    OBSERVER.set(Some(Box::new(observer)));
    ObserverGuard
}

/// The guard that [`install_observer`] returns. Dropping it removes this thread's observer.
pub(crate) struct ObserverGuard;

impl Drop for ObserverGuard {
    fn drop(&mut self) {
        drop(OBSERVER.take());
    }
}

/// A mutex that belongs to other code, identified by the address at which a thread waited for it.
#[derive(Clone, Copy)]
pub(crate) struct ForeignMutex(usize);

impl ForeignMutex {
    /// Creates a handle to the mutex at `address`.
    ///
    /// # Safety
    /// The address must come from a [`FutexCall::Wait`]. The mutex's owner must stay alive as long
    /// as [`ForeignMutex::try_lock`] is called on the handle, or one of its guards exists.
    pub(crate) unsafe fn from_address(address: usize) -> Self {
        Self(address)
    }

    pub(crate) fn is_at(self, address: usize) -> bool {
        self.0 == address
    }

    /// Tries to lock the mutex in the contended state, like a thread that had to wait for it.
    pub(crate) fn try_lock(self) -> Option<ForeignMutexGuard> {
        let locked = self.state_word().compare_exchange(
            UNLOCKED,
            CONTENDED,
            Ordering::Acquire,
            Ordering::Relaxed,
        );
        locked.is_ok().then(|| ForeignMutexGuard(self))
    }

    /// Returns the atomic integer that holds the mutex's state.
    fn state_word(&self) -> &AtomicU32 {
        // SAFETY: the standard library has passed an `AtomicU32` at this address to the kernel, and
        // it is kept alive (see `from_address`).
        unsafe { &*std::ptr::with_exposed_provenance(self.0) }
    }
}

/// Unlocks the mutex when it is dropped.
pub(crate) struct ForeignMutexGuard(ForeignMutex);

impl Drop for ForeignMutexGuard {
    fn drop(&mut self) {
        self.0.state_word().store(UNLOCKED, Ordering::Release);
        // SAFETY: the call reads and writes no memory.
        #[cfg(target_os = "linux")]
        unsafe {
            libc::syscall(
                libc::SYS_futex,
                self.0.0,
                libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
                1,
            );
        }
    }
}

/// Compiled only on platforms that pass integers to a variadic C function as to any other function.
/// On other platforms, no calls are observed.
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod glibc {
    use std::{
        ffi::{c_long, c_void},
        io, ptr,
        sync::atomic::{AtomicPtr, AtomicU32, Ordering},
        time::Duration,
    };

    use super::{CONTENDED, FutexCall, OBSERVER};
    use crate::{
        blocking,
        system::{
            clock::{self, VirtualDeadline},
            entropy,
        },
    };

    /// The type of the C library's `syscall` function.
    type SyscallFn = unsafe extern "C" fn(c_long, ...) -> c_long;

    /// Replaces the C library's `syscall(2)`.
    ///
    /// # Safety
    /// The requirements of the system call with this number apply.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn syscall(
        number: c_long,
        a: usize,
        b: usize,
        c: usize,
        d: usize,
        e: usize,
        f: usize,
    ) -> c_long {
        if number == libc::SYS_getrandom
            && b > 0
            && entropy::fill_from_seeded_stream(ptr::with_exposed_provenance_mut(a), b)
        {
            return b as c_long;
        }
        if number == libc::SYS_futex {
            match b as i32 & libc::FUTEX_CMD_MASK {
                libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => {
                    notify_observer(FutexCall::Wait { address: a, expected: c as u32 });
                    if d == 0 && c as u32 != CONTENDED {
                        blocking::skips_wait(None, || false);
                    }
                }
                libc::FUTEX_WAKE => notify_observer(FutexCall::Wake { address: a }),
                _ => {}
            }
            // This is how the standard library waits with a deadline on the monotonic clock.
            if b as i32 == libc::FUTEX_WAIT_BITSET | libc::FUTEX_PRIVATE_FLAG
                && f as u32 == u32::MAX
                // SAFETY: the fourth argument of this operation is null or points to a `timespec`.
                && let Some(time) = unsafe { ptr::with_exposed_provenance::<libc::timespec>(d).as_ref() }
                && let Some(deadline) = VirtualDeadline::new(*time)
            {
                // SAFETY: the address and the expected value are passed on unchanged.
                return unsafe { wait_until(a, c, deadline) };
            }
        }
        // SAFETY: the arguments are passed on unchanged.
        unsafe { libc_syscall_function()(number, a, b, c, d, e, f) }
    }

    /// Sleeps while the word at `address` is `expected`, for the time that is left until `deadline`.
    ///
    /// # Safety
    /// The requirements of `FUTEX_WAIT` apply.
    unsafe fn wait_until(address: usize, expected: usize, deadline: VirtualDeadline) -> c_long {
        let timeout = deadline.timeout();
        // SAFETY: the caller waits for an `AtomicU32` at this address.
        let word = unsafe { &*ptr::with_exposed_provenance::<AtomicU32>(address) };
        let is_woken = || word.load(Ordering::Acquire) != expected as u32;
        let is_skipped = blocking::skips_wait(timeout, is_woken);
        let timeout = if is_skipped { Some(Duration::ZERO) } else { timeout };
        let timeout = timeout.map(clock::to_timespec);
        let timeout = timeout.as_ref().map_or(ptr::null(), ptr::from_ref);
        let operation = c_long::from(libc::FUTEX_WAIT | libc::FUTEX_PRIVATE_FLAG);
        // SAFETY: `timeout` is null or points to a local variable.
        let result = unsafe {
            libc_syscall_function()(libc::SYS_futex, address, operation, expected, timeout)
        };
        if result < 0 && io::Error::last_os_error().raw_os_error() == Some(libc::ETIMEDOUT) {
            deadline.expire();
        }
        result
    }

    /// Passes a futex call to this thread's observer, if it has one.
    fn notify_observer(call: FutexCall) {
        // Take the observer out of its cell while it runs, so that it does not observe itself.
        if let Ok(Some(mut observer)) = OBSERVER.try_with(std::cell::Cell::take) {
            observer(call);
            OBSERVER.set(Some(observer));
        }
    }

    /// Returns the C library's `syscall`. It is not cached in a `OnceLock`, which may itself call
    /// `syscall` to wait.
    fn libc_syscall_function() -> SyscallFn {
        static ORIGINAL: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
        let mut found = ORIGINAL.load(Ordering::Relaxed);
        if found.is_null() {
            // SAFETY: the name is NUL-terminated.
            found = unsafe { libc::dlsym(libc::RTLD_NEXT, c"syscall".as_ptr()) };
            assert!(!found.is_null(), "the function `syscall` was not found in the C library");
            ORIGINAL.store(found, Ordering::Relaxed);
        }
        // SAFETY: `found` points to the C library's `syscall`, whose signature is `SyscallFn`.
        unsafe { std::mem::transmute::<*mut c_void, SyscallFn>(found) }
    }
}
