//! A job with a few words of input, in which a test pauses, resumes and kills the workers.
//!
//! It works with any design, because it observes only the calls of `map` and `reduce`, the
//! processes and the files. Each step waits for an event, so a busy machine only slows it down.

use std::{collections::BTreeMap, fmt, fs, process::ExitStatus, time::Duration};

use futures::FutureExt;
use nix::sys::signal::Signal;
use simulator::Sim;
use tokio::time::{Instant, sleep, timeout};

use super::{
    job::{JobHarness, describe_first_difference, is_result_file_name},
    process::Process,
    test_folder::{TestFolder, read_text},
};
use crate::interface::SOCKET;

/// The time after which the lab reassigns a task.
pub(crate) const TASK_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit for the next call of `map` or `reduce`, if no task has to time out first.
pub(crate) const STEP_TIME_MAX: Duration = TASK_TIMEOUT;
/// The time limit for getting a task that nobody has. It ends before a running task times out.
pub(crate) const FREE_TASK_TIME_MAX: Duration = Duration::from_secs(8);
/// The time limit for reassigning a task. It allows for a coordinator that looks for expired tasks
/// only every ten seconds, and for a worker that polls.
pub(crate) const REASSIGNMENT_TIME_MAX: Duration = Duration::from_secs(22);
/// The time limit for the end of a job. It allows for one task that times out.
pub(crate) const JOB_TIME_MAX: Duration = Duration::from_secs(30);
/// How long a test watches for something that must not happen. The course's coordinator takes up to
/// two seconds to exit.
pub(crate) const WATCH_TIME: Duration = Duration::from_secs(3);

const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The most that one poll counts towards a time limit. If it took longer, the machine has stalled,
/// and the job's processes could not run either.
const POLL_TIME_MAX: Duration = Duration::from_millis(100);
/// A job is idle after this many polls in a row. One poll can miss a message between two threads.
const IDLE_POLLS_MIN: u32 = 3;

/// The application that counts words, and pauses its worker on request.
const PAUSING_APP: &str = "stop";
/// The applications that count calls leave a file for each, whose name begins like this.
const CALL_MARKER_PREFIX: &str = "mr-worker-jobcount";
/// The course's hash function sends at least one of these words to each of the ten partitions.
const WORDS_FOR_ALL_PARTITIONS: &str = "a b c d e f g h i j k l m n o p q r s t u v w x y z";

/// Returns the texts of `count` input files. They differ, so that the output shows if one of them
/// is mapped in place of another.
pub(crate) fn texts(count: usize) -> Vec<String> {
    let text = |number| format!("{WORDS_FOR_ALL_PARTITIONS}{}", " more".repeat(1_usize << number));
    (0..count).map(text).collect()
}

/// The input of a job that needs one call of `map`, and one of `reduce`.
pub(crate) const ONE_WORD: [&str; 1] = ["a"];

/// A function of the application.
#[derive(Clone, Copy)]
pub(crate) enum Function {
    Map,
    Reduce,
}

impl Function {
    /// Returns the name of the file that makes the next caller of this function pause. The caller
    /// removes the file.
    fn pause_request(self) -> String {
        format!("mr-worker-stop-{self}")
    }
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Map => "map",
            Self::Reduce => "reduce",
        })
    }
}

/// The task timeout that a job's coordinator is asked to use.
#[derive(Clone, Copy)]
pub(crate) enum Timeout {
    Usual,
    /// One second, unless the coordinator ignores `MR_TIMEOUT`.
    Short,
}

/// Identifies a worker. It is displayed as its number, counted from 1.
#[derive(Clone, Copy)]
pub(crate) struct Worker(usize);

impl fmt::Display for Worker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (self.0 + 1).fmt(f)
    }
}

enum WorkerState {
    Running(Process),
    Paused(Process),
    Exited(ExitStatus),
    Killed,
}

/// A running job, and the story of what the test has done to it.
pub(crate) struct SmallJob {
    coordinator: Process,
    coordinator_status: Option<ExitStatus>,
    workers: Vec<WorkerState>,
    app: &'static str,
    /// The sorted lines that the output must have.
    pub(crate) correct: Vec<String>,
    /// The sentences with which a failure's message begins.
    story: String,
    pub(crate) rig: JobHarness,
}

impl SmallJob {
    /// Starts a job that counts the words of these texts, and whose workers can be paused.
    pub(crate) async fn start(
        sim: &Sim,
        name: &'static str,
        texts: &[impl AsRef<str>],
        task_timeout: Timeout,
    ) -> Self {
        let (rig, files) = write_inputs(sim, name, texts);
        let correct = rig.run_sequential_on_files(PAUSING_APP, &files).await;
        Self::start_coordinator(rig, &files, task_timeout, PAUSING_APP, correct).await
    }

    /// Starts a job of another application, whose output must equal that of the sequential program.
    pub(crate) async fn start_compared(
        sim: &Sim,
        name: &'static str,
        texts: &[impl AsRef<str>],
        app: &'static str,
    ) -> Self {
        let (rig, files) = write_inputs(sim, name, texts);
        let correct = rig.run_sequential_on_files(app, &files).await;
        Self::start_coordinator(rig, &files, Timeout::Usual, app, correct).await
    }

    /// Starts a job of another application, whose output must have the lines `correct`.
    pub(crate) async fn start_app(
        sim: &Sim,
        name: &'static str,
        texts: &[impl AsRef<str>],
        app: &'static str,
        correct: &[&str],
    ) -> Self {
        let (rig, files) = write_inputs(sim, name, texts);
        let correct = correct.iter().copied().map(str::to_owned).collect();
        Self::start_coordinator(rig, &files, Timeout::Usual, app, correct).await
    }

    /// Starts a job in which each call of `function` takes up to five seconds, and is counted.
    pub(crate) async fn start_counting(
        sim: &Sim,
        name: &'static str,
        texts: &[impl AsRef<str>],
        function: Function,
    ) -> Self {
        let (rig, files) = write_inputs(sim, name, texts);
        let app = match function {
            Function::Map => "jobcount",
            Function::Reduce => "reducecount",
        };
        Self::start_coordinator(rig, &files, Timeout::Usual, app, Vec::new()).await
    }

    /// Returns how many counted calls have begun.
    pub(crate) fn count_calls(&self) -> usize {
        self.rig.file_names().iter().filter(|name| name.starts_with(CALL_MARKER_PREFIX)).count()
    }

    /// Runs a finished job again in another folder. `texts` is its input.
    pub(crate) async fn restart_in(self, folder: TestFolder, texts: &[&str]) -> Self {
        let Self { mut rig, app, correct, workers, .. } = self;
        // The numbers of the new workers follow those of the old ones, which are killed.
        let workers = workers.into_iter().map(|_| WorkerState::Killed).collect();
        rig.move_to(folder);
        let files = write_texts(&rig, texts);
        Self { workers, ..Self::start_coordinator(rig, &files, Timeout::Usual, app, correct).await }
    }

    /// Like [`SmallJob::start`], for one file, in a folder in which a worker has run and exited.
    pub(crate) async fn start_after_one_worker(rig: JobHarness) -> Self {
        let files = write_texts(&rig, &texts(1));
        let job =
            Self::start_coordinator(rig, &files, Timeout::Usual, PAUSING_APP, Vec::new()).await;
        Self { workers: vec![WorkerState::Killed], ..job }
    }

    /// Starts the coordinator, and waits until it listens.
    async fn start_coordinator(
        rig: JobHarness,
        files: &[String],
        task_timeout: Timeout,
        app: &'static str,
        correct: Vec<String>,
    ) -> Self {
        let coordinator = match task_timeout {
            Timeout::Usual => rig.start_coordinator_for_files(files, &[]),
            Timeout::Short => rig.coordinator_with_short_task_timeout(files),
        };
        let plural = if files.len() == 1 { "" } else { "s" };
        let story = format!("The job has {} input file{plural}.", files.len());
        let workers = Vec::new();
        let mut job =
            Self { coordinator, coordinator_status: None, workers, app, correct, story, rig };
        let listens = |job: &Self| job.rig.exists(SOCKET);
        job.wait_until(STEP_TIME_MAX, |job| listens(job) || job.has_coordinator_exited()).await;
        if !listens(&job) {
            let when = job.describe_moment(STEP_TIME_MAX);
            job.fail(format!("{when}, the coordinator's socket `{SOCKET}` did not exist."));
        }
        job.coordinator.wait_until_listening().await;
        job
    }

    /// Adds a sentence to the story.
    pub(crate) fn tell(&mut self, sentence: impl fmt::Display) {
        self.story = format!("{} {sentence}", self.story);
    }

    /// Replaces the story so far with a summary.
    pub(crate) fn retell(&mut self, summary: impl fmt::Display) {
        self.story = summary.to_string();
    }

    /// Fails the test with the story and its `outcome`, or with a worker's panic if there was one.
    /// A process that has failed or is silent is mentioned first.
    #[track_caller]
    pub(crate) fn fail(&self, outcome: impl fmt::Display) -> ! {
        self.fail_with_story(format!("{} {outcome}", self.story))
    }

    /// Works like `fail`, for a job that was given the time to end but is still running.
    #[track_caller]
    pub(crate) fn fail_as_unfinished(&self, outcome: impl fmt::Display) -> ! {
        self.fail_with_story(format!("The job did not end. {} {outcome}", self.story))
    }

    #[track_caller]
    fn fail_with_story(&self, story: String) -> ! {
        self.rig.panics.blame_worker_panic(&self.rig.sim, &story);
        match self.rig.headline() {
            Some(headline) => self.rig.sim.fail(format!("{headline}\n{story}")),
            None => self.rig.sim.fail(story),
        }
    }

    /// Decides the test's rule, and fails with `outcome` unless it `holds`.
    #[track_caller]
    pub(crate) fn check_rule(&self, holds: bool, outcome: impl fmt::Display) {
        let _judging = self.rig.sim.judge_rule();
        if !holds {
            self.fail(outcome);
        }
    }

    pub(crate) fn start_worker(&mut self) -> Worker {
        self.workers.push(WorkerState::Running(self.rig.start_single_threaded_worker(self.app)));
        Worker(self.workers.len() - 1)
    }

    /// Starts `count` workers, and returns the first. The coordinator is paused until they all wait
    /// for it, so their first requests arrive together however long a process takes to start.
    pub(crate) async fn start_workers_together(&mut self, count: usize) -> Worker {
        self.coordinator.signal(Signal::SIGSTOP);
        let first = self.start_worker();
        for _ in 1..count {
            self.start_worker();
        }
        self.wait_until_idle().await;
        self.coordinator.signal(Signal::SIGCONT);
        first
    }

    /// Starts a worker for which there is a task, and returns it once it pauses in `function`.
    pub(crate) async fn start_paused_worker(&mut self, function: Function) -> Worker {
        self.start_paused_worker_within(STEP_TIME_MAX, function).await
    }

    /// Works like `start_paused_worker`, with another time limit.
    pub(crate) async fn start_paused_worker_within(
        &mut self,
        limit: Duration,
        function: Function,
    ) -> Worker {
        let started = self.try_start_paused_worker(limit, function).await;
        started.unwrap_or_else(|outcome| self.fail(outcome))
    }

    /// Works like `start_paused_worker_within`, where the test's rule demands that the worker gets
    /// a task. If a process exits instead, the run does not show whether it would have got one.
    pub(crate) async fn judge_assignment(&mut self, limit: Duration, function: Function) -> Worker {
        let started = self.try_start_paused_worker(limit, function).await;
        let _judging = (started.is_ok() || !self.has_stopped()).then(|| self.rig.sim.judge_rule());
        started.unwrap_or_else(|outcome| self.fail(outcome))
    }

    /// Works like `start_paused_worker_within`, but returns what happened instead of failing.
    pub(crate) async fn try_start_paused_worker(
        &mut self,
        limit: Duration,
        function: Function,
    ) -> Result<Worker, String> {
        self.request_pause(function);
        let worker = self.start_worker();
        if !self.wait_for_pause(worker, function, limit).await {
            let instead = self.describe_missing_event(worker, limit).await;
            return Err(format!(
                "Worker {worker} was started to call `{function}`, but {instead}."
            ));
        }
        self.tell(format!("Worker {worker} was paused in `{function}`."));
        Ok(worker)
    }

    /// Resumes a worker, and returns whether it has paused again in `function`. No other worker may
    /// be running.
    pub(crate) async fn resume_until_call(&mut self, worker: Worker, function: Function) -> bool {
        self.request_pause(function);
        self.resume(worker);
        self.wait_for_pause(worker, function, STEP_TIME_MAX).await
    }

    /// Resumes `workers`, starts one more, and waits for the job's outcome. Returns whether any
    /// worker has begun another call of `function` meanwhile.
    pub(crate) async fn resume_and_watch_for_call(
        &mut self,
        workers: [Worker; 2],
        function: Function,
    ) -> bool {
        self.request_pause(function);
        for worker in workers {
            self.resume(worker);
        }
        self.start_worker();
        // The request serves only to reveal the call, so whichever worker takes it is resumed.
        self.wait_until(JOB_TIME_MAX, |job| {
            job.running_workers().for_each(|process| process.signal(Signal::SIGCONT));
            job.has_outcome()
        })
        .await;
        self.withdraw_pause_request(function)
    }

    /// Withdraws the request to pause, and returns whether a worker had already taken it.
    fn withdraw_pause_request(&self, function: Function) -> bool {
        fs::remove_file(self.rig.working_directory().join(function.pause_request())).is_err()
    }

    /// Makes the next worker that calls `function` pause.
    pub(crate) fn request_pause(&self, function: Function) {
        fs::write(self.rig.working_directory().join(function.pause_request()), "")
            .expect("the working directory can be written");
    }

    /// Returns whether a worker has taken the latest request to pause in `function`.
    pub(crate) fn has_paused_in(&self, function: Function) -> bool {
        !self.rig.exists(&function.pause_request())
    }

    /// Waits until `worker` takes the request to pause. Withdraws the request and returns false if
    /// the worker exits or time runs out.
    async fn wait_for_pause(
        &mut self,
        worker: Worker,
        function: Function,
        limit: Duration,
    ) -> bool {
        self.wait_until(limit, |job| job.has_paused_in(function) || job.has_exited(worker)).await;
        let is_taken = self.withdraw_pause_request(function);
        if is_taken {
            let process = self.take_process(worker);
            // The worker removes the request first, so it may not have stopped yet. A signal to
            // resume would then be lost.
            if timeout(STEP_TIME_MAX, process.wait_until_stopped()).await != Ok(true) {
                self.skip_because_worker_cannot_pause();
            }
            self.workers[worker.0] = WorkerState::Paused(process);
        }
        is_taken
    }

    /// Pauses the coordinator for the rest of the test.
    pub(crate) fn pause_coordinator(&self) {
        self.coordinator.signal(Signal::SIGSTOP);
    }

    /// Pauses a worker wherever it is, unless it has exited.
    pub(crate) fn pause(&mut self, worker: Worker) {
        if matches!(self.workers[worker.0], WorkerState::Running(_)) {
            let process = self.take_process(worker);
            process.signal(Signal::SIGSTOP);
            self.workers[worker.0] = WorkerState::Paused(process);
        }
    }

    /// Resumes a worker if it is paused.
    pub(crate) fn resume(&mut self, worker: Worker) {
        if matches!(self.workers[worker.0], WorkerState::Paused(_)) {
            let process = self.take_process(worker);
            process.signal(Signal::SIGCONT);
            self.workers[worker.0] = WorkerState::Running(process);
        }
    }

    /// Kills a worker unless it has exited.
    pub(crate) async fn kill(&mut self, worker: Worker) {
        if !self.has_exited(worker) {
            self.take_process(worker).kill().await;
        }
    }

    /// Removes the process of a worker that has just paused, or is known to exist.
    fn take_process(&mut self, worker: Worker) -> Process {
        match std::mem::replace(&mut self.workers[worker.0], WorkerState::Killed) {
            WorkerState::Running(process) | WorkerState::Paused(process) => process,
            WorkerState::Exited(_) | WorkerState::Killed => self.skip_because_worker_cannot_pause(),
        }
    }

    fn skip_because_worker_cannot_pause(&self) -> ! {
        self.rig
            .sim
            .skip("the test cannot pause your worker, which may run tasks in another process")
    }

    pub(crate) fn has_exited(&self, worker: Worker) -> bool {
        matches!(self.workers[worker.0], WorkerState::Exited(_))
    }

    /// Returns whether a worker has exited with an error.
    pub(crate) fn has_failed(&self, worker: Worker) -> bool {
        matches!(self.workers[worker.0], WorkerState::Exited(status) if !status.success())
    }

    pub(crate) fn has_coordinator_exited(&self) -> bool {
        self.coordinator_status.is_some()
    }

    /// Returns whether the output can no longer change unless the test resumes or starts a worker.
    pub(crate) fn has_stopped(&self) -> bool {
        self.has_coordinator_exited() || self.running_workers().next().is_none()
    }

    fn running_workers(&self) -> impl Iterator<Item = &Process> {
        self.workers.iter().filter_map(|state| match state {
            WorkerState::Running(process) => Some(process),
            _ => None,
        })
    }

    /// Waits until the processes have done all that they can, so that a test does not watch a
    /// worker that has yet to ask for a task. A worker that polls without a pause is never idle.
    pub(crate) async fn wait_until_idle(&mut self) {
        let mut idle_polls = 0;
        self.wait_until(FREE_TASK_TIME_MAX, |job| {
            let mut processes = job.running_workers().chain([&job.coordinator]);
            idle_polls =
                if processes.any(Process::is_known_to_be_busy) { 0 } else { idle_polls + 1 };
            idle_polls >= IDLE_POLLS_MIN || job.has_stopped()
        })
        .await;
    }

    /// Returns whether the output is correct, or no worker can complete it any more.
    pub(crate) fn has_outcome(&self) -> bool {
        self.has_stopped() || self.is_output_correct()
    }

    /// Waits until `condition` holds, and returns false if it does not within `limit`.
    pub(crate) async fn wait_until(
        &mut self,
        limit: Duration,
        mut condition: impl FnMut(&Self) -> bool,
    ) -> bool {
        let mut waited = Duration::ZERO;
        loop {
            let start = Instant::now();
            self.note_exits();
            if condition(self) {
                return true;
            }
            if waited >= limit {
                return false;
            }
            sleep(POLL_INTERVAL).await;
            waited += start.elapsed().min(POLL_TIME_MAX);
        }
    }

    fn note_exits(&mut self) {
        self.coordinator_status = self.coordinator.wait_for_exit().now_or_never();
        for state in &mut self.workers {
            if let WorkerState::Running(process) = state
                && let Some(status) = process.wait_for_exit().now_or_never()
            {
                *state = WorkerState::Exited(status);
            }
        }
    }

    /// Says what happened instead of something that `worker` should have done within `limit`.
    pub(crate) async fn describe_missing_event(
        &mut self,
        worker: Worker,
        limit: Duration,
    ) -> String {
        let instead = match self.workers[worker.0] {
            WorkerState::Exited(status) => format!("it exited ({status})"),
            _ => format!("it did not within {} s", limit.as_secs()),
        };
        // A worker may notice that the coordinator has gone before the test does.
        if self.wait_until(POLL_TIME_MAX * 5, Self::has_coordinator_exited).await {
            return format!("{instead}, and the coordinator has exited");
        }
        instead
    }

    /// Says when a wait of at most `limit` ended, as the start of a sentence.
    fn describe_moment(&self, limit: Duration) -> String {
        let exited = self.workers.iter().enumerate().rev().find_map(|(index, state)| match state {
            WorkerState::Exited(status) => Some((Worker(index), status)),
            _ => None,
        });
        match (self.coordinator_status, exited) {
            (Some(status), _) => format!("When the coordinator had exited ({status})"),
            (None, Some((worker, status))) if self.has_stopped() => {
                format!("When worker {worker} had exited ({status})")
            }
            (None, _) => format!("After {} s", limit.as_secs()),
        }
    }

    /// Returns the sorted, nonempty lines of `mr-out*`. Workers may be renaming files meanwhile.
    fn output(&self) -> Vec<String> {
        let names = self.rig.file_names().into_iter().filter(|name| name.starts_with("mr-out"));
        let files = names.filter_map(|name| fs::read(self.rig.working_directory().join(name)).ok());
        let text = String::from_utf8_lossy(&files.collect::<Vec<_>>().join(&b'\n')).into_owned();
        let mut lines: Vec<_> =
            text.lines().filter(|line| !line.is_empty()).map(str::to_owned).collect();
        lines.sort_unstable();
        lines
    }

    pub(crate) fn is_output_correct(&self) -> bool {
        self.output() == self.correct
    }

    /// Returns whether the present output lacks some lines, but has no wrong ones.
    pub(crate) fn is_output_incomplete(&self) -> bool {
        self.is_incomplete(&self.output())
    }

    /// Returns whether `output` lacks some lines, but has no wrong ones.
    fn is_incomplete(&self, output: &[String]) -> bool {
        output.len() < self.correct.len() && output.iter().all(|line| self.correct.contains(line))
    }

    /// Returns the names of the files `mr-out-N`.
    pub(crate) fn result_files(&self) -> Vec<String> {
        self.rig.file_names().into_iter().filter(|name| is_result_file_name(name)).collect()
    }

    /// Completes the job. The test's rule is broken if two reduce tasks have got the same key.
    pub(crate) async fn judge_partitions(&mut self) {
        self.wait_until(JOB_TIME_MAX, Self::has_outcome).await;
        let mut files_by_key = BTreeMap::new();
        for name in self.result_files() {
            let path = self.rig.working_directory().join(&name);
            let text = read_text(&path).unwrap_or_default();
            for (key, _) in text.lines().filter_map(|line| line.split_once(' ')) {
                let first = files_by_key.entry(key.to_owned()).or_insert_with(|| name.clone());
                let outcome = format!("The key `{key}` is in both `{first}` and `{name}`.");
                self.check_rule(*first == name, outcome);
            }
        }
        self.check_outcome().await;
    }

    /// Works like `check_outcome`. The test's rule is broken if the coordinator has taken an
    /// unfinished reduce task for done, and so has exited without its output.
    pub(crate) async fn judge_early_end(&mut self) {
        // The workers may be told that the job is done before the coordinator exits.
        if self.has_stopped() {
            self.wait_until(STEP_TIME_MAX, Self::has_coordinator_exited).await;
        }
        let is_early = self.coordinator_status.is_some_and(|status| status.success())
            && self.is_output_incomplete();
        self.check_rule(!is_early, self.describe_output(&self.output(), JOB_TIME_MAX));
        self.check_outcome().await;
    }

    /// Says how `output` differs from the correct output, after a wait of at most `limit`.
    fn describe_output(&self, output: &[String], limit: Duration) -> String {
        format!(
            "{}, the output was {}.\n{}",
            self.describe_moment(limit),
            if self.is_incomplete(output) { "incomplete" } else { "wrong" },
            describe_first_difference(output, &self.correct)
        )
    }

    /// Fails unless the output is correct now, after a wait of at most `limit`.
    #[track_caller]
    pub(crate) fn check_output(&self, limit: Duration) {
        let output = self.output();
        if output == self.correct {
            return;
        }
        let outcome = self.describe_output(&output, limit);
        if self.has_stopped() { self.fail(outcome) } else { self.fail_as_unfinished(outcome) }
    }

    /// Waits until the output is correct. Fails as soon as no worker can complete it any more.
    pub(crate) async fn wait_for_output(&mut self, limit: Duration) {
        let is_in_time = self.wait_until(limit, Self::has_outcome).await;
        if !is_in_time || self.has_stopped() {
            self.check_output(limit);
        }
    }

    /// Checks that the coordinator exits, and leaves the correct output.
    pub(crate) async fn check_completion(&mut self) {
        self.wait_for_output(JOB_TIME_MAX).await;
        self.wait_for_coordinator_exit().await;
        self.check_output(JOB_TIME_MAX);
    }

    /// Waits for the coordinator of a job whose output is complete.
    pub(crate) async fn wait_for_coordinator_exit(&mut self) {
        if !self.wait_until(JOB_TIME_MAX, Self::has_coordinator_exited).await {
            self.fail_as_unfinished(format!(
                "The output was complete, but the coordinator was still running {} s later.",
                JOB_TIME_MAX.as_secs()
            ));
        }
    }

    /// Works like `check_completion`, for a test that has already waited for the job's outcome.
    pub(crate) async fn check_outcome(&mut self) {
        // A repeated task may be replacing a file just now.
        if !self.wait_until(WATCH_TIME, Self::has_outcome).await {
            self.check_output(JOB_TIME_MAX);
        }
        self.check_completion().await;
    }

    /// Reports that the test has passed, and kills the job's processes.
    pub(crate) fn pass(self) {
        self.rig.report_passed();
    }
}

/// Sets up a test's folder, and returns it with the paths of input files that have these texts.
fn write_inputs(
    sim: &Sim,
    name: &'static str,
    texts: &[impl AsRef<str>],
) -> (JobHarness, Vec<String>) {
    let rig = JobHarness::without_books(sim, name).ignoring_worker_panics();
    let files = write_texts(&rig, texts);
    (rig, files)
}

fn write_texts(rig: &JobHarness, texts: &[impl AsRef<str>]) -> Vec<String> {
    let write = |(number, text): (usize, &str)| rig.write_input(&format!("input-{number}"), text);
    texts.iter().map(AsRef::as_ref).enumerate().map(write).collect()
}
