//! Gradescope's `results.json`, with only the fields in its specification.
//!
//! An overall score would override the tests' scores, so it is written only if some test has no
//! score.

use serde::Serialize;

use super::{describe, to_indented_json};
use crate::result::{BuildOutcome, Grade, LeaderboardEntry, Status, TestGrade, Visibility};

/// The top-level object of Gradescope's `results.json`.
#[derive(Serialize)]
struct Results {
    #[serde(skip_serializing_if = "Option::is_none")]
    score: Option<f64>,
    /// The wall time of the grading, rounded up to whole seconds.
    execution_time: u64,
    output: String,
    output_format: &'static str,
    test_output_format: &'static str,
    test_name_format: &'static str,
    tests: Vec<TestResult>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    leaderboard: Vec<GradescopeLeaderboardEntry>,
}

/// The result of one test in Gradescope's `results.json`.
#[derive(Serialize)]
struct TestResult {
    /// The points earned. `None` for an ungraded test, which is different from zero points.
    #[serde(skip_serializing_if = "Option::is_none")]
    score: Option<f64>,
    max_score: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'static str>,
    name: String,
    number: String,
    output: String,
    tags: Vec<String>,
    visibility: Visibility,
}

/// An entry of Gradescope's leaderboard.
#[derive(Serialize)]
struct GradescopeLeaderboardEntry {
    name: String,
    value: f64,
    order: &'static str,
}

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let open = grade.visibility == Visibility::Visible;
    // Gradescope can hide only the output of tests. If the policy hides the build's output, it is
    // therefore reported as a test without points.
    let closed = (!open).then(|| build_output_as_test(grade));
    let numbered = grade.parts().flat_map(|part| (1..).zip(part.tests).map(to_numbered_test));
    let tests: Vec<TestResult> = closed.into_iter().chain(numbered).collect();
    let is_incomplete = tests.is_empty() || tests.iter().any(|test| test.score.is_none());
    to_indented_json(&Results {
        score: is_incomplete.then(|| grade.totals().points),
        execution_time: grade.wall_seconds.ceil() as u64,
        output: if open { overview(grade) } else { describe_progress(grade) },
        output_format: "text",
        test_output_format: "text",
        test_name_format: "text",
        tests,
        leaderboard: grade.leaderboard.iter().map(to_leaderboard_entry).collect(),
    })
}

/// Converts a test to Gradescope's format. `number` is its position within its part, which gives
/// numbers such as `2A.1`, `2A.2` and `2B.1`.
fn to_numbered_test((number, test): (usize, &TestGrade)) -> TestResult {
    let kind = if test.official { "official" } else { "extra" };
    TestResult {
        score: (test.status != Status::Ungraded).then_some(test.points),
        max_score: test.points_max,
        // Gradescope supports only `passed` and `failed`. A test that was not run is therefore
        // reported as failed, and its output says that it was not run. A skipped test has only its
        // score and its output.
        status: match test.status {
            Status::Passed => Some("passed"),
            Status::Failed | Status::NotRun => Some("failed"),
            Status::Skipped | Status::Ungraded => None,
        },
        name: if test.title.is_empty() {
            test.name.clone()
        } else {
            format!("{}: {}", test.name, test.title)
        },
        number: format!("{}.{number}", test.part),
        output: describe::test_report(test),
        tags: vec![test.part.clone(), kind.to_owned()],
        visibility: test.visibility,
    }
}

/// Returns an entry without points that reports the build's output as if it were a test.
fn build_output_as_test(grade: &Grade) -> TestResult {
    TestResult {
        score: Some(0.0),
        max_score: 0.0,
        status: Some(if grade.build == BuildOutcome::Done { "passed" } else { "failed" }),
        name: "build".to_owned(),
        number: "0".to_owned(),
        output: overview(grade),
        tags: vec!["build".to_owned()],
        visibility: grade.visibility,
    }
}

/// Returns the progress, the compiler's errors, and the notes.
fn overview(grade: &Grade) -> String {
    let build = grade.build.error().map_or_else(String::new, |error| format!("{error}\n"));
    grade
        .notes
        .iter()
        .fold(describe_progress(grade) + &build, |text, note| text + "note: " + note + "\n")
}

/// Returns a sentence that says how far the build and the tests have got.
fn describe_progress(grade: &Grade) -> String {
    let text = match &grade.build {
        BuildOutcome::Unfinished if grade.ungraded_points_and_reason().is_some() => {
            "The submission could not be built because of a problem with the grader. It must be graded again."
        }
        BuildOutcome::Unfinished => {
            "The submission is still being built. If this message remains, grading ran out of time."
        }
        BuildOutcome::Refused(_) => "The submission was refused.",
        BuildOutcome::Failed(_) => "The submission does not compile.",
        BuildOutcome::Done if grade.ungraded_points_and_reason().is_some() => {
            "The submission was built, but some tests could not be graded. They have to be run again."
        }
        BuildOutcome::Done if grade.finished => "The submission was built, and all tests were run.",
        BuildOutcome::Done => {
            "The submission was built, but some tests have not run yet. If this message remains, grading ran out of time."
        }
    };
    format!("{text}\n")
}

fn to_leaderboard_entry(leader: &LeaderboardEntry) -> GradescopeLeaderboardEntry {
    let order = if leader.ascending { "asc" } else { "desc" };
    GradescopeLeaderboardEntry { name: leader.name.clone(), value: leader.value, order }
}
