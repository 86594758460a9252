//! Tests 5 to 7: clients append while shards move and groups crash.

use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use super::{
    appenders::AppenderSettings,
    client::{ExpectedValues, join_first_group_and_put_ten_keys},
    config::Config,
    ms,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Official "TestConcurrent1" concurrent_1 "Test: concurrent puts and configuration changes...";
    "4B" Official "TestConcurrent2" concurrent_2 "Test: more concurrent puts and configuration changes...";
    "4B" Official "TestConcurrent3" concurrent_3 "Test: concurrent configuration change and restart...";
};

/// Goal: no append is lost or duplicated while groups join, leave, and all crash briefly.
async fn concurrent_1(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(100)).begin_with_test_title();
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
    let cfg = Config::make_without_real_clock_latency(&sim, false, None).begin_with_test_title();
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
    let cfg = Config::make(&sim, false, Some(300)).begin_with_test_title();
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
