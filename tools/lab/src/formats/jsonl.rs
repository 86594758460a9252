//! Writes results for programs, as one JSON object per line. Each line is written immediately, so
//! the output stays valid whatever happens to this process later.

use std::io::{self, Write};

use diagnosis::{TracedFailure, diagnose};
use run_protocol::RunRecord;
use runner::{bar::Bar, exit};
use serde::Serialize;
use trace::Trace;

use crate::{
    explaining::failure::replay_command_for_outcome,
    formats::{confidence::failure_rate_upper_bound, progress_bar},
    running::{
        plan::{Job, Plan},
        report::{JobOutcome, Reporter, Totals, print_closing_lines},
    },
};

/// Writes JSON lines.
pub(crate) struct JsonlReporter<W> {
    out: W,
    bar: Bar,
    seed: u64,
}

/// The JSON line for one run.
#[derive(Serialize)]
struct Run<'a> {
    /// `passed` or `failed`.
    status: &'static str,
    /// Why the run was skipped, if it was.
    #[serde(skip_serializing_if = "Option::is_none")]
    skipped: Option<&'a str>,
    title: &'static str,
    /// The test's kind, such as `official`, `extra` or `fixture`. The kind of a failure is inside
    /// `failure`.
    kind: &'static str,
    replay: String,
    #[serde(flatten)]
    record: &'a RunRecord,
    #[serde(flatten)]
    explanation: Option<Explanation>,
    /// The file with all events, if one was kept.
    #[serde(skip_serializing_if = "Option::is_none")]
    trace: Option<String>,
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    notes: &'a [String],
    /// What the code under test printed, if the run failed.
    #[serde(skip_serializing_if = "String::is_empty")]
    output: String,
}

/// What the trace of a failed run shows.
#[derive(Serialize)]
struct Explanation {
    /// The kind of misbehaviour that the test has observed, such as `waiting`.
    symptom: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    cause: Option<Cause>,
}

/// The cause that a diagnosis or a directed test has proved.
#[derive(Serialize)]
struct Cause {
    id: String,
    text: String,
}

impl Explanation {
    /// Diagnoses a run. Returns `None` unless it has failed and has a readable trace.
    fn of_run(outcome: &JobOutcome) -> Option<Self> {
        let failure = outcome.record.failure.as_ref()?;
        let trace = Trace::read(outcome.trace.as_ref()?).ok()?;
        let TracedFailure { symptom, stated_cause_id, .. } = TracedFailure::find(&trace)?;
        let stated = stated_cause_id.zip(failure.stated_cause().map(str::to_owned));
        let cause =
            stated.or_else(|| diagnose(&trace).and_then(|found| found.cause_id.zip(found.cause)));
        let cause = cause.map(|(id, text)| Cause { id: id.to_owned(), text });
        Some(Explanation { symptom: symptom.name(), cause })
    }
}

/// The last JSON line, with the totals of all runs.
#[derive(Serialize)]
struct Summary {
    /// `passed`, `failed`, `fault` or `interrupted`.
    summary: &'static str,
    passed: u64,
    /// How many of the runs counted in `passed` were actually skipped.
    skipped: u64,
    failed: u64,
    planned: u64,
    /// Runs that were left out because their tests had hung twice.
    left_out: u64,
    /// The upper bound on the failure rate at 95 % confidence, from 0 to 1.
    failure_rate_below: f64,
    wall_seconds: f64,
    seed: u64,
}

impl<W: Write> JsonlReporter<W> {
    pub(crate) fn new(out: W, plan: &Plan) -> Self {
        Self { out, bar: progress_bar::new_progress_bar(plan), seed: plan.seed }
    }

    fn write(&mut self, line: &impl Serialize) -> io::Result<()> {
        let mut bytes = serde_json::to_vec(line)?;
        bytes.push(b'\n');
        let out = &mut self.out;
        // Write the line with one call, so that a reader never sees half a line, even if this
        // process is killed.
        self.bar.suspend(|| out.write_all(&bytes).and_then(|()| out.flush()))
    }
}

impl<W: Write> Reporter for JsonlReporter<W> {
    fn start(&mut self, _plan: &Plan) -> io::Result<()> {
        Ok(())
    }

    fn on_run_finished(
        &mut self,
        job: &Job,
        mut outcome: JobOutcome,
        totals: &Totals,
    ) -> io::Result<()> {
        let passed = outcome.passed();
        let output = std::mem::take(&mut outcome.output).text();
        // Omit the results for Figure 2's rules from the JSON, because only `--figure2` shows them.
        outcome.record.sentences.clear();
        let line = Run {
            status: if passed { "passed" } else { "failed" },
            skipped: outcome.skip_reason(),
            title: job.case.title,
            kind: job.case.kind.name(),
            replay: replay_command_for_outcome(job, &outcome),
            record: &outcome.record,
            explanation: Explanation::of_run(&outcome),
            trace: outcome.trace.as_ref().map(|file| file.display().to_string()),
            notes: &outcome.notes,
            output: if passed { String::new() } else { output },
        };
        self.write(&line)?;
        progress_bar::advance(&self.bar, totals);
        Ok(())
    }

    fn on_run_left_out(&mut self, totals: &Totals) {
        progress_bar::advance(&self.bar, totals);
    }

    fn on_all_runs_over(&mut self, totals: &Totals) -> io::Result<()> {
        self.bar.clear();
        let summary = Summary {
            summary: overall_result_word(totals),
            passed: totals.passed,
            skipped: totals.skipped,
            failed: totals.failed,
            planned: totals.planned,
            left_out: totals.left_out_count(),
            failure_rate_below: failure_rate_upper_bound(totals.failed, totals.unskipped_count()),
            wall_seconds: totals.wall_time().as_secs_f64(),
            seed: self.seed,
        };
        self.write(&summary)?;
        print_closing_lines(totals);
        Ok(())
    }
}

/// Returns the word for the overall result, for the JSON field `summary`.
fn overall_result_word(totals: &Totals) -> &'static str {
    match totals.exit_code() {
        exit::PASSED => "passed",
        exit::FAILED => "failed",
        exit::HARNESS_FAULT => "fault",
        _ => "interrupted",
    }
}
