//! Part 5C: controllers that compete.
//!
//! Ports the tests of this part from `src/shardkv1/shardkv_test.go` of Spring 2026.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use super::part_5b::{ReplacedControllerFate, replace_controller};
use crate::harness::{Harness, RELIABLE_SETTINGS, SECOND, TestSettings, UNRELIABLE_SETTINGS};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Official "TestConcurrentReliable5C" concurrent_reliable_5c "Test (5C): Concurrent ctrlers ...";
    "shardkv1" Official "TestAcquireLockConcurrentUnreliable5C" acquire_lock_concurrent_unreliable_5c "Test (5C): Concurrent ctrlers ...";
    "shardkv1" Official "TestPartitionControllerJoin5C" partition_controller_join_5c "Test (5C): partition controller in join...";
    "shardkv1" Official "TestPartitionRecoveryReliableNoClerk5C" partition_recovery_reliable_no_clerk_5c "Test (5C): controllers with leased leadership ...";
    "shardkv1" Official "TestPartitionRecoveryUnreliableNoClerk5C" partition_recovery_unreliable_no_clerk_5c "Test (5C): controllers with leased leadership ...";
    "shardkv1" Official "TestPartitionRecoveryReliableClerks5C" partition_recovery_reliable_clerks_5c "Test (5C): controllers with leased leadership ...";
    "shardkv1" Official "TestPartitionRecoveryUnreliableClerks5C" partition_recovery_unreliable_clerks_5c "Test (5C): controllers with leased leadership ...";
};

async fn concurrent_reliable_5c(sim: Sim) {
    run_concurrent_controllers_test(sim, RELIABLE_SETTINGS).await;
}

async fn acquire_lock_concurrent_unreliable_5c(sim: Sim) {
    run_concurrent_controllers_test(sim, UNRELIABLE_SETTINGS).await;
}

/// Lets several controllers compete for two seconds, and then checks that all keys still have their
/// values.
pub(crate) async fn run_concurrent_controllers_test(sim: Sim, setup: TestSettings) {
    let (harness, _) = Harness::start(&sim, setup).await;
    let mut data = harness.write_test_keys().await;
    run_competing_controllers(&harness, 2 * SECOND).await;
    data.check().await;
    harness.tester.end_section();
}

/// Four tasks keep creating controllers, each of which tries to add a new group and remove it.
pub(crate) async fn run_competing_controllers(harness: &Harness, duration: Duration) {
    let deadline = Instant::now() + duration;
    let keep_changing = |harness: Harness| async move {
        while Instant::now() < deadline {
            let (gid, mut controller) = (harness.new_gid(), harness.make_controller());
            controller.init().await;
            controller.join_groups([gid]).await;
            if controller.is_member(gid).await {
                controller.leave_groups([gid]).await;
            }
        }
    };
    harness.tester.run_all((0..4).map(|_| keep_changing(harness.clone()))).await;
}

/// A controller whose change has been completed by another one must return, and do no harm.
async fn partition_controller_join_5c(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    let mut old = harness.make_controller();
    old.init().await;
    let (old_endpoints, background) = (old.endpoints.clone(), harness.clone());
    let join = harness.tester.spawn(async move {
        background.create_group(2).await;
        background.group(2).shutdown();
        old.join(2).await;
    });

    sleep(SECOND).await;
    old_endpoints.disconnect_all();
    sleep(SECOND).await;
    harness.start_group(2).await;
    let mut new = harness.make_controller();
    new.init().await;
    sim.check(
        new.is_member(2).await,
        "Didn't recover gid 2\n\
         a new controller should have completed the interrupted join of group 2",
    );

    old_endpoints.connect_all();
    join.await;
    sleep(SECOND).await;
    data.check().await;
    harness.tester.end_section();
}

async fn partition_recovery_reliable_no_clerk_5c(sim: Sim) {
    recovery_without_clients(sim, RELIABLE_SETTINGS, 5).await;
}

async fn partition_recovery_unreliable_no_clerk_5c(sim: Sim) {
    recovery_without_clients(sim, UNRELIABLE_SETTINGS, 3).await;
}

async fn partition_recovery_reliable_clerks_5c(sim: Sim) {
    recovery_with_clients(sim, RELIABLE_SETTINGS, 5).await;
}

async fn partition_recovery_unreliable_clerks_5c(sim: Sim) {
    recovery_with_clients(sim, UNRELIABLE_SETTINGS, 3).await;
}

pub(crate) async fn recovery_without_clients(sim: Sim, setup: TestSettings, rounds: usize) {
    let (harness, mut controller) = Harness::start(&sim, setup).await;
    let mut data = harness.write_test_keys().await;
    for _ in 0..rounds {
        replace_controller(
            &harness,
            &mut controller,
            ReplacedControllerFate::Returns,
            Some(&mut data),
        )
        .await;
    }
    harness.tester.end_section();
}

pub(crate) async fn recovery_with_clients(sim: Sim, setup: TestSettings, rounds: usize) {
    let (harness, mut controller) =
        Harness::start(&sim, setup.with_latency_for_busy_clients()).await;
    let puts = harness.start_racing_put_clients(5, 1, 60 * SECOND);
    for _ in 0..rounds {
        replace_controller(&harness, &mut controller, ReplacedControllerFate::Returns, None).await;
    }
    puts.await;
    harness.tester.check_linearizable();
    harness.tester.end_section();
}
