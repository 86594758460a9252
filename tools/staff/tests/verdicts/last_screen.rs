//! Checks that the report of a mistake in async code shows the learner's own lines, and that the
//! manual's reports are real.

use std::fs;

use test_support::{assert_contains_all, unwrapped};

use crate::{Solution, actor_stack, workspace};

/// Returns the output of one test of the actor stack with this mistake.
fn report_of(mistake: &str, part: &str, test: &str) -> String {
    let (raft, services) = actor_stack();
    raft.assert_make_fails(&format!("test-{part} TEST={test} SEED=1 MISTAKE={mistake} {services}"))
}

/// The test's own timeout ends this run, and the tasks of Raft keep running.
#[test]
fn a_deadlock_on_two_channels_shows_both_sends() {
    let report = report_of("bounded-deadlock", "rsm1", "TestLeaderPartition4A");
    for send in ["`to_proposer.send(", "`to_driver.send("] {
        let line = report.lines().find(|line| line.contains(send));
        assert!(line.is_some_and(|line| line.contains("for room in a full channel")), "{report}");
    }
}

#[test]
fn a_dropped_join_set_shows_where_its_tasks_were_spawned() {
    let report = report_of("joinset-dropped", "shardkv1", "TestFirstMove5A");
    assert_contains_all(&report, &[" aborted", "`moves.spawn("]);
}

/// The controller runs in the test's task, so a task that it spawns belongs to no server.
#[test]
fn a_task_of_the_controller_is_not_called_the_test() {
    let report = report_of("notified-too-early", "shardkv1", "TestFirstMove5A");
    for (code, waiter) in [("start.notified()", "your code"), ("task.await", "the test")] {
        let line = report.lines().find(|line| line.contains(code)).unwrap_or_default();
        assert!(line.trim_start().starts_with(&format!("{waiter} waits at ")), "{report}");
    }
}

#[test]
fn an_applying_task_that_ends_is_shown_instead_of_the_tasks_of_raft() {
    let report = Solution::with_mistakes("kv-applier-ends")
        .assert_make_fails("test-3A TEST=TestPutReachesLog3A SEED=1");
    let last_use = "`while let Some(message) = receiver.recv().await {`";
    assert_contains_all(&report, &["cause: nobody reads the apply channel of server ", last_use]);
    assert!(!report.contains("classic-raft/src/"), "{report}");
}

#[test]
fn the_screen_in_the_page_on_debugging_is_real() {
    let raft = Solution::with_mistakes("votes-count-in-their-term");
    let printed = raft.assert_make_fails("next LAB=2 ARGS=--milestone=ignore-old-messages SEED=1");
    let text = fs::read_to_string(workspace().join("docs/src/debugging.md")).expect("it exists");
    let block = text.split("```text\n").nth(1).and_then(|rest| rest.split("```").next());
    let pieces = block.expect("the page has this block").split(['\n', '…']).map(unwrapped);
    let pieces: Vec<_> = pieces.collect();
    assert_contains_all(&unwrapped(&printed), &Vec::from_iter(pieces.iter().map(String::as_str)));
}
