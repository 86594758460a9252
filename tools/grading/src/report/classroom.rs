//! Writes one result per part, for the steps of a CI workflow. The output of a step is JSON in
//! base64.

use base64::{Engine, engine::general_purpose::STANDARD};
use serde::{Deserialize, Serialize};

use super::{describe, to_indented_json};
use crate::{
    result::{BuildOutcome, Grade, Status, TestGrade},
    summary::Totals,
    text::{PartToKeep, shorten},
};

/// The maximum number of lines shown for a failure.
const LINES_MAX: usize = 20;
/// The size limit of one test's message. Each part's result is passed in an environment variable,
/// and Linux allows 128 KiB per variable.
const BYTES_MAX: usize = 2000;

/// The contents of `classroom.json`: one result per part, in the course's order.
#[derive(Serialize, Deserialize)]
pub(crate) struct ClassroomReport {
    pub(crate) parts: Vec<Part>,
    /// The same tests by step, such as `3A`. Steps that have the name of a part are left out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) steps: Vec<Part>,
}

/// The result of one part of the lab. Its status and points can be read without decoding `result`.
#[derive(Serialize, Deserialize)]
pub(crate) struct Part {
    /// The name of the part, such as `2A`.
    pub(crate) part: String,
    /// `pass` if the part has all its points, `fail` if it lost some, and `error` if a test was not
    /// run.
    pub(crate) status: Outcome,
    pub(crate) score: f64,
    pub(crate) max_score: f64,
    /// The part's [`StepResult`] as base64-encoded JSON. A step of a CI workflow sets its output
    /// `result` to this value.
    pub(crate) result: String,
}

/// The result of one part, in the format that a step of a CI workflow passes to GitHub Classroom's
/// reporter.
#[derive(Serialize, Deserialize)]
pub(crate) struct StepResult {
    /// The version of the format.
    version: u32,
    /// The combined status of all tests.
    status: Outcome,
    max_score: f64,
    pub(crate) tests: Vec<StepTestResult>,
}

/// The result of one test within a [`StepResult`].
#[derive(Serialize, Deserialize)]
pub(crate) struct StepTestResult {
    pub(crate) name: String,
    pub(crate) status: Outcome,
    pub(crate) score: f64,
    /// The failure message or the reason for a skip. It is empty if the test passed.
    pub(crate) message: String,
    /// Whether the test skipped itself. The format has no status for that, so `status` then says
    /// only whether the test earned its points.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) skipped: bool,
}

/// The outcome of a test or part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Outcome {
    /// All points were earned.
    Pass,
    /// Some or all points were lost.
    Fail,
    /// The outcome is unknown, because a test was not run or a problem with the grader or the
    /// machine kept it from being graded.
    Error,
}

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let parts = grade.parts().map(|one| to_classroom_part(grade, one.name, one.tests.iter()));
    let steps = grade.steps().filter(|step| grade.parts().all(|part| part.name != step.name));
    let steps = steps.map(|step| to_classroom_part(grade, step.name, step.tests.iter().copied()));
    to_indented_json(&ClassroomReport { parts: parts.collect(), steps: steps.collect() })
}

fn to_classroom_part<'a>(
    grade: &Grade,
    name: &str,
    tests: impl Iterator<Item = &'a TestGrade> + Clone,
) -> Part {
    let Totals { points: score, points_max: max_score, .. } = Totals::sum_tests(tests.clone());
    let tests: Vec<StepTestResult> = tests.map(|test| to_step_test(grade, test)).collect();
    let status = tests.iter().map(|test| test.status).max().unwrap_or(Outcome::Error);
    let result = StepResult { version: 1, status, max_score, tests };
    let result = serde_json::to_vec(&result).expect("all JSON keys are strings");
    Part { part: name.to_owned(), status, score, max_score, result: STANDARD.encode(result) }
}

fn to_step_test(grade: &Grade, test: &TestGrade) -> StepTestResult {
    let (status, message) = match (test.status, &grade.build) {
        (Status::Passed, _) => (Outcome::Pass, String::new()),
        (Status::Skipped, _) if test.has_all_points() => {
            (Outcome::Pass, describe::verdict_line(test))
        }
        (Status::Failed | Status::Skipped, _) => (Outcome::Fail, describe::test_report(test)),
        (Status::Ungraded, _) => (Outcome::Error, describe::test_report(test)),
        (Status::NotRun, BuildOutcome::Refused(reason)) => {
            (Outcome::Error, format!("not run: {reason}"))
        }
        (Status::NotRun, BuildOutcome::Failed(errors)) => {
            (Outcome::Error, format!("not run: the submission does not compile\n{errors}"))
        }
        (Status::NotRun, _) => (Outcome::Error, "not run".to_owned()),
    };
    let message =
        shorten(&shorten(&message, PartToKeep::Lines(LINES_MAX)), PartToKeep::Page(BYTES_MAX));
    let skipped = test.status == Status::Skipped;
    StepTestResult { name: test.name.clone(), status, score: test.points, message, skipped }
}

impl Part {
    /// Decodes the tests of the part, or returns `None` if the result is malformed.
    pub(crate) fn decode_tests(&self) -> Option<Vec<StepTestResult>> {
        let json = STANDARD.decode(&self.result).ok()?;
        Some(serde_json::from_slice::<StepResult>(&json).ok()?.tests)
    }
}
