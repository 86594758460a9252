//! Parts 3A to 3D of Spring 2026, whose Lab 3 is the same Raft.
//!
//! Ports `src/raft1/raft_test.go`. Tests with the same steps as in 2022 are imported under their
//! new names. The six that are new or differ are defined here.

use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, cases};

use super::{
    part_2a::{
        initial_election_2a as initial_election_3a, many_elections_2a as many_elections_3a,
        re_election_2a as re_election_3a,
    },
    part_2b::{
        backup_2b as backup_3b, basic_agree_2b as basic_agree_3b,
        concurrent_starts_2b as concurrent_starts_3b, count_2b as count_3b,
        fail_agree_2b as fail_agree_3b, fail_no_agree_2b as fail_no_agree_3b,
        rejoin_2b as rejoin_3b, rpc_bytes_2b as rpc_bytes_3b,
    },
    part_2c::{
        figure8_2c as figure8_3c, figure8_unreliable_2c as figure8_unreliable_3c,
        persist3_2c as persist3_3c, reliable_churn_2c as reliable_churn_3c,
        unreliable_agree_2c as unreliable_agree_3c, unreliable_churn_2c as unreliable_churn_3c,
    },
    part_2d::{
        run_crash_all_servers_test, snapshot_basic_2d as snapshot_basic_3d,
        snapshot_install_2d as snapshot_install_3d,
        snapshot_install_crash_2d as snapshot_install_crash_3d,
        snapshot_install_un_crash_2d as snapshot_install_un_crash_3d,
        snapshot_install_unreliable_2d as snapshot_install_unreliable_3d,
    },
};
use crate::harness::{Config, ELECTION_TIMEOUT, Settings};

/// The part under which these tests are registered.
pub(crate) const PART: &str = "raft1";

pub(crate) const CASES: &[Case] = cases! {
    "raft1" Official "TestInitialElection3A" initial_election_3a "Test (3A): initial election";
    "raft1" Official "TestReElection3A" re_election_3a "Test (3A): election after network failure";
    "raft1" Official "TestManyElections3A" many_elections_3a "Test (3A): multiple elections";
    "raft1" Official "TestBasicAgree3B" basic_agree_3b "Test (3B): basic agreement";
    "raft1" Official "TestRPCBytes3B" rpc_bytes_3b "Test (3B): RPC byte count";
    "raft1" Official "TestFollowerFailure3B" follower_failure_3b "Test (3B): test progressive failure of followers";
    "raft1" Official "TestLeaderFailure3B" leader_failure_3b "Test (3B): test failure of leaders";
    "raft1" Official "TestFailAgree3B" fail_agree_3b "Test (3B): agreement after follower reconnects";
    "raft1" Official "TestFailNoAgree3B" fail_no_agree_3b "Test (3B): no agreement if too many followers disconnect";
    "raft1" Official "TestConcurrentStarts3B" concurrent_starts_3b "Test (3B): concurrent Start()s";
    "raft1" Official "TestRejoin3B" rejoin_3b "Test (3B): rejoin of partitioned leader";
    "raft1" Official "TestBackup3B" backup_3b "Test (3B): leader backs up quickly over incorrect follower logs";
    "raft1" Official "TestCount3B" count_3b "Test (3B): RPC counts aren't too high";
    "raft1" Official "TestPersist13C" persist1_3c "Test (3C): basic persistence";
    "raft1" Official "TestPersist23C" persist2_3c "Test (3C): more persistence";
    "raft1" Official "TestPersist33C" persist3_3c "Test (3C): partitioned leader and one follower crash, leader restarts";
    "raft1" Official "TestFigure83C" figure8_3c "Test (3C): Figure 8";
    "raft1" Official "TestUnreliableAgree3C" unreliable_agree_3c "Test (3C): unreliable agreement";
    "raft1" Official "TestFigure8Unreliable3C" figure8_unreliable_3c "Test (3C): Figure 8 (unreliable)";
    "raft1" Official "TestReliableChurn3C" reliable_churn_3c "Test (3C): churn";
    "raft1" Official "TestUnreliableChurn3C" unreliable_churn_3c "Test (3C): unreliable churn";
    "raft1" Official "TestSnapshotBasic3D" snapshot_basic_3d "Test (3D): snapshots basic";
    "raft1" Official "TestSnapshotInstall3D" snapshot_install_3d "Test (3D): install snapshots (disconnect)";
    "raft1" Official "TestSnapshotInstallUnreliable3D" snapshot_install_unreliable_3d "Test (3D): install snapshots (disconnect)";
    "raft1" Official "TestSnapshotInstallCrash3D" snapshot_install_crash_3d "Test (3D): install snapshots (crash)";
    "raft1" Official "TestSnapshotInstallUnCrash3D" snapshot_install_un_crash_3d "Test (3D): install snapshots (crash)";
    "raft1" Official "TestSnapshotAllCrash3D" snapshot_all_crash_3d "Test (3D): crash and restart all servers";
    "raft1" Official "TestSnapshotInit3D" snapshot_init_3d "Test (3D): snapshot initialization after crash";
};

pub(crate) async fn follower_failure_3b(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(101, servers, false).await;
    let leader = cfg.check_one_leader().await;
    cfg.disconnect(leader + 1);
    cfg.one(102, servers - 1, false).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.one(103, servers - 1, false).await;
    let leader = cfg.check_one_leader().await;
    [1, 2].into_iter().for_each(|k| cfg.disconnect(leader + k));
    let (index, term, accepted) = cfg.start_on(leader, 104).expect("the leader is alive");
    sim.check(
        accepted,
        format!(
            "leader rejected Start()\nserver {leader} was the leader, but reports that it is not the leader of its current term {term}"
        ),
    );
    sim.check(index == 4, format!("expected index 4, got {index}"));
    check_index_is_not_committed(&cfg, index).await;
    cfg.end("");
}

pub(crate) async fn leader_failure_3b(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(101, servers, false).await;
    cfg.disconnect(cfg.check_one_leader().await);
    cfg.one(102, servers - 1, false).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.one(103, servers - 1, false).await;
    cfg.disconnect(cfg.check_one_leader().await);
    for server in 0..servers {
        cfg.start_on(server, 104);
    }
    check_index_is_not_committed(&cfg, 4).await;
    cfg.end("");
}

async fn check_index_is_not_committed(cfg: &Config, index: u64) {
    tokio::time::sleep(2 * ELECTION_TIMEOUT).await;
    let (count, _) = cfg.n_committed(index);
    let details = cfg.lock_delivered_logs().describe_deliveries_at(index);
    cfg.sim().check(
        count == 0,
        format!(
            "{count} committed but no majority\n{details}\n\
             a majority of the servers is disconnected, so no server may deliver index \
             {index}"
        ),
    );
}

/// Like `persist1_2c`, but servers crash where that test only disconnects them.
async fn persist1_3c(sim: Sim) {
    let servers = 3;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    cfg.one(11, servers, true).await;
    cfg.crash_and_restart_all().await;
    cfg.one(12, servers, true).await;

    let leader = cfg.check_one_leader().await;
    cfg.crash(leader);
    cfg.restart_servers(&[leader]).await;
    cfg.one(13, servers, true).await;

    let leader = cfg.check_one_leader().await;
    cfg.crash(leader);
    cfg.one(14, servers - 1, true).await;
    cfg.restart_servers(&[leader]).await;
    // Wait for the restarted server to catch up before crashing the next one.
    cfg.wait(4, servers, None).await;

    let follower = cfg.check_one_leader().await + 1;
    cfg.crash(follower);
    cfg.one(15, servers - 1, true).await;
    cfg.restart_servers(&[follower]).await;
    cfg.one(16, servers, true).await;
    cfg.end("");
}

/// Like `persist2_2c`, but all five servers crash in each round.
async fn persist2_3c(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    for command in (11..).step_by(3).take(5) {
        cfg.one(command, servers, true).await;
        let leader = cfg.check_one_leader().await;
        [1, 2].into_iter().for_each(|offset| cfg.crash(leader + offset));
        cfg.one(command + 1, servers - 2, true).await;

        [0, 3, 4].into_iter().for_each(|offset| cfg.crash(leader + offset));
        cfg.restart_servers(&[leader + 1, leader + 2]).await;
        // These two servers lack the last entry, and are not a majority.
        tokio::time::sleep(ELECTION_TIMEOUT).await;
        cfg.restart_servers(&[leader + 3]).await;
        cfg.one(command + 2, servers - 2, true).await;
        cfg.restart_servers(&[leader + 4]).await;
        cfg.restart_servers(&[leader]).await;
    }
    cfg.one(1000, servers, true).await;
    cfg.end("");
}

/// Like `snapshot_all_crash_2d`, but on an unreliable network.
async fn snapshot_all_crash_3d(sim: Sim) {
    run_crash_all_servers_test(sim, Unreliable).await;
}

/// The first save after a restart must not erase the snapshot, which the second restart needs. A
/// Raft that passes its snapshot to every save must therefore load it at startup. A Raft that uses
/// `save_raft_state` cannot erase the snapshot, so this test does not show whether it loads it.
async fn snapshot_init_3d(sim: Sim) {
    let servers = 3;
    let settings = Settings::new(servers, Unreliable).with_snapshots();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    for _ in 0..12 {
        cfg.one(cfg.random_command(), servers, true).await;
    }
    for _ in 0..2 {
        cfg.crash_and_restart_all().await;
        cfg.one(cfg.random_command(), servers, true).await;
    }
    cfg.end("");
}
