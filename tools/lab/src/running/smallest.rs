//! Reduces the first failure to as few faults as possible: thoroughly after a soak run (many seeds
//! per test), which finishes unattended, and briefly after a plain run whose cause is not known.

use std::{io, process::Stdio};

use runner::{exit::FAILED, output::indented, signals::TerminationSignals};
use tokio::process::Command;

use crate::{running::plan::Job, subcommands};

/// Returns the report of the shrunk run, or an empty string if there is none.
pub(crate) async fn shrink_failed_run(
    job: &Job,
    jobs: usize,
    signals: &mut TerminationSignals,
) -> io::Result<String> {
    let heading = format!("the smallest cause of the first failure, SEED={}", job.seed);
    run_shrink(job, jobs, &["--seconds=30"], &heading, signals).await
}

/// Returns the faults that the failure needs, or an empty string unless they are few.
pub(crate) async fn find_needed_faults(
    job: &Job,
    jobs: usize,
    signals: &mut TerminationSignals,
) -> io::Result<String> {
    let heading = format!("{} still fails with only these of its random faults", job.case.name);
    run_shrink(job, jobs, &["--seconds=2", "--brief"], &heading, signals).await
}

/// Returns the output of `lab shrink` under a heading. Returns an empty string if it finds nothing,
/// if its program is not built, or if the user interrupts it.
async fn run_shrink(
    job: &Job,
    jobs: usize,
    options: &[&str],
    heading: &str,
    signals: &mut TerminationSignals,
) -> io::Result<String> {
    let program = subcommands::program_path("lab-search")?;
    if !program.is_file() {
        return Ok(String::new());
    }
    let (name, seed) = (format!("{}/{}", job.case.part, job.case.name), job.seed.to_string());
    let mut command = Command::new(program);
    command.arg("shrink").args(options);
    command.args(["--jobs", &jobs.to_string(), "--seed", &seed, "--", &name]);
    command.stdin(Stdio::null()).kill_on_drop(true);
    let output = tokio::select! {
        _ = signals.next() => return Ok(String::new()),
        output = command.output() => output?,
    };
    let found = String::from_utf8_lossy(&output.stdout);
    let is_found = output.status.code() == Some(FAILED.into()) && !found.is_empty();
    Ok(if is_found {
        format!("{heading}:\n{}", indented(found.trim_end(), 2))
    } else {
        String::new()
    })
}
