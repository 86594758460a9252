//! The checks of the rules for workers that are slow, hang or crash. They apply to any design, and
//! bring about the races that the official tests reach only by chance.

use std::time::Duration;

use simulator::{Case, Sim, cases};

use crate::{
    finished_files::FinishedFiles,
    small_job::{
        Function::{Map, Reduce},
        REASSIGNMENT_TIME_MAX, STEP_TIME_MAX, SmallJob, TASK_TIMEOUT, Timeout, Worker, texts,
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

/// Starts a job with one input file, whose coordinator may reassign a task after one second.
async fn start_job(sim: &Sim, name: &'static str) -> SmallJob {
    SmallJob::start(sim, name, &texts(1), Timeout::Short).await
}

/// Goal: a map task whose worker does not report is given to another worker.
/// Method: a worker is paused for ever in the only map task, and a second worker must complete the
/// job. The test waits for your task timeout, which `MR_TIMEOUT` may shorten to one second.
/// Error: the coordinator never assigns a task a second time.
async fn silent_worker(sim: Sim) {
    let mut job = start_job(&sim, "silent worker").await;
    job.start_paused_worker(Map).await;
    job.tell("Another worker should get that map task after ten seconds.");
    let second = job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, Map).await;
    job.resume(second);
    job.retell("Worker 1 was paused for ever in the only map task, and worker 2 repeated it.");
    job.check_completion().await;
    job.pass();
}

/// Goal: a reduce task whose worker does not report is given to another worker.
/// Method: a worker is paused for ever in a reduce task, and a second worker must complete the job.
/// Error: only map tasks time out.
async fn silent_reducer(sim: Sim) {
    let mut job = start_job(&sim, "silent reducer").await;
    take_over_reduce_task(&mut job).await;
    job.pass();
}

/// Pauses a worker in a reduce task, and lets another complete the job. Returns the paused worker.
async fn take_over_reduce_task(job: &mut SmallJob) -> Worker {
    let slow = job.start_paused_worker(Reduce).await;
    job.start_worker();
    job.tell("Worker 2 was started, and should get that reduce task after ten seconds.");
    job.wait_for_output(REASSIGNMENT_TIME_MAX).await;
    job.check_completion().await;
    slow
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
    let start = sim.now();
    let first = job.start_worker();
    job.wait_until(STEP_TIME_MAX, |job| calls(job) > 0 || job.has_stopped()).await;
    if calls(&job) == 0 {
        let instead = job.describe_missing_event(first, STEP_TIME_MAX).await;
        job.fail(format!("Worker 1 was started to call `map`, but {instead}."));
    }
    for _ in 0..files {
        job.start_worker();
    }
    let is_repeated = job.wait_until(time, |job| calls(job) > files).await;
    let elapsed = sim.now() - start;
    // On a machine that has stalled, a task may really have timed out.
    if is_repeated && elapsed < TASK_TIMEOUT {
        job.fail(format!(
            "Each call of `map` takes 2 to 5 s, and {} workers were started. After {:.1} s, `map` \
             had been called {} times, so a task was handed out twice.",
            files + 1,
            elapsed.as_secs_f64(),
            calls(&job)
        ));
    }
    job.pass();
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
    job.kill(slow).await;
    job.kill(second).await;
    job.start_worker();
    job.tell("Worker 1 was resumed to report its map task. Both were then replaced by worker 3.");
    job.check_completion().await;
    job.pass();
}

/// Goal: a task that two workers report counts only once.
/// Method: two workers are paused in the only two reduce tasks that have keys, and two more when
/// those tasks are reassigned. The first and third resume, and the others are replaced.
/// Error: the coordinator counts reports instead of finished tasks.
async fn second_report(sim: Sim) {
    let mut job = SmallJob::start(&sim, "second report", &["a c"], Timeout::Short).await;
    job.tell("Each reduce task whose worker is paused should be reassigned after ten seconds.");
    let mut workers = Vec::new();
    for _ in 0..4 {
        workers.push(job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, Reduce).await);
    }
    // The task that was handed out first usually times out first, and so goes to the third worker.
    for pair in workers.chunks(2) {
        job.kill(pair[1]).await;
        job.resume(pair[0]);
    }
    job.start_worker();
    job.retell(
        "Workers 1 and 2 were paused in reduce tasks, and so were 3 and 4 when those tasks were \
         reassigned. Workers 1 and 3 were resumed to report, and 2 and 4 were replaced.",
    );
    job.check_completion().await;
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
    let slow = take_over_reduce_task(&mut job).await;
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
    let third = job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, Map).await;
    job.resume(third);
    job.tell("It was resumed.");
    job.check_completion().await;
    job.pass();
}
