//! Directed tests of cases that the official tests reach only by chance. They apply to any design.

use std::{fs, time::Duration};

use nix::sys::signal::Signal;
use simulator::{Case, Sim, cases};
use tokio::time::timeout;

use super::{
    harness::JobHarness,
    interface::{SEQUENTIAL, SOCKET},
    process::Process,
};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "tiny inputs" tiny_inputs "*** Starting tiny inputs test.";
    "1" Extra "few words" few_words "*** Starting few words test.";
    "1" Extra "late map report" late_map_report "*** Starting late map report test.";
    "mr" Extra "TestTinyInputs" tiny_inputs "";
    "mr" Extra "TestFewWords" few_words "";
    "mr" Extra "TestLateMapReport" late_map_report "";
};

/// The time limit for a job whose input is a few words. It allows for one task that times out after
/// ten seconds.
pub(super) const JOB_TIME_MAX: Duration = Duration::from_secs(30);

/// A job completes if files, map outputs or partitions are empty. The official tests' input never
/// produces these cases.
async fn tiny_inputs(sim: Sim) {
    let rig = JobHarness::new(&sim, "tiny inputs").ignoring_worker_panics();
    let files = [("empty", ""), ("one-word", "word"), ("no-letters", "1 2 3\n")];
    let job = "the three input files contain one word in all, so two map tasks emit no pairs and all but one \
               of the reduce tasks get no keys";
    check_word_counts(rig, &files, &["word 1"], job).await;
}

/// A key goes to the same reduce task, whichever other partitions of a map task are empty.
async fn few_words(sim: Sim) {
    let rig = JobHarness::new(&sim, "few words").ignoring_worker_panics();
    let files = [("first", "a"), ("second", "c"), ("both", "a c")];
    let job = "each map task leaves different partitions empty, but all must send a word to the same \
               reduce task";
    check_word_counts(rig, &files, &["a 2", "c 2"], job).await;
}

/// Counts the words in files with these names and texts. `job` says what is special about them.
async fn check_word_counts(rig: JobHarness, files: &[(&str, &str)], expected: &[&str], job: &str) {
    let files: Vec<_> = files.iter().map(|(name, text)| rig.write_input(name, text)).collect();
    let mut coordinator = rig.start_coordinator_for_files(&files, &[]);
    rig.wait_until("the coordinator listens", || rig.exists(SOCKET)).await;
    let _worker = rig.start_single_threaded_worker("wc");
    let status = coordinator.wait_for_exit_within(JOB_TIME_MAX).await;
    let seconds = JOB_TIME_MAX.as_secs();
    rig.check(status.is_some(), &format!("--- the job did not end within {seconds} s; {job}"));
    let output = rig.merged_output_lines();
    rig.check(
        output == expected,
        &format!("--- the output is {output:?} instead of {expected:?}; {job}"),
    );
    rig.report_passed();
}

/// The application that stops its worker when one of the following two files exists.
pub(super) const STOPPING_APP_NAME: &str = "stop";
pub(super) const STOP_IN_MAP_FILE: &str = "mr-worker-stop-map";
pub(super) const STOP_IN_REDUCE_FILE: &str = "mr-worker-stop-reduce";
/// The course's hash function sends at least one of these words to each of the ten partitions.
pub(super) const WORDS_FOR_ALL_PARTITIONS: &str =
    "a b c d e f g h i j k l m n o p q r s t u v w x y z";
/// How long to wait for the late worker to reach a reduce task. It may never be given a reduce
/// task.
const LATE_WORKER_TIME_MAX: Duration = Duration::from_secs(3);

/// The description of the test's steps that is printed after a failure.
const LATE_REPORT_TEST_DESCRIPTION: &str = "\
--- A worker was stopped in the only map task. A second worker repeated that task and began a reduce task.
--- The first worker then resumed and finished its map task. Both were killed, and a third was started.
--- For comparison, the job was run again, and the first worker was killed without resuming.";

/// What happens to the worker that was stopped in the map task, once the reduce phase has begun.
#[derive(Clone, Copy, PartialEq)]
enum StoppedWorkerFate {
    ReportsLate,
    Dies,
}

/// Goal: a late report that a map task is done must not count as the completion of a reduce task.
/// Method: a worker is stopped in a map task, and resumes in the reduce phase. Then the workers are
/// killed and replaced. The test may have to wait twice for your task timeout.
/// Error: a report does not state the task's phase, or a hung worker keeps its task.
async fn late_map_report(sim: Sim) {
    let rig = JobHarness::new(&sim, "late map report").ignoring_worker_panics();
    let files = [rig.write_input("letters", WORDS_FOR_ALL_PARTITIONS)];
    skip_unless_stopping_app_exists(&rig, &files[0]).await;
    let correct = rig.run_sequential_on_files(STOPPING_APP_NAME, &files).await;
    if let Err(problem) =
        run_with_slow_worker(&rig, &files, &correct, StoppedWorkerFate::ReportsLate).await
    {
        let control = run_with_slow_worker(&rig, &files, &correct, StoppedWorkerFate::Dies).await;
        // Summaries show only the first line of a failure, so that line must state the problem.
        let summary = match control {
            Ok(()) => format!(
                "after a slow worker reported its map task as finished during the reduce phase, \
                 {problem}; without that report the job succeeds. Is the late report counted as a \
                 finished reduce task?"
            ),
            Err(problem) => format!("after a worker was killed in a reduce task, {problem}"),
        };
        sim.fail(format!(
            "--- {summary}\n{LATE_REPORT_TEST_DESCRIPTION}\n--- late map report test: FAIL"
        ));
    }
    rig.report_passed();
}

/// Skips the test if the programs come from a handout that lacks the application `stop`. `file` is
/// any input file.
pub(super) async fn skip_unless_stopping_app_exists(rig: &JobHarness, file: &str) {
    if !rig.start(SEQUENTIAL, &[STOPPING_APP_NAME, file]).wait_for_exit().await.success() {
        rig.sim.skip(
            "these programs do not have the application `stop`, which is in `src/given/apps`",
        );
    }
}

/// Runs a job in which one worker is too slow for the map task and another dies in a reduce task.
/// Returns an error if the job does not finish or its output is wrong.
async fn run_with_slow_worker(
    rig: &JobHarness,
    files: &[String],
    correct: &[String],
    slow_worker: StoppedWorkerFate,
) -> Result<(), String> {
    rig.clear_working_directory();
    let mut coordinator = rig.coordinator_with_short_task_timeout(files);
    rig.wait_until("the coordinator listens", || rig.exists(SOCKET)).await;
    let slow = start_worker_and_wait_until_stopped(
        rig,
        STOP_IN_MAP_FILE,
        "the first worker did not call `map`",
    )
    .await;
    let problem = "a worker was stopped in the only map task, and a second worker did not reach a reduce task";
    let second = start_worker_and_wait_until_stopped(rig, STOP_IN_REDUCE_FILE, problem).await;
    if slow_worker == StoppedWorkerFate::ReportsLate {
        // A worker that has begun its next task has reported the previous one.
        create_stop_request_file(rig, STOP_IN_REDUCE_FILE);
        slow.signal(Signal::SIGCONT);
        let next_task = rig
            .wait_until("the late worker has a reduce task", || !rig.exists(STOP_IN_REDUCE_FILE));
        timeout(LATE_WORKER_TIME_MAX, next_task).await.ok();
    }
    slow.kill().await;
    second.kill().await;
    fs::remove_file(rig.working_directory().join(STOP_IN_REDUCE_FILE)).ok();
    let third = rig.start_single_threaded_worker(STOPPING_APP_NAME);
    let status = coordinator.wait_for_exit_within(JOB_TIME_MAX).await;
    third.kill().await;
    let Some(status) = status else {
        coordinator.kill().await;
        return Err(format!("the job did not end within {} s", JOB_TIME_MAX.as_secs()));
    };
    let output = rig.merged_output_lines();
    let missing: Vec<&String> = correct.iter().filter(|line| !output.contains(line)).collect();
    match missing[..] {
        _ if output == correct => Ok(()),
        [] => Err(format!(
            "the coordinator ended ({status}), but the output has extra lines: {output:?}"
        )),
        _ => Err(format!("the coordinator ended ({status}), but the output lacks {missing:?}")),
    }
}

/// Creates the file `request`, which makes the next worker that calls the corresponding function
/// stop.
pub(super) fn create_stop_request_file(rig: &JobHarness, request: &str) {
    fs::write(rig.working_directory().join(request), "")
        .expect("the working directory can be written");
}

/// Starts a worker, and waits until it stops in its map or reduce function, depending on the file
/// name `request`. Fails with `problem` if the worker does not stop in time.
async fn start_worker_and_wait_until_stopped(
    rig: &JobHarness,
    request: &str,
    problem: &str,
) -> Process {
    create_stop_request_file(rig, request);
    let worker = rig.start_single_threaded_worker(STOPPING_APP_NAME);
    let stopped =
        timeout(JOB_TIME_MAX, rig.wait_until("a worker begins its task", || !rig.exists(request)))
            .await;
    rig.check(stopped.is_ok(), &format!("--- {problem} within {} s", JOB_TIME_MAX.as_secs()));
    worker
}
