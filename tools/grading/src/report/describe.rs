//! Describes the result of a test for human readers.

use run_protocol::{Clock, Failure, TestKind};
use runner::{failure, output::indented, select, suites, words::repetition_label};

use super::redact::HIDDEN_SEED_PLACEHOLDER;
use crate::{
    result::{RunGrade, Status, TestGrade},
    text::{PartToKeep, first_line, shorten},
};

/// The number of a test's failed runs that are shown in full. Further runs probably fail in the
/// same way.
const SHOWN_RUNS_MAX: usize = 3;

/// Returns one line that says how many runs failed, and what the rule requires.
pub(crate) fn verdict_line(test: &TestGrade) -> String {
    let (failed, done) = (test.failures().count(), test.runs.len());
    let mut others = match test.runs.iter().filter_map(RunGrade::skip_reason).count() {
        0 => String::new(),
        skipped => format!(", {skipped} were skipped"),
    };
    // No further runs are made once the verdict is certain or time has run out.
    if (done as u64) < test.planned {
        others += &format!(", {} were planned", test.planned);
    }
    let fault = first_line(test.ungraded_reason().unwrap_or_default());
    match test.status {
        Status::NotRun if done > 0 => format!("not finished after {done} of {} runs", test.planned),
        Status::NotRun => "not run".to_owned(),
        // The last run of an ungraded test is the one without a result.
        Status::Ungraded if done > 1 => {
            format!("ungraded: {fault}; it has to be run again ({} runs were made)", done - 1)
        }
        Status::Ungraded => format!("ungraded: {fault}; it has to be run again"),
        Status::Passed => {
            format!("passed: {failed} of {done} runs failed{others} (rule: {})", test.rule)
        }
        Status::Skipped => skip_line(test),
        Status::Failed => {
            format!("failed: {failed} of {done} runs failed{others} (rule: {})", test.rule)
        }
    }
}

/// Returns one line that says why a test was skipped, and whether it earns its points.
fn skip_line(test: &TestGrade) -> String {
    let reason = test.runs.iter().find_map(RunGrade::skip_reason).map_or("", first_line);
    let points = if test.has_all_points() {
        "this costs no points"
    } else {
        "it earns no points, because its part fails most of its official tests"
    };
    format!("skipped: {reason}; {points}")
}

/// Describes a test completely: the verdict, the first failures in full, the diagnosis, and the
/// smallest cause.
pub(super) fn test_report(test: &TestGrade) -> String {
    shortened_test_report(test, usize::MAX)
}

/// Like [`test_report`], but with about `lines_max` lines for each failed run and for the smallest
/// cause. The diagnosis and the replay commands are never cut.
pub(super) fn shortened_test_report(test: &TestGrade, lines_max: usize) -> String {
    verdict_and_failed_runs(test, lines_max)
        + &indented(&test.diagnosis.join("\n"), 4)
        + &describe_shrunk_failure(test, lines_max)
}

/// Describes the faults and events that remain after shrinking the test's first failed run. Reports
/// call them the smallest cause. If there are more than `lines_max` lines, the first ones are
/// omitted, because the failure is at the end.
fn describe_shrunk_failure(test: &TestGrade, lines_max: usize) -> String {
    let more = test.cause.len().saturating_sub(lines_max);
    let left_out = if more > 0 {
        format!("        [{more} earlier lines not shown]\n")
    } else {
        String::new()
    };
    match &test.cause[more..] {
        [] => String::new(),
        lines => format!("    the smallest cause:\n{left_out}{}", indented(&lines.join("\n"), 8)),
    }
}

/// Returns the verdict and the first failures in full, or the suggested fix if there is no verdict.
fn verdict_and_failed_runs(test: &TestGrade, lines_max: usize) -> String {
    let mut text = verdict_line(test) + "\n";
    if let Some((_, fix)) = test.ungraded_reason().and_then(|fault| fault.split_once('\n')) {
        return text + &indented(fix, 4);
    }
    text.extend(
        test.failures()
            .take(SHOWN_RUNS_MAX)
            .map(|(one, failure)| shortened_run_report(test, one, failure, lines_max)),
    );
    match test.failures().skip(SHOWN_RUNS_MAX).count() {
        0 => text,
        more => text + &format!("and {more} further runs that failed\n"),
    }
}

/// Describes a failed run.
pub(super) fn failed_run_report(test: &TestGrade, run: &RunGrade, failure: &Failure) -> String {
    shortened_run_report(test, run, failure, usize::MAX)
}

fn shortened_run_report(
    test: &TestGrade,
    run: &RunGrade,
    failure: &Failure,
    lines_max: usize,
) -> String {
    let mut text = failure::format_failure_report(&test.name, failure);
    if run.is_failed_for_time {
        // This line says that the run made progress, but the time may have run out before it began.
        text = text.replace(&failure::kind_line(failure), "");
    }
    if !run.output.is_empty() {
        text += &format!("    printed:\n{}", indented(&run.output, 8));
    }
    shorten(&text, PartToKeep::Lines(lines_max))
        + &format!("    {}: {}\n", repetition_label(test.clock), replay_command(test, run))
}

/// Returns the command with which a student can replay the run, or `hidden seed` if its seed is
/// hidden.
pub(crate) fn replay_command(test: &TestGrade, run: &RunGrade) -> String {
    if run.hidden {
        return HIDDEN_SEED_PLACEHOLDER.to_owned();
    }
    let cases = suites::cases();
    let case = cases.iter().find(|case| case.part == test.part && case.name == test.name);
    if case.is_some_and(|case| case.kind == TestKind::World) {
        return format!("make explore-{} SEED={}", test.part, run.seed);
    }
    let pattern = case
        .map_or_else(|| test.name.clone(), |case| select::unique_pattern_for_test(case, &cases));
    let always_real = case.is_some_and(|case| case.real_clock);
    let clock = if test.clock == Clock::Real && !always_real { " CLOCK=real" } else { "" };
    let isolated = if run.isolated { " ISOLATE=1" } else { "" };
    let strict = if run.strict { " ARGS=--strict" } else { "" };
    format!("make test-{} TEST={pattern} SEED={}{clock}{isolated}{strict}", test.part, run.seed)
}
