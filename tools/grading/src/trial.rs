//! Checks that this machine can start a run, before any submission is blamed for a failure.
//!
//! The trial program is a copy of this executable, so a submission has no influence on it. It gets
//! the folders, the sandbox and the limits of a run.

use std::{
    fs, io,
    os::unix::fs::PermissionsExt,
    path::Path,
    process::{Stdio, exit},
    sync::mpsc,
    thread,
};

use runner::{family, machine::describe_shortage_in_output};

use super::{grader::Grader, policy::PlannedTest, sandbox::current_executable};

/// The hidden argument with which this executable acts as the trial program.
pub(super) const TRIAL_ARGUMENT: &str = "__trial";
/// The number of threads that every run starts.
const THREADS_OF_A_RUN: usize = 3;

/// The entry point of the trial program. Does not return.
pub(super) fn main() -> ! {
    if let Err(error) = use_threads_and_files() {
        eprintln!("{error}");
        exit(1)
    }
    exit(0)
}

/// Keeps as many threads alive as a run does, and writes a file in the run's folder.
fn use_threads_and_files() -> io::Result<()> {
    let mut senders = Vec::new();
    for _ in 0..THREADS_OF_A_RUN {
        let (sender, receiver) = mpsc::channel::<()>();
        thread::Builder::new().spawn(move || receiver.recv())?;
        senders.push(sender);
    }
    fs::write("trial", "trial")
}

impl Grader {
    /// Starts the trial program with each set of limits that these tests have. Returns the cause
    /// and a fix if it fails.
    pub(super) async fn try_to_start_runs(&self, tests: &[PlannedTest]) -> Result<(), String> {
        self.run_trials(tests).await.map_err(|error| {
            let cause = error.to_string();
            let folder = self.folder.path().parent().unwrap_or(self.folder.path());
            if forbids_programs(folder) {
                return format!(
                    "no run can start, because the temporary folder {} is mounted noexec\n\
                     fix: set TMPDIR to a folder from which programs may be started",
                    folder.display()
                );
            }
            describe_shortage_in_output(&cause, true).unwrap_or_else(|| {
                format!(
                    "no run can start on this machine: {cause}\n\
                     fix: check the limits in the policy, or set TMPDIR to another folder"
                )
            })
        })
    }

    async fn run_trials(&self, tests: &[PlannedTest]) -> io::Result<()> {
        let program = self.submission_programs_folder().join("trial");
        fs::copy(current_executable()?, &program)?;
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755))?;
        let mut tried = Vec::new();
        for test in tests {
            if !tried.contains(&test.limits) {
                tried.push(test.limits);
                self.run_trial(test, &program).await?;
            }
        }
        fs::remove_file(program)
    }

    async fn run_trial(&self, test: &PlannedTest, program: &Path) -> io::Result<()> {
        let own = self.create_run_folder()?;
        // No run has started yet, so every slot is free.
        let mut command = self.sandboxed_command(own.path(), test, 0, program)?;
        command.arg(TRIAL_ARGUMENT).kill_on_drop(true);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let (child, _group) = family::start(&mut command)?;
        let output = child.wait_with_output().await?;
        if output.status.success() {
            return Ok(());
        }
        let printed = String::from_utf8_lossy(&output.stderr);
        let line = printed.lines().find(|line| !line.trim().is_empty());
        Err(io::Error::other(line.map_or_else(|| output.status.to_string(), str::to_owned)))
    }
}

/// Returns whether the folder's file system is mounted `noexec`.
#[cfg(target_os = "linux")]
fn forbids_programs(folder: &Path) -> bool {
    use nix::sys::statvfs::{FsFlags, statvfs};
    statvfs(folder).is_ok_and(|volume| volume.flags().contains(FsFlags::ST_NOEXEC))
}

/// Returns false, because `statvfs` does not report `noexec` on this system.
#[cfg(not(target_os = "linux"))]
fn forbids_programs(_: &Path) -> bool {
    false
}
