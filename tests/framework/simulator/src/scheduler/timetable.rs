//! The actions that a schedule takes at given times on the run's clock, such as
//! `0 at 1200 ms: crash`.

use std::time::Duration;

use run_protocol::schedule::{Decision, DecisionOutcome, ScheduleAction};

use super::{Fault, played::FollowedSchedule};

/// An action that is due at a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedAction {
    /// The time on the run's clock.
    pub at: Duration,
    /// The subject: a server, a link (`0 to 2`) or a client.
    pub subject: String,
    /// The subject together with the time, as the schedule spells it.
    pub moment: String,
    /// What happens.
    pub act: TimedActionKind,
    /// The action's index in the schedule.
    place: usize,
}

/// What a schedule does at a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimedActionKind {
    /// A fault of a server or a link.
    Fault(Fault),
    /// A client's call.
    Call(String),
}

impl FollowedSchedule {
    /// Returns all actions that have a fixed time.
    pub(crate) fn timed_actions(&self) -> Vec<TimedAction> {
        let decisions = self.schedule.decisions().iter().enumerate();
        decisions.filter_map(|(place, decision)| to_timed_action(place, decision)).collect()
    }

    /// Returns the action's line in the schedule.
    pub(crate) fn line_of_action(&self, due: &TimedAction) -> String {
        self.schedule.decisions()[due.place].to_string()
    }

    /// Records that the action happens now.
    pub(crate) fn record_action_start(&self, due: &TimedAction) {
        let outcome = match due.act {
            TimedActionKind::Fault(_) => DecisionOutcome::Done(String::new()),
            TimedActionKind::Call(_) => DecisionOutcome::Waiting,
        };
        self.record_action_outcome(due, outcome);
    }

    /// Records what has become of the action.
    pub(crate) fn record_action_outcome(&self, due: &TimedAction, outcome: DecisionOutcome) {
        self.set_outcome(due.place, outcome);
    }

    /// Returns whether the schedule gives any server a new disk.
    pub(crate) fn needs_disks(&self) -> bool {
        self.schedule.decisions().iter().any(|decision| decision.verb == ScheduleAction::NewDisk)
    }

    /// Returns the number of servers for a test that does not fix it.
    pub(crate) fn server_count(&self) -> Option<usize> {
        self.schedule.server_count()
    }
}

/// Converts the decision at index `place` of a schedule to a timed action. Returns `None` if it is
/// not one.
fn to_timed_action(place: usize, decision: &Decision) -> Option<TimedAction> {
    let (subject, at) = decision.subject_and_time()?;
    let act = match decision.verb {
        ScheduleAction::Crash => TimedActionKind::Fault(Fault::Crash(Some(decision.time))),
        ScheduleAction::NewDisk => TimedActionKind::Fault(Fault::NewDisk(decision.time)),
        ScheduleAction::Cut => TimedActionKind::Fault(Fault::Cut(Some(decision.time))),
        ScheduleAction::Down => TimedActionKind::Fault(Fault::Crash(None)),
        ScheduleAction::Off => TimedActionKind::Fault(Fault::Cut(None)),
        ScheduleAction::Restart => TimedActionKind::Fault(Fault::Restart),
        ScheduleAction::Reconnect => TimedActionKind::Fault(Fault::Reconnect),
        ScheduleAction::Calls => TimedActionKind::Call(decision.text.clone()),
        ScheduleAction::Lost
        | ScheduleAction::Takes
        | ScheduleAction::Waits
        | ScheduleAction::Again
        | ScheduleAction::Fails
        | ScheduleAction::Happens
        | ScheduleAction::Slow => {
            return None;
        }
    };
    Some(TimedAction {
        at,
        subject: subject.to_owned(),
        moment: decision.about.clone(),
        act,
        place,
    })
}
