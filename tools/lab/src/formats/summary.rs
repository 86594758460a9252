//! Reports the tests of many labs: a progress bar, the failures, and one table row per lab.

use std::io::{self, Write};

use run_protocol::{
    TestKind,
    course::{Lab, foundation_and_labs, lab_of_part},
};
use runner::bar::Bar;

use crate::{
    explaining::failure,
    formats::progress_bar,
    running::{
        plan::{Job, Plan},
        report::{JobOutcome, Reporter, Totals},
    },
};

/// How many failures of one lab are printed. The first gets a whole report, and the others a line.
const FAILURES_PER_LAB_MAX: u64 = 5;

/// Writes the report of `--format summary`.
pub(crate) struct SummaryReporter<W> {
    out: W,
    bar: Bar,
    rows: Vec<Row>,
}

/// The results of one lab.
struct Row {
    lab: &'static Lab,
    official: Counts,
    extra: Counts,
}

/// Counts runs. A skipped run is taken out of `planned`.
#[derive(Default)]
struct Counts {
    planned: u64,
    passed: u64,
    failed: u64,
}

impl Counts {
    fn text(&self) -> String {
        if self.planned == 0 { "-".into() } else { format!("{} of {}", self.passed, self.planned) }
    }
}

impl Row {
    fn counts(&mut self, kind: TestKind) -> &mut Counts {
        if kind == TestKind::Official { &mut self.official } else { &mut self.extra }
    }

    fn failed(&self) -> u64 {
        self.official.failed + self.extra.failed
    }

    fn text(&self) -> String {
        let Self { lab, official, extra } = self;
        let name = match lab.solution {
            "" => "provided libraries".to_owned(),
            solution => format!("{} Lab {}: {solution}", lab.edition.year(), lab.number),
        };
        let result = match official.planned + extra.planned {
            _ if self.failed() > 0 => "FAILED",
            0 => "skipped",
            planned if official.passed + extra.passed < planned => "unfinished",
            _ => "ok",
        };
        format_line(&name, &official.text(), &extra.text(), result)
    }
}

fn format_line(lab: &str, official: &str, extra: &str, result: &str) -> String {
    format!("{lab:24}  {official:>14}  {extra:>12}  {result}\n")
}

impl<W: Write> SummaryReporter<W> {
    pub(crate) fn new(out: W, plan: &Plan) -> Self {
        let row = |lab| {
            let mut row = Row { lab, official: Counts::default(), extra: Counts::default() };
            for case in plan.cases.iter().filter(|case| lab_of_part(case.part) == lab) {
                let counts = row.counts(case.kind);
                counts.planned = counts.planned.saturating_add(plan.runs.get());
            }
            (row.official.planned > 0 || row.extra.planned > 0).then_some(row)
        };
        let rows = foundation_and_labs().filter_map(row).collect();
        Self { out, bar: Bar::with_length(plan.len(), "runs"), rows }
    }
}

impl<W: Write> Reporter for SummaryReporter<W> {
    fn start(&mut self, plan: &Plan) -> io::Result<()> {
        self.bar.suspend(|| writeln!(self.out, "seed {}, {} runs", plan.seed, plan.len()))
    }

    fn on_run_finished(
        &mut self,
        job: &Job,
        outcome: JobOutcome,
        totals: &Totals,
    ) -> io::Result<()> {
        progress_bar::advance(&self.bar, totals);
        let row = self.rows.iter_mut().find(|row| row.lab == lab_of_part(job.case.part));
        let row = row.expect("each lab of the plan has a row");
        let counts = row.counts(job.case.kind);
        if outcome.passed() {
            match outcome.skip_reason() {
                Some(_) => counts.planned -= 1,
                None => counts.passed += 1,
            }
            return Ok(());
        }
        counts.failed += 1;
        let text = match row.failed() {
            1 => failure::build_and_save_report(job, &outcome).with_heading(),
            2..=FAILURES_PER_LAB_MAX => failure::one_line_report(job, &outcome),
            _ => return Ok(()),
        };
        self.bar.suspend(|| self.out.write_all(text.as_bytes()))
    }

    fn on_run_left_out(&mut self, totals: &Totals) {
        progress_bar::advance(&self.bar, totals);
    }

    fn on_all_runs_over(&mut self, totals: &Totals) -> io::Result<()> {
        self.bar.clear();
        let mut text = format_line("lab", "official tests", "extra tests", "result");
        text.extend(self.rows.iter().map(Row::text));
        write!(self.out, "\n{text}\n{}", totals.closing_lines())?;
        self.out.flush()
    }
}
