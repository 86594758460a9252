//! An extra test of shards without an owner.

use std::time::Duration;

use shardctrler_tests::common::N_SHARDS;
use shardctrler_tests::common::NO_GROUP;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::{sleep, timeout};

use crate::harness::{Config, Settings, join_first_group_and_put_ten_keys};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra slow "TestNobodyStrict4B" all_groups_leave "Test: all groups leave, and the data stays";
};

/// How long a few shard transfers may take when all servers are running. This allows for one poll
/// of the controller per configuration on each side, plus a margin.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(2);

/// Goal: when the last group leaves, no group serves, and no data is lost.
/// Method: the group rejoins and must still have its data. It leaves again, and another group joins
/// and must fetch the data from a group that is in no configuration. After that, the first group is
/// no longer needed.
async fn all_groups_leave(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Reliable).with_maxraftstate(500)).begin_with_test_title();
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
