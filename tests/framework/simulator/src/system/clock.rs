//! Makes `std::time::Instant` and `SystemTime` follow the virtual clock.
//!
//! This file defines the C function that they call on Linux and macOS. Once a run has started on
//! the virtual clock, that function returns virtual time on every thread, so that threads can
//! compare their instants. The framework's own code asks for real time with [`with_real_time`].

#![allow(unsafe_code, reason = "defining a C symbol and making a system call require unsafe code")]

use std::{
    cell::Cell,
    ffi::c_int,
    sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use rand::{RngExt, SeedableRng, rngs::SmallRng};

/// The clock that `Instant` reads.
#[cfg(not(target_os = "macos"))]
const CLOCK_OF_INSTANT: libc::clockid_t = libc::CLOCK_MONOTONIC;
#[cfg(target_os = "macos")]
const CLOCK_OF_INSTANT: libc::clockid_t = libc::CLOCK_UPTIME_RAW;

/// The monotonic clock's first value. It is not zero, so that code can subtract an hour from it.
const MONOTONIC_START: Duration = Duration::from_secs(1_000_000);
/// The Unix time at which the calendar clock starts, around the course's first lecture.
const CALENDAR_START: Duration = Duration::from_secs(1_642_000_000);

static HAS_STARTED: AtomicBool = AtomicBool::new(false);
/// The virtual time since the start of the run, in nanoseconds.
static NOW: AtomicU64 = AtomicU64::new(0);
/// The seed that determines the last digits of the calendar clock.
static SEED: AtomicU64 = AtomicU64::new(0);
/// The calendar clock's last reading, in nanoseconds since the start of the run.
static LAST_CALENDAR_READING: AtomicU64 = AtomicU64::new(0);

thread_local! {
    static WANTS_REAL_TIME: Cell<bool> = const { Cell::new(false) };
    /// Whether this thread is the run's own, and all its tasks are waiting.
    static IS_IDLE: Cell<bool> = const { Cell::new(false) };
    /// When a blocking call of this thread last timed out, in nanoseconds since the start of the
    /// run. The thread's clocks never show an earlier time.
    static LAST_TIMEOUT: Cell<u64> = const { Cell::new(0) };
}

/// Switches this process to virtual time. Call this before building the runtime, so that tokio's
/// instants equal those of the standard library.
pub fn start_virtual_time(seed: u64) {
    SEED.store(seed, Relaxed);
    HAS_STARTED.store(true, Relaxed);
}

/// Sets the virtual time since the start of the run.
pub fn set_virtual_time(now: Duration) {
    NOW.store(now.as_nanos() as u64, Relaxed);
}

/// Returns the virtual time since the start of the run, or `None` on the real clock. Unlike tokio's
/// clock, it takes no lock.
pub(crate) fn virtual_time() -> Option<Duration> {
    HAS_STARTED.load(Relaxed).then(|| Duration::from_nanos(NOW.load(Relaxed)))
}

/// Records whether all tasks of this thread's runtime are waiting.
pub(crate) fn set_idle(is_idle: bool) {
    IS_IDLE.set(is_idle);
}

/// Runs `act` with the standard library's clocks showing real time on this thread.
pub fn with_real_time<T>(act: impl FnOnce() -> T) -> T {
    let before = WANTS_REAL_TIME.replace(true);
    let result = act();
    WANTS_REAL_TIME.set(before);
    result
}

/// Returns whether the standard library's clocks show virtual time, by moving it and reading them.
/// They do not if the linker has bound them to the system's function. Call this before the test
/// starts.
pub(crate) fn controls_standard_clocks() -> bool {
    const STEP: Duration = Duration::from_secs(3600);
    let before = Instant::now();
    set_virtual_time(STEP);
    let (passed, date) = (before.elapsed(), SystemTime::now().duration_since(UNIX_EPOCH));
    set_virtual_time(Duration::ZERO);
    LAST_CALENDAR_READING.store(0, Relaxed);
    passed == STEP && date.is_ok_and(|date| date.as_secs() == (CALENDAR_START + STEP).as_secs())
}

fn is_virtual() -> bool {
    HAS_STARTED.load(Relaxed) && !WANTS_REAL_TIME.get()
}

/// Returns whether this thread is neither idle nor doing the framework's work in real time.
pub(crate) fn is_running_tasks() -> bool {
    is_virtual() && !IS_IDLE.get()
}

/// Returns this thread's virtual time, in nanoseconds since the start of the run.
fn nanoseconds_since_start() -> u64 {
    NOW.load(Relaxed).max(LAST_TIMEOUT.get())
}

fn read_monotonic_clock() -> Duration {
    MONOTONIC_START + Duration::from_nanos(nanoseconds_since_start())
}

/// Returns the Unix time. Programs use it as a unique ID or as a source of randomness, so each
/// reading is later than the last, and its digits below a millisecond come from the seed.
fn read_calendar_clock() -> Duration {
    let reading = advance_calendar(&LAST_CALENDAR_READING, nanoseconds_since_start());
    CALENDAR_START + Duration::from_nanos(reading)
}

/// Stores and returns the reading that follows `last_reading` at the time `now`. It does so in one
/// atomic step, so that two threads never get the same reading.
fn advance_calendar(last_reading: &AtomicU64, now: u64) -> u64 {
    let mut last = last_reading.load(Relaxed);
    loop {
        let mut rng = SmallRng::seed_from_u64(SEED.load(Relaxed) ^ last);
        let reading = if last <= now {
            now + rng.random_range(1..1_000_000)
        } else {
            last + rng.random_range(1_000..2_000)
        };
        match last_reading.compare_exchange(last, reading, Relaxed, Relaxed) {
            Ok(_) => return reading,
            Err(newer) => last = newer,
        }
    }
}

/// A deadline on the virtual monotonic clock, for a call that blocks its thread. The kernel cannot
/// interpret it, because the kernel's monotonic clock shows the machine's uptime.
#[derive(Clone, Copy)]
pub(super) struct VirtualDeadline(Duration);

#[allow(dead_code, reason = "only the replacement for glibc's `syscall` sees deadlines")]
impl VirtualDeadline {
    /// Returns `None` if this thread reads real time, or if `time` is invalid.
    pub(super) fn new(time: libc::timespec) -> Option<Self> {
        to_duration(time).filter(|_| is_virtual()).map(Self)
    }

    /// Returns for how long the call blocks in real time, or `None` for no limit. An idle runtime
    /// blocks only while a task of `spawn_blocking` runs, and no timer expires until that ends.
    pub(super) fn timeout(self) -> Option<Duration> {
        (!IS_IDLE.get()).then(|| self.0.saturating_sub(read_monotonic_clock()))
    }

    /// Advances this thread's clocks to just after the deadline. After a timeout, callers such as
    /// `Condvar::wait_timeout_while` wait again until the clock shows that the deadline has passed.
    pub(super) fn expire(self) {
        LAST_TIMEOUT.set(self.0.saturating_sub(MONOTONIC_START).as_nanos() as u64 + 1);
    }
}

/// Converts a time of the C library, or returns `None` if it is negative.
pub(super) fn to_duration(time: libc::timespec) -> Option<Duration> {
    Some(Duration::new(time.tv_sec.try_into().ok()?, time.tv_nsec.try_into().ok()?))
}

pub(super) fn to_timespec(time: Duration) -> libc::timespec {
    libc::timespec { tv_sec: time.as_secs().cast_signed(), tv_nsec: time.subsec_nanos().into() }
}

/// Replaces the C library's `clock_gettime(2)`.
///
/// # Safety
/// `time` must be valid for writes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    let now = match clock {
        CLOCK_OF_INSTANT if is_virtual() => read_monotonic_clock(),
        libc::CLOCK_REALTIME if is_virtual() => read_calendar_clock(),
        // SAFETY: the arguments are passed on unchanged.
        _ => return unsafe { read_real_clock(clock, time) },
    };
    // SAFETY: the caller guarantees that `time` is valid for writes.
    unsafe { time.write(to_timespec(now)) };
    0
}

/// Asks the kernel directly, so that the sandbox of an isolated server can refuse the call.
#[cfg(target_os = "linux")]
unsafe fn read_real_clock(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    // SAFETY: the caller guarantees that `time` is valid for writes.
    unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) as c_int }
}

/// Calls the C library's `clock_gettime`.
#[cfg(not(target_os = "linux"))]
unsafe fn read_real_clock(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    type ClockFn = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;
    static ORIGINAL: std::sync::LazyLock<ClockFn> = std::sync::LazyLock::new(|| {
        // SAFETY: the name is NUL-terminated, and the function of that name has this signature.
        let found: Option<ClockFn> =
            unsafe { std::mem::transmute(libc::dlsym(libc::RTLD_NEXT, c"clock_gettime".as_ptr())) };
        found.expect("the C library defines `clock_gettime`")
    });
    // SAFETY: the caller guarantees that `time` is valid for writes.
    unsafe { ORIGINAL(clock, time) }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn threads_never_get_the_same_calendar_reading() {
        let last = AtomicU64::new(0);
        let read = || (0..100_000).map(|_| advance_calendar(&last, 0)).collect::<Vec<_>>();
        let mut readings = thread::scope(|scope| {
            let threads = [(); 4].map(|()| scope.spawn(read));
            threads.map(|thread| thread.join().expect("the thread does not panic")).concat()
        });
        readings.sort_unstable();
        assert_eq!(readings.windows(2).filter(|pair| pair[0] == pair[1]).count(), 0);
    }
}
