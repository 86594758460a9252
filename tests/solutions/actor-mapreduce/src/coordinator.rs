//! The coordinator: one thread owns the job, and handlers send it messages.

use std::{
    collections::{HashMap, VecDeque},
    env,
    path::PathBuf,
    sync::mpsc::{self, RecvTimeoutError, Sender},
    time::{Duration, Instant},
};

use anyhow::Result;

use crate::{
    Reply, Request, SOCKET, Task,
    journal::{Event, Journal},
    rpc,
};

const TASK_TIMEOUT: Duration = Duration::from_secs(10);

struct Job<'a> {
    files: &'a [String],
    reduces: u32,
    is_reducing: bool,
    todo: VecDeque<Task>,
    running: HashMap<Task, Instant>,
    idle: VecDeque<(u32, Sender<Reply>)>,
    journal: Journal,
}

impl Job<'_> {
    fn maps(&self) -> u32 {
        self.files.len() as u32
    }

    fn is_phase_over(&self) -> bool {
        self.todo.is_empty() && self.running.is_empty()
    }

    fn finished(&mut self, worker: u32, task: Task) {
        self.journal.note(Some(worker), Event::Reported(task));
        self.running.remove(&task);
        self.todo.retain(|t| *t != task);
        if self.is_phase_over() && !self.is_reducing {
            self.is_reducing = true;
            self.todo.extend((0..self.reduces).map(Task::Reduce));
        }
    }

    /// Queues the tasks that have timed out, and assigns queued tasks to idle workers.
    fn dispatch(&mut self) {
        let late = self.running.extract_if(|_, since| since.elapsed() > TASK_TIMEOUT);
        self.todo.extend(late.map(|(task, _)| task));
        while !self.todo.is_empty()
            && let Some((worker, reply)) = self.idle.pop_front()
            && let Some(task) = self.todo.pop_front()
        {
            let answer = match task {
                Task::Map(id) => {
                    Reply::Map { id, file: self.files[id as usize].clone(), reduces: self.reduces }
                }
                Task::Reduce(id) => Reply::Reduce { id, maps: self.maps() },
            };
            self.journal.note(Some(worker), Event::Given(task));
            self.running.insert(task, Instant::now());
            reply.send(answer).ok();
        }
    }
}

/// Runs a job with one map task per file, and returns when all reduce tasks have finished.
pub fn coordinate(files: &[String], reduces: u32) -> Result<()> {
    let journal = Journal::open(env::var_os("MR_JOURNAL").map(PathBuf::from).as_deref())?;
    let maps = u32::try_from(files.len())?;
    journal.note(None, Event::Began { maps, reduces, done: vec![] });
    let mut job = Job {
        files,
        reduces,
        is_reducing: false,
        todo: (0..maps).map(Task::Map).collect(),
        running: HashMap::new(),
        idle: VecDeque::new(),
        journal,
    };
    let (requests, inbox) = mpsc::channel();
    rpc::serve(SOCKET, move |request: Request| {
        let (reply, answer) = mpsc::channel();
        requests.send((request, reply)).ok();
        answer.recv().unwrap_or(Reply::Quit)
    })?;
    while !(job.is_reducing && job.is_phase_over()) {
        match inbox.recv_timeout(Duration::from_millis(200)) {
            Ok((Request { worker, finished }, reply)) => {
                if let Some(task) = finished {
                    job.finished(worker, task);
                }
                job.idle.push_back((worker, reply));
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(error) => return Err(error.into()),
        }
        job.dispatch();
    }
    Ok(())
}
