//! Tests for the quick extra tests that run after a part has passed. Their results are reported but
//! do not count.

use run_protocol::{JsonLine, RUN_ARGUMENT, RunMessage};
use test_support::{LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code};

/// The name of a quick extra test of part 2A.
const QUICK_EXTRA_TEST: &str = "TestNewerTermInAppendReply2A";

/// Checks that a student whose tests pass sees the results of the extra tests, and that scripts
/// still find the usual summary line. Also checks that no extra tests follow a single test, a part
/// with many runs, or a run with `--extra`.
#[test]
fn a_part_that_passes_is_followed_by_the_extra_tests() {
    let printed = run_lab_expecting_code(0, &["test", "2A", "--seed", "1"]);
    assert_contains_all(
        &printed,
        &["PASS\n", "beyond the course: ", " too\n", "runs: 3 passed, 0 failed\n"],
    );
    assert!(printed.ends_with("runs: 3 passed, 0 failed\n"), "{printed}");
    assert!(!printed.contains(QUICK_EXTRA_TEST), "{printed}");
    for other in [
        &["test", "TestInitialElection2A"][..],
        &["test", "2A", "--runs", "2"],
        &["test", "2A", "--extra"],
    ] {
        assert!(!run_lab_expecting_code(0, other).contains("beyond the course"), "{other:?}");
    }
}

/// A student of 2026 who has written only elections gets the extra tests of elections, and scripts
/// count the same lines as in the course.
#[test]
fn a_step_of_2026_is_followed_by_its_own_extra_tests() {
    let [old, new] = [&["test", "2A", "--seed=1"][..], &["test", "raft1", "--run=3A", "--seed=1"]]
        .map(|arguments| run_lab_expecting_code(0, arguments));
    let summary = old.lines().find(|line| line.starts_with("beyond the course: "));
    assert_contains_all(&new, &[summary.expect("part 2A has extra tests")]);
    assert_eq!(["=== RUN", "--- PASS", "Passed"].map(|text| new.matches(text).count()), [3; 3]);
}

/// Returns the output and the exit status of `lab test PART` for a suite whose list of tests is
/// altered. The named tests are listed under other names, so the suite cannot run them.
fn run_part_with_unrunnable_tests(names: &[&str], part: &str) -> (Option<i32>, String) {
    let renamed: String = names
        .iter()
        .map(|name| format!(" -e s/{name}/{}/", name.replace("Test", "TestAbsent")))
        .collect();
    run_part_with_edited_test_list(&renamed, part)
}

/// Like `run_part_with_unrunnable_tests`, but edits the suite's list of tests by running `sed` with
/// these arguments.
fn run_part_with_edited_test_list(edits: &str, part: &str) -> (Option<i32>, String) {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let suite = folder.path().join("raft-suite");
    let real = test_support::build_programs_once().join("raft-suite");
    // Without a first heartbeat, a run that cannot start would count as a fault of the machine.
    let heartbeat = output_to_string(&RunMessage::Alive.to_line());
    let script = format!(
        "#!/bin/sh\n[ \"$1\" != {RUN_ARGUMENT} ] || printf %s '{heartbeat}' >&0\n'{}' \"$@\" | sed{edits}\n",
        real.display()
    );
    test_support::write_script(&suite, script);
    let lab = LabRunner::new();
    let mut command = lab.command(&["test", part, "--seed", "1"]);
    let output = command
        .env("LAB_SUITES", folder.path())
        .env("RAFT", "mine")
        .output()
        .expect("lab can be started");
    (output.status.code(), output_to_string(&output.stdout))
}

/// Checks that a failed extra test is reported with its message and replay command, and does not
/// affect the official result. To cause the failure, the suite is made to list a test that it
/// cannot run.
#[test]
fn an_extra_test_that_fails_is_reported_and_not_counted() {
    let (code, printed) = run_part_with_unrunnable_tests(&[QUICK_EXTRA_TEST], "2A");
    assert_eq!(code, Some(0), "{printed}");
    assert_contains_all(
        &printed,
        &[
            "beyond the course: 1 of ",
            "the official result is not affected",
            "look at this failure first: the extra test TestAbsentNewerTermInAppendReply2A\n",
            "make test-2A TEST=TestAbsentNewerTermInAppendReply2A SEED=1 RAFT=mine\n",
        ],
    );
    assert!(printed.ends_with("runs: 3 passed, 0 failed\n"), "{printed}");
}

/// Checks that an extra test that was skipped or not run is never reported as passed. A skipped
/// fixture is listed as an extra test, with and without a second extra test that fails.
#[test]
fn the_report_lists_extra_tests_that_did_not_run() {
    let extra =
        r#" -E -e 's/("TestFixtureSkipped2A"[^}]*)"fixture"([^}]*"early":)false/\1"extra"\2true/'"#;
    let skipped =
        "  skipped: TestFixtureSkipped2A: this test needs the optional method Raft::status()\n";
    assert_contains_all(&run_part_with_edited_test_list(extra, "2A").1, &[" pass too\n", skipped]);
    let failing = format!("{extra} -e s/{QUICK_EXTRA_TEST}/TestAbsent2A/");
    assert_contains_all(
        &run_part_with_edited_test_list(&failing, "2A").1,
        &["beyond the course: 1 of ", skipped],
    );
    let slow = extra.replace("2true", "2false");
    assert_contains_all(
        &run_part_with_edited_test_list(&slow, "2A").1,
        &[" slow extra test(s); ARGS=--extra runs them too\n"],
    );
}

/// Checks that failed extra tests are also reported when official tests fail, because they may show
/// the cause. Part 2B is used because its tests on real threads last long enough for all extra
/// tests to finish. The part is run with and without a failing extra test.
#[test]
fn failed_extra_tests_are_also_reported_when_official_tests_fail() {
    let (code, printed) = run_part_with_unrunnable_tests(&["TestBasicAgree2B"], "2B");
    assert!(
        code == Some(1) && printed.contains("FAIL") && !printed.contains("beyond the course"),
        "{printed}"
    );
    let (code, printed) =
        run_part_with_unrunnable_tests(&["TestBasicAgree2B", "TestRefusedEntries2B"], "2B");
    assert_eq!(code, Some(1), "{printed}");
    assert_contains_all(
        &printed,
        &["FAIL", "beyond the course: 1 of ", "  failed: TestAbsentRefusedEntries2B\n"],
    );
    assert!(!printed.contains("the official result is not affected"), "{printed}");
}

/// A whole lab in which every test fails, the extra tests included, prints at most 120 lines. Only
/// one failure has a whole report.
#[test]
fn a_part_in_which_every_test_fails_prints_at_most_120_lines() {
    let (code, printed) =
        run_part_with_edited_test_list(r#" -e 's/"Test\([A-Z]\)/"TestAbsent\1/g'"#, "2");
    assert_eq!(code, Some(1), "{printed}");
    assert_contains_all(
        &printed,
        &["runs: 0 passed, ", "  failed: ", "to explain another failure, run it alone: make "],
    );
    assert_eq!(printed.matches("\nmore: ").count(), 1, "{printed}");
    assert!(printed.lines().count() <= 120, "{printed}");
}
