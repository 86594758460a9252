//! `lab statistics`: compares the figures after `... Passed --` with the course's published ones.
//!
//! | file | job |
//! | --- | --- |
//! | `course.toml` | the course's figures, and why ours differ |
//! | `compare` | finds unexplained differences |
//! | `page` | formats the terminal output and the page of tables |

mod compare;
mod page;

use std::{
    fs, io,
    process::{Command, Stdio},
};

use run_protocol::RunRecord;
use runner::{
    exit::{FAILED, PASSED, USAGE_ERROR},
    output::{print_line, print_note},
};
use serde::Deserialize;

use self::compare::{MeasuredStatistics, PublishedCourseStatistics, SectionComparison};
use super::cli;

/// The labs for which the course has published test figures, or at least the tests' duration.
const LABS: [&str; 3] = ["2", "3", "4"];

/// One result line of `lab test --format jsonl`. The final summary line does not have this form.
#[derive(Deserialize)]
struct RunResultLine {
    status: String,
    #[serde(flatten)]
    record: RunRecord,
}

/// Runs the official tests, compares, and returns the exit code.
pub(super) fn run(options: &cli::StatisticsArgs) -> io::Result<u8> {
    let course = PublishedCourseStatistics::load_embedded();
    let Some(measured) = measure(options)? else { return Ok(FAILED) };
    let rows = course.compared_with(&measured);
    if let Some(file) = &options.markdown
        && let Err(error) =
            fs::write(file, page::render_markdown_page(&course, &rows, &measured, options))
    {
        print_note(&format!("error: cannot write {}: {error}", file.display()));
        return Ok(USAGE_ERROR);
    }
    rows.iter().try_for_each(|row| print_line(&page::terminal_line(row)))?;
    let problems: Vec<String> =
        rows.iter().flat_map(SectionComparison::missing_or_unneeded_reasons).collect();
    problems.iter().for_each(|problem| print_note(problem));
    Ok(if problems.is_empty() { PASSED } else { FAILED })
}

/// Runs all official tests on the virtual clock. If one fails, prints a note and returns `None`.
fn measure(options: &cli::StatisticsArgs) -> io::Result<Option<MeasuredStatistics>> {
    let mut lab = Command::new(std::env::current_exe()?.with_file_name("lab"));
    lab.args([
        "test",
        "--format",
        "jsonl",
        "--clock",
        "virtual",
        "--seed",
        &options.seed.to_string(),
    ]);
    lab.args(["--runs", &options.runs.to_string(), "--"]).args(LABS);
    let output = lab.stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
    let lines = output.stdout.split(|byte| *byte == b'\n');
    let mut measured = MeasuredStatistics::default();
    for run in lines.filter_map(|line| serde_json::from_slice::<RunResultLine>(line).ok()) {
        if run.status != "passed" {
            print_note(&format!(
                "{} {} fails with seed {}",
                run.record.part, run.record.test, run.record.seed
            ));
            return Ok(None);
        }
        measured.add(&run.record);
    }
    if !output.status.success() {
        print_note(&format!("`lab test` failed with {}", output.status));
        return Ok(None);
    }
    Ok(Some(measured))
}
