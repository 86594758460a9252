//! Tests the controller's snapshots, which the labs do not require.

use shardctrler_tests::{
    Config, Settings, common::N_SHARDS, group_with_gid_prefixed_servers, make_random_change,
};
use simulator::{Reliability::Reliable, Sim};

/// The log must have been trimmed after this many changes, about twice as many as the reference
/// needs.
const MOVES_UNTIL_LOG_TRIM_MAX: usize = 3000;

/// Goal: a snapshot holds all configurations, and is sent to a server that has missed entries that
/// are no longer in the log.
/// Method: one server is cut off while the others change configurations until the log is trimmed.
/// The test uses changes because queries need not go through the log.
/// Error: a snapshot contains only the newest configuration, or a server appends the snapshot's
/// configurations to its own list instead of replacing the list.
pub(crate) async fn lagging_server_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let mut rng = sim.rng("changes");
    let mut newest = make_random_change(&mut ck, &mut rng, &Default::default()).await;
    cfg.check_config_history(newest.num).await;
    cfg.cluster().partition(&[0, 1], &[2]);
    let behind = cfg.raft_status(2).last_index;
    let mut majority = cfg.make_client(&[0, 1]);
    for _ in 0..20 {
        newest = make_random_change(&mut majority, &mut rng, &newest).await;
    }
    let gid = 21;
    newest = majority.join(group_with_gid_prefixed_servers(gid, &["a"])).await;
    // Keep the configurations small from here on, because a thousand large ones would be slow.
    let others: Vec<_> = newest.groups.into_keys().filter(|&other| other != gid).collect();
    if !others.is_empty() {
        majority.leave(&others).await;
    }
    newest = majority.query_newest_config().await;
    let is_cut = || (0..2).all(|i| cfg.raft_status(i).first_index > behind + 1);
    for i in 0..MOVES_UNTIL_LOG_TRIM_MAX {
        if is_cut() {
            break;
        }
        newest = majority.move_shard(i % N_SHARDS, gid).await;
    }
    sim.check(
        is_cut(),
        format!("the log has not been trimmed after {MOVES_UNTIL_LOG_TRIM_MAX} Moves"),
    );
    cfg.connect_all();
    cfg.check_config_history(newest.num).await;
    let first = cfg.raft_status(2).first_index;
    sim.check(
        first > behind + 1,
        format!("server 2 caught up from index {behind} without a snapshot: its log begins at index {first}"),
    );
    // Crash all servers at once, so that each has only its saved state.
    cfg.all_server_ids().into_iter().for_each(|i| cfg.shutdown_server(i));
    cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
    cfg.connect_all();
    cfg.check_config_history(newest.num).await;
    cfg.finish_test();
}
