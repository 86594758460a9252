//! What a schedule does at moments of the run's clock: `0 at 1200 ms: crash`.

use std::time::Duration;

use protocol::schedule::{Decision, Verb};

use super::{Fault, played::Played};

/// Something that is to happen at its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Due {
    /// When, on the run's clock.
    pub at: Duration,
    /// What it is about: a server, a link (`0 to 2`), a client.
    pub subject: String,
    /// What happens.
    pub act: Act,
    /// Its place in the schedule.
    place: usize,
}

/// What happens then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// Something to a server, or to a link.
    Fault(Fault),
    /// A client asks for this.
    Call(String),
}

impl Played {
    /// All that is to happen at a certain time.
    pub(crate) fn timetable(&self) -> Vec<Due> {
        let decisions = self.schedule.decisions().iter().enumerate();
        decisions.filter_map(|(place, decision)| due(place, decision)).collect()
    }

    /// It happens now.
    pub(crate) fn begins(&self, due: &Due) {
        self.met.lock()[due.place] = true;
    }

    /// Whether a server gets a new disk.
    pub(crate) fn needs_disks(&self) -> bool {
        self.schedule.decisions().iter().any(|decision| decision.verb == Verb::NewDisk)
    }

    /// How many servers the test is to have, if that is open.
    pub(crate) fn servers(&self) -> Option<usize> {
        self.schedule.servers()
    }
}

fn due(place: usize, decision: &Decision) -> Option<Due> {
    let (subject, at) = decision.moment()?;
    let act = match decision.verb {
        Verb::Crash => Act::Fault(Fault::Crash(Some(decision.time))),
        Verb::NewDisk => Act::Fault(Fault::NewDisk(decision.time)),
        Verb::Cut => Act::Fault(Fault::Cut(Some(decision.time))),
        Verb::Down => Act::Fault(Fault::Crash(None)),
        Verb::Off => Act::Fault(Fault::Cut(None)),
        Verb::Restart => Act::Fault(Fault::Restart),
        Verb::Reconnect => Act::Fault(Fault::Reconnect),
        Verb::Calls => Act::Call(decision.text.clone()),
        Verb::Lost | Verb::Takes | Verb::Waits | Verb::Again | Verb::Fails | Verb::Happens | Verb::Slow => {
            return None;
        }
    };
    Some(Due { at, subject: subject.to_owned(), act, place })
}
