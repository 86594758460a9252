//! Tests 8 to 10: shards move on a network that loses messages.

use simulator::{Case, Sim, cases};
use tokio::time::sleep;

use super::{
    appenders::AppenderSettings,
    client::{ExpectedValues, join_first_group_and_put_ten_keys},
    config::Config,
    ms,
    random_ops::RandomOpClients,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Official "TestUnreliable1" unreliable_1 "Test: unreliable 1...";
    "4B" Official "TestUnreliable2" unreliable_2 "Test: unreliable 2...";
    "4B" Official "TestUnreliable3" unreliable_3 "Test: unreliable 3...";
};

/// Goal: requests that clients repeat take effect once, and so do the groups' messages to each
/// other.
async fn unreliable_1(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, true, Some(100)).begin_with_test_title();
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
    let cfg = Config::make(&sim, true, Some(100)).begin_with_test_title();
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
    let cfg = Config::make(&sim, true, Some(100)).begin_with_test_title();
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
