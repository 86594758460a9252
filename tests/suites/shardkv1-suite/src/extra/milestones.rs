//! Small extra tests for the milestones that the other tests would ask too much of.

use simulator::{Case, Sim, cases};

use super::{
    controllers::replace_controller_before, fixture::Fixture, groups::check_late_requests,
    interceptor::Step,
};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Extra "TestFirstMove5A" first_move_5a "Test (5A): shards move while no clerk is at work";
    "shardkv1" Extra "TestLateSteps5A" late_steps_5a "Test (5A): the steps of a move arrive again";
    "shardkv1" Extra "TestStoredChange5B" stored_change_5b "Test (5B): a controller stops before it moves a shard";
};

/// Group 2 joins, and a new clerk must find the values and versions of the moved keys there, even
/// when group 1 is shut down. No message is lost, and no clerk is at work during the move.
async fn first_move_5a(sim: Sim) {
    let mut fixture = Fixture::start_without_changes(&sim, None).await;
    let change = fixture.begin_change(None).await;
    fixture.finish(change).await;
    fixture.check_keys().await;
    fixture.harness.group(1).shutdown();
    let mut client = fixture.harness.make_client();
    for shard in fixture.moving.clone() {
        if let Err((symptom, problem)) = fixture.read(&mut client, shard).await {
            sim.fail_with_symptom(
                symptom,
                format!("group 2 should serve its new shards while group 1 is down, but {problem}"),
            );
        }
    }
    fixture.tester.end_section();
}

/// The requests of a join arrive again after that join, after the group has left, and after it has
/// joined again. None of them may change a shard.
async fn late_steps_5a(sim: Sim) {
    check_late_requests(Fixture::start(&sim, None).await, &[(0, false), (1, false), (2, false)])
        .await;
}

/// A controller stops just before its first request to a group. A new controller must find that
/// change in `init_controller`, and carry it out.
async fn stored_change_5b(sim: Sim) {
    let mut fixture = Fixture::start(&sim, None).await;
    fixture.initializes_controllers = true;
    replace_controller_before(&mut fixture, Step::Freeze).await;
    fixture.tester.end_section();
}
