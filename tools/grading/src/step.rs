//! `lab grade-step`: reports one part of a grade as a workflow step. The exit code says whether the
//! part has full points.

use std::{
    fs::OpenOptions,
    io::{self, Write},
    path::{Path, PathBuf},
};

use anyhow::{Result, anyhow};
use clap::Args;
use run_protocol::shell;
use runner::{
    exit::{FAILED, PASSED},
    output::indented,
};

use super::{
    files::read_report,
    report::{
        CLASSROOM_JSON,
        classroom::{ClassroomReport, Outcome, Part},
    },
    report_usage_error,
};

/// Help text shown below the options.
pub const HELP: &str = "\
  lab grade-step --out results --part 2A
  lab grade-step --out results --part 2A --result \"$GITHUB_OUTPUT\"

Reads the reports that `lab grade --out results` has written. With --result, the step gets an output
called `result`, which holds the points of each test as base64-encoded JSON.

Exit codes:
  0  the part has all its points
  1  the part has lost points, or some of its tests were not run
  2  usage error: there is no such part, or there are no reports
  5  FILE cannot be written";

/// The options of `lab grade-step`.
#[derive(Args)]
pub struct Options {
    /// The folder that `lab grade` has written to
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// The part, e.g. 2A
    #[arg(long, value_name = "PART")]
    part: String,
    /// Append `result=…` to FILE, in the format of GitHub's step outputs
    #[arg(long, value_name = "FILE")]
    result: Option<PathBuf>,
}

/// Runs `lab grade-step`, which is one step of a CI workflow. Prints the result of the requested
/// part of the lab, and returns the exit code.
///
/// # Errors
/// If standard output is closed, or a file cannot be written.
pub fn run_grade_step(options: &Options) -> io::Result<u8> {
    report_part(options, &mut io::stdout())
}

/// Like [`run_grade_step`], but prints to `output`.
fn report_part(options: &Options, output: &mut impl Write) -> io::Result<u8> {
    let part = match read_part_result(&options.out, &options.part) {
        Ok(part) => part,
        Err(problem) => return report_usage_error(problem),
    };
    if let Some(file) = &options.result {
        // A step of a GitHub workflow sets an output by appending a line `name=value` to this file.
        // The step that reports the points reads that output.
        let line = format!("result={}\n", part.result);
        OpenOptions::new().create(true).append(true).open(file)?.write_all(line.as_bytes())?;
    }
    output.write_all(format_part_result(&part).as_bytes())?;
    Ok(if part.status == Outcome::Pass { PASSED } else { FAILED })
}

/// Finds the requested part in the results that `lab grade` wrote to `out`.
fn read_part_result(out: &Path, name: &str) -> Result<Part> {
    let file = out.join(CLASSROOM_JSON);
    let classroom: ClassroomReport =
        read_report(&file, &format!("; run `lab grade … --out {}` first", shell::quote_path(out)))?;
    let all: Vec<Part> = classroom.parts.into_iter().chain(classroom.steps).collect();
    let names: Vec<String> = all.iter().map(|part| part.part.clone()).collect();
    let found = all.into_iter().find(|part| part.part.eq_ignore_ascii_case(name));
    found.ok_or_else(|| {
        anyhow!("{} has no part {name}; its parts are {}", file.display(), names.join(" "))
    })
}

/// Formats the verdict and points of each test in the part, followed by the part's total.
fn format_part_result(part: &Part) -> String {
    let mut text = String::new();
    for test in part.decode_tests().unwrap_or_default() {
        let word = match test.status {
            _ if test.skipped => "skipped",
            Outcome::Pass => "passed",
            Outcome::Fail => "FAILED",
            Outcome::Error => "not run",
        };
        text += &format!("{word:8} {:>6.2}  {}\n", test.score, test.name);
        text += &indented(&test.message, 4);
    }
    text + &format!("part {}: {:.2} of {:.2} points\n", part.part, part.score, part.max_score)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use runner::exit::USAGE_ERROR;

    use super::*;
    use crate::report::{tests::grade_with_mixed_results, write_all};

    fn options(out: &Path, part: &str, result: Option<PathBuf>) -> Options {
        Options { out: out.to_owned(), part: part.to_owned(), result }
    }

    /// The exit code tells the CI workflow whether the part passed, and the step's output `result`
    /// contains the points.
    #[test]
    fn the_exit_code_shows_whether_the_part_passed() {
        let folder = tempfile::tempdir().expect("a folder");
        write_all(&grade_with_mixed_results(), folder.path()).expect("written");
        let output = folder.path().join("github-output");
        let ask = |part| {
            report_part(&options(folder.path(), part, Some(output.clone())), &mut io::sink())
                .expect("output works")
        };
        assert_eq!((ask("2A"), ask("2B")), (PASSED, FAILED));
        let lines = fs::read_to_string(&output).expect("a file");
        assert_eq!(
            lines.lines().filter(|line| line.starts_with("result=ey")).count(),
            2,
            "{lines}"
        );
    }

    #[test]
    fn bad_options_are_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let complaint =
            |part| read_part_result(folder.path(), part).err().expect("a refusal").to_string();
        assert!(complaint("2A").contains("lab grade … --out"));
        write_all(&grade_with_mixed_results(), folder.path()).expect("written");
        assert!(
            complaint("2Z").contains("has no part 2Z; its parts are 2A 2B"),
            "{}",
            complaint("2Z")
        );
        fs::write(folder.path().join(CLASSROOM_JSON), "{").expect("written");
        assert!(complaint("2A").contains("is not a valid report of `lab grade`"));
        assert_eq!(
            run_grade_step(&options(folder.path(), "2A", None)).expect("no output"),
            USAGE_ERROR
        );
    }
}
