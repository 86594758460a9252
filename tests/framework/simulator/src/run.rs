//! Executes a run, from its specification to its record.

use std::{
    panic::{AssertUnwindSafe, PanicHookInfo},
    time::Duration,
};

use futures::FutureExt;
use labrpc::tasks;
use run_protocol::{Clock, FailureKind, FaultSelection, RunMessage, RunSpec, TraceMode};

use crate::{
    case::Case,
    checks::Checks,
    context::Sim,
    guard, habits,
    idle::ClockJumps,
    panics, processes,
    record::{report_run_once, report_start_failure},
    recorder::Recorder,
    scheduler::Scheduler,
    sudden_end,
    system::{clock, entropy, stuck},
    waits,
    wire::RunOutput,
};

/// No test may take longer than this on its own clock.
const TIME_LIMIT: Duration = Duration::from_secs(120);
/// The limit for Lab 1, which is what the course's script allows each process.
const LAB_1_TIME_LIMIT: Duration = Duration::from_secs(180);

/// Runs one test on a new thread, because thread-local random generators keep their first seed.
pub(crate) fn run_on_new_thread(case: Case, spec: RunSpec, wire: RunOutput) {
    report_early_panics(&wire, &spec);
    let (sender, order) = (wire.clone(), spec.clone());
    let run = std::thread::Builder::new()
        .name("test".into())
        .spawn(move || build_runtime_and_run(case, spec, wire));
    match run {
        Ok(run) => run.join().expect("the run reports its own panics"),
        Err(error) => {
            report_start_failure(&sender, &order, &format!("cannot start a thread: {error}"));
        }
    }
}

/// Installs a panic hook for the time before the test body starts. It reports a panic as a lack of
/// machine resources, because tokio, for example, panics if it cannot start its threads.
fn report_early_panics(wire: &RunOutput, spec: &RunSpec) {
    let (wire, spec) = (wire.clone(), spec.clone());
    std::panic::set_hook(Box::new(move |info: &PanicHookInfo<'_>| {
        report_start_failure(
            &wire,
            &spec,
            info.payload_as_str().unwrap_or("panic without a message"),
        );
        std::process::exit(0);
    }));
}

fn build_runtime_and_run(case: Case, spec: RunSpec, wire: RunOutput) {
    let jumps = ClockJumps::default();
    let runtime = match spec.clock {
        Clock::Virtual => {
            entropy::seed_this_thread(entropy_seed(spec.seed));
            stuck::register_test_thread();
            clock::start_virtual_time(spec.seed);
            if !clock::controls_standard_clocks() {
                habits::warn_of_real_standard_clocks();
            }
            let start = tokio::time::Instant::now();
            let jumps = jumps.clone();
            tokio::runtime::Builder::new_current_thread()
                .enable_time()
                .start_paused(true)
                // The paused clock advances only while the thread is parked.
                .on_thread_unpark(move || {
                    clock::set_idle(false);
                    clock::set_virtual_time(start.elapsed());
                })
                .on_thread_park(move || {
                    if !processes::wake_task_waiting_for_idle() {
                        jumps.record_jump();
                    }
                    clock::set_idle(true);
                })
                .build()
        }
        Clock::Real => {
            tokio::runtime::Builder::new_multi_thread().worker_threads(4).enable_all().build()
        }
    };
    match runtime {
        Ok(runtime) => {
            runtime.block_on(run_test_body(case, spec, wire, &jumps));
            // The test's tasks may still be running and may never finish, so do not wait for them.
            runtime.shutdown_background();
        }
        Err(error) => {
            report_start_failure(&wire, &spec, &format!("cannot build a tokio runtime: {error}"));
        }
    }
}

/// Derives the seed for the system randomness that the code under test receives.
fn entropy_seed(seed: u64) -> u64 {
    seed ^ 0x6c61_6220_656e_7472
}

/// Sets up the run's checks, scheduler and recorder, and runs the test's body.
async fn run_test_body(case: Case, spec: RunSpec, wire: RunOutput, jumps: &ClockJumps) {
    let checks = Checks::new(spec.strict);
    let scheduler = match Scheduler::for_run(&spec, case.schedule) {
        Ok(scheduler) => scheduler,
        Err(error) => {
            return report_start_failure(
                &wire,
                &spec,
                &format!("the run's schedule cannot be loaded: {error}"),
            );
        }
    };
    // A search through schedules forks this process, and other threads do not survive a fork. A
    // search therefore runs without the watchdog thread, and does not track where tasks wait.
    let is_watched = !matches!(spec.play, FaultSelection::Search(_));
    if is_watched {
        tasks::know_all();
    }
    if matches!(spec.trace, TraceMode::File(_)) {
        tasks::remember_senders();
    }
    let schedule = scheduler.as_ref().map_or_else(Vec::new, |scheduler| scheduler.schedule_lines());
    let recorder = Recorder::install(&spec, schedule, checks.clone());
    let sim = Sim::new(spec, Some(&case), wire, checks, scheduler);
    let cannot = |e| {
        sim.note_failure(
            FailureKind::Harness,
            format!("cannot record the trace: {e}"),
            file!(),
            line!(),
        );
    };
    let recorder = recorder.map_err(cannot).ok();
    processes::register_run(&sim, recorder.as_ref());
    if is_watched && let Err(error) = guard::spawn_watchdog(&sim, recorder.clone()) {
        return report_start_failure(
            sim.run_output(),
            &sim.shared.spec,
            &format!("cannot start a thread: {error}"),
        );
    }
    panics::install_hook(&sim);
    sudden_end::prepare(&sim.shared.spec);
    // The first heartbeat tells the parent that the code under test is about to start.
    sim.run_output().send(&RunMessage::Alive);
    let usual_limit =
        if matches!(case.about.part, "1" | "mr") { LAB_1_TIME_LIMIT } else { TIME_LIMIT };
    let limit = sim.shared.spec.seconds_max.map_or(usual_limit, Duration::from_secs_f64);
    // Keep the test body alive until the run is reported, so that the report can show where it was
    // waiting.
    let mut body = tasks::watched(AssertUnwindSafe((case.start)(sim.clone())).catch_unwind());
    tokio::select! {
        biased;
        () = sim.shared.failed.notified() => {}
        () = sim.checks().wait_for_violation() => {}
        // A failed body has already recorded its failure. So has a body that panicked, unless the
        // code under test replaced our panic hook.
        ended = &mut body => if ended.is_err() && !sim.is_skipped() {
            sim.note_failure(FailureKind::Panic, "the test panicked".to_owned(), file!(), line!());
        },
        () = tokio::time::sleep(limit) => note_time_limit(&sim, limit, jumps, &mut body).await,
    }
    sudden_end::wait_if_ending();
    report_run_once(&sim, recorder.as_ref());
}

/// Records that the time limit has passed. The virtual clock may have jumped straight to the limit
/// because no event was left, which is a deadlock.
async fn note_time_limit(sim: &Sim, limit: Duration, jumps: &ClockJumps, body: impl Future) {
    let standstill = jumps.deadlocked_since();
    panics::let_other_threads_catch_up(sim);
    let standing = waits::locate_waiting_tasks(sim, body).await;
    let (kind, message) = match standstill {
        Some(since) => {
            let seconds = (sim.now() - since.elapsed()).as_secs_f64();
            let why = "every task is waiting, and nothing can wake any of them";
            (FailureKind::Deadlock, format!("no event is left after {seconds:.3} s: {why}"))
        }
        None => {
            let seconds = limit.as_secs();
            let done =
                if sim.clock() == Clock::Real { sim.describe_work_done() } else { String::new() };
            let colon = if done.is_empty() { "" } else { ": " };
            (
                FailureKind::TimeLimit,
                format!("test took longer than {seconds} seconds{colon}{done}"),
            )
        }
    };
    sim.fail_as_stalled(kind, message, standing);
}

#[cfg(test)]
mod tests {
    use std::{env, process::Command, thread, time::Instant};

    use super::*;
    use crate::case;

    /// A test body that replaces the framework's panic hook and then panics.
    async fn replace_panic_hook_and_panic(_: Sim) {
        std::panic::set_hook(Box::new(|_| ()));
        panic!("this test panics on purpose");
    }

    /// Performs a run of `case` in a process of its own, because the clock and the panic hook are
    /// global, and returns its output. That process runs the calling test again.
    fn output_of_run(case: Case, run: fn(Case, RunSpec, RunOutput)) -> String {
        /// The environment variable that marks the child process in which the run happens.
        const CHILD_PROCESS_VARIABLE: &str = "SIMULATOR_TEST_ALONE";
        if env::var_os(CHILD_PROCESS_VARIABLE).is_some() {
            let mut spec = Sim::new_without_watchdog(1).shared.spec.clone();
            // A limit starts the watchdog, which reports a run that hangs.
            spec.wall_limit_seconds = 120.0;
            run(case, spec, RunOutput::terminal());
            std::process::exit(0);
        }
        let mut again = Command::new(env::current_exe().expect("this program has a name"));
        again
            .args(["--nocapture", "--exact", thread::current().name().expect("tests have names")])
            .env(CHILD_PROCESS_VARIABLE, "1");
        let output = again.output().expect("it can be started");
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    }

    fn assert_run_passes(case: Case) {
        let printed = output_of_run(case, run_on_new_thread);
        assert!(
            printed.contains("passed (seed 1, ") && !printed.contains("std::time"),
            "{printed}"
        );
    }

    /// A test that panics fails even if the code under test has removed our panic hook.
    #[test]
    fn a_panic_that_no_hook_has_seen_fails_the_run() {
        let case = case!("sim", Fixture, "TestOwnHook", replace_panic_hook_and_panic, "");
        let printed = output_of_run(case, run_on_new_thread);
        assert!(
            printed.contains("failed (seed 1, ") && printed.contains("the test panicked"),
            "{printed}"
        );
    }

    /// Makes each kind of blocking call time out, and checks the time that the thread then sees.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn time_out_in_blocking_calls() {
        use std::sync::{Condvar, Mutex, mpsc};

        const TIMEOUT: Duration = Duration::from_millis(10);
        let (condition, lock, (_sender, receiver)) =
            (Condvar::new(), Mutex::new(()), mpsc::channel::<()>());
        let locked = || lock.lock().expect("no thread has panicked");
        let calls: [&dyn Fn(); 4] = [
            &|| thread::park_timeout(TIMEOUT),
            &|| assert!(receiver.recv_timeout(TIMEOUT).is_err()),
            &|| drop(condition.wait_timeout(locked(), TIMEOUT)),
            &|| drop(condition.wait_timeout_while(locked(), TIMEOUT, |()| true)),
        ];
        for call in calls {
            let (start, real_start) = (Instant::now(), clock::with_real_time(Instant::now));
            call();
            assert!(start.elapsed() >= TIMEOUT);
            assert!(clock::with_real_time(|| real_start.elapsed()) >= TIMEOUT);
        }
    }

    /// The machine's uptime does not matter. If the kernel got the virtual deadlines, the calls
    /// would block for days on a new machine, and not at all on an old one.
    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn blocking_calls_time_out_on_every_thread() {
        async fn body(_: Sim) {
            // While the solution has a thread of its own, no wait is skipped.
            thread::spawn(thread::park);
            time_out_in_blocking_calls();
            thread::spawn(time_out_in_blocking_calls).join().expect("the calls time out");
            tokio::task::spawn_blocking(time_out_in_blocking_calls).await.expect("they time out");
        }
        assert_run_passes(case!("sim", Fixture, "TestTimeouts", body, ""));
    }

    /// Sleeps and waits for nine seconds, with progress before each call.
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    async fn block_between_ticks(rounds: u32) {
        const TIME: Duration = Duration::from_secs(9);
        let (_sender, receiver) = std::sync::mpsc::channel::<()>();
        for _ in 0..rounds {
            tokio::time::sleep(Duration::from_millis(1)).await;
            thread::sleep(TIME);
            tokio::time::sleep(Duration::from_millis(1)).await;
            assert!(receiver.recv_timeout(TIME).is_err());
        }
    }

    /// Without other threads, waits of three minutes take no real time to speak of.
    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn waits_that_change_nothing_are_skipped() {
        async fn body(sim: Sim) {
            block_between_ticks(10).await;
            assert_eq!(sim.now(), Duration::from_millis(20));
            assert!(sim.wall_seconds() < 180.0);
        }
        assert_run_passes(case!("sim", Fixture, "TestSkipped", body, ""));
    }

    /// A graded run skips the same waits, also after a thread has ended. It records no stack.
    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn a_graded_run_skips_waits_too() {
        async fn body(sim: Sim) {
            thread::spawn(|| ()).join().expect("the thread does not panic");
            block_between_ticks(10).await;
            assert!(sim.wall_seconds() < 180.0 && !crate::blocking::has_recorded_call());
        }
        let case = case!("sim", Fixture, "TestGradedWaits", body, "");
        let printed = output_of_run(case, |case, spec, wire| {
            run_on_new_thread(case, RunSpec { is_graded: true, ..spec }, wire);
        });
        assert!(printed.contains("passed (seed 1, "), "{printed}");
    }

    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn no_stack_is_recorded_if_the_parent_has_a_note() {
        async fn body(_: Sim) {
            block_between_ticks(1).await;
            assert!(!crate::blocking::has_recorded_call());
        }
        let case = case!("sim", Fixture, "TestNoted", body, "");
        let printed = output_of_run(case, |case, spec, wire| {
            run_on_new_thread(case, RunSpec { has_blocking_note: true, ..spec }, wire);
        });
        assert!(printed.contains("passed (seed 1, "), "{printed}");
    }

    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn skipped_time_counts_towards_a_hang() {
        async fn body(_: Sim) {
            block_between_ticks(1).await;
            thread::sleep(Duration::from_secs(2));
        }
        let printed = output_of_run(case!("sim", Fixture, "TestHang", body, ""), run_on_new_thread);
        assert!(printed.contains("virtual time has stopped at 0.002 s"), "{printed}");
    }

    /// Resolving the backtrace of the framework's own wait would take longer than the whole run.
    #[test]
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    fn the_wait_for_a_preempted_call_is_not_recorded_as_a_blocking_call() {
        async fn body(sim: Sim) {
            let lock = crate::Lock::new(());
            let preempter = sim.preemption(move || drop(lock.lock()));
            let slow_call = async { thread::sleep(Duration::from_millis(20)) };
            preempter.run_with_preemption(1, slow_call, async {}).await;
            assert!(!crate::blocking::has_recorded_call());
        }
        assert_run_passes(case!("sim", Fixture, "TestPreempted", body, ""));
    }

    /// As in a graded build, the stack of this test has no line of a lab or a suite.
    #[test]
    fn a_graded_run_does_not_search_for_a_source_line() {
        async fn body(sim: Sim) {
            let sample = move || clock::with_real_time(|| guard::sample_test_thread(&sim, 2).len());
            let samples = thread::spawn(sample).join().expect("sampling does not panic");
            assert!(samples <= 1, "{samples} samples were taken");
        }
        let case = case!("sim", Fixture, "TestGraded", body, "");
        let printed = output_of_run(case, |case, spec, wire| {
            run_on_new_thread(case, RunSpec { is_graded: true, ..spec }, wire);
        });
        assert!(printed.contains("passed (seed 1, "), "{printed}");
    }

    /// Threads can compare their instants, and no time passes while a blocking task runs.
    #[test]
    fn all_threads_read_the_same_clock() {
        async fn body(_: Sim) {
            const HOLD: Duration = Duration::from_secs(7);
            let start = Instant::now();
            tokio::time::sleep(HOLD).await;
            assert_eq!(thread::spawn(move || start.elapsed()).join().ok(), Some(HOLD));
            let slow = tokio::task::spawn_blocking(|| thread::sleep(Duration::from_millis(20)));
            assert!(tokio::time::timeout(Duration::from_millis(1), slow).await.is_ok());
            assert_eq!(start.elapsed(), HOLD);
        }
        assert_run_passes(case!("sim", Fixture, "TestThreads", body, ""));
    }

    /// Real time stands in for a system on which the replacement of the clock has no effect.
    #[test]
    fn a_run_says_so_if_the_standard_clocks_show_real_time() {
        async fn body(sim: Sim) {
            sim.check(false, "no leader");
        }
        let case = case!("sim", Fixture, "TestWrongClock", body, "");
        let printed = output_of_run(case, |case, spec, wire| {
            clock::with_real_time(|| build_runtime_and_run(case, spec, wire));
        });
        assert_eq!(printed.matches("std::time shows real time").count(), 2, "{printed}");
    }

    /// The system randomness that the code under test receives depends on every bit of the seed.
    #[test]
    fn every_seed_gives_different_system_randomness() {
        let streams: std::collections::BTreeSet<u64> =
            std::iter::once(0).chain((0..64).map(|bit| 1 << bit)).map(entropy_seed).collect();
        assert_eq!(streams.len(), 65);
    }
}
