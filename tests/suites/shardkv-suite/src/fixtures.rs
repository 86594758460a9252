//! Fixtures: each is run by its exact name only, by the tests of `lab`.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::timeout;

use super::{Config, Script, ten_keys};

pub(super) const CASES: &[Case] = cases! {
    "4B" Fixture "TestFixtureRestart4B" restart "Test (4B): living servers are started";
    "4B" Fixture "TestFixtureStuckShard4B" stuck "Test: a shard that never arrives (4B)";
};

/// Goal: a Get that nobody answers, in a service that is in order. Method: a group has lost its majority when its shards are to go to the other one, so it never
/// agrees to give them away.
async fn stuck(sim: Sim) {
    const PATIENCE: Duration = Duration::from_secs(3);
    let (cfg, script) = Script::with_groups(&sim, 2, false, None);
    script.next(&cfg, "0000000000");
    let mut client = cfg.make_client().logged();
    client.put("0", "a").await;
    let source = &cfg.group(0).cluster;
    let leader = source.leader();
    (0..source.len()).filter(|&i| Some(i) != leader).for_each(|i| source.disconnect(i));
    script.next(&cfg, "1111111111");
    let answer = timeout(PATIENCE, client.get("0")).await;
    sim.check(answer.is_ok(), format!("get('0') has no answer after {} s", PATIENCE.as_secs()));
    cfg.end();
}

/// Starting a server that is alive is a crash and a restart, as in Lab 2. A whole group and twice, and nothing is lost.
async fn restart(sim: Sim) {
    let cfg = Config::make(&sim, false, None).begun();
    let (mut client, values) = ten_keys(&cfg).await;
    for _ in 0..2 {
        cfg.start_group(0);
        values.verify(&mut client).await;
    }
    cfg.end();
}
