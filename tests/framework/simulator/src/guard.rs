//! A watchdog that ends a run that would never end. It has its own thread, because the test's
//! thread may be stuck.
//!
//! On the virtual clock, it looks at progress, CPU time and whether the run is asleep
//! ([`StallDetector`]), because wall time depends on how busy the machine is. On the real clock, it
//! enforces a limit on wall time. On both, it looks for a [`sudden_end`].

use std::{
    backtrace::Backtrace,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use run_protocol::{Clock, FailureKind, RunMessage};
use tokio::runtime::Handle;

use crate::{
    blocking,
    context::Sim,
    habits,
    places::{self, BlockingCall},
    processes,
    progress::{self, CpuUsage, ProgressSample, Stall, StallDetector},
    record::report_run_once,
    recorder::{self, Recorder},
    sudden_end,
    system::{asleep, clock, cpu, memory, pipes::OutputPipes, stuck},
    waits::{self, StallReport},
};

/// The interval at which the watchdog samples the run's progress.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);
/// The interval at which the watchdog looks for a sudden end. Memory grows by at most about a
/// hundred megabytes in this time.
const SUDDEN_END_INTERVAL: Duration = Duration::from_millis(25);
/// The watchdog sends a heartbeat to the parent process after this many samples, which is once a
/// second.
const SAMPLES_PER_HEARTBEAT: u32 = 4;
/// The number of samples for which the watchdog waits for a failed run to report its own failure.
/// After that, the watchdog reports it.
const SAMPLES_BEFORE_FORCED_REPORT: u32 = 8;
/// The maximum number of tasks. A loop that spawns more, most of which never run, would exhaust
/// memory before any other limit ends the run.
const TASKS_MAX: usize = 200_000;
/// The report of a loop mentions memory above this size, which is far more than correct code needs.
/// On a slow machine, a loop that allocates counts as a hang before it reaches the limit on memory.
const NOTABLE_MEMORY_BYTES: u64 = 300_000_000;
/// How many stack samples are taken to locate a loop or slow code.
const STACK_SAMPLE_COUNT: usize = 15;
/// How long the test's thread runs between two stack samples.
const STACK_SAMPLE_INTERVAL: Duration = Duration::from_millis(2);
/// No stack sample is begun after this time, because each may need many attempts.
const STACK_SAMPLING_TIME_MAX: Duration = Duration::from_secs(10);
/// How much CPU time the run may use before a probe task that the watchdog has spawned must have
/// run. If the probe has not run by then, the other tasks are not yielding.
const PROBE_CPU_TIME_MAX: Duration = Duration::from_millis(500);
/// The line that replaces the backtrace on systems other than Linux.
const NO_BACKTRACE_NOTE: &str = "only on Linux can this report show the line that was running, and \
    only there does a blocking call such as `recv_timeout` time out while virtual time has stopped";

/// The kind of a failure that the watchdog has found, its message, and its source lines.
type Finding = (FailureKind, String, StallReport);

/// Starts the watchdog, a thread that ends the run when it stops making progress or exceeds its
/// time limit.
///
/// If the run has no limit, no watchdog is started, because the run may be paused in a debugger.
///
/// # Errors
/// Fails if the thread cannot be started, or if no file descriptors are left.
pub(crate) fn spawn_watchdog(sim: &Sim, recorder: Option<Recorder>) -> std::io::Result<()> {
    let Ok(limit) = Duration::try_from_secs_f64(sim.shared.spec.wall_limit_seconds) else {
        return Ok(());
    };
    // A graded build has no source lines for a note.
    let notes_blocking_call = !sim.shared.spec.is_graded && !sim.shared.spec.has_blocking_note;
    let sim = sim.clone();
    let (runtime, pipes) = (Handle::current(), OutputPipes::new()?);
    let watch = move || {
        // The run's clock is only visible from inside its runtime.
        let _inside = runtime.enter();
        let found = match sim.clock() {
            Clock::Virtual => wait_for_stall(&sim, recorder.as_ref(), &runtime, &pipes, limit),
            Clock::Real => Some(wait_for_wall_time_limit(&sim, recorder.as_ref(), limit)),
        };
        if let Some((kind, message, mut standing)) = found {
            if !stuck::IS_SUPPORTED && sim.clock() == Clock::Virtual {
                standing.places.push(NO_BACKTRACE_NOTE.to_owned());
            }
            sim.fail_as_stalled(kind, message, standing);
        }
        report_run_once(&sim, recorder.as_ref());
        std::process::exit(0);
    };
    std::thread::Builder::new().name("watchdog".into()).spawn(|| clock::with_real_time(watch))?;
    blocking::watch_this_thread(progress::stall_time(limit), notes_blocking_call);
    Ok(())
}

/// Samples the run until it finds a problem, and returns the problem. Returns `None` if the run has
/// already failed but is unable to report it.
fn wait_for_stall(
    sim: &Sim,
    recorder: Option<&Recorder>,
    runtime: &Handle,
    pipes: &OutputPipes,
    limit: Duration,
) -> Option<Finding> {
    let mut progress = StallDetector::new(limit);
    let mut look = ProgressSample::default();
    let (mut used, mut failed) = (CpuUsage::new(cpu::other_threads_cpu_time()), 0);
    for number in 1u32.. {
        sleep_and_watch(sim, recorder, SAMPLE_INTERVAL);
        let is_excused = sim.is_doing_framework_work();
        let spent = used.update(cpu::other_threads_cpu_time(), is_excused);
        // A run that prints has to wait while its parent is stopped, for example by Ctrl-Z.
        let has_slept = !is_excused
            && !pipes.is_any_full()
            && asleep::all_other_threads_sleep(spent, SAMPLE_INTERVAL);
        look = ProgressSample {
            cpu: used.excluding_framework(),
            asleep: look.asleep + if has_slept { SAMPLE_INTERVAL } else { Duration::ZERO },
            skipped: blocking::skipped_time(),
            now: sim.now(),
            events: recorder::event_count(),
        };
        failed += u32::from(sim.failure().is_some());
        if failed > SAMPLES_BEFORE_FORCED_REPORT {
            return None;
        }
        let tasks = runtime.metrics().num_alive_tasks();
        if tasks > TASKS_MAX {
            let now = look.now.as_secs_f64();
            let cause = "a loop spawns tasks without ever waiting";
            let message = format!("{tasks} tasks are running at {now:.3} s: {cause}");
            return Some((FailureKind::Hang, message, locate_hang(sim).0));
        }
        if number.is_multiple_of(SAMPLES_PER_HEARTBEAT) {
            sim.run_output().send(&RunMessage::Alive);
            blocking::report_first_call(sim);
        }
        if let Some(objection) = progress.update(look) {
            return Some(describe_stall(objection, sim, look, runtime));
        }
        if progress.suspects_loop(look) {
            sim.run_output().send(&RunMessage::Stalled);
        }
    }
    None
}

/// Describes a run that uses the CPU while its clock is stopped.
///
/// It spawns a probe task, which runs only if the other tasks yield. In that case one of them keeps
/// waking itself. The probe changes the scheduling order, so the run must be about to be ended.
fn describe_loop(sim: &Sim, runtime: &Handle) -> (String, StallReport) {
    let came = Arc::new(AtomicBool::new(false));
    let come = Arc::clone(&came);
    runtime.spawn(async move { come.store(true, Ordering::Release) });
    let asked = cpu::other_threads_cpu_time();
    let (report, _) = locate_hang(sim);
    while !came.load(Ordering::Acquire)
        && cpu::other_threads_cpu_time().saturating_sub(asked) < PROBE_CPU_TIME_MAX
    {
        std::thread::sleep(PROBE_CPU_TIME_MAX / 10);
        sim.run_output().send(&RunMessage::Alive);
    }
    let why = if came.load(Ordering::Acquire) {
        "the cause is a loop in which no `.await` ever has to wait; other tasks still run, but \
         virtual time passes only when all tasks wait"
    } else {
        "a loop that never waits is the cause"
    };
    let memory = memory::resident_bytes().filter(|bytes| *bytes > NOTABLE_MEMORY_BYTES);
    let memory = memory.map(|bytes| format!("; the code uses {} MB of memory", bytes / 1_000_000));
    (why.to_owned() + &memory.unwrap_or_default(), report)
}

/// Sleeps for `time`, but ends the run as soon as it dies or uses too much memory.
fn sleep_and_watch(sim: &Sim, recorder: Option<&Recorder>, time: Duration) {
    let start = Instant::now();
    while let Some(left) = time.checked_sub(start.elapsed()) {
        std::thread::sleep(left.min(SUDDEN_END_INTERVAL));
        sudden_end::check(sim, recorder);
    }
}

/// Returns `count` samples of the stack of the test's thread, or fewer if it cannot be captured.
pub(crate) fn sample_test_thread(sim: &Sim, count: usize) -> Vec<Backtrace> {
    // The stack would show only how the framework waits for a server's process.
    if processes::has_server_processes() {
        return Vec::new();
    }
    // A graded build has no source lines to search for, but a stack may still name a blocking call.
    if sim.shared.spec.is_graded {
        return stuck::test_thread_backtrace(1).into_iter().collect();
    }
    let sample = |_| {
        sim.run_output().send(&RunMessage::Alive);
        std::thread::sleep(STACK_SAMPLE_INTERVAL);
        stuck::test_thread_backtrace(stuck::ATTEMPTS_MAX)
    };
    let start = Instant::now();
    (0..count).take_while(|_| start.elapsed() < STACK_SAMPLING_TIME_MAX).map_while(sample).collect()
}

/// Returns where a run on the virtual clock is stuck, and the call that blocks it, if that is known.
fn locate_hang(sim: &Sim) -> (StallReport, Option<BlockingCall>) {
    let blocking_tasks = habits::describe_blocking_tasks();
    let samples = sample_test_thread(sim, STACK_SAMPLE_COUNT);
    let mut report = waits::describe_test_thread_location(&samples);
    report.places.extend(blocking_tasks);
    // Some tests wait for threads of their own, so advice on threads needs a line of the solution.
    let call = samples.iter().find_map(places::blocking_call_in).filter(|call| {
        report.test.is_none() || matches!(call, BlockingCall::Sleep | BlockingCall::Lock)
    });
    (report, call)
}

/// Describes a run that is stuck or too slow.
fn describe_stall(objection: Stall, sim: &Sim, look: ProgressSample, runtime: &Handle) -> Finding {
    let (now, cpu) = (look.now.as_secs_f64(), look.cpu.as_secs_f64());
    let hang = |why: &str, report| {
        (FailureKind::Hang, format!("virtual time has stopped at {now:.3} s: {why}"), report)
    };
    match objection {
        Stall::Blocks | Stall::Loops if !tokio::tasks::running_blocking_tasks().is_empty() => {
            hang("it does not pass while a task of `spawn_blocking` runs", locate_hang(sim).0)
        }
        Stall::Blocks => {
            let (report, call) = locate_hang(sim);
            hang(habits::describe_blocking_call(call), report)
        }
        Stall::Loops => {
            let (why, report) = describe_loop(sim, runtime);
            hang(&why, report)
        }
        Stall::TooSlow => {
            let done = sim.describe_work_done();
            let for_what = if done.is_empty() { String::new() } else { format!(" for {done}") };
            let message = format!(
                "too slow: {cpu:.0} s of CPU time{for_what}, in {now:.1} s of virtual time; \
                 the test has exceeded its CPU time limit"
            );
            let samples = sample_test_thread(sim, STACK_SAMPLE_COUNT);
            let innermost = |stack| places::relevant_frames_of(stack).places.into_iter().next();
            let report = waits::most_sampled_line(samples.iter().filter_map(innermost));
            (FailureKind::Slow, message, report)
        }
    }
}

/// Waits until the limit on wall time is reached, and returns the failure to report.
fn wait_for_wall_time_limit(sim: &Sim, recorder: Option<&Recorder>, limit: Duration) -> Finding {
    let start = Instant::now();
    loop {
        let left = limit.saturating_sub(start.elapsed());
        if left.is_zero() {
            break;
        }
        sleep_and_watch(sim, recorder, left.min(SAMPLE_INTERVAL * SAMPLES_PER_HEARTBEAT));
        sim.run_output().send(&RunMessage::Alive);
    }
    let (limit, cpu) = (limit.as_secs_f64(), cpu::total_cpu_time_of_run().as_secs_f64());
    let done = sim.describe_work_done();
    let label = if done.is_empty() { "" } else { "; work completed: " };
    let message = format!(
        "the test did not finish within {limit} s of wall time, and used {cpu:.1} s of CPU time{label}{done}"
    );
    (FailureKind::Hang, message, StallReport::default())
}
