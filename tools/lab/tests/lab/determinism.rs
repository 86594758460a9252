//! The same seed gives the same run, and different seeds give different runs.

use std::{
    collections::HashSet,
    process::{Command, Output},
};

use serde_json::Value;

/// Runs `lab test` with these arguments in a temporary folder.
fn run_lab_test(arguments: &[&str]) -> Output {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let mut command = Command::new(test_support::lab_program_path());
    command.arg("test").args(arguments).current_dir(folder.path()).env("TMPDIR", folder.path());
    command.output().expect("lab can be started")
}

/// Runs `lab`, checks its exit code, and returns the records of all runs.
#[track_caller]
fn run_and_parse_records(code: i32, arguments: &[&str]) -> Vec<Value> {
    let output = run_lab_test(&[arguments, &["--format", "jsonl"]].concat());
    let stdout = String::from_utf8(output.stdout).expect("UTF-8");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{stdout}{stderr}");
    let lines = stdout.lines().map(|line| serde_json::from_str(line).expect("every line is JSON"));
    lines.filter(|record: &Value| record.get("test").is_some()).collect()
}

/// Returns the distinct trace hashes of these runs.
fn distinct_trace_hashes(records: &[Value]) -> HashSet<&str> {
    records.iter().map(|record| record["trace_hash"].as_str().expect("a trace hash")).collect()
}

/// The same seed gives the same run even if the code iterates over hash maps, uses an unbiased
/// `select!` and calls `rand::rng()`. Different seeds must still give different runs.
#[cfg(target_os = "linux")]
#[test]
fn code_that_uses_system_randomness_is_deterministic() {
    let records = run_and_parse_records(
        0,
        &["TestCarelessCode", "--runs", "10", "--seed", "1", "--check-determinism"],
    );
    assert_eq!(records.len(), 10);
    assert_eq!(distinct_trace_hashes(&records).len(), 10, "different seeds must differ");
}

/// The fixture writes its process ID into the trace, so two runs differ in the first event after
/// the header.
#[test]
fn unseeded_randomness_is_detected() {
    let records =
        run_and_parse_records(5, &["TestFixtureRace", "--seed", "1", "--check-determinism"]);
    let message = records[0]["failure"]["message"].as_str().expect("a message");
    assert!(message.contains("first event that differs: line 2"), "{message}");
}

/// Even if every message arrives, thirty seeds must give many different interleavings.
#[test]
fn different_seeds_give_different_traces_on_a_reliable_network() {
    let records = run_and_parse_records(
        0,
        &["TestBasicAgree2B", "--runs", "30", "--seed", "1", "--check-determinism"],
    );
    let distinct = distinct_trace_hashes(&records).len();
    assert_eq!(distinct, 30, "traces of 30 seeds");
}

/// The hard tests of Lab 2 give the same events when they are run twice.
#[cfg(target_os = "linux")]
#[test]
fn the_tests_of_lab_2_are_deterministic() {
    let records = run_and_parse_records(0, &["2", "--seed", "1", "--check-determinism"]);
    assert_eq!(records.len(), 25);
}
