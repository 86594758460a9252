//! Names a call that blocks the test's thread, and skips its wait where that changes nothing.
//!
//! All tasks run on that thread, and virtual time does not pass while it is blocked. So unless the
//! solution has a thread of its own, nothing can happen during the wait, and it must time out. The
//! replacements of the C library's functions in `system` call this module before they wait.

use std::{
    backtrace::Backtrace,
    cell::Cell,
    fs,
    os::unix::fs::MetadataExt,
    sync::{Mutex, MutexGuard, Once, OnceLock, PoisonError},
    time::Duration,
};

use protocol::RunMessage;

use crate::{
    context::Sim,
    habits,
    places::{self, BlockingCall},
    recorder,
    system::{clock, sleep},
};

/// What [`watch_this_thread`] has recorded.
#[derive(Clone, Copy)]
struct Watch {
    /// The result of [`thread_count`] before the solution started.
    threads: u64,
    /// A run hangs if it is blocked for longer than this without progress.
    stall_time: Duration,
}

/// The time that has been skipped since the run last made progress.
struct SkippedTime {
    /// The virtual time and the number of events at that progress.
    progress: (Option<Duration>, u64),
    total: Duration,
}

thread_local! {
    static WATCH: Cell<Option<Watch>> = const { Cell::new(None) };
}

/// The stack of the first blocking call. It is resolved later, because that allocates megabytes,
/// which a test of memory would attribute to the solution.
static FIRST_CALL: OnceLock<Backtrace> = OnceLock::new();
static SKIPPED: Mutex<SkippedTime> =
    Mutex::new(SkippedTime { progress: (None, 0), total: Duration::ZERO });

/// Starts to handle the blocking calls of this thread. Call it after the framework has started its
/// threads. Does nothing if the system does not show the number of threads.
pub(crate) fn watch_this_thread(stall_time: Duration) {
    WATCH.set(thread_count().map(|threads| Watch { threads, stall_time }));
}

/// Returns the number of this process's threads, plus a constant.
fn thread_count() -> Option<u64> {
    // Each thread has a subfolder, which counts as a link. An empty folder has two links.
    fs::metadata("/proc/self/task").ok().map(|folder| folder.nlink()).filter(|links| *links > 2)
}

/// Records that this thread is about to wait for at most `timeout`, and returns whether the wait
/// should time out at once. Does not return if the run would be reported as a hang by then.
///
/// `is_woken` returns whether the wait is already over, as after the message of a thread that has
/// just ended.
#[allow(dead_code, reason = "only the replacements for glibc's functions see waits")]
pub(crate) fn skips_wait(timeout: Option<Duration>, is_woken: impl FnOnce() -> bool) -> bool {
    let Some(watch) = WATCH.get().filter(|_| clock::is_running_tasks()) else { return false };
    let is_alone = thread_count() == Some(watch.threads);
    // Without another thread or a timeout, the call either waits for the watchdog, or hangs.
    if timeout.is_some() || !is_alone {
        FIRST_CALL.get_or_init(Backtrace::force_capture);
    }
    let Some(timeout) = timeout.filter(|_| is_alone && !is_woken()) else { return false };
    let mut skipped = lock_skipped_time();
    skipped.total = skipped.total.saturating_add(timeout);
    if skipped.total > watch.stall_time {
        drop(skipped);
        // The watchdog reports the hang, and finds the call on this thread's stack.
        sleep::forever();
    }
    true
}

/// Returns how much time has been skipped since the run last made progress.
pub(crate) fn skipped_time() -> Duration {
    lock_skipped_time().total
}

fn lock_skipped_time() -> MutexGuard<'static, SkippedTime> {
    let mut skipped = SKIPPED.lock().unwrap_or_else(PoisonError::into_inner);
    let progress = (clock::virtual_time(), recorder::event_count());
    if skipped.progress != progress {
        *skipped = SkippedTime { progress, total: Duration::ZERO };
    }
    skipped
}

/// Returns whether a blocking call has been recorded.
#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
pub(crate) fn has_recorded_call() -> bool {
    FIRST_CALL.get().is_some()
}

/// Tells the parent process about the first blocking call, if there has been one. Does so once.
pub(crate) fn report_first_call(sim: &Sim) {
    static REPORTED: Once = Once::new();
    let Some(stack) = FIRST_CALL.get() else { return };
    REPORTED.call_once(|| {
        if let Some(note) = describe_call(stack) {
            sim.run_output().send(&RunMessage::BlockingCall(note));
        }
    });
}

/// Describes a blocking call and its remedy, unless provided code has made it.
fn describe_call(stack: &Backtrace) -> Option<String> {
    let frames = places::all_frames_of(stack);
    let is_ours = |file: &str| file == file!() || file.contains("/simulator/src/system/");
    let caller = frames.iter().find(|frame| !is_ours(&frame.file))?;
    let advice = match places::blocking_call_in(stack) {
        // Some tests wait for threads of their own, but none sleeps on the virtual clock.
        call @ Some(BlockingCall::Sleep) if caller.is_in_test_code() => {
            habits::describe_blocking_call(call)
        }
        _ if !caller.is_in_lab_code() => return None,
        // Threads that share a lock must sometimes wait for it.
        Some(BlockingCall::Lock) => return None,
        None => "this call blocks all tasks; await an asynchronous function instead",
        call => habits::describe_blocking_call(call),
    };
    Some(format!("{}:{}: {advice}", caller.file, caller.line))
}
