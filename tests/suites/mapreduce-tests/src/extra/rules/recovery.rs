//! The checks of the rules for workers that are slow, hang or crash. They apply to any design, and
//! bring about the races that the official tests reach only by chance.

use std::{fs::File, os::unix::fs::MetadataExt, path::PathBuf, time::Duration};

use simulator::{Case, Sim, cases};

use crate::harness::{
    finished_files::FinishedFiles,
    lossy_link::LossyLink,
    renames::Renames,
    small_job::{
        Function::{self, Map, Reduce},
        JOB_TIME_MAX, ONE_WORD, REASSIGNMENT_TIME_MAX, STEP_TIME_MAX, SmallJob, TASK_TIMEOUT,
        Timeout, WATCH_TIME, Worker, texts,
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "1" Extra "silent worker" silent_worker "*** Starting silent worker test.";
    "1" Extra "silent reducer" silent_reducer "*** Starting silent reducer test.";
    "1" Extra slow "slow tasks" slow_tasks "*** Starting slow tasks test.";
    "1" Extra slow "slow reduce" slow_reduce "*** Starting slow reduce test.";
    "1" Extra slow "second map stall" second_map_stall "*** Starting second map stall test.";
    "1" Extra slow "second reduce stall" second_reduce_stall "*** Starting second reduce stall test.";
    "1" Extra "late map report" late_map_report "*** Starting late map report test.";
    "1" Extra slow "second report" second_report "*** Starting second report test.";
    "1" Extra slow "second map report" second_map_report "*** Starting second map report test.";
    "1" Extra slow "repeated map" repeated_map "*** Starting repeated map test.";
    "1" Extra "repeated reduce" repeated_reduce "*** Starting repeated reduce test.";
    "1" Extra slow "temporary map file" temporary_map_file "*** Starting temporary map file test.";
    "1" Extra slow "temporary reduce file" temporary_reduce_file "*** Starting temporary reduce file test.";
    "1" Extra slow "lost map report" lost_map_report "*** Starting lost map report test.";
    "1" Extra slow "lost reduce report" lost_reduce_report "*** Starting lost reduce report test.";
    "1" Extra slow "two crashes" two_crashes "*** Starting two crashes test.";
    "1" Extra slow "two reduce crashes" two_reduce_crashes "*** Starting two reduce crashes test.";
    "mr" Extra "TestSilentWorker" silent_worker "";
    "mr" Extra "TestSilentReducer" silent_reducer "";
    "mr" Extra slow "TestSlowTasks" slow_tasks "";
    "mr" Extra slow "TestSlowReduce" slow_reduce "";
    "mr" Extra slow "TestSecondMapStall" second_map_stall "";
    "mr" Extra slow "TestSecondReduceStall" second_reduce_stall "";
    "mr" Extra "TestLateMapReport" late_map_report "";
    "mr" Extra slow "TestSecondReport" second_report "";
    "mr" Extra slow "TestSecondMapReport" second_map_report "";
    "mr" Extra slow "TestRepeatedMap" repeated_map "";
    "mr" Extra "TestRepeatedReduce" repeated_reduce "";
    "mr" Extra slow "TestTemporaryMapFile" temporary_map_file "";
    "mr" Extra slow "TestTemporaryReduceFile" temporary_reduce_file "";
    "mr" Extra slow "TestLostMapReport" lost_map_report "";
    "mr" Extra slow "TestLostReduceReport" lost_reduce_report "";
    "mr" Extra slow "TestTwoCrashes" two_crashes "";
    "mr" Extra slow "TestTwoReduceCrashes" two_reduce_crashes "";
};

/// The longest time that a call takes in the applications that count calls.
const SLOW_CALL_TIME_MAX: Duration = Duration::from_secs(5);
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
    let job = SmallJob::start(&sim, "silent reducer", &ONE_WORD, Timeout::Short).await;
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
    let job = SmallJob::start_counting(&sim, "slow tasks", &texts(4), Map).await;
    count_slow_calls(job, Map, 4, SLOW_CALL_TIME_MAX).await;
}

/// Goal: a reduce task that takes up to five seconds is not reassigned. The course does not demand
/// this, and a design with backup tasks may differ.
/// Method: two workers share a job with one key, whose `reduce` takes five seconds. The test counts
/// the calls of `reduce`.
/// Error: the timeout of reduce tasks is too short.
async fn slow_reduce(sim: Sim) {
    let job = SmallJob::start_counting(&sim, "slow reduce", &ONE_WORD, Reduce).await;
    count_slow_calls(job, Reduce, 1, SLOW_CALL_TIME_MAX).await;
}

/// Starts a worker for each of the job's slow `tasks`, and a spare one. Fails if there are more
/// calls of `function` than tasks within `time`. The workers are slow and not paused, because a
/// coordinator may notice a pause from missing heartbeats.
pub(super) async fn count_slow_calls(
    mut job: SmallJob,
    function: Function,
    tasks: usize,
    time: Duration,
) {
    let sim = job.rig.sim.clone();
    let first = job.start_workers_together(tasks + 1).await;
    let start = sim.now();
    wait_for_first_counted_call(&mut job, first, function).await;
    job.wait_until_idle().await;
    let is_repeated = job.wait_until(time, |job| job.count_calls() > tasks).await;
    if is_repeated {
        skip_if_task_may_have_timed_out(&sim, start);
    }
    let outcome = format!(
        "Each call of `{function}` takes up to 5 s, and {} workers were started. After {:.1} s, \
         `{function}` had been called {} times, so a task was handed out twice.",
        tasks + 1,
        (sim.now() - start).as_secs_f64(),
        job.count_calls()
    );
    job.check_rule(!is_repeated, outcome);
    job.pass();
}

async fn wait_for_first_counted_call(job: &mut SmallJob, worker: Worker, function: Function) {
    job.wait_until(STEP_TIME_MAX, |job| job.count_calls() > 0 || job.has_stopped()).await;
    if job.count_calls() == 0 {
        let instead = job.describe_missing_event(worker, STEP_TIME_MAX).await;
        job.fail(format!("Worker {worker} was started to call `{function}`, but {instead}."));
    }
}

/// Goal: the second worker of a map task gets its own ten seconds. The course does not demand this.
/// Method: a worker is paused for ever in the only map task. One of two others gets the task, and
/// takes at least two seconds. The third must not get it meanwhile.
/// Error: the coordinator remembers only when a task was first handed out.
async fn second_map_stall(sim: Sim) {
    stall_task_twice(&sim, "second map stall", Map).await;
}

/// Goal: the second worker of a reduce task gets its own ten seconds. The course does not demand
/// this.
/// Method: a worker is paused for ever in the only call of `reduce`. One of two others gets the
/// task, and takes five seconds. The third must not get it meanwhile.
/// Error: the coordinator remembers only when a task was first handed out.
async fn second_reduce_stall(sim: Sim) {
    stall_task_twice(&sim, "second reduce stall", Reduce).await;
}

async fn stall_task_twice(sim: &Sim, name: &'static str, function: Function) {
    let mut job = SmallJob::start_counting(sim, name, &ONE_WORD, function).await;
    let first = job.start_worker();
    wait_for_first_counted_call(&mut job, first, function).await;
    job.pause(first);
    job.start_worker();
    job.start_worker();
    job.wait_until(REASSIGNMENT_TIME_MAX, |job| job.count_calls() > 1 || job.has_stopped()).await;
    if job.count_calls() < 2 {
        sim.skip("this run did not reach the situation, because the task was not reassigned");
    }
    let start = sim.now();
    job.wait_until(WATCH_TIME, |job| job.count_calls() > 2 || job.has_stopped()).await;
    let is_repeated = job.count_calls() > 2;
    if is_repeated {
        skip_if_task_may_have_timed_out(sim, start);
    }
    let outcome = format!(
        "Worker 1 was paused for ever in `{function}`, and two more workers were started. One got \
         the task, and only {:.1} s later the other got it too.",
        (sim.now() - start).as_secs_f64()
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
    let is_task_left = report_task_twice(&mut job, Reduce).await;
    job.judge_early_end().await;
    skip_unless_task_was_left(&sim, is_task_left);
    job.pass();
}

/// Goal: a map task that two workers report counts only once.
/// Method: the job has two map tasks, and each is given to two workers in turn, which are paused.
/// Both workers of one task resume and report it. New workers must still run the other task.
/// Error: the coordinator counts reports instead of finished tasks, and so reduces too early.
async fn second_map_report(sim: Sim) {
    let mut job = SmallJob::start(&sim, "second map report", &texts(2), Timeout::Usual).await;
    let is_task_left = report_task_twice(&mut job, Map).await;
    let judging = sim.judge_rule();
    if !is_task_left && job.has_stopped() {
        job.tell("No worker called `map` again.");
        job.check_output(JOB_TIME_MAX);
    }
    drop(judging);
    job.check_outcome().await;
    skip_unless_task_was_left(&sim, is_task_left);
    job.pass();
}

/// Lets two workers report one of the job's two tasks that call `function`, and waits for the job's
/// outcome. Returns whether a worker has then called `function` for the other task.
async fn report_task_twice(job: &mut SmallJob, function: Function) -> bool {
    job.tell(format!(
        "Each {function} task whose worker is paused should be reassigned after ten seconds."
    ));
    let mut workers = vec![job.start_paused_worker(function).await];
    tokio::time::sleep(HEAD_START).await;
    for _ in 0..3 {
        workers.push(job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, function).await);
    }
    // The task that was handed out first times out first, and so goes to the third worker.
    job.kill(workers[1]).await;
    job.kill(workers[3]).await;
    job.retell(format!(
        "Workers 1 and 2 were paused in {function} tasks, and so were 3 and 4 when those tasks \
         were reassigned. Workers 1 and 3 were resumed to report, and 2 and 4 were replaced."
    ));
    job.resume_and_watch_for_call([workers[0], workers[2]], function).await
}

fn skip_unless_task_was_left(sim: &Sim, is_task_left: bool) {
    if !is_task_left {
        sim.skip("the two resumed workers had different tasks, so no task was reported twice");
    }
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

/// Goal: two workers of one map task never write to the same temporary file.
/// Method: both are paused in that task. One finishes, and the test puts empty files at the names
/// that it has renamed, as if it were still writing. The other must not use those files.
/// Error: the temporary name is a constant, or depends only on the task.
async fn temporary_map_file(sim: Sim) {
    share_task(&sim, "temporary map file", Map).await;
}

/// Goal: two workers of one reduce task never write to the same temporary file.
/// Method: both are paused in that task. One finishes, and the test puts an empty file at the name
/// that it has renamed, as if it were still writing. The other must not use that file.
/// Error: the temporary name is a constant, or depends only on the task.
async fn temporary_reduce_file(sim: Sim) {
    share_task(&sim, "temporary reduce file", Reduce).await;
}

async fn share_task(sim: &Sim, name: &'static str, function: Function) {
    let mut job = SmallJob::start(sim, name, &ONE_WORD, Timeout::Short).await;
    let first = job.start_paused_worker(function).await;
    job.tell(format!("Another worker should get that {function} task after ten seconds."));
    let second = job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, function).await;
    // From now on only one process runs at a time, so it is known who has touched a file.
    job.pause_coordinator();
    let folder = job.rig.working_directory();
    let mut renames = Renames::watch(&folder).unwrap_or_else(|error| {
        sim.skip_for_design(format!("the test cannot watch for renamed files: {error}"))
    });
    job.resume(second);
    if !job.wait_until(WATCH_TIME, |_| !renames.old_paths().is_empty()).await {
        sim.skip_for_design("the test saw your worker rename no file");
    }
    job.wait_until_idle().await;
    job.pause(second);
    // Equal names alone prove nothing, because a worker may pass over a file that exists or is
    // locked.
    let create = |path| Some((path, File::create_new(path).ok()?));
    let unfinished: Vec<_> = renames.old_paths().iter().filter_map(create).collect();
    unfinished.iter().for_each(|(_, file)| drop(file.try_lock()));
    job.resume(first);
    job.wait_until_idle().await;
    let _judging = sim.judge_rule();
    let used = |(path, file): &(&PathBuf, File)| {
        let metadata = file.metadata().ok()?;
        // A worker that opened the file before the test replaced it can only rename the test's.
        let is_renamed = metadata.nlink() > 0 && !path.exists();
        let verb = (metadata.len() > 0).then_some("wrote to").or(is_renamed.then_some("renamed"));
        verb.map(|verb| ((*path).clone(), verb))
    };
    if let Some((path, verb)) = unfinished.iter().find_map(used) {
        job.retell(format!("Workers 1 and 2 had the same {function} task."));
        job.fail(format!(
            "Worker 2 used the temporary file `{}`. The test put a file there again, as if worker \
             2 were still writing, and worker 1 {verb} it.",
            path.strip_prefix(&folder).unwrap_or(&path).display()
        ));
    }
    job.pass();
}

/// Goal: a map task can be repeated after a worker has written its files.
/// Method: a worker finishes the only map task, but its report is lost and it is killed. A second
/// worker must complete the job.
/// Error: a map task appends to its files, or fails if they exist.
async fn lost_map_report(sim: Sim) {
    lose_report(&sim, "lost map report", Map).await;
}

/// Goal: a reduce task can be repeated after a worker has written its output.
/// Method: a worker finishes a reduce task, but its report is lost and it is killed. A second
/// worker must complete the job.
/// Error: a reduce task deletes its input files before the coordinator knows that it is done.
async fn lost_reduce_report(sim: Sim) {
    lose_report(&sim, "lost reduce report", Reduce).await;
}

async fn lose_report(sim: &Sim, name: &'static str, function: Function) {
    const NO_RELAY: &str = "the test cannot come between your worker and the coordinator's socket";
    let mut job = SmallJob::start(sim, name, &ONE_WORD, Timeout::Short).await;
    let link = LossyLink::insert(&job.rig.working_directory());
    let link = link.unwrap_or_else(|error| sim.skip(format!("{NO_RELAY}: {error}")));
    let first = job.try_start_paused_worker(STEP_TIME_MAX, function).await;
    let first = first.unwrap_or_else(|outcome| sim.skip(format!("{NO_RELAY}: {outcome}")));
    link.cut();
    job.resume(first);
    job.wait_until(STEP_TIME_MAX, |job| link.has_lost_bytes() || job.has_stopped()).await;
    // Those bytes may have been a heartbeat, so let the worker get as far as it can.
    job.wait_until_idle().await;
    if !link.has_lost_bytes() {
        sim.skip(NO_RELAY);
    }
    job.kill(first).await;
    drop(link);
    let second = job.start_worker();
    job.retell(format!(
        "Worker 1 ran a {function} task, but the test dropped its report and killed it. Worker 2 \
         was started to repeat the task."
    ));
    if !job.wait_until(JOB_TIME_MAX, SmallJob::has_stopped).await {
        job.fail_as_unfinished(format!("It still ran {} s later.", JOB_TIME_MAX.as_secs()));
    }
    // A worker that just leaves has not shown that it cannot repeat the task.
    let has_failed = job.has_failed(second);
    let judging = (has_failed || !job.result_files().is_empty()).then(|| sim.judge_rule());
    job.check_output(JOB_TIME_MAX);
    // A worker may also exit with an error because the coordinator has gone.
    if has_failed && !job.wait_until(STEP_TIME_MAX, SmallJob::has_coordinator_exited).await {
        job.fail_as_unfinished("It exited with an error.");
    }
    drop(judging);
    job.check_completion().await;
    job.pass();
}

/// Goal: a job survives two crashes in the same map task.
/// Method: two workers in turn are killed in the only map task, and a third must complete the job.
/// Error: only the first assignment of a task has a timeout.
async fn two_crashes(sim: Sim) {
    crash_twice(start_job(&sim, "two crashes").await, Map).await;
}

/// Goal: a job survives two crashes in the same reduce task.
/// Method: two workers in turn are killed in the only call of `reduce`, and a third must complete
/// the job.
/// Error: only the first assignment of a reduce task has a timeout.
async fn two_reduce_crashes(sim: Sim) {
    let job = SmallJob::start(&sim, "two reduce crashes", &ONE_WORD, Timeout::Short).await;
    crash_twice(job, Reduce).await;
}

async fn crash_twice(mut job: SmallJob, function: Function) {
    for _ in 0..2 {
        let worker = job.start_paused_worker_within(REASSIGNMENT_TIME_MAX, function).await;
        job.kill(worker).await;
        job.tell("It was killed there.");
    }
    let third = job.judge_assignment(REASSIGNMENT_TIME_MAX, function).await;
    job.resume(third);
    job.tell("It was resumed.");
    job.check_completion().await;
    job.pass();
}
