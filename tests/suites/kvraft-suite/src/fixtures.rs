//! Fixtures: each is run by its exact name only, by the tests of `lab`. Those that fail do so in a service that is in order: what the pages
//! and the logs show of them is tested with these.

use linearizability::kv::Op;
use simulator::{Case, Sim, cases};

use super::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "3A" Fixture "TestFixtureRestart3A" restart "Test (3A): living servers are started";
    "3A" Fixture "TestFixtureStale3A" stale "Test: a client that writes down what was there before (3A)";
    "3A" Fixture "TestFixtureTwice3A" twice "Test: an append that is carried out twice (3A)";
    "3A" Fixture "TestFixtureNoMajority3A" no_majority "Test: a Put that no majority can ever commit (3A)";
};

/// Goal: a history that is not linearizable. Method: a reader writes down the old value instead of what it has got.
async fn stale(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, None).begun();
    let log = cfg.log().clone();
    let mut writer = cfg.make_client(&cfg.all()).logged(&log, 0);
    let mut reader = cfg.make_client(&cfg.all());
    for value in ["old", "new"] {
        writer.put("k", value).await;
    }
    let call = log.stamp();
    reader.get("k").await;
    log.add(1, call, Op::Get, ["k", "", "old"]);
    writer.put("k", "newer").await;
    log.must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

/// Goal: an append that is carried out twice. Method: the second time, the clerk is called without the test's knowledge.
async fn twice(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, None).begun();
    let mut client = cfg.make_client(&cfg.all());
    client.append("k", "x 0 0 y").await;
    client.bare().append("k", "x 0 0 y").await;
    client.get("k").await;
    cfg.finish();
}

/// Goal: a run that hangs although everybody is busy. Method: of five servers, two, two and one can reach each other, and their elections
/// fail for ever.
async fn no_majority(sim: Sim) {
    let cfg = Config::make(&sim, 5, false, None).begun();
    let mut client = cfg.make_client(&cfg.all());
    client.put("k", "committed").await;
    cfg.partition(&[0, 1], &[2, 3, 4]);
    cfg.partition(&[2, 3], &[4]);
    client.put("k", "never committed").await;
    cfg.finish();
}

/// Starting a server that is alive is a crash and a restart, as in Lab 2. Every server and twice, and nothing is lost.
async fn restart(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, None).begun();
    let mut client = cfg.make_client(&cfg.all());
    client.put("k", "v").await;
    for i in [0, 1, 2, 0, 1, 2] {
        cfg.start_server(i);
        cfg.connect_all();
        client.check("k", "v").await;
    }
    cfg.finish();
}
