//! Finds the process that is gone, busy or blocked, with which the message of a failure begins.

use std::time::Duration;

use super::{ExitState, ProcessList, ProcessRecord};
use crate::{
    harness::{activity::Activity, history::micros_since_1970, printed, timeline},
    interface::{COORDINATOR, WORKER},
};

/// A process counts as silent after this long, because a call of `map` or `reduce` may take five
/// seconds.
const SILENCE_MIN: Duration = Duration::from_secs(6);
/// The same for the application that crashes, whose calls may take ten seconds.
const CRASHING_APP_SILENCE_MIN: Duration = Duration::from_secs(11);
/// A worker that exits less than this many microseconds before its coordinator may have been the
/// first to notice that the coordinator has gone.
const SIMULTANEOUS_MICROS_MAX: u64 = 100_000;

impl ProcessList {
    /// Returns a sentence about a process of the current job that has failed or is silent, if any.
    pub(crate) fn headline(&self) -> Option<String> {
        let list = self.0.lock();
        let start = list.iter().rposition(|one| one.program == COORDINATOR)?;
        let coordinator = &list[start];
        // In some tests, workers start before their coordinator.
        let is_of_job = |(index, one): &(usize, &ProcessRecord)| {
            one.program == WORKER && (*index > start || !one.has_exited())
        };
        let workers: Vec<_> = list.iter().enumerate().filter(is_of_job).map(|it| it.1).collect();
        // A worker may exit in any way once its coordinator has gone.
        let has_exited_first = |worker: &&&ProcessRecord| {
            let times = worker.closed_at.zip(coordinator.closed_at.or(coordinator.killed_at));
            times.is_none_or(|(own, other)| own + SIMULTANEOUS_MICROS_MAX < other)
        };
        let mut early = workers.iter().filter(has_exited_first);
        let sentence = coordinator
            .describe_failed_exit()
            .or_else(|| early.find_map(|worker| worker.describe_failed_exit()))
            .or_else(|| workers.iter().find_map(|worker| describe_silent_worker(worker, &workers)))
            .or_else(|| describe_silent_coordinator(coordinator, &workers))?;
        Some(if sentence.ends_with(['.', '!', '?']) { sentence } else { sentence + "." })
    }
}

impl ProcessRecord {
    /// Returns the name as the subject of a sentence.
    fn subject(&self) -> String {
        match self.name.split_once(' ') {
            Some((_, number)) if self.program == WORKER => format!("Worker {number}"),
            Some((_, number)) => format!("Coordinator {number}"),
            None => format!("The {}", self.name),
        }
    }

    /// Says how the process has failed, unless the test has made it fail.
    fn describe_failed_exit(&self) -> Option<String> {
        let is_relevant = self.end != ExitState::Settled && self.killed_at.is_none();
        let status = self.failure_status().filter(|_| is_relevant)?;
        let text = self.read_log();
        let is_planned = self.runs_crashing_app
            && status.code() == Some(1)
            && printed::panic_or_error(&text).is_none();
        (!is_planned)
            .then(|| format!("{} {}", self.subject(), printed::describe_failed_exit(status, &text)))
    }

    fn is_free_to_run(&self) -> bool {
        !self.has_exited() && !self.is_paused()
    }

    /// Returns for how long the oldest of the process's open calls has had no reply.
    fn longest_wait(&self) -> Option<Duration> {
        let events = self.is_free_to_run().then(|| self.history.events())?;
        timeline::unanswered_requests(&events).iter().map(|request| time_since(request.at)).max()
    }
}

fn time_since(at: u64) -> Duration {
    Duration::from_micros(micros_since_1970().saturating_sub(at))
}

/// Describes a worker that makes no calls, although it does not wait for a reply.
fn describe_silent_worker(worker: &ProcessRecord, all: &[&ProcessRecord]) -> Option<String> {
    let silence = time_since(worker.history.last_event_at().max(worker.started_at));
    let least = if worker.runs_crashing_app { CRASHING_APP_SILENCE_MIN } else { SILENCE_MIN };
    if !worker.is_free_to_run() || silence < least || worker.longest_wait().is_some() {
        return None;
    }
    let activity = worker.samples.activity();
    // If the workers do not use the given RPCs, an idle worker may just be waiting for a task.
    let has_sent = |one: &&ProcessRecord| one.history.events().iter().any(|it| it.name == "send");
    if activity != Activity::Busy && !all.iter().any(has_sent) {
        return None;
    }
    let (subject, seconds) = (worker.subject(), silence.as_secs_f64());
    Some(format!(
        "{subject} {}: the test has seen no call from it for {seconds:.0} s",
        describe_activity(activity)
    ))
}

/// Describes a coordinator that does not answer a call.
fn describe_silent_coordinator(
    coordinator: &ProcessRecord,
    workers: &[&ProcessRecord],
) -> Option<String> {
    let waits: Vec<_> =
        workers.iter().filter_map(|worker| Some((worker.longest_wait()?, &worker.name))).collect();
    let (wait, caller) = waits.iter().max().filter(|(wait, _)| *wait >= SILENCE_MIN)?;
    let activity = coordinator.samples.activity();
    // A coordinator may delay its reply while another worker, even a dead one, has the last task.
    let may_delay = waits.len() < workers.len() && activity != Activity::Busy;
    (coordinator.is_free_to_run() && !may_delay).then(|| {
        format!(
            "{} {}: it has not answered {caller}'s call for {:.0} s",
            coordinator.subject(),
            describe_activity(activity),
            wait.as_secs_f64()
        )
    })
}

fn describe_activity(activity: Activity) -> &'static str {
    match activity {
        Activity::Busy => "is busy, as in an endless loop",
        Activity::Printing => "keeps printing, but seems to be stuck",
        Activity::Asleep => "is blocked, for example on a lock or in a sleep",
        Activity::Unknown => "is silent, and may be blocked or in a loop",
    }
}
