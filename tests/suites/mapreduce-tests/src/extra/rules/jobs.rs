//! The checks of the rules for jobs in which no worker fails. They apply to any design.

use std::time::Duration;

use simulator::{Case, Sim, cases};

use super::recovery::{count_slow_calls, skip_if_task_may_have_timed_out};
use crate::harness::{
    job::JobHarness,
    small_job::{
        FREE_TASK_TIME_MAX,
        Function::{self, Map, Reduce},
        JOB_TIME_MAX, ONE_WORD, STEP_TIME_MAX, SmallJob, Timeout, WATCH_TIME, Worker, texts,
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "1" Extra "first task" first_task "*** Starting first task test.";
    "1" Extra slow "coordinator stays" coordinator_stays "*** Starting coordinator stays test.";
    "1" Extra "every file" every_file "*** Starting every file test.";
    "1" Extra slow "map once" map_once "*** Starting map once test.";
    "1" Extra "whole job" whole_job "*** Starting whole job test.";
    "1" Extra "different values" different_values "*** Starting different values test.";
    "1" Extra "job ends" job_ends "*** Starting job ends test.";
    "1" Extra slow "last reduce" last_reduce "*** Starting last reduce test.";
    "1" Extra slow "no coordinator" no_coordinator "*** Starting no coordinator test.";
    "1" Extra "tiny inputs" tiny_inputs "*** Starting tiny inputs test.";
    "1" Extra "few words" few_words "*** Starting few words test.";
    "1" Extra slow "reduce once" reduce_once "*** Starting reduce once test.";
    "1" Extra slow "two maps" two_maps "*** Starting two maps test.";
    "1" Extra slow "two reduces" two_reduces "*** Starting two reduces test.";
    "1" Extra slow "running task" running_task "*** Starting running task test.";
    "1" Extra slow "running reduce" running_reduce "*** Starting running reduce test.";
    "1" Extra slow "waiting worker" waiting_worker "*** Starting waiting worker test.";
    "1" Extra slow "waiting reducer" waiting_reducer "*** Starting waiting reducer test.";
    "1" Extra "idle worker" idle_worker "*** Starting idle worker test.";
    "1" Extra slow "idle reducer" idle_reducer "*** Starting idle reducer test.";
    "1" Extra "shared job" shared_job "*** Starting shared job test.";
    "mr" Extra "TestFirstTask" first_task "";
    "mr" Extra slow "TestCoordinatorStays" coordinator_stays "";
    "mr" Extra "TestEveryFile" every_file "";
    "mr" Extra slow "TestMapOnce" map_once "";
    "mr" Extra "TestWholeJob" whole_job "";
    "mr" Extra "TestDifferentValues" different_values "";
    "mr" Extra "TestJobEnds" job_ends "";
    "mr" Extra slow "TestLastReduce" last_reduce "";
    "mr" Extra slow "TestNoCoordinator" no_coordinator "";
    "mr" Extra "TestTinyInputs" tiny_inputs "";
    "mr" Extra "TestFewWords" few_words "";
    "mr" Extra slow "TestReduceOnce" reduce_once "";
    "mr" Extra slow "TestTwoMaps" two_maps "";
    "mr" Extra slow "TestTwoReduces" two_reduces "";
    "mr" Extra slow "TestRunningTask" running_task "";
    "mr" Extra slow "TestRunningReduce" running_reduce "";
    "mr" Extra slow "TestWaitingWorker" waiting_worker "";
    "mr" Extra slow "TestWaitingReducer" waiting_reducer "";
    "mr" Extra "TestIdleWorker" idle_worker "";
    "mr" Extra slow "TestIdleReducer" idle_reducer "";
    "mr" Extra "TestSharedJob" shared_job "";
};

async fn start_job(sim: &Sim, name: &'static str, files: usize) -> SmallJob {
    SmallJob::start(sim, name, &texts(files), Timeout::Usual).await
}

async fn start_job_with_one_key(sim: &Sim, name: &'static str) -> SmallJob {
    SmallJob::start(sim, name, &ONE_WORD, Timeout::Usual).await
}

/// Goal: a worker gets a map task from the coordinator, and calls `map`.
/// Method: one worker runs a job with one input file. The test ends when `map` is called.
/// Error: the coordinator's reply names no file.
async fn first_task(sim: Sim) {
    let mut job = start_job(&sim, "first task", 1).await;
    let _judging = sim.judge_rule();
    job.start_paused_worker(Map).await;
    job.pass();
}

/// Goal: the coordinator does not exit in the middle of the map phase.
/// Method: a worker is paused in the only map task for three seconds.
/// Error: `coordinate` returns as soon as it has started its server, or has handed out a task.
async fn coordinator_stays(sim: Sim) {
    let mut job = start_job(&sim, "coordinator stays", 1).await;
    job.start_paused_worker(Map).await;
    judge_coordinator_stays(job).await;
}

/// Ends a test in which a worker is paused. Its rule is broken if the coordinator exits.
async fn judge_coordinator_stays(mut job: SmallJob) {
    let has_exited = job.wait_until(WATCH_TIME, SmallJob::has_coordinator_exited).await;
    job.check_rule(!has_exited, "The coordinator exited although that task was unfinished.");
    job.pass();
}

/// Goal: a worker goes on to the next task when it has finished one.
/// Method: one worker runs a job with three input files. The test ends at the third call of `map`.
/// Error: the worker asks only once, or the coordinator has only one map task.
async fn every_file(sim: Sim) {
    let mut job = start_job(&sim, "every file", 3).await;
    let worker = job.start_paused_worker(Map).await;
    for call in ["second", "third"] {
        let is_called = job.resume_until_call(worker, Map).await;
        // A worker that exits with an error may not have finished its task.
        let _judging = (!job.has_failed(worker)).then(|| sim.judge_rule());
        if !is_called {
            let instead = job.describe_missing_event(worker, STEP_TIME_MAX).await;
            job.fail(format!("It was resumed to call `map` a {call} time, but {instead}."));
        }
    }
    job.pass();
}

/// Goal: a map task that is done is not handed out again.
/// Method: one worker runs a job with one input file. It may do anything afterwards, even panic,
/// except to call `map` again.
/// Error: the coordinator does not record which tasks are done.
async fn map_once(sim: Sim) {
    watch_for_second_call(start_job(&sim, "map once", 1).await, Map).await;
}

/// Goal: a reduce task that is done is not handed out again. The course does not demand this.
/// Method: one worker runs a job with one key, and must call `reduce` only once.
/// Error: the report of a reduce task is not always recorded.
async fn reduce_once(sim: Sim) {
    watch_for_second_call(start_job_with_one_key(&sim, "reduce once").await, Reduce).await;
}

async fn watch_for_second_call(mut job: SmallJob, function: Function) {
    let start = job.rig.sim.now();
    let worker = job.start_paused_worker(function).await;
    // The code for what follows this phase need not exist yet.
    job.rig.panics.ignore_from_now_on();
    job.request_pause(function);
    job.resume(worker);
    job.wait_until_idle().await;
    job.wait_until(WATCH_TIME, |job| job.has_paused_in(function) || job.has_stopped()).await;
    let is_repeated = job.has_paused_in(function);
    if is_repeated {
        skip_if_task_may_have_timed_out(&job.rig.sim, start);
    }
    let outcome = format!("It was resumed at once, and then called `{function}` a second time.");
    job.check_rule(!is_repeated, outcome);
    job.pass();
}

/// Goal: one worker produces the correct output.
/// Method: the worker counts the words of three small files. The output must equal that of the
/// sequential program.
/// Error: a file is mapped twice, or a reduce task misses pairs or does not group them by key.
async fn whole_job(sim: Sim) {
    let mut job = start_job(&sim, "whole job", 3).await;
    let worker = job.start_paused_worker(Reduce).await;
    job.resume(worker);
    job.retell("One worker counted the words of 3 input files, and called `reduce`.");
    let _judging = sim.judge_rule();
    wait_for_output_of(&mut job, worker).await;
    job.pass();
}

/// Goal: `map` gets the name of its file, and `reduce` gets each value of its key.
/// Method: one worker indexes three small files. Unlike in word count, the values of a key differ.
/// Error: `reduce` gets the right number of values, but not the right ones.
async fn different_values(sim: Sim) {
    let mut job = SmallJob::start_compared(&sim, "different values", &texts(3), "indexer").await;
    job.tell("One worker ran `indexer`, whose values are file names.");
    let worker = job.start_worker();
    job.wait_until(JOB_TIME_MAX, |job| job.has_exited(worker) || job.is_output_correct()).await;
    // Lines can be missing for many reasons, so only a wrong line shows that values were wrong.
    let _judging = (!job.is_output_incomplete()).then(|| sim.judge_rule());
    job.check_output(JOB_TIME_MAX);
    job.pass();
}

/// Waits until the only worker has written the correct output, even if the coordinator exits first.
async fn wait_for_output_of(job: &mut SmallJob, worker: Worker) {
    job.wait_until(JOB_TIME_MAX, |job| job.has_exited(worker) || job.is_output_correct()).await;
    job.check_output(JOB_TIME_MAX);
}

/// Goal: the coordinator and the worker exit when the job is done, and leave the correct output.
/// Method: one worker counts the words of three small files.
/// Error: the coordinator waits for ever, or the worker keeps calling a coordinator that has gone.
async fn job_ends(sim: Sim) {
    let mut job = start_job(&sim, "job ends", 3).await;
    let worker = job.start_worker();
    job.tell("One worker ran it.");
    wait_for_output_of(&mut job, worker).await;
    let judging = sim.judge_rule();
    job.wait_for_coordinator_exit().await;
    if !job.wait_until(JOB_TIME_MAX, |job| job.has_exited(worker)).await {
        let seconds = JOB_TIME_MAX.as_secs();
        job.fail_as_unfinished(format!(
            "The coordinator exited, but the worker still ran {seconds} s later."
        ));
    }
    drop(judging);
    job.check_output(JOB_TIME_MAX);
    job.pass();
}

/// Goal: the coordinator does not exit before the last task is done.
/// Method: the only worker is paused for three seconds in the job's last call of `reduce`.
/// Error: a reduce task counts as done when it is handed out.
async fn last_reduce(sim: Sim) {
    let mut job = start_job(&sim, "last reduce", 1).await;
    let (worker, keys) = (job.start_paused_worker(Reduce).await, job.correct.len());
    for call in 2..=keys {
        if job.resume_until_call(worker, Reduce).await {
            continue;
        }
        if job.is_output_correct() {
            sim.skip("the test cannot count the calls of `reduce`, which may run in parallel");
        }
        let instead = job.describe_missing_event(worker, STEP_TIME_MAX).await;
        job.fail(format!("It was resumed to reduce key {call} of {keys}, but {instead}."));
    }
    job.retell("The only worker was paused in the job's last call of `reduce`.");
    judge_coordinator_stays(job).await;
}

/// Goal: a worker that finds no coordinator exits, with any status.
/// Method: a worker is started in an empty folder. Afterwards, another one gets a task.
/// Error: the worker repeats a failed call for ever.
async fn no_coordinator(sim: Sim) {
    let rig = JobHarness::without_books(&sim, "no coordinator").ignoring_worker_panics();
    let mut worker = rig.start_single_threaded_worker("wc");
    let status = worker.wait_for_exit_within(JOB_TIME_MAX).await;
    let seconds = JOB_TIME_MAX.as_secs();
    sim.check_rule(
        status.is_some(),
        format!("A worker was started without a coordinator. It still ran {seconds} s later."),
    );
    // An empty solution would pass that check, so a second worker must also get a task.
    let mut job = SmallJob::start_after_one_worker(rig).await;
    job.start_paused_worker(Map).await;
    job.pass();
}

/// Goal: a job completes if files, map outputs or partitions are empty.
/// Method: three input files contain one word in all. The official tests never have such input.
/// Error: a reduce task needs a file that a map task without pairs for it has not written.
async fn tiny_inputs(sim: Sim) {
    let texts = ["", "word", "1 2 3\n"];
    let mut job = SmallJob::start_app(&sim, "tiny inputs", &texts, "wc", &["word 1"]).await;
    job.tell("They contain one word in all, so all but one of the partitions are empty.");
    let worker = job.start_worker();
    job.wait_until(JOB_TIME_MAX, |job| job.has_coordinator_exited() || job.has_failed(worker))
        .await;
    // A coordinator that exits has had all tasks reported, even if their output is wrong.
    let is_done = job.wait_until(WATCH_TIME, SmallJob::has_coordinator_exited).await;
    let judging = sim.judge_rule();
    if !is_done {
        let instead = job.describe_missing_event(worker, JOB_TIME_MAX).await;
        job.fail_as_unfinished(format!("Worker 1 was started to complete the job, but {instead}."));
    }
    drop(judging);
    job.check_output(JOB_TIME_MAX);
    job.pass();
}

/// Goal: a key goes to the same reduce task, whichever other keys its map task emits.
/// Method: the three input files contain `a`, `c` and `a c`.
/// Error: the number of an intermediate file depends on which partitions are empty.
async fn few_words(sim: Sim) {
    let texts = ["a", "c", "a c"];
    let mut job = SmallJob::start_app(&sim, "few words", &texts, "wc", &["a 2", "c 2"]).await;
    job.tell("They contain `a`, `c` and `a c`, so each word comes from two map tasks.");
    job.start_worker();
    job.judge_partitions().await;
    job.pass();
}

/// Goal: two workers run map tasks at the same time.
/// Method: a worker is paused in one of two map tasks, and a second worker must call `map`.
/// Error: the coordinator hands out a task only when no other is running.
async fn two_maps(sim: Sim) {
    pause_two_workers(start_job(&sim, "two maps", 2).await, Map).await;
}

/// Goal: two workers run reduce tasks at the same time.
/// Method: a worker is paused in a reduce task, and a second worker must call `reduce`.
/// Error: the coordinator hands out a reduce task only when no other is running.
async fn two_reduces(sim: Sim) {
    pause_two_workers(start_job(&sim, "two reduces", 1).await, Reduce).await;
}

async fn pause_two_workers(mut job: SmallJob, function: Function) {
    job.start_paused_worker(function).await;
    let start = job.rig.sim.now();
    job.judge_assignment(FREE_TASK_TIME_MAX, function).await;
    skip_if_task_may_have_timed_out(&job.rig.sim, start);
    job.pass();
}

/// Goal: a task that a worker has just begun is not given to another worker.
/// Method: two workers share one map task, which takes at least two seconds. The test counts the
/// calls of `map` for a second and a half.
/// Error: the coordinator does not record which tasks are running.
async fn running_task(sim: Sim) {
    let job = SmallJob::start_counting(&sim, "running task", &texts(1), Map).await;
    count_slow_calls(job, Map, 1, WATCH_TIME / 2).await;
}

/// Goal: a reduce task that has just begun is not given to another worker. The course does not
/// demand this, and a design with backup tasks may differ.
/// Method: two workers share a job with one key, whose `reduce` takes five seconds. The test counts
/// the calls of `reduce` for a second and a half.
/// Error: the coordinator records only which map tasks are running.
async fn running_reduce(sim: Sim) {
    let job = SmallJob::start_counting(&sim, "running reduce", &ONE_WORD, Reduce).await;
    count_slow_calls(job, Reduce, 1, WATCH_TIME / 2).await;
}

/// Goal: the coordinator takes the report of a map task while another worker waits for a task.
/// Method: a worker is paused in the only map task until a second one has asked for work. The
/// reduce phase must then begin, without a timeout of the map task.
/// Error: a handler waits for a free task while it holds the coordinator's lock.
async fn waiting_worker(sim: Sim) {
    report_beside_waiting_worker(start_job_with_one_key(&sim, "waiting worker").await, Map).await;
}

/// Goal: the coordinator takes the report of a reduce task while another worker waits for a task.
/// Method: a worker is paused in the only call of `reduce` until a second one has run the other
/// tasks. The job must then end, without a timeout of that task.
/// Error: a handler waits for a free task while it holds the coordinator's lock.
async fn waiting_reducer(sim: Sim) {
    let job = start_job_with_one_key(&sim, "waiting reducer").await;
    report_beside_waiting_worker(job, Reduce).await;
}

async fn report_beside_waiting_worker(mut job: SmallJob, function: Function) {
    /// The second worker gets this long to ask for a task.
    const TIME_TO_ASK: Duration = Duration::from_millis(1500);
    /// A task that is handed out again sooner than this after the resumption may be a backup task.
    const REPORT_TIME_MAX: Duration = Duration::from_secs(5);
    let slow = job.start_paused_worker(function).await;
    let idle = job.start_worker();
    job.wait_until(TIME_TO_ASK, SmallJob::has_stopped).await;
    if job.has_stopped() && !job.is_output_correct() {
        job.rig.sim.skip("the second worker did not wait for the first one's task");
    }
    job.request_pause(function);
    job.resume(slow);
    job.tell(
        "Worker 2 was started, but no task was left. Worker 1 was resumed to report its task.",
    );
    let has_changed = |job: &SmallJob| {
        job.has_paused_in(function)
            || job.has_coordinator_exited()
            || job.has_exited(slow)
            || job.has_exited(idle)
            || (matches!(function, Map) && !job.result_files().is_empty())
    };
    let _judging = job.rig.sim.judge_rule();
    if !job.wait_until(REPORT_TIME_MAX, has_changed).await {
        if !job.wait_until(JOB_TIME_MAX - REPORT_TIME_MAX, has_changed).await {
            let seconds = JOB_TIME_MAX.as_secs();
            job.fail_as_unfinished(format!("The {function} phase was not over {seconds} s later."));
        }
        // Once the task has been handed out again, the delayed report may end the phase first.
        job.wait_until(WATCH_TIME, |job| job.has_paused_in(function) || job.has_exited(idle)).await;
        if job.has_paused_in(function) {
            job.fail(format!(
                "More than {} s later, a worker called `{function}` for that task again, so the \
                 report had not counted.",
                REPORT_TIME_MAX.as_secs()
            ));
        }
    }
    job.pass();
}

/// Goal: a worker without a task waits while a map task is unfinished.
/// Method: a worker is paused in one of two map tasks. A second worker runs the other, and must not
/// exit in the next three seconds. Then the first resumes, and the output must be correct.
/// Error: reduce tasks start before all map tasks are reported, or an idle worker exits.
async fn idle_worker(sim: Sim) {
    // The files share no word, so the two workers need not agree on a key's reduce task yet.
    let texts = ["a b c d e f g h i j k l m", "n o p q r s t u v w x y z"];
    let job = SmallJob::start(&sim, "idle worker", &texts, Timeout::Usual).await;
    leave_second_worker_idle(job, Map).await;
}

/// Goal: a worker without a task waits while a reduce task is unfinished.
/// Method: a worker is paused in a reduce task. A second worker runs the others, and must not exit
/// in the next three seconds. Then the first resumes, and the output must be correct.
/// Error: a worker is told to exit when all reduce tasks have been handed out.
async fn idle_reducer(sim: Sim) {
    leave_second_worker_idle(start_job(&sim, "idle reducer", 1).await, Reduce).await;
}

async fn leave_second_worker_idle(mut job: SmallJob, function: Function) {
    let slow = job.start_paused_worker(function).await;
    let start = job.rig.sim.now();
    job.start_worker();
    job.tell("Worker 2 was started, and should have waited for that task.");
    job.wait_until_idle().await;
    skip_if_task_may_have_timed_out(&job.rig.sim, start);
    let has_stopped = job.wait_until(WATCH_TIME, SmallJob::has_stopped).await;
    let has_reduced_early = matches!(function, Map) && !job.result_files().is_empty();
    if has_reduced_early {
        job.tell("Output files appeared meanwhile.");
    }
    // A coordinator that notices the pause may let the second worker complete the job.
    if has_stopped && !job.is_output_correct() {
        // A worker is right to exit if its coordinator ends the job.
        let is_ended = job.wait_until(WATCH_TIME, SmallJob::has_coordinator_exited).await;
        let _judging = if is_ended && !has_reduced_early {
            job.rig.sim.judge_other_rule("mr-coordinator-stays")
        } else {
            job.rig.sim.judge_rule()
        };
        job.check_output(WATCH_TIME);
    }
    job.resume(slow);
    job.tell("Worker 1 was then resumed.");
    let judging = job.rig.sim.judge_rule();
    if has_reduced_early {
        job.wait_for_output(JOB_TIME_MAX).await;
    }
    drop(judging);
    job.check_completion().await;
    job.pass();
}

/// Goal: the output is correct if different workers run the map tasks.
/// Method: two workers each map one file, and both files contain the same words.
/// Error: each process seeds its hash function at random, so the workers disagree about a key.
async fn shared_job(sim: Sim) {
    let mut job = start_job(&sim, "shared job", 2).await;
    let workers = [job.start_paused_worker(Map).await, job.start_paused_worker(Map).await];
    job.retell("Two workers each ran a map task, and both input files contain the same words.");
    for worker in workers {
        job.resume(worker);
    }
    job.judge_partitions().await;
    job.pass();
}
