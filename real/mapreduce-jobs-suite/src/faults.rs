//! Tests of the faults that real jobs meet: processes die at any moment, stall, resume, and send
//! duplicate reports.

use std::{collections::BTreeMap, time::Duration};

use mapreduce_jobs::{
    Address, Task,
    rpc::{CoordinatorClient, Order, Report},
};
use mapreduce_tests::{JobHarness, Process, interface::SOCKET};
use nix::sys::signal::Signal;
use rand::RngExt;
use simulator::{Case, Sim, cases};
use tarpc::context;

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "kill workers" kill_workers "*** Starting kill workers test.";
    "1" Extra "kill coordinator" kill_coordinator "*** Starting kill coordinator test.";
    "1" Extra "checkpoint spares work" checkpointed_tasks_do_not_run_again "*** Starting checkpoint spares work test.";
    "1" Extra "stopped worker" stopped_worker "*** Starting stopped worker test.";
    "1" Extra "no half output" no_partial_output_files "*** Starting no half output test.";
    "1" Extra "straggler" slow_task_gets_a_backup "*** Starting straggler test.";
    "1" Extra "crash before rename" crash_before_rename "*** Starting crash before rename test.";
    "1" Extra "reported twice" duplicate_completion_counts_once "*** Starting reported twice test.";
};

const JOBS_PER_TEST: usize = 20;
/// The number of result files of a job, unless an option sets it.
const DEFAULT_REDUCE_TASKS: usize = 10;

/// Goal: a worker may die at any instant. Method: the test runs twenty jobs, and in each it kills
/// workers at random and replaces them.
async fn kill_workers(sim: Sim) {
    let rig = JobHarness::new(&sim, "kill workers");
    let correct = rig.run_sequential("wc").await;
    let mut rng = sim.rng("kills");
    for round in 0..JOBS_PER_TEST {
        let _step = rig.begin_round(format!("round {round}"));
        rig.remove_outputs();
        let coordinator = rig.start_coordinator_for_books(&["--workers=9"]);
        let mut workers: Vec<Process> = (0..3).map(|_| start_slow_worker(&rig)).collect();
        for _ in 0..6 {
            tokio::time::sleep(Duration::from_millis(rng.random_range(0..25))).await;
            let victim = rng.random_range(0..workers.len());
            std::mem::replace(&mut workers[victim], start_slow_worker(&rig)).kill().await;
        }
        rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
        rig.check_merged_output("wc", &correct);
        rig.check_no_leftover_files();
    }
    rig.report_passed();
}

/// Starts a deliberately slow worker, so that it is more likely to be interrupted in a task.
fn start_slow_worker(rig: &JobHarness) -> Process {
    rig.start_worker_with_connect_retry("wc", &["--threads=1", "--no-combine"])
}

/// Goal: a coordinator may die at any instant, and a restarted one resumes the job. Method: the
/// test runs twenty jobs. In each, it kills the coordinator at three random moments and restarts it
/// with the same arguments, while the workers keep running.
async fn kill_coordinator(sim: Sim) {
    let rig = JobHarness::new(&sim, "kill coordinator");
    let correct = rig.run_sequential("wc").await;
    let mut rng = sim.rng("kills");
    for round in 0..JOBS_PER_TEST {
        let _step = rig.begin_round(format!("round {round}"));
        rig.remove_outputs();
        let workers = [(); 2].map(|()| start_slow_worker(&rig));
        let start = || rig.start_coordinator_for_books(&["--checkpoint=save", "--workers=2"]);
        for _ in 0..3 {
            let coordinator = start();
            tokio::time::sleep(Duration::from_millis(rng.random_range(0..60))).await;
            coordinator.kill().await;
            if is_job_finished(&rig) {
                break;
            }
        }
        if !is_job_finished(&rig) {
            rig.wait_and_check_exit_statuses([start()]).await;
        }
        rig.wait_and_check_exit_statuses(workers).await;
        rig.check_merged_output("wc", &correct);
        rig.check_no_leftover_files();
    }
    rig.report_passed();
}

/// Returns whether the coordinator had finished everything before it was killed, as happens on a
/// fast machine. In that case the test must not restart it, because a new coordinator would refuse
/// to replace the results.
fn is_job_finished(rig: &JobHarness) -> bool {
    !rig.exists("save")
        && (0..DEFAULT_REDUCE_TASKS).all(|reduce| rig.exists(&format!("mr-out-{reduce}")))
}

/// Goal: tasks that are recorded in the checkpoint do not run again. Method: each map call leaves a
/// file, and the coordinator is killed when three are done. At most the two calls in progress may
/// be repeated.
async fn checkpointed_tasks_do_not_run_again(sim: Sim) {
    let rig = JobHarness::new(&sim, "checkpoint spares work");
    let workers =
        [(); 2].map(|()| rig.start_worker_with_connect_retry("jobcount", &["--threads=1"]));
    let coordinator = rig.start_coordinator_for_books(&["--checkpoint=save"]);
    let calls =
        || rig.file_names().iter().filter(|name| name.starts_with("mr-worker-jobcount")).count();
    // A worker starts its next call only after its previous report has been answered.
    rig.wait_until("three map tasks are done and checkpointed", || calls() >= 5).await;
    coordinator.kill().await;
    let coordinator = rig.start_coordinator_for_books(&["--checkpoint=save", "--workers=2"]);
    rig.wait_and_check_exit_statuses([coordinator].into_iter().chain(workers)).await;
    let (calls, files) = (calls(), rig.files.len());
    rig.check(
        (files..=files + 2).contains(&calls),
        &format!(
            "--- {calls} map calls for {files} files, expected one per file and at most two more"
        ),
    );
    check_map_call_count(&rig, calls, "one for each marker file that the map calls created");
    rig.check_no_leftover_files();
    rig.report_passed();
}

/// Goal: a stalled worker loses its task after ten seconds, and does no harm when it resumes.
/// Method: the job has one input file, so there is no other task whose duration could trigger a
/// backup.
async fn stopped_worker(sim: Sim) {
    let rig = JobHarness::new(&sim, "stopped worker");
    let stopped = run_with_stopped_worker(&rig, 1, &[]).await;
    stopped.check_task_was_reassigned(&rig);
    rig.report_passed();
}

/// Goal: an output file is either complete or absent, because its reader cannot know whether a
/// worker is still writing it. Method: some reduce calls take three seconds. Meanwhile the test
/// reads the results repeatedly, and a file that it has seen must not change. Error: results are
/// written directly to their final name instead of being renamed when they are complete.
async fn no_partial_output_files(sim: Sim) {
    let rig = JobHarness::new(&sim, "no half output");
    let mut coordinator = rig.start_coordinator_for_books(&["--workers=3"]);
    let workers =
        [(); 3].map(|()| rig.start_worker_with_connect_retry("early_exit", &["--threads=1"]));
    let mut seen: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    while coordinator.wait_for_exit_within(Duration::from_millis(5)).await.is_none() {
        check_results_unchanged(&rig, &mut seen);
    }
    check_results_unchanged(&rig, &mut seen);
    rig.check(!seen.is_empty(), "--- there is no result");
    rig.wait_and_check_exit_statuses(workers).await;
    rig.check_no_leftover_files();
    rig.report_passed();
}

fn check_results_unchanged(rig: &JobHarness, seen: &mut BTreeMap<String, Vec<u8>>) {
    for name in rig.file_names().into_iter().filter(|name| name.starts_with("mr-out-")) {
        let Ok(now) = std::fs::read(rig.working_directory().join(&name)) else { continue };
        let before = seen.entry(name.clone()).or_insert_with(|| now.clone());
        let (had, has) = (before.len(), now.len());
        let message = format!(
            "--- {name} appeared before it was complete: it had {had} bytes, and now has {has}"
        );
        rig.check(*before == now, &message);
    }
}

/// Goal: a task that takes much longer than the others is given to a second worker long before it
/// times out. Method: the job has two files and such a long timeout that only a backup task can
/// finish early.
async fn slow_task_gets_a_backup(sim: Sim) {
    let rig = JobHarness::new(&sim, "straggler");
    let stopped = run_with_stopped_worker(&rig, 2, &["--timeout=100"]).await;
    rig.check(stopped.waited < WORKER_RESUME_DELAY, "--- no task was given to a second worker");
    stopped.check_task_was_reassigned(&rig);
    rig.report_passed();
}

/// The outcome of a job in which a worker was stopped.
struct StoppedWorkerOutcome {
    /// The time from stopping the worker until a result appeared.
    waited: Duration,
    files: usize,
}

/// A stopped worker is resumed after this long.
const WORKER_RESUME_DELAY: Duration = Duration::from_secs(20);
/// The maximum duration of a map call in the application `jobcount`, whose calls take at least two
/// seconds. A coordinator cannot presume that a worker has failed before this time has passed.
const TASK_TIME_MAX: Duration = Duration::from_secs(5);

impl StoppedWorkerOutcome {
    /// Checks that another worker took over the task. The result must have appeared after
    /// `TASK_TIME_MAX`, but before the stopped worker was resumed.
    fn check_task_was_reassigned(&self, rig: &JobHarness) {
        let (waited, expected) = (self.waited, TASK_TIME_MAX..WORKER_RESUME_DELAY);
        rig.check(expected.contains(&waited), &format!("--- the result appeared {waited:?} after the worker was stopped, expected a time in {expected:?}"));
        check_map_call_count(
            rig,
            self.files + 1,
            "one for each file, and one more for the worker that was stopped",
        );
    }
}

/// Runs a job over `files` files, in which a worker is stopped for twenty seconds during a map
/// task.
async fn run_with_stopped_worker(
    rig: &JobHarness,
    files: usize,
    options: &[&str],
) -> StoppedWorkerOutcome {
    let mut coordinator = rig.start_coordinator_for_files(&rig.files[..files], options);
    let sleeper = rig.start_worker_with_connect_retry("jobcount", &["--threads=1"]);
    let own = format!("mr-worker-jobcount-{}-0", sleeper.pid());
    rig.wait_until("the first worker has a task", || rig.exists(&own)).await;
    sleeper.signal(Signal::SIGSTOP);
    let stopped = rig.sim.now();
    let other = rig.start_worker_with_connect_retry("jobcount", &["--threads=1"]);
    let ended = async {
        rig.wait_until("there is a result", || !rig.merged_output_lines().is_empty()).await;
        rig.sim.now() - stopped
    };
    let going_on = async {
        tokio::time::sleep(WORKER_RESUME_DELAY).await;
        sleeper.signal(Signal::SIGCONT);
    };
    let (waited, ()) = tokio::join!(ended, going_on);
    let status = coordinator.wait_for_exit().await;
    rig.check(status.success(), &format!("--- the coordinator failed with {status}"));
    rig.wait_and_check_exit_statuses([other, sleeper]).await;
    StoppedWorkerOutcome { waited, files }
}

/// Checks the single output line of `jobcount`, which says how many map calls started.
fn check_map_call_count(rig: &JobHarness, calls: usize, why: &str) {
    let merged = rig.merged_output_lines();
    let found = match merged.as_slice() {
        [] => "there is no output".to_owned(),
        [line] => format!("the output reports {} map calls", line.trim_start_matches("a ")),
        lines => format!("the output has {} lines instead of one", lines.len()),
    };
    rig.check(
        merged == [format!("a {calls}")],
        &format!("--- {found}; there should be {calls}: {why}"),
    );
}

/// Goal: a worker that dies between writing its files and renaming them leaves nothing behind.
/// Method: the worker dies before its nth rename, where a map task has ten renames and a reduce
/// task has one. Another worker then finishes the job.
async fn crash_before_rename(sim: Sim) {
    let rig = JobHarness::new(&sim, "crash before rename");
    let files = &rig.files[..2];
    let correct = rig.run_sequential_on_files("wc", files).await;
    for renames in [1, 2, 10, 11, 20, 21, 25, 30] {
        let _step = rig.begin_round(format!("a worker dies before renaming file number {renames}"));
        rig.remove_outputs();
        let coordinator = rig.start_coordinator_for_files(files, &[]);
        let mut victim = rig.start_worker_with_connect_retry(
            "wc",
            &["--threads=1", &format!("--die-before-rename={renames}")],
        );
        rig.check(!victim.wait_for_exit().await.success(), "--- the worker did not crash");
        rig.check(
            rig.merged_output_lines().is_empty() || renames > 21,
            "--- a result file exists although the worker crashed before renaming it",
        );
        let worker = rig.start_worker_with_connect_retry("wc", &["--threads=1"]);
        rig.wait_and_check_exit_statuses([coordinator, worker]).await;
        rig.check_merged_output("wc", &correct);
        rig.check_no_leftover_files();
    }
    rig.report_passed();
}

/// Goal: a completion that is reported twice counts once, and the coordinator does not wait for a
/// worker that leaves with a task. Method: the test's own client takes a task and disconnects. It
/// then reports many tasks of another job. When another worker has done the first task, the client
/// reports that task too, several times.
async fn duplicate_completion_counts_once(sim: Sim) {
    let rig = JobHarness::new(&sim, "reported twice");
    let correct = rig.run_sequential("wc").await;
    let coordinator = rig.start_coordinator_for_books(&[]);
    rig.wait_until("the coordinator listens", || rig.exists(SOCKET)).await;
    let first = connect(&rig).await;
    let order = first.ask(context::current()).await.expect("the coordinator answers");
    let Order::Run(order) = order else {
        sim.fail(format!("the first reply should assign a task, but is {order:?}"))
    };
    let Task::Map(taken) = order.task else {
        sim.fail(format!("the first task should be a map task, but is {:?}", order.task))
    };
    drop(first);
    let client = connect(&rig).await;
    // Reports for another job must not affect this one.
    for map in 0..rig.files.len() {
        let task = Task::Map(u32::try_from(map).expect("the number of books is small"));
        let report = Report { job: order.job ^ 1, task, result: Ok(1) };
        client.report(context::current(), report).await.expect("the coordinator answers");
    }
    let worker = start_slow_worker(&rig);
    let is_there = || {
        let names = rig.file_names();
        let mut jobs = names.iter().filter(|name| name.starts_with("mr-job-"));
        jobs.any(|job| rig.exists(&format!("{job}/intermediate/mr-{taken}-0")))
    };
    rig.wait_until("another worker has finished the task", is_there).await;
    // The last of these tasks does not exist.
    for task in [order.task, order.task, order.task, Task::Map(1000)] {
        let report = Report { job: order.job, task, result: Ok(1) };
        client.report(context::current(), report).await.expect("the coordinator answers");
    }
    rig.wait_and_check_exit_statuses([coordinator, worker]).await;
    rig.check_merged_output("wc", &correct);
    rig.check_no_leftover_files();
    rig.report_passed();
}

async fn connect(rig: &JobHarness) -> CoordinatorClient {
    let address = Address::Unix(rig.working_directory().join(SOCKET));
    mapreduce_jobs::worker::client(&address).await.expect("the coordinator listens")
}
