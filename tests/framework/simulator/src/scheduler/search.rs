//! Tries every schedule with a given number of faults.
//!
//! The run proceeds without faults. Wherever a fault is possible, the process forks. The fault
//! happens in the child, which continues with one fault fewer to inject. When the child has
//! finished, the parent continues without the fault. A prefix that several schedules share is
//! therefore run only once. A child with no faults left runs to the end and is judged like any
//! other run.
//!
//! # What is not tried, and why nothing is lost by that
//!
//! * Losing a message that has no reachable recipient, because its sender sees the same result
//!   either way. The scheduler is never asked about such a message.
//! * Other orders of the same faults. Faults are chosen only in the order in which they happen,
//!   because the order of choosing makes no difference.
//! * Crashes at other than two points per save: immediately, before any server has heard of the
//!   save, and two milliseconds later, when all have heard of it but no reply has come back. In
//!   between, the messages are in flight, and a crash does not stop them.
//! * Faults after a test's last check, which would go unnoticed. The test calls
//!   [`allow_faults`](ScheduleSearch::allow_faults) to end faults before then.
//!
//! # What is not tried, and what that may cost
//!
//! Two more cases are skipped, although this is not provably safe for all code. `--unreduced` tries
//! them as well.
//!
//! * A message that repeats the previous one while nothing has happened to the servers, which is
//!   usually a heartbeat (`repeated.rs`).
//! * A first fault in a phase of a test that repeats an earlier phase. See
//!   [`inject_only_into_faulty_runs`](ScheduleSearch::inject_only_into_faulty_runs).

use std::{
    fs::{self, OpenOptions},
    hash::{DefaultHasher, Hash, Hasher},
    io::{self, Write},
    sync::Arc,
    time::{Duration, Instant},
};

use run_protocol::{
    Failure, FailureKind, JsonLine, SearchParameters, SearchReport,
    schedule::{Decision, Schedule, ScheduleAction},
};

use super::{AllowedFaults, played::FollowedSchedule, repeated::RepeatDetector};
use crate::clock::with_real_time;
use crate::{
    lock::Lock,
    record,
    system::{
        board::SharedSearchState,
        fork::{self, ForkSide},
    },
};

/// Possible faults, each with its time in milliseconds.
type FaultChoices = &'static [(ScheduleAction, u64)];

/// A delay long enough for the servers to move on and finish the next election.
const LONG_DELAY_MS: u64 = 800;
/// A delay long enough for other requests to be answered, but too short for a waiting caller to
/// time out.
const SHORT_DELAY_MS: u64 = 300;
/// A delay that outlasts the usual timeouts of clerks, controllers and shard transfers.
const TIMEOUT_DELAY_MS: u64 = 7000;
/// An outage long enough for the other servers to elect a leader and make progress.
const LONG_OUTAGE_MS: u64 = 1000;

/// The faults that a search tries on a request.
pub(super) const REQUEST_FAULTS: FaultChoices = &[
    (ScheduleAction::Lost, 0),
    (ScheduleAction::Waits, LONG_DELAY_MS),
    (ScheduleAction::Again, LONG_DELAY_MS),
];
/// The faults that a search tries on a client's request. A duplicate may also arrive while the
/// client is waiting for the reply to its next request.
pub(super) const CLIENT_REQUEST_FAULTS: FaultChoices = &[
    (ScheduleAction::Lost, 0),
    (ScheduleAction::Waits, LONG_DELAY_MS),
    (ScheduleAction::Again, SHORT_DELAY_MS),
    (ScheduleAction::Again, LONG_DELAY_MS),
];
/// The faults that a search tries on a reply.
pub(super) const REPLY_FAULTS: FaultChoices =
    &[(ScheduleAction::Lost, 0), (ScheduleAction::Waits, LONG_DELAY_MS)];
/// The further fault that a search tries on a message that enters or leaves a group. Within a group,
/// [`LONG_DELAY_MS`] already outlasts the timers.
pub(super) const TIMEOUT_FAULT: (ScheduleAction, u64) = (ScheduleAction::Waits, TIMEOUT_DELAY_MS);
/// The faults that a search tries on a server. After the short crash, the server still receives the
/// others' messages from the same term. During the long crash, they move on without it.
pub(super) const SERVER_FAULTS: FaultChoices = &[
    (ScheduleAction::Crash, 20),
    (ScheduleAction::Crash, LONG_OUTAGE_MS),
    (ScheduleAction::NewDisk, 20),
    (ScheduleAction::NewDisk, LONG_OUTAGE_MS),
    (ScheduleAction::Cut, LONG_OUTAGE_MS),
];

/// A search through all schedules with a given number of faults.
#[derive(Debug)]
pub(super) struct ScheduleSearch {
    order: SearchParameters,
    /// The base schedule that every run follows, before and after the search begins.
    pub(super) base_schedule: FollowedSchedule,
    until: Instant,
    board: SharedSearchState,
    here: Lock<ProcessState>,
    pub(super) nameless: Arc<str>,
}

/// The state of the search that is specific to this process.
#[derive(Debug)]
struct ProcessState {
    /// The faults so far.
    faults: Vec<Decision>,
    /// The number of faults still to inject.
    left: usize,
    allowed: AllowedFaults,
    /// Whether servers save to disks. At most one disk is replaced, because a group of three with
    /// two empty disks could not continue.
    have_disks: bool,
    /// Whether a run that has had no fault yet may get one now. See
    /// [`ScheduleSearch::inject_only_into_faulty_runs`].
    is_new: bool,
    /// The number of candidates for a run's first fault so far. The count divides these candidates
    /// among the processes that search in parallel.
    first: u64,
    repeated: RepeatDetector,
}

impl ScheduleSearch {
    pub(super) fn new(order: SearchParameters) -> io::Result<Self> {
        let schedule = match &order.start {
            Some(start) => Schedule::read_from_file(&start.schedule)?,
            None => Schedule::default(),
        };
        let until = with_real_time(Instant::now) + Duration::from_secs_f64(order.seconds);
        let here = ProcessState {
            faults: Vec::new(),
            left: order.faults,
            allowed: AllowedFaults::None,
            have_disks: false,
            is_new: true,
            first: 0,
            repeated: RepeatDetector::default(),
        };
        let (base_schedule, board) = (FollowedSchedule::new(schedule), SharedSearchState::new()?);
        Ok(ScheduleSearch {
            order,
            base_schedule,
            until,
            board,
            here: Lock::new(here),
            nameless: "".into(),
        })
    }

    /// Returns the time from which faults are possible, or `None` if the test determines it.
    pub(super) fn start_time(&self) -> Option<Duration> {
        self.order.start.as_ref().map(|start| Duration::from_millis(start.at_ms))
    }

    /// Returns whether the search's start time is still in the future.
    fn is_before_start_time(&self) -> bool {
        self.start_time().is_some_and(|start| self.base_schedule.now() < start)
    }

    /// Allows these faults from now on.
    pub(super) fn allow_faults(&self, allowed: AllowedFaults) {
        let mut here = self.here.lock();
        here.allowed = allowed;
        here.is_new = true;
        here.repeated.record_server_change();
    }

    /// Records that servers save to disks, so that the search may replace a disk.
    pub(super) fn enable_disk_faults(&self) {
        self.here.lock().have_disks = true;
    }

    /// Returns whether messages no longer need names, because this process has injected all its
    /// faults and the base schedule refers to no message.
    pub(super) fn can_skip_message_names(&self) -> bool {
        !self.base_schedule.needs_message_names() && self.here.lock().left == 0
    }

    /// Records that a request with these bytes was sent.
    pub(super) fn record_request(&self, request: &Arc<str>, way: (&str, &str, &str), bytes: &[u8]) {
        // No fault was tried on messages before the search began, so they do not count as repeated.
        if !self.order.unreduced && !self.is_before_start_time() {
            self.here.lock().repeated.record_request(request, way, bytes);
        }
    }

    /// Returns whether this request or its reply may reach the servers in a new state. Returns
    /// `false` if it only repeats an earlier request while no server has changed.
    pub(super) fn may_find_new_state(&self, request: &str) -> bool {
        !self.here.lock().repeated.is_repetition(request)
    }

    /// From now on, injects faults only into runs that have already had a fault. The rest of the
    /// test repeats earlier steps so that those faults can show their effects. A first fault here
    /// would be equivalent to one that was tried earlier, except that the logs have a few more
    /// entries.
    pub(super) fn inject_only_into_faulty_runs(&self) {
        self.here.lock().is_new = self.order.unreduced;
    }

    /// Records an event other than a message.
    pub(super) fn record_server_change(&self) {
        self.here.lock().repeated.record_server_change();
    }

    /// Returns the longest message delay in this run.
    pub(super) fn longest_delay(&self) -> Duration {
        self.base_schedule.longest_delay().max(super::longest_delay(&self.here.lock().faults))
    }

    /// Returns the duration of the fault with this subject and verb, if this process has injected
    /// it or the base schedule lists it.
    pub(super) fn listed_duration(&self, about: &str, verb: ScheduleAction) -> Option<Duration> {
        let mut here = self.here.lock();
        let fault = here.faults.iter().find(|fault| fault.verb == verb && fault.about == about);
        let time = fault.map(|fault| fault.time);
        time.or_else(|| {
            self.base_schedule
                .use_decision(about, verb)
                .inspect(|_| here.repeated.record_server_change())
        })
    }

    /// Forks the run at a point where one of these faults is possible. Returns once for each fault,
    /// each time in a new process, and finally once in this process without a fault.
    pub(super) fn fork_for_each_fault(&self, about: &str, faults: &[(ScheduleAction, u64)]) {
        let mut here = self.here.lock();
        let is_spent = here.left == 0 || !here.is_new && here.faults.is_empty();
        if here.allowed == AllowedFaults::None || is_spent || self.is_before_start_time() {
            return;
        }
        let may_crash = here.allowed == AllowedFaults::All;
        let has_spare = may_crash
            && here.have_disks
            && here.faults.iter().all(|fault| fault.verb != ScheduleAction::NewDisk);
        let is_possible = |verb| match verb {
            ScheduleAction::Crash => may_crash,
            ScheduleAction::NewDisk => has_spare,
            _ => true,
        };
        // Skip faults that the base schedule already lists.
        let is_open =
            |verb| is_possible(verb) && self.base_schedule.use_decision(about, verb).is_none();
        for &(verb, ms) in faults.iter().filter(|(verb, _)| is_open(*verb)) {
            let fault = Decision::new(about, verb, Duration::from_millis(ms));
            if !self.should_try(&mut here, &fault) {
                continue;
            }
            if self.is_over() {
                return self.exit_if_forked(&here);
            }
            match fork::fork() {
                Ok(ForkSide::Child) => {
                    here.faults.push(fault);
                    here.repeated.record_server_change();
                    here.left -= 1;
                    if here.left == 0 {
                        fork::start_wall_time_limit();
                    }
                    return;
                }
                Ok(ForkSide::Parent(child)) => self.wait_for_child(child, &here, fault),
                Err(error) => {
                    eprintln!("error: the search cannot continue: {error}");
                    self.board.end_search();
                }
            }
        }
    }

    /// Returns whether this process is responsible for trying this fault.
    fn should_try(&self, here: &mut ProcessState, fault: &Decision) -> bool {
        let is_first = here.faults.is_empty();
        here.first += u64::from(is_first);
        if is_first && here.first % self.order.shares != self.order.share {
            return false;
        }
        if self.order.part >= 1.0 || here.left > 1 {
            return true;
        }
        let mut hasher = DefaultHasher::new();
        (&here.faults, fault).hash(&mut hasher);
        (hasher.finish() as f64) < self.order.part * u64::MAX as f64
    }

    fn is_over(&self) -> bool {
        self.board.is_over() || with_real_time(Instant::now) > self.until
    }

    /// Exits a child process because the search is over. The process that began the search runs to
    /// the end, so that it can send the record.
    fn exit_if_forked(&self, here: &ProcessState) {
        if !here.faults.is_empty() {
            fork::exit();
        }
    }

    /// Waits for the child process that tries `fault`, and reports a failure if a signal killed it.
    fn wait_for_child(&self, child: libc::pid_t, here: &ProcessState, fault: Decision) {
        match fork::wait(child) {
            Ok(None) => {}
            Ok(Some(signal)) => {
                let mut faults = here.faults.clone();
                faults.push(fault);
                self.end_with_failure(faults, failure_from_signal(signal));
            }
            Err(error) => {
                eprintln!("error: the search cannot continue: {error}");
                self.board.end_search();
            }
        }
    }

    /// Ends the search because these faults cause a failure. Only the first process to end the
    /// search writes its schedule to the report file.
    fn end_with_failure(&self, faults: Vec<Decision>, failure: Failure) {
        self.board.record_failure();
        if self.board.end_search() {
            self.write_report(&SearchReport::Found {
                schedule: Schedule::new(faults).to_string(),
                failure,
            });
        }
    }

    fn write_report(&self, what: &SearchReport) {
        let file = OpenOptions::new().append(true).create(true).open(&self.order.report);
        if let Err(error) = file.and_then(|mut file| file.write_all(&what.to_line())) {
            eprintln!("error: {} cannot be written: {error}", self.order.report.display());
        }
    }

    /// Ends the run. Returns only in the process that began the search, with the failure of the
    /// whole search, if any.
    pub(super) fn finish_run(&self, failure: Option<Failure>) -> Option<Failure> {
        let here = self.here.lock();
        if here.left == 0 {
            self.board.count_tried_schedule();
            if let Some(failure) =
                failure.filter(|failure| !failure.kind.is_framework_or_machine_fault())
            {
                self.end_with_failure(here.faults.clone(), failure);
            }
        }
        if !here.faults.is_empty() {
            fork::exit();
        }
        let is_whole = !self.is_over();
        self.write_report(&SearchReport::Ended {
            tried: self.board.tried_schedule_count(),
            is_whole,
        });
        if self.board.has_failed() {
            return Some(self.read_reported_failure());
        }
        let is_short = self.order.to_the_end && !is_whole;
        is_short.then(|| {
            let seconds = self.order.seconds;
            record::failure_without_location(
                FailureKind::Machine,
                format!("the search reached its time limit of {seconds} s before it had tried all schedules"),
            )
        })
    }

    /// Reads the failure of the failing schedule from the report file.
    fn read_reported_failure(&self) -> Failure {
        let text = fs::read_to_string(&self.order.report).unwrap_or_default();
        let found = text.lines().find_map(|line| match SearchReport::from_line(line.as_bytes()) {
            Ok(SearchReport::Found { schedule, failure }) => Some((schedule, failure)),
            _ => None,
        });
        match found {
            Some((schedule, failure)) => {
                let message =
                    format!("{}\nthe failing run had exactly these faults:\n{schedule}", failure.message);
                Failure { message: message.trim_end().to_owned(), ..failure }
            }
            // The code under test may have removed the file.
            None => record::failure_without_location(
                FailureKind::Check,
                "the search found a schedule that causes a failure, but the file with that schedule is missing".to_owned(),
            ),
        }
    }
}

/// Returns the failure of a run that was killed by a signal.
fn failure_from_signal(signal: i32) -> Failure {
    let (kind, message) = match signal {
        libc::SIGVTALRM => (
            FailureKind::Hang,
            "virtual time has stopped: a loop that never waits is the cause".to_owned(),
        ),
        libc::SIGALRM => (
            FailureKind::Hang,
            "virtual time has stopped: a blocking call that never returns is the cause".to_owned(),
        ),
        libc::SIGABRT => (FailureKind::Died, Failure::ABORT_TEXT.to_owned()),
        signal => (
            FailureKind::Died,
            format!("the process that tried this schedule was killed by signal {signal}"),
        ),
    };
    record::failure_without_location(kind, message)
}
