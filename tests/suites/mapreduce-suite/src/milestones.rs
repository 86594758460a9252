//! The small checks of `make next`. They apply to any design, because they observe only the calls
//! of `map` and `reduce`, the processes and the output.

use std::time::Duration;

use nix::sys::signal::Signal;
use simulator::{Case, Sim, cases};
use tokio::time::{Instant, timeout};

use super::{
    edge_cases::{
        JOB_TIME_MAX, STOP_IN_MAP_FILE, STOP_IN_REDUCE_FILE, STOPPING_APP_NAME,
        WORDS_FOR_ALL_PARTITIONS, create_stop_request_file, skip_unless_stopping_app_exists,
    },
    harness::{JobHarness, POLL_INTERVAL, describe_first_difference},
    interface::SOCKET,
    process::Process,
};

pub(super) const CASES: &[Case] = cases! {
    "1" Extra "first task" first_task "*** Starting first task test.";
    "1" Extra "every file" every_file "*** Starting every file test.";
    "1" Extra "whole job" whole_job "*** Starting whole job test.";
    "1" Extra "idle worker" idle_worker "*** Starting idle worker test.";
    "1" Extra "silent worker" silent_worker "*** Starting silent worker test.";
    "mr" Extra "TestFirstTask" first_task "";
    "mr" Extra "TestEveryFile" every_file "";
    "mr" Extra "TestWholeJob" whole_job "";
    "mr" Extra "TestIdleWorker" idle_worker "";
    "mr" Extra "TestSilentWorker" silent_worker "";
};

/// The time limit for the next call of `map` or `reduce`. It is the lab's task timeout.
const STEP_TIME_MAX: Duration = Duration::from_secs(10);
/// The time limit for reassigning a task. It allows for a coordinator that looks for expired tasks
/// only every ten seconds, and for a worker that polls.
const REASSIGNMENT_TIME_MAX: Duration = Duration::from_secs(22);
/// How long a worker is watched while there is no task for it.
const IDLE_TIME: Duration = Duration::from_millis(500);

/// Goal: a worker gets a map task from the coordinator, and calls `map`.
/// Method: one worker runs a job with one input file. The test ends when `map` is called.
/// Error: the coordinator exits while its tasks are unfinished, or its reply names no file.
async fn first_task(sim: Sim) {
    let mut job = SmallJob::start(&sim, "first task", 1).await;
    job.start_worker_until_call(STOP_IN_MAP_FILE, "a worker should call `map`").await;
    job.rig.report_passed();
}

/// Goal: a worker goes on to the next task when it has finished one.
/// Method: one worker runs a job with three input files. The test ends at the third call of `map`.
/// Error: the worker asks only once, or the coordinator has only one map task.
async fn every_file(sim: Sim) {
    let mut job = SmallJob::start(&sim, "every file", 3).await;
    let expected = |call| format!("with three input files, a worker should call `map` {call}");
    let mut worker = job.start_worker_until_call(STOP_IN_MAP_FILE, &expected("three times")).await;
    for call in ["a second time", "a third time"] {
        create_stop_request_file(&job.rig, STOP_IN_MAP_FILE);
        job.resume(&worker).await;
        job.wait_until(Some(&mut worker), &expected(call), |rig| !rig.exists(STOP_IN_MAP_FILE))
            .await;
    }
    job.rig.report_passed();
}

/// Goal: one worker completes a job, and the coordinator then exits.
/// Method: the worker counts the words of three small files. When the coordinator has exited, the
/// output must equal that of the sequential program.
/// Error: a file is mapped twice, a reduce task misses pairs, or the coordinator exits too early.
async fn whole_job(sim: Sim) {
    let mut job = SmallJob::start(&sim, "whole job", 3).await;
    let expected = "a worker should call `reduce` after the map tasks";
    let worker = job.start_worker_until_call(STOP_IN_REDUCE_FILE, expected).await;
    job.check_completion(&worker, "with one worker").await;
}

/// Goal: workers run tasks at the same time, and a worker without a task waits for one.
/// Method: a worker is paused in one of two map tasks. A second worker must run the other, and must
/// not exit in the next half second. Then the first resumes, and the output must be correct.
/// Error: reduce tasks start before all map tasks are reported, or an idle worker exits.
async fn idle_worker(sim: Sim) {
    let mut job = SmallJob::start(&sim, "idle worker", 2).await;
    let slow = job.start_worker_until_call(STOP_IN_MAP_FILE, "a worker should call `map`").await;
    let expected =
        "while one worker is in a map task, a second should call `map` for the other file";
    let mut idle = job.start_worker_until_call(STOP_IN_MAP_FILE, expected).await;
    job.resume(&idle).await;
    sim.check(
        idle.wait_for_exit_within(IDLE_TIME).await.is_none(),
        "a worker should wait while another is still in a map task, but it exited",
    );
    job.check_completion(&slow, "after one map task was slow").await;
}

/// Goal: a task whose worker does not report is given to another worker.
/// Method: a worker is paused for ever in the only map task, and a second worker must complete the
/// job. The test waits for your task timeout, which `MR_TIMEOUT` may shorten to one second.
/// Error: the coordinator never assigns a task a second time.
async fn silent_worker(sim: Sim) {
    let mut job = SmallJob::start_with(&sim, "silent worker", 1, |rig, files| {
        rig.coordinator_with_short_task_timeout(files)
    })
    .await;
    let _silent = job.start_worker_until_call(STOP_IN_MAP_FILE, "a worker should call `map`").await;
    job.step_time_max = REASSIGNMENT_TIME_MAX;
    let expected = "a worker has hung in the only map task, so a second worker should get that \
                    task after ten seconds";
    let second = job.start_worker_until_call(STOP_IN_MAP_FILE, expected).await;
    job.check_completion(&second, "after a worker hung").await;
}

/// A job that counts the words of a few short files. Its application pauses a worker on request.
struct SmallJob {
    coordinator: Process,
    /// The output of the sequential program.
    correct: Vec<String>,
    /// The time limit for each event that the test waits for, apart from the end of the job.
    step_time_max: Duration,
    sim: Sim,
    rig: JobHarness,
}

impl SmallJob {
    /// Starts a coordinator for `files` input files, and waits until it listens.
    async fn start(sim: &Sim, name: &'static str, files: usize) -> Self {
        Self::start_with(sim, name, files, |rig, files| rig.start_coordinator_for_files(files, &[]))
            .await
    }

    /// Works like `start`, but starts the coordinator with `start_coordinator`.
    async fn start_with(
        sim: &Sim,
        name: &'static str,
        files: usize,
        start_coordinator: fn(&JobHarness, &[String]) -> Process,
    ) -> Self {
        let rig = JobHarness::new(sim, name).ignoring_worker_panics();
        // The files differ, so that the output shows if one of them is mapped in place of another.
        let text =
            |number| format!("{WORDS_FOR_ALL_PARTITIONS}{}", " more".repeat(1_usize << number));
        let files: Vec<String> = (0..files)
            .map(|number| rig.write_input(&format!("input-{number}"), text(number)))
            .collect();
        skip_unless_stopping_app_exists(&rig, &files[0]).await;
        let correct = rig.run_sequential_on_files(STOPPING_APP_NAME, &files).await;
        let coordinator = start_coordinator(&rig, &files);
        let mut job =
            Self { coordinator, correct, step_time_max: STEP_TIME_MAX, sim: sim.clone(), rig };
        let expected = format!("the coordinator should listen on `{SOCKET}`");
        job.wait_until(None, &expected, |rig| rig.exists(SOCKET)).await;
        job
    }

    /// Starts a worker, and returns it once it pauses in the function that `request` selects.
    async fn start_worker_until_call(&mut self, request: &str, expected: &str) -> Process {
        create_stop_request_file(&self.rig, request);
        let mut worker = self.rig.start_single_threaded_worker(STOPPING_APP_NAME);
        self.wait_until(Some(&mut worker), expected, |rig| !rig.exists(request)).await;
        worker
    }

    /// Waits until `condition` holds. Fails with the sentence `expected` if time runs out, or as
    /// soon as the coordinator or `worker` has exited.
    async fn wait_until(
        &mut self,
        mut worker: Option<&mut Process>,
        expected: &str,
        condition: impl Fn(&JobHarness) -> bool,
    ) {
        let start = Instant::now();
        while !condition(&self.rig) {
            let mut instead = None;
            if start.elapsed() > self.step_time_max {
                instead = Some(format!("it did not within {} s", self.step_time_max.as_secs()));
            }
            if let Some(worker) = &mut worker
                && worker.wait_for_exit_within(POLL_INTERVAL).await.is_some()
            {
                instead = Some("the worker exited first".to_owned());
            }
            if self.coordinator.wait_for_exit_within(POLL_INTERVAL).await.is_some() {
                instead = Some("the coordinator exited first".to_owned());
            }
            if let Some(instead) = instead.filter(|_| !condition(&self.rig)) {
                self.sim.fail(format!("{expected}, but {instead}"));
            }
        }
    }

    /// Resumes `worker`, and checks that the coordinator exits and leaves the correct output.
    async fn check_completion(mut self, worker: &Process, situation: &str) {
        self.resume(worker).await;
        if self.coordinator.wait_for_exit_within(JOB_TIME_MAX).await.is_none() {
            let is_correct = self.rig.merged_output_lines() == self.correct;
            self.sim.fail(format!(
                "the job should end {situation}, but the coordinator is still running after {} s, \
                 and the output is {}",
                JOB_TIME_MAX.as_secs(),
                if is_correct { "complete" } else { "wrong or incomplete" }
            ));
        }
        let output = self.rig.merged_output_lines();
        self.sim.check(
            output == self.correct,
            format!(
                "the coordinator exited {situation}, but `mr-out-*` differs from the output of the \
                 sequential program\n{}",
                describe_first_difference(&output, &self.correct)
            ),
        );
        self.rig.report_passed();
    }

    /// Resumes a worker that has taken a request to pause. It removes the request's file first, so
    /// it may not have paused yet, and a signal that came too early would be lost.
    async fn resume(&self, worker: &Process) {
        if timeout(STEP_TIME_MAX, worker.wait_until_stopped()).await != Ok(true) {
            self.sim
                .skip("the test cannot pause your worker, which may run tasks in another process");
        }
        worker.signal(Signal::SIGCONT);
    }
}
