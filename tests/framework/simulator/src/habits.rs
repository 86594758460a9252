//! Names the everyday habits of Rust programs that do not work in a run, for the report of a
//! failure.

use std::{
    backtrace::Backtrace,
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering},
    },
};

use run_protocol::FailureKind;

use crate::places::{self, BlockingCall};

/// The stack of the first call whose caller had chosen a deadline in tarpc's context.
static CALL_WITH_DEADLINE: OnceLock<Backtrace> = OnceLock::new();
static ARE_STANDARD_CLOCKS_REAL: AtomicBool = AtomicBool::new(false);

const REAL_CLOCKS_NOTE: &str = "on this machine, std::time shows real time although the test runs \
    in virtual time; if your code uses std::time::Instant or SystemTime, this result is not \
    reliable, so use tokio::time::Instant";
const SECOND_SUBSCRIBER_NOTE: &str = "the tests install their own subscriber for `tracing`, which \
    prints your events of level debug and above; remove your `init()`, or use `try_init().ok()`";
const SKIPPED_FIELD_NOTE: &str = "labgob stores no field names, so it cannot decode a type that \
    has a field with serde's `skip_serializing_if`, `skip_serializing` or `skip_deserializing`; \
    check whether this type contains one";
const DEADLINE_NOTE: &str = "sets tarpc's `context.deadline`, which the simulated network ignores; \
    to limit a call, use tokio::time::timeout";

/// Records that the request that this thread is sending has a deadline of its caller's choice.
pub(crate) fn record_call_with_deadline() {
    CALL_WITH_DEADLINE.get_or_init(Backtrace::force_capture);
}

/// Prints that `std::time` does not follow the virtual clock, and adds that to any later failure.
pub(crate) fn warn_of_real_standard_clocks() {
    eprintln!("warning: {REAL_CLOCKS_NOTE}");
    ARE_STANDARD_CLOCKS_REAL.store(true, Ordering::Relaxed);
}

/// Returns a line for each habit that may be related to this failure.
pub(crate) fn notes_on_failure(kind: FailureKind, message: &str) -> impl Iterator<Item = String> {
    // A call that waits for too long can only delay the solution.
    let may_be_a_delay =
        matches!(kind, FailureKind::Check | FailureKind::TimeLimit | FailureKind::Deadlock);
    let deadline = CALL_WITH_DEADLINE.get().filter(|_| may_be_a_delay).map(|stack| {
        match places::relevant_frames_of(stack).places.first() {
            Some(place) => format!("the call at {place} {DEADLINE_NOTE}"),
            None => format!("a call {DEADLINE_NOTE}"),
        }
    });
    let panic = note_on_panic(message).filter(|_| kind == FailureKind::Panic);
    let clocks = ARE_STANDARD_CLOCKS_REAL.load(Ordering::Relaxed).then_some(REAL_CLOCKS_NOTE);
    deadline.into_iter().chain([panic, clocks].into_iter().flatten().map(str::to_owned))
}

/// Explains the panic of a library whose message does not name the habit.
fn note_on_panic(message: &str) -> Option<&'static str> {
    let has = |text| message.contains(text);
    if has("global default trace dispatcher has already been set") {
        return Some(SECOND_SUBSCRIBER_NOTE);
    }
    // An error at byte 0 comes from empty input, and not from a field.
    let has_other_cause = has("at byte 0") || has("self-describing");
    (has("decoding ") && has(" at byte ") && !has_other_cause).then_some(SKIPPED_FIELD_NOTE)
}

/// Explains why the test's thread sleeps for good. `call` is what its stack shows, if anything.
pub(crate) fn describe_blocking_call(call: Option<BlockingCall>) -> &'static str {
    match call {
        Some(BlockingCall::Sleep) => {
            "`std::thread::sleep` blocks all tasks; use `tokio::time::sleep(…).await` instead"
        }
        Some(BlockingCall::Lock) => {
            "the code waits for a lock of `std::sync` that is never released; a guard may still be \
             alive in the same statement, in a caller, or across an `.await`"
        }
        Some(BlockingCall::Receive) => {
            "`recv` and `recv_timeout` of `std::sync::mpsc` block all tasks; use \
             `tokio::sync::mpsc` and `tokio::time::timeout` instead"
        }
        Some(BlockingCall::Condvar) => {
            "waiting for a `Condvar` blocks all tasks; use `tokio::sync::Notify` instead"
        }
        Some(BlockingCall::Join) => {
            "joining a thread blocks all tasks; use `tokio::spawn`, and await its handle"
        }
        None => "a blocking call that never returns is the cause",
    }
}

/// Returns a line for each place that has started a blocking task that is still running.
pub(crate) fn describe_blocking_tasks() -> Vec<String> {
    let describe = |at: &std::panic::Location<'_>| {
        let (file, line) = (places::normalize_path(at.file()), at.line());
        format!(
            "spawn_blocking was called at {file}:{line}; use tokio::spawn and tokio::time::sleep"
        )
    };
    tokio::tasks::running_blocking_tasks().into_iter().map(describe).collect()
}
