//! Calls `lab` with the suites that cargo has just built.

use std::{
    env, io,
    path::Path,
    process::{Output, Stdio},
};

use run_protocol::{Section, course};
use runner::{
    build::BuildOutput, compiler_warnings::COMPILER_WARNINGS_VARIABLE, exit::FAILED,
    screen::stdout_has_colour, suites, words::SINGLE_RUN_WARNING_HEADING, workspace::WorkspaceKind,
};
use serde_json::Value;
use tokio::process::Command;

use super::round::Run;
use crate::cli;

/// The time limit, in seconds, for `lab explore`, which runs after all tests have passed.
const EXPLORE_SECONDS: &str = "10";

/// The number of levels of a hint.
pub(super) const HINT_LEVEL_COUNT: usize = 3;

/// Returns a command that runs the `lab` in this program's folder, with the suites in `folder`.
fn lab_command_with_suites(folder: &Path) -> io::Result<Command> {
    let mut command = lab_command()?;
    suites::set_suites_folder(&mut command, folder);
    Ok(command)
}

/// Returns a command that runs the `lab` in this program's folder, with its default suites.
fn lab_command() -> io::Result<Command> {
    let mut command = Command::new(env::current_exe()?.with_file_name("lab"));
    command.stdin(Stdio::null()).kill_on_drop(true);
    Ok(command)
}

/// Runs `lab hint` for one level of a test's hint.
pub(super) async fn run_lab_hint(root: &Path, test: &str, level: usize) -> io::Result<Output> {
    lab_command()?
        .args(["hint", "--level", &level.to_string(), "--", test])
        .current_dir(root)
        .output()
        .await
}

/// Returns the selected tests of the new build, or the output of `lab list` if that failed.
pub(super) async fn list_selected_tests(
    folder: &Path,
    args: &cli::WatchArgs,
) -> io::Result<Result<Vec<String>, Output>> {
    let mut command = lab_command_with_suites(folder)?;
    command.args(["list", "--format", "jsonl"]);
    if args.extra {
        command.arg("--extra");
    }
    command.args(args.run.iter().map(|expression| format!("--run={expression}")));
    let output = command.arg("--").args(&args.patterns).output().await?;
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

/// Runs `lab explore` for a few seconds. Returns its report if it found a failure.
pub(super) async fn explore(
    root: &Path,
    folder: &Path,
    args: &cli::WatchArgs,
) -> io::Result<Option<String>> {
    // Explore only when whole parts are watched. A user who watches single tests is interested only
    // in those tests.
    let has_scenarios = |name: &&String| {
        course::LABS.iter().any(|lab| lab.simulated && lab.has_part_selected_by(name))
    };
    let parts: Vec<&String> = args.patterns.iter().filter(has_scenarios).collect();
    if parts.is_empty() || args.run.is_some() {
        return Ok(None);
    }
    let mut command = lab_command_with_suites(folder)?;
    command.args(["explore", "--seconds", EXPLORE_SECONDS, "--"]).args(parts);
    let output = command.current_dir(root).output().await?;
    let has_found = output.status.code() == Some(FAILED.into());
    Ok(has_found.then(|| String::from_utf8_lossy(&output.stdout).trim_end().to_owned()))
}

/// Returns a line that names the learner's next milestone, if a whole part is watched.
pub(super) async fn next_milestone(
    root: &Path,
    folder: &Path,
    args: &cli::WatchArgs,
) -> io::Result<Option<String>> {
    let kind = WorkspaceKind::of(root);
    let [part] = &args.patterns[..] else { return Ok(None) };
    if kind == WorkspaceKind::Reference || args.run.is_some() || kind.steps_named(part).is_empty() {
        return Ok(None);
    }
    let mut command = lab_command_with_suites(folder)?;
    let output = command.args(["next", "--brief", "--", part]).current_dir(root).output().await?;
    Ok(String::from_utf8_lossy(&output.stdout).lines().next().map(str::to_owned))
}

/// Executes one run. Dropping the future kills it.
pub(super) async fn run(
    root: &Path,
    built: &BuildOutput,
    run: &Run,
    clock: &str,
) -> io::Result<Output> {
    let mut command = lab_command_with_suites(&built.folder)?;
    command.env(COMPILER_WARNINGS_VARIABLE, &built.compiler_warnings);
    command.envs(stdout_has_colour().then_some(("CLICOLOR_FORCE", "1")));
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

/// Returns why the run with this output was skipped, if it was.
pub(super) fn skip_reason(run: &Run, output: &Output) -> Option<String> {
    let (_part, test) = run.test.split_once('/')?;
    let report = String::from_utf8_lossy(&output.stdout);
    report.lines().find_map(|line| Section::skip_reason_in_line(line, test)).map(str::to_owned)
}

/// Returns the warning in the report of a run that passed, followed by its replay command.
pub(super) fn extract_warning(output: &Output) -> Option<String> {
    let report = String::from_utf8_lossy(&output.stdout);
    let (_, rest) = report.split_once(SINGLE_RUN_WARNING_HEADING)?;
    let (message, rest) = rest.split_once("\n    make ")?;
    Some(format!("{SINGLE_RUN_WARNING_HEADING}{message}\n    make {}", rest.lines().next()?))
}
