//! Counts or refuses the threads of this process, by defining the C function that starts them on
//! Linux. The count in `/proc` would not do, because the sandboxes of graded runs hide it.

#![allow(unsafe_code, reason = "defining and calling C functions requires unsafe code")]

use std::sync::{
    OnceLock,
    atomic::{AtomicUsize, Ordering},
};

use super::futex::IS_OBSERVABLE;

/// The number of threads that have been started, and whose function has not returned yet.
static RUNNING: AtomicUsize = AtomicUsize::new(0);
/// The function that reports a refused thread, if this process refuses threads.
static REPORT_REFUSAL: OnceLock<fn()> = OnceLock::new();

/// Makes every later attempt to start a thread call `report` and then fail.
pub fn refuse_threads(report: fn()) {
    REPORT_REFUSAL.get_or_init(|| report);
}

/// Returns the number of running threads apart from the main thread, if this system lets us count
/// them. Everything that a thread has done is visible once it is no longer counted.
pub(crate) fn count() -> Option<usize> {
    IS_OBSERVABLE.then(|| RUNNING.load(Ordering::Acquire))
}

/// Returns a number that identifies the chain of calls that has led to this one. This takes
/// microseconds, whereas finding the source lines takes a tenth of a second.
pub(crate) fn hash_of_stack() -> u64 {
    use std::hash::{DefaultHasher, Hash, Hasher};

    let mut addresses = [std::ptr::null_mut::<std::ffi::c_void>(); 32];
    // SAFETY: the call writes at most this many addresses.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    unsafe {
        libc::backtrace(addresses.as_mut_ptr(), addresses.len() as std::ffi::c_int);
    }
    let mut hasher = DefaultHasher::new();
    addresses.as_mut_slice().hash(&mut hasher);
    hasher.finish()
}

/// Compiled on the same platforms as the replacement of `syscall`.
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod glibc {
    use std::{
        ffi::{c_int, c_void},
        sync::atomic::Ordering,
    };

    use libc::{pthread_attr_t, pthread_t};

    use super::{REPORT_REFUSAL, RUNNING};

    /// The function that a thread runs.
    type ThreadFn = unsafe extern "C" fn(*mut c_void) -> *mut c_void;
    /// The type of the C library's `pthread_create`.
    type CreateFn =
        unsafe extern "C" fn(*mut pthread_t, *const pthread_attr_t, ThreadFn, *mut c_void) -> c_int;

    /// Replaces the C library's `pthread_create(3)`.
    ///
    /// # Safety
    /// The requirements of that function apply.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn pthread_create(
        thread: *mut pthread_t,
        attributes: *const pthread_attr_t,
        function: ThreadFn,
        argument: *mut c_void,
    ) -> c_int {
        if let Some(report) = REPORT_REFUSAL.get() {
            report();
            return libc::EPERM;
        }
        // SAFETY: the name is NUL-terminated, and the function of that name has this signature.
        let original: Option<CreateFn> = unsafe {
            std::mem::transmute(libc::dlsym(libc::RTLD_NEXT, c"pthread_create".as_ptr()))
        };
        let original = original.expect("the C library defines `pthread_create`");
        let start = Box::into_raw(Box::new((function, argument)));
        RUNNING.fetch_add(1, Ordering::Relaxed);
        // SAFETY: `start` is what `run_counted` requires, and the other arguments are unchanged.
        let error = unsafe { original(thread, attributes, run_counted, start.cast()) };
        if error != 0 {
            RUNNING.fetch_sub(1, Ordering::Relaxed);
            // SAFETY: no thread has been started, so the box is still ours.
            drop(unsafe { Box::from_raw(start) });
        }
        error
    }

    /// Runs a thread's function, and then stops counting the thread.
    ///
    /// # Safety
    /// `start` must own a box with the function and its argument.
    unsafe extern "C" fn run_counted(start: *mut c_void) -> *mut c_void {
        // SAFETY: the caller guarantees the type and the ownership of `start`.
        let (function, argument) =
            *unsafe { Box::from_raw(start.cast::<(ThreadFn, *mut c_void)>()) };
        // SAFETY: the caller of `pthread_create` has asked for this call.
        let result = unsafe { function(argument) };
        RUNNING.fetch_sub(1, Ordering::Release);
        result
    }
}
