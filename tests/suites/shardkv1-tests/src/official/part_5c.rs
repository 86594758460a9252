//! Parts 5B and 5C: controllers that fail, and controllers that compete.

use std::{pin::pin, time::Duration};

use kvsrv1_tests::{CallDetector, Reliability};
use simulator::{Case, Sim, Symptom, cases};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use crate::harness::{
    Controller, Harness, RELIABLE_SETTINGS, SECOND, TestSettings, UNRELIABLE_SETTINGS, WrittenKeys,
};
use crate::shardcfg::Gid;

pub(crate) const CASES: &[Case] = cases! {
    "shardkv1" Official "TestJoinLeave5B" join_leave_5b "Test (5B): Join/leave while a shardgrp is down...";
    "shardkv1" Official "TestRecoverCtrler5B" recover_ctrler_5b "Test (5B): recover controller ...";
    "shardkv1" Official "TestConcurrentReliable5C" concurrent_reliable_5c "Test (5C): Concurrent ctrlers ...";
    "shardkv1" Official "TestAcquireLockConcurrentUnreliable5C" acquire_lock_concurrent_unreliable_5c "Test (5C): Concurrent ctrlers ...";
    "shardkv1" Official "TestPartitionControllerJoin5C" partition_controller_join_5c "Test (5C): partition controller in join...";
    "shardkv1" Official "TestPartitionRecoveryReliableNoClerk5C" partition_recovery_reliable_no_clerk_5c "Test (5C): controllers with leased leadership ...";
    "shardkv1" Official "TestPartitionRecoveryUnreliableNoClerk5C" partition_recovery_unreliable_no_clerk_5c "Test (5C): controllers with leased leadership ...";
    "shardkv1" Official "TestPartitionRecoveryReliableClerks5C" partition_recovery_reliable_clerks_5c "Test (5C): controllers with leased leadership ...";
    "shardkv1" Official "TestPartitionRecoveryUnreliableClerks5C" partition_recovery_unreliable_clerks_5c "Test (5C): controllers with leased leadership ...";
};

/// A change waits while a group that it needs is down, and completes soon after the group is back.
async fn join_leave_5b(sim: Sim) {
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    let expected = controller.query().await.num + 1;

    harness.group(1).shutdown();
    let mut join = pin!(harness.tester.spawn(async move {
        let has_joined = controller.join_groups([2]).await;
        (controller, has_joined)
    }));
    let judging = sim.judge_rule();
    // The course waits two nanoseconds here, but means seconds.
    if let Ok((_, has_joined)) = timeout(2 * SECOND, &mut join).await {
        sim.fail_with_symptom(
            Symptom::EarlyReturn,
            format!(
                "Join finished {has_joined}\n\
                 group 1 is down and cannot hand over its shards, so the join of group 2 \
                 should still be waiting"
            ),
        );
    }
    harness.start_group(1).await;
    let Ok((mut controller, has_joined)) = timeout(2 * SECOND, join).await else {
        sim.fail_with_symptom(Symptom::Waiting, "Join didn't complete");
    };
    sim.check(has_joined, "TestJoinLeave5B: Join returned false");
    drop(judging);
    let num = controller.query().await.num;
    sim.check(
        num == expected,
        format_args!(
            "wrong num {num} expected {expected}\n\
             the current configuration has the number {num}, but should have the number \
             {expected}"
        ),
    );

    harness.group(2).shutdown();
    let mut leave = pin!(harness.tester.spawn(async move { controller.leave_groups([1]).await }));
    let judging = sim.judge_rule();
    sim.check_with_symptom(
        Symptom::EarlyReturn,
        timeout(2 * SECOND, &mut leave).await.is_err(),
        "Leave finished",
    );
    harness.start_group(2).await;
    let Ok(has_left) = timeout(2 * SECOND, leave).await else {
        sim.fail_with_symptom(Symptom::Waiting, "Leave didn't complete");
    };
    sim.check(has_left, "TestJoinLeave5B: Leave failed false");
    drop(judging);
    data.check().await;
    harness.tester.end_section();
}

async fn recover_ctrler_5b(sim: Sim) {
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    for _ in 0..5 {
        replace_controller(
            &harness,
            &mut controller,
            ReplacedControllerFate::StaysAway,
            Some(&mut data),
        )
        .await;
    }
    harness.tester.end_section();
}

async fn concurrent_reliable_5c(sim: Sim) {
    run_concurrent_controllers_test(sim, RELIABLE_SETTINGS).await;
}

async fn acquire_lock_concurrent_unreliable_5c(sim: Sim) {
    run_concurrent_controllers_test(sim, UNRELIABLE_SETTINGS).await;
}

/// Lets several controllers compete for two seconds, and then checks that all keys still have their
/// values.
async fn run_concurrent_controllers_test(sim: Sim, setup: TestSettings) {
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

async fn recovery_without_clients(sim: Sim, setup: TestSettings, rounds: usize) {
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

async fn recovery_with_clients(sim: Sim, setup: TestSettings, rounds: usize) {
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

/// What happens to a controller after it has been replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReplacedControllerFate {
    StaysAway,
    Returns,
}

/// The change that a controller is working on.
#[derive(Clone, Copy)]
struct PendingConfigChange {
    gid: Gid,
    is_join: bool,
}

/// Cuts a controller off in the middle of a change, and checks that a new one completes the change.
async fn replace_controller(
    harness: &Harness,
    observer: &mut Controller,
    fate: ReplacedControllerFate,
    data: Option<&mut WrittenKeys>,
) {
    let (tester, sim) = (&harness.tester, harness.tester.sim());
    let mut old = harness.make_controller();
    old.init().await;
    let num_before = observer.query().await.num;
    let old_endpoints = old.endpoints.clone();
    let (sender, change) = watch::channel(PendingConfigChange { gid: 0, is_join: true });
    tokio::spawn(keep_joining_and_leaving_groups(harness.clone(), old, sender));

    // Every change needs group 1, so the controller gets stuck.
    sleep(SECOND + Duration::from_millis(tester.random_below(400) as u64)).await;
    harness.group(1).shutdown();
    let calls_to_group = old_endpoints.watch_calls_to(&harness.group(1).names());
    sleep(SECOND).await;
    if tester.reliability() == Reliability::Unreliable {
        wait_until_controller_calls_stopped_group(&calls_to_group).await;
    }
    old_endpoints.disconnect_all();
    if fate == ReplacedControllerFate::Returns {
        sleep(SECOND).await;
    }
    harness.start_group(1).await;

    let mut new = harness.make_controller();
    new.init().await;
    let config = new.query().await;
    let PendingConfigChange { gid, is_join } = *change.borrow();
    let judging = tester.judge_rule_if(calls_to_group.has_seen_a_call());
    sim.check(
        config.num > num_before,
        format_args!(
            "didn't recover; expected {num_before} > {}\n\
             a new controller should have completed the interrupted change, so the \
             configuration number should be greater than {num_before}",
            config.num
        ),
    );
    let phase = if is_join { "join" } else { "leave" };
    sim.check(
        config.is_member(gid) == is_join,
        format_args!(
            "didn't recover {gid} correctly after {phase}\n\
             a new controller should have completed the interrupted {phase} of group \
             {gid}"
        ),
    );
    drop(judging);
    if is_join {
        new.leave_groups([gid]).await;
    }

    if fate == ReplacedControllerFate::Returns {
        old_endpoints.connect_all();
        sleep(Duration::from_millis(100)).await;
    }
    if let Some(data) = data {
        data.check().await;
    }
    old_endpoints.disconnect_all();
    new.endpoints.disconnect_all();
    // Let the old controller's last request arrive. Otherwise it could begin a change just after
    // the next round's controller has looked for one.
    sleep(Duration::from_millis(50)).await;
}

/// Returns at once if the controller has called the group that is down, as the course assumes.
///
/// Lost messages can delay a correct controller so much that it has not even stored its next change
/// yet. Its successor could not complete that change, and would be blamed for it. Only in that case
/// does the test wait, for up to two seconds.
async fn wait_until_controller_calls_stopped_group(calls_to_group: &CallDetector) {
    let deadline = Instant::now() + 2 * SECOND;
    while !calls_to_group.has_seen_a_call() && Instant::now() < deadline {
        sleep(Duration::from_millis(10)).await;
    }
}

/// Lets new groups join and leave until a join fails, and announces each change.
async fn keep_joining_and_leaving_groups(
    harness: Harness,
    mut controller: Controller,
    change: watch::Sender<PendingConfigChange>,
) {
    loop {
        let gid = harness.new_gid();
        change.send_replace(PendingConfigChange { gid, is_join: true });
        controller.join_groups([gid]).await;
        if !controller.is_member(gid).await {
            return;
        }
        change.send_replace(PendingConfigChange { gid, is_join: false });
        controller.leave_groups([gid]).await;
    }
}
