//! Checks that the tests and the milestones accept the actor stack.
//!
//! `rules` and `ordinary` check the classic stack, and `make test` runs the rules' tests on the
//! reference.

use milestones::milestones_of;
use run_protocol::course::{Lab, lab_of_crate};
use test_support::{assert_contains_all, includes_repetitions, output_to_string};

use crate::{Solution, actor_stack, ordinary::assert_no_remarks};

/// Returns the simulated labs of the edition for which the actor stack was written.
fn labs_of_actor_stack() -> impl Iterator<Item = &'static Lab> {
    let edition = lab_of_crate("shardkv1").expect("this lab exists").edition;
    edition.labs().filter(|lab| lab.simulated)
}

/// Asserts that all rules of a lab hold, which a test that is only skipped does not show. Only the
/// tests that pause a thread at a mutex may be skipped, because actors have none.
/// `services` has the variables that replace other crates than Raft.
#[track_caller]
fn assert_milestones_are_reached(raft: &Solution, services: &str, lab: &Lab) {
    let arguments = format!("next LAB={} ARGS=--all SEED=1 {services}", lab.name);
    let result = raft.make(&arguments);
    let [output, remarks] = [&result.stdout, &result.stderr].map(|text| output_to_string(text));
    assert!(result.status.success(), "make {arguments}\n{output}{remarks}");
    let mut unchecked = remarks.split('`').filter(|word| word.starts_with("Test"));
    assert!(unchecked.all(needs_mutex), "make {arguments}\n{remarks}");
    for step in lab.steps() {
        for milestone in milestones_of(step).iter().filter(|it| !it.rules.is_empty()) {
            let mut tests = milestone.rules.iter().flat_map(|rule| rule.tests);
            let word = if tests.any(|test| needs_mutex(test)) { "" } else { "passed" };
            assert_contains_all(&output, &[&format!("{word}  {}  {}", step.name, milestone.title)]);
        }
    }
}

fn needs_mutex(test: &str) -> bool {
    test.starts_with("TestPreempted")
}

#[test]
fn the_actor_stack_passes_without_a_remark() {
    let (raft, services) = actor_stack();
    for part in labs_of_actor_stack().flat_map(|lab| lab.parts) {
        let arguments = format!("test-{part} SEED=1 {services}");
        assert_no_remarks(&arguments, &raft.assert_make_passes(&arguments));
    }
    // Without notes, all rules of Figure 2 are checked. Here a warning fails a run.
    let runs = if includes_repetitions() { 4 } else { 1 };
    raft.assert_make_passes(&format!("test-raft1 SEED=2 RUNS={runs} ARGS=--strict {services}"));
}

#[test]
fn the_actor_stack_reaches_every_milestone() {
    let (raft, services) = actor_stack();
    labs_of_actor_stack().for_each(|lab| assert_milestones_are_reached(&raft, &services, lab));
}
