//! Helpers that run the `lab` command.

use std::process::{Command, Output};

use tempfile::TempDir;

use super::programs::lab_program_path;

/// Runs `lab` in a temporary folder, without the user's `LAB_` environment variables.
pub struct LabRunner {
    /// The working directory.
    pub folder: TempDir,
}

impl Default for LabRunner {
    /// Creates an empty working directory.
    fn default() -> Self {
        Self { folder: tempfile::tempdir().expect("a temporary folder can be made") }
    }
}

impl LabRunner {
    /// Creates an empty working directory.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a command that runs `lab` with these arguments, so that the caller can configure it
    /// further.
    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(lab_program_path());
        command.args(arguments).current_dir(self.folder.path());
        for name in ["SEED", "RUNS", "JOBS", "CLOCK", "TIME_LIMIT"] {
            command.env_remove(format!("LAB_{name}"));
        }
        command.env_remove("RUST_BACKTRACE");
        // Outside a workspace, the traces of failures are written to the temporary folder.
        command.env("TMPDIR", self.folder.path());
        command
    }

    /// Runs `lab` and waits for it to exit.
    pub fn run(&self, arguments: &[&str]) -> Output {
        self.command(arguments).output().expect("lab can be started")
    }
}

/// Runs `lab`, checks its exit code, and returns its standard output.
#[track_caller]
pub fn run_lab_expecting_code(code: i32, arguments: &[&str]) -> String {
    let output = LabRunner::new().run(arguments);
    let (stdout, stderr) = (output_to_string(&output.stdout), output_to_string(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "lab {arguments:?}\n{stdout}{stderr}");
    stdout
}

/// Runs `lab` with arguments that it must refuse, and returns its error message.
#[track_caller]
pub fn run_lab_expecting_refusal(code: i32, arguments: &[&str]) -> String {
    let output = LabRunner::new().run(arguments);
    let (stdout, stderr) = (output_to_string(&output.stdout), output_to_string(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "lab {arguments:?}\n{stdout}{stderr}");
    assert_eq!(stdout, "", "a refused command must print nothing on standard output");
    stderr
}

/// Converts a program's output to text.
pub fn output_to_string(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Returns the path of the full report that a screen names.
#[track_caller]
pub fn report_file(screen: &str) -> &str {
    let row = screen.lines().find_map(|line| line.strip_prefix("more:   "));
    let row = row.unwrap_or_else(|| panic!("no report is named in:\n{screen}"));
    row.split_once("  (").map_or(row, |(file, _remark)| file)
}

/// Joins the lines that a screen has wrapped.
pub fn unwrapped(screen: &str) -> String {
    screen.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Panics unless `text` contains all of `parts`.
#[track_caller]
pub fn assert_contains_all(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing in:\n{text}");
    }
}
