//! Part 2C: persistence. Its tests are the hardest of the lab.
//!
//! Ports the tests of this part from `src/raft/test_test.go` of Spring 2022.

use simulator::Reliability::{self, Reliable, Unreliable};
use simulator::{Case, Sim, cases};

use crate::harness::{Config, ELECTION_TIMEOUT, Settings, Submitters};

pub(super) const CASES: &[Case] = cases! {
    "2C" Official "TestPersist12C" persist1_2c "Test (2C): basic persistence";
    "2C" Official "TestPersist22C" persist2_2c "Test (2C): more persistence";
    "2C" Official "TestPersist32C" persist3_2c "Test (2C): partitioned leader and one follower crash, leader restarts";
    "2C" Official "TestFigure82C" figure8_2c "Test (2C): Figure 8";
    "2C" Official "TestUnreliableAgree2C" unreliable_agree_2c "Test (2C): unreliable agreement";
    "2C" Official "TestFigure8Unreliable2C" figure8_unreliable_2c "Test (2C): Figure 8 (unreliable)";
    "2C" Official "TestReliableChurn2C" reliable_churn_2c "Test (2C): churn";
    "2C" Official "TestUnreliableChurn2C" unreliable_churn_2c "Test (2C): unreliable churn";
};

/// Goal: the log, term and vote survive crashes of all servers, of a leader, of a lagging leader,
/// and of a follower.
async fn persist1_2c(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(11, servers, true).await;
    // Crash and restart all.
    (0..servers).for_each(|i| cfg.start_server(i));
    for i in 0..servers {
        cfg.disconnect(i);
        cfg.connect(i);
    }
    cfg.one(12, servers, true).await;
    let leader1 = cfg.check_one_leader().await;
    cfg.disconnect(leader1);
    cfg.restart(leader1);
    cfg.one(13, servers, true).await;
    let leader2 = cfg.check_one_leader().await;
    cfg.disconnect(leader2);
    cfg.one(14, servers - 1, true).await;
    cfg.restart(leader2);
    // Wait for the restarted server to catch up before killing the next one.
    cfg.wait(4, servers, None).await;
    let i3 = (cfg.check_one_leader().await + 1) % servers;
    cfg.disconnect(i3);
    cfg.one(15, servers - 1, true).await;
    cfg.restart(i3);
    cfg.one(16, servers, true).await;
    cfg.end("");
}

/// Goal: followers persist the entries that they append, and no server without those entries is
/// elected.
/// Method: in each of five rounds, two majorities overlap in only one restarted server.
async fn persist2_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    let mut index = 1;
    for _ in 0..5 {
        cfg.one(10 + index, servers, true).await;
        index += 1;
        let leader1 = cfg.check_one_leader().await;
        cfg.disconnect(leader1 + 1);
        cfg.disconnect(leader1 + 2);
        cfg.one(10 + index, servers - 2, true).await;
        index += 1;
        [leader1, leader1 + 3, leader1 + 4].into_iter().for_each(|i| cfg.disconnect(i));
        cfg.start_server(leader1 + 1);
        cfg.start_server(leader1 + 2);
        cfg.connect(leader1 + 1);
        cfg.connect(leader1 + 2);
        // Only two servers are connected so far, which is not a majority.
        tokio::time::sleep(ELECTION_TIMEOUT).await;
        cfg.restart(leader1 + 3);
        cfg.one(10 + index, servers - 2, true).await;
        index += 1;
        // These two servers were never restarted.
        cfg.connect(leader1 + 4);
        cfg.connect(leader1);
    }
    cfg.one(1000, servers, true).await;
    cfg.end("");
}

/// Goal: a leader persists its own appends.
/// Method: the leader crashes together with a follower, and returns with the server that lacks an
/// entry.
pub(crate) async fn persist3_2c(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    cfg.one(101, 3, true).await;
    let leader = cfg.check_one_leader().await;
    cfg.disconnect(leader + 2);
    cfg.one(102, 2, true).await;
    cfg.crash(leader);
    cfg.crash(leader + 1);
    cfg.connect(leader + 2);
    cfg.restart_servers(&[leader]).await;
    cfg.one(103, 2, true).await;
    cfg.restart_servers(&[leader + 1]).await;
    cfg.one(104, 3, true).await;
    cfg.end("");
}

/// Sleeps as the Figure 8 tests do: usually too briefly for the leader to commit, and sometimes for
/// up to half a second.
async fn sleep_as_in_figure8_tests(cfg: &Config) {
    let bound = if cfg.chance_per_thousand(100) { 500 } else { 13 };
    let ms = cfg.random_below(bound);
    cfg.sleep_ms(ms).await;
}

/// Goal: the scenarios of the paper's Figure 8 are handled safely. Each iteration lets the leader,
/// if there is one, append an entry and then crashes it. The crash usually comes so soon that the
/// entry may not be committed, and sometimes so late that it probably is.
pub(crate) async fn figure8_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(cfg.random_command(), 1, true).await;
    let mut up = servers;
    for _ in 0..1000 {
        let mut leader = None;
        for i in 0..servers {
            // Every running server gets a different command.
            if cfg.raft(i).is_some()
                && matches!(cfg.start_on(i, cfg.random_command()), Some((_, _, true)))
            {
                leader = Some(i);
            }
        }
        sleep_as_in_figure8_tests(&cfg).await;
        if let Some(leader) = leader {
            cfg.crash(leader);
            up -= 1;
        }
        if up < 3 {
            let server = cfg.random_below(servers as u64) as usize;
            if cfg.raft(server).is_none() {
                cfg.restart_servers(&[server]).await;
                up += 1;
            }
        }
    }
    for i in (0..servers).filter(|&i| cfg.raft(i).is_none()) {
        cfg.restart_servers(&[i]).await;
    }
    cfg.one(cfg.random_command(), servers, true).await;
    cfg.end("");
}

/// Goal: agreement on a lossy network, with up to five commands at once.
pub(crate) async fn unreliable_agree_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Unreliable)).begin_with_test_title();
    let _judging = sim.judge_rule();
    let mut tasks = Vec::new();
    for i in 1..50 {
        for j in 0..4 {
            let cfg = cfg.clone();
            tasks.push(tokio::spawn(async move {
                cfg.sim().yield_randomly().await;
                cfg.one(100 * i + j, 1, true).await
            }));
        }
        cfg.one(i, 1, true).await;
    }
    cfg.net().reliable(true);
    for task in tasks {
        task.await.expect("the task does not panic");
    }
    cfg.one(100, servers, true).await;
    cfg.end("");
}

/// Goal: after Figure 8 on a network that also loses, delays and reorders messages, all five
/// servers agree within a single call of `one`.
/// Method: leaders are disconnected rather than crashed, so that logs diverge widely.
pub(crate) async fn figure8_unreliable_2c(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Unreliable)).begin_with_test_title();
    let small = || cfg.random_below(10000);
    cfg.one(small(), 1, true).await;
    let mut up = servers;
    for iteration in 0..1000 {
        if iteration == 200 {
            cfg.net().long_reordering(true);
        }
        let mut leader = None;
        for i in 0..servers {
            let accepted = matches!(cfg.start_on(i, small()), Some((_, _, true)));
            if accepted && cfg.is_connected(i) {
                leader = Some(i);
            }
        }
        sleep_as_in_figure8_tests(&cfg).await;
        if let Some(leader) = leader.filter(|_| cfg.chance_per_thousand(500)) {
            cfg.disconnect(leader);
            up -= 1;
        }
        if up < 3 {
            let server = cfg.random_below(servers as u64) as usize;
            if !cfg.is_connected(server) {
                cfg.connect(server);
                up += 1;
            }
        }
    }
    for i in (0..servers).filter(|&i| !cfg.is_connected(i)) {
        cfg.connect(i);
    }
    cfg.one(small(), servers, true).await;
    cfg.end("");
}

pub(crate) async fn reliable_churn_2c(sim: Sim) {
    run_churn_test(sim, Reliable).await;
}

pub(crate) async fn unreliable_churn_2c(sim: Sim) {
    run_churn_test(sim, Unreliable).await;
}

/// Goal: what a client saw committed is never lost.
/// Method: three clients submit to any server that accepts while servers are disconnected, crashed
/// and restarted at random; in the end every value they saw must be in the log.
async fn run_churn_test(sim: Sim, reliability: Reliability) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, reliability)).begin_with_test_title();
    let submitters = Submitters::start(&cfg, 3);
    cfg.random_faults(20).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.net().reliable(true);
    for i in 0..servers {
        cfg.restart_or_connect(i).await;
    }
    let seen = submitters.stop_and_collect_committed().await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    let last = cfg.one(cfg.random_command(), servers, true).await;
    let really = cfg.committed_up_to(last, servers).await;
    if let Some(value) = seen.into_iter().find(|value| !really.contains(value)) {
        let there = cfg.lock_delivered_logs().describe_deliveries_of(&value);
        sim.fail(format!(
            "didn't find a value: {value}\na client saw it committed, but it is not among entries 1 to {last}, \
             which all servers have now delivered; the value was delivered {there}"
        ));
    }
    cfg.end("");
}
