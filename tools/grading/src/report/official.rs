//! Imitates the output of `go test` for the course's tests, so that existing scripts can read a
//! grade. A test with several runs is represented by its first failed run if the test failed, and
//! otherwise by its first passing run.

use run_protocol::course::edition_of;
use runner::words::{
    package_summary_lines, pass_line, passed_line, run_line, title_line, untitled_test_pass_line,
};

use super::describe;
use crate::result::{Grade, RunGrade, Status, TestGrade};

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let packages = grade.tests.chunk_by(|one, next| {
        run_protocol::go_package_of_part(&one.part) == run_protocol::go_package_of_part(&next.part)
    });
    packages.flat_map(|tests| format_go_package(tests, grade).into_bytes()).collect()
}

/// Formats the tests of one Go package of the course as `go test` prints them.
fn format_go_package(tests: &[TestGrade], grade: &Grade) -> String {
    let name = run_protocol::go_package_of_part(&tests[0].part);
    if let Some(error) = grade.build.error() {
        return format!("# {name}\n{}\nFAIL\t{name} [build failed]\n", error.trim_end());
    }
    let seconds =
        tests.iter().filter_map(representative_run).fold(0.0, |sum, run| sum + run.seconds);
    let failed = tests.iter().any(|test| !test.has_all_points());
    tests.iter().map(format_go_test).collect::<String>()
        + &package_summary_lines(name, seconds, failed, true)
}

/// Formats one test as `go test` prints it.
fn format_go_test(test: &TestGrade) -> String {
    let Some(run) = representative_run(test) else {
        return format!("--- SKIP: {} (0.00s)\n    {}\n", test.name, describe::verdict_line(test));
    };
    let sections =
        run.sections.iter().map(|section| title_line(&section.title) + &passed_line(section));
    let is_verbose = edition_of(&test.part).properties().is_verbose_by_default;
    let end = match &run.failure {
        Some(failure) => describe::failed_run_report(test, run, failure),
        None if is_verbose => pass_line(&test.name, run.seconds),
        None => untitled_test_pass_line(&test.title, &test.name, run.seconds),
    };
    is_verbose.then(|| run_line(&test.name)).into_iter().chain(sections).chain([end]).collect()
}

/// Returns the run whose output is printed for the test, or `None` if the test has neither passed
/// nor failed.
fn representative_run(test: &TestGrade) -> Option<&RunGrade> {
    let failed = test.status == Status::Failed;
    let fits =
        test.runs.iter().find(|run| if failed { run.failure.is_some() } else { run.has_passed() });
    fits.or(test.runs.first()).filter(|_| failed || test.status == Status::Passed)
}
