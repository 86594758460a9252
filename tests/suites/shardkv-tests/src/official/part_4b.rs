//! Part 4B: shards that move between groups. The last three tests are the course's challenges.
//!
//! Ports `src/shardkv/test_test.go` of Spring 2022.

use std::time::Duration;

use shardctrler_tests::common::{Config as Configuration, Gid, N_SHARDS};
use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, Symptom, cases};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use crate::{
    harness::{
        AppenderSettings, CONTROLLER_NAME_PREFIX, Client, Config, ExpectedValues, RandomOpClients,
        Settings, join_first_group_and_put_ten_keys, key2shard,
    },
    ms,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Official "TestStaticShards" static_shards "Test: static shards";
    "4B" Official "TestJoinLeave" join_leave "Test: join then leave";
    "4B" Official "TestSnapshot" snapshot "Test: snapshots, join, and leave";
    "4B" Official "TestMissChange" servers_miss_config_changes "Test: servers miss configuration changes...";
    "4B" Official "TestConcurrent1" concurrent_1 "Test: concurrent puts and configuration changes...";
    "4B" Official "TestConcurrent2" concurrent_2 "Test: more concurrent puts and configuration changes...";
    "4B" Official "TestConcurrent3" concurrent_3 "Test: concurrent configuration change and restart...";
    "4B" Official "TestUnreliable1" unreliable_1 "Test: unreliable 1...";
    "4B" Official "TestUnreliable2" unreliable_2 "Test: unreliable 2...";
    "4B" Official "TestUnreliable3" unreliable_3 "Test: unreliable 3...";
    "4B" Official "TestChallenge1Delete" challenge_1_delete "Test: shard deletion (challenge 1)";
    "4B" Official "TestChallenge2Unaffected" challenge_2_unaffected "Test: unaffected shard access (challenge 2)";
    "4B" Official "TestChallenge2Partial" challenge_2_partial "Test: partial migration shard access (challenge 2)";
};

/// Goal: a group serves its own shards, and no others.
/// Method: with one of two groups dead, half of the keys can be read.
async fn static_shards(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(Reliable)).begin_with_test_title();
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
async fn count_gets_that_complete(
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
    let cfg = Config::new(&sim, Settings::new(Reliable)).begin_with_test_title();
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
        Config::new(&sim, Settings::new(Reliable).with_maxraftstate(1000)).begin_with_test_title();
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
        Config::new(&sim, Settings::new(Reliable).with_maxraftstate(1000)).begin_with_test_title();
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

/// Goal: no append is lost or duplicated while groups join, leave, and all crash briefly.
async fn concurrent_1(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Reliable).with_maxraftstate(100)).begin_with_test_title();
    let (mut ck, values) = join_first_group_and_put_ten_keys(&cfg).await;
    let appenders = AppenderSettings { length: 5, pause: Some(ms(10)), made_by_main: false }
        .start(&cfg, values);

    sleep(ms(150)).await;
    cfg.join(&[1]).await;
    sleep(ms(500)).await;
    cfg.join(&[2]).await;
    sleep(ms(500)).await;
    cfg.leave(&[0]).await;
    cfg.shutdown_group(0);
    sleep(ms(100)).await;
    cfg.shutdown_group(1);
    sleep(ms(100)).await;
    cfg.shutdown_group(2);
    cfg.leave(&[2]).await;
    sleep(ms(100)).await;
    (0..3).for_each(|group| cfg.start_group(group));
    sleep(ms(100)).await;
    cfg.join(&[0]).await;
    cfg.leave(&[1]).await;
    sleep(ms(500)).await;
    cfg.join(&[1]).await;
    sleep(ms(1000)).await;

    appenders.stop_and_collect_values().await.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: a group that replays its whole log after a crash repeats no effect, and gets the shards
/// that it needs from groups that are ahead of it.
/// Method: groups join and leave with long pauses in between, and take no snapshots.
async fn concurrent_2(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client();
    // The order of these joins is deliberate.
    cfg.join(&[1]).await;
    cfg.join(&[0]).await;
    cfg.join(&[2]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 1).await;
    let appenders =
        AppenderSettings { length: 1, pause: Some(ms(50)), made_by_main: true }.start(&cfg, values);

    cfg.leave(&[0]).await;
    cfg.leave(&[2]).await;
    sleep(ms(3000)).await;
    cfg.join(&[0]).await;
    cfg.join(&[2]).await;
    cfg.leave(&[1]).await;
    sleep(ms(3000)).await;
    cfg.join(&[1]).await;
    cfg.leave(&[0]).await;
    cfg.leave(&[2]).await;
    sleep(ms(3000)).await;
    cfg.shutdown_group(1);
    cfg.shutdown_group(2);
    sleep(ms(1000)).await;
    cfg.start_group(1);
    cfg.start_group(2);
    sleep(ms(2000)).await;

    appenders.stop_and_collect_values().await.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: whole groups may crash at any moment of a shard transfer.
/// Method: for twelve seconds, all groups crash at random moments after a change, and restart at
/// once.
async fn concurrent_3(sim: Sim) {
    let settings = Settings::new(Reliable).with_maxraftstate(300).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, 10, 1).await;
    let appenders =
        AppenderSettings { length: 1, pause: None, made_by_main: true }.start(&cfg, values);

    let start = Instant::now();
    while start.elapsed() < ms(12_000) {
        cfg.join(&[2]).await;
        cfg.join(&[1]).await;
        sleep(cfg.random_pause_duration()).await;
        (0..3).for_each(|group| cfg.shutdown_group(group));
        (0..3).for_each(|group| cfg.start_group(group));
        sleep(cfg.random_pause_duration()).await;
        cfg.leave(&[1]).await;
        cfg.leave(&[2]).await;
        sleep(cfg.random_pause_duration()).await;
    }
    sleep(ms(2000)).await;

    appenders.stop_and_collect_values().await.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: requests that clients repeat take effect once, and so do the groups' messages to each
/// other.
async fn unreliable_1(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Unreliable).with_maxraftstate(100)).begin_with_test_title();
    let (mut ck, mut values) = join_first_group_and_put_ten_keys(&cfg).await;
    cfg.join(&[1]).await;
    cfg.join(&[2]).await;
    cfg.leave(&[0]).await;
    for ii in 0..20 {
        values.verify_key(&mut ck, ii % 10).await;
        values.append(&cfg, &mut ck, ii % 10, 5).await;
    }
    cfg.join(&[0]).await;
    cfg.leave(&[1]).await;
    for ii in 0..20 {
        values.verify_key(&mut ck, ii % 10).await;
    }
    cfg.end();
}

/// Makes the configuration changes of `TestUnreliable2` and `TestUnreliable3`.
async fn join_and_leave_groups(cfg: &Config) {
    sleep(ms(150)).await;
    cfg.join(&[1]).await;
    sleep(ms(500)).await;
    cfg.join(&[2]).await;
    sleep(ms(500)).await;
    cfg.leave(&[0]).await;
    sleep(ms(500)).await;
    cfg.leave(&[1]).await;
    sleep(ms(500)).await;
    cfg.join(&[1]).await;
    cfg.join(&[0]).await;
    sleep(ms(2000)).await;
}

/// Goal: the session table moves with the shards, and is not overwritten on the way.
async fn unreliable_2(sim: Sim) {
    let settings = Settings::new(Unreliable).with_maxraftstate(100).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let (mut ck, values) = join_first_group_and_put_ten_keys(&cfg).await;
    let appenders =
        AppenderSettings { length: 5, pause: None, made_by_main: false }.start(&cfg, values);
    join_and_leave_groups(&cfg).await;
    appenders.stop();
    cfg.net().reliable(true);
    appenders.stop_and_collect_values().await.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Goal: the history of all clients and all keys is linearizable across shard transfers.
async fn unreliable_3(sim: Sim) {
    let settings = Settings::new(Unreliable).with_maxraftstate(100).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client().with_operation_log();
    cfg.join(&[0]).await;
    ExpectedValues::put_random_values(&cfg, &mut ck, 10, 5).await;
    let clients = RandomOpClients::start(&cfg);
    join_and_leave_groups(&cfg).await;
    clients.stop();
    cfg.net().reliable(true);
    clients.join().await;
    // The original gives the checker one second and treats a timeout as a pass. Here a timeout is a
    // failure.
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.end();
}

const SECOND: Duration = Duration::from_secs(1);

/// Goal: a group deletes the shards that it no longer needs.
/// Method: shards move back and forth. In the end, the total storage may hold each shard once per
/// server, plus a little overhead.
async fn challenge_1_delete(sim: Sim) {
    const KEY_COUNT: usize = 30;
    const VALUE_LENGTH: usize = 1000;
    // A limit of 1 forces a snapshot after every entry.
    let settings = Settings::new(Reliable).with_maxraftstate(1);
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    let values = ExpectedValues::put_random_values(&cfg, &mut ck, KEY_COUNT, VALUE_LENGTH).await;
    verify_first_three_keys(&values, &mut ck).await;
    for _ in 0..2 {
        cfg.join(&[1]).await;
        cfg.leave(&[0]).await;
        cfg.join(&[2]).await;
        sleep(3 * SECOND).await;
        verify_first_three_keys(&values, &mut ck).await;
        cfg.leave(&[1]).await;
        cfg.join(&[0]).await;
        cfg.leave(&[2]).await;
        sleep(3 * SECOND).await;
        verify_first_three_keys(&values, &mut ck).await;
    }
    cfg.join(&[1]).await;
    cfg.join(&[2]).await;
    for _ in 0..3 {
        sleep(SECOND).await;
        verify_first_three_keys(&values, &mut ck).await;
    }
    // Allow each key once per server, three keys a second time as replies kept for retries, and
    // some slack.
    let expected = 3 * ((KEY_COUNT - 3) * VALUE_LENGTH + 2 * 3 * VALUE_LENGTH + 6000);
    let total = cfg.storage_size();
    sim.check_with_symptom(
        Symptom::ShardsNotDeleted,
        total <= expected,
        format!(
            "snapshot + persisted Raft state are too big: {total} > {expected}\n\
             all servers together store {total} bytes, but the limit is {expected} bytes"
        ),
    );
    values.verify_all_keys(&mut ck).await;
    cfg.end();
}

/// Checks the values of the first three keys.
async fn verify_first_three_keys(values: &ExpectedValues, ck: &mut Client) {
    for key in 0..3 {
        values.verify_key(ck, key).await;
    }
}

/// Returns which shards a group owns.
fn shards_owned_by(config: &Configuration, gid: Gid) -> [bool; N_SHARDS] {
    config.shards.map(|owner| owner == gid)
}

/// Writes `value` under each of the keys `0` to `9`.
async fn put_under_all_keys(ck: &mut Client, value: &str) {
    for key in 0..10 {
        ck.put(&key.to_string(), value).await;
    }
}

/// Checks that every key in these shards has its expected value and can be written.
async fn read_and_write_owned_shards(
    sim: &Sim,
    ck: &mut Client,
    owned: [bool; N_SHARDS],
    values: &[String],
    suffix: &str,
) {
    // The course's test passes in this case, but a pass would give points to a blank lab.
    if !owned.contains(&true) {
        sim.skip("the controller gave the group no shard, so there is no key to check");
    }
    for (key, value) in values.iter().enumerate() {
        let key = key.to_string();
        if owned[key2shard(&key)] {
            ck.check_value(&key, value).await;
            ck.put(&key, &format!("{value}{suffix}")).await;
            ck.check_value(&key, &format!("{value}{suffix}")).await;
        }
    }
}

/// Goal: shards that a change does not affect stay available during it.
/// Method: the change can never finish, because the group that must send shards is down. If a group
/// stops serving, the test hangs.
async fn challenge_2_unaffected(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Unreliable).with_maxraftstate(100)).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0]).await;
    put_under_all_keys(&mut ck, "100").await;
    cfg.join(&[1]).await;
    let owned = shards_owned_by(&cfg.query_newest_config().await, 101);
    // Wait for migration to the new configuration to complete.
    sleep(SECOND).await;
    let mut values = vec!["100".to_owned(); 10];
    for key in 0..10 {
        // The original test uses the key's number as its shard number. That is harmless, because
        // the key's owner is running either way. This port keeps the quirk, and the value that the
        // key has afterwards.
        if owned[key] {
            ck.put(&key.to_string(), "101").await;
            values[key] = "101".into();
        }
    }
    cfg.shutdown_group(0);
    // The group is down, so it can never transfer a shard.
    cfg.leave(&[0]).await;
    sleep(SECOND).await;
    read_and_write_owned_shards(&sim, &mut ck, owned, &values, "-1").await;
    cfg.end();
}

/// Goal: a shard is available as soon as its own data has arrived.
/// Method: two groups leave, and one of them is down.
async fn challenge_2_partial(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(Unreliable).with_maxraftstate(100)).begin_with_test_title();
    let mut ck = cfg.make_client();
    cfg.join(&[0, 1, 2]).await;
    // Give the implementation time to reconfigure.
    sleep(SECOND).await;
    put_under_all_keys(&mut ck, "100").await;
    let owned = shards_owned_by(&cfg.query_newest_config().await, 102);
    cfg.shutdown_group(0);
    // Group 101 can get the shards of group 102, but not those of group 100, which is down.
    cfg.leave(&[0, 2]).await;
    sleep(SECOND).await;
    read_and_write_owned_shards(&sim, &mut ck, owned, &vec!["100".to_owned(); 10], "-2").await;
    cfg.end();
}
