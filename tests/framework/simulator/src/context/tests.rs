//! Tests of a run's random streams and of what it records when it fails.

use std::collections::BTreeSet;

use rand::Rng;

use super::{FailureKind, Sim, stream_seed};

/// Different tests, and different stream names within one test, get different random seeds.
#[test]
fn random_streams_differ_between_tests_and_between_stream_names() {
    let of = |test, stream| stream_seed(0, test, stream);
    assert_eq!(BTreeSet::from([of("A", "net"), of("B", "net"), of("A", "choices")]).len(), 3);
}

/// Every bit of the seed affects every source of randomness: the test's choices, the network and
/// the order of tasks.
#[test]
fn every_bit_of_the_seed_affects_every_random_source() {
    let draws: [fn(&Sim) -> u64; 3] = [
        |sim| sim.rng("choices").next_u64(),
        |sim| sim.seed("net"),
        |sim| sim.shared.scatter.lock().next_u64(),
    ];
    for (number, draw) in draws.into_iter().enumerate() {
        let seeds = std::iter::once(0).chain((0..64).map(|bit| 1 << bit));
        let drawn: BTreeSet<u64> =
            seeds.map(|seed| draw(&Sim::new_without_watchdog(seed))).collect();
        assert_eq!(drawn.len(), 65, "source {number}");
    }
}

/// Tasks that start at the same instant run in any order. Otherwise every race would have only one
/// outcome. The test races two tasks repeatedly.
#[tokio::test(start_paused = true)]
async fn tasks_started_at_the_same_instant_run_in_any_order() {
    let (sim, mut firsts) = (Sim::new_without_watchdog(1), BTreeSet::new());
    for _ in 0..30 {
        let (first, second) = (sim.yield_randomly(), sim.yield_randomly());
        firsts.insert(tokio::select! {
            biased;
            () = first => 1,
            () = second => 2,
        });
    }
    assert_eq!(firsts, BTreeSet::from([1, 2]));
}

/// A report lists the steps in progress, and not those that have finished.
#[tokio::test(start_paused = true)]
async fn a_failure_report_lists_the_steps_in_progress() {
    let sim = Sim::new_without_watchdog(1);
    let _round = sim.begin_step("round 1");
    drop(sim.begin_step("connect"));
    let _wait = sim.begin_step("wait");
    sim.note_failure(FailureKind::Check, "a value is missing".into(), "", 0);
    let steps = sim.failure().expect("it has failed").step;
    let steps: Vec<&str> =
        steps.split("; ").filter_map(|step| Some(step.split_once(" at ")?.0)).collect();
    assert_eq!(steps, ["round 1", "wait"]);
}

/// Hang detection is suspended while the framework does lengthy work of its own, and resumes when
/// all such work has finished.
#[tokio::test(start_paused = true)]
async fn hang_detection_is_suspended_only_during_framework_work() {
    let sim = Sim::new_without_watchdog(1);
    let (first, second) = (sim.begin_framework_work(), sim.begin_framework_work());
    drop(first);
    assert!(sim.is_doing_framework_work());
    drop(second);
    assert!(!sim.is_doing_framework_work());
}

/// A suggested cause may be unrelated to the failure, so it goes in the second line of the message
/// and the failed check stays in the first.
#[tokio::test(start_paused = true)]
async fn a_possible_cause_is_appended_to_the_failure() {
    let sim = Sim::new_without_watchdog(1);
    sim.checks().add_failure_explainer(|_| Some("server 0 is slow".to_owned()));
    sim.note_failure(FailureKind::Apply, "out of order\nat index 3".into(), "applier.rs", 7);
    let failure = sim.failure().expect("it has failed");
    assert_eq!(failure.message, "out of order\npossibly related: server 0 is slow\nat index 3");
    assert_eq!(failure.explanation(), Some("possibly related: server 0 is slow"));
    assert_eq!((failure.kind, failure.line), (FailureKind::Apply, 7));
}
