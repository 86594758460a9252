//! JUnit XML in nextest's dialect, with one suite per part and one case per test. Additional failed
//! runs are written as reruns: `flakyFailure` if the test passed anyway, and `rerunFailure` if not.

use std::time::Duration;

use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestRerun, TestSuite};
use run_protocol::Failure;
use runner::failure;

use super::describe;
use crate::{
    result::{BuildOutcome, Grade, RunGrade, Status, TestGrade},
    text::first_line,
};

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let mut report = Report::new(grade.submission.as_str());
    report.set_time(seconds_to_duration(grade.wall_seconds));
    report.add_test_suite(build_result_as_suite(grade));
    for part in grade.parts() {
        let mut suite = TestSuite::new(part.name);
        let runs = part.tests.iter().flat_map(|test| &test.runs);
        suite.set_time(seconds_to_duration(runs.fold(0.0, |sum, run| sum + run.wall_seconds)));
        suite.add_test_cases(part.tests.iter().map(to_junit_case));
        report.add_test_suite(suite);
    }
    let mut bytes = report.to_string().expect("cleaned text is valid XML").into_bytes();
    if !bytes.ends_with(b"\n") {
        bytes.push(b'\n');
    }
    bytes
}

/// Reports the build as a suite with one case, so that a submission that does not compile is shown
/// as failed, with the reason.
fn build_result_as_suite(grade: &Grade) -> TestSuite {
    let status = match &grade.build {
        BuildOutcome::Done => TestCaseStatus::success(),
        BuildOutcome::Unfinished => skipped_status("not built yet"),
        BuildOutcome::Refused(reason) => {
            failure_status(NonSuccessKind::Error, "build", "refused", reason)
        }
        BuildOutcome::Failed(errors) => {
            failure_status(NonSuccessKind::Error, "build", "does not compile", errors)
        }
    };
    let mut case = TestCase::new("build", status);
    case.set_classname("build").set_time(Duration::ZERO);
    if !grade.notes.is_empty() {
        case.set_system_out(grade.notes.join("\n"));
    }
    let mut suite = TestSuite::new("build");
    suite.add_test_case(case);
    suite
}

fn to_junit_case(test: &TestGrade) -> TestCase {
    let mut case = TestCase::new(test.name.as_str(), junit_status(test));
    case.set_classname(test.part.as_str())
        .set_time(seconds_to_duration(test.total_run_seconds(|run| run.wall_seconds)));
    // JUnit XML has no field for points, so they are written as properties.
    case.add_property(("points", test.points.to_string().as_str()));
    case.add_property(("points_max", test.points_max.to_string().as_str()));
    case
}

/// Converts a test's result to a JUnit status.
fn junit_status(test: &TestGrade) -> TestCaseStatus {
    let mut failures = test.failures();
    let mut status = match test.status {
        Status::NotRun => return skipped_status("not run"),
        Status::Skipped => return skipped_status(&describe::verdict_line(test)),
        Status::Passed => TestCaseStatus::success(),
        Status::Failed | Status::Ungraded => match failures.next() {
            Some((run, first)) => {
                let text = describe::failed_run_report(test, run, first);
                failure_status(
                    junit_failure_kind(run),
                    failure::failure_kind_name(first.kind),
                    first_line(&first.message),
                    &text,
                )
            }
            None => failure_status(
                NonSuccessKind::Failure,
                "points",
                &describe::verdict_line(test),
                &describe::verdict_line(test),
            ),
        },
    };
    status.add_reruns(failures.map(|(run, failure)| to_junit_rerun(test, run, failure)));
    status
}

fn failure_status(kind: NonSuccessKind, name: &str, message: &str, text: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::non_success(kind);
    status.set_type(name).set_message(message).set_description(text);
    status
}

fn skipped_status(why: &str) -> TestCaseStatus {
    let mut status = TestCaseStatus::skipped();
    status.set_message(why);
    status
}

/// Converts a failed run to a JUnit rerun, which is how further runs of one test are reported.
fn to_junit_rerun(test: &TestGrade, run: &RunGrade, failure: &Failure) -> TestRerun {
    let mut rerun = TestRerun::new(junit_failure_kind(run));
    rerun
        .set_time(seconds_to_duration(run.wall_seconds))
        .set_type(failure::failure_kind_name(failure.kind));
    rerun
        .set_message(first_line(&failure.message))
        .set_description(describe::failed_run_report(test, run, failure));
    rerun
}

/// Classifies a failure as a JUnit error if it is not the submission's fault.
fn junit_failure_kind(run: &RunGrade) -> NonSuccessKind {
    if run.is_inconclusive() { NonSuccessKind::Error } else { NonSuccessKind::Failure }
}

/// Converts seconds to a duration. Invalid values, such as NaN, become zero.
fn seconds_to_duration(seconds: f64) -> Duration {
    Duration::try_from_secs_f64(seconds).unwrap_or_default()
}
