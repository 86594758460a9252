//! Example tests for Raft: one with a deposed leader, and one with random crashes and
//! disconnections.

use raft_suite::{Config, ELECTION_TIMEOUT, Settings, Submitters, Value};
use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "2B" Extra "TestMine2B" mine_2b "Test (2B): a deposed leader's commands are never delivered";
    "2D" Extra "TestMine2D" mine_2d "Test (2D): churn with snapshots";
};

/// Goal: no server delivers the commands that a leader accepted while it was cut off.
/// Method: a disconnected leader gets ten commands while the others continue. After it reconnects,
/// the test checks every index on every server.
async fn mine_2b(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    // Submit one command and wait until all five servers deliver it, retrying if necessary.
    cfg.one(1, servers, true).await;
    let old = cfg.check_one_leader().await;
    cfg.disconnect(old);
    for command in 100..110 {
        // The old leader cannot replicate these commands, so it may accept or refuse them.
        cfg.start_on(old, command);
    }
    cfg.one(2, servers - 1, true).await;
    cfg.connect(old);
    let last = cfg.one(3, servers, true).await;
    for index in 1..=last {
        let (count, value) = cfg.n_committed(index);
        sim.check(
            count == servers,
            format!("index {index} was delivered by {count} of {servers} servers"),
        );
        let is_from_old_leader = matches!(value, Some(Value::Int(100..110)));
        sim.check(
            !is_from_old_leader,
            format!("index {index} holds {value:?}, which was never committed"),
        );
    }
    // Reports the statistics, kills the servers, and shuts down the network.
    cfg.end("");
}

/// Goal: a command that a client saw committed survives, even though servers replace their logs
/// with snapshots.
/// Method: three clients submit commands while servers crash and links break. After everything is
/// repaired, all servers must have every value that the clients saw committed.
async fn mine_2d(sim: Sim) {
    let servers = 5;
    let settings = Settings::new(servers, Unreliable).with_snapshots();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let submitters = Submitters::start(&cfg, 3);
    cfg.random_faults(15).await;
    cfg.heal();
    let seen = submitters.stop_and_collect_committed().await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    let last = cfg.one(cfg.random_command(), servers, true).await;
    let committed = cfg.committed_up_to(last, servers).await;
    for value in seen {
        sim.check(committed.contains(&value), format!("{value} was committed, but has been lost"));
    }
    cfg.end("");
}
