//! Decides which worker runs which task. This is the coordinator's logic, without a clock, a socket
//! or a lock.
//!
//! The caller passes the time as `now`, which is measured from an arbitrary start and never goes
//! backwards. Workers are identified by numbers. There are three rules:
//!
//! 1. **Maps before reduces.** No reduce task is assigned until every map task is done, because it
//!    would miss records.
//! 2. **A silent worker is presumed dead.** A task that is not reported within
//!    [`Settings::timeout`] is given to another worker (§3.3). The first worker may be alive after
//!    all. The task then runs twice, which is harmless, because files appear by rename and reports
//!    of a finished task change nothing.
//! 3. **A straggler gets a backup.** When no task is left to assign, an idle worker gets a copy of
//!    a task that has run much longer than the others took (§3.6). The first report completes the
//!    task, but the files that are renamed last remain. The default [`Settings`] disable backups.

use std::{collections::VecDeque, time::Duration};

use serde::Serialize;

use crate::Task;

/// A task gets a backup copy when it has run this many times as long as the median finished task.
const STRAGGLER_TIME_FACTOR: u32 = 2;

/// Identifies a worker.
pub type WorkerId = u64;

/// The scheduler's answer to a worker that asks for a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignment {
    /// Run this task.
    Run(Task),
    /// There is nothing to do now, but there may be later.
    Wait,
    /// The job is done.
    Done,
}

/// The scheduler's time limits.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// A worker that has not reported its task after this time is presumed dead.
    pub timeout: Duration,
    /// The minimum time that a task must run before it gets a backup copy.
    pub backup_after: Duration,
}

impl Default for Settings {
    /// Uses the course's ten seconds for both limits, so a task times out before it can get a
    /// backup.
    fn default() -> Self {
        Self { timeout: Duration::from_secs(10), backup_after: Duration::from_secs(10) }
    }
}

/// Statistics about task assignments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    /// The total number of assignments.
    pub attempts: u64,
    /// Assignments that were repeated because the worker was silent or had left.
    pub redispatched: u64,
    /// Assignments of a backup copy.
    pub backups: u64,
}

/// The state of a job.
#[derive(Clone, Debug)]
pub struct Scheduler {
    settings: Settings,
    maps: Phase,
    reduces: Phase,
    counts: Counts,
}

/// The tasks of one phase. Invariants: an entry is idle, running or done. It is idle if and only if
/// it is in `idle`, where it appears once. It is running if and only if it has attempts. `left`
/// counts the entries that are not done.
#[derive(Clone, Debug)]
struct Phase {
    entries: Vec<TaskState>,
    idle: VecDeque<u32>,
    left: usize,
    /// The durations of the finished tasks, in ascending order.
    times: Vec<Duration>,
}

/// The state of one task.
#[derive(Clone, Debug, Default)]
struct TaskState {
    done: bool,
    given_out: bool,
    attempts: Vec<Attempt>,
}

/// One assignment of a task to a worker.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    worker: WorkerId,
    since: Duration,
}

impl Scheduler {
    /// Creates the scheduler for a job in which no task is done yet.
    pub fn new(maps: u32, reduces: u32, settings: Settings) -> Self {
        Self {
            settings,
            maps: Phase::new(maps),
            reduces: Phase::new(reduces),
            counts: Counts::default(),
        }
    }

    /// Returns the next assignment for `worker` (§3.1): a task that no worker is running. Map tasks
    /// come first, and no reduce task is assigned until all map tasks are done. A task that is not
    /// reported within [`Settings::timeout`] becomes idle again ([`Scheduler::expire`]). The
    /// course's tests do not require backup copies of a straggler's task (§3.6).
    pub fn assign(&mut self, worker: WorkerId, now: Duration) -> Assignment {
        self.expire(now);
        if self.is_done() {
            return Assignment::Done;
        }
        let mapping = self.maps.left > 0;
        let settings = self.settings;
        let phase = if mapping { &mut self.maps } else { &mut self.reduces };
        let index = match phase.idle.pop_front() {
            Some(index) => {
                self.counts.redispatched += u64::from(phase.entries[index as usize].given_out);
                index
            }
            None => match phase.straggler(worker, now, settings) {
                Some(index) => {
                    self.counts.backups += 1;
                    index
                }
                None => return Assignment::Wait,
            },
        };
        self.counts.attempts += 1;
        let entry = &mut phase.entries[index as usize];
        entry.given_out = true;
        entry.attempts.push(Attempt { worker, since: now });
        Assignment::Run(if mapping { Task::Map(index) } else { Task::Reduce(index) })
    }

    /// Records that some worker has completed `task`, and returns whether the report changed
    /// anything. It returns false for a duplicate report, for a task that does not exist, and for a
    /// reduce task while map tasks remain (§3.3).
    ///
    /// The report counts even if the task was never assigned or has timed out. A coordinator that
    /// resumed from its checkpoint does not know which tasks were running, and the result of a
    /// worker presumed dead is as good as any other.
    pub fn report(&mut self, task: Task, now: Duration) -> bool {
        match task {
            Task::Map(index) => self.maps.finish(index, now),
            // Map tasks remain, so the worker cannot have read all intermediate files.
            Task::Reduce(_) if self.maps.left > 0 => false,
            Task::Reduce(index) => self.reduces.finish(index, now),
        }
    }

    /// Gives up on workers that have been silent for too long (§3.3). A task that was assigned at
    /// least [`Settings::timeout`] ago and has not been reported can be given to another worker.
    pub fn expire(&mut self, now: Duration) {
        let timeout = self.settings.timeout;
        self.drop_lost_attempts(|attempt| now.saturating_sub(attempt.since) >= timeout);
    }

    /// Gives up on a worker that is known to have left, so that its tasks can be reassigned at
    /// once.
    pub fn forget(&mut self, worker: WorkerId) {
        self.drop_lost_attempts(|attempt| attempt.worker == worker);
    }

    /// Forgets the assignments for which `lost` returns true, in both phases, so that their tasks
    /// can be reassigned.
    fn drop_lost_attempts(&mut self, lost: impl Fn(&Attempt) -> bool) {
        self.maps.drop_lost_attempts(&lost);
        self.reduces.drop_lost_attempts(&lost);
    }

    /// Returns the next time at which a task times out or becomes a straggler, if nothing else
    /// happens first. Returns `None` if no task is assigned.
    pub fn next_deadline(&self, now: Duration) -> Option<Duration> {
        let phase = if self.maps.left > 0 { &self.maps } else { &self.reduces };
        let straggler_threshold =
            phase.straggler_threshold(self.settings).unwrap_or(self.settings.timeout);
        let attempts = phase.entries.iter().flat_map(|entry| &entry.attempts);
        let moments = attempts.flat_map(|attempt| {
            [attempt.since + straggler_threshold, attempt.since + self.settings.timeout]
        });
        moments.filter(|moment| *moment > now).min()
    }

    /// Returns whether every task is done.
    pub fn is_done(&self) -> bool {
        self.maps.left == 0 && self.reduces.left == 0
    }

    /// Returns statistics about task assignments.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// Returns how many map tasks are done and how many are running.
    pub fn map_progress(&self) -> (usize, usize) {
        self.maps.progress()
    }

    /// Returns how many reduce tasks are done and how many are running.
    pub fn reduce_progress(&self) -> (usize, usize) {
        self.reduces.progress()
    }

    /// Returns all tasks that are done.
    pub fn done(&self) -> Vec<Task> {
        let maps = self.maps.done().map(Task::Map);
        maps.chain(self.reduces.done().map(Task::Reduce)).collect()
    }
}

impl Phase {
    fn new(tasks: u32) -> Self {
        let entries = vec![TaskState::default(); tasks as usize];
        Self { left: entries.len(), entries, idle: (0..tasks).collect(), times: Vec::new() }
    }

    /// Marks a task as done. Returns false if it was already done or does not exist.
    fn finish(&mut self, index: u32, now: Duration) -> bool {
        let Some(entry) = self.entries.get_mut(index as usize).filter(|entry| !entry.done) else {
            return false;
        };
        entry.done = true;
        self.left -= 1;
        match entry.attempts.first() {
            Some(first) => {
                let time = now.saturating_sub(first.since);
                self.times.insert(self.times.partition_point(|other| *other < time), time);
            }
            None => self.idle.retain(|other| *other != index),
        }
        entry.attempts.clear();
        true
    }

    /// Forgets the assignments for which `lost` returns true. A task that no worker is running any
    /// more becomes idle.
    fn drop_lost_attempts(&mut self, lost: impl Fn(&Attempt) -> bool) {
        for (index, entry) in (0..).zip(&mut self.entries) {
            if !entry.attempts.is_empty() {
                entry.attempts.retain(|attempt| !lost(attempt));
                if entry.attempts.is_empty() {
                    self.idle.push_back(index);
                }
            }
        }
    }

    /// Returns how long a task may run before it is a straggler. Returns `None` until half of the
    /// tasks are done and none is idle, because until then the normal duration is unknown or
    /// workers have more useful work to do.
    fn straggler_threshold(&self, settings: Settings) -> Option<Duration> {
        let middle = self.times.get(self.times.len() / 2)?;
        let late = 2 * self.left <= self.entries.len() && self.idle.is_empty();
        late.then(|| settings.backup_after.max(STRAGGLER_TIME_FACTOR * *middle))
    }

    /// Returns the task that has run longest without a backup, among the stragglers that `worker`
    /// is not running itself.
    fn straggler(&self, worker: WorkerId, now: Duration, settings: Settings) -> Option<u32> {
        let straggler_threshold = self.straggler_threshold(settings)?;
        let slow = (0..).zip(&self.entries).filter_map(|(index, entry)| match entry.attempts[..] {
            [attempt]
                if attempt.worker != worker
                    && now.saturating_sub(attempt.since) >= straggler_threshold =>
            {
                Some((attempt.since, index))
            }
            _ => None,
        });
        slow.min().map(|(_, index)| index)
    }

    /// Returns how many tasks are done and how many are running.
    fn progress(&self) -> (usize, usize) {
        // The running tasks are those that are neither done nor idle.
        (self.entries.len() - self.left, self.left.saturating_sub(self.idle.len()))
    }

    /// Returns the indices of the tasks that are done.
    fn done(&self) -> impl Iterator<Item = u32> {
        (0..).zip(&self.entries).filter(|(_, entry)| entry.done).map(|(index, _)| index)
    }
}

#[cfg(test)]
mod tests;
