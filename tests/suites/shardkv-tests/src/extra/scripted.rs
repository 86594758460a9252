//! Tests in which a script moves the shards, so that Lab 4B can be tested without Lab 4A. See
//! `harness/script.rs` for the script format.

use std::{env, time::Duration};

use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use crate::harness::{AppenderSettings, Config, ExpectedValues, ScriptedController, Settings};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra white_box "TestTwoDirectionsScripted4B" groups_send_shards_to_each_other "Test: shards move both ways at once, with a scripted controller";
    "4B" Extra white_box "TestRotationScripted4B" shards_rotate_through_three_groups "Test: shards are reassigned before they arrive, with a scripted controller";
    "4B" Extra white_box slow "TestNobodyScripted4B" unassigned_shards "Test: unassigned shards, with a scripted controller";
    "4B" Extra white_box "TestYourOwnScripted4B" user_defined_script "Test: the script in SHARD_SCRIPT";
    "4B" Alias "TestSwapStrict4B" groups_send_shards_to_each_other "Test: shards move both ways at once, with a scripted controller";
};

/// How long the groups may take to reach the last configuration with no shard in transit.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(10);
/// How long a script waits before its next configuration takes effect.
const PAUSE_BETWEEN_CONFIGS: Duration = Duration::from_millis(300);
/// Ten keys, one in each shard.
const KEY_COUNT: usize = 10;
/// The default script of `TestYourOwnScripted4B`.
const DEFAULT_SHARD_SCRIPT: &str = "0000000000 0000011111 2222211111 1122211111 0000011111";

/// Goal: two groups that send shards to each other at the same time do not deadlock.
/// Method: the groups exchange shards six times on an unreliable network, while clients append.
async fn groups_send_shards_to_each_other(sim: Sim) {
    let steps =
        ["1111100000", "0000011111", "1010101010", "0101010101", "1111100000", "0000011111"];
    run_script_with_appending_clients(&sim, &steps, PAUSE_BETWEEN_CONFIGS).await;
}

/// Goal: a shard that is reassigned before it has arrived passes through each of its owners in
/// turn, and no configuration is skipped.
/// Method: all shards rotate through three groups six times. Each configuration appears before the
/// previous one has reached every group, so the groups see different ones as the newest.
async fn shards_rotate_through_three_groups(sim: Sim) {
    let round = ["1111122222", "2222200000", "0000011111"];
    let steps: Vec<&str> = round.into_iter().cycle().take(18).collect();
    run_script_with_appending_clients(&sim, &steps, Duration::from_millis(40)).await;
}

/// Goal: no data is lost while a shard is unassigned, and a client that asks for it waits.
/// Method: all shards are taken from their groups. A Get that is made then must return the old
/// value once another group owns the shard.
async fn unassigned_shards(sim: Sim) {
    let settings = Settings::new(Reliable).with_maxraftstate(1000);
    let (cfg, script) = ScriptedController::start_with(&sim, settings);
    let mut client = cfg.make_client();
    script.add_configuration(&cfg, "0000011111");
    let values = ExpectedValues::put_random_values(&cfg, &mut client, KEY_COUNT, 10).await;
    for next in ["2222222222", "0011220011"] {
        // This client has used a group before, and will try that group again before it fetches a
        // new configuration.
        let mut stale = cfg.make_client();
        values.verify_key(&mut stale, 0).await;
        script.add_configuration(&cfg, "..........");
        // Wait until all groups have reached the new configuration.
        sleep(Duration::from_secs(1)).await;
        let asked = tokio::spawn(async move { stale.get("0").await });
        sleep(Duration::from_secs(1)).await;
        sim.check(!asked.is_finished(), "a Get was answered although its shard is unassigned");
        add_configuration_and_wait(&cfg, &script, next).await;
        let value = asked.await.expect("the clerk does not panic");
        sim.check(
            value == values.0[0],
            format!(
                "a Get that waited for its shard returned {value:?} instead of {:?}",
                values.0[0]
            ),
        );
        values.verify_all_keys(&mut client).await;
    }
    cfg.end();
}

/// Goal: you can try any sequence of configurations.
/// Method: clients append while the configurations in the environment variable `SHARD_SCRIPT` take
/// effect, 0.3 s apart. Separate them with spaces.
async fn user_defined_script(sim: Sim) {
    let script = env::var("SHARD_SCRIPT").ok().filter(|script| !script.trim().is_empty());
    let script = script.unwrap_or_else(|| DEFAULT_SHARD_SCRIPT.into());
    let steps: Vec<&str> = script.split_whitespace().collect();
    run_script_with_appending_clients(&sim, &steps, PAUSE_BETWEEN_CONFIGS).await;
}

/// Starts with half of the shards on group 0 and half on group 1, and then applies each step in
/// turn. The network is unreliable, and one client per key appends continuously. In the end every
/// shard must be with its owner, and every append must be present exactly once.
async fn run_script_with_appending_clients(sim: &Sim, steps: &[&str], pause: Duration) {
    let settings = Settings::new(Unreliable).with_maxraftstate(1000);
    let (cfg, script) = ScriptedController::start_with(sim, settings);
    let mut client = cfg.make_client();
    script.add_configuration(&cfg, "0000011111");
    let values = ExpectedValues::put_random_values(&cfg, &mut client, KEY_COUNT, 10).await;
    let appending =
        AppenderSettings { length: 5, pause: Some(Duration::from_millis(10)), made_by_main: false };
    let appenders = appending.start(&cfg, values);
    for shards in steps {
        script.add_configuration(&cfg, shards);
        sleep(pause).await;
    }
    // End with all shards assigned, because clients of an unassigned shard would never finish.
    let last = add_configuration_and_wait(&cfg, &script, "0011122200").await;
    let values = appenders.stop_and_collect_values().await;
    values.verify_all_keys(&mut client).await;
    // The values are checked for every solution, and the owners only if it has `serves()`.
    if cfg.serving_groups_if_reported(0).is_some() {
        cfg.wait_until_owners_serve_shards(
            &last,
            &[0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
            SHARD_TRANSFER_TIME_MAX,
        )
        .await;
    }
    cfg.end();
}

/// Adds a configuration to the script, and waits until all groups have reached it and no shard is
/// in transit.
async fn add_configuration_and_wait(
    cfg: &Config,
    script: &ScriptedController,
    shards: &str,
) -> shardctrler_tests::common::Config {
    let config = script.add_configuration(cfg, shards);
    cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
    config
}
