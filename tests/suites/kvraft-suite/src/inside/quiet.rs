//! Helpers that wait until the group is idle, and then cut off its leader.

use std::time::Duration;

use futures::future::join_all;

use crate::{Client, Config};

/// Empties the key, waits until all servers have applied their logs, and cuts off the leader
/// together with one follower. Returns the leader and the majority.
///
/// The wait matters because a new leader appends a no-op if it has an entry that it does not know
/// to be committed. That no-op would take the index at which the test's command waits.
pub(super) async fn cut_off_leader(cfg: &Config, clerk: &mut Client) -> (usize, Vec<usize>) {
    clerk.put("k", "").await;
    let knows_all = |status: &raft::Status| status.last_applied == status.last_index;
    join_all(cfg.all_server_ids().into_iter().map(|i| wait_for_raft_status(cfg, i, knows_all)))
        .await;
    let (majority, minority) = cfg.make_partition();
    cfg.partition(&majority, &minority);
    (minority[1], majority)
}

/// Waits until the Raft status of server `i` satisfies `reached`. It polls every 10 ms, because
/// Raft emits no event when it stores an entry.
pub(super) async fn wait_for_raft_status(
    cfg: &Config,
    i: usize,
    reached: impl Fn(&raft::Status) -> bool,
) {
    cfg.skip_unless_status_is_reported();
    let server = cfg.server(i);
    while !server.status().is_some_and(|status| reached(&status)) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}
