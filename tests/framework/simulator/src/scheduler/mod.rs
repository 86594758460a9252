//! Replaces a run's random decisions with a schedule, or with a search through all schedules.
//!
//! Random values are drawn as usual and overridden afterwards, so a run without overrides is
//! unchanged.

mod played;
mod repeated;
mod search;
#[cfg(test)]
mod tests;
mod timetable;

use std::{borrow::Cow, collections::HashMap, fs, io, path::PathBuf, sync::Arc, time::Duration};

use labrpc::{Chance, Draw};
use run_protocol::{
    Clock, Failure, FaultSelection, RunSpec,
    schedule::{Decision, Schedule, ScheduleAction},
};

use crate::{lock::Lock, slow_peers::group_of};

pub(crate) use self::played::FollowedSchedule;
use self::search::ScheduleSearch;
pub use self::timetable::{TimedAction, TimedActionKind};

/// A fault that a schedule applies to a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The server crashes, and restarts after this time if one is given.
    Crash(Option<Duration>),
    /// The server crashes, and restarts after this time with an empty disk.
    NewDisk(Duration),
    /// The server is cut off from all others for this time, or until it is reconnected.
    Cut(Option<Duration>),
    /// The server restarts from its storage.
    Restart,
    /// The server is reconnected.
    Reconnect,
}

/// The faults that a search may inject.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AllowedFaults {
    /// No faults.
    None,
    /// Messages may be lost, delayed or duplicated, and servers may be cut off.
    Network,
    /// All faults of `Network` are allowed, and servers may also crash between two saves. Use this
    /// for solutions that persist their state (2C).
    All,
}

/// Decides which faults happen in one run, by following a schedule, by searching, or by recording
/// random choices.
#[derive(Debug)]
pub(crate) struct Scheduler {
    /// How often each kind of message and each kind of fault has occurred.
    numbers: Lock<HashMap<String, u64>>,
    mode: SchedulerMode,
}

/// How a scheduler decides which faults happen.
#[derive(Debug)]
enum SchedulerMode {
    /// Decisions are random, and every fault is recorded.
    Noted {
        file: PathBuf,
        decisions: Lock<Vec<Decision>>,
    },
    Played(FollowedSchedule),
    Searched(Box<ScheduleSearch>),
}

/// Returns the longest message delay among these decisions.
fn longest_delay(decisions: &[Decision]) -> Duration {
    let late = decisions
        .iter()
        .filter(|decision| matches!(decision.verb, ScheduleAction::Waits | ScheduleAction::Again));
    late.map(|decision| decision.time).max().unwrap_or_default()
}

/// Returns whether a request, such as `get 1 from client 0 to 2`, comes from outside its group.
fn crosses_groups(request: &str) -> bool {
    let link = request.split_once(" from ").and_then(|(_, link)| link.split_once(" to "));
    link.is_some_and(|(from, to)| group_of(from) != group_of(to))
}

/// Parses the text of a schedule for a run to follow.
fn parse_schedule(text: &str) -> io::Result<FollowedSchedule> {
    let schedule = Schedule::parse(text).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(FollowedSchedule::new(schedule))
}

impl Scheduler {
    /// Returns the scheduler that the run requests, or else one for the test's own schedule.
    /// Returns `None` if decisions are random.
    ///
    /// # Errors
    /// Fails if the schedule cannot be read, or if the system lacks a resource that a search needs.
    pub(crate) fn for_run(spec: &RunSpec, own: Option<&str>) -> io::Result<Option<Arc<Scheduler>>> {
        let mode = match &spec.play {
            // On the real clock, the same decisions do not reproduce the same run.
            _ if spec.clock == Clock::Real => return Ok(None),
            FaultSelection::Chance => match own {
                Some(text) => SchedulerMode::Played(parse_schedule(text)?),
                None => return Ok(None),
            },
            FaultSelection::Noted(file) => match own {
                // The test's own schedule already lists everything that would be recorded.
                Some(text) => {
                    fs::write(file, text)?;
                    SchedulerMode::Played(parse_schedule(text)?)
                }
                None => SchedulerMode::Noted { file: file.clone(), decisions: Lock::default() },
            },
            FaultSelection::Schedule(file) => {
                SchedulerMode::Played(FollowedSchedule::new(Schedule::read_from_file(file)?))
            }
            FaultSelection::Search(order) => {
                SchedulerMode::Searched(Box::new(ScheduleSearch::new(order.clone())?))
            }
        };
        Ok(Some(Arc::new(Scheduler { numbers: Lock::default(), mode })))
    }

    /// Counts an occurrence of `what`, and returns its number, starting at 1.
    fn count_occurrence(&self, what: String) -> u64 {
        let mut numbers = self.numbers.lock();
        let number = numbers.entry(what).or_default();
        *number += 1;
        *number
    }

    /// Returns a placeholder to use as the name of every message once a search has injected all its
    /// faults, and `None` otherwise. A search spends most of its time in that phase, and formatting
    /// real names would take a tenth of that time.
    fn placeholder_name(&self) -> Option<Arc<str>> {
        match &self.mode {
            SchedulerMode::Searched(search) if search.can_skip_message_names() => {
                Some(search.nameless.clone())
            }
            _ => None,
        }
    }

    /// Returns whether a fault may still be injected into a server.
    pub(crate) fn has_faults_left(&self) -> bool {
        self.chooses_all_faults() && self.placeholder_name().is_none()
    }

    /// Returns whether this scheduler chooses all of the run's faults, rather than recording random
    /// ones.
    pub(crate) fn chooses_all_faults(&self) -> bool {
        !matches!(self.mode, SchedulerMode::Noted { .. })
    }

    /// Returns the fault that hits a server at this point, if any.
    pub(crate) fn fault_at(&self, moment: &str) -> Option<Fault> {
        if let SchedulerMode::Searched(search) = &self.mode {
            search.record_server_change();
            search.fork_for_each_fault(moment, search::SERVER_FAULTS);
        }
        let listed = |verb| match &self.mode {
            SchedulerMode::Noted { .. } => None,
            SchedulerMode::Played(played) => played.use_decision(moment, verb),
            SchedulerMode::Searched(search) => search.listed_duration(moment, verb),
        };
        let crash = listed(ScheduleAction::Crash).map(|time| Fault::Crash(Some(time)));
        let crash = crash.or_else(|| listed(ScheduleAction::NewDisk).map(Fault::NewDisk));
        crash.or_else(|| listed(ScheduleAction::Cut).map(|time| Fault::Cut(Some(time))))
    }

    /// Records that servers save to disks, which can be replaced.
    pub(crate) fn enable_disk_faults(&self) {
        if let SchedulerMode::Searched(search) = &self.mode {
            search.enable_disk_faults();
        }
    }

    /// Returns whether the schedule needs replaceable disks.
    pub(crate) fn needs_disks(&self) -> bool {
        self.followed_schedule().is_some_and(FollowedSchedule::needs_disks)
    }

    /// Returns the schedule that the run follows, if any.
    pub(crate) fn followed_schedule(&self) -> Option<&FollowedSchedule> {
        match &self.mode {
            SchedulerMode::Played(played) => Some(played),
            SchedulerMode::Searched(search) => Some(&search.base_schedule),
            SchedulerMode::Noted { .. } => None,
        }
    }

    /// Returns the time at which a search begins, or `None` if the test determines it.
    pub(crate) fn search_start_time(&self) -> Option<Duration> {
        match &self.mode {
            SchedulerMode::Searched(search) => search.start_time(),
            SchedulerMode::Noted { .. } | SchedulerMode::Played(_) => None,
        }
    }

    /// Records that one of the schedule's timed actions happens now.
    pub(crate) fn record_action_start(&self, due: &TimedAction) {
        if let SchedulerMode::Searched(search) = &self.mode {
            search.record_server_change();
        }
        if let Some(played) = self.followed_schedule() {
            played.record_action_start(due);
        }
    }

    /// Returns whether the test may inject this fault into the server now.
    pub(crate) fn may_inject(&self, kind: &str, server: &str) -> bool {
        let number = self.count_occurrence(format!("{kind} of {server}"));
        let about = format!("{kind} {number} of {server}");
        match &self.mode {
            SchedulerMode::Noted { decisions, .. } => {
                decisions.lock().push(Decision::new(
                    about,
                    ScheduleAction::Happens,
                    Duration::ZERO,
                ));
                true
            }
            SchedulerMode::Played(played) => played.may_inject(&about),
            SchedulerMode::Searched(search) => search.base_schedule.may_inject(&about),
        }
    }

    /// Allows these faults from now on. Returns how long it takes for all delayed messages to
    /// arrive.
    pub(crate) fn allow_faults(&self, allowed: AllowedFaults) -> Duration {
        if let SchedulerMode::Searched(search) = &self.mode {
            search.allow_faults(allowed);
        }
        self.longest_delay()
    }

    /// Returns the longest delay that the schedule has, or that the search has injected so far.
    pub(crate) fn longest_delay(&self) -> Duration {
        match &self.mode {
            SchedulerMode::Noted { .. } => Duration::ZERO,
            SchedulerMode::Played(played) => played.longest_delay(),
            SchedulerMode::Searched(search) => search.longest_delay(),
        }
    }

    /// From now on, a search injects faults only into runs that have already had a fault.
    pub(crate) fn inject_only_into_faulty_runs(&self) {
        if let SchedulerMode::Searched(search) = &self.mode {
            search.inject_only_into_faulty_runs();
        }
    }

    /// Ends the run with this outcome. In a search, this returns only in the process that began the
    /// search, with the outcome of the whole search.
    pub(crate) fn finish_run(&self, failure: Option<Failure>) -> Option<Failure> {
        match &self.mode {
            SchedulerMode::Searched(search) => return search.finish_run(failure),
            SchedulerMode::Noted { file, decisions } => {
                let noted = Schedule::new(std::mem::take(&mut *decisions.lock()));
                if let Err(error) = fs::write(file, noted.to_string()) {
                    eprintln!(
                        "note: the schedule of this run's random faults cannot be saved to {}: {error}",
                        file.display()
                    );
                }
            }
            SchedulerMode::Played(played) => played.finish_run(),
        }
        failure
    }

    /// Returns the schedule that the run follows, one decision per line.
    pub(crate) fn schedule_lines(&self) -> Vec<String> {
        match &self.mode {
            SchedulerMode::Played(played) => played.lines(),
            SchedulerMode::Noted { .. } | SchedulerMode::Searched(_) => Vec::new(),
        }
    }
}

impl labrpc::Chooser for Scheduler {
    /// Returns the request's name in a schedule, such as `request_vote 2 from 1 to 2`, and counts
    /// the request.
    fn name(&self, from: &str, to: &str, method: &str, bytes: &[u8]) -> Arc<str> {
        if let Some(nameless) = self.placeholder_name() {
            return nameless;
        }
        let method = method.rsplit('.').next().unwrap_or(method);
        let number = self.count_occurrence(format!("{method} from {from} to {to}"));
        let name: Arc<str> = format!("{method} {number} from {from} to {to}").into();
        if let SchedulerMode::Searched(search) = &self.mode {
            search.record_request(&name, (from, to, method), bytes);
        }
        name
    }

    /// Decides whether `chance`, such as a loss or a delay, happens to a request or its reply.
    /// Returns its duration if it happens.
    fn decide(
        &self,
        request: &Arc<str>,
        is_reply: bool,
        chance: Chance,
        draw: Draw,
    ) -> Option<Duration> {
        if request.is_empty() {
            return draw.calm;
        }
        let about: Cow<'_, str> =
            if is_reply { format!("reply to {request}").into() } else { (&**request).into() };
        let verb = match chance {
            Chance::Lost => ScheduleAction::Lost,
            Chance::Takes => ScheduleAction::Takes,
            Chance::Waits => ScheduleAction::Waits,
            Chance::Again => ScheduleAction::Again,
            Chance::Fails => ScheduleAction::Fails,
        };
        match &self.mode {
            SchedulerMode::Noted { decisions, .. } => {
                if let Some(time) = draw.drawn.filter(|_| draw.drawn != draw.calm) {
                    decisions.lock().push(Decision::new(about, verb, time));
                }
                draw.drawn
            }
            SchedulerMode::Played(played) => match played.use_decision(&about, verb) {
                None if verb == ScheduleAction::Takes => {
                    played.slow_server_delay(request).or(draw.calm)
                }
                listed => listed.or(draw.calm),
            },
            SchedulerMode::Searched(search) => {
                // Branch only when asked whether the message is lost, because that is the first
                // decision about every message that has a reachable recipient.
                if verb == ScheduleAction::Lost && search.may_find_new_state(request) {
                    let faults = match is_reply {
                        true => search::REPLY_FAULTS,
                        false if about.contains(" from client ") => search::CLIENT_REQUEST_FAULTS,
                        false => search::REQUEST_FAULTS,
                    };
                    let timeout = crosses_groups(request).then_some(search::TIMEOUT_FAULT);
                    search.fork_for_each_fault(&about, &[faults, timeout.as_slice()].concat());
                }
                match search.listed_duration(&about, verb) {
                    None if verb == ScheduleAction::Takes => {
                        search.base_schedule.slow_server_delay(request).or(draw.calm)
                    }
                    listed => listed.or(draw.calm),
                }
            }
        }
    }
}
