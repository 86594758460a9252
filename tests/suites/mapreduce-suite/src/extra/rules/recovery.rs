//! The checks of the rules for workers that are slow, hang or crash. They apply to any design, and
//! bring about the races that the official tests reach only by chance.

use std::time::Duration;

use simulator::{Case, Sim, cases};

use crate::{
    finished_files::FinishedFiles,
    small_job::{
        Function::{self, Map, Reduce},
        JOB_TIME_MAX, REASSIGNMENT_TIME_MAX, STEP_TIME_MAX, SmallJob, TASK_TIMEOUT, Timeout,
        Worker, texts,
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "1" Extra "silent worker" silent_worker "*** Starting silent worker test.";
    "1" Extra "silent reducer" silent_reducer "*** Starting silent reducer test.";
    "1" Extra slow "slow tasks" slow_tasks "*** Starting slow tasks test.";
    "1" Extra "late map report" late_map_report "*** Starting late map report test.";
    "1" Extra slow "second report" second_report "*** Starting second report test.";
    "1" Extra slow "repeated map" repeated_map "*** Starting repeated map test.";
    "1" Extra "repeated reduce" repeated_reduce "*** Starting repeated reduce test.";
    "1" Extra slow "two crashes" two_crashes "*** Starting two crashes test.";
    "mr" Extra "TestSilentWorker" silent_worker "";
    "mr" Extra "TestSilentReducer" silent_reducer "";
    "mr" Extra slow "TestSlowTasks" slow_tasks "";
    "mr" Extra "TestLateMapReport" late_map_report "";
    "mr" Extra slow "TestSecondReport" second_report "";
    "mr" Extra slow "TestRepeatedMap" repeated_map "";
    "mr" Extra "TestRepeatedReduce" repeated_reduce "";
    "mr" Extra slow "TestTwoCrashes" two_crashes "";
};

/// The longest time that a call of `map` takes in the application `jobcount`.
const SLOW_MAP_TIME_MAX: Duration = Duration::from_secs(5);
/// Tasks that begin this far apart time out in order, even if the coordinator looks once a second.
const HEAD_START: Duration = Duration::from_millis(1500);

/// Starts a job with one input file, whose coordinator may reassign a task after one second.
async fn start_job(sim: &Sim, name: &'static str) -> SmallJob {
    SmallJob::start(sim, name, &texts(1), Timeout::Short).await
}

/// Goal: a map task whose worker does not report is given to another worker.
/// Method: a worker is paused for ever in the only map task, and a second worker must complete the
/// job. The test waits for your task timeout, which `MR_TIMEOUT` may shorten to one second.
/// Error: the coordinator never assigns a task a second time.
async fn silent_worker(sim: Sim) {
    replace_silent_worker(start_job(&sim, "silent worker").await, Map).await;
}

/// Goal: a reduce task whose worker does not report is given to another worker.
/// Method: a worker is paused for ever in the only reduce task that has a key, and a second worker
/// must complete the job.
/// Error: only map tasks time out.
async fn silent_reducer(sim: Sim) {
    let job = SmallJob::start(&sim, "silent reducer", &["a"], Timeout::Short).await;
    replace_silent_worker(job, Reduce).await;
}

/// Pauses a worker in the job's only call of `function`, and lets another complete the job.
async fn replace_silent_worker(mut job: SmallJob, function: Function) {
    job.start_paused_worker(function).await;
    job.tell(format!("Another worker should get that {function} task after ten seconds."));
    let second = job.judge_assignment(REASSIGNMENT_TIME_MAX, function).await;
    job.resume(second);
    job.retell(format!("Worker 1 was paused for ever in a {function} task, and worker 2 got it."));
    job.check_completion().await;
    job.pass();
}

/// Goal: a task that takes up to five seconds is not reassigned.
/// Method: five workers share four map tasks, each of which takes two to five seconds. The test
/// counts the calls of `map`.
/// Error: the task timeout is too short.
async fn slow_tasks(sim: Sim) {
    count_map_calls(&sim, "slow tasks", 4, SLOW_MAP_TIME_MAX).await;
}

/// Starts a worker for each of `files` slow map tasks, and a spare one. Fails if there are more
/// calls of `map` than tasks within `time`. The workers are slow and not paused, because a
/// coordinator may notice a pause from missing heartbeats.
pub(super) async fn count_map_calls(sim: &Sim, name: &'static str, files: usize, time: Duration) {
    let mut job = SmallJob::start_app(sim, name, &texts(files), "jobcount", &[]).await;
    let calls = |job: &SmallJob| {
        job.rig.file_names().iter().filter(|name| name.starts_with("mr-worker-jobcount")).count()
    };
    let first = job.start_workers_together(files + 1).await;
    let start = sim.now();
    job.wait_until(STEP_TIME_MAX, |job| calls(job) > 0 || job.has_stopped()).await;
    if calls(&job) == 0 {
        let instead = job.describe_missing_event(first, STEP_TIME_MAX).await;
        job.fail(format!("Worker 1 was started to call `map`, but {instead}."));
    }
    job.wait_until_idle().await;
    let is_repeated = job.wait_until(time, |job| calls(job) > files).await;
    if is_repeated {
        skip_if_task_may_have_timed_out(sim, start);
    }
    let outcome = format!(
        "Each call of `map` takes 2 to 5 s, and {} workers were started. After {:.1} s, `map` had \
         been called {} times, so a task was handed out twice.",
        files + 1,
        (sim.now() - start).as_secs_f64(),
        calls(&job)
    );
    job.check_rule(!is_repeated, outcome);
    job.pass();
}

/// Skips the test if a task that began at `start` may have been reassigned with good reason, as on
/// a machine that has stalled.
pub(super) fn skip_if_task_may_have_timed_out(sim: &Sim, start: Duration) {
    if sim.now() >= start + TASK_TIMEOUT {
        sim.skip("the run took ten seconds, so a task may have timed out");
    }
}

/// Pauses a worker in the only map task, and a second one in the reduce task that it begins after
/// it has repeated the map task.
async fn take_over_map_task(job: &mut SmallJob) -> [Worker; 2] {
    let slow = job.start_paused_worker(Map).await;
    job.tell("Another worker should repeat that task after ten seconds, and go on to reduce.");
    let second = job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, Reduce).await;
    job.retell(
        "Worker 1 was paused in the only map task. Worker 2 repeated it and began to reduce.",
    );
    [slow, second]
}

/// Goal: a late report that a map task is done must not count as the completion of a reduce task.
/// Method: a worker is paused in a map task, and resumes in the reduce phase. Then the workers are
/// killed and replaced. The test may have to wait twice for your task timeout.
/// Error: a report does not state the task's phase.
async fn late_map_report(sim: Sim) {
    let mut job = start_job(&sim, "late map report").await;
    let [slow, second] = take_over_map_task(&mut job).await;
    // A worker that has begun its next task has reported the previous one. It need not get one.
    job.resume_until_call(slow, Reduce).await;
    let has_failed = job.has_failed(slow);
    job.kill(slow).await;
    job.kill(second).await;
    job.start_worker();
    job.tell("Worker 1 was resumed to report its map task. Both were then replaced by worker 3.");
    job.wait_until(JOB_TIME_MAX, SmallJob::has_outcome).await;
    job.judge_early_end().await;
    if has_failed {
        sim.skip("the late worker exited with an error, so it may not have reported its task");
    }
    job.pass();
}

/// Goal: a task that two workers report counts only once.
/// Method: two workers are paused in the only two reduce tasks that have keys, and two more when
/// those tasks are reassigned. The first and third resume, and the others are replaced.
/// Error: the coordinator counts reports instead of finished tasks.
async fn second_report(sim: Sim) {
    let mut job = SmallJob::start(&sim, "second report", &["a c"], Timeout::Usual).await;
    job.tell("Each reduce task whose worker is paused should be reassigned after ten seconds.");
    let mut workers = vec![job.start_paused_worker(Reduce).await];
    tokio::time::sleep(HEAD_START).await;
    for _ in 0..3 {
        workers.push(job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, Reduce).await);
    }
    // The task that was handed out first times out first, and so goes to the third worker.
    job.kill(workers[1]).await;
    job.kill(workers[3]).await;
    job.retell(
        "Workers 1 and 2 were paused in reduce tasks, and so were 3 and 4 when those tasks were \
         reassigned. Workers 1 and 3 were resumed to report, and 2 and 4 were replaced.",
    );
    let is_task_left = job.resume_and_watch_for_call([workers[0], workers[2]], Reduce).await;
    job.judge_early_end().await;
    if !is_task_left {
        sim.skip("the two resumed workers had different tasks, so no task was reported twice");
    }
    job.pass();
}

/// Goal: a slow worker does not write to the files that a reduce task may be reading.
/// Method: a worker is paused in a map task, and resumes when another has repeated that task and
/// begun to reduce. The files that exist by then may be replaced, but not rewritten.
/// Error: a map task writes its files directly under their final names.
async fn repeated_map(sim: Sim) {
    let mut job = start_job(&sim, "repeated map").await;
    let [slow, second] = take_over_map_task(&mut job).await;
    let files = FinishedFiles::open(&job.rig.working_directory()).await;
    job.resume_until_call(slow, Reduce).await;
    job.tell("Worker 1 was then resumed.");
    check_not_rewritten(&job, files);
    job.resume(slow);
    job.resume(second);
    job.check_completion().await;
    job.pass();
}

/// Goal: a slow worker does not write to an output file that the user may be reading.
/// Method: a worker is paused in a reduce task, and resumes when another has completed the job. The
/// output files may be replaced, but not rewritten.
/// Error: a reduce task writes its file directly under the final name.
async fn repeated_reduce(sim: Sim) {
    let mut job = start_job(&sim, "repeated reduce").await;
    let slow = job.start_paused_worker(Reduce).await;
    job.start_worker();
    job.tell("Worker 2 was started, and should get that reduce task after ten seconds.");
    job.check_completion().await;
    let files = FinishedFiles::open(&job.rig.working_directory()).await;
    job.resume(slow);
    job.wait_until(STEP_TIME_MAX, |job| job.has_exited(slow)).await;
    job.retell(
        "Worker 1 was paused in a reduce task, and resumed when worker 2 had ended the job.",
    );
    check_not_rewritten(&job, files);
    job.check_output(STEP_TIME_MAX);
    job.pass();
}

#[track_caller]
fn check_not_rewritten(job: &SmallJob, files: FinishedFiles) {
    let _judging = job.rig.sim.judge_rule();
    if let Some(name) = files.find_rewritten() {
        job.fail(format!(
            "The finished file `{}` was written again in place, so a reader could have seen it \
             incomplete.",
            name.display()
        ));
    }
}

/// Goal: a job survives two crashes in the same task.
/// Method: two workers in turn are killed in the only map task, and a third must complete the job.
/// Error: only the first assignment of a task has a timeout.
async fn two_crashes(sim: Sim) {
    let mut job = start_job(&sim, "two crashes").await;
    for _ in 0..2 {
        let worker = job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, Map).await;
        job.kill(worker).await;
        job.tell("It was killed there.");
    }
    let third = job.judge_assignment(REASSIGNMENT_TIME_MAX, Map).await;
    job.resume(third);
    job.tell("It was resumed.");
    job.check_completion().await;
    job.pass();
}
