//! Extra tests for what the official ones hardly exercise. Most are directed: they lose, repeat or
//! delay one step of a change, so a failure shows which step is handled wrongly.

mod clerks;
mod controllers;
mod fixture;
mod groups;
mod interceptor;
mod rules;

use simulator::{AllowedFaults, Case, Sim, cases};

use self::fixture::key_in_shard;
use crate::{
    harness::{Harness, KEY_COUNT, RELIABLE_SETTINGS, SECOND, TestSettings, UNRELIABLE_SETTINGS},
    official::part_5c::run_competing_controllers,
};

const CASES: &[Case] = cases! {
    "shardkv1" Extra slow "TestClerksAndControllers5C" clerks_and_controllers_5c "Test (5C): clerks on all shards, competing controllers";
    "shardkv1" World "TestWorldJoin5A" explored_join_5a "Test (5A): a short scenario for fault search: a group joins";
    "shardkv1" World "TestWorldRecovery5B" explored_recovery_5b "Test (5B): a short scenario for fault search: a controller is replaced";
    "shardkv1" World "TestWorldControllers5C" explored_controllers_5c "Test (5C): a short scenario for fault search: two controllers share a change";
};

pub(crate) fn cases() -> Vec<Case> {
    [
        clerks::CASES,
        groups::CASES,
        controllers::CASES,
        rules::sharded_service::CASES,
        rules::stages::CASES,
        rules::stalls::CASES,
        CASES,
    ]
    .concat()
}

/// The history must be linearizable while competing controllers move the shards that clients use.
/// The official tests of part 5C use one key, whose shard hardly ever moves.
async fn clerks_and_controllers_5c(sim: Sim) {
    let setup = TestSettings {
        maxraftstate: Some(1000),
        ..UNRELIABLE_SETTINGS.with_latency_for_busy_clients()
    };
    let (harness, _) = Harness::start(&sim, setup).await;
    let puts = harness.start_racing_put_clients(10, KEY_COUNT / 5, 15 * SECOND);
    run_competing_controllers(&harness, 10 * SECOND).await;
    puts.await;
    harness.tester.check_linearizable();
    harness.tester.end_section();
}

/// What a second controller does during the join of a bounded scenario.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SecondController {
    Absent,
    ReplacesFirst,
    JoinsFirst,
}

async fn explored_join_5a(sim: Sim) {
    explore_join(sim, SecondController::Absent).await;
}

async fn explored_recovery_5b(sim: Sim) {
    explore_join(sim, SecondController::ReplacesFirst).await;
}

async fn explored_controllers_5c(sim: Sim) {
    explore_join(sim, SecondController::JoinsFirst).await;
}

/// Group 2 joins while a client uses the first shard that moves.
async fn explore_join(sim: Sim, second: SecondController) {
    let (harness, mut first) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let (mut client, key) = (harness.make_client(), key_in_shard(0));
    harness.create_group(2).await;
    client.read_and_write(&key).await;
    let endpoints = first.endpoints.clone();
    if second != SecondController::Absent {
        harness.group(2).shutdown();
    }
    let join = harness.tester.spawn(async move { first.join(2).await });
    if second != SecondController::Absent {
        tokio::time::sleep(SECOND).await;
        if second == SecondController::ReplacesFirst {
            endpoints.disconnect_all();
        }
        harness.start_group(2).await;
    }
    let mut other = harness.make_controller();
    let change =
        async { if second == SecondController::Absent { join.await } else { other.init().await } };
    let steps = async {
        tokio::join!(biased; change, client.read_and_write(&key));
        client.read_and_write(&key).await;
    };
    harness.tester.with_explored_faults(AllowedFaults::Network, steps).await;
    sim.check(other.is_member(2).await, "group 2 has not joined");
    harness.tester.expect_return("a Get or Put", client.read_and_write(&key)).await;
    harness.tester.check_linearizable();
    harness.tester.end_section();
}
