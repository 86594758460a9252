//! Names a call that blocks the test's thread, and skips its wait where that changes nothing.
//!
//! All tasks run on that thread, and virtual time does not pass while it is blocked. So unless the
//! solution has a thread of its own, nothing can happen during the wait, and it must time out. The
//! replacements of the C library's functions in `system` call this module before they wait.

use std::{
    backtrace::Backtrace,
    cell::Cell,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use run_protocol::RunMessage;

use crate::{
    context::Sim,
    habits,
    places::{self, BlockingCall},
    progress, recorder,
    system::{clock, sleep, threads},
};

/// How many different blocking calls are examined in search of one that deserves a note. A wait for
/// a lock does not, and neither does a wait in provided code.
const RECORDED_CALLS_MAX: usize = 16;

/// What [`watch_this_thread`] has recorded.
#[derive(Clone, Copy)]
struct Watch {
    /// The number of threads before the solution started.
    threads: usize,
    /// A run hangs if it is blocked for longer than this without progress.
    stall_time: Duration,
    /// Whether to record calls for a note.
    records_calls: bool,
}

/// The blocking calls so far, each from another place in the code.
struct RecordedCalls {
    /// The results of [`threads::hash_of_stack`].
    known: Vec<u64>,
    /// The stacks that have not been examined. They are resolved later, because that allocates
    /// megabytes, which a test of memory would attribute to the solution.
    pending: Vec<Backtrace>,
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

static CALLS: Mutex<RecordedCalls> =
    Mutex::new(RecordedCalls { known: Vec::new(), pending: Vec::new() });
static SKIPPED: Mutex<SkippedTime> =
    Mutex::new(SkippedTime { progress: (None, 0), total: Duration::ZERO });

/// Starts to handle the blocking calls of this thread. Call it after the framework has started its
/// threads. Does nothing if threads cannot be counted on this system.
pub(crate) fn watch_this_thread(stall_time: Duration, records_calls: bool) {
    WATCH.set(threads::count().map(|threads| Watch { threads, stall_time, records_calls }));
}

/// Makes a server that has its own process skip the same waits as in a shared run.
pub fn skip_waits_of_isolated_server() {
    watch_this_thread(progress::stall_time(Duration::MAX), false);
}

/// Records that the run has made progress. A server that has its own process does not see the run's
/// events, so it calls this for each message from the run.
pub fn record_progress_of_run() {
    lock_skipped_time().total = Duration::ZERO;
}

/// Records that this thread is about to wait for at most `timeout`, and returns whether the wait
/// should time out at once. Does not return if the run would be reported as a hang by then.
///
/// `is_woken` returns whether the wait is already over, as after the message of a thread that has
/// just ended.
#[allow(dead_code, reason = "only the replacements for glibc's functions see waits")]
pub(crate) fn skips_wait(timeout: Option<Duration>, is_woken: impl FnOnce() -> bool) -> bool {
    let Some(watch) = WATCH.get().filter(|_| clock::is_running_tasks()) else { return false };
    let is_alone = threads::count() == Some(watch.threads);
    // Without another thread or a timeout, the call either waits for the watchdog, or hangs.
    if watch.records_calls && (timeout.is_some() || !is_alone) {
        record_call();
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

/// Records the stack of this call, unless it is known.
fn record_call() {
    let (hash, mut calls) = (threads::hash_of_stack(), lock_calls());
    if calls.known.len() < RECORDED_CALLS_MAX && !calls.known.contains(&hash) {
        calls.known.push(hash);
        // Capturing takes a lock of the standard library, and that wait may lead here again.
        drop(calls);
        let stack = Backtrace::force_capture();
        lock_calls().pending.push(stack);
    }
}

fn lock_calls() -> MutexGuard<'static, RecordedCalls> {
    CALLS.lock().unwrap_or_else(PoisonError::into_inner)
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
    !lock_calls().known.is_empty()
}

/// Tells the parent process about the first blocking call that deserves a note, if there has been
/// one. Does so once.
pub(crate) fn report_first_call(sim: &Sim) {
    static IS_REPORTED: Mutex<bool> = Mutex::new(false);
    // The run must not end while the watchdog is still resolving a stack.
    let mut is_reported = IS_REPORTED.lock().unwrap_or_else(PoisonError::into_inner);
    let stacks = std::mem::take(&mut lock_calls().pending);
    if !*is_reported && let Some(note) = stacks.iter().find_map(describe_call) {
        sim.run_output().send(&RunMessage::BlockingCall(note));
        *is_reported = true;
    }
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
