//! Small extra tests for the milestones that the other tests would ask too much of.

use simulator::{Case, Sim, cases};

use crate::{
    extra::{
        controllers::replace_controller_before,
        fixture::Fixture,
        groups::{OLD_STEP_RULE, REPEATED_STEP_RULE, SAVED_NUMBERS_RULE, check_late_requests},
        interceptor::Step,
    },
    harness::{
        Harness, RELIABLE_SETTINGS,
        shardcfg::{SHARDS, ShardConfig},
        solution::leader_known_to,
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestSharedConfiguration5A" shared_configuration_5a "Test (5A): another controller reads the first configuration";
    "shardkv1" Extra "TestPutRules5A" put_rules_5a "Test (5A): Puts with old, current and future versions";
    "shardkv1" Extra "TestCertainRejection5A" certain_rejection_5a "Test (5A): the leader rejects the first attempt of a Put";
    "shardkv1" Extra "TestCrashedLeader5A" crashed_leader_5a "Test (5A): a clerk finds a group's next leader";
    "shardkv1" Extra "TestReportedLeader5A" reported_leader_5a "Test (5A): a clerk reports a group's leader";
    "shardkv1" Extra "TestDeposedLeaderPut5A" deposed_leader_put_5a "Test (5A): a leader is deposed during a Put";
    "shardkv1" Extra "TestPublishedChange5A" published_change_5a "Test (5A): another controller sees a change";
    "shardkv1" Extra "TestFirstMove5A" first_move_5a "Test (5A): shards move while no clerk is at work";
    "shardkv1" Extra "TestReturningShards5A" returning_shards_5a "Test (5A): shards move back to their first group";
    "shardkv1" Extra "TestRepeatedSteps5A" repeated_steps_5a "Test (5A): the steps of the latest move arrive again";
    "shardkv1" Extra "TestLateSteps5A" late_steps_5a "Test (5A): the steps of a move arrive again";
    "shardkv1" Extra "TestLateStepsAfterRestart5A" late_steps_after_restart_5a "Test (5A): the steps of a move arrive again after a restart";
    "shardkv1" Extra "TestUnmovedShards5A" unmoved_shards_5a "Test (5A): other shards are served while a move stalls";
    "shardkv1" Extra "TestStoredChange5B" stored_change_5b "Test (5B): a controller stops before it moves a shard";
    "shardkv1" Alias "TestLateControllerRequests5C" late_steps_after_restart_5a "Test (5A): the steps of a move arrive again after a restart";
};

/// One controller stores the first configuration, and both it and another one must read it.
async fn shared_configuration_5a(sim: Sim) {
    let harness = Harness::start_without_groups(&sim, RELIABLE_SETTINGS);
    let names = (0..3).map(|i| format!("server-1-{i}")).collect();
    let first = ShardConfig::default().join(1, names).expect("the configuration was empty");
    let mut controller = harness.make_controller();
    harness.tester.expect_return("init_config", controller.inner.init_config(first.clone())).await;
    for (mut reader, name) in [(controller, "the same"), (harness.make_controller(), "another")] {
        let call = format!("One controller stored configuration 1. The query of {name} controller");
        let found = harness.tester.expect_return(&call, reader.query()).await;
        sim.check_rule(found == first, format!("{call} returned {} instead.", found.to_json()));
    }
    harness.tester.end_section();
}

/// A single group and its clerk follow the rules of Lab 2 when no message is lost.
async fn put_rules_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    harness.make_client().check_put_rules().await;
    harness.tester.end_section();
}

/// A Put with a wrong version reaches the leader at once, so the clerk must return `ErrVersion`.
async fn certain_rejection_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    harness.group(1).check_certain_rejection(&mut harness.make_client()).await;
    harness.tester.end_section();
}

/// The leader crashes after a Put, and the same clerk must get its next answer from another server.
async fn crashed_leader_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    harness.group(1).check_clerk_survives_leader(&mut harness.make_client()).await;
    harness.tester.end_section();
}

/// `Clerk::leader` must return the server of the group that has answered the last call.
async fn reported_leader_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut client = harness.make_client();
    harness.group(1).check_reported_leader(&mut client, |clerk| leader_known_to(clerk, 1)).await;
    harness.tester.end_section();
}

/// A Put that is answered with `NotLeader` may still be executed, so its retry must not return
/// `ErrVersion`.
async fn deposed_leader_put_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    harness.group(1).check_put_at_deposed_leader(&mut harness.make_client()).await;
    harness.tester.end_section();
}

/// One controller lets group 2 join. Another one, which has queried the old configuration, must
/// then get the new one.
async fn published_change_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    let change = fixture.begin_change(None).await;
    fixture.tester.expect_return("change_config_to", change.call).await;
    let _judging = sim.judge_rule();
    fixture.check_published(&change.config).await;
    fixture.tester.end_section();
}

/// Group 2 joins, and a new clerk must find the values and versions of the moved keys there, even
/// when group 1 is shut down. No message is lost, and no clerk is at work during the move.
async fn first_move_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    // Version 1 would also be the result of creating the keys anew.
    fixture.write(fixture.moving.clone()).await;
    let change = fixture.begin_change(None).await;
    fixture.finish(change).await;
    let story = "Group 2 joined in configuration 2.";
    fixture.judge_moved_keys(story).await;
    fixture.check_keys_with_story(story).await;
    fixture.harness.group(1).shutdown();
    fixture.judge_moved_keys("Group 2 joined, and group 1 was shut down.").await;
    fixture.tester.end_section();
}

/// Group 2 joins and leaves, and the keys that move are read and written after each change.
async fn returning_shards_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    fixture.change_and_write().await;
    let change = fixture.begin_change(None).await;
    fixture.finish(change).await;
    fixture.judge_moved_keys("Group 2 joined, and left in configuration 3.").await;
    fixture.write(fixture.moving.clone()).await;
    fixture.tester.end_section();
}

/// The requests of a join arrive again after clients have written to the moved shards. None of them
/// may change a shard.
async fn repeated_steps_5a(sim: Sim) {
    let fixture = Fixture::start_without_changes(&sim, None).await;
    check_late_requests(fixture, &[(0, false)], REPEATED_STEP_RULE).await;
}

/// The requests of a join arrive again after that join, after the group has left, and after it has
/// joined again. None of them may change a shard.
async fn late_steps_5a(sim: Sim) {
    let fixture = Fixture::start_without_changes(&sim, None).await;
    check_late_requests(fixture, &[(0, false), (1, false), (2, false)], OLD_STEP_RULE).await;
}

/// The requests of a join arrive again after the group has left, and after both groups have
/// restarted from snapshots, before and after its next join. None of them may change a shard.
async fn late_steps_after_restart_5a(sim: Sim) {
    let fixture = Fixture::start_without_changes(&sim, Some(1000)).await;
    check_late_requests(
        fixture,
        &[(0, false), (1, false), (1, true), (2, true)],
        SAVED_NUMBERS_RULE,
    )
    .await;
}

/// A join stalls before its first install. A shard that stays in group 1 must still be served.
async fn unmoved_shards_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    let change = fixture.pause_change_before(Step::Install).await;
    let shard =
        (0..SHARDS).find(|shard| !fixture.moving.contains(shard)).expect("some shards stay");
    let mut client = fixture.harness.make_client();
    let story = format!("A join stalled before its first install. Shard {shard} stays in group 1.");
    let judging = sim.judge_rule();
    fixture.check_key(&story, &mut client, shard).await;
    fixture.write([shard]).await;
    drop(judging);
    fixture.finish(change).await;
    fixture.tester.end_section();
}

/// A controller stops just before its first request to a group. A new controller must find that
/// change in `init_controller`, and carry it out.
async fn stored_change_5b(sim: Sim) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.initializes_controllers = true;
    replace_controller_before(&mut fixture, Step::Freeze, true).await;
    fixture.tester.end_section();
}
