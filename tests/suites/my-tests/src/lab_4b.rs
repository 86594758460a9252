//! Lab 4B: more groups than the course's three.

use std::time::Duration;

use shardkv_suite::{AppenderSettings, Config, Settings, join_first_group_and_put_ten_keys};
use simulator::{Case, Reliability::Unreliable, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "4B" Extra "TestMine4B" mine_4b "Test: shards move through six groups";
};

/// How long the groups may take until all shards are where they belong.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(10);

/// Goal: data that passes through many groups arrives intact, and a clerk that missed every change
/// still finds it.
/// Method: six groups take over from each other in turn on a lossy network, while one client per
/// key appends. One more client sends a Get while it is cut off.
async fn mine_4b(sim: Sim) {
    let settings = Settings::new(Unreliable).with_groups(6).with_maxraftstate(1000);
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let (mut client, values) = join_first_group_and_put_ten_keys(&cfg).await;
    let mut isolated = cfg.make_client();
    values.verify_key(&mut isolated, 0).await;
    let name = isolated.name().to_owned();
    cfg.disconnect_client(&name);
    let pending_get = tokio::spawn(async move { isolated.get("0").await });
    let appending =
        AppenderSettings { length: 5, pause: Some(Duration::from_millis(20)), made_by_main: false };
    let appenders = appending.start(&cfg, values);
    for group in 1..6 {
        cfg.join(&[group]).await;
        cfg.leave(&[group - 1]).await;
        tokio::time::sleep(cfg.random_pause_duration()).await;
    }
    let values = appenders.stop_and_collect_values().await;
    values.verify_all_keys(&mut client).await;
    sim.check(!pending_get.is_finished(), "a disconnected clerk got a reply");
    cfg.connect_client(&name);
    let found = pending_get.await.expect("the clerk does not panic");
    sim.check(found == values.0[0], format!("the clerk found {found}, not {}", values.0[0]));
    // Wait until no shard is in transit in any group. The last group must then serve all shards.
    cfg.wait_for_shard_transfers(&cfg.all_group_indices(), SHARD_TRANSFER_TIME_MAX).await;
    cfg.wait_until_owners_serve_shards(
        &cfg.query_newest_config().await,
        &[0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
        SHARD_TRANSFER_TIME_MAX,
    )
    .await;
    cfg.end();
}
