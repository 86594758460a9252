//! The same configurations on every server, looked at directly: the official tests compare what two leaders say of the newest.

use rand::RngExt;
use simulator::{Case, Sim, cases};

use super::division::random_change;
use crate::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestSameConfigsStrict4A" same_configs_4a "Test: all configurations are the same on every server (4A)";
};

/// Goal: every server has come to the same configurations, all of them, and comes to them again after a crash. Method: random
/// changes, some while a server is away; in the end a look at each server. Every hash map has a seed of its own, so a division that
/// depends on the order of one is different on every server, and after every restart.
async fn same_configs_4a(sim: Sim) {
    let cfg = Config::make(&sim, 3, false).begun();
    let mut ck = cfg.make_client(&cfg.all());
    let mut rng = sim.rng("changes");
    let mut newest = ck.newest().await;
    for round in 0..6 {
        let away = (round % 2 == 1).then(|| rng.random_range(0..3));
        away.into_iter().for_each(|i| cfg.shutdown_server(i));
        for _ in 0..10 {
            newest = random_change(&mut ck, &mut rng, &newest).await;
        }
        away.into_iter().for_each(|i| cfg.start_server(i));
        cfg.connect_all();
        cfg.same_history(newest.num).await;
    }
    cfg.finish();
}
