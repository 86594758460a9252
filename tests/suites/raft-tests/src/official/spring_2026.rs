//! Lab 3 of Spring 2026, which is the same Raft. Tests with the same steps as in 2022 are imported
//! under their new names. The four that differ are defined here.

use protocol::course::{Step, edition_of, lab_of_part};
use simulator::{Case, Sim, TestCase, TestKind, cases};

use crate::{
    agreement_2b::{
        backup_2b as backup_3b, basic_agree_2b as basic_agree_3b,
        concurrent_starts_2b as concurrent_starts_3b, count_2b as count_3b,
        fail_agree_2b as fail_agree_3b, fail_no_agree_2b as fail_no_agree_3b,
        rejoin_2b as rejoin_3b, rpc_bytes_2b as rpc_bytes_3b,
    },
    config::{Config, ELECTION_TIMEOUT},
    election_2a::{
        initial_election_2a as initial_election_3a, many_elections_2a as many_elections_3a,
        re_election_2a as re_election_3a,
    },
    extra::later_years::{
        follower_failure_2b as follower_failure_3b, leader_failure_2b as leader_failure_3b,
    },
    persistence_2c::{
        figure8_2c as figure8_3c, figure8_unreliable_2c as figure8_unreliable_3c,
        persist3_2c as persist3_3c, reliable_churn_2c as reliable_churn_3c,
        unreliable_agree_2c as unreliable_agree_3c, unreliable_churn_2c as unreliable_churn_3c,
    },
    snapshot_2d::run_crash_all_servers_test,
    snapshot_2d::{
        snapshot_basic_2d as snapshot_basic_3d, snapshot_install_2d as snapshot_install_3d,
        snapshot_install_crash_2d as snapshot_install_crash_3d,
        snapshot_install_un_crash_2d as snapshot_install_un_crash_3d,
        snapshot_install_unreliable_2d as snapshot_install_unreliable_3d,
    },
};

/// The part under which these tests are registered.
pub(super) const PART: &str = "raft1";

pub(super) const CASES: &[Case] = cases! {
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

/// Returns the extra tests and bounded scenarios of 2022 as tests of this lab, in which parts 2A to
/// 2D are called 3A to 3D. It omits the tests that have become official.
pub(super) fn renamed_extra_tests(all: &[Case]) -> Vec<Case> {
    // Every run lists the tests, so each step is looked up only once.
    let with_new_name = |step: &Step| {
        let new = step.in_edition(edition_of(PART)).expect("both editions have every step of Raft");
        (step.name, new.name)
    };
    let steps: Vec<_> = lab_of_part("2A").steps().map(with_new_name).collect();
    let extra = all.iter().filter(|case| {
        matches!(
            case.about.kind,
            TestKind::Extra | TestKind::Alias | TestKind::Threaded | TestKind::World
        )
    });
    let renamed = extra.map(|case| {
        let TestCase { part, name, title, kind, .. } = case.about;
        // Only the course's own tests count towards the result in 2026.
        let kind = if kind == TestKind::Threaded { TestKind::Extra } else { kind };
        let (_, new) = steps.iter().find(|(old, _)| *old == part).expect("each part is a step");
        // A suite lists its tests once, and needs their names until it exits.
        let rename = |text: &str| &*text.replace(part, new).leak();
        let about =
            TestCase { part: PART, name: rename(name), title: rename(title), kind, ..case.about };
        Case { about, ..*case }
    });
    renamed
        .filter(|case| CASES.iter().all(|official| official.about.name != case.about.name))
        .collect()
}

/// Like `persist1_2c`, but servers crash where that test only disconnects them.
async fn persist1_3c(sim: Sim) {
    let servers = 3;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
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
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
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
    run_crash_all_servers_test(sim, false).await;
}

/// The first save after a restart must not erase the snapshot, which the second restart needs. A
/// Raft that passes its snapshot to every save must therefore load it at startup. A Raft that uses
/// `save_raft_state` cannot erase the snapshot, so this test does not show whether it loads it.
async fn snapshot_init_3d(sim: Sim) {
    let servers = 3;
    let cfg = Config::make(&sim, servers, false, true).begin_with_test_title();
    for _ in 0..12 {
        cfg.one(cfg.random_command(), servers, true).await;
    }
    for _ in 0..2 {
        cfg.crash_and_restart_all().await;
        cfg.one(cfg.random_command(), servers, true).await;
    }
    cfg.end("");
}
