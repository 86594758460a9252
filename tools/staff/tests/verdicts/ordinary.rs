//! Checks that ordinary code gets the course's verdict, and that reports describe it truthfully.

use serde_json::Value;
use test_support::{assert_contains_all, includes_repetitions};

use crate::{Solution, classic_stack};

/// Runs `make` on the classic solutions, asserts that it has nothing to say against them, and returns
/// its output.
#[track_caller]
fn assert_stack_is_accepted(arguments: &str) -> String {
    let (raft, services) = classic_stack();
    let output = raft.assert_make_passes(&format!("{arguments} {services}"));
    assert_no_remarks(arguments, &output);
    output
}

/// Asserts that the output of `make` has no failed extra test, no warning and no note.
#[track_caller]
pub(crate) fn assert_no_remarks(arguments: &str, output: &str) {
    for line in output.lines().map(str::trim_start) {
        let has_extra_failed = line.starts_with("beyond the course") && line.contains("fail");
        let is_remark = line.starts_with("warning") || line.starts_with("note");
        assert!(!has_extra_failed && !is_remark, "make {arguments}\n{output}");
    }
}

/// Each run takes a new seed, so that CI keeps searching for false accusations.
#[test]
fn the_stack_passes_both_editions_with_random_habits() {
    let mut parts = vec!["2", "3", "4", "kvsrv1", "lock1"];
    // `HABITS` changes only Raft, which Labs 2 to 4 of 2022 already run with random habits.
    if includes_repetitions() {
        parts.extend(["raft1", "rsm1", "kvraft1", "shardkv1"]);
    }
    for part in parts {
        // The course's `TestJoinLeave5B` allows two seconds for an election and six shard moves.
        let habits = if part == "shardkv1" { "random-except-slow-elections" } else { "random" };
        assert_stack_is_accepted(&format!("test-{part} HABITS={habits}"));
    }
}

#[test]
fn no_single_fault_breaks_the_stack() {
    let (raft, services) = classic_stack();
    for lab in ["2", "3", "4"] {
        raft.assert_make_passes(&format!("explore-{lab} FAULTS=1 {services}"));
    }
}

#[test]
fn two_tasks_may_send_on_the_apply_channel() {
    assert_stack_is_accepted(
        "test-2D TEST=TestRoughLag2D SEED=1 RUNS=3 HABITS=snapshot-task,send-at-once",
    );
}

#[test]
fn deliveries_of_a_crashed_instance_are_ignored() {
    for kill in ["kill-sets-flag", "no-kill"] {
        assert_stack_is_accepted(&format!(
            "test-2D TEST=TestRoughSnapshots2D SEED=1 RUNS=3 HABITS={kill},apply-in-batches"
        ));
    }
}

#[test]
fn a_term_of_minus_one_is_understood() {
    assert_stack_is_accepted("test-2A SEED=1 HABITS=term-minus-one");
}

#[test]
fn slow_elections_break_no_rule() {
    assert_stack_is_accepted("test-4A TEST=TestRoughStrict4A SEED=1 RUNS=3 HABITS=slow-elections");
}

#[test]
#[cfg(target_os = "linux")]
fn the_standard_clocks_follow_virtual_time() {
    assert_stack_is_accepted("test-2A SEED=1 CHECK=1 HABITS=standard-clocks");
}

/// Runs a test of Lab 3A with these habits, and returns one of its statistics.
fn statistic(test: &str, habits: &str, name: &str) -> f64 {
    let output = assert_stack_is_accepted(&format!(
        "test-3A TEST={test} SEED=1 ARGS=--format=jsonl HABITS={habits}"
    ));
    let run = output.lines().find_map(|line| serde_json::from_str::<Value>(line).ok());
    run.and_then(|run| run["sections"][0][name].as_f64()).expect("the run has this statistic")
}

/// The course allows 33 s, of which its network takes almost nothing.
#[test]
fn neither_latency_nor_work_uses_up_the_time_of_the_speed_test() {
    let virtual_seconds = statistic("TestSpeed3A", "send-at-once", "seconds");
    assert!(virtual_seconds < 4.0, "{virtual_seconds} s");
}

#[test]
fn a_raft_that_saves_more_completes_fewer_operations() {
    let [thrifty, wasteful] = ["send-at-once", "send-at-once,save-always"]
        .map(|habits| statistic("TestConcurrent3A", habits, "operations"));
    assert!(wasteful < thrifty * 0.9, "{wasteful} and {thrifty} operations");
}

#[test]
fn reports_name_everyday_mistakes() {
    let raft = Solution::with_mistakes("tracing-event");
    let election = "test-2A TEST=TestInitialElection2A SEED=1";
    assert_contains_all(&raft.assert_make_passes(election), &["server 2: is starting"]);
    assert_contains_all(
        &raft.assert_make_passes(&format!("{election} MISTAKE=placeholder")),
        &["warning", "placeholder at index 0"],
    );
    // A short first election timeout breaks no rule.
    raft.assert_make_passes(
        "test-2A TEST=TestCandidateFollows2A SEED=1 RUNS=20 MISTAKE=early-election",
    );
    for (mistake, expected) in [
        ("own-subscriber", "the tests install their own subscriber"),
        ("skipped-field", "`skip_serializing_if`"),
        (
            "blocking-task ARGS=--timeout=1",
            &format!("spawn_blocking was called at {}/src/lib.rs:", raft.raft),
        ),
    ] {
        let output = raft.assert_make_fails(&format!("{election} MISTAKE={mistake}"));
        assert_contains_all(&output, &[expected]);
        assert!(!output.contains("mutex"), "{output}");
        assert!(!output.contains(" raft/src/"), "a path names the reference: {output}");
    }
    let output =
        raft.assert_make_fails("test-2C TEST=TestFigure8Unreliable2C SEED=1 MISTAKE=deadline");
    assert_contains_all(
        &output,
        &[&format!("the call at {}/src/replication.rs:", raft.raft), "`context.deadline`"],
    );

    let output = raft.assert_make_fails(
        "test-raft1 TEST=TestSnapshotInit3D SEED=1 HABITS=save-always MISTAKE=snapshot-not-read",
    );
    assert_contains_all(&output, &["a save has erased the snapshot"]);

    let output =
        raft.assert_make_fails("test-2A TEST=TestReElection2A SEED=3 MISTAKE=one-election");
    assert_contains_all(&output, &["server 0: leader", "has sent no request for a vote"]);
    assert!(!output.contains("server 0 has sent no request for a vote"), "{output}");
    assert!(!output.contains("`context.deadline`"), "{output}");
}

#[test]
fn a_test_of_a_service_names_raft_if_it_delivers_out_of_order() {
    let raft = Solution::with_mistakes("snapshot-is-sent/not-delivered");
    let output = raft.assert_make_fails("test-3B TEST=TestSnapshotRPC3B SEED=1 ARGS=--strict");
    assert_contains_all(&output, &["Raft on server ", "on the apply channel where entry"]);
}

/// A follower that is cut off would refuse a shard from its outdated state, and the course's clerk
/// would then leave that follower's group. The set-up of a test must not depend on that.
#[test]
fn a_handler_may_refuse_a_foreign_shard_before_it_submits() {
    assert_stack_is_accepted(
        "test-4B TEST=TestRestoredStages4B SEED=1 RUNS=16 DESIGN=shard-refuses-early",
    );
}

/// Such a group serves nothing while it replays its log without the old owner. That does not show
/// that it has gone back to an old configuration.
#[test]
fn a_group_that_waits_for_the_old_owner_keeps_the_rule_of_old_configurations() {
    assert_stack_is_accepted(
        "test-4B TEST=TestOldConfiguration4B SEED=1 DESIGN=shard-apply-waits-for-old-owner",
    );
}
