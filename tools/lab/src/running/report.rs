//! The types that carry results, and the trait for writing them.

use std::{
    collections::BTreeMap,
    io,
    path::PathBuf,
    time::{Duration, Instant},
};

use run_protocol::{RunRecord, Section};
use runner::{
    child::{FinishedRun, SectionEvent},
    exit::{FAILED, HARNESS_FAULT, PASSED},
    output::print_note,
    source::Output,
};

use crate::{
    formats::{table::SummaryTable, warnings::Warnings},
    running::{
        blocking_call, hangs,
        plan::{Job, Plan},
        replay::can_be_shrunk,
    },
};

/// What the workers report.
pub(crate) enum WorkerEvent {
    /// A section of the run with this index began or ended. Sent only if
    /// [`Reporter::needs_progress_events`] returns true.
    Step(u64, Box<SectionEvent>),
    /// A run was left out because its test has hung too often.
    LeftOut(Job),
    /// A run of an unrequested extra test was stopped, because it took long after a failure.
    Abandoned(Job),
    /// A run finished.
    Finished(Job, Box<JobOutcome>),
}

/// A finished run, including its repetitions.
pub(crate) struct JobOutcome {
    pub(crate) record: RunRecord,
    /// What the run printed after its last [`SectionEvent`].
    pub(crate) output: Output,
    /// The path of the run's trace, if one was kept.
    pub(crate) trace: Option<PathBuf>,
    /// Additional notes for the user.
    pub(crate) notes: Vec<String>,
    /// If true, the test framework is at fault (the run was not deterministic), whatever `record`
    /// contains.
    pub(crate) fault: bool,
}

impl From<FinishedRun> for JobOutcome {
    fn from(ended: FinishedRun) -> Self {
        Self {
            record: ended.record,
            output: ended.output,
            trace: None,
            notes: Vec::new(),
            fault: false,
        }
    }
}

impl JobOutcome {
    /// Returns a copy without the run's output.
    pub(crate) fn without_output(&self) -> Self {
        let (record, trace, notes) = (self.record.clone(), self.trace.clone(), self.notes.clone());
        Self { record, output: Output::default(), trace, notes, fault: self.fault }
    }

    pub(crate) fn passed(&self) -> bool {
        self.record.failure.is_none() && !self.fault
    }

    pub(crate) fn wall_time(&self) -> Duration {
        Duration::try_from_secs_f64(self.record.wall_seconds).unwrap_or_default()
    }

    /// Returns why the run was skipped, if it was. A skipped run has not failed, but proves
    /// nothing.
    pub(crate) fn skip_reason(&self) -> Option<&str> {
        self.record.sections.iter().find_map(Section::why_skipped).filter(|_| self.passed())
    }

    /// Returns whether the test framework or the machine is at fault, rather than the code under
    /// test.
    pub(crate) fn is_framework_or_machine_fault(&self) -> bool {
        self.fault
            || self
                .record
                .failure
                .as_ref()
                .is_some_and(|failure| failure.kind.is_framework_or_machine_fault())
    }
}

/// The combined results of all runs.
pub(crate) struct Totals {
    started: Instant,
    /// The number of planned runs.
    pub(crate) planned: u64,
    /// Runs that have not failed.
    pub(crate) passed: u64,
    /// How many of the runs counted in `passed` were actually skipped.
    pub(crate) skipped: u64,
    pub(crate) failed: u64,
    pub(crate) faults: u64,
    /// How many of the `faults` are runs that differed from their repetition.
    differences: u64,
    /// The number of runs that were left out, by part and test.
    left_out: BTreeMap<(&'static str, &'static str), u64>,
    /// Whether every run was executed twice.
    compared: bool,
    pub(crate) table: SummaryTable,
    /// The first run in the plan whose failure can be shrunk.
    pub(crate) first: Option<Job>,
    warnings: Warnings,
    /// The text before the totals: the summary of the unrequested extra tests, and the explanation
    /// of one failure.
    pub(crate) beyond: String,
    /// Whether `beyond` ends with the explanation of a failure.
    pub(crate) has_last_screen: bool,
    /// The total duration, once all runs are over.
    took: Option<Duration>,
    /// The exit status for the signal that interrupted the runs.
    pub(crate) interrupted: Option<u8>,
}

impl Totals {
    pub(crate) fn new(plan: &Plan) -> Self {
        let table =
            SummaryTable::new(plan.clock, plan.cases.iter().map(|case| (case.part, case.name)));
        Self {
            started: Instant::now(),
            planned: plan.len(),
            passed: 0,
            skipped: 0,
            failed: 0,
            faults: 0,
            differences: 0,
            left_out: BTreeMap::new(),
            compared: plan.check_determinism,
            table,
            first: None,
            warnings: Warnings::default(),
            beyond: String::new(),
            has_last_screen: false,
            took: None,
            interrupted: None,
        }
    }

    /// Adds the result of a finished run to the totals.
    pub(crate) fn record_run(&mut self, job: &Job, outcome: &JobOutcome) {
        let passed = outcome.passed();
        // Compare positions in the plan, because the order in which runs finish depends on the
        // machine.
        let is_earlier = self.first.is_none_or(|first| job.index < first.index);
        let failure = outcome.record.failure.as_ref().filter(|_| is_earlier);
        if failure.is_some_and(|failure| can_be_shrunk(job, outcome.record.clock, failure)) {
            self.first = Some(*job);
        }
        *(if passed { &mut self.passed } else { &mut self.failed }) += 1;
        self.skipped += u64::from(outcome.skip_reason().is_some());
        self.faults += u64::from(outcome.is_framework_or_machine_fault());
        self.differences += u64::from(
            outcome
                .record
                .failure
                .as_ref()
                .is_some_and(crate::running::determinism::reports_nondeterminism),
        );
        self.table.add(passed, &outcome.record);
        self.warnings.record_run(job, outcome);
        self.stop_timer_if_complete();
    }

    /// Records that this run is left out, because its test has hung too often.
    pub(crate) fn record_left_out_run(&mut self, job: &Job) {
        *self.left_out.entry((job.case.part, job.case.name)).or_default() += 1;
        self.stop_timer_if_complete();
    }

    /// Returns the number of runs that were left out because their tests hung too often.
    pub(crate) fn left_out_count(&self) -> u64 {
        self.left_out.values().sum()
    }

    /// Returns the number of runs that have finished or have been left out.
    fn finished_or_left_out_count(&self) -> u64 {
        self.finished_count() + self.left_out_count()
    }

    /// Returns whether all runs are over.
    pub(crate) fn are_all_runs_over(&self) -> bool {
        self.finished_or_left_out_count() == self.planned
    }

    /// Returns the number of finished runs, whether they passed, failed or were skipped.
    pub(crate) fn finished_count(&self) -> u64 {
        self.passed + self.failed
    }

    /// Returns the number of finished runs that were not skipped.
    pub(crate) fn unskipped_count(&self) -> u64 {
        self.finished_count() - self.skipped
    }

    /// Describes the results so far.
    pub(crate) fn counts_text(&self) -> String {
        let skipped =
            if self.skipped > 0 { format!(", {} skipped", self.skipped) } else { String::new() };
        format!("{} passed, {} failed{skipped}", self.passed - self.skipped, self.failed)
    }

    /// Returns the wall time of all runs, or the time so far if they are not over yet.
    pub(crate) fn wall_time(&self) -> Duration {
        self.took.unwrap_or_else(|| self.started.elapsed())
    }

    /// Stops the timer after the last run, so that later work is not counted.
    fn stop_timer_if_complete(&mut self) {
        self.took = self.are_all_runs_over().then(|| self.started.elapsed());
    }

    /// Returns the exit status. An error of the test framework takes precedence over failures,
    /// because it may have caused them.
    pub(crate) fn exit_code(&self) -> u8 {
        match self.interrupted {
            Some(code) => code,
            // If a planned run has no result although nothing was interrupted, `lab` itself has a
            // bug.
            None if self.faults > 0 || self.finished_or_left_out_count() < self.planned => {
                HARNESS_FAULT
            }
            None if self.failed > 0 => FAILED,
            None => PASSED,
        }
    }

    /// Returns the last lines of a report for people. The very last line is meant for scripts.
    pub(crate) fn closing_lines(&self) -> String {
        self.warnings.text(self.failed > 0 || self.has_last_screen)
            + &self.beyond
            + &self.final_counts()
    }

    /// Returns those of the closing lines that follow the explanation of a failure.
    pub(crate) fn final_counts(&self) -> String {
        let note = blocking_call::note_for_last_screen();
        let mut text = note.map(|note| format!("note: {note}\n")).unwrap_or_default();
        if self.finished_or_left_out_count() < self.planned {
            let why = if self.interrupted.is_some() {
                "interrupted"
            } else {
                "FAULT OF THE TEST FRAMEWORK, runs lost"
            };
            text += &format!("{why}: {} of {} runs done\n", self.finished_count(), self.planned);
        }
        for ((part, name), runs) in &self.left_out {
            text += &hangs::left_out_runs_line(part, name, *runs);
        }
        if self.compared {
            text += &format!(
                "determinism: {} runs were repeated, and {} of them differed\n",
                self.finished_count(),
                self.differences
            );
        }
        text += &format!("wall {:.3} s\n", self.wall_time().as_secs_f64());
        text + &format!("runs: {}\n", self.counts_text())
    }
}

/// Writes the results in one output format. If a method returns an error, all runs are stopped,
/// because their results could not be written.
pub(crate) trait Reporter {
    /// Called before the first run.
    fn start(&mut self, plan: &Plan) -> io::Result<()>;
    /// Returns whether [`Reporter::on_run_progress`] should be called.
    fn needs_progress_events(&self) -> bool {
        false
    }
    /// Called when run number `index` makes progress.
    fn on_run_progress(&mut self, _index: u64, _step: SectionEvent) -> io::Result<()> {
        Ok(())
    }
    /// Called when a run is left out. `totals` already includes it.
    fn on_run_left_out(&mut self, _totals: &Totals) {}
    /// Called when a run has finished. `totals` already includes it.
    fn on_run_finished(
        &mut self,
        job: &Job,
        outcome: JobOutcome,
        totals: &Totals,
    ) -> io::Result<()>;
    /// Returns the failed run that is worth shrinking briefly, because its cause is not known.
    fn unexplained_run(&self) -> Option<Job> {
        None
    }

    /// Called after the last run.
    fn on_all_runs_over(&mut self, totals: &Totals) -> io::Result<()>;
}

/// Prints the closing lines to standard error, for formats whose standard output is for programs.
pub(crate) fn print_closing_lines(totals: &Totals) {
    totals.closing_lines().lines().for_each(print_note);
}
