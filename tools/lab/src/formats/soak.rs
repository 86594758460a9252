//! Reports many runs for people, with failures as they happen, a progress bar, and a table at the
//! end.

use std::io::{self, Write};

use runner::{bar::Bar, words::clock_and_replay_note};

use crate::{
    explaining::failure,
    formats::{confidence, progress_bar},
    running::{
        plan::{Job, Plan},
        report::{JobOutcome, Reporter, Totals},
    },
};

/// How many failures are printed in full. Later failures get one line each, because they probably
/// have the same cause.
const FULL_REPORTS_MAX: u64 = 10;
/// How many lines of a failed run's output are shown. `make test-… SEED=…` shows all of it.
const OUTPUT_LINES_MAX: usize = 20;

/// Writes the report of many runs.
pub(crate) struct ManyRunsReporter<W> {
    out: W,
    bar: Bar,
}

impl<W: Write> ManyRunsReporter<W> {
    pub(crate) fn new(out: W, plan: &Plan) -> Self {
        Self { out, bar: progress_bar::new_progress_bar(plan) }
    }
}

impl<W: Write> Reporter for ManyRunsReporter<W> {
    fn start(&mut self, plan: &Plan) -> io::Result<()> {
        let note = clock_and_replay_note(plan.effective_clock(), "…");
        writeln!(self.out, "seed {} and up, {} runs per test ({note})", plan.seed, plan.runs)?;
        self.out.flush()
    }

    fn on_run_finished(
        &mut self,
        job: &Job,
        outcome: JobOutcome,
        totals: &Totals,
    ) -> io::Result<()> {
        progress_bar::advance(&self.bar, totals);
        if outcome.passed() {
            return Ok(());
        }
        let text = if totals.failed <= FULL_REPORTS_MAX {
            output_and_failure_report(job, outcome)
        } else {
            failure::one_line_report(job, &outcome)
        };
        let out = &mut self.out;
        self.bar.suspend(|| out.write_all(text.as_bytes()).and_then(|()| out.flush()))
    }

    fn on_run_left_out(&mut self, totals: &Totals) {
        progress_bar::advance(&self.bar, totals);
    }

    fn on_all_runs_over(&mut self, totals: &Totals) -> io::Result<()> {
        self.bar.clear();
        self.out.write_all(totals.table.text().as_bytes())?;
        if totals.unskipped_count() > 0 {
            writeln!(
                self.out,
                "{}",
                confidence::failure_rate_sentence(totals.failed, totals.unskipped_count())
            )?;
        }
        self.out.write_all(totals.closing_lines().as_bytes())?;
        self.out.flush()
    }
}

/// Returns the end of a failed run's output, followed by its failure report.
fn output_and_failure_report(job: &Job, outcome: JobOutcome) -> String {
    let report = failure::build_and_save_report(job, &outcome).with_heading();
    last_lines(&outcome.output.text()) + &report
}

/// Returns the last `OUTPUT_LINES_MAX` lines of `text`, after a note if earlier lines are omitted.
fn last_lines(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let hidden = lines.len().saturating_sub(OUTPUT_LINES_MAX);
    let mut shown = if hidden > 0 {
        format!("[{hidden} earlier lines of output not shown]\n")
    } else {
        String::new()
    };
    for line in &lines[hidden..] {
        shown.push_str(line);
        shown.push('\n');
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_end_of_long_output_is_shown() {
        assert_eq!(last_lines("a\nb\n"), "a\nb\n");
        let long: String = (0..OUTPUT_LINES_MAX + 3).map(|number| format!("{number}\n")).collect();
        assert!(last_lines(&long).starts_with("[3 earlier lines of output not shown]\n3\n4\n"));
    }
}
