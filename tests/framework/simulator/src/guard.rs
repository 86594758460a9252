//! A watchdog that ends a run that would never end. It has its own thread, because the test's
//! thread may be stuck.
//!
//! On the virtual clock, it looks at progress, CPU time and whether the run is asleep
//! ([`StallDetector`]), because wall time depends on how busy the machine is. On the real clock, it
//! enforces a limit on wall time.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use protocol::{Clock, FailureKind, RunMessage};
use tokio::runtime::Handle;

use crate::{
    context::Sim,
    habits,
    progress::{CpuUsage, ProgressSample, Stall, StallDetector},
    record::report_run_once,
    recorder::{self, Recorder},
    system::{asleep, clock, cpu, pipes::OutputPipes, stuck},
    waits::{self, StallReport},
};

/// The interval at which the watchdog samples the run's progress.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);
/// The watchdog sends a heartbeat to the parent process after this many samples, which is once a
/// second.
const SAMPLES_PER_HEARTBEAT: u32 = 4;
/// The number of samples for which the watchdog waits for a failed run to report its own failure.
/// After that, the watchdog reports it.
const SAMPLES_BEFORE_FORCED_REPORT: u32 = 8;
/// The maximum number of tasks. A loop that spawns more, most of which never run, would exhaust
/// memory before any other limit ends the run.
const TASKS_MAX: usize = 200_000;
/// How many stack samples are taken to locate slow code.
const STACK_SAMPLE_COUNT: usize = 15;
/// How much CPU time the run may use before a probe task that the watchdog has spawned must have
/// run. If the probe has not run by then, the other tasks are not yielding.
const PROBE_CPU_TIME_MAX: Duration = Duration::from_millis(500);
/// The line that replaces the backtrace on systems other than Linux.
const NO_BACKTRACE_NOTE: &str = "only on Linux can this report show the line that was running, and \
    only there does a blocking call such as `recv_timeout` time out while virtual time has stopped";

/// Starts the guard, a watchdog thread that ends the run when it stops making progress or exceeds
/// its time limit.
///
/// If the run has no limit, no guard is started, because the run may be paused in a debugger.
///
/// # Errors
/// Fails if the thread cannot be started, or if no file descriptors are left.
pub(crate) fn spawn_watchdog(sim: &Sim, recorder: Option<Recorder>) -> std::io::Result<()> {
    let Ok(limit) = Duration::try_from_secs_f64(sim.shared.spec.wall_limit_seconds) else {
        return Ok(());
    };
    let sim = sim.clone();
    let (runtime, pipes) = (Handle::current(), OutputPipes::new()?);
    let guard = move || {
        // The run's clock is only visible from inside its runtime.
        let _inside = runtime.enter();
        let found = match sim.clock() {
            Clock::Virtual => wait_for_stall(&sim, &runtime, &pipes, limit),
            Clock::Real => Some(wait_for_wall_time_limit(&sim, limit)),
        };
        if let Some((kind, message)) = found {
            let standing = locate_test_thread(&sim, kind);
            sim.fail_as_stalled(kind, message, standing);
        }
        report_run_once(&sim, recorder.as_ref());
        std::process::exit(0);
    };
    std::thread::Builder::new()
        .name("guard".into())
        .spawn(|| clock::with_real_time(guard))
        .map(drop)
}

/// Samples the run until it finds a problem, and returns the problem. Returns `None` if the run has
/// already failed but is unable to report it.
fn wait_for_stall(
    sim: &Sim,
    runtime: &Handle,
    pipes: &OutputPipes,
    limit: Duration,
) -> Option<(FailureKind, String)> {
    let mut progress = StallDetector::new(limit);
    let mut look = ProgressSample::default();
    let (mut used, mut failed) = (CpuUsage::new(cpu::other_threads_cpu_time()), 0);
    for number in 1u32.. {
        std::thread::sleep(SAMPLE_INTERVAL);
        let is_excused = sim.is_doing_framework_work();
        let spent = used.update(cpu::other_threads_cpu_time(), is_excused);
        // A run that prints has to wait while its parent is stopped, for example by Ctrl-Z.
        let has_slept = !is_excused
            && !pipes.is_any_full()
            && asleep::all_other_threads_sleep(spent, SAMPLE_INTERVAL);
        look = ProgressSample {
            cpu: used.excluding_framework(),
            asleep: look.asleep + if has_slept { SAMPLE_INTERVAL } else { Duration::ZERO },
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
            return Some((
                FailureKind::Hang,
                format!("{tasks} tasks are running at {now:.3} s: {cause}"),
            ));
        }
        if number.is_multiple_of(SAMPLES_PER_HEARTBEAT) {
            sim.run_output().send(&RunMessage::Alive);
        }
        if let Some(objection) = progress.update(look) {
            return Some(describe_stall(objection, sim, look, runtime));
        }
    }
    None
}

/// Spawns a probe task, and returns whether the run's tasks yield so that the probe can run. If
/// they yield although the clock is stopped, one of them keeps waking itself. The probe changes the
/// scheduling order, so call this only when the run is about to be ended.
fn are_tasks_yielding(sim: &Sim, runtime: &Handle) -> bool {
    let came = Arc::new(AtomicBool::new(false));
    let come = Arc::clone(&came);
    runtime.spawn(async move { come.store(true, Ordering::Release) });
    let asked = cpu::total_cpu_time_of_run();
    while !came.load(Ordering::Acquire) && cpu::total_cpu_time_of_run() - asked < PROBE_CPU_TIME_MAX
    {
        std::thread::sleep(PROBE_CPU_TIME_MAX / 10);
        sim.run_output().send(&RunMessage::Alive);
    }
    came.load(Ordering::Acquire)
}

/// Finds where the test's thread is stuck, or where it spends most of its time.
fn locate_test_thread(sim: &Sim, kind: FailureKind) -> StallReport {
    let look = || {
        sim.run_output().send(&RunMessage::Alive);
        waits::current_source_line()
    };
    let mut report = match kind {
        FailureKind::Slow => {
            waits::most_sampled_line((0..STACK_SAMPLE_COUNT).filter_map(|_| look()))
        }
        _ => {
            sim.run_output().send(&RunMessage::Alive);
            let blocking_tasks = habits::describe_blocking_tasks();
            let mut report = waits::describe_test_thread_location();
            report
                .places
                .extend(blocking_tasks.into_iter().filter(|_| sim.clock() == Clock::Virtual));
            report
        }
    };
    if !stuck::IS_SUPPORTED && sim.clock() == Clock::Virtual {
        report.places.push(NO_BACKTRACE_NOTE.to_owned());
    }
    report
}

/// Returns the kind of failure and the message for a run that is stuck or too slow.
fn describe_stall(
    objection: Stall,
    sim: &Sim,
    look: ProgressSample,
    runtime: &Handle,
) -> (FailureKind, String) {
    let (now, cpu) = (look.now.as_secs_f64(), look.cpu.as_secs_f64());
    let still =
        |why: &str| (FailureKind::Hang, format!("virtual time has stopped at {now:.3} s: {why}"));
    match objection {
        Stall::Blocks | Stall::Loops if !tokio::tasks::running_blocking_tasks().is_empty() => {
            still("it does not pass while a task of `spawn_blocking` runs")
        }
        Stall::Blocks => still(
            "a blocking call that never returns is the cause, such as locking a mutex that the same thread already holds",
        ),
        Stall::Loops if are_tasks_yielding(sim, runtime) => still(
            "the cause is a loop in which no `.await` ever has to wait; other tasks still run, \
             but virtual time passes only when all tasks wait",
        ),
        Stall::Loops => still("a loop that never waits is the cause"),
        Stall::TooSlow => {
            let done = sim.describe_work_done();
            let for_what = if done.is_empty() { String::new() } else { format!(" for {done}") };
            let message = format!(
                "too slow: {cpu:.0} s of CPU time{for_what}, in {now:.1} s of virtual time; \
                 the test has exceeded its CPU time limit"
            );
            (FailureKind::Slow, message)
        }
    }
}

/// Waits until the limit on wall time is reached, and returns the failure to report.
fn wait_for_wall_time_limit(sim: &Sim, limit: Duration) -> (FailureKind, String) {
    let start = Instant::now();
    loop {
        let left = limit.saturating_sub(start.elapsed());
        if left.is_zero() {
            break;
        }
        std::thread::sleep(left.min(SAMPLE_INTERVAL * SAMPLES_PER_HEARTBEAT));
        sim.run_output().send(&RunMessage::Alive);
    }
    let (limit, cpu) = (limit.as_secs_f64(), cpu::total_cpu_time_of_run().as_secs_f64());
    let done = sim.describe_work_done();
    let label = if done.is_empty() { "" } else { "; work completed: " };
    let message = format!(
        "the test did not finish within {limit} s of wall time, and used {cpu:.1} s of CPU time{label}{done}"
    );
    (FailureKind::Hang, message)
}
