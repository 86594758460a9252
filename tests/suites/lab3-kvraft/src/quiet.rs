//! Moments in which nothing is on its way, and what may begin there.

use std::time::Duration;

use cluster::views::status;
use futures::future::join_all;

use super::{client::Client, config::Config};

/// How long an operation may take when a majority can communicate: to elect a leader, and for a clerk to find it, five seconds each.
pub(super) const HEALED_WITHIN: Duration = Duration::from_secs(10);

/// Empties the key, lets all servers know of it, and cuts off the leader, with one follower. Returns it, and the others.
///
/// All must know: a new leader that finds an entry it does not know to be committed appends a no-op, and that would stand where the
/// command of the test is waited for.
pub(super) async fn cut_off_leader(cfg: &Config, clerk: &mut Client) -> (usize, Vec<usize>) {
    clerk.put("k", "").await;
    let knows_all = |status: &raft::Status| status.last_applied == status.last_index;
    join_all(cfg.all().into_iter().map(|i| until(cfg, i, knows_all))).await;
    let (majority, minority) = cfg.make_partition();
    cfg.partition(&majority, &minority);
    (minority[1], majority)
}

/// Waits until Raft on server `i` is as `reached` says. Looks every 10 ms: there is no event when Raft stores an entry.
pub(super) async fn until(cfg: &Config, i: usize, reached: impl Fn(&raft::Status) -> bool) {
    cfg.needs_status();
    let server = cfg.server(i);
    while !status(server.raft()).is_some_and(|status| reached(&status)) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}
