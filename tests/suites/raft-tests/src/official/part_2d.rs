//! Part 2D: snapshots.
//!
//! Ports the tests of this part from `src/raft/test_test.go` of Spring 2022.

use simulator::Reliability::{self, Reliable, Unreliable};
use simulator::{Case, Sim, cases};

use crate::harness::{Config, Settings, Value};

/// With snapshots every ten entries, the Raft state must stay below this many bytes. Legitimate
/// states hold about a dozen entries of some twenty bytes; a log that is never trimmed reaches
/// several thousand.
pub(crate) const MAX_LOG_SIZE: usize = 2000;

pub(super) const CASES: &[Case] = cases! {
    "2D" Official "TestSnapshotBasic2D" snapshot_basic_2d "Test (2D): snapshots basic";
    "2D" Official "TestSnapshotInstall2D" snapshot_install_2d "Test (2D): install snapshots (disconnect)";
    "2D" Official "TestSnapshotInstallUnreliable2D" snapshot_install_unreliable_2d "Test (2D): install snapshots (disconnect+unreliable)";
    "2D" Official "TestSnapshotInstallCrash2D" snapshot_install_crash_2d "Test (2D): install snapshots (crash)";
    "2D" Official "TestSnapshotInstallUnCrash2D" snapshot_install_un_crash_2d "Test (2D): install snapshots (unreliable+crash)";
    "2D" Official "TestSnapshotAllCrash2D" snapshot_all_crash_2d "Test (2D): crash and restart all servers";
};

/// How a server is removed while the others continue.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ServerRemovalMethod {
    Never,
    Disconnected,
    Crashed,
}

pub(crate) async fn snapshot_basic_2d(sim: Sim) {
    run_snapshot_test(sim, ServerRemovalMethod::Never, Reliable).await;
}

pub(crate) async fn snapshot_install_2d(sim: Sim) {
    run_snapshot_test(sim, ServerRemovalMethod::Disconnected, Reliable).await;
}

pub(crate) async fn snapshot_install_unreliable_2d(sim: Sim) {
    run_snapshot_test(sim, ServerRemovalMethod::Disconnected, Unreliable).await;
}

pub(crate) async fn snapshot_install_crash_2d(sim: Sim) {
    run_snapshot_test(sim, ServerRemovalMethod::Crashed, Reliable).await;
}

pub(crate) async fn snapshot_install_un_crash_2d(sim: Sim) {
    run_snapshot_test(sim, ServerRemovalMethod::Crashed, Unreliable).await;
}

/// Goal: logs are trimmed, lagging servers get snapshots, nothing is lost or repeated.
/// Method: in each of thirty rounds, entries are committed while one server may be disconnected or
/// crashed. In every third round, that server is the leader.
async fn run_snapshot_test(sim: Sim, removal: ServerRemovalMethod, reliability: Reliability) {
    let servers = 3;
    let settings = Settings::new(servers, reliability).with_snapshots();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    cfg.one(cfg.random_command(), servers, true).await;
    let mut leader1 = cfg.check_one_leader().await;
    for i in 0..30 {
        let (mut victim, mut sender) = ((leader1 + 1) % servers, leader1);
        if i % 3 == 1 {
            std::mem::swap(&mut victim, &mut sender);
        }
        remove_server(&cfg, victim, removal).await;
        // These commands may be enough to trigger a snapshot. If the sender is not the leader,
        // nothing happens.
        for _ in 0..5 + cfg.random_below(10) {
            cfg.start_on(sender, cfg.random_command());
            cfg.pause_between_starts().await;
        }
        // Let the appliers catch up: all of them in the basic test, so that no follower needs a
        // snapshot.
        let expected = if removal == ServerRemovalMethod::Never { servers } else { servers - 1 };
        cfg.one(cfg.random_command(), expected, true).await;
        let size = cfg.log_size();
        let subject = if cfg.is_spring_2026() { "Raft" } else { "log" };
        sim.check_rule(size < MAX_LOG_SIZE, format!("{subject} size too large: {size} bytes"));
        if restore_server(&cfg, victim, removal).await {
            leader1 = cfg.check_one_leader().await;
        }
    }
    cfg.end("");
}

/// Disconnects or crashes `victim`, and then commits one command on the other servers. Does nothing
/// if `removal` is `Never`.
async fn remove_server(cfg: &Config, victim: usize, removal: ServerRemovalMethod) {
    match removal {
        ServerRemovalMethod::Never => return,
        ServerRemovalMethod::Disconnected => cfg.disconnect(victim),
        ServerRemovalMethod::Crashed => cfg.crash(victim),
    }
    cfg.one(cfg.random_command(), cfg.server_count() - 1, true).await;
}

/// Restores `victim`, and returns whether it had been removed.
async fn restore_server(cfg: &Config, victim: usize, removal: ServerRemovalMethod) -> bool {
    match removal {
        ServerRemovalMethod::Never => return false,
        ServerRemovalMethod::Disconnected => cfg.connect(victim),
        ServerRemovalMethod::Crashed => cfg.restart_servers(&[victim]).await,
    }
    // The returned server may need a snapshot.
    cfg.one(cfg.random_command(), cfg.server_count(), true).await;
    true
}

/// Goal: all servers restart from their snapshot and the rest of their log.
/// Method: all three servers crash, five times. Indices must keep increasing.
async fn snapshot_all_crash_2d(sim: Sim) {
    run_crash_all_servers_test(sim, Reliable).await;
}

pub(crate) async fn run_crash_all_servers_test(sim: Sim, reliability: Reliability) {
    let servers = 3;
    let settings = Settings::new(servers, reliability).with_snapshots();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let command = || -> Value { cfg.random_command() };
    cfg.one(command(), servers, true).await;
    for _ in 0..5 {
        for _ in 0..5 + cfg.random_below(10) {
            cfg.one(command(), servers, true).await;
        }
        let index1 = cfg.one(command(), servers, true).await;
        cfg.crash_and_restart_all().await;
        let index2 = cfg.one(command(), servers, true).await;
        sim.check(
            index2 > index1,
            format!(
                "index decreased from {index1} to {index2}\n\
                 a command that is committed after all servers have restarted must get a \
                 higher index than the commands before the restart"
            ),
        );
    }
    cfg.end("");
}
