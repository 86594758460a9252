//! Fixtures for the tests of `lab`. A fixture runs only when it is selected by its exact name. Some
//! fail on purpose although the service is correct, so that failure pages and logs can be tested.

use std::time::Duration;

use simulator::{Case, Reliability::Reliable, Sim, Symptom, cases};
use tokio::time::timeout;

use crate::harness::{Config, ScriptedController, Settings, join_first_group_and_put_ten_keys};

pub(super) const CASES: &[Case] = cases! {
    "4B" Fixture "TestFixtureRestart4B" starting_a_running_server_restarts_it "Test (4B): living servers are started";
    "4B" Fixture "TestFixtureStuckShard4B" shard_transfer_never_finishes "Test: a shard that never arrives (4B)";
};

/// Produces a Get that is never answered although the service is correct. A group loses its
/// majority just when its shards must move to the other group, so it never commits the handover.
async fn shard_transfer_never_finishes(sim: Sim) {
    const GET_TIMEOUT: Duration = Duration::from_secs(3);
    let settings = Settings::new(Reliable).with_groups(2);
    let (cfg, script) = ScriptedController::start_with(&sim, settings);
    script.add_configuration(&cfg, "0000000000");
    let mut client = cfg.make_client().with_operation_log();
    client.put("0", "a").await;
    let source = &cfg.group(0).cluster;
    let leader = source.leader();
    (0..source.len()).filter(|&i| Some(i) != leader).for_each(|i| source.disconnect(i));
    script.add_configuration(&cfg, "1111111111");
    let answer = timeout(GET_TIMEOUT, client.get("0")).await;
    sim.check_with_symptom(
        Symptom::Waiting,
        answer.is_ok(),
        format!("get('0') has no answer after {} s", GET_TIMEOUT.as_secs()),
    );
    cfg.end();
}

/// Checks that starting a running server crashes and restarts it, as in Lab 2. A whole group is
/// restarted twice, and no data may be lost.
async fn starting_a_running_server_restarts_it(sim: Sim) {
    let settings = Settings::new(Reliable).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let (mut client, values) = join_first_group_and_put_ten_keys(&cfg).await;
    for _ in 0..2 {
        cfg.start_group(0);
        values.verify_all_keys(&mut client).await;
    }
    cfg.end();
}
