//! Follows the README's *When a test fails* once for each kind of failure. Each test plants one
//! fault and runs the printed commands unchanged. At most four commands may be needed to reach the
//! sentence that names the cause.
//!
//! Only these tests notice if a changed message or field name breaks that path.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use test_support::{assert_contains_all, output_to_string, report_file};

/// Returns the folder in which students run commands.
fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .canonicalize()
        .expect("the crate is in its workspace")
}

/// Runs a shell command, and returns whether it succeeded and what it printed.
fn run_shell_command(line: &str) -> (bool, String) {
    let mut command = Command::new("sh");
    command.args(["-c", line]).current_dir(workspace());
    for name in [
        "LAB_SEED",
        "LAB_RUNS",
        "LAB_JOBS",
        "LAB_CLOCK",
        "RUST_BACKTRACE",
        "MAKEFLAGS",
        "MAKELEVEL",
    ] {
        command.env_remove(name);
    }
    // Use a short time limit, so that hangs are reported quickly.
    command.env("LAB_TIME_LIMIT", "4");
    let output = command.output().expect("there is a shell");
    (output.status.success(), output_to_string(&output.stdout) + &output_to_string(&output.stderr))
}

/// Returns the text after `name: ` in a report.
fn value_of_report_line<'a>(report: &'a str, name: &str) -> Option<&'a str> {
    report.lines().find_map(|line| line.trim_start().strip_prefix(name)?.strip_prefix(": "))
}

/// A fixture that fails on purpose, and the output that its failure must produce.
struct FailingFixture {
    part: &'static str,
    test: &'static str,
    /// Text that the first report must contain.
    first: &'static [&'static str],
    /// Text that must appear after at most four commands.
    cause: &'static [&'static str],
}

/// Runs the failing test, and then the commands that its report suggests. Their combined output
/// must name the cause.
fn assert_suggested_commands_reveal_cause(fault: &FailingFixture) {
    let FailingFixture { part, test, first, cause } = fault;
    // 1. The test fails, and prints the command that replays it.
    let (passed, report) = run_shell_command(&format!("make test-{part} TEST={test} SEED=1"));
    assert!(!passed, "{report}");
    assert_contains_all(&report, first);
    let mut read = report.clone();
    // 2. The replay prints the same report, except for wall times.
    let replay = value_of_report_line(&report, "replay")
        .unwrap_or_else(|| panic!("no replay command in:\n{report}"));
    let (passed, again) = run_shell_command(replay);
    assert!(!passed, "{again}");
    assert_contains_all(&again, first);
    // 3. The saved trace shows the first wrong event.
    let full = std::fs::read_to_string(workspace().join(report_file(&report))).expect("it exists");
    if let Some(events) = value_of_report_line(&full, "events") {
        // Ignore the exit status, which is 1 when `--first-bad` finds a wrong event.
        let (_, printed) = run_shell_command(&format!("make logs FILE={events} ARGS=--first-bad"));
        assert_contains_all(&printed, &[">>> "]);
        read += &printed;
        let view = value_of_report_line(&full, "diagram").expect("it leads to the picture");
        assert_eq!(view, format!("make view FILE={events}"));
        let (drawn, printed) = run_shell_command(view);
        assert!(drawn, "{printed}");
    }
    assert_contains_all(&read, cause);
    // A debugger would wait for input, so only check with `--dry-run` that make accepts the
    // command.
    if let Some(debug) = value_of_report_line(&full, "debug") {
        let (_, printed) =
            run_shell_command(&format!("make --dry-run {}", debug.trim_start_matches("make ")));
        assert_contains_all(&printed, &["debug", test]);
    }
}

#[test]
fn suggested_commands_reveal_a_failed_check() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureCheck",
        first: &[
            "tests/suites/ground-suite/src/sim/fixtures.rs:",
            "one is not two",
            "checking that one is two",
        ],
        cause: &[">>> here the test noticed: one is not two (line 3)"],
    });
}

#[test]
fn suggested_commands_reveal_a_broken_invariant() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixturePromise",
        first: &["Election Safety (Figure 3, §5.2): ", "servers 0 and 1", "term 3"],
        cause: &["Election Safety (Figure 3, §5.2): "],
    });
}

#[test]
fn suggested_commands_reveal_a_panic_in_a_task() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureTaskPanic",
        first: &["The code panics", "unknown service string"],
        cause: &["tests/suites/ground-suite/src/sim/fixtures.rs:"],
    });
}

#[test]
fn suggested_commands_reveal_the_cause_of_a_panic_in_a_provided_crate() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "2A",
        test: "TestFixtureNoService2A",
        first: &["labrpc/src/call.rs:", "unknown service RaftService"],
        cause: &["the request was sent at raft/src/node.rs:"],
    });
}

#[test]
fn suggested_commands_reveal_a_wait_that_never_ends() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureHang",
        first: &["every task is waiting, and nothing can wake any of them", "The code hangs"],
        cause: &[
            "waiting for an event that never comes at tests/suites/ground-suite/src/sim/fixtures.rs:",
        ],
    });
}

#[test]
fn suggested_commands_reveal_a_lock_that_is_taken_twice() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureDeadlock",
        first: &["The code hangs", "taking a lock twice"],
        cause: &["the test's thread was at tests/suites/ground-suite/src/sim/fixtures.rs:"],
    });
}

#[test]
fn suggested_commands_reveal_an_endless_loop() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureSpin",
        first: &["The code hangs", "counting to infinity"],
        cause: &["the test's thread was at tests/suites/ground-suite/src/sim/fixtures.rs:"],
    });
}

#[test]
fn suggested_commands_reveal_a_read_that_is_not_linearizable() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "3A",
        test: "TestFixtureStale3A",
        first: &["history is not linearizable", "wrote history visualization to "],
        // The report gives the expected value, and the time of the wrong read instead of the end of
        // the test.
        cause: &[
            "the last attempted write before that call: client 0, put('k', 'new'), answered at 0.",
            ">>> not linearizable: client 1, get('k') -> 'old' (line ",
            "CLIENT client 1 is answered: get('k')",
        ],
    });
}

#[test]
fn the_report_explains_why_a_test_exceeds_two_minutes() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "3A",
        test: "TestFixtureNoMajority3A",
        first: &["test took longer than 120 seconds"],
        cause: &["elections without a winner", "entries appended by 3, none committed"],
    });
}

#[test]
fn suggested_commands_reveal_the_sender_of_a_message_storm() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureStorm",
        first: &["a storm of messages: 20000 requests within one millisecond"],
        cause: &[
            "90 % of them `string` requests from server 2",
            "the last of these requests was sent at tests/suites/ground-suite/src/sim/fixtures.rs:",
        ],
    });
}

#[test]
fn suggested_commands_reveal_code_that_is_too_slow() {
    assert_suggested_commands_reveal_cause(&FailingFixture {
        part: "sim",
        test: "TestFixtureWork",
        first: &["too slow: 4 s of CPU time for ", "too slow: "],
        cause: &[
            "the test's thread was most often at tests/suites/ground-suite/src/sim/fixtures.rs:",
        ],
    });
}

/// A fault of the machine exits with status 5, names the missing resource, and prints a fix that
/// works as typed.
#[test]
fn the_report_suggests_a_working_fix_for_a_lack_of_resources() {
    // Build first, while there are still enough resources.
    let (passed, printed) = run_shell_command("make test-sim TEST=TestCarelessCode SEED=1");
    assert!(passed, "{printed}");
    let lab = test_support::lab_program_path().display().to_string();
    let short =
        format!("ulimit -S -n 9; '{lab}' test TestCarelessCode --seed 1 --clock real --jobs 1");
    let (passed, printed) = run_shell_command(&format!("{short}; test $? -eq 5 && exit 5"));
    assert!(!passed, "{printed}");
    assert_contains_all(&printed, &["the machine lacks open files: ", "fix: "]);
    let fix = value_of_report_line(&printed, "fix")
        .unwrap_or_else(|| panic!("no fix is given in:\n{printed}"));
    let (passed, printed) = run_shell_command(&short.replace("; '", &format!("; {fix}; '")));
    assert!(passed, "{fix}: {printed}");
}
