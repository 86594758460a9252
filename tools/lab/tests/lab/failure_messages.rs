//! Checks that failure messages say what each server did, without the reader needing the source.

use std::fs;

use test_support::{
    LabRunner, assert_contains_all, output_to_string, report_file, run_lab_expecting_code,
};

/// Returns the lines of `lab`'s output that a terminal of 80 × 24 still shows completely, after
/// `make` has reported the exit status and the shell has printed its prompt.
pub(crate) fn last_screen(printed: &str) -> String {
    let mut rows = 0;
    let lines = printed.split_inclusive('\n').rev().take_while(|line| {
        rows += line.trim_end().chars().count().div_ceil(80).max(1);
        rows <= 22
    });
    printed[printed.len() - lines.map(str::len).sum::<usize>()..].to_owned()
}

/// Returns the full report that `printed` names.
pub(crate) fn full_report(printed: &str) -> String {
    fs::read_to_string(report_file(printed)).expect("the file can be read")
}

/// Runs a test that must fail, and returns the output.
fn output_of_failing_test(test: &str) -> String {
    run_lab_expecting_code(1, &["test", test, "--seed", "1"])
}

/// Checks that reports print a server's ID reduced modulo the number of servers. The fixture
/// selects three servers by their offset from the leader.
#[test]
fn reports_print_server_ids_modulo_the_group_size() {
    let lab = LabRunner::new();
    let output = lab.run(&["test", "TestFixtureLeader2B", "--seed", "1"]);
    let report = full_report(&output_to_string(&output.stdout));
    assert_contains_all(
        &report,
        &["no leader within 5s among servers [", "waiting for a leader among servers ["],
    );
    let named = report
        .split("among servers [")
        .nth(1)
        .and_then(|rest| rest.split_once(']'))
        .expect("a list");
    assert!(named.0.split(", ").all(|number| ["0", "1", "2"].contains(&number)), "{report}");
    assert!(!report.contains("(mod"), "{report}");
}

/// Checks that an uncommitted command is reported with the server that accepted it, its index, and
/// the servers that delivered it. The fixture's leader cannot reach its followers.
#[test]
fn an_uncommitted_command_is_reported_with_its_servers_and_index() {
    assert_contains_all(
        &output_of_failing_test("TestFixtureAgreement2B"),
        &[
            "one(7) failed to reach agreement\n        the command was accepted once, most recently by server ",
            "as the leader of term 1, for index 1\n        3 servers must deliver 7 there; no server has delivered index 1",
        ],
    );
}

/// Checks that the report of a wrong index shows which command is at which index. The fixture
/// expects its first command at index 5.
#[test]
fn the_report_of_a_wrong_index_shows_where_each_command_is() {
    assert_contains_all(
        &output_of_failing_test("TestFixtureIndex2B"),
        &[
            "got index 1 but expected 5\n        7 was delivered at index 1 by servers [0, 1, 2]; no server has delivered index 5",
        ],
    );
}

/// Checks that a report begins with the problem, not with a source location in the framework. The
/// fixture sends an append again as a new request.
#[test]
fn a_broken_invariant_is_reported_without_a_source_location() {
    let report = output_of_failing_test("TestFixtureTwice3A");
    assert_contains_all(&report, &["s)\n    Exactly once (Lab 3, §8): an append of \"x 0 0 y\""]);
    assert!(
        !report.contains("Passed"),
        "the final Get should fail, so nothing may be reported as passed: {report}"
    );
}

/// An empty trace is refused like one that is too large, which would take minutes to record.
#[test]
fn a_report_says_why_its_trace_cannot_be_read_and_does_not_suggest_reading_it() {
    let arguments = ["test", "TestFixtureCheck", "--seed", "1", "--trace", "/dev/null"];
    let report = run_lab_expecting_code(1, &arguments);
    assert_contains_all(
        &report,
        &["one is not two", "no diagnosis, because the trace cannot be read: not a trace"],
    );
    assert!(!report.contains("make logs"), "{report}");
}

/// The panic shows its own cause, so it is explained although it is not the first failure. Only its
/// run is repeated with a trace.
#[test]
fn a_command_ends_with_its_most_useful_failure_on_one_screen() {
    let lab = LabRunner::new();
    let tests = ["TestFixtureIndex2B", "TestFixtureCheck", "TestFixtureTaskPanic"];
    let printed = output_to_string(&lab.run(&[&["test", "--seed=1"], &tests[..]].concat()).stdout);
    let (results, last) =
        printed.split_once("look at this failure first: ").expect("one is chosen");
    assert!(last.starts_with("TestFixtureTaskPanic\n"), "{printed}");
    assert!(last_screen(&printed).contains(last), "{printed}");
    assert_eq!([results, last].map(|text| text.matches("--- FAIL").count()), [3, 0], "{printed}");
    assert_contains_all(results, &["run it alone: make test-sim TEST=TestFixtureCheck SEED=1\n"]);
    let files = fs::read_dir(lab.folder.path().join("lab")).expect("a trace is kept");
    for name in files.map(|file| file.expect("it can be listed").file_name()) {
        assert!(name.to_string_lossy().contains("TestFixtureTaskPanic"), "{}", name.display());
    }
}

/// The test gives up after seconds, long before the time limit.
#[test]
fn a_check_that_times_out_shows_where_the_servers_wait() {
    assert_contains_all(
        &output_of_failing_test("TestFixtureAgreement2B"),
        &[" at raft/src/node.rs:", "(not woken for "],
    );
}
