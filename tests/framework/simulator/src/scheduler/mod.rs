//! What decides in a run in place of chance: a schedule, or a search through all schedules.
//!
//! Chance draws as ever, and is overruled after that: so a run in which nobody decides is what it always was.

mod played;
mod repeated;
mod search;
#[cfg(test)]
mod tests;
mod timetable;

use std::{borrow::Cow, collections::HashMap, fs, io, path::PathBuf, sync::Arc, time::Duration};

use labrpc::{Chance, Draw};
use protocol::{
    Clock, Failure, Play, RunSpec,
    schedule::{Decision, Schedule, Verb},
};

use crate::lock::Lock;

pub use self::timetable::{Act, Due};
use self::{played::Played, search::Search};

/// What happens to a server, by a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// It crashes, and starts again after this time, if there is one.
    Crash(Option<Duration>),
    /// It crashes, and starts again after this time on a disk that is empty.
    NewDisk(Duration),
    /// It is cut off from all others for this time, or until further notice.
    Cut(Option<Duration>),
    /// It starts again from its storage.
    Restart,
    /// It is not cut off any more.
    Reconnect,
}

/// The faults that a search may inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AllowedFaults {
    /// None: the run is fault-free.
    None,
    /// Messages are lost, late and doubled; servers are cut off.
    Network,
    /// Besides, servers crash between two saves: for solutions that save (2C).
    All,
}

/// Decides for one run.
#[derive(Debug)]
pub(crate) struct Scheduler {
    /// How often each kind of message, and each kind of fault, has come.
    numbers: Lock<HashMap<String, u64>>,
    way: Way,
}

#[derive(Debug)]
enum Way {
    /// Chance decides; every fault is written down.
    Noted {
        file: PathBuf,
        decisions: Lock<Vec<Decision>>,
    },
    Played(Played),
    Searched(Box<Search>),
}

/// The longest time by which any of these messages is late.
fn latest(decisions: &[Decision]) -> Duration {
    let late = decisions.iter().filter(|decision| matches!(decision.verb, Verb::Waits | Verb::Again));
    late.map(|decision| decision.time).max().unwrap_or_default()
}

fn played(text: &str) -> io::Result<Played> {
    let schedule = Schedule::read(text).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(Played::new(schedule))
}

impl Scheduler {
    /// The one that this run asks for, or else the one that plays the test's own schedule; none if chance decides.
    ///
    /// # Errors
    /// If its schedule cannot be read, or the system does not give what a search needs.
    pub(crate) fn for_run(spec: &RunSpec, own: Option<&str>) -> io::Result<Option<Arc<Scheduler>>> {
        let way = match &spec.play {
            // On the real clock the same decisions are not the same run.
            _ if spec.clock == Clock::Real => return Ok(None),
            Play::Chance => match own {
                Some(text) => Way::Played(played(text)?),
                None => return Ok(None),
            },
            Play::Noted(file) => match own {
                // It says already all that there is to note.
                Some(text) => {
                    fs::write(file, text)?;
                    Way::Played(played(text)?)
                }
                None => Way::Noted { file: file.clone(), decisions: Lock::default() },
            },
            Play::Schedule(file) => Way::Played(Played::new(Schedule::open(file)?)),
            Play::Search(order) => Way::Searched(Box::new(Search::new(order.clone())?)),
        };
        Ok(Some(Arc::new(Scheduler { numbers: Lock::default(), way })))
    }

    /// How often this has come, this time included.
    fn number(&self, what: String) -> u64 {
        let mut numbers = self.numbers.lock();
        let number = numbers.entry(what).or_default();
        *number += 1;
        *number
    }

    /// What every message is called in a search that has done all it wants to do: most of its time goes by there, and names take a tenth of it.
    fn nameless(&self) -> Option<Arc<str>> {
        match &self.way {
            Way::Searched(search) if search.is_spent() => Some(search.nameless.clone()),
            _ => None,
        }
    }

    /// Whether a server may still have a fault.
    pub(crate) fn has_faults_left(&self) -> bool {
        self.steers() && self.nameless().is_none()
    }

    /// Whether the run is fault-free but for what is decided.
    pub(crate) fn steers(&self) -> bool {
        !matches!(self.way, Way::Noted { .. })
    }

    /// What happens to a server at this moment.
    pub(crate) fn fault_at(&self, moment: &str) -> Option<Fault> {
        if let Way::Searched(search) = &self.way {
            search.changed();
            search.branch(moment, search::SERVER);
        }
        let listed = |verb| match &self.way {
            Way::Noted { .. } => None,
            Way::Played(played) => played.listed(moment, verb),
            Way::Searched(search) => search.listed(moment, verb),
        };
        let crash = listed(Verb::Crash).map(|time| Fault::Crash(Some(time)));
        let crash = crash.or_else(|| listed(Verb::NewDisk).map(Fault::NewDisk));
        crash.or_else(|| listed(Verb::Cut).map(|time| Fault::Cut(Some(time))))
    }

    /// Servers save to disks, which can be replaced.
    pub(crate) fn have_disks(&self) {
        if let Way::Searched(search) = &self.way {
            search.have_disks();
        }
    }

    /// Whether a schedule needs such disks.
    pub(crate) fn needs_disks(&self) -> bool {
        self.played().is_some_and(Played::needs_disks)
    }

    /// The schedule that is played, if one is.
    pub(crate) fn played(&self) -> Option<&Played> {
        match &self.way {
            Way::Played(played) => Some(played),
            Way::Searched(search) => Some(&search.ground),
            Way::Noted { .. } => None,
        }
    }

    /// The moment of the clock at which a search begins, if it does not begin where the test says so.
    pub(crate) fn searches_from(&self) -> Option<Duration> {
        match &self.way {
            Way::Searched(search) => search.start(),
            Way::Noted { .. } | Way::Played(_) => None,
        }
    }

    /// Something of the timetable happens now.
    pub(crate) fn begins(&self, due: &Due) {
        if let Way::Searched(search) = &self.way {
            search.changed();
        }
        if let Some(played) = self.played() {
            played.begins(due);
        }
    }

    /// Whether the test may do this to a server now.
    pub(crate) fn may_inject(&self, kind: &str, server: &str) -> bool {
        let number = self.number(format!("{kind} of {server}"));
        let about = format!("{kind} {number} of {server}");
        match &self.way {
            Way::Noted { decisions, .. } => {
                decisions.lock().push(Decision::new(about, Verb::Happens, Duration::ZERO));
                true
            }
            Way::Played(played) => played.may_inject(&about),
            Way::Searched(search) => search.ground.may_inject(&about),
        }
    }

    /// From now on these faults are possible. Returns how long it takes until all has arrived that is late.
    pub(crate) fn open(&self, allowed: AllowedFaults) -> Duration {
        match &self.way {
            Way::Noted { .. } => Duration::ZERO,
            Way::Played(played) => played.latest(),
            Way::Searched(search) => {
                search.open(allowed);
                search.latest()
            }
        }
    }

    /// From now on there is no first fault.
    pub(crate) fn nothing_new(&self) {
        if let Way::Searched(search) = &self.way {
            search.nothing_new();
        }
    }

    /// The run is over, and has failed or not. Of a search, only the process comes back that has begun it, with what there is to say of all.
    pub(crate) fn ended(&self, failure: Option<Failure>) -> Option<Failure> {
        match &self.way {
            Way::Searched(search) => return search.ended(failure),
            Way::Noted { file, decisions } => {
                let noted = Schedule::new(std::mem::take(&mut *decisions.lock()));
                if let Err(error) = fs::write(file, noted.to_string()) {
                    eprintln!(
                        "note: the decisions of this run cannot be kept in {}: {error}",
                        file.display()
                    );
                }
            }
            Way::Played(played) => played.ended(),
        }
        failure
    }

    /// The schedule that is played, a decision per line.
    pub(crate) fn schedule(&self) -> Vec<String> {
        match &self.way {
            Way::Played(played) => played.lines(),
            Way::Noted { .. } | Way::Searched(_) => Vec::new(),
        }
    }
}

impl labrpc::Chooser for Scheduler {
    fn name(&self, from: &str, to: &str, method: &str, bytes: &[u8]) -> Arc<str> {
        if let Some(nameless) = self.nameless() {
            return nameless;
        }
        let method = method.rsplit('.').next().unwrap_or(method);
        let number = self.number(format!("{method} from {from} to {to}"));
        let name: Arc<str> = format!("{method} {number} from {from} to {to}").into();
        if let Way::Searched(search) = &self.way {
            search.sent(&name, (from, to, method), bytes);
        }
        name
    }

    fn decide(&self, request: &Arc<str>, is_reply: bool, chance: Chance, draw: Draw) -> Option<Duration> {
        if request.is_empty() {
            return draw.calm;
        }
        let about: Cow<'_, str> =
            if is_reply { format!("reply to {request}").into() } else { (&**request).into() };
        let verb = match chance {
            Chance::Lost => Verb::Lost,
            Chance::Takes => Verb::Takes,
            Chance::Waits => Verb::Waits,
            Chance::Again => Verb::Again,
            Chance::Fails => Verb::Fails,
        };
        match &self.way {
            Way::Noted { decisions, .. } => {
                if let Some(time) = draw.drawn.filter(|_| draw.drawn != draw.calm) {
                    decisions.lock().push(Decision::new(about, verb, time));
                }
                draw.drawn
            }
            Way::Played(played) => match played.listed(&about, verb) {
                None if verb == Verb::Takes => played.slow(request).or(draw.calm),
                listed => listed.or(draw.calm),
            },
            Way::Searched(search) => {
                // The first question about a message that arrives at all.
                if verb == Verb::Lost && search.is_news(request) {
                    let faults = match is_reply {
                        true => search::REPLY,
                        false if about.contains(" from client ") => search::CLIENTS,
                        false => search::REQUEST,
                    };
                    search.branch(&about, faults);
                }
                match search.listed(&about, verb) {
                    None if verb == Verb::Takes => search.ground.slow(request).or(draw.calm),
                    listed => listed.or(draw.calm),
                }
            }
        }
    }
}
