//! Holds a thread that is about to end the process, so that the watchdog can take its backtrace.
//!
//! A stack overflow and an abort arrive as signals, and `exit` calls a registered function. Each
//! handler waits until [`release`] is called, and then lets the process end as it would have.
//!
//! A stack often overflows inside the allocator, whose lock the thread then holds. So the signal
//! handler only publishes the thread's registers. The watchdog then unwinds that stack from its own
//! thread, which has its own part of the heap.

use std::{
    backtrace::Backtrace,
    sync::atomic::{AtomicBool, Ordering},
    thread::sleep,
    time::Duration,
};

pub(crate) use handlers::{abort_other_threads, held_thread_backtrace, install};

/// The interval at which a held thread checks whether it may go on.
const POLL_INTERVAL: Duration = Duration::from_millis(2);
/// A held thread goes on after this many checks, because the watchdog may need one of its locks.
const POLLS_MAX: u32 = 10_000;

/// Whether a thread that ends the process has to wait for the watchdog.
static IS_ARMED: AtomicBool = AtomicBool::new(false);
static IS_THREAD_HELD: AtomicBool = AtomicBool::new(false);

/// The stack of a thread that is about to end the process.
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "no thread is held there"))]
pub(crate) struct FinalStack {
    pub(crate) backtrace: Backtrace,
    /// Whether the thread has touched invalid memory, which in safe code is a stack overflow.
    pub(crate) has_overflowed: bool,
}

/// Returns whether a thread is waiting to end the process.
pub(crate) fn is_thread_held() -> bool {
    IS_THREAD_HELD.load(Ordering::Acquire) && IS_ARMED.load(Ordering::Acquire)
}

/// Lets a held thread end the process, and holds no further thread.
pub(crate) fn release() {
    IS_ARMED.store(false, Ordering::Release);
}

/// Waits until [`release`] is called. It neither allocates nor locks.
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "no thread is held there"))]
fn hold_this_thread() {
    IS_THREAD_HELD.store(true, Ordering::Release);
    for _ in (0..POLLS_MAX).take_while(|_| IS_ARMED.load(Ordering::Acquire)) {
        pause();
    }
}

/// Sleeps between two polls. Without `with_real_time`, the sleep would be recorded as the
/// solution's blocking call.
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "no thread is held there"))]
fn pause() {
    super::clock::with_real_time(|| sleep(POLL_INTERVAL));
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[allow(unsafe_code, reason = "signal handlers and `atexit` require unsafe code")]
mod handlers {
    use std::{
        backtrace::Backtrace,
        ffi::{c_int, c_void},
        mem, ptr,
        sync::{
            Mutex, OnceLock,
            atomic::{AtomicBool, AtomicI32, AtomicPtr, Ordering},
        },
    };

    use super::{FinalStack, IS_ARMED, POLLS_MAX, hold_this_thread, is_thread_held, pause};
    use crate::system::{
        memory,
        stuck::{set_signal_handler, signal_thread},
    };

    const FATAL_SIGNALS: [c_int; 2] = [libc::SIGSEGV, libc::SIGABRT];
    /// The signal that the watchdog sends to itself. It is one that processes ignore by default.
    const UNWIND_SIGNAL: c_int = libc::SIGWINCH;

    /// The earlier actions for [`FATAL_SIGNALS`]. That of the standard library reports an overflow.
    static EARLIER_ACTIONS: OnceLock<[Option<libc::sigaction>; 2]> = OnceLock::new();
    /// The ID of the watchdog's thread once it takes a backtrace. That thread must not be held.
    static WATCHDOG: AtomicI32 = AtomicI32::new(0);
    /// The registers of the first thread that has received a fatal signal.
    static CONTEXT: AtomicPtr<libc::ucontext_t> = AtomicPtr::new(ptr::null_mut());
    static HAS_OVERFLOWED: AtomicBool = AtomicBool::new(false);
    static STACK: Mutex<Option<Backtrace>> = Mutex::new(None);

    /// From now on, holds every thread that ends the process.
    pub(crate) fn install() {
        EARLIER_ACTIONS.get_or_init(|| {
            // SAFETY: `on_exit` may run on any thread.
            unsafe { libc::atexit(on_exit) };
            // After an overflow, a handler needs the spare stack that every Rust thread has.
            FATAL_SIGNALS.map(|it| set_signal_handler(it, on_fatal_signal, libc::SA_ONSTACK))
        });
        IS_ARMED.store(true, Ordering::Release);
    }

    /// Aborts the process in the thread that has touched the most memory, and stops the others.
    pub(crate) fn abort_other_threads() {
        // SAFETY: the call has no preconditions.
        let this = unsafe { libc::gettid() };
        for thread in memory::threads_by_memory_touched().into_iter().filter(|id| *id != this) {
            signal_thread(thread, libc::SIGABRT);
            // Only the first thread to enter the signal handler gets a backtrace. So signal the
            // other threads only after the one with the most memory has entered it.
            (0..POLLS_MAX).take_while(|_| !is_thread_held()).for_each(|_| pause());
        }
    }

    /// Returns the stack of the held thread. If this thread aborts meanwhile, for example for lack
    /// of memory, the process ends at once.
    pub(crate) fn held_thread_backtrace() -> Option<FinalStack> {
        // SAFETY: the call has no preconditions.
        WATCHDOG.store(unsafe { libc::gettid() }, Ordering::Release);
        if !CONTEXT.load(Ordering::Acquire).is_null() {
            empty_allocator_cache();
            set_signal_handler(UNWIND_SIGNAL, unwind_held_thread, 0)?;
            // SAFETY: the handler runs on this thread before the call returns, so it may allocate.
            unsafe { libc::raise(UNWIND_SIGNAL) };
        }
        let backtrace = STACK.lock().ok()?.take()?;
        Some(FinalStack { backtrace, has_overflowed: HAS_OVERFLOWED.load(Ordering::Acquire) })
    }

    /// Uses up the freed blocks that glibc keeps for this thread. Some were allocated by the held
    /// thread, which started this one, so growing them would need the lock that it may hold.
    fn empty_allocator_cache() {
        const BLOCK_BYTES_MAX: usize = 1032;
        const BLOCKS_PER_SIZE_MAX: usize = 16;
        for bytes in (24..=BLOCK_BYTES_MAX).step_by(16) {
            for _ in 0..BLOCKS_PER_SIZE_MAX {
                mem::forget(std::hint::black_box(Vec::<u8>::with_capacity(bytes)));
            }
        }
    }

    extern "C" fn on_exit() {
        if IS_ARMED.load(Ordering::Acquire) {
            capture_this_stack();
            hold_this_thread();
        }
    }

    extern "C" fn on_fatal_signal(signal: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
        // SAFETY: the call has no preconditions.
        if WATCHDOG.load(Ordering::Acquire) != unsafe { libc::gettid() } {
            let (none, order) = (ptr::null_mut(), Ordering::SeqCst);
            if CONTEXT.compare_exchange(none, context.cast(), order, order).is_ok() {
                HAS_OVERFLOWED.store(signal == libc::SIGSEGV, Ordering::Release);
            }
            hold_this_thread();
        }
        let earlier = EARLIER_ACTIONS.get().into_iter().flatten();
        for (signal, action) in FATAL_SIGNALS.into_iter().zip(earlier) {
            // SAFETY: the pointer is null, or leads to an action that the system has returned.
            unsafe {
                let action = action.as_ref().map_or(ptr::null(), ptr::from_ref);
                libc::sigaction(signal, action, ptr::null_mut());
            }
        }
        // An invalid access is repeated when the handler returns, but an abort is not.
        if signal == libc::SIGABRT {
            // SAFETY: the call may be made in a signal handler.
            unsafe { libc::raise(signal) };
        }
    }

    /// A backtrace continues below a signal handler with the registers that the signal has saved.
    /// Replacing those for a moment makes it continue on the stack of the held thread.
    extern "C" fn unwind_held_thread(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
        // SAFETY: the system passes a valid `ucontext_t` to each handler. That of the held thread
        // stays valid until its handler returns, which ends the process.
        unsafe {
            let own = &raw mut (*context.cast::<libc::ucontext_t>()).uc_mcontext;
            let held = (*CONTEXT.load(Ordering::Acquire)).uc_mcontext;
            let saved = mem::replace(&mut *own, held);
            std::hint::black_box(own);
            capture_this_stack();
            own.write_volatile(saved);
        }
    }

    fn capture_this_stack() {
        if let Ok(mut stack) = STACK.lock() {
            stack.get_or_insert_with(Backtrace::force_capture);
        }
    }
}

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
mod handlers {
    pub(crate) fn install() {}

    pub(crate) fn abort_other_threads() {
        std::process::abort();
    }

    pub(crate) fn held_thread_backtrace() -> Option<super::FinalStack> {
        None
    }
}
