//! Reporting: the one type all results come in, and what a writer of results must offer.

use std::{
    collections::BTreeMap,
    io,
    path::PathBuf,
    time::{Duration, Instant},
};

use protocol::{RunRecord, Section};
use runner::{
    child::{Ended, Step},
    exit::{FAILED, HARNESS_FAULT, PASSED},
    failure::is_to_be_written,
    output::note,
    source::Output,
};

use super::{
    hangs,
    plan::{Job, Plan},
    replay::shrinks,
    table::Table,
    warnings::Warnings,
};

/// What the workers report.
pub(super) enum Event {
    /// A run got on; only if the writer wants to know.
    Step(u64, Box<Step>),
    /// A run is not done, because its test has hung too often.
    LeftOut(Job),
    /// A run is over.
    Finished(Job, Box<Outcome>),
}

/// A run that is over, repetitions included.
pub(super) struct Outcome {
    pub(super) record: RunRecord,
    /// What it printed since its last [`Step`].
    pub(super) output: Output,
    /// Where its events are kept.
    pub(super) trace: Option<PathBuf>,
    /// What a person should also know.
    pub(super) notes: Vec<String>,
    /// The test framework is at fault, whatever the record says.
    pub(super) fault: bool,
}

impl From<Ended> for Outcome {
    fn from(ended: Ended) -> Self {
        Self { record: ended.record, output: ended.output, trace: None, notes: Vec::new(), fault: false }
    }
}

impl Outcome {
    pub(super) fn passed(&self) -> bool {
        self.record.failure.is_none() && !self.fault
    }

    /// Why it was skipped, if it was. Such a run has not failed, and has shown nothing.
    pub(super) fn why_skipped(&self) -> Option<&str> {
        self.record.sections.iter().find_map(Section::why_skipped).filter(|_| self.passed())
    }

    fn is_fault(&self) -> bool {
        self.fault || self.record.failure.as_ref().is_some_and(|failure| failure.kind.is_fault())
    }
}

/// All results together.
pub(super) struct Totals {
    started: Instant,
    /// Runs that should be done.
    pub(super) planned: u64,
    /// Runs that have not failed.
    pub(super) passed: u64,
    /// Those of them that were skipped.
    pub(super) skipped: u64,
    pub(super) failed: u64,
    pub(super) faults: u64,
    /// Runs that are not worth their time, by part and test.
    left_out: BTreeMap<(&'static str, &'static str), u64>,
    /// Every run was done twice.
    compared: bool,
    pub(super) table: Table,
    /// The first run of the plan whose failure can be made smaller.
    pub(super) first: Option<Job>,
    /// A function that a handout leaves to be written was called.
    pub(super) is_unwritten: bool,
    warnings: Warnings,
    /// What else was found.
    pub(super) beyond: String,
    /// How long it took, once it is over.
    took: Option<Duration>,
    /// The exit code of the signal that ended it all.
    pub(super) interrupted: Option<u8>,
}

impl Totals {
    pub(super) fn new(plan: &Plan) -> Self {
        let table = Table::new(plan.clock, plan.cases.iter().map(|case| (case.part, case.name)));
        Self {
            started: Instant::now(),
            planned: plan.len(),
            passed: 0,
            skipped: 0,
            failed: 0,
            faults: 0,
            left_out: BTreeMap::new(),
            compared: plan.check_determinism,
            table,
            first: None,
            is_unwritten: false,
            warnings: Warnings::default(),
            beyond: String::new(),
            took: None,
            interrupted: None,
        }
    }

    pub(super) fn add(&mut self, job: &Job, outcome: &Outcome) {
        let passed = outcome.passed();
        // By its place in the plan: which run is over first depends on the machine.
        let is_earlier = self.first.is_none_or(|first| job.index < first.index);
        let failure = outcome.record.failure.as_ref().filter(|_| is_earlier);
        if failure.is_some_and(|failure| shrinks(job, outcome.record.clock, failure)) {
            self.first = Some(*job);
        }
        *(if passed { &mut self.passed } else { &mut self.failed }) += 1;
        self.skipped += u64::from(outcome.why_skipped().is_some());
        self.faults += u64::from(outcome.is_fault());
        self.is_unwritten |= outcome.record.failure.as_ref().is_some_and(is_to_be_written);
        self.table.add(passed, &outcome.record);
        self.warnings.add(job, outcome);
        self.note_end();
    }

    /// This run will not be done.
    pub(super) fn leave_out(&mut self, job: &Job) {
        *self.left_out.entry((job.case.part, job.case.name)).or_default() += 1;
        self.note_end();
    }

    /// Runs that are not done, because their tests have hung too often.
    pub(super) fn left_out(&self) -> u64 {
        self.left_out.values().sum()
    }

    fn settled(&self) -> u64 {
        self.done() + self.left_out()
    }

    /// Whether all runs are over.
    pub(super) fn are_complete(&self) -> bool {
        self.settled() == self.planned
    }

    pub(super) fn done(&self) -> u64 {
        self.passed + self.failed
    }

    /// Runs that are over, and were not skipped.
    pub(super) fn played(&self) -> u64 {
        self.done() - self.skipped
    }

    /// How the runs have ended so far, in words.
    pub(super) fn counts(&self) -> String {
        let skipped = if self.skipped > 0 { format!(", {} skipped", self.skipped) } else { String::new() };
        format!("{} passed, {} failed{skipped}", self.passed - self.skipped, self.failed)
    }

    pub(super) fn wall(&self) -> Duration {
        self.took.unwrap_or_else(|| self.started.elapsed())
    }

    /// What comes after the last run is not counted.
    fn note_end(&mut self) {
        self.took = self.are_complete().then(|| self.started.elapsed());
    }

    /// How the process should end. A fault of the test framework goes before failures: it makes them doubtful.
    pub(super) fn code(&self) -> u8 {
        match self.interrupted {
            Some(code) => code,
            // A run that is missing without an interruption was lost by a bug of ours.
            None if self.faults > 0 || self.settled() < self.planned => HARNESS_FAULT,
            None if self.failed > 0 => FAILED,
            None => PASSED,
        }
    }

    /// The last lines of a report for people. The very last one is meant for scripts.
    pub(super) fn closing(&self) -> String {
        let mut text = self.warnings.text() + &self.beyond;
        if self.settled() < self.planned {
            let why = if self.interrupted.is_some() {
                "interrupted"
            } else {
                "FAULT OF THE TEST FRAMEWORK, runs lost"
            };
            text += &format!("{why}: {} of {} runs done\n", self.done(), self.planned);
        }
        for ((part, name), runs) in &self.left_out {
            text += &hangs::left_out(part, name, *runs);
        }
        if self.compared {
            text += &format!("determinism: {} runs done twice, {} not alike\n", self.done(), self.faults);
        }
        text += &format!("wall {:.3} s\n", self.wall().as_secs_f64());
        text + &format!("runs: {}\n", self.counts())
    }
}

/// A way to write results. An error ends everything: results that nobody gets are not worth the time.
pub(super) trait Reporter {
    /// Before the first run.
    fn start(&mut self, plan: &Plan) -> io::Result<()>;
    /// Whether [`Reporter::step`] should be called.
    fn wants_steps(&self) -> bool {
        false
    }
    /// Run number `index` got on.
    fn step(&mut self, _index: u64, _step: Step) -> io::Result<()> {
        Ok(())
    }
    /// A run is left out. `totals` has it already.
    fn left_out(&mut self, _totals: &Totals) {}
    /// A run is over. `totals` has it already.
    fn finished(&mut self, job: &Job, outcome: Outcome, totals: &Totals) -> io::Result<()>;
    /// After the last run.
    fn close(&mut self, totals: &Totals) -> io::Result<()>;
}

/// Says on standard error how it ended, where standard output is for programs.
pub(crate) fn note_end(totals: &Totals) {
    totals.closing().lines().for_each(note);
}
