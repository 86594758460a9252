//! Captures the backtrace of the test's thread while that thread is looping or blocked. If it is
//! blocked while another thread is running, it probably waits for that one, which is taken instead.
//!
//! A signal interrupts the thread, and the handler captures its backtrace. Capturing allocates
//! memory, so it must not happen while the thread is inside the allocator and may hold its locks.
//! The handler therefore captures only if the thread was interrupted in this program's own code,
//! which excludes the allocator, or was asleep in a system call. If the handler gets stuck anyway,
//! the watchdog continues without a backtrace.

use std::backtrace::Backtrace;

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub(super) use signal::{set_signal_handler, signal_thread};

/// Whether this system supports capturing the backtrace of another thread.
pub(crate) const IS_SUPPORTED: bool =
    cfg!(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")));

/// How often to interrupt the test's thread in order to catch it at a source line. Many attempts
/// may be needed, because a loop may spend nearly all its time in the allocator.
pub(crate) const ATTEMPTS_MAX: usize = 20_000;

/// Returns the backtrace of the test's thread, if this system supports capturing it. Interrupts the
/// thread up to `attempts` times, until the backtrace has a source line of a lab or a test.
pub(crate) fn test_thread_backtrace(attempts: usize) -> Option<Backtrace> {
    signal::test_thread_backtrace(attempts)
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
        iter, mem,
        path::PathBuf,
        sync::{
            Mutex, OnceLock,
            atomic::{AtomicBool, AtomicUsize, Ordering},
        },
        thread::sleep,
        time::{Duration, Instant},
    };

    use crate::system::memory;

    /// The signal that interrupts the test's thread. It is one that processes ignore by default.
    const BACKTRACE_SIGNAL: c_int = libc::SIGURG;
    /// The time limit for all attempts together.
    const TIMEOUT: Duration = Duration::from_secs(3);
    /// The interval for polling whether the signal has arrived.
    const POLL_INTERVAL: Duration = Duration::from_micros(50);

    /// The kernel's ID of the test's thread.
    static THREAD: OnceLock<c_int> = OnceLock::new();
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
        // SAFETY: the call has no preconditions.
        THREAD.set(unsafe { libc::gettid() }).ok();
    }

    pub(super) fn test_thread_backtrace(attempts: usize) -> Option<Backtrace> {
        let number = running_thread_or(*THREAD.get()?);
        set_signal_handler(BACKTRACE_SIGNAL, on_signal, 0)?;
        let (mut seen, start) = (None, Instant::now());
        for _ in 0..attempts {
            let arrived = ARRIVED.load(Ordering::Acquire);
            // Check again on every attempt whether the thread is asleep, because on a busy machine
            // it may be briefly awake.
            IS_ASLEEP.store(is_asleep(number) == Some(true), Ordering::Release);
            signal_thread(number, BACKTRACE_SIGNAL);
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

    fn is_asleep(thread: c_int) -> Option<bool> {
        crate::system::asleep::is_asleep(&PathBuf::from(format!("/proc/self/task/{thread}")))
    }

    /// Returns `preferred`, unless it sleeps while a thread other than the caller's is running.
    fn running_thread_or(preferred: c_int) -> c_int {
        // SAFETY: the call has no preconditions.
        let this = unsafe { libc::gettid() };
        let mut threads = iter::once(preferred).chain(memory::threads_by_memory_touched());
        threads.find(|id| *id != this && is_asleep(*id) == Some(false)).unwrap_or(preferred)
    }

    /// Sends a signal to a thread of this process, if that thread still exists.
    pub(in crate::system) fn signal_thread(thread: c_int, signal: c_int) {
        // SAFETY: the calls take only integers.
        unsafe { libc::syscall(libc::SYS_tgkill, libc::getpid(), thread, signal) };
    }

    /// Installs a signal handler with these additional flags. Returns the earlier action, or `None`
    /// if that fails.
    pub(in crate::system) fn set_signal_handler(
        signal: c_int,
        handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void),
        flags: c_int,
    ) -> Option<libc::sigaction> {
        // SAFETY: the structures are plain data, and each handler follows the rules in its module's
        // documentation.
        unsafe {
            let [mut action, mut earlier]: [libc::sigaction; 2] = mem::zeroed();
            action.sa_sigaction = handler as usize;
            action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART | flags;
            (libc::sigaction(signal, &raw const action, &raw mut earlier) == 0).then_some(earlier)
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
    pub(super) fn test_thread_backtrace(_: usize) -> Option<std::backtrace::Backtrace> {
        None
    }

    pub(super) fn register_test_thread() {}
}
