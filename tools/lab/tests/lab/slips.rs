//! Checks that a run which ends suddenly says first what has happened, and then at which line.

use test_support::{assert_contains_all, run_lab_expecting_code};

use crate::places::{SIMULATOR_FIXTURES_FILE, find_source_location};

/// Runs a fixture, and returns the lines after `--- FAIL`.
fn report_of(fixture: &str) -> String {
    let text = run_lab_expecting_code(1, &["test", fixture, "--seed", "1"]);
    let (_, report) = text.split_once("--- FAIL").unwrap_or_else(|| panic!("no failure: {text}"));
    report.split_once('\n').expect("the report has several lines").1.to_owned()
}

#[test]
fn a_process_that_dies_is_reported_with_the_event_and_then_the_line() {
    for (fixture, event, function, code) in [
        ("TestFixtureExit0", "the code called `std::process::exit(0)`", "fn exit_0", "exit(0)"),
        ("TestFixtureAbort", "the code aborted the process", "fn abort", "abort()"),
        ("TestFixtureOverflow", "stack overflow: ", "fn stack_overflow", "retry(&copy)"),
        ("TestFixtureMemory", "the code used more than 2 GB", "fn endless_allocation", "vec![1u8"),
    ] {
        let report = report_of(fixture);
        let lines: Vec<&str> = report.lines().map(str::trim).collect();
        let place = find_source_location(SIMULATOR_FIXTURES_FILE, function, code);
        assert!(lines[0].starts_with(event) && lines[1].contains(&place), "{place}\n{report}");
        assert!(!report.contains("trace") && !report.contains("SIG"), "{report}");
    }
}

#[test]
fn a_panic_on_another_thread_comes_before_the_failure_that_it_causes() {
    let report = report_of("TestFixtureThreadPanic");
    let place = find_source_location(SIMULATOR_FIXTURES_FILE, "fn panic_on_thread", "tokio::spawn");
    assert_contains_all(&report, &[&format!("{place}: there is no reactor running")]);
    assert!(!report.contains("has not run"), "{report}");
}

#[test]
fn an_abort_does_not_hide_the_panic_that_led_to_it() {
    let report = report_of("TestFixtureDoublePanic");
    let place = find_source_location(SIMULATOR_FIXTURES_FILE, "fn panic_in_destructor", "panic!");
    assert!(report.starts_with(&format!("    {place}: the first panic\n")), "{report}");
}
