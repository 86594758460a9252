//! Part 5B: controllers that fail.
//!
//! Ports the tests of this part from `src/shardkv1/shardkv_test.go` of Spring 2026.

use std::{pin::pin, time::Duration};

use kvsrv1_tests::{CallDetector, Reliability};
use simulator::{Case, Sim, Symptom, cases};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use crate::harness::{Controller, Harness, RELIABLE_SETTINGS, SECOND, WrittenKeys, shardcfg::Gid};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Official "TestJoinLeave5B" join_leave_5b "Test (5B): Join/leave while a shardgrp is down...";
    "shardkv1" Official "TestRecoverCtrler5B" recover_ctrler_5b "Test (5B): recover controller ...";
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

/// What happens to a controller after it has been replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplacedControllerFate {
    StaysAway,
    Returns,
}

/// The change that a controller is working on.
#[derive(Clone, Copy)]
pub(crate) struct PendingConfigChange {
    gid: Gid,
    is_join: bool,
}

/// Cuts a controller off in the middle of a change, and checks that a new one completes the change.
pub(crate) async fn replace_controller(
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
pub(crate) async fn wait_until_controller_calls_stopped_group(calls_to_group: &CallDetector) {
    let deadline = Instant::now() + 2 * SECOND;
    while !calls_to_group.has_seen_a_call() && Instant::now() < deadline {
        sleep(Duration::from_millis(10)).await;
    }
}

/// Lets new groups join and leave until a join fails, and announces each change.
pub(crate) async fn keep_joining_and_leaving_groups(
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
