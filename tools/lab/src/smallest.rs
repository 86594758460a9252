//! After a soak run (many seeds per test), reduces the first failure to as few faults as possible.
//! A soak run finishes unattended, and the student who comes back needs the cause rather than only
//! a seed.

use std::{io, process::Stdio};

use runner::{exit::FAILED, output::indented, signals::TerminationSignals};
use tokio::process::Command;

use super::{plan::Job, subcommands};

/// The time limit for `lab shrink`, in seconds. Shrinking starts after all runs have finished.
const SHRINK_TIME_LIMIT_SECONDS: &str = "30";

/// Returns the output of `lab shrink`. Returns an empty string if it finds nothing, if its program
/// is not built, or if the user interrupts it.
pub(super) async fn shrink_failed_run(
    job: &Job,
    jobs: usize,
    signals: &mut TerminationSignals,
) -> io::Result<String> {
    let program = subcommands::program_path("lab-search")?;
    if !program.is_file() {
        return Ok(String::new());
    }
    let (name, seed) = (format!("{}/{}", job.case.part, job.case.name), job.seed.to_string());
    let mut command = Command::new(program);
    command.args([
        "shrink",
        "--seconds",
        SHRINK_TIME_LIMIT_SECONDS,
        "--jobs",
        &jobs.to_string(),
        "--seed",
        &seed,
        "--",
        &name,
    ]);
    command.stdin(Stdio::null()).kill_on_drop(true);
    let output = tokio::select! {
        _ = signals.next() => return Ok(String::new()),
        output = command.output() => output?,
    };
    let found = String::from_utf8_lossy(&output.stdout);
    let is_found = output.status.code() == Some(FAILED.into());
    Ok(if is_found {
        format!(
            "the smallest cause of the first failure, SEED={seed}:\n{}",
            indented(found.trim_end(), 2)
        )
    } else {
        String::new()
    })
}
