//! Writes `results.jsonl`, which has one JSON object per line: a header, one line per test, and a
//! summary.

use run_protocol::{Clock, Failure};
use serde::Serialize;

use crate::{
    result::{Grade, RunGrade, Status, TestGrade, Visibility},
    summary::Totals,
};

/// The first line of `results.jsonl`, which describes the submission and its build.
#[derive(Serialize)]
struct Header<'a> {
    /// Version of the format.
    grade: u32,
    submission: &'a str,
    build: &'static str,
    /// The compiler's errors, or the reason for the refusal.
    #[serde(skip_serializing_if = "str::is_empty")]
    build_output: &'a str,
    notes: &'a [String],
    /// The number of test lines before the summary.
    tests: usize,
}

/// The line of `results.jsonl` that has the result of one test.
#[derive(Serialize)]
struct TestLine<'a> {
    part: &'a str,
    test: &'a str,
    title: &'a str,
    official: bool,
    clock: Clock,
    status: Status,
    points: f64,
    points_max: f64,
    rule: &'a str,
    planned: u64,
    runs: Vec<Run<'a>>,
    visibility: Visibility,
}

/// The result of one run, within a test's line of `results.jsonl`.
#[derive(Serialize)]
struct Run<'a> {
    /// The seed, or `null` if it is hidden.
    seed: Option<u64>,
    seconds: f64,
    wall_seconds: f64,
    failure: Option<&'a Failure>,
    /// Why the test skipped itself in this run.
    #[serde(skip_serializing_if = "Option::is_none")]
    skipped: Option<&'a str>,
    #[serde(skip_serializing_if = "str::is_empty")]
    output: &'a str,
}

/// The last line of `results.jsonl`, which has the totals.
#[derive(Serialize)]
struct Summary {
    /// `finished`, or `unfinished` if something is left to be run.
    summary: &'static str,
    #[serde(flatten)]
    totals: Totals,
    wall_seconds: f64,
}

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let header = Header {
        grade: 1,
        submission: &grade.submission,
        build: grade.build.state_name(),
        build_output: grade.build.error().unwrap_or_default(),
        notes: &grade.notes,
        tests: grade.tests.len(),
    };
    let tests: String =
        grade.tests.iter().map(|test| to_json_line(&to_test_record(test))).collect();
    let summary = if grade.finished { "finished" } else { "unfinished" };
    let summary = Summary { summary, totals: grade.totals(), wall_seconds: grade.wall_seconds };
    (to_json_line(&header) + &tests + &to_json_line(&summary)).into_bytes()
}

fn to_json_line(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all JSON keys are strings") + "\n"
}

/// Converts a test's grade to its line in `results.jsonl`.
fn to_test_record(test: &TestGrade) -> TestLine<'_> {
    TestLine {
        part: &test.part,
        test: &test.name,
        title: &test.title,
        official: test.official,
        clock: test.clock,
        status: test.status,
        points: test.points,
        points_max: test.points_max,
        rule: &test.rule,
        planned: test.planned,
        runs: test.runs.iter().map(to_run_record).collect(),
        visibility: test.visibility,
    }
}

fn to_run_record(run: &RunGrade) -> Run<'_> {
    Run {
        seed: (!run.hidden).then_some(run.seed),
        seconds: run.seconds,
        wall_seconds: run.wall_seconds,
        failure: run.failure.as_ref(),
        skipped: run.skip_reason(),
        output: &run.output,
    }
}
