//! Runs the unit tests of a guided lab whose milestones have none, once its official tests pass.

use std::{
    io::{self, BufRead, BufReader},
    process::{Command, Stdio},
    thread,
};

use course::Lab;
use xtask::{
    OFFICIAL_TESTS_PREFIX,
    cargo::{JSON_MESSAGES_FLAG, test_executables},
    text::{TERMINAL_COLUMNS, wrap},
};

use crate::{
    build::BuildConfiguration,
    process::{Result, print, print_to_stderr, start_failure},
};

/// How many failed tests are named, so that the lab's result stays on the screen.
const NAMED_TESTS_MAX: usize = 6;

/// A unit test that has not passed.
enum FailedTest {
    /// The test with this name has panicked or returned an error.
    Finished(String),
    /// The test with this name is still running after a minute.
    Hanging(String),
}

impl FailedTest {
    /// Parses a line that a test executable has printed.
    fn parse(line: &str) -> Option<Self> {
        let (name, result) = line.strip_prefix("test ")?.split_once(' ')?;
        if result.starts_with("has been running for") {
            return Some(Self::Hanging(name.to_owned()));
        }
        result.ends_with("... FAILED").then(|| Self::Finished(name.to_owned()))
    }

    fn name(&self) -> &str {
        let (Self::Finished(name) | Self::Hanging(name)) = self;
        name
    }

    fn describe(&self) -> String {
        match self {
            Self::Finished(name) => name.clone(),
            Self::Hanging(name) => format!("{name} (stopped after a minute)"),
        }
    }
}

/// Prints which unit tests of `lab` fail. Succeeds even if some do, because no milestone depends on
/// them.
pub(super) fn name_failures(build: &BuildConfiguration, lab: &Lab) -> Result {
    print_to_stderr(
        "\nRunning the lab's unit tests. They change no tick and no points, so you may\n\
        stop them with Ctrl-C.",
    );
    let arguments = ["-p", lab.solution, "--tests", "--no-fail-fast"];
    let command = format!("cargo test {}", arguments.join(" "));
    let mut cargo = build.cargo_command("test");
    cargo.args(arguments).args(["--no-run", JSON_MESSAGES_FLAG]);
    let built = cargo.output().map_err(|error| start_failure(&cargo, &error))?;
    if !built.status.success() {
        print(format_args!("They do not compile. To see why:\n    {command} --no-run"));
        return Ok(());
    }
    let (mut failed, mut have_all_passed) = (Vec::new(), true);
    for executable in test_executables(&built.stdout) {
        let mut tests = Command::new(executable);
        tests.current_dir(lab.solution_folder);
        have_all_passed &=
            run_tests(&mut tests, &mut failed).map_err(|error| start_failure(&tests, &error))?;
        if matches!(failed.last(), Some(FailedTest::Hanging(_))) {
            break;
        }
    }
    match failed.first() {
        None if have_all_passed => print("They pass."),
        None => print(format_args!(
            "One of them has crashed. To see why:\n    {command} -- --skip {OFFICIAL_TESTS_PREFIX}"
        )),
        Some(first) => {
            let named: Vec<_> =
                failed.iter().take(NAMED_TESTS_MAX).map(FailedTest::describe).collect();
            // A hang or a crash leaves other tests without a result.
            print(format_args!(
                "At least {} of them did not pass:\n{}\
                 Some also check choices that the functions' documentation describes, and that no\n\
                 official test needs. To run the first one:\n    {command} -- {}",
                failed.len(),
                wrap(&named.join(", "), "    ", "    ", TERMINAL_COLUMNS),
                first.name()
            ));
        }
    }
    Ok(())
}

/// Runs a test executable until it exits or a test hangs, and adds its failures to `failed`.
/// Returns whether all its tests have passed.
fn run_tests(tests: &mut Command, failed: &mut Vec<FailedTest>) -> io::Result<bool> {
    // With only one thread, the executable would not report a test that hangs.
    let threads = thread::available_parallelism().map_or(1, usize::from).max(2);
    tests.arg(format!("--test-threads={threads}")).args(["--skip", OFFICIAL_TESTS_PREFIX]);
    // Prints would otherwise end up between a test's name and its result.
    tests.env_remove("RUST_TEST_NOCAPTURE");
    let mut process =
        tests.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let output = process.stdout.take().expect("the output is piped");
    for line in BufReader::new(output).split(b'\n') {
        failed.extend(FailedTest::parse(&String::from_utf8_lossy(&line?)));
        if matches!(failed.last(), Some(FailedTest::Hanging(_))) {
            process.kill()?;
            break;
        }
    }
    Ok(process.wait()?.success())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failed_and_hanging_tests_are_recognised() {
        let printed = "test a::right ... ok\n\
            test a::wrong ... FAILED\n\
            test b - should panic ... FAILED\n\
            test c has been running for over 60 seconds\n\
            test result: FAILED. 1 passed; 2 failed";
        let failed = printed.lines().filter_map(FailedTest::parse).map(|test| test.describe());
        assert_eq!(Vec::from_iter(failed), ["a::wrong", "b", "c (stopped after a minute)"]);
    }
}
