//! The stack of the test's thread while it cannot say anything itself: it loops, or a call blocks it.
//!
//! A signal interrupts it, and the handler takes its stack. That allocates memory, so it must not happen while the thread is inside the
//! allocator, whose locks it may hold: the handler does it only if the thread was interrupted in our own code, which the allocator is not
//! part of, or if the thread has been asleep in a system call. Should it get stuck nevertheless, the guard goes on without a stack.

use std::backtrace::Backtrace;

/// What the test's thread is doing, if that can be seen on this system.
pub(crate) fn stack() -> Option<Backtrace> {
    signal::stack()
}

/// To be called by the test's thread.
pub(crate) fn note_this_thread() {
    signal::note_this_thread();
}

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[allow(unsafe_code, reason = "signals and threads of the C library")]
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

    /// Ignored by a process that has not asked for it.
    const SIGNAL: c_int = libc::SIGURG;
    /// So often it is interrupted, until it is seen in code of ours: a loop may spend nearly all its time in the allocator.
    const ATTEMPTS_MAX: usize = 20_000;
    /// Or so long.
    const PATIENCE: Duration = Duration::from_secs(3);
    /// How soon it is looked whether the signal has arrived.
    const PAUSE: Duration = Duration::from_micros(50);

    /// The test's thread, as the C library and the kernel call it.
    static THREAD: OnceLock<(libc::pthread_t, c_int)> = OnceLock::new();
    static IS_ASLEEP: AtomicBool = AtomicBool::new(false);
    /// Signals that have arrived.
    static ARRIVED: AtomicUsize = AtomicUsize::new(0);
    static STACK: Mutex<Option<Backtrace>> = Mutex::new(None);

    unsafe extern "C" {
        // Where the linker has put the code of this program. Only their addresses mean something.
        static __executable_start: u8;
        static etext: u8;
    }

    pub(super) fn note_this_thread() {
        // SAFETY: they have no precondition.
        THREAD.set(unsafe { (libc::pthread_self(), libc::gettid()) }).ok();
    }

    pub(super) fn stack() -> Option<Backtrace> {
        let &(thread, number) = THREAD.get()?;
        listen()?;
        let thread_in_proc = PathBuf::from(format!("/proc/self/task/{number}"));
        let (mut seen, start) = (None, Instant::now());
        for arrived in 0..ATTEMPTS_MAX {
            // Each time: on a busy machine it may be waking up for a moment.
            IS_ASLEEP.store(crate::system::asleep::is(&thread_in_proc) == Some(true), Ordering::Release);
            // SAFETY: the test's thread ends after this one has ended the process, or has reported by itself.
            unsafe { libc::pthread_kill(thread, SIGNAL) };
            while ARRIVED.load(Ordering::Acquire) <= arrived {
                if start.elapsed() > PATIENCE {
                    return seen;
                }
                sleep(PAUSE);
            }
            let taken = STACK.try_lock().ok().and_then(|mut stack| stack.take());
            // Between two tasks it is in nobody's code but tokio's.
            if let Some(stack) = taken {
                if !crate::places::of(&stack).places.is_empty() {
                    return Some(stack);
                }
                seen = Some(stack);
            }
        }
        seen
    }

    fn listen() -> Option<()> {
        // SAFETY: the structure is plain data; the handler keeps to what is said above.
        unsafe {
            let mut action: libc::sigaction = mem::zeroed();
            let handler: extern "C" fn(c_int, *mut libc::siginfo_t, *mut c_void) = on_signal;
            action.sa_sigaction = handler as usize;
            action.sa_flags = libc::SA_SIGINFO | libc::SA_RESTART;
            (libc::sigaction(SIGNAL, &raw const action, ptr::null_mut()) == 0).then_some(())
        }
    }

    extern "C" fn on_signal(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
        // SAFETY: the system hands over such a context.
        let context = unsafe { &*context.cast::<libc::ucontext_t>() };
        if (IS_ASLEEP.load(Ordering::Acquire) || is_ours(instruction(context)))
            && let Ok(mut stack) = STACK.try_lock()
            && stack.is_none()
        {
            *stack = Some(Backtrace::force_capture());
        }
        ARRIVED.fetch_add(1, Ordering::Release);
    }

    fn is_ours(instruction: usize) -> bool {
        let start = &raw const __executable_start as usize;
        let end = &raw const etext as usize;
        (start..end).contains(&instruction)
    }

    #[cfg(target_arch = "x86_64")]
    fn instruction(context: &libc::ucontext_t) -> usize {
        context.uc_mcontext.gregs[libc::REG_RIP as usize] as usize
    }

    #[cfg(target_arch = "aarch64")]
    fn instruction(context: &libc::ucontext_t) -> usize {
        context.uc_mcontext.pc as usize
    }
}

#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
mod signal {
    pub(super) fn stack() -> Option<std::backtrace::Backtrace> {
        None
    }

    pub(super) fn note_this_thread() {}
}
