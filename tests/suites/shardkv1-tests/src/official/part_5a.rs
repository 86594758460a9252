//! Part 5A: one controller moves shards between groups.
//!
//! Ports the tests of this part from `src/shardkv1/shardkv_test.go` of Spring 2026.

use std::sync::atomic::{AtomicBool, Ordering};

use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{Instant, timeout};

use crate::harness::{
    Harness, RELIABLE_SETTINGS, SECOND, TestSettings, UNRELIABLE_SETTINGS,
    shardcfg::{SHARDS, ShardConfig, key_to_shard},
    solution::leader_known_to,
};

pub(super) const CASES: &[Case] = cases! {
    "shardkv1" Official "TestInitQuery5A" init_query_5a "Test (5A): Init and Query ...";
    "shardkv1" Official "TestStaticOneShardGroup5A" static_one_shard_group_5a "Test (5A): one shard group ...";
    "shardkv1" Official "TestJoinBasic5A" join_basic_5a "Test (5A): a group joins...";
    "shardkv1" Official "TestDeleteBasic5A" delete_basic_5a "Test (5A): delete ...";
    "shardkv1" Official "TestJoinLeaveBasic5A" join_leave_basic_5a "Test (5A): basic groups join/leave ...";
    "shardkv1" Official "TestManyJoinLeaveReliable5A" many_join_leave_reliable_5a "Test (5A): many groups join/leave ...";
    "shardkv1" Official "TestManyJoinLeaveUnreliable5A" many_join_leave_unreliable_5a "Test (5A): many groups join/leave ...";
    "shardkv1" Official "TestShutdown5A" shutdown_5a "Test (5A): shutdown ...";
    "shardkv1" Official "TestProgressShutdown5A" progress_shutdown_5a "Test (5A): progress ...";
    "shardkv1" Official "TestProgressJoin5A" progress_join_5a "Test (5A): progress ...";
    "shardkv1" Official "TestOneConcurrentClerkReliable5A" one_concurrent_clerk_reliable_5a "Test (5A): one concurrent clerk reliable...";
    "shardkv1" Official "TestManyConcurrentClerkReliable5A" many_concurrent_clerk_reliable_5a "Test (5A): many concurrent clerks reliable...";
    "shardkv1" Official "TestOneConcurrentClerkUnreliable5A" one_concurrent_clerk_unreliable_5a "Test (5A): one concurrent clerk unreliable ...";
    "shardkv1" Official "TestManyConcurrentClerkUnreliable5A" many_concurrent_clerk_unreliable_5a "Test (5A): many concurrent clerks unreliable...";
};

async fn init_query_5a(sim: Sim) {
    let harness = Harness::start_without_groups(&sim, RELIABLE_SETTINGS);
    let mut controller = harness.make_controller();
    let first =
        ShardConfig::default().join(1, vec!["xxx".into()]).expect("the configuration was empty");
    controller.inner.init_config(first).await;
    let config = controller.query().await;
    let is_right = config.num == 1 && config.shards == [1; SHARDS] && config.groups.keys().eq([&1]);
    sim.check(
        is_right,
        format_args!(
            "Static wrong {}\n\
             Query returned this configuration, but should return configuration 1, in \
             which group 1 is the only group and owns all shards",
            config.to_json()
        ),
    );
    harness.tester.end_section();
}

async fn static_one_shard_group_5a(sim: Sim) {
    let (harness, _) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    data.check().await;
    let group = harness.group(1);
    match leader_known_to(&data.client.clerk, 1) {
        Some(leader) if group.server_ids().contains(&leader) => group.shutdown_server(leader),
        Some(leader) => sim.fail(format!("shutdownLeader: group 1 has no server {leader}")),
        None => sim.fail(
            "shutdownLeader: no shardgrp clerk for 1\n\
             the test asked the clerk for the leader of group 1 in order to crash it, but \
             the clerk reported no leader for that group",
        ),
    }
    data.check().await;
    harness.tester.end_section();
}

async fn join_basic_5a(sim: Sim) {
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    let expected = controller.query().await.num + 1;
    sim.check(controller.join_groups([2]).await, "TestJoinBasic5A: joinGroups failed");
    let config = controller.query().await;
    sim.check(
        config.num == expected,
        format_args!("TestJoinBasic5A: wrong num {} expected {expected}", config.num),
    );
    sim.check(
        config.is_member(2),
        format_args!("TestJoinBasic5A: 2 isn't a member of {}", config.to_json()),
    );
    for gid in [1, 2] {
        harness.check_group_is_needed(gid, &data.entries).await;
        data.check().await;
    }
    harness.tester.end_section();
}

/// After shards have moved to a second group, the snapshots of both groups together must not be
/// much larger than the first group's snapshot was before the move.
async fn delete_basic_5a(sim: Sim) {
    const SNAPSHOT_GROWTH_BYTES_MAX: usize = 10_000;
    // The Gets fill the logs, so that the groups take new snapshots. The course's five rounds add
    // 150 entries of 80 bytes to each log. Smaller entries get more rounds to add as many bytes.
    const LOG_GROWTH_BYTES: usize = 150 * 80;
    const GET_ROUNDS_MIN: usize = 5;
    const GET_ROUNDS_MAX: usize = 50;
    let setup = TestSettings { maxraftstate: Some(10_000), ..RELIABLE_SETTINGS };
    let (harness, mut controller) = Harness::start(&sim, setup).await;
    let mut data = harness.write_test_keys_with_value_length(1000).await;
    let before = harness.group(1).snapshot_size();
    sim.check(controller.join_groups([2]).await, "TestDeleteBasic5A: joinGroups failed");

    let sizes = || [1, 2].map(|gid| harness.group(gid).snapshot_size());
    let is_small = |[one, two]: [usize; 2]| one + two <= before + SNAPSHOT_GROWTH_BYTES_MAX;
    let log_bytes = || harness.group(1).largest_raft_state_bytes();
    let mut log_growth = 0;
    for round in 0..GET_ROUNDS_MAX {
        if round >= GET_ROUNDS_MIN && (is_small(sizes()) || log_growth >= LOG_GROWTH_BYTES) {
            break;
        }
        let log_bytes_before = log_bytes();
        data.check().await;
        log_growth += log_bytes().saturating_sub(log_bytes_before);
    }
    let [one, two] = sizes();
    let sum = one + two;
    let _judging = harness.tester.judge_rule_if(before > 0);
    sim.check_with_symptom(
        Symptom::ShardsNotDeleted,
        is_small([one, two]),
        format_args!(
            "TestDeleteBasic5A: gid1 {one} + gid2 {two} = {sum} use too much space {before}\n\
             after shards moved to group 2, the snapshots of groups 1 and 2 have {sum} \
             bytes together, compared with {before} bytes before the move; group 1 must \
             delete the shards that it has handed over"
        ),
    );
    harness.tester.end_section();
}

async fn join_leave_basic_5a(sim: Sim) {
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    sim.check(controller.join_groups([2]).await, "TestJoinLeaveBasic5A: joinGroups failed");
    harness.check_group_is_needed(1, &data.entries).await;
    data.check().await;

    controller.leave(1).await;
    sim.check(
        !controller.is_member(1).await,
        "1 is a member after leave\n\
         group 1 has left, but it is still in the configuration",
    );
    harness.group(1).shutdown();
    data.check().await;

    harness.start_group(1).await;
    controller.join(1).await;
    data.check().await;
    harness.check_group_is_needed(2, &data.entries).await;
    harness.tester.end_section();
}

async fn many_join_leave_reliable_5a(sim: Sim) {
    many_join_leave(sim, RELIABLE_SETTINGS).await;
}

async fn many_join_leave_unreliable_5a(sim: Sim) {
    many_join_leave(sim, UNRELIABLE_SETTINGS).await;
}

pub(crate) async fn many_join_leave(sim: Sim, setup: TestSettings) {
    let (harness, mut controller) = Harness::start(&sim, setup).await;
    let mut data = harness.write_test_keys().await;
    controller.join_groups_or_warn(2..=9).await;
    harness.check_group_is_needed(2, &data.entries).await;
    data.check().await;
    controller.leave_groups(2..=9).await;
    data.check().await;
    harness.tester.end_section();
}

/// All keys keep their values when all groups are shut down and restarted.
async fn shutdown_5a(sim: Sim) {
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    controller.join_groups_or_warn(2..=3).await;
    harness.check_group_is_needed(2, &data.entries).await;
    data.check().await;
    (1..=3).for_each(|gid| harness.group(gid).shutdown());
    for gid in 1..=3 {
        harness.start_group(gid).await;
    }
    data.check().await;
    harness.tester.end_section();
}

/// Groups keep serving their shards while other groups are down.
async fn progress_shutdown_5a(sim: Sim) {
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    controller.join_groups_or_warn(2..=5).await;
    (2..=3).for_each(|gid| harness.group(gid).shutdown());
    let config = controller.query().await;
    let gets = data.check_chosen_keys(|key| matches!(config.shards[key_to_shard(key)], 4 | 5));
    sim.check_with_symptom(
        Symptom::Waiting,
        timeout(2 * SECOND, gets).await.is_ok(),
        "Gets didn't finish",
    );
    harness.tester.end_section();
}

/// A group keeps serving its other shards while one of its shards moves.
async fn progress_join_5a(sim: Sim) {
    const JOINING_GID: u64 = 7;
    /// The number of Gets that must finish while the group joins and leaves.
    const FINISHED_GETS_MIN: usize = 100;
    let (harness, mut controller) = Harness::start(&sim, RELIABLE_SETTINGS).await;
    let mut data = harness.write_test_keys().await;
    controller.join_groups(2..=5).await;

    let joined = controller.query().await.join(JOINING_GID, vec!["xxx".into()]);
    let joined = joined.unwrap_or_else(|| sim.fail("JoinBalance failed"));
    let left = joined.leave(JOINING_GID).expect("the group has just joined");
    let moves = |shard: usize| joined.shards[shard] != left.shards[shard];
    let is_involved = |gid| (0..SHARDS).any(|shard| moves(shard) && left.shards[shard] == gid);
    let is_watched = |key: &str| {
        let shard = key_to_shard(key);
        !moves(shard) && is_involved(left.shards[shard])
    };

    let is_done = AtomicBool::new(false);
    let changes = async {
        while !is_done.load(Ordering::Relaxed) {
            sim.check(controller.join_groups([JOINING_GID]).await, "TestProgressJoin: join failed");
            sim.check(
                controller.leave_groups([JOINING_GID]).await,
                "TestProgressJoin: leave failed",
            );
        }
    };
    let gets = async {
        let (start, mut count) = (Instant::now(), 0);
        let passes = async {
            while start.elapsed() < 4 * SECOND {
                let checked = data.check_chosen_keys(is_watched).await;
                sim.check(checked > 0, "joinGroups failed");
                count += checked;
            }
        };
        sim.check_with_symptom(
            Symptom::Waiting,
            timeout(8 * SECOND, passes).await.is_ok(),
            "Gets didn't finish",
        );
        sim.check(
            count >= FINISHED_GETS_MIN,
            format_args!(
                "Two few gets finished {count}; expected more than {FINISHED_GETS_MIN}\n\
                 only {count} Gets finished while other groups joined and left; shards that \
                 do not move must stay available"
            ),
        );
        is_done.store(true, Ordering::Relaxed);
    };
    tokio::join!(biased; changes, gets);
    harness.tester.end_section();
}

async fn one_concurrent_clerk_reliable_5a(sim: Sim) {
    run_concurrent_clerks_test(sim, 1, RELIABLE_SETTINGS).await;
}

async fn many_concurrent_clerk_reliable_5a(sim: Sim) {
    run_concurrent_clerks_test(sim, 10, RELIABLE_SETTINGS).await;
}

async fn one_concurrent_clerk_unreliable_5a(sim: Sim) {
    run_concurrent_clerks_test(sim, 1, UNRELIABLE_SETTINGS).await;
}

async fn many_concurrent_clerk_unreliable_5a(sim: Sim) {
    run_concurrent_clerks_test(sim, 10, UNRELIABLE_SETTINGS).await;
}

/// Clients write while eight groups join and leave. As in the course, they all use the key `k0`,
/// whose shard moves three times.
pub(crate) async fn run_concurrent_clerks_test(sim: Sim, clients: usize, setup: TestSettings) {
    let (harness, mut controller) =
        Harness::start(&sim, setup.with_latency_for_busy_clients()).await;
    let puts = harness.start_racing_put_clients(clients, 1, 20 * SECOND);
    sim.check(controller.join_groups(2..=9).await, "concurrentClerk: joinGroups failed");
    sim.check(controller.leave_groups(2..=9).await, "concurrentClerk: leaveGroups failed");
    puts.await;
    harness.tester.check_linearizable();
    harness.tester.end_section();
}
