//! Writes the results when each test runs once. The format is that of `go test`, so that scripts
//! made for the course's tests can read it.

use std::io::{self, Write};

use run_protocol::{Failure, RunMessage, TestCase, course::edition_of, prints::PANIC_PREFIX};
use runner::{
    child::SectionEvent,
    words::{
        clock_and_replay_note, package_summary_lines, pass_line, passed_line, run_line, title_line,
    },
};

use crate::{
    explaining::failure::{Report, build_and_save_report, heading_and_short_message},
    running::{
        plan::{Job, Plan},
        report::{JobOutcome, Reporter, Totals},
    },
};

/// The number of lines that the results of a part should not exceed, however many tests fail. The
/// `=== RUN` lines do not count.
const OUTPUT_LINES_MAX: usize = 120;
/// The number of lines that are reserved for the warnings, the extra tests and the last screen.
const LINES_RESERVED_FOR_SUMMARY: usize = 32;

/// Writes runs in the order of the plan, whatever order they finish in. The first unfinished run is
/// written as it progresses, and later runs are buffered. A failure gets a whole report here
/// only if the plan has no other test.
pub(crate) struct GoTestReporter<W> {
    out: W,
    slots: Vec<BufferedRun>,
    /// The index of the first unfinished run.
    current: usize,
    package: PackageTotals,
    /// The Go packages, such as `6.824/raft`, whose official tests are all in the plan.
    whole: Vec<&'static str>,
    /// The number of lines that have been written for the runs.
    lines: usize,
    /// Whether a failure gets only its message, because one is explained after the results.
    is_brief: bool,
    /// The failure of the plan's only run. Its report is written last, when it is known how much
    /// room the closing lines leave.
    only_failure: Option<(Job, Report, RunResult)>,
}

/// A run and its buffered output.
struct BufferedRun {
    case: TestCase,
    /// Whether the run is written in the format of `go test -v`.
    is_verbose: bool,
    /// Whether a `--- PASS` line is written if the run passes.
    has_pass_line: bool,
    /// The `=== RUN` line of a verbose run, until it has been written.
    run_line: Option<String>,
    text: String,
    /// The heading and the rest of the failure's report, which are written after `text`.
    report: Option<(String, String)>,
    end: Option<RunResult>,
}

/// The result and the duration of a finished run.
#[derive(Clone, Copy)]
struct RunResult {
    passed: bool,
    seconds: f64,
}

/// The totals of the current Go package: its tests since the last `ok` or `FAIL` line.
#[derive(Default)]
struct PackageTotals {
    seconds: f64,
    failed: bool,
}

impl<W: Write> GoTestReporter<W> {
    pub(crate) fn new(out: W, plan: &Plan) -> Self {
        let slot = |case: &TestCase| {
            // The course's Makefile of 2026 passes `-v` by default.
            let is_verbose =
                plan.verbose.unwrap_or(edition_of(case.part).properties().is_verbose_by_default);
            BufferedRun {
                case: *case,
                is_verbose,
                has_pass_line: plan.verbose.unwrap_or(is_verbose || case.title.is_empty()),
                run_line: is_verbose.then(|| run_line(case.name)),
                text: String::new(),
                report: None,
                end: None,
            }
        };
        let slots = plan.cases.iter().map(slot).collect();
        let (package, whole) = (PackageTotals::default(), plan.whole.clone());
        Self {
            out,
            slots,
            current: 0,
            package,
            whole,
            lines: 0,
            is_brief: plan.explains_one_failure,
            only_failure: None,
        }
    }

    /// Returns the output buffer of the run at `index` in the plan.
    fn buffered_run(&mut self, index: u64) -> &mut BufferedRun {
        let index =
            usize::try_from(index).expect("each test runs once, so the index fits into a usize");
        &mut self.slots[index]
    }

    /// Writes the buffered output in the order of the plan, up to and including the first
    /// unfinished run.
    fn write_ready_output(&mut self) -> io::Result<()> {
        while self.current < self.slots.len() {
            self.write_buffered_run(self.current)?;
            let Some(end) = self.slots[self.current].end else { break };
            self.package.seconds += end.seconds;
            self.package.failed |= !end.passed;
            self.current += 1;
            self.write_package_result_if_complete()?;
        }
        self.out.flush()
    }

    /// Writes a run's buffered output and its report.
    fn write_buffered_run(&mut self, index: usize) -> io::Result<()> {
        let mut text = std::mem::take(&mut self.slots[index].text);
        let has_started =
            index == self.current || !text.is_empty() || self.slots[index].end.is_some();
        if let Some(line) = self.slots[index].run_line.take_if(|_| has_started) {
            self.out.write_all(line.as_bytes())?;
        }
        if let Some((heading, message)) = self.slots[index].report.take() {
            // Count the lines that the whole output needs at least. Each remaining test takes two:
            // its title and its result.
            let needed = self.lines
                + text.lines().count()
                + 2 * (self.slots.len() - index)
                + LINES_RESERVED_FOR_SUMMARY;
            // `go test -v` prints a test's messages before its `--- FAIL` line.
            let (before, after) =
                if self.slots[index].is_verbose { ("", &*heading) } else { (&*heading, "") };
            text += before;
            // A whole report is the only one, so it stays however much the run has printed.
            if needed < OUTPUT_LINES_MAX || !self.is_brief {
                text += &message;
            }
            text += after;
        }
        self.lines += text.lines().count();
        self.out.write_all(text.as_bytes())
    }

    /// Writes the package's result line (`ok` or `FAIL`) if the run just written was the last of
    /// its package. As in Go, a package whose tests were all skipped is `ok`.
    fn write_package_result_if_complete(&mut self) -> io::Result<()> {
        let package = self.slots[self.current - 1].case.go_package();
        if self.slots.get(self.current).is_some_and(|next| next.case.go_package() == package) {
            return Ok(());
        }
        let PackageTotals { seconds, failed } = std::mem::take(&mut self.package);
        self.out.write_all(
            package_summary_lines(package, seconds, failed, self.whole.contains(&package))
                .as_bytes(),
        )
    }

    /// Writes all output that is still buffered, without waiting for unfinished runs, as after
    /// Ctrl-C.
    fn write_remaining_output(&mut self) -> io::Result<()> {
        (self.current..self.slots.len()).try_for_each(|index| self.write_buffered_run(index))
    }
}

impl<W: Write> Reporter for GoTestReporter<W> {
    fn start(&mut self, plan: &Plan) -> io::Result<()> {
        let note = clock_and_replay_note(plan.effective_clock(), plan.seed);
        writeln!(self.out, "seed {} ({note})", plan.seed)?;
        self.out.flush()
    }

    fn needs_progress_events(&self) -> bool {
        true
    }

    fn on_run_progress(&mut self, index: u64, step: SectionEvent) -> io::Result<()> {
        let text = step.printed.text() + &section_progress_line(&step.message);
        self.buffered_run(index).text += &text;
        self.write_ready_output()
    }

    fn on_run_finished(
        &mut self,
        job: &Job,
        outcome: JobOutcome,
        _totals: &Totals,
    ) -> io::Result<()> {
        let (passed, seconds) = (outcome.passed(), outcome.record.seconds);
        let skipped = outcome.skip_reason().is_some();
        let brief = (!passed && self.is_brief).then(|| heading_and_short_message(job, &outcome));
        let report = (!passed && !self.is_brief).then(|| build_and_save_report(job, &outcome));
        let mut text = without_duplicate_panic_messages(
            &outcome.output.text(),
            outcome.record.failure.as_ref(),
        );
        // Print no `--- PASS` line for a skipped run, which has already printed that it was
        // skipped.
        let slot = self.buffered_run(job.index);
        if passed && !skipped && slot.has_pass_line {
            text += &pass_line(job.case.name, seconds);
        }
        slot.text += &text;
        let result = RunResult { passed, seconds };
        match report {
            Some(report) => self.only_failure = Some((*job, report, result)),
            None => (slot.report, slot.end) = (brief, Some(result)),
        }
        self.write_ready_output()
    }

    fn unexplained_run(&self) -> Option<Job> {
        let (job, report, _) = self.only_failure.as_ref()?;
        report.is_worth_shrinking.then_some(*job)
    }

    fn on_all_runs_over(&mut self, totals: &Totals) -> io::Result<()> {
        if let Some((job, report, result)) = self.only_failure.take() {
            let summary = package_summary_lines(job.case.go_package(), result.seconds, true, false);
            let heading = report.heading.clone();
            let rest = report.below_heading(&(summary + &totals.closing_lines()));
            let slot = self.buffered_run(job.index);
            (slot.report, slot.end) = (Some((heading, rest)), Some(result));
            self.write_ready_output()?;
        }
        self.write_remaining_output()?;
        if totals.interrupted.is_some() {
            self.out.write_all(totals.table.text().as_bytes())?;
        }
        self.out.write_all(totals.closing_lines().as_bytes())?;
        self.out.flush()
    }
}

/// Removes the failure's panic message from the run's output, because the report shows it. Also
/// removes other servers' panics at the same source line.
fn without_duplicate_panic_messages(printed: &str, failure: Option<&Failure>) -> String {
    let Some(Failure { file, line, message, .. }) = failure else { return printed.to_owned() };
    let start = format!("{PANIC_PREFIX}{file}:{line}: ");
    let printed = printed.replace(&format!("{start}{message}\n"), "");
    printed.split_inclusive('\n').filter(|line| !line.starts_with(&start)).collect()
}

/// Returns the line to print when a section of a test begins or passes. Other messages give an
/// empty string.
fn section_progress_line(message: &RunMessage) -> String {
    match message {
        RunMessage::Begin(title) => title_line(title),
        RunMessage::Passed(section) => passed_line(section),
        _ => String::new(),
    }
}
