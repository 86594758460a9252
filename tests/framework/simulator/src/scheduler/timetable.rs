//! The actions that a schedule takes at given times on the run's clock, such as
//! `0 at 1200 ms: crash`.

use std::time::Duration;

use protocol::schedule::{Decision, Verb};

use super::{Fault, played::FollowedSchedule};

/// An action that is due at a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    /// The time on the run's clock.
    pub at: Duration,
    /// The subject: a server, a link (`0 to 2`) or a client.
    pub subject: String,
    /// What happens.
    pub act: Act,
    /// The action's index in the schedule.
    place: usize,
}

/// What a schedule does at a given time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// A fault of a server or a link.
    Fault(Fault),
    /// A client's call.
    Call(String),
}

impl FollowedSchedule {
    /// Returns all actions that have a fixed time.
    pub(crate) fn timetable(&self) -> Vec<Due> {
        let decisions = self.schedule.decisions().iter().enumerate();
        decisions.filter_map(|(place, decision)| to_timed_action(place, decision)).collect()
    }

    /// Records that the action happens now.
    pub(crate) fn record_action_start(&self, due: &Due) {
        self.met.lock()[due.place] = true;
    }

    /// Returns whether the schedule gives any server a new disk.
    pub(crate) fn needs_disks(&self) -> bool {
        self.schedule.decisions().iter().any(|decision| decision.verb == Verb::NewDisk)
    }

    /// Returns the number of servers for a test that does not fix it.
    pub(crate) fn server_count(&self) -> Option<usize> {
        self.schedule.servers()
    }
}

/// Converts the decision at index `place` of a schedule to a timed action. Returns `None` if it is
/// not one.
fn to_timed_action(place: usize, decision: &Decision) -> Option<Due> {
    let (subject, at) = decision.subject_and_time()?;
    let act = match decision.verb {
        Verb::Crash => Act::Fault(Fault::Crash(Some(decision.time))),
        Verb::NewDisk => Act::Fault(Fault::NewDisk(decision.time)),
        Verb::Cut => Act::Fault(Fault::Cut(Some(decision.time))),
        Verb::Down => Act::Fault(Fault::Crash(None)),
        Verb::Off => Act::Fault(Fault::Cut(None)),
        Verb::Restart => Act::Fault(Fault::Restart),
        Verb::Reconnect => Act::Fault(Fault::Reconnect),
        Verb::Calls => Act::Call(decision.text.clone()),
        Verb::Lost
        | Verb::Takes
        | Verb::Waits
        | Verb::Again
        | Verb::Fails
        | Verb::Happens
        | Verb::Slow => {
            return None;
        }
    };
    Some(Due { at, subject: subject.to_owned(), act, place })
}
