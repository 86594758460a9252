//! Extra tests of shard ownership.

use std::time::Duration;

use shardctrler::N_SHARDS;
use shardctrler_suite::interface::{Clerk, NO_GROUP};
use simulator::{Case, Sim, cases};
use tokio::time::{sleep, timeout};

use crate::{
    basic::count_gets_that_complete,
    client::{ExpectedValues, join_first_group_and_put_ten_keys},
    config::{CONTROLLER_NAME_PREFIX, Config, start_controller},
    config_extra::time_to_reach,
    controller_protocol,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestRejectionStrict4B" group_rejects_shards_of_other_groups "Test: a group rejects keys that are not its own";
    "4B" Extra "TestMoveStrict4B" shard_moves_to_requested_group "Test: single shards are moved";
    "4B" Extra slow "TestNobodyStrict4B" all_groups_leave "Test: all groups leave, and the data stays";
    "4B" Extra "TestRejoinStrict4B" repeated_joins_and_leaves "Test: a group joins twice, and groups rejoin after leaving";
    "4B" Extra "TestBothWaysStrict4B" groups_wait_for_each_other "Test: two groups exchange shards while one of them lags";
    "4B" Extra "TestSwapStrict4B" groups_swap_shards_in_one_configuration "Test: two groups swap all shards in one configuration";
    "4B" Extra "TestPassThroughStrict4B" shard_is_reassigned_before_it_arrives "Test: a shard is reassigned before it has arrived";
};

/// How long a few shard transfers may take when all servers are running. This allows for one poll
/// of the controller per configuration on each side, plus a margin.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(2);

/// Goal: a group serves only its own shards, even if a client keeps asking it for another shard.
/// Method: the clients use a controller that knows only one of the two groups, so half of their
/// Gets must never complete. A group that requires clients to have the same configuration as itself
/// may refuse the other half too. The official test's clients never ask the wrong group.
async fn group_rejects_shards_of_other_groups(sim: Sim) {
    let cfg = Config::make_without_real_clock_latency(&sim, false, None).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    cfg.join(&[1]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 20).await;
    values.verify_all_keys(&mut ck).await;

    let misled = start_controller(&sim, cfg.net(), "misled");
    let only = [(cfg.group(0).gid, cfg.group(0).server_names())].into();
    let joined = Clerk::join(&mut cfg.make_controller_clerk("misled"), only).await;
    sim.check(joined.is_ok(), format!("the second controller refused: {joined:?}"));
    let completed = count_gets_that_complete(&cfg, &values, "misled").await;
    sim.check(
        completed <= 5,
        format!(
            "the clients send all 10 Gets to one group, which owns only 5 of the keys, so at most \
            5 Gets should complete, but {completed} completed"
        ),
    );
    values.verify_all_keys(&mut ck).await;
    misled.cleanup();
    cfg.end();
}

/// Goal: Move transfers one shard, with its data, to the given group.
/// Method: every shard is moved to every group in turn while it is in use. In the end each must be
/// served only by the group that it was last moved to.
async fn shard_moves_to_requested_group(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(500)).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0, 1, 2]).await;
    let mut values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 5).await;
    for round in 0..3 {
        for shard in 0..N_SHARDS {
            cfg.move_shard(shard, (shard + round) % 3).await;
        }
        values.verify_and_append(&cfg, &mut ck, 5).await;
    }
    cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
    check_owners(&cfg).await;
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: when the last group leaves, no group serves, and no data is lost.
/// Method: the group rejoins and must still have its data. It leaves again, and another group joins
/// and must fetch the data from a group that is in no configuration. After that, the first group is
/// no longer needed.
async fn all_groups_leave(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(500)).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    let left = cfg.leave(&[0]).await;
    sim.check(
        left.shards == [NO_GROUP; N_SHARDS],
        format!(
            "all shards should be unassigned after the last Leave, but their owners are {:?}",
            left.shards
        ),
    );
    // The group learns of the change within one poll, and must then stop serving.
    cfg.wait_for_shard_transfers(&[0], SHARD_TRANSFER_TIME_MAX).await;
    let served = timeout(Duration::from_secs(2), ck.get("0")).await;
    sim.check(served.is_err(), "a Get was answered although its shard is unassigned");

    cfg.join(&[0]).await;
    // The client may have been abandoned in the middle of a Get, so continue with a new one.
    let mut ck = cfg.make_client();
    values.verify_and_append(&cfg, &mut ck, 5).await;
    cfg.leave(&[0]).await;
    sleep(Duration::from_secs(1)).await;
    cfg.shutdown_group(0);
    cfg.start_group(0);
    cfg.join(&[1]).await;
    values.verify_and_append(&cfg, &mut ck, 5).await;
    cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
    cfg.shutdown_group(0);
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: a group that has left may join again, and then serves the current data, not its old copy.
/// Method: two groups leave and join in turn while a client appends. The reference controller also
/// gets a Join of a present group and a Leave of an absent group, which must change nothing.
async fn repeated_joins_and_leaves(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(500)).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    let before = cfg.join(&[1]).await;
    // The course does not say what a controller does with invalid requests, so only the reference
    // gets them.
    if cfg!(feature = "inside") {
        let (gid, names) = (cfg.group(1).gid, cfg.group(1).server_names());
        let mut clerk = cfg.make_controller_clerk(CONTROLLER_NAME_PREFIX);
        let again = Clerk::join(&mut clerk, [(gid, names)].into()).await;
        let gone = Clerk::leave(&mut clerk, &[cfg.group(2).gid]).await;
        sim.check(
            again.is_err(),
            format!("a second Join of the same group should be refused, but returned {again:?}"),
        );
        sim.check(
            gone.is_err(),
            format!("a Leave of an absent group should be refused, but returned {gone:?}"),
        );
        let after = cfg.query_newest_config().await;
        sim.check(
            before == after,
            format!("a refused request has changed the configuration from {before:?} to {after:?}"),
        );
    }

    values.verify_and_append(&cfg, &mut ck, 5).await;
    for group in [1, 0, 1, 0] {
        cfg.leave(&[group]).await;
        values.verify_and_append(&cfg, &mut ck, 5).await;
        cfg.join(&[group]).await;
        values.verify_and_append(&cfg, &mut ck, 5).await;
    }
    cfg.check_that_transfers_finish().await;
    cfg.end();
}

/// Goal: two groups that wait for each other's shards do not deadlock.
/// Method: group 0 is cut off from the controller while shards are moved in both directions. Group
/// 1 is then some configurations ahead, waits for shards from group 0, and has some to send to it.
async fn groups_wait_for_each_other(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(500)).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    let newest = cfg.join(&[1]).await;
    let mut values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 5).await;
    cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
    for (behind, ahead) in [(0, 1), (1, 0)] {
        (0..3).for_each(|i| cfg.group(behind).set_controller_reachable(i, false));
        for shard in 0..N_SHARDS {
            let owner = if newest.shards[shard] == cfg.group(0).gid { 0 } else { 1 };
            cfg.move_shard(shard, if behind == 0 { 1 - owner } else { owner }).await;
        }
        sleep(Duration::from_secs(2)).await;
        if cfg.awaits_shards(ahead) == Some(false) {
            sim.skip(
                "the test needs one group to wait for shards from a lagging group, but the \
                group that should wait is not waiting for any shard",
            );
        }
        (0..3).for_each(|i| cfg.group(behind).set_controller_reachable(i, true));
        cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
        values.verify_and_append(&cfg, &mut ck, 5).await;
    }
    cfg.end();
}

/// Goal: two groups do not deadlock when a single configuration moves shards in both directions,
/// which a controller that minimises moves never does.
/// Method: a test controller swaps all shards ten times while a client appends.
async fn groups_swap_shards_in_one_configuration(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(500)).begin_with_test_title();
    let controller =
        controller_protocol::start_shard_swapping_controller(&sim, cfg.net(), "swapper");
    cfg.restart_groups_with_controller("swapper");
    let mut clerk = cfg.make_controller_clerk("swapper");
    let both = [0, 1].map(|group| (cfg.group(group).gid, cfg.group(group).server_names()));
    Clerk::join(&mut clerk, both.into()).await.unwrap_or_else(|refusal| sim.fail(refusal));
    let mut ck = cfg.make_client_for_controller("swapper");
    let mut values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 5).await;
    for _ in 0..10 {
        Clerk::move_shard(&mut clerk, 0, 1).await.unwrap_or_else(|refusal| sim.fail(refusal));
        values.verify_and_append(&cfg, &mut ck, 5).await;
    }
    controller.cleanup();
    cfg.end();
}

/// Goal: a shard may be reassigned before it has arrived, and its data then passes through each of
/// its owners in turn.
/// Method: the shard's first owner is down while the shard is moved several more times, and then
/// restarts.
/// Error: the shard is passed on as part of the wrong transfer.
async fn shard_is_reassigned_before_it_arrives(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(500)).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
    cfg.shutdown_group(0);
    cfg.join(&[1, 2]).await;
    for shard in 0..N_SHARDS {
        for group in [1, 2, 1, 2] {
            cfg.move_shard(shard, group).await;
        }
    }
    sleep(Duration::from_secs(1)).await;
    cfg.start_group(0);
    values.verify_and_append(&cfg, &mut ck, 5).await;
    // All requested transfers must happen in order, even though no client is waiting for them.
    cfg.wait_for_shard_transfers(&[0, 1, 2], 3 * SHARD_TRANSFER_TIME_MAX).await;
    check_owners(&cfg).await;
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Waits until every shard is served only by its owner in the newest configuration.
async fn check_owners(cfg: &Config) {
    let newest = cfg.query_newest_config().await;
    let shards = Vec::from_iter(0..N_SHARDS);
    cfg.wait_until_owners_serve_shards(&newest, &shards, time_to_reach(&newest)).await;
}
