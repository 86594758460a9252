//! Counts a job's connections, workers and bytes.

use std::collections::BTreeMap;

use tokio::time::Instant;

use crate::{Summary, Task, coordinator::State, greeting::ProcessId, job::Job, progress::Snapshot};

/// What the coordinator counts besides the states of the tasks.
#[derive(Default)]
pub(crate) struct Statistics {
    /// The number of open connections.
    pub(crate) connections: usize,
    /// Every worker process seen so far, with its number of connections: one per thread, or zero if
    /// it has left.
    workers: BTreeMap<ProcessId, usize>,
    /// When the first worker connected.
    first_seen: Option<Instant>,
    /// Bytes of input whose map tasks are done. `mapped_before` is the part that was done under an
    /// earlier coordinator.
    mapped: u64,
    mapped_before: u64,
    /// How long the job took. It is set when the job ends.
    pub(crate) seconds: f64,
    intermediate_bytes: u64,
    output_bytes: u64,
}

impl Statistics {
    /// Starts counting for a job in which an earlier coordinator has completed the tasks `done`.
    pub(crate) fn new(job: &Job, done: &[Task]) -> Self {
        let mapped = job.mapped_bytes(done);
        Self { mapped, mapped_before: mapped, ..Self::default() }
    }

    /// Counts a completed task that has written `bytes`.
    pub(crate) fn count_task(&mut self, job: &Job, task: Task, bytes: u64) {
        match task {
            Task::Map(_) => self.intermediate_bytes += bytes,
            Task::Reduce(_) => self.output_bytes += bytes,
        }
        self.mapped += job.mapped_bytes(&[task]);
    }

    /// Records that a thread of a worker process has connected.
    pub(super) fn add_thread(&mut self, process: ProcessId) {
        *self.workers.entry(process).or_default() += 1;
        self.first_seen.get_or_insert_with(Instant::now);
    }

    /// Records that a thread has disconnected, and returns how many threads its process has left.
    pub(super) fn remove_thread(&mut self, process: ProcessId) -> usize {
        let threads = self.workers.entry(process).or_default();
        *threads -= 1;
        *threads
    }

    /// Returns how many worker processes have ever connected.
    pub(super) fn workers_seen(&self) -> usize {
        self.workers.len()
    }
}

/// Returns the figures for the progress display.
pub(super) fn progress(job: &Job, state: &State) -> Snapshot {
    let State { scheduler, statistics, .. } = state;
    Snapshot {
        maps: (scheduler.map_progress(), job.maps() as usize),
        reduces: (scheduler.reduce_progress(), job.plan.reduces as usize),
        workers: statistics.workers.values().filter(|threads| **threads > 0).count(),
        threads: statistics.workers.values().sum(),
        counts: scheduler.counts(),
        mapped: statistics.mapped,
        mapped_now: statistics.mapped - statistics.mapped_before,
        input: job.input_bytes(),
        seconds: statistics.first_seen.map_or(0.0, |since| since.elapsed().as_secs_f64()),
    }
}

/// Returns the figures of a job that has ended.
pub(super) fn summary(job: &Job, state: &State) -> Summary {
    let State { scheduler, statistics, .. } = state;
    Summary {
        maps: job.maps() as usize,
        reduces: job.plan.reduces as usize,
        counts: scheduler.counts(),
        seconds: statistics.seconds,
        input_bytes: job.input_bytes(),
        intermediate_bytes: statistics.intermediate_bytes,
        output_bytes: statistics.output_bytes,
    }
}
