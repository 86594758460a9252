//! Reads a learner's folder `.progress` of format 3. The tests of formats 1 and 2 are in
//! `tools/lab/tests/lab/next/saved_results.rs`.

use course::{Step, steps_selected_by};
use milestones::milestones_of;
use progress::{Attempt, Outcome, Standing, Status, StepProgress};

fn step(name: &str) -> &'static Step {
    steps_selected_by(name).next().expect("the step exists")
}

#[test]
fn passes_count_as_passes_with_earlier_code() {
    let (folder, step) = (stored_data::unpack("4f94beab-progress"), step("2022-2A"));
    let saved = StepProgress::read(folder.path(), step, None);
    assert_eq!(saved.status(), Status::Outdated { had_passed: true });
    let first = &milestones_of(step)[0];
    assert_eq!(saved.standing_of_milestone(first), Standing::PassedEarlier);
    let attempt = Attempt::read(folder.path(), step, first);
    assert_eq!(attempt.map(|it| it.outcome), Some(Outcome::Reached));
}

#[test]
fn failing_seeds_and_skipped_rules_are_kept() {
    let (folder, step) = (stored_data::unpack("4f94beab-progress"), step("2022-2C"));
    let saved = StepProgress::read(folder.path(), step, None);
    let test = saved.record("2C", "TestPersist12C").expect("the test has a record");
    assert_eq!((test.official_count, test.passed_with), (Some(9), None));
    let runs: Vec<_> = test.failing.iter().map(|run| (run.seed, run.was_skipped)).collect();
    assert_eq!(runs, [(8, false), (7, false)]);
    assert_eq!(test.failing[1].replay, "make test-2C TEST=TestPersist12C SEED=7");
    let first = &milestones_of(step)[0];
    assert_eq!(saved.skipped, ["term-is-saved"]);
    assert!(first.rules.iter().any(|rule| rule.id == saved.skipped[0]), "the rule was renamed");
    let attempt = Attempt::read(folder.path(), step, first);
    assert_eq!(attempt.map(|it| it.outcome), Some(Outcome::NotBegun));
}
