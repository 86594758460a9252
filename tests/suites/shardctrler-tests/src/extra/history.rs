//! An extra test that inspects every server's configurations directly. The official tests compare
//! only the newest configuration, as reported by two leaders.

use rand::RngExt;
use simulator::{Case, Reliability::Reliable, Sim, cases};

use super::division::make_random_change;
use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestSameConfigsStrict4A" same_configs_4a "Test: all configurations are the same on every server (4A)";
};

/// Goal: every server computes the same configurations, and computes them again after a crash.
/// Method: the test makes random changes, some while a server is down, and inspects each server.
/// Every hash map has its own seed, so a rebalancing that depends on iteration order differs
/// between servers and after every restart.
async fn same_configs_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let mut rng = sim.rng("changes");
    let mut newest = ck.query_newest_config().await;
    for round in 0..6 {
        let away = (round % 2 == 1).then(|| rng.random_range(0..3));
        away.into_iter().for_each(|i| cfg.shutdown_server(i));
        for _ in 0..10 {
            newest = make_random_change(&mut ck, &mut rng, &newest).await;
        }
        away.into_iter().for_each(|i| cfg.start_server(i));
        cfg.connect_all();
        cfg.check_config_history(newest.num).await;
    }
    cfg.check_has_changed(&newest);
    cfg.finish_test();
}
