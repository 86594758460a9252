//! The coordinator, which keeps a table of tasks behind one mutex (§3.2 of the paper).

use std::{
    collections::BTreeMap,
    env,
    path::Path,
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};

use crate::{
    Reply, Request, SOCKET, Task,
    journal::{Event, Journal},
    rpc,
};

/// A worker that has not reported its task after this time is presumed dead.
const TASK_TIMEOUT: Duration = Duration::from_secs(10);
/// How often the main thread checks whether the job is done.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Hands out one map task per file and `reduces` reduce tasks, and returns when all are done.
///
/// # Errors
/// Fails if the socket or the journal cannot be created, or if `MR_TIMEOUT` is invalid.
pub fn coordinate(files: &[String], reduces: u32) -> Result<()> {
    let job = Job::new(files, reduces, task_timeout()?)?;
    let journal = Arc::new(Journal::open(env::var_os("MR_JOURNAL").as_ref().map(Path::new))?);
    journal.note(None, Event::Began { maps: job.maps, reduces, done: Vec::new() });

    // Each call is handled on its own thread.
    let job = Arc::new(Mutex::new(job));
    let shared = Arc::clone(&job);
    let answer = move |request| {
        let mut job = shared.lock().expect("no handler panics");
        let reply = job.handle(&request, Instant::now());
        note_call(&journal, &request, &reply);
        reply
    };
    rpc::serve(SOCKET, answer).with_context(|| format!("cannot listen on {SOCKET}"))?;

    while !job.lock().expect("no handler panics").is_done() {
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum TaskState {
    Idle,
    Running { since: Instant },
    Done,
}

/// The coordinator's state. Its methods take the time as an argument, so that their tests need not
/// wait.
#[derive(Debug)]
pub struct Job {
    /// The input file of each map task.
    files: Vec<String>,
    maps: u32,
    reduces: u32,
    timeout: Duration,
    tasks: BTreeMap<Task, TaskState>,
}

impl Job {
    /// Returns a job whose tasks are all idle.
    ///
    /// # Errors
    /// Fails if there are more files than task numbers.
    pub fn new(files: &[String], reduces: u32, timeout: Duration) -> Result<Self> {
        let maps = u32::try_from(files.len()).context("too many input files")?;
        let tasks = (0..maps).map(Task::Map).chain((0..reduces).map(Task::Reduce));
        let tasks = tasks.map(|task| (task, TaskState::Idle)).collect();
        Ok(Self { files: files.to_vec(), maps, reduces, timeout, tasks })
    }

    // lab: 1
    /// Passes the worker's report, if any, to `record_report`, and replies with the task that
    /// `assign` chooses. If there is none, tells the worker to wait, or to exit if the job is done.
    pub fn handle(&mut self, request: &Request, now: Instant) -> Reply {
        if let Some(task) = request.finished {
            self.record_report(task);
        }
        match self.assign(now) {
            Some(Task::Map(number)) => {
                let file = self.files[number as usize].clone();
                Reply::Map { number, file, reduces: self.reduces }
            }
            Some(Task::Reduce(number)) => Reply::Reduce { number, maps: self.maps },
            None if self.is_done() => Reply::Exit,
            None => Reply::Wait,
        }
    }

    // lab: 1
    /// Marks `task` as `Done`, because a worker has reported it. The report may be late, or the
    /// second one.
    fn record_report(&mut self, task: Task) {
        // The report counts even if the task has timed out and another worker has it now, because
        // both workers write the same files.
        self.tasks.insert(task, TaskState::Done);
    }

    // lab: 1
    /// Chooses a task that `may_start` and that is idle or `has_timed_out`, and records that it is
    /// running since `now`.
    fn assign(&mut self, now: Instant) -> Option<Task> {
        let needs_worker = |state| state == TaskState::Idle || self.has_timed_out(state, now);
        let (&task, _) = self
            .tasks
            .iter()
            .find(|&(&task, &state)| needs_worker(state) && self.may_start(task))?;
        self.tasks.insert(task, TaskState::Running { since: now });
        Some(task)
    }

    // lab: 1
    /// Returns whether all the files that `task` reads are complete.
    fn may_start(&self, task: Task) -> bool {
        // A reduce task reads a file from every map task, so it must wait for all of them.
        matches!(task, Task::Map(_))
            || (0..self.maps).all(|map| self.tasks[&Task::Map(map)] == TaskState::Done)
    }

    // lab: 1
    /// Returns whether a task in this state has been running for `self.timeout` or longer at `now`.
    fn has_timed_out(&self, state: TaskState, now: Instant) -> bool {
        // A dead worker and a slow one look the same, so both lose their task (§3.3). No timer is
        // needed, because the timeout only matters when another worker asks.
        matches!(state, TaskState::Running { since } if now - since >= self.timeout)
    }

    // lab: 1
    /// Returns whether every task has been reported, so that the coordinator may exit.
    fn is_done(&self) -> bool {
        self.tasks.values().all(|state| *state == TaskState::Done)
    }
}

/// Returns [`TASK_TIMEOUT`], unless a test has set `MR_TIMEOUT` to a number of seconds.
fn task_timeout() -> Result<Duration> {
    let Ok(seconds) = env::var("MR_TIMEOUT") else { return Ok(TASK_TIMEOUT) };
    seconds.parse().map(Duration::from_secs).context("MR_TIMEOUT must be a whole number of seconds")
}

/// Writes a call to the journal, from which a failed test learns which worker had which task.
fn note_call(journal: &Journal, request: &Request, reply: &Reply) {
    let given = match *reply {
        Reply::Map { number, .. } => Some(Task::Map(number)),
        Reply::Reduce { number, .. } => Some(Task::Reduce(number)),
        Reply::Wait | Reply::Exit => None,
    };
    for event in request.finished.map(Event::Reported).into_iter().chain(given.map(Event::Given)) {
        journal.note(Some(request.worker), event);
    }
}

#[cfg(test)]
mod tests;

#[cfg(test)]
mod reference_tests {
    use super::*;

    const MAP: Task = Task::Map(0);
    const REDUCE: Task = Task::Reduce(0);

    /// Returns a function that sends a request to a job with one task in each phase. Its arguments
    /// are the job's age in seconds and the finished task.
    fn small_job() -> impl FnMut(u64, Option<Task>) -> Reply {
        let mut job = Job::new(&["book".into()], 1, TASK_TIMEOUT).expect("there is only one file");
        let start = Instant::now();
        move |seconds, finished| {
            job.handle(&Request { worker: 1, finished }, start + Duration::from_secs(seconds))
        }
    }

    #[test]
    fn each_phase_ends_with_its_last_report() {
        let mut ask = small_job();
        assert_eq!(ask(0, None), Reply::Map { number: 0, file: "book".into(), reduces: 1 });
        assert_eq!(ask(1, None), Reply::Wait);
        assert_eq!(ask(2, Some(MAP)), Reply::Reduce { number: 0, maps: 1 });
        assert_eq!(ask(3, None), Reply::Wait);
        assert_eq!(ask(4, Some(REDUCE)), Reply::Exit);
    }

    #[test]
    fn a_task_is_reassigned_ten_seconds_after_each_assignment() {
        let mut ask = small_job();
        let is_assigned = [0, 9, 10, 19, 20].map(|seconds| ask(seconds, None) != Reply::Wait);
        assert_eq!(is_assigned, [true, false, true, false, true]);
    }

    #[test]
    fn the_second_report_of_a_map_task_changes_nothing() {
        let mut ask = small_job();
        assert_eq!(ask(0, None), ask(10, None));
        assert_eq!(ask(11, Some(MAP)), Reply::Reduce { number: 0, maps: 1 });
        assert_eq!(ask(12, Some(MAP)), Reply::Wait);
    }
}
