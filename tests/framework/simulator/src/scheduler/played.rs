//! A run that follows a schedule. The listed faults happen, and no others.

use std::{ops::Range, time::Duration};

use run_protocol::schedule::{Decision, DecisionOutcome, Schedule, ScheduleAction};
use tokio::time::Instant;

use super::Fault;
use crate::lock::Lock;

/// A schedule that a run is following, and what has become of its decisions.
#[derive(Debug)]
pub(crate) struct FollowedSchedule {
    pub(crate) schedule: Schedule,
    /// The outcome of each decision so far, with the time at which it was recorded.
    outcomes: Lock<Vec<(DecisionOutcome, Duration)>>,
    /// The periods in which a server is slow, each with its index in the schedule.
    slow: Vec<(usize, String, Range<Duration>)>,
    needs_names: bool,
    start: Instant,
}

/// The delay of a message to or from a slow server.
const SLOW_SERVER_MESSAGE_DELAY: Duration = Duration::from_millis(20);

impl FollowedSchedule {
    pub(super) fn new(schedule: Schedule) -> Self {
        let outcomes = Lock::new(vec![Default::default(); schedule.decisions().len()]);
        let decisions = schedule.decisions().iter().enumerate();
        let slow = decisions
            .filter(|(_, decision)| decision.verb == ScheduleAction::Slow)
            .filter_map(|(place, decision)| {
                let (server, from) = decision.subject_and_time()?;
                Some((place, server.to_owned(), from..from + decision.time))
            });
        let slow: Vec<_> = slow.collect();
        let needs_names = !slow.is_empty()
            || schedule.decisions().iter().any(|decision| decision.subject_and_time().is_none());
        FollowedSchedule { schedule, outcomes, slow, needs_names, start: Instant::now() }
    }

    /// Returns the time on the run's clock.
    pub(super) fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Returns whether messages and saves need names in this run, because a line of the schedule
    /// may refer to one of them.
    pub(super) fn needs_message_names(&self) -> bool {
        self.needs_names
    }

    /// Returns a message's delay if its sender or receiver is slow now. `request` is the name of
    /// the request, such as `append_entries 14 from 0 to 2`.
    pub(super) fn slow_server_delay(&self, request: &str) -> Option<Duration> {
        if self.slow.is_empty() {
            return None;
        }
        let now = self.now();
        let (from, to) = request.rsplit_once(" from ")?.1.split_once(" to ")?;
        let is_meant = |(_, server, when): &&(usize, String, Range<Duration>)| {
            when.contains(&now) && (server == from || server == to)
        };
        let (place, ..) = self.slow.iter().find(is_meant)?;
        self.set_outcome(*place, DecisionOutcome::Done(String::new()));
        Some(SLOW_SERVER_MESSAGE_DELAY)
    }

    /// Returns the duration of the schedule's decision with this subject and verb, and marks that
    /// decision as having taken effect. Returns `None` if the schedule has no such decision.
    pub(super) fn use_decision(&self, about: &str, verb: ScheduleAction) -> Option<Duration> {
        let (place, time) = self.schedule.find_decision(about, verb)?;
        self.set_outcome(place, DecisionOutcome::Done(String::new()));
        Some(time)
    }

    /// Records the outcome of the decision at index `place` of the schedule.
    pub(super) fn set_outcome(&self, place: usize, outcome: DecisionOutcome) {
        self.outcomes.lock()[place] = (outcome, self.now());
    }

    /// Records that the temporary fault with the subject `about` has not ended as planned.
    pub(crate) fn record_interrupted_fault(&self, about: &str, fault: Fault) {
        let verb = match fault {
            Fault::Crash(_) => ScheduleAction::Crash,
            Fault::NewDisk(_) => ScheduleAction::NewDisk,
            _ => ScheduleAction::Cut,
        };
        if let Some((place, _)) = self.schedule.find_decision(about, verb) {
            self.set_outcome(place, DecisionOutcome::Interrupted);
        }
    }

    /// Returns the outcome of each decision of a run that ends at the time `end`.
    pub(crate) fn outcomes_at_end(&self, end: Duration) -> Vec<DecisionOutcome> {
        use DecisionOutcome::{Done, Queued, Unfinished, Unreached, Waiting};
        let outcomes = self.outcomes.lock();
        let all = || self.schedule.decisions().iter().zip(outcomes.iter());
        let client = |call: &Decision| Some(call.subject_and_time()?.0.to_owned());
        let is_blocked = |call| {
            all().any(|(other, (outcome, _))| *outcome == Waiting && client(other) == client(call))
        };
        let at_end = all().map(|(decision, (outcome, since))| match (decision.verb, outcome) {
            (ScheduleAction::Waits | ScheduleAction::Again, Done(_))
                if *since + decision.time > end =>
            {
                Waiting
            }
            (_, Done(_)) if decision.is_temporary_fault() => {
                let start = decision.subject_and_time().map_or(*since, |(_, at)| at);
                if start + decision.time > end { Unfinished } else { outcome.clone() }
            }
            (ScheduleAction::Calls, Unreached) if is_blocked(decision) => Queued,
            _ => outcome.clone(),
        });
        at_end.collect()
    }

    /// Returns the longest message delay in this run.
    pub(super) fn longest_delay(&self) -> Duration {
        super::longest_delay(self.schedule.decisions())
    }

    /// Returns whether the test may inject its own fault with this name, such as `crash 2 of 0`.
    pub(super) fn may_inject(&self, about: &str) -> bool {
        self.use_decision(about, ScheduleAction::Happens).is_some()
            || !self.schedule.has_only_listed_faults()
    }

    pub(super) fn lines(&self) -> Vec<String> {
        self.schedule.to_string().lines().map(str::to_owned).collect()
    }

    /// Returns the decisions that the run never reached, because the code under test has changed or
    /// a name has a typo.
    pub(crate) fn unreached_decisions(&self) -> Vec<String> {
        let outcomes = self.outcomes.lock();
        let decisions = self.schedule.decisions().iter().zip(outcomes.iter());
        decisions
            .filter(|(_, (outcome, _))| *outcome == DecisionOutcome::Unreached)
            .map(|(decision, _)| decision.to_string())
            .collect()
    }

    /// Prints a note for each decision that never took effect. Called when the run ends.
    pub(super) fn finish_run(&self) {
        self.unreached_decisions().iter().for_each(|decision| {
            println!("note: this line of the schedule was never reached: {decision}");
        });
    }
}
