//! Checks that tests work on this machine, by running a few with `lab test`. The chosen tests do
//! not depend on the student's code.

use std::{
    env, io,
    process::{Command, Stdio},
    time::Instant,
};

use runner::suites;

use super::CheckResult;

/// Checks that a few tests pass, that they control the clock, and that a run is deterministic.
pub(super) fn check_trial_runs() -> Vec<CheckResult> {
    let checks = [check_clock(), check_runs_are_deterministic()];
    check_provided_code_passes().into_iter().chain(checks).collect()
}

/// Runs tests of the codec and the network with one seed each, if they have been built.
fn check_provided_code_passes() -> Option<CheckResult> {
    let started = Instant::now();
    suites::all().iter().find(|suite| suite.name == suites::crate_for_part("labrpc"))?;
    let trial = ["labgob/TestGOB", "labrpc/TestBasic", "labrpc/TestUnreliable", "--seed", "1"];
    let fix = "make test-labrpc TEST=TestBasic SEED=1";
    Some(match run_lab_test(&trial) {
        Ok(()) => CheckResult::ok(
            "a test run",
            format!("labgob and labrpc pass ({:.1?})", started.elapsed()),
        ),
        Err(error) => CheckResult::missing_required("a test run", error.to_string(), fix),
    })
}

/// Runs `TestCarelessCode`, which fails unless `std::time` shows virtual time. Every suite contains
/// that test, and it needs only the simulator.
fn check_clock() -> CheckResult {
    match run_lab_test(&["TestCarelessCode", "--seed", "1"]) {
        Ok(()) => CheckResult::ok("clock", "std::time shows the virtual time of a test"),
        Err(error) => CheckResult::missing_required(
            "clock",
            format!("the test of std::time did not pass: {error}"),
            "make test-sim TEST=TestCarelessCode SEED=1",
        ),
    }
}

/// Checks that code which uses the system's randomness gives the same events in two runs with the
/// same seed.
fn check_runs_are_deterministic() -> CheckResult {
    if suites::all().iter().any(|suite| !suite.listing.seedable) {
        let note = "on this system, the seed does not control hash map order or rand::rng(); replays may differ";
        return CheckResult::missing_optional("determinism", note, "make test-sim CHECK=1");
    }
    match run_lab_test(&["TestCarelessCode", "--check-determinism", "--seed", "1"]) {
        Ok(()) => {
            CheckResult::ok("determinism", "two runs with the same seed have the same events")
        }
        Err(error) => CheckResult::missing_required(
            "determinism",
            error.to_string(),
            "make test-sim CHECK=1 SEED=1",
        ),
    }
}

/// Runs `lab test` in a separate process, as a user would.
fn run_lab_test(arguments: &[&str]) -> io::Result<()> {
    let program = env::current_exe()?;
    let mut command = Command::new(program);
    command.arg("test").args(arguments).stdin(Stdio::null());
    for name in ["LAB_RUNS", "LAB_SEED", "LAB_CLOCK", "LAB_JOBS", "LAB_TIME_LIMIT"] {
        command.env_remove(name);
    }
    let output =
        command.output().map_err(|error| io::Error::other(format!("cannot start lab: {error}")))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let failed =
        || text.lines().find(|line| line.starts_with("--- FAIL")).unwrap_or("no result").to_owned();
    if output.status.success() { Ok(()) } else { Err(io::Error::other(failed())) }
}
