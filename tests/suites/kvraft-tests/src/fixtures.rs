//! Fixtures for the tests of `lab`. A fixture runs only when it is selected by its exact name. Some
//! fail on purpose although the service is correct, so that failure pages and logs can be tested.

use linearizability::kv::Op;
use simulator::{Case, Sim, cases};

use super::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "3A" Fixture "TestFixtureRestart3A" starting_a_running_server_restarts_it "Test (3A): starting a running server restarts it";
    "3A" Fixture "TestFixtureStale3A" stale_read "Test: a client that records an old value as the result of its Get (3A)";
    "3A" Fixture "TestFixtureTwice3A" append_executed_twice "Test: an append that is carried out twice (3A)";
    "3A" Fixture "TestFixtureNoMajority3A" no_majority "Test: a Put that no majority can ever commit (3A)";
};

/// Produces a history that is not linearizable. A reader records the old value instead of the value
/// that it received.
async fn stale_read(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, None).begin_with_test_title();
    let log = cfg.operation_log().clone();
    let mut writer = cfg.make_client(&cfg.all_server_ids()).with_operation_log(&log, 0);
    let mut reader = cfg.make_client(&cfg.all_server_ids());
    for value in ["old", "new"] {
        writer.put("k", value).await;
    }
    let call = log.next_timestamp();
    reader.get("k").await;
    log.record_kv_operation(1, call, Op::Get, ["k", "", "old"]);
    writer.put("k", "newer").await;
    log.must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

/// Produces an append that is executed twice. The second call goes directly to the clerk, so the
/// test does not record it.
async fn append_executed_twice(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, None).begin_with_test_title();
    let mut client = cfg.make_client(&cfg.all_server_ids());
    client.append("k", "x 0 0 y").await;
    client.inner_clerk().append("k", "x 0 0 y").await;
    client.get("k").await;
    cfg.finish();
}

/// Produces a hang in which all servers stay busy. Five servers are partitioned into groups of two,
/// two and one, so every election fails.
async fn no_majority(sim: Sim) {
    let cfg = Config::make(&sim, 5, false, None).begin_with_test_title();
    let mut client = cfg.make_client(&cfg.all_server_ids());
    client.put("k", "committed").await;
    cfg.partition(&[0, 1], &[2, 3, 4]);
    cfg.partition(&[2, 3], &[4]);
    client.put("k", "never committed").await;
    cfg.finish();
}

/// Checks that starting a running server crashes and restarts it, as in Lab 2. Every server is
/// restarted twice, and no data may be lost.
async fn starting_a_running_server_restarts_it(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, None).begin_with_test_title();
    let mut client = cfg.make_client(&cfg.all_server_ids());
    client.put("k", "v").await;
    for i in [0, 1, 2, 0, 1, 2] {
        cfg.start_server(i);
        cfg.connect_all();
        client.check_value("k", "v").await;
    }
    cfg.finish();
}
