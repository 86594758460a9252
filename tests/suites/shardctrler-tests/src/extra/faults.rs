//! Extra tests with lost messages and crashes, which the official 4A tests do not
//! cover.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use futures::future::join_all;
use rand::RngExt;
use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, cases};

use crate::{
    common::Gid,
    harness::{Config, Settings, check_groups_and_balance, group_with_gid_prefixed_servers},
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestUnreliableStrict4A" unreliable_4a "Test: unreliable net, every change is made once (4A)";
    "4A" Extra "TestLeaderCrashStrict4A" leader_crash_4a "Test: leaders crash during concurrent joins (4A)";
};

/// How many clerks work at once.
pub(super) const CLERK_COUNT: Gid = 5;

/// Goal: lost requests, lost replies and late requests neither repeat nor drop a change.
/// Method: clerks join, move and leave on a lossy network. In the end there must be exactly one new
/// configuration per change.
/// Error: a retried Join, Leave or Move is executed twice.
async fn unreliable_4a(sim: Sim) {
    /// How many rounds of join, move and leave each clerk performs.
    const ROUNDS_PER_CLERK: u64 = 5;
    let cfg = Config::new(&sim, Settings::new(3, Unreliable)).begin_with_test_title();
    cfg.cluster().net.late_requests(true);
    let made = run_concurrent_config_changes(&cfg, ROUNDS_PER_CLERK).await;
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    check_groups_and_balance(
        &sim,
        &(1..=CLERK_COUNT).collect::<Vec<_>>(),
        &ck.query_newest_config().await,
    );
    // A request that is still on its way may arrive within a second.
    tokio::time::sleep(Duration::from_secs(2)).await;
    cfg.check_config_history(made).await;
    cfg.finish_test();
}

/// Runs all clerks concurrently, each with `rounds` rounds of join, move and leave. The final
/// groups are `1..=CLERKS`. Returns the total number of changes.
pub(super) async fn run_concurrent_config_changes(cfg: &Config, rounds: u64) -> u64 {
    let clerks = (1..=CLERK_COUNT).map(|gid| {
        let cfg = cfg.clone();
        tokio::spawn(async move {
            cfg.sim().yield_randomly().await;
            let mut ck = cfg.make_client(&cfg.all_server_ids());
            for _ in 0..rounds {
                ck.join(group_with_gid_prefixed_servers(gid, &["a"])).await;
                ck.join(group_with_gid_prefixed_servers(gid + CLERK_COUNT, &["a"])).await;
                ck.move_shard(gid as usize, gid).await;
                ck.leave(&[gid, gid + CLERK_COUNT]).await;
            }
            ck.join(group_with_gid_prefixed_servers(gid, &["a"])).await;
        })
    });
    for clerk in join_all(clerks).await {
        clerk.expect("the clerk does not panic");
    }
    CLERK_COUNT * (rounds * 4 + 1)
}

/// Goal: changes survive the crash of the leader that was making them, and are applied once.
/// Method: clerks join and leave continuously while successive leaders crash and restart. In the
/// end there must be exactly one new configuration per change.
async fn leader_crash_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let stop = Arc::new(AtomicBool::new(false));
    let clerks: Vec<_> = (1..=CLERK_COUNT)
        .map(|gid| tokio::spawn(join_and_leave(cfg.clone(), gid, stop.clone())))
        .collect();
    let (mut rng, mut ck) = (sim.rng("faults"), cfg.make_client(&cfg.all_server_ids()));
    for _ in 0..8 {
        ck.query_newest_config().await;
        tokio::time::sleep(Duration::from_millis(rng.random_range(0..100))).await;
        if let Some(leader) = cfg.leader() {
            cfg.shutdown_server(leader);
            tokio::time::sleep(Duration::from_millis(rng.random_range(0..500))).await;
            cfg.start_server(leader);
            cfg.connect_all();
        }
    }
    stop.store(true, Ordering::Release);
    let mut changes = 0;
    for clerk in clerks {
        changes += clerk.await.expect("the clerk does not panic");
    }
    check_groups_and_balance(
        &sim,
        &(1..=CLERK_COUNT).collect::<Vec<_>>(),
        &ck.query_newest_config().await,
    );
    cfg.check_config_history(changes).await;
    cfg.finish_test();
}

/// Joins and leaves until stopped, ending with a join. Returns the number of changes.
async fn join_and_leave(cfg: Config, gid: Gid, stop: Arc<AtomicBool>) -> u64 {
    cfg.sim().yield_randomly().await;
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    ck.join(group_with_gid_prefixed_servers(gid, &["a"])).await;
    let mut changes = 1;
    while !stop.load(Ordering::Acquire) {
        ck.leave(&[gid]).await;
        ck.join(group_with_gid_prefixed_servers(gid, &["a"])).await;
        changes += 2;
        // Pause, because calls are almost instant on the real clock, and ten thousand
        // configurations test no more than a few hundred do.
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    changes
}
