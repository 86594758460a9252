//! Checks that `lab test --runs N` stops running a test that has hung twice, reports the omitted
//! runs, and fails.

use serde_json::Value;
use test_support::{assert_contains_all, run_lab_expecting_code};

/// Of a hundred runs of an endless loop only two are executed. A test that fails quickly gets all
/// its runs.
#[test]
fn a_test_that_has_hung_twice_is_not_run_again() {
    let both = [
        "test",
        "TestFixtureSpin",
        "TestFixtureCheck",
        "--runs",
        "100",
        "--seed",
        "1",
        "--timeout",
        "1",
        "--jobs",
        "1",
    ];
    let text = run_lab_expecting_code(1, &both);
    assert_eq!(text.matches("--- FAIL: TestFixtureSpin").count(), 2, "{text}");
    // No hang is repeated to record a trace, because that would take just as long again.
    assert!(!text.contains("TestFixtureSpin-1.jsonl"), "{text}");
    assert_contains_all(
        &text,
        &[
            "left out: 98 runs of sim/TestFixtureSpin, because that test hung or was too slow 2 times\n",
            "runs: 0 passed, 102 failed\n",
        ],
    );
}

#[test]
fn json_output_also_reports_the_omitted_runs() {
    let text = run_lab_expecting_code(
        1,
        &[
            "test",
            "TestFixtureSpin",
            "--runs",
            "5",
            "--timeout",
            "1",
            "--jobs",
            "1",
            "--format",
            "jsonl",
        ],
    );
    let summary: Value =
        serde_json::from_str(text.lines().last().unwrap_or_default()).expect("it is JSON");
    assert_eq!(
        (&summary["summary"], &summary["failed"], &summary["left_out"]),
        (&"failed".into(), &2.into(), &3.into())
    );
}
