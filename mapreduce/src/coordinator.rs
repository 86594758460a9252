//! The coordinator, which keeps a table of tasks behind one mutex (§3.2 of the paper).

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};

use crate::{Reply, Request, SOCKET, Task, rpc};

/// A worker that has not reported its task after this time is presumed dead.
const TASK_TIMEOUT: Duration = Duration::from_secs(10);
/// How often the main thread checks whether the job is done.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Hands out one map task per file and `reduces` reduce tasks, and returns when all are done.
///
/// # Errors
/// Fails if the socket cannot be created.
pub fn coordinate(files: &[String], reduces: u32) -> Result<()> {
    let job = Arc::new(Mutex::new(Job::new(files, reduces)?));
    let shared = Arc::clone(&job);
    rpc::serve(SOCKET, move |request| shared.lock().expect("no handler panics").handle(&request))
        .with_context(|| format!("cannot listen on {SOCKET}"))?;
    while !job.lock().expect("no handler panics").is_done() {
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq)]
enum TaskState {
    Idle,
    Running { since: Instant },
    Done,
}

struct Job {
    files: Vec<String>,
    maps: u32,
    reduces: u32,
    tasks: BTreeMap<Task, TaskState>,
}

impl Job {
    fn new(files: &[String], reduces: u32) -> Result<Self> {
        let maps = u32::try_from(files.len()).context("too many input files")?;
        let tasks = (0..maps).map(Task::Map).chain((0..reduces).map(Task::Reduce));
        let tasks = tasks.map(|task| (task, TaskState::Idle)).collect();
        Ok(Self { files: files.to_vec(), maps, reduces, tasks })
    }

    /// Records a worker's report, and tells the worker what to do next.
    fn handle(&mut self, request: &Request) -> Reply {
        // The report counts even if the task has timed out and another worker has it now, because
        // both workers write the same files. A second report changes nothing.
        if let Some(task) = request.finished {
            self.tasks.insert(task, TaskState::Done);
        }
        match self.assign() {
            Some(Task::Map(number)) => {
                let file = self.files[number as usize].clone();
                Reply::Map { number, file, reduces: self.reduces }
            }
            Some(Task::Reduce(number)) => Reply::Reduce { number, maps: self.maps },
            None if self.is_done() => Reply::Exit,
            None => Reply::Wait,
        }
    }

    /// Chooses a task of the current phase that needs a worker, and starts its timeout.
    fn assign(&mut self) -> Option<Task> {
        // A reduce task reads a file from every map task, so it must wait for all of them.
        let maps_are_done =
            (0..self.maps).all(|map| self.tasks[&Task::Map(map)] == TaskState::Done);
        for (&task, state) in &mut self.tasks {
            let may_start = matches!(task, Task::Map(_)) || maps_are_done;
            let needs_worker = match *state {
                TaskState::Idle => true,
                // A dead worker and a slow one look the same, so both lose their task (§3.3). No
                // timer is needed, because the timeout only matters when another worker asks.
                TaskState::Running { since } => since.elapsed() >= TASK_TIMEOUT,
                TaskState::Done => false,
            };
            if may_start && needs_worker {
                *state = TaskState::Running { since: Instant::now() };
                return Some(task);
            }
        }
        None
    }

    fn is_done(&self) -> bool {
        self.tasks.values().all(|state| *state == TaskState::Done)
    }
}
