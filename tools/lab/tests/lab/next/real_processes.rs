//! Tests how `lab next` checks a lab whose tests wait for real processes.

use std::fs;

use test_support::assert_contains_all;

use super::stand_in::{RAFT, Workspace, source, step};

/// Returns a source with which `test` passes only once `file` contains `text`.
fn passes_after(test: &str, file: &str, text: &str) -> String {
    format!("until [ $test != {test} ] || grep -q '{text}' {file}; do sleep 0.1; done\n")
}

#[test]
fn later_milestones_start_early_and_a_new_task_does_not_wait_for_its_checks() {
    let workspace = Workspace::of_lab(step("1").lab(), true);
    let sources = passes_after("TestFirstTask1", "runs", "TestEveryFile1")
        + &passes_after("TestSilentWorker1", "notes", "reassign-a-task");
    workspace.edit(RAFT, &sources);
    let screen = workspace.run_with_notes_in_file(&["next", "1", "--seed=1", "--jobs=2"]);
    assert_contains_all(&screen, &["all 6 milestones reached"]);
    let notes = fs::read_to_string(workspace.root().join("notes")).expect("it has been written");
    let passed = notes.lines().filter(|line| line.ends_with(": passed"));
    let numbers: String = passed.flat_map(|line| line.matches(char::is_numeric)).collect();
    assert_eq!(numbers, "123456", "{notes}");
    assert_eq!(workspace.seeds_of("TestEveryFile1"), [1], "an early run is not repeated");
}

/// The attempt that is saved before the check does not stand for a tick.
#[test]
fn a_panic_in_the_first_command_is_a_failure() {
    let workspace = Workspace::of_lab(step("1").lab(), true);
    workspace.edit(RAFT, &source("TestFirstTask1:*", "panic"));
    for _ in 0..2 {
        assert_contains_all(&workspace.expect(1, "next 1"), &["\nfailed: "]);
    }
}

/// The command that runs the test again has no seed, so it must count with any.
#[test]
fn any_pass_refutes_a_failure_of_earlier_code() {
    let workspace = Workspace::of_lab(step("1").lab(), true);
    workspace.edit(RAFT, &source("TestFirst1:*", "fail"));
    workspace.expect(1, "test TestFirst1 --seed=1");
    workspace.edit(RAFT, "");
    workspace.expect(0, "test TestFirst1 --seed=2");
    workspace.expect(0, "next 1");
    assert_eq!(workspace.seeds_of("TestFirst1"), [0_u64; 0]);
}
