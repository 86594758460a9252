//! Makes a panic on any thread fail the run, and finds the lines that led to it.

use std::{
    backtrace::Backtrace,
    panic::PanicHookInfo,
    thread,
    time::{Duration, Instant},
};

use labrpc::tasks;
use run_protocol::{Clock, Failure, FailureKind, prints::PANIC_PREFIX};

use crate::{
    context::Sim,
    lock::Lock,
    places, sudden_end,
    system::{asleep, clock::with_real_time, cpu},
};

/// The CPU time that other threads get to catch up with a failing test.
const CATCH_UP_CPU_TIME_MAX: Duration = Duration::from_millis(50);
/// The wall time after which a failing test goes on, even if those threads have not had a CPU.
const CATCH_UP_WALL_TIME_MAX: Duration = Duration::from_secs(2);
/// The interval at which a failing test looks at the other threads.
const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(2);

const OTHER_THREAD_NOTE: &str = "this happened on another thread; the seed does not control \
    threads, so a replay may differ";

/// Held while a panic is being recorded, which takes long enough for a whole test to run.
static RECORDING: Lock<()> = Lock::new(());

/// Installs a hook that makes a panic in any task fail the run. Without the hook, tokio would catch
/// the panic and the run would continue. Call this on the test's thread.
pub(crate) fn install_hook(sim: &Sim) {
    let (sim, test_thread) = (sim.clone(), thread::current().id());
    std::panic::set_hook(Box::new(move |info: &PanicHookInfo<'_>| {
        let _recording = RECORDING.lock();
        let message = info.payload_as_str().unwrap_or("panic without a message").to_owned();
        let (file, line) = info.location().map_or(("?", 0), |at| (at.file(), at.line()));
        let file = &*places::normalize_path(file);
        let kind = failure_kind_of_panic_in(file);
        // In an unfinished lab, the tasks of every server hit the same `todo!()`, so print that
        // panic only once.
        let is_echo = message.starts_with("not yet implemented") && sim.failure().is_some();
        if !is_echo {
            // Write the line at once, because the run may end while another thread panics too.
            let text = format!("{PANIC_PREFIX}{file}:{line}: {message}\n");
            eprint!("{text}");
            places::full_backtrace_if_requested()
                .into_iter()
                .for_each(|stack| eprintln!("stack of that panic:\n{stack}"));
        }
        let mut callers =
            if sim.failure().is_none() { describe_callers(file, line) } else { Vec::new() };
        if sim.clock() == Clock::Virtual && thread::current().id() != test_thread {
            callers.push(OTHER_THREAD_NOTE.to_owned());
        }
        sim.note_failure_with(kind, message, file, line, callers);
    }));
}

/// Lets the threads that the solution has started run until they wait. Call this just before the
/// test fails: virtual time does not wait for threads, so the failure may only be the consequence
/// of a panic that one of them has not reached yet.
pub(crate) fn let_other_threads_catch_up(sim: &Sim) {
    if sim.clock() != Clock::Virtual || sim.failure().is_some() {
        return;
    }
    with_real_time(|| {
        let (start, used) = (Instant::now(), cpu::other_threads_cpu_time());
        while cpu::other_threads_cpu_time().saturating_sub(used) < CATCH_UP_CPU_TIME_MAX
            && start.elapsed() < CATCH_UP_WALL_TIME_MAX
        {
            let are_asleep = asleep::kernel_reports_others_asleep();
            if are_asleep != Some(true) {
                thread::sleep(CATCH_UP_POLL_INTERVAL);
            }
            if are_asleep != Some(false) {
                break;
            }
        }
    });
    drop(RECORDING.lock());
    sudden_end::wait_if_ending();
}

/// Returns the callers of this line that belong to a lab or a test. If a request was being
/// delivered, also returns where it was sent.
fn describe_callers(file: &str, line: u32) -> Vec<String> {
    let callers = |verb: &str, stack: &Backtrace| -> Vec<String> {
        let places = places::relevant_frames_of(stack).places;
        places
            .iter()
            .filter(|place| !place.is_at(file, line))
            .map(|place| format!("{verb} {place}"))
            .collect()
    };
    let mut all = callers(Failure::CALLER_PREFIX, &Backtrace::force_capture());
    if let Some(sent_at) = tasks::sent_at() {
        all.extend(callers("the request was sent at", &sent_at).into_iter().take(1));
    }
    all
}

/// Classifies a panic. In a test's own file it is a failed check. Anywhere else it is a bug in the
/// code under test.
fn failure_kind_of_panic_in(file: &str) -> FailureKind {
    if file.starts_with("tests/") { FailureKind::Check } else { FailureKind::Panic }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_check_is_not_classified_as_a_panic() {
        let kinds = ["tests/suites/raft-suite/src/config.rs", "raft/src/node.rs"]
            .map(failure_kind_of_panic_in);
        assert_eq!(kinds, [FailureKind::Check, FailureKind::Panic]);
    }
}
