//! Tests 11 to 13, the challenges: delete transferred shards, and keep serving available shards
//! during a change.

use std::time::Duration;

use shardctrler_tests::common::{Config as Configuration, Gid, N_SHARDS};
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::sleep;

use super::{
    client::{Client, ExpectedValues},
    config::Config,
};
use crate::solution::key2shard;

pub(super) const CASES: &[Case] = cases! {
    "4B" Official "TestChallenge1Delete" challenge_1_delete "Test: shard deletion (challenge 1)";
    "4B" Official "TestChallenge2Unaffected" challenge_2_unaffected "Test: unaffected shard access (challenge 2)";
    "4B" Official "TestChallenge2Partial" challenge_2_partial "Test: partial migration shard access (challenge 2)";
};

const SECOND: Duration = Duration::from_secs(1);

/// Goal: a group deletes the shards that it no longer needs.
/// Method: shards move back and forth. In the end, the total storage may hold each shard once per
/// server, plus a little overhead.
async fn challenge_1_delete(sim: Sim) {
    const KEY_COUNT: usize = 30;
    const VALUE_LENGTH: usize = 1000;
    // A limit of 1 forces a snapshot after every entry.
    let cfg = Config::make_without_real_clock_latency(&sim, false, Some(1)).begin_with_test_title();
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
        Config::make_without_real_clock_latency(&sim, true, Some(100)).begin_with_test_title();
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
        Config::make_without_real_clock_latency(&sim, true, Some(100)).begin_with_test_title();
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
