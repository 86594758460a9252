//! An extra test with random faults: requests are also delayed and duplicated, and servers crash
//! between two saves.

use std::time::Duration;

use labrpc::Faults;
use rand::{RngExt, rngs::SmallRng};
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::{sleep, timeout};

use super::faults::{CLERK_COUNT, run_concurrent_config_changes};
use crate::harness::{Config, Settings, check_groups_and_balance};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestRoughStrict4A" random_faults_4a "Test: late and duplicated requests, every change is made once (4A)";
};

const NETWORK_FAULTS: Faults =
    Faults { lost: 5, doubled: 30, late: 15, late_up_to: Duration::from_millis(900) };
/// The faults end after this time, because a correct Raft need not make progress while its servers
/// crash more often than it can hold elections.
const FAULT_PHASE_DURATION: Duration = Duration::from_secs(40);
/// How many rounds of join, move and leave each clerk performs.
const ROUNDS_PER_CLERK: u64 = 6;

/// Goal: a duplicated or late request neither repeats nor drops a change, and a restarted server
/// has the same configurations as before (§8).
/// Method: clerks join, move and leave under random faults. In the end every server must have the
/// same configurations, with exactly one new configuration per change.
/// Error: requests are not identified by both client and serial number, or duplicate detection
/// relies on state that a crash loses.
async fn random_faults_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    cfg.cluster().net.faults(Some(NETWORK_FAULTS));
    // The faults run in the test's own task, so any failure among them fails the test.
    let faults = async {
        let crashes = crash_random_servers_forever(cfg.clone(), sim.rng("faults"));
        timeout(FAULT_PHASE_DURATION, crashes).await.ok();
        end_faults(&cfg);
        std::future::pending().await
    };
    let made = tokio::select! {
        biased;
        made = run_concurrent_config_changes(&cfg, ROUNDS_PER_CLERK) => made,
        never = faults => never,
    };
    end_faults(&cfg);
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    check_groups_and_balance(
        &sim,
        &(1..=CLERK_COUNT).collect::<Vec<_>>(),
        &ck.query_newest_config().await,
    );
    // Wait until all delayed requests have arrived.
    sleep(NETWORK_FAULTS.late_up_to).await;
    cfg.check_config_history(made).await;
    cfg.finish_test();
}

/// Repeatedly crashes a random server, either at once or after a few saves, and restarts it after a
/// random pause.
async fn crash_random_servers_forever(cfg: Config, mut rng: SmallRng) {
    loop {
        let victim = rng.random_range(0..cfg.all_server_ids().len());
        if rng.random() {
            cfg.shutdown_server(victim);
        } else {
            cfg.cluster().crash_after_saves(victim, rng.random_range(1..4));
        }
        sleep(Duration::from_millis(rng.random_range(0..600))).await;
        restart_and_reconnect_servers(&cfg);
    }
}

fn end_faults(cfg: &Config) {
    cfg.cluster().net.faults(None);
    cfg.all_server_ids().into_iter().for_each(|i| cfg.cluster().cancel_planned_crash(i));
    restart_and_reconnect_servers(cfg);
}

fn restart_and_reconnect_servers(cfg: &Config) {
    cfg.all_server_ids()
        .into_iter()
        .filter(|&i| !cfg.cluster().is_alive(i))
        .for_each(|i| cfg.start_server(i));
    cfg.connect_all();
}
