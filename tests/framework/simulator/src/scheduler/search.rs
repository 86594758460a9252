//! Every schedule with so many faults.
//!
//! The run goes on fault-free. Wherever a fault is possible, the process splits: in the child the fault happens, and the child goes on from there with one
//! fault fewer to come; when it is through, the parent goes on as if nothing had been. So what schedules have in common at their beginning is run once.
//! A child with no fault left runs to its end, and is judged like any run.
//!
//! # What is not tried, and why nothing is lost by that
//!
//! * A message that leads to nobody cannot get lost: its sender learns the same either way. (It is never asked about.)
//! * Faults that concern different moments are tried in the order of these moments only: which was decided first means nothing.
//! * A crash is tried at two moments of each save: at once, when nobody has heard of it, and two milliseconds later, when everybody has, and no answer has
//!   come back. In between, messages are on their way, and a crash stops none.
//! * A fault that comes after the last question of a test would not be seen: [`open`](Search::open) ends them before.
//!
//! # What is not tried, and what that may cost
//!
//! Two more things are left out that no proof covers for any code there may be; with `--unreduced` they are tried as well.
//!
//! * A message that says what the last one said, to servers to which nothing has happened since: mostly heartbeats (`repeated.rs`).
//! * A first fault in a part of a test that repeats an earlier part: see [`nothing_new`](Search::nothing_new).

use std::{
    fs::{self, OpenOptions},
    hash::{DefaultHasher, Hash, Hasher},
    io::{self, Write},
    sync::Arc,
    time::{Duration, Instant},
};

use protocol::{
    Failure, FailureKind, Line, SearchOrder, Searched,
    schedule::{Decision, Schedule, Verb},
};

use super::{AllowedFaults, played::Played, repeated::Repeated};
use crate::{
    lock::Lock,
    record,
    system::{
        board::Board,
        fork::{self, Side},
    },
};

/// Possible faults, each with its time in milliseconds.
type Faults = &'static [(Verb, u64)];

/// So late that the servers have moved on: by then, the next election is over.
const LATE: u64 = 800;
/// So late that other requests have been answered meanwhile, and that no caller that waits for one has timed out.
const SOON: u64 = 300;
/// So long that the others elect a leader, and that one gets something done.
const LONG: u64 = 1000;

/// With a request.
pub(super) const REQUEST: Faults = &[(Verb::Lost, 0), (Verb::Waits, LATE), (Verb::Again, LATE)];
/// With a client's request: a copy may also arrive while its sender still waits for the answer to the next one.
pub(super) const CLIENTS: Faults =
    &[(Verb::Lost, 0), (Verb::Waits, LATE), (Verb::Again, SOON), (Verb::Again, LATE)];
/// With a reply.
pub(super) const REPLY: Faults = &[(Verb::Lost, 0), (Verb::Waits, LATE)];
/// With a server. After the short crash it hears what the others still say in the same term; during the long one they go on without it.
pub(super) const SERVER: Faults =
    &[(Verb::Crash, 20), (Verb::Crash, LONG), (Verb::NewDisk, 20), (Verb::NewDisk, LONG), (Verb::Cut, LONG)];

#[derive(Debug)]
pub(super) struct Search {
    order: SearchOrder,
    /// What happens in each of the runs, before and after the search begins.
    pub(super) ground: Played,
    until: Instant,
    board: Board,
    here: Lock<Here>,
    pub(super) nameless: Arc<str>,
}

/// What is true of this process.
#[derive(Debug)]
struct Here {
    /// The faults so far.
    faults: Vec<Decision>,
    /// How many are still to come.
    left: usize,
    allowed: AllowedFaults,
    /// Whether servers save to disks, of which one can be replaced. With two empty ones of three, nobody could go on.
    have_disks: bool,
    /// Whether a first fault is possible.
    is_new: bool,
    /// How many first faults there have been: they are shared out between processes that search at the same time.
    first: u64,
    repeated: Repeated,
}

impl Search {
    pub(super) fn new(order: SearchOrder) -> io::Result<Self> {
        let schedule = match &order.start {
            Some(start) => Schedule::open(&start.schedule)?,
            None => Schedule::default(),
        };
        let until = Instant::now() + Duration::from_secs_f64(order.seconds);
        let here = Here {
            faults: Vec::new(),
            left: order.faults,
            allowed: AllowedFaults::None,
            have_disks: false,
            is_new: true,
            first: 0,
            repeated: Repeated::default(),
        };
        let (ground, board) = (Played::new(schedule), Board::new()?);
        Ok(Search { order, ground, until, board, here: Lock::new(here), nameless: "".into() })
    }

    /// The moment from which on faults are possible, if it is not the test that says when.
    pub(super) fn start(&self) -> Option<Duration> {
        self.order.start.as_ref().map(|start| Duration::from_millis(start.at_ms))
    }

    /// Whether that moment is still to come.
    fn is_early(&self) -> bool {
        self.start().is_some_and(|start| self.ground.now() < start)
    }

    pub(super) fn open(&self, allowed: AllowedFaults) {
        let mut here = self.here.lock();
        here.allowed = allowed;
        here.is_new = true;
        here.repeated.change();
    }

    pub(super) fn have_disks(&self) {
        self.here.lock().have_disks = true;
    }

    /// Whether nobody needs the names of messages any more: all faults of this process have happened, and no line of a schedule has one.
    pub(super) fn is_spent(&self) -> bool {
        !self.ground.needs_names() && self.here.lock().left == 0
    }

    /// A request is on its way, and says this.
    pub(super) fn sent(&self, request: &Arc<str>, way: (&str, &str, &str), bytes: &[u8]) {
        // What was said before the search begins, nothing has been tried with.
        if !self.order.unreduced && !self.is_early() {
            self.here.lock().repeated.sent(request, way, bytes);
        }
    }

    /// Whether this request, or the answer to it, may find the servers otherwise than those before it.
    pub(super) fn is_news(&self, request: &str) -> bool {
        !self.here.lock().repeated.contains(request)
    }

    /// From now on there are faults only in runs that have had one before. The test does once more what it has done already, for those faults to show
    /// their consequences; a first fault here would be one of before, in a group with a few more entries.
    pub(super) fn nothing_new(&self) {
        self.here.lock().is_new = self.order.unreduced;
    }

    /// Something has happened that is no message.
    pub(super) fn changed(&self) {
        self.here.lock().repeated.change();
    }

    /// By how much messages are late in this run.
    pub(super) fn latest(&self) -> Duration {
        self.ground.latest().max(super::latest(&self.here.lock().faults))
    }

    pub(super) fn listed(&self, about: &str, verb: Verb) -> Option<Duration> {
        let mut here = self.here.lock();
        let fault = here.faults.iter().find(|fault| fault.verb == verb && fault.about == about);
        let time = fault.map(|fault| fault.time);
        time.or_else(|| self.ground.listed(about, verb).inspect(|_| here.repeated.change()))
    }

    /// Here one of these faults is possible. Returns once for each of them, each time in another process, and then once more.
    pub(super) fn branch(&self, about: &str, faults: Faults) {
        let mut here = self.here.lock();
        let is_spent = here.left == 0 || !here.is_new && here.faults.is_empty();
        if here.allowed == AllowedFaults::None || is_spent || self.is_early() {
            return;
        }
        let may_crash = here.allowed == AllowedFaults::All;
        let has_spare =
            may_crash && here.have_disks && here.faults.iter().all(|fault| fault.verb != Verb::NewDisk);
        let is_possible = |verb| match verb {
            Verb::Crash => may_crash,
            Verb::NewDisk => has_spare,
            _ => true,
        };
        // What the schedule says already would be said twice.
        let is_open = |verb| is_possible(verb) && self.ground.listed(about, verb).is_none();
        for &(verb, ms) in faults.iter().filter(|(verb, _)| is_open(*verb)) {
            let fault = Decision::new(about, verb, Duration::from_millis(ms));
            if !self.is_wanted(&mut here, &fault) {
                continue;
            }
            if self.is_over() {
                return self.leave(&here);
            }
            match fork::fork() {
                Ok(Side::Child) => {
                    here.faults.push(fault);
                    here.repeated.change();
                    here.left -= 1;
                    if here.left == 0 {
                        fork::is_last();
                    }
                    return;
                }
                Ok(Side::Parent(child)) => self.wait(child, &here, fault),
                Err(error) => {
                    eprintln!("error: the search cannot go on: {error}");
                    self.board.end();
                }
            }
        }
    }

    /// Whether this fault is this process's to try.
    fn is_wanted(&self, here: &mut Here, fault: &Decision) -> bool {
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
        self.board.is_over() || Instant::now() > self.until
    }

    /// There is no more time. The process that has begun the search runs to the end, for the record.
    fn leave(&self, here: &Here) {
        if !here.faults.is_empty() {
            fork::exit();
        }
    }

    fn wait(&self, child: libc::pid_t, here: &Here, fault: Decision) {
        match fork::wait(child) {
            Ok(None) => {}
            Ok(Some(signal)) => {
                let mut faults = here.faults.clone();
                faults.push(fault);
                self.found(faults, died(signal));
            }
            Err(error) => {
                eprintln!("error: the search cannot go on: {error}");
                self.board.end();
            }
        }
    }

    fn found(&self, faults: Vec<Decision>, failure: Failure) {
        self.board.fail();
        if self.board.end() {
            self.write_report(&Searched::Found { schedule: Schedule::new(faults).to_string(), failure });
        }
    }

    fn write_report(&self, what: &Searched) {
        let file = OpenOptions::new().append(true).create(true).open(&self.order.report);
        if let Err(error) = file.and_then(|mut file| file.write_all(&what.to_line())) {
            eprintln!("error: {} cannot be written: {error}", self.order.report.display());
        }
    }

    /// The run has come to its end. Comes back in the process only that has begun the search, with the failure of all, if there is one.
    pub(super) fn ended(&self, failure: Option<Failure>) -> Option<Failure> {
        let here = self.here.lock();
        if here.left == 0 {
            self.board.count();
            if let Some(failure) = failure.filter(|failure| !failure.kind.is_fault()) {
                self.found(here.faults.clone(), failure);
            }
        }
        if !here.faults.is_empty() {
            fork::exit();
        }
        let is_whole = !self.is_over();
        self.write_report(&Searched::Ended { tried: self.board.tried(), is_whole });
        if self.board.has_failed() {
            return Some(self.first_found());
        }
        let is_short = self.order.to_the_end && !is_whole;
        is_short.then(|| {
            let seconds = self.order.seconds;
            record::failure(
                FailureKind::Machine,
                format!("{seconds} s do not suffice for all schedules here"),
            )
        })
    }

    /// What was written down of the schedule that has failed.
    fn first_found(&self) -> Failure {
        let text = fs::read_to_string(&self.order.report).unwrap_or_default();
        let found = text.lines().find_map(|line| match Searched::from_line(line.as_bytes()) {
            Ok(Searched::Found { schedule, failure }) => Some((schedule, failure)),
            _ => None,
        });
        match found {
            Some((schedule, failure)) => {
                let message = format!("{}\nthese faults, and no others:\n{schedule}", failure.message);
                Failure { message: message.trim_end().to_owned(), ..failure }
            }
            // The code under test could have taken it away.
            None => record::failure(
                FailureKind::Check,
                "a schedule breaks something, and its file is gone".to_owned(),
            ),
        }
    }
}

/// What is known of a run that a signal has ended.
fn died(signal: i32) -> Failure {
    let (kind, message) = match signal {
        libc::SIGVTALRM => (FailureKind::Hang, "time stands still: a loop that never waits".to_owned()),
        libc::SIGALRM => {
            (FailureKind::Hang, "time stands still: a blocking call that never returns".to_owned())
        }
        signal => (FailureKind::Died, format!("the process was ended by signal {signal}")),
    };
    record::failure(kind, message)
}
