//! Tests 1 to 4: static shards, and shards that move between the steps of a test.

use std::time::Duration;

use simulator::{Case, Sim, Symptom, cases};
use tokio::sync::mpsc;

use super::{
    client::{ExpectedValues, join_first_group_and_put_ten_keys},
    config::{CONTROLLER_NAME_PREFIX, Config},
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Official "TestStaticShards" static_shards "Test: static shards";
    "4B" Official "TestJoinLeave" join_leave "Test: join then leave";
    "4B" Official "TestSnapshot" snapshot "Test: snapshots, join, and leave";
    "4B" Official "TestMissChange" servers_miss_config_changes "Test: servers miss configuration changes...";
};

/// Goal: a group serves its own shards, and no others.
/// Method: with one of two groups dead, half of the keys can be read.
async fn static_shards(sim: Sim) {
    let cfg = Config::make_without_real_clock_latency(&sim, false, None).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    cfg.join(&[1]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 20).await;
    values.verify_all_keys(&mut ck).await;

    cfg.shutdown_group(1);
    // Snapshots are disabled in this test, so this check fails if a server has taken one.
    cfg.check_log_and_snapshot_sizes();
    let completed = count_gets_that_complete(&cfg, &values, CONTROLLER_NAME_PREFIX).await;
    sim.check_with_symptom(
        if completed < 5 { Symptom::Waiting } else { Symptom::Other },
        completed == 5,
        format!(
            "expected 5 completions with one shard dead; got {completed}\n\
             one of the two groups is shut down, so exactly 5 of the 10 Gets should \
             complete"
        ),
    );

    cfg.start_group(1);
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Reads all keys concurrently, each through its own client, which queries the controller with the
/// name prefix `controller`. Returns how many reads complete before two seconds pass in which none
/// does.
pub(super) async fn count_gets_that_complete(
    cfg: &Config,
    values: &ExpectedValues,
    controller: &str,
) -> usize {
    let (sender, mut reports) = mpsc::unbounded_channel();
    for (key, wanted) in values.0.clone().into_iter().enumerate() {
        let (mut client, sender, sim) =
            (cfg.make_client_for_controller(controller), sender.clone(), cfg.sim().clone());
        tokio::spawn(async move {
            sim.yield_randomly().await;
            let got = client.get(&key.to_string()).await;
            // Ignore results that arrive after the test has stopped listening.
            sender.send((key, got == wanted, got)).unwrap_or(());
        });
    }
    let mut completed = 0;
    while let Ok(Some((key, right, got))) =
        tokio::time::timeout(Duration::from_secs(2), reports.recv()).await
    {
        if !right {
            let details = cfg.describe_key("one of ten clients", &key.to_string());
            cfg.sim().fail_with_symptom(
                Symptom::WrongResult,
                format!("Get({key}): expected:\n{}\nreceived:\n{got}\n{details}", values.0[key]),
            );
        }
        completed += 1;
    }
    completed
}

/// Goal: shards move to a group that joins and away from a group that leaves, which may then be
/// shut down.
async fn join_leave(sim: Sim) {
    let cfg = Config::make_without_real_clock_latency(&sim, false, None).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    values.verify_all_keys(&mut ck).await;
    cfg.join(&[1]).await;
    values.verify_and_append(&cfg, &mut ck, 5).await;
    cfg.leave(&[0]).await;
    values.verify_and_append(&cfg, &mut ck, 5).await;

    // Allow time for shards to transfer.
    tokio::time::sleep(Duration::from_secs(1)).await;
    cfg.check_log_and_snapshot_sizes();
    cfg.shutdown_group(0);
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: snapshots contain all necessary state, and logs stay short even in idle groups.
async fn snapshot(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(1000)).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    let mut values = ExpectedValues::put_random_values(&cfg, &mut ck, 30, 20).await;
    values.verify_all_keys(&mut ck).await;
    cfg.join(&[1]).await;
    cfg.join(&[2]).await;
    cfg.leave(&[0]).await;
    values.verify_and_append(&cfg, &mut ck, 20).await;
    cfg.leave(&[1]).await;
    cfg.join(&[0]).await;
    values.verify_and_append(&cfg, &mut ck, 20).await;

    tokio::time::sleep(Duration::from_secs(1)).await;
    values.verify_all_keys(&mut ck).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    cfg.check_log_and_snapshot_sizes();
    (0..3).for_each(|group| cfg.shutdown_group(group));
    (0..3).for_each(|group| cfg.start_group(group));
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: servers that have missed configurations catch up before they are needed.
/// Method: server 0 of every group is down during some changes, and server 1 during the next ones,
/// so that every majority then includes a server that was down.
async fn servers_miss_config_changes(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(1000)).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    let mut values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 20).await;
    values.verify_all_keys(&mut ck).await;
    cfg.join(&[1]).await;
    (0..3).for_each(|group| cfg.shutdown_server(group, 0));
    cfg.join(&[2]).await;
    cfg.leave(&[1]).await;
    cfg.leave(&[0]).await;
    values.verify_and_append(&cfg, &mut ck, 20).await;
    cfg.join(&[1]).await;
    values.verify_and_append(&cfg, &mut ck, 20).await;

    (0..3).for_each(|group| cfg.start_server(group, 0));
    values.verify_and_append(&cfg, &mut ck, 20).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    (0..3).for_each(|group| cfg.shutdown_server(group, 1));
    cfg.join(&[0]).await;
    cfg.leave(&[2]).await;
    values.verify_and_append(&cfg, &mut ck, 20).await;
    (0..3).for_each(|group| cfg.start_server(group, 1));
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}
