//! The coordinator, which wraps the scheduler with a clock and a lock.
//!
//! Three things happen to it: a worker asks for a task (`Service::order`), reports one
//! (`Service::take_report`), or disconnects (`Service::worker_disconnected`). [`run`] listens on
//! the socket, and calls those methods for each connection.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::{sync::watch, time::Instant};

pub use crate::coordinator_process::{Options, run};
use crate::{
    Assignment, Scheduler, Settings, Task, WorkerId,
    job::Job,
    rpc::{Order, Report},
    statistics::Statistics,
    workplace::Workplace,
};

/// The longest time that a worker's request for a task goes unanswered.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// The state shared by all worker connections. The lock is held only briefly: never across an
/// await, and never while waiting for the disk.
pub(crate) struct Service {
    /// The job's ID, its input files and its number of reduce tasks.
    pub(crate) job: Job,
    /// The folder with the job's files.
    place: Workplace,
    start: Instant,
    state: Mutex<State>,
    /// Notifies the async tasks that wait for a change of `state`.
    pub(crate) changes: watch::Sender<()>,
}

pub(crate) struct State {
    pub(crate) scheduler: Scheduler,
    pub(crate) end: End,
    /// Counts of bytes and connections. They have no effect on which worker gets which task.
    pub(crate) statistics: Statistics,
}

/// Whether a job is over, and how it ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Running,
    Done,
    Failed(String),
}

impl Service {
    /// Creates the service. `done` is empty unless the job resumes from a checkpoint.
    pub(crate) fn new(job: Job, done: &[Task], place: Workplace, settings: Settings) -> Self {
        let mut scheduler = Scheduler::new(job.maps(), job.plan.reduces, settings);
        for task in done {
            scheduler.report(*task, Duration::ZERO);
        }
        let end = if scheduler.is_done() { End::Done } else { End::Running };
        let state = Mutex::new(State { scheduler, end, statistics: Statistics::new(&job, done) });
        Self { job, place, start: Instant::now(), state, changes: watch::Sender::new(()) }
    }

    /// Returns the next order for `worker`: a task that the [`Scheduler`] assigns, or the order to
    /// exit once the job has ended. While there is nothing to do, this waits for a change or for
    /// the next deadline. After `WAIT_MAX` it tells the worker to wait, and the worker asks again.
    /// After assigning a task, it must notify everything that waits for a change
    /// (`Service::notify_state_changed`). The scheduler's time is the time elapsed since `start`.
    pub(crate) async fn order(&self, worker: WorkerId) -> Order {
        let latest = Instant::now() + WAIT_MAX;
        loop {
            // Subscribe before reading the state, so that no change in between is missed.
            let mut changes = self.changes.subscribe();
            let deadline = {
                let mut state = self.state();
                match &state.end {
                    End::Running => {}
                    End::Done => return Order::Exit { failure: None },
                    End::Failed(reason) => return Order::Exit { failure: Some(reason.clone()) },
                }
                let now = self.start.elapsed();
                if let Assignment::Run(task) = state.scheduler.assign(worker, now) {
                    drop(state);
                    self.notify_state_changed();
                    return Order::Run(self.job.order(task));
                }
                // There is no timer task. This request wakes up when the next task times out.
                state.scheduler.next_deadline(now).map(|at| self.start + at)
            };
            let until = deadline.unwrap_or(latest).min(latest);
            if tokio::time::timeout_at(until, changes.changed()).await.is_err() && until == latest {
                return Order::Wait;
            }
        }
    }

    /// Handles a worker's report, ignoring reports for other jobs. A report that is new to the
    /// [`Scheduler`] is counted (`Statistics::count_task`), is saved (`Job::save`, without the
    /// lock), and wakes the waiting workers. When all tasks are done, the job ends
    /// (`Service::end`). A failed task also ends the job, with the reason, unless another worker
    /// has already completed it.
    pub(crate) fn take_report(&self, report: Report) {
        if report.job != self.job.number {
            return;
        }
        let mut state = self.state();
        let end = match report.result {
            Ok(bytes) if state.scheduler.report(report.task, self.start.elapsed()) => {
                state.statistics.count_task(&self.job, report.task, bytes);
                let is_done = state.scheduler.is_done();
                // Saving waits for the disk, and other workers must be served meanwhile.
                drop(state);
                match self.job.save(|| self.state().scheduler.done(), &self.place) {
                    Ok(()) => is_done.then_some(End::Done),
                    Err(error) => Some(End::Failed(format!("{error:#}"))),
                }
            }
            Err(reason) if !state.scheduler.done().contains(&report.task) => {
                drop(state);
                Some(End::Failed(reason))
            }
            // Another worker has already completed the task.
            _ => return,
        };
        match end {
            Some(end) => self.end(end),
            // If this was the last map task, the waiting workers can now get reduce tasks.
            None => self.notify_state_changed(),
        }
    }

    /// Makes the task of a worker whose connection has closed available to the others. A process
    /// that dies closes its connections, so the timeout is for workers that hang or are slow.
    pub(crate) fn worker_disconnected(&self, worker: WorkerId) {
        self.state().scheduler.forget(worker);
        self.notify_state_changed();
    }

    /// Ends the job, unless it has ended already.
    pub(crate) fn end(&self, end: End) {
        let mut state = self.state();
        if state.end == End::Running {
            state.end = end;
            state.statistics.seconds = self.start.elapsed().as_secs_f64();
        }
        drop(state);
        self.notify_state_changed();
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the async tasks that wait for a change of the state.
    pub(crate) fn notify_state_changed(&self) {
        self.changes.send_replace(());
    }
}

#[cfg(test)]
mod tests;
