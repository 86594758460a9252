//! The options of `lab grade`.

use std::{num::NonZeroUsize, path::PathBuf};

use anyhow::{Result, anyhow};
use clap::{Args, ValueEnum};

/// Help text shown below the options.
pub const HELP: &str = "\
Only the Rust files in the src folders of the graded labs are taken from a submission. The tests,
the manifests and the other labs come from this workspace. Without --submission, the workspace
itself is graded. The reports are written after the build and after every test, so they are valid
even if grading is interrupted.

  lab grade --submission ~/hand-ins/ada --lab 2 --out ada-2
  lab grade --print-policy > policy.toml      write the default policy, for you to edit
  lab grade --submission … --policy policy.toml --out …

Hidden seeds come from the variable LAB_HIDDEN_SEEDS, or from the file that the policy names.

Exit codes:
  0    the reports were written, whatever the score, even if the submission does not compile
  1    the reports were written, and the score is below --fail-under
  2    usage error: an invalid policy, a missing folder, or an --out that cannot be written
  5    the test framework or the machine failed, or the machine has no sandbox. The affected tests
       are ungraded, which is different from zero points, so grade again
  130  interrupted by Ctrl-C (143 for SIGTERM). The reports show the remaining tests as \"not run\"";

/// `lab grade`.
#[derive(Args, Default)]
pub struct Options {
    /// The folder or archive to grade [default: this workspace]
    #[arg(long, value_name = "DIR")]
    pub(super) submission: Option<PathBuf>,
    /// The labs or parts to grade, such as 3 or 3A, in the policy's edition [default: those in the
    /// policy, or else the labs in the submission]
    #[arg(long, value_name = "LAB", value_delimiter = ',')]
    pub(super) lab: Vec<String>,
    /// The grading policy, of at most 1 MB [default: the one that --print-policy prints]
    #[arg(long, value_name = "FILE")]
    pub(super) policy: Option<PathBuf>,
    /// The folder for the reports. It is created if necessary
    #[arg(long, value_name = "DIR", required_unless_present_any = ["print_policy", "check_policy"])]
    pub(super) out: Option<PathBuf>,
    /// The number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J")]
    pub(super) jobs: Option<NonZeroUsize>,
    /// Exit with status 1 if the score is below P percent
    #[arg(long, value_name = "P", value_parser = parse_percent)]
    pub(super) fail_under: Option<f64>,
    /// The workspace with the original tests and labs [default: the one that lab was built from]
    #[arg(long, value_name = "DIR")]
    pub(super) workspace: Option<PathBuf>,
    /// The folder for reusable build artifacts [default: target/grade in the workspace]
    #[arg(long, value_name = "DIR")]
    pub(super) cache: Option<PathBuf>,
    /// Which runs give each server its own process (Linux; the labs after Lab 1)
    #[arg(
        long,
        value_enum,
        ignore_case = true,
        value_name = "RUNS",
        default_value = "first",
        overrides_with = "isolate"
    )]
    pub(super) isolate: IsolationSetting,
    /// Grade a submission even if this machine cannot protect itself from the code
    #[arg(long)]
    pub(super) allow_missing_sandbox: bool,
    /// Also write fingerprint.json, with the SHA-256 hash of each graded file
    #[arg(long)]
    pub(super) fingerprint: bool,
    /// Print the default policy, with its comments, and exit
    #[arg(long)]
    pub(super) print_policy: bool,
    /// Check a policy, print its points and runs by part and a time estimate, and exit
    #[arg(long, value_name = "FILE")]
    pub(super) check_policy: Option<PathBuf>,
    /// Exit when standard input is closed, which means that the parent process has exited
    #[arg(long, hide = true)]
    pub(super) tied: bool,
    /// The workspace in which a student runs `lab hand-in`. If it is set, the build reuses that
    /// workspace's compiled crates, and no notes about missing isolation are printed.
    #[arg(skip)]
    pub(super) student_workspace: Option<PathBuf>,
}

/// Which runs of a test are isolated, so that their servers share only the network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum IsolationSetting {
    /// No run. All servers are in the test's process
    Never,
    /// The first seed of each test, or every seed if the submission has global state
    #[default]
    First,
    /// Every run
    Always,
}

fn parse_percent(text: &str) -> Result<f64> {
    let percent: f64 = text.parse().map_err(|_| anyhow!("not a number"))?;
    if (0.0..=100.0).contains(&percent) {
        Ok(percent)
    } else {
        Err(anyhow!("must be from 0 to 100"))
    }
}
