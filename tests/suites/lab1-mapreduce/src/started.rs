//! All processes of a test, and what they are known to have said and done: for the report of a failure.

use std::{
    fs,
    path::PathBuf,
    process::ExitStatus,
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use mapreduce::journal;
use simulator::{Lock, Sim};

use super::{
    interface::{COORDINATOR, WORKER},
    panics,
    work::Work,
};

/// Characters of the last words of a process.
const LAST_WORDS_MAX: usize = 200;
/// So many lines of one kind are printed, and the number of the others.
const LINES_MAX: usize = 12;
/// How the programs say why they end.
const COMPLAINT: &str = "error: ";

/// The list. Clones are the same list.
#[derive(Clone, Default)]
pub(super) struct Started(Arc<Lock<Vec<One>>>);

struct One {
    program: String,
    pid: i32,
    log: PathBuf,
    journal: Option<PathBuf>,
    end: End,
    /// It has closed its outputs, as it does when it ends.
    is_silent: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum End {
    /// Nobody has heard of its end.
    Unknown,
    /// The test waited for it, or killed it, and nothing is to be said of it any more.
    Settled,
    /// It ended badly.
    Bad(ExitStatus),
}

/// A process on the list.
#[derive(Clone)]
pub(super) struct Place {
    list: Started,
    index: usize,
}

impl Place {
    /// It ended by itself.
    pub(super) fn ended(&self, status: ExitStatus) {
        self.set(if status.success() { End::Settled } else { End::Bad(status) });
    }

    /// The test has ended it.
    pub(super) fn settled(&self) {
        self.set(End::Settled);
    }

    /// Nothing more can come from it.
    pub(super) fn is_silent(&self) {
        self.list.0.lock()[self.index].is_silent = true;
    }

    fn set(&self, end: End) {
        self.list.0.lock()[self.index].end = end;
    }
}

impl Started {
    /// How many there have been.
    pub(super) fn count(&self) -> usize {
        self.0.lock().len()
    }

    /// One more.
    pub(super) fn add(&self, program: &str, pid: i32, log: PathBuf, journal: Option<PathBuf>) -> Place {
        let mut list = self.0.lock();
        list.push(One {
            program: program.to_owned(),
            pid,
            log,
            journal,
            end: End::Unknown,
            is_silent: false,
        });
        Place { list: self.clone(), index: list.len() - 1 }
    }

    /// What came of an earlier round is of no interest when a later one fails.
    pub(super) fn forget_ended(&self) {
        for one in self.0.lock().iter_mut().filter(|one| one.end != End::Unknown) {
            one.end = End::Settled;
            one.journal = None;
        }
    }

    /// The rule that the coordinator of this round has broken, if it has.
    pub(super) fn broken_rule(&self) -> Option<String> {
        let journals = self.journals();
        journals.iter().find_map(|entries| Work::new(entries)?.broken_rule())
    }

    /// Why programs ended badly, each reason once.
    pub(super) fn complaints(&self) -> Vec<String> {
        let mut reasons: Vec<String> = Vec::new();
        for one in self.0.lock().iter().filter(|one| one.end != End::Settled) {
            let text = fs::read_to_string(&one.log).unwrap_or_default();
            let lines = text.lines().filter_map(|line| line.strip_prefix(COMPLAINT));
            for reason in lines.map(|line| line.trim_start_matches("the job has failed: ")) {
                if !reasons.iter().any(|known| known.ends_with(reason)) {
                    reasons.push(format!("{} {}: {reason}", one.program, one.pid));
                }
            }
        }
        reasons.truncate(LINES_MAX);
        reasons
    }

    /// How the job is going, and what those processes said last that are at work or have ended badly.
    pub(super) fn report(&self, sim: &Sim) -> Vec<String> {
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
        let now = sim.now().as_secs_f64();
        let began = since_1970 - now;
        let mut lines = Vec::new();
        for entries in self.journals() {
            let Some(work) = Work::new(&entries) else { continue };
            lines.extend(work.broken_rule());
            lines.extend(shortened(work.state(|at| at - began, now)));
        }
        let said = self.0.lock().iter().filter_map(One::last_words).collect();
        lines.extend(shortened(said));
        lines
    }

    /// How far the job is, and which process keeps the test from its end if all is done.
    pub(super) fn progress(&self) -> String {
        let journals = self.journals();
        let works: Vec<Work<'_>> = journals.iter().filter_map(|entries| Work::new(entries)).collect();
        if let Some(work) = works.iter().find(|work| !work.is_done()) {
            return work.counts();
        }
        let list = self.0.lock();
        let left = |program: &str| {
            let is_left = |one: &&One| one.program == program && one.end == End::Unknown && !one.is_silent;
            list.iter().filter(is_left).count()
        };
        // A coordinator of somebody else's design has no journal, but ends when all is done.
        match (left(COORDINATOR), left(WORKER)) {
            (1.., _) if works.is_empty() => String::new(),
            (1.., _) => "all tasks are done, and the coordinator has not ended".to_owned(),
            (0, 0) => String::new(),
            (0, 1) => "all tasks are done, and a worker has not ended".to_owned(),
            (0, workers) => format!("all tasks are done, and {workers} workers have not ended"),
        }
    }

    fn journals(&self) -> Vec<Vec<journal::Entry>> {
        let list = self.0.lock();
        list.iter().filter_map(|one| one.journal.as_deref()).map(journal::read).collect()
    }
}

impl One {
    fn last_words(&self) -> Option<String> {
        let how = match self.end {
            End::Settled => return None,
            End::Unknown => String::new(),
            End::Bad(status) => format!(" ({status})"),
        };
        let text = fs::read_to_string(&self.log).ok()?;
        let last = match panics::in_log(&text) {
            Some(panic) => format!("panicked at {}:{}", panic.file, panic.line),
            None => last_words(&text).unwrap_or("(has said nothing)").to_owned(),
        };
        let last = last.chars().take(LAST_WORDS_MAX).collect::<String>();
        Some(format!("{} {}{how}: {last}", self.program, self.pid))
    }
}

/// Why a program ends, or else what it said last. An error's further lines are advice.
fn last_words(text: &str) -> Option<&str> {
    text.lines().rfind(|line| line.starts_with(COMPLAINT)).or(text.lines().last())
}

fn shortened(mut lines: Vec<String>) -> Vec<String> {
    if lines.len() > LINES_MAX {
        let more = lines.len() - LINES_MAX;
        lines.truncate(LINES_MAX);
        lines.push(format!("… and {more} more"));
    }
    lines
}
