//! Captures the backtrace of the test's thread while that thread is looping or blocked.
//!
//! A signal interrupts the thread, and the handler captures its backtrace. Capturing allocates
//! memory, so it must not happen while the thread is inside the allocator and may hold its locks.
//! The handler therefore captures only if the thread was interrupted in this program's own code,
//! which excludes the allocator, or was asleep in a system call. If the handler gets stuck anyway,
//! the guard continues without a backtrace.

use std::backtrace::Backtrace;

/// Whether this system supports capturing the backtrace of another thread.
pub(crate) const IS_SUPPORTED: bool =
    cfg!(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")));

/// Returns the backtrace of the test's thread, if this system supports capturing it.
pub(crate) fn test_thread_backtrace() -> Option<Backtrace> {
    signal::test_thread_backtrace()
}

/// Registers the calling thread as the test's thread.
pub(crate) fn register_test_thread() {
    signal::register_test_thread();
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[allow(
    unsafe_code,
    reason = "calling the C library's signal and thread functions requires unsafe code"
)]
mod signal {
    use std::{
        backtrace::Backtrace,
        ffi::{c_int, c_void},
        mem,
        path::PathBuf,
        ptr,
        sync::{
            Mutex, OnceLock,
            atomic::{AtomicBool, AtomicUsize, Ordering},
        },
        thread::sleep,
        time::{Duration, Instant},
    };

    /// The signal that interrupts the test's thread. It is one that processes ignore by default.
    const BACKTRACE_SIGNAL: c_int = libc::SIGURG;
    /// The maximum number of times that the test's thread is interrupted, in an attempt to catch it
    /// in this program's own code. Many attempts may be needed, because a loop may spend nearly all
    /// its time in the allocator.
    const ATTEMPTS_MAX: usize = 20_000;
    /// The time limit for all attempts together.
    const TIMEOUT: Duration = Duration::from_secs(3);
    /// The interval for polling whether the signal has arrived.
    const POLL_INTERVAL: Duration = Duration::from_micros(50);

    /// The test thread's IDs in the C library and in the kernel.
    static THREAD: OnceLock<(libc::pthread_t, c_int)> = OnceLock::new();
    static IS_ASLEEP: AtomicBool = AtomicBool::new(false);
    /// The number of signals that have arrived.
    static ARRIVED: AtomicUsize = AtomicUsize::new(0);
    static STACK: Mutex<Option<Backtrace>> = Mutex::new(None);

    unsafe extern "C" {
        // Linker symbols for the start and end of this program's code. Only their addresses are
        // meaningful.
        static __executable_start: u8;
        static etext: u8;
    }

    pub(super) fn register_test_thread() {
        // SAFETY: these calls have no preconditions.
        THREAD.set(unsafe { (libc::pthread_self(), libc::gettid()) }).ok();
    }

    pub(super) fn test_thread_backtrace() -> Option<Backtrace> {
        let &(thread, number) = THREAD.get()?;
        install_signal_handler()?;
        let thread_in_proc = PathBuf::from(format!("/proc/self/task/{number}"));
        let (mut seen, start) = (None, Instant::now());
        for arrived in 0..ATTEMPTS_MAX {
            // Check again on every attempt whether the thread is asleep, because on a busy machine
            // it may be briefly awake.
            IS_ASLEEP.store(
                crate::system::asleep::is_asleep(&thread_in_proc) == Some(true),
                Ordering::Release,
            );
            // SAFETY: the test's thread does not exit until this thread has ended the process, or
            // until it has reported the run itself.
            unsafe { libc::pthread_kill(thread, BACKTRACE_SIGNAL) };
            while ARRIVED.load(Ordering::Acquire) <= arrived {
                if start.elapsed() > TIMEOUT {
                    return seen;
                }
                sleep(POLL_INTERVAL);
            }
            let taken = STACK.try_lock().ok().and_then(|mut stack| stack.take());
            // Between two tasks the stack has only tokio's frames, so try again.
            if let Some(stack) = taken {
                if !crate::places::relevant_frames_of(&stack).places.is_empty() {
                    return Some(stack);
                }
                seen = Some(stack);
            }
        }
        seen
    }

    /// Installs the signal handler. Returns `None` if that fails.
    fn install_signal_handler() -> Option<()> {
        // SAFETY: the structure is plain data, and the handler follows the rules in the module's
        // documentation.
        unsafe {
            let mut action: libc::sigaction = mem::zeroed();
            let handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void) = on_signal;
            action.sa_sigaction = handler as usize;
            action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
            (libc::sigaction(BACKTRACE_SIGNAL, &raw const action, ptr::null_mut()) == 0)
                .then_some(())
        }
    }

    extern "C" fn on_signal(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
        // SAFETY: the system passes a valid `ucontext_t` to the handler.
        let context = unsafe { &*context.cast::<libc::ucontext_t>() };
        if (IS_ASLEEP.load(Ordering::Acquire)
            || is_in_this_program(interrupted_instruction_address(context)))
            && let Ok(mut stack) = STACK.try_lock()
            && stack.is_none()
        {
            *stack = Some(Backtrace::force_capture());
        }
        ARRIVED.fetch_add(1, Ordering::Release);
    }

    /// Returns whether the instruction's address is in this program's own code, rather than in a
    /// shared library.
    fn is_in_this_program(instruction: usize) -> bool {
        let start = &raw const __executable_start as usize;
        let end = &raw const etext as usize;
        (start..end).contains(&instruction)
    }

    /// Returns the address of the instruction at which the signal interrupted the thread.
    #[cfg(target_arch = "x86_64")]
    fn interrupted_instruction_address(context: &libc::ucontext_t) -> usize {
        context.uc_mcontext.gregs[libc::REG_RIP as usize] as usize
    }

    /// Returns the address of the instruction at which the signal interrupted the thread.
    #[cfg(target_arch = "aarch64")]
    fn interrupted_instruction_address(context: &libc::ucontext_t) -> usize {
        context.uc_mcontext.pc as usize
    }
}

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
mod signal {
    pub(super) fn test_thread_backtrace() -> Option<std::backtrace::Backtrace> {
        None
    }

    pub(super) fn register_test_thread() {}
}
