//! CSV with a header and one row per test. Every row includes the submission's name, so that the
//! files of many submissions can be concatenated.

use run_protocol::Clock;
use serde::Serialize;

use crate::{
    result::{Grade, Status, TestGrade, Visibility},
    text::escape_formula,
};

/// The row of `results.csv` that has the result of one test. The fields' names are the headings.
#[derive(Serialize)]
struct Row<'a> {
    submission: String,
    build: &'static str,
    part: &'a str,
    test: &'a str,
    title: &'a str,
    official: bool,
    clock: Clock,
    status: Status,
    points: f64,
    points_max: f64,
    rule: &'a str,
    runs_planned: u64,
    runs_done: usize,
    runs_failed: usize,
    /// The total time of all runs, on the test's own clock.
    seconds: f64,
    /// The wall time of all runs together.
    wall_seconds: f64,
    visibility: Visibility,
}

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    for test in &grade.tests {
        writer
            .serialize(row(grade, test))
            .expect("a row has plain fields, and memory can be written");
    }
    writer.into_inner().expect("memory can be written")
}

fn row<'a>(grade: &Grade, test: &'a TestGrade) -> Row<'a> {
    Row {
        submission: escape_formula(&grade.submission),
        build: grade.build.state_name(),
        part: &test.part,
        test: &test.name,
        title: &test.title,
        official: test.official,
        clock: test.clock,
        status: test.status,
        points: test.points,
        points_max: test.points_max,
        rule: &test.rule,
        runs_planned: test.planned,
        runs_done: test.runs.len(),
        runs_failed: test.failures().count(),
        seconds: test.total_run_seconds(|run| run.seconds),
        wall_seconds: test.total_run_seconds(|run| run.wall_seconds),
        visibility: test.visibility,
    }
}
