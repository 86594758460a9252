//! The program that watching asks: `lab`, with the suites that cargo has just built.

use std::{
    env, io,
    path::Path,
    process::{Output, Stdio},
};

use protocol::{Section, course};
use runner::{exit::FAILED, suites, words::WARNED_RUN};
use serde_json::Value;
use tokio::process::Command;

use super::round::Run;
use crate::cli;

/// After all is green, before anybody has thought of the next line.
const EXPLORE_SECONDS: &str = "10";

/// So many hints has a test, one thing after the other.
pub(super) const HINT_LEVELS: usize = 3;

/// The `lab` next to this program, with suites from a folder.
fn lab(folder: &Path) -> io::Result<Command> {
    let mut command = plain_lab()?;
    suites::elsewhere(&mut command, folder);
    Ok(command)
}

fn plain_lab() -> io::Result<Command> {
    let mut command = Command::new(env::current_exe()?.with_file_name("lab"));
    command.stdin(Stdio::null()).kill_on_drop(true);
    Ok(command)
}

/// One level of the hint for a test.
pub(super) async fn hint(root: &Path, test: &str, level: usize) -> io::Result<Output> {
    plain_lab()?
        .args(["hint", "--level", &level.to_string(), "--", test])
        .current_dir(root)
        .output()
        .await
}

/// The tests that are meant, in the course's order, as the new build knows them; or its complaint and exit code.
pub(super) async fn tests(
    folder: &Path,
    question: &cli::Watch,
) -> io::Result<Result<Vec<String>, Output>> {
    let mut command = lab(folder)?;
    command.args(["list", "--format", "jsonl"]);
    if question.extra {
        command.arg("--extra");
    }
    command.args(question.run.iter().map(|expression| format!("--run={expression}")));
    let output = command.arg("--").args(&question.patterns).output().await?;
    if !output.status.success() {
        return Ok(Err(output));
    }
    let lines = output.stdout.split(|byte| *byte == b'\n');
    let values = lines.filter_map(|line| serde_json::from_slice::<Value>(line).ok());
    Ok(Ok(values
        .filter_map(|value| {
            Some(format!("{}/{}", value["part"].as_str()?, value["name"].as_str()?))
        })
        .collect()))
}

/// Looks into bounded scenarios for some seconds: what it has found, as text; nothing if that is nothing, or there are none.
pub(super) async fn explore(
    root: &Path,
    folder: &Path,
    question: &cli::Watch,
) -> io::Result<Option<String>> {
    // Who watches one test wants to know of that test.
    let has_scenarios = |name: &&String| {
        course::LABS.iter().any(|lab| lab.is_playable() && lab.is_named(name))
    };
    let parts: Vec<&String> = question.patterns.iter().filter(has_scenarios).collect();
    if parts.is_empty() || question.run.is_some() {
        return Ok(None);
    }
    let mut command = lab(folder)?;
    command.args(["explore", "--seconds", EXPLORE_SECONDS, "--"]).args(parts);
    let output = command.current_dir(root).output().await?;
    let has_found = output.status.code() == Some(FAILED.into());
    Ok(has_found.then(|| String::from_utf8_lossy(&output.stdout).trim_end().to_owned()))
}

/// Does one run. If the future is dropped, the run is ended.
pub(super) async fn run(root: &Path, folder: &Path, run: &Run, clock: &str) -> io::Result<Output> {
    let mut command = lab(folder)?;
    command.args([
        "test",
        "--runs=1",
        "--clock",
        clock,
        "--seed",
        &run.seed.to_string(),
        "--",
        &run.test,
    ]);
    command.current_dir(root).output().await
}

/// Why the run with this output was skipped, if it was.
pub(super) fn why_skipped(run: &Run, output: &Output) -> Option<String> {
    let (_part, test) = run.test.split_once('/')?;
    let report = String::from_utf8_lossy(&output.stdout);
    report.lines().find_map(|line| Section::why_skipped_in(line, test)).map(str::to_owned)
}

/// Returns the warning in the report of a run that passed, followed by its replay command.
pub(super) fn warning(output: &Output) -> Option<String> {
    let report = String::from_utf8_lossy(&output.stdout);
    let (_, rest) = report.split_once(WARNED_RUN)?;
    let (message, rest) = rest.split_once("\n    make ")?;
    Some(format!("{WARNED_RUN}{message}\n    make {}", rest.lines().next()?))
}
