//! Locates the line at which a run ends without a result: by a stack overflow, by `exit` or `abort`,
//! or because it uses too much memory. The parent process then says which of these has happened.
//!
//! A thread that is about to end the process is paused, or *held*, by `system::dying`. The watchdog
//! notices that in [`check`], reports the thread's backtrace, and lets it continue. The report
//! omits the state of the servers and tasks, because reading it could need a lock that the paused
//! thread owns.

use run_protocol::{FaultSelection, RunMessage, RunSpec, SuddenEnd};

use crate::{
    context::Sim,
    places,
    record::report_run_once,
    recorder::Recorder,
    system::{
        clock,
        dying::{self, FinalStack},
        memory,
    },
    waits,
};

/// Prepares the process for a run, unless the run is graded or has no limits.
pub(crate) fn prepare(spec: &RunSpec) {
    if spec.is_graded || spec.wall_limit_seconds.is_infinite() {
        return;
    }
    match spec.play {
        // A search has no watchdog, so the kernel enforces its limit.
        FaultSelection::Search(_) => memory::limit_allocations(RunSpec::MEMORY_BYTES_MAX),
        _ => dying::install(),
    }
}

/// Ends the run if it uses too much memory. If the run is ending, reports where, and never returns.
pub(crate) fn check(sim: &Sim, recorder: Option<&Recorder>) {
    let is_limited = !sim.shared.spec.is_graded && !dying::is_thread_held();
    if is_limited && memory::resident_bytes() > Some(RunSpec::MEMORY_BYTES_MAX) {
        sim.run_output().send(&RunMessage::MemoryLimitReached);
        dying::abort_other_threads();
    }
    if dying::is_thread_held() {
        report(sim, recorder);
        dying::release();
        wait_for_end_of_process();
    }
}

/// Never returns if another thread is ending the process, because the run must not pass meanwhile.
pub(crate) fn wait_if_ending() {
    if dying::is_thread_held() {
        wait_for_end_of_process();
    }
}

fn wait_for_end_of_process() -> ! {
    loop {
        std::thread::park();
    }
}

fn report(sim: &Sim, recorder: Option<&Recorder>) {
    // An abort may be the consequence of a failure, as when a destructor panics after a panic.
    if sim.is_known_to_have_failed() {
        return report_run_once(sim, recorder);
    }
    let places = dying::held_thread_backtrace().map(describe_stack).unwrap_or_default();
    let seconds = clock::virtual_time().map_or_else(|| sim.wall_seconds(), |it| it.as_secs_f64());
    sim.run_output().send(&RunMessage::Ending(SuddenEnd { seconds, places }));
    recorder.inspect(|recorder| recorder.flush_if_unlocked());
}

/// Returns a sentence for each relevant line of the stack.
fn describe_stack(FinalStack { backtrace, has_overflowed }: FinalStack) -> Vec<String> {
    let frames = places::all_frames_of(&backtrace);
    let recursion = places::recursive_calls(&frames);
    if has_overflowed && !recursion.is_empty() {
        let describe = |(place, times)| format!("the stack has {times} nested calls at {place}");
        return recursion.into_iter().map(describe).collect();
    }
    let mut places = places::relevant_frames(frames).places;
    // A large future of the solution also overflows the stack in the test that awaits it.
    places.retain(|place| !has_overflowed || place.is_in_lab_code());
    waits::describe_frames(&places)
}
