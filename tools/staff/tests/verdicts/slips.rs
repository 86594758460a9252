//! Checks that the report of an ordinary slip names the event, and then the solution's own line.
//! The gate tries each kind on a fixture of the simulator, in the tests of `lab`.

use test_support::includes_repetitions;

use crate::{Solution, first_line_of_failure_report};

/// Each slip in `slips.patch`, a part of its report's first line, and whether a line must follow.
const SLIPS: [(&str, &str, bool); 12] = [
    ("exit", "`std::process::exit(3)`", true),
    ("exit-on-thread", "`std::process::exit(3)`", true),
    ("abort", "`std::process::abort`", true),
    ("recursion", "stack overflow", true),
    ("recursion-on-thread", "stack overflow", true),
    ("large-array", "stack overflow", false),
    ("allocation", "memory", true),
    ("absurd-allocation", "memory", true),
    ("loop", "a loop that never waits", true),
    ("loop-on-thread", "a loop that never waits", true),
    ("lock-twice", "a lock of `std::sync`", true),
    ("receive", "`std::sync::mpsc`", true),
];

/// The slips that have the same message if each server has its own process.
const ISOLATED_SLIPS: [&str; 6] =
    ["exit", "abort", "recursion", "large-array", "allocation", "loop"];

#[test]
fn a_slip_is_reported_with_its_event_and_then_its_line() {
    if !includes_repetitions() {
        return;
    }
    let raft = Solution::patched(&["slips"]);
    for (slip, event, has_line) in SLIPS {
        let command = format!("test-2A TEST=TestInitialElection2A SEED=1 MISTAKE={slip}");
        let report = raft.assert_make_fails(&command);
        assert!(first_line_of_failure_report(&report).contains(event), "{slip}: {report}");
        let second = report.lines().skip_while(|line| !line.starts_with("--- FAIL")).nth(2);
        let is_located = second.is_some_and(|line| line.contains("classic-raft/src/"));
        assert!(is_located || !has_line, "{slip}: {report}");
        assert!(!report.contains(": dead") && !report.contains("trace cannot"), "{slip}: {report}");
        if ISOLATED_SLIPS.contains(&slip) {
            let report = raft.assert_make_fails(&(command + " ISOLATE=1"));
            assert!(first_line_of_failure_report(&report).contains(event), "{slip}: {report}");
            assert!(!report.contains("tests/isolation"), "{slip}: {report}");
        }
    }
    // The checks of rules would only die too, so the last screen explains the official test.
    let report = raft.assert_make_fails("test-2A SEED=1 MISTAKE=exit");
    assert!(report.contains("look at this failure first: TestInitialElection2A\n"), "{report}");
}

#[test]
fn a_blocking_call_that_returns_gets_a_note_with_its_line() {
    if !includes_repetitions() {
        return;
    }
    let raft = Solution::patched(&["slips"]);
    for (slip, advice) in [
        ("receive-timeout", "`recv_timeout`"),
        ("park-timeout", "this call blocks all tasks"),
        ("receive-from-thread", "`recv`"),
        ("sleep-after-shared-lock", "`std::thread::sleep`"),
    ] {
        let command = format!("test-2A TEST=TestInitialElection2A SEED=1 MISTAKE={slip}");
        let output = raft.assert_make_passes(&command);
        let is_note = |line: &str| line.starts_with("note: ") && line.contains("src/slips.rs:");
        assert!(output.lines().any(|line| is_note(line) && line.contains(advice)), "{output}");
    }
}
