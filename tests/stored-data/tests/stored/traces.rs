//! Reads the traces of a run that passed and of a run that failed.

use test_support::{assert_contains_all, run_lab_expecting_code};
use trace::{EventKind, Trace};

use crate::argument;

/// Reads a trace, and asserts that every event has a known kind and all of that kind's fields.
#[track_caller]
fn read(name: &str) -> Trace {
    let trace = Trace::read(&stored_data::path(name)).expect("the trace is valid");
    assert_eq!(trace.broken, []);
    for event in &trace.events {
        assert_ne!(event.kind(), EventKind::Other, "line {}", event.line);
    }
    trace
}

#[test]
fn the_events_of_an_agreement_are_understood() {
    let trace = read("4f94beab-agreement.jsonl");
    assert_eq!((&*trace.header.test, trace.header.seed), ("TestBasicAgree2B", 1));
    assert_eq!(trace.servers(), ["0", "1", "2"]);
    let commits = trace.events.iter().filter_map(|event| match event.kind() {
        EventKind::Commits { index, .. } => Some((event.server(), index, event.micros())),
        _ => None,
    });
    let expected = [("0", 1, 550_000), ("0", 2, 572_000), ("0", 3, 591_000)];
    assert_eq!(commits.collect::<Vec<_>>(), expected);
    run_lab_expecting_code(0, &["logs", "--first-bad", &argument("4f94beab-agreement.jsonl")]);
}

#[test]
fn the_cause_of_a_failure_is_found_again() {
    let trace = read("4f94beab-lost-vote.jsonl");
    assert_eq!(trace.header.schedule, ["0 after save 1: crash for 20 ms"]);
    assert_eq!(trace.events.len(), 25);
    let file = argument("4f94beab-lost-vote.jsonl");
    let report = run_lab_expecting_code(1, &["logs", "--first-bad", &file]);
    assert_contains_all(&report, &[trace::invariants::PERSISTED_BEFORE_ANSWERED]);
}
