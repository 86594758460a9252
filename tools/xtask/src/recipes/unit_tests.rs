//! Runs the unit tests that a guided lab comes with, once its official tests pass.

use course::Lab;
use xtask::{
    OFFICIAL_TESTS_PREFIX,
    text::{TERMINAL_COLUMNS, wrap},
};

use crate::{
    build::BuildConfiguration,
    process::{Result, print, print_to_stderr, start_failure},
};

/// How many failed tests are named, so that the lab's result stays on the screen.
const NAMED_TESTS_MAX: usize = 6;

/// Prints which unit tests of `lab` fail. That is no error, because they decide no milestone.
pub(super) fn name_failures(build: &BuildConfiguration, lab: &Lab) -> Result {
    print_to_stderr(
        "\nRunning the lab's unit tests. They change no tick and no points, so you may\n\
        stop them with Ctrl-C.",
    );
    let arguments = ["-p", lab.solution, "--tests", "--no-fail-fast", "--"];
    let mut cargo = build.cargo_command("test");
    cargo.args(arguments).args(["--skip", OFFICIAL_TESTS_PREFIX]);
    let output = cargo.output().map_err(|error| start_failure(&cargo, &error))?;
    let printed = String::from_utf8_lossy(&output.stdout);
    let failed = failed_tests(&printed);
    let command = format!("cargo test {}", arguments.join(" "));
    match failed.first() {
        _ if output.status.success() => print("They pass."),
        Some(first) => {
            let named = failed[..failed.len().min(NAMED_TESTS_MAX)].join(", ");
            let list = wrap(&named, "    ", "    ", TERMINAL_COLUMNS);
            let count = failed.len();
            print(format_args!(
                "{count} of them failed:\n{list}Some also check choices that the functions' documentation describes, and that no\n\
 official test needs. To see why the first one fails:\n    {command} {first}"
            ));
        }
        None => print(format_args!(
            "They did not compile, or did not finish. To see why:\n    \
             {command} --skip {OFFICIAL_TESTS_PREFIX}"
        )),
    }
    Ok(())
}

/// Returns the names of the tests that have failed in this output of `cargo test`.
fn failed_tests(printed: &str) -> Vec<&str> {
    let results = printed.lines().filter_map(|line| line.strip_prefix("test "));
    results.filter_map(|it| it.strip_suffix(" ... FAILED")?.split(' ').next()).collect()
}
