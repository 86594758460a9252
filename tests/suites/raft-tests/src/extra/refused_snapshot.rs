//! An extra test in which a follower refuses a snapshot, and the reply reaches the sender only when
//! the sender leads a later term.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{CATCH_UP_MS, Config, ServiceTiming, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestRefusedSnapshot2D" refused_snapshot_2d "Test (2D): the refusal of a snapshot arrives in a later term";
};

/// Goal: a reply to a request of an earlier term is ignored (§5.1). InstallSnapshot has no
/// `success` field (Figure 13), so only the terms show whether the snapshot was accepted.
/// Method: a follower returns with a newer term, refuses the leader's snapshot, and crashes. The
/// refusal reaches the leader only when it leads a later term. Then the follower restarts, and must
/// catch up.
/// Error: the leader assumes that the follower has the snapshot and sends the entries after it,
/// which the follower refuses forever.
async fn refused_snapshot_2d(sim: Sim) {
    let settings = Settings::new(3, Reliable)
        .with_service_timing(|_| ServiceTiming { interval: u64::MAX, ..ServiceTiming::OFFICIAL });
    let cfg = Config::new(&sim, settings).begin_with_test_title().without_long_delays();
    for _ in 0..4 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let [follower, other] = [1, 2].map(|k| (leader + k) % 3);
        if attempt_refused_snapshot_test(&cfg, leader, follower, other).await.is_some() {
            return cfg.end("");
        }
        cfg.net().release(cfg.endpoint_name(leader, follower));
        cfg.heal();
    }
    sim.skip("no leader was elected again after a follower had refused its snapshot");
}

/// Makes one attempt at the steps of `refused_snapshot_2d`. Returns `None` if the situation that
/// the test needs did not arise.
async fn attempt_refused_snapshot_test(
    cfg: &Config,
    leader: usize,
    follower: usize,
    other: usize,
) -> Option<()> {
    let term = |i| cfg.running_raft(i).get_state().0;
    cfg.disconnect(follower);
    let mut last = 0;
    for _ in 0..12 {
        last = cfg.one(cfg.random_command(), 2, true).await;
    }
    // This is the only snapshot, because sending a newer one would hide the bug.
    [leader, other].into_iter().for_each(|i| cfg.take_snapshot(i, last));
    if !cfg.wait_for_election_after_term(follower, term(leader)).await {
        return None;
    }
    // The follower receives the leader's requests, but the leader receives nothing from it.
    let end = cfg.endpoint_name(leader, follower);
    cfg.net().hold_replies(&end);
    let before = cfg.rpc_count(follower);
    cfg.set_one_way_link_enabled(leader, follower, true);
    if !cfg.wait_briefly_for_condition(|| cfg.rpc_count(follower) > before).await {
        return None;
    }
    // Give the follower time to reply.
    cfg.sleep_ms(20).await;
    let refused_in = term(follower);
    cfg.crash(follower);
    // The third server's election deposes the leader, which is then elected again.
    cfg.disconnect(other);
    if !cfg.wait_for_election_after_term(other, refused_in).await {
        return None;
    }
    cfg.connect(other);
    let mut elections = 0;
    while cfg.wait_for_leader_among(&[leader, other]).await.0 != leader {
        elections += 1;
        if elections == 10 {
            return None;
        }
        cfg.restart(other);
    }
    cfg.net().release(&end);
    cfg.sleep_ms(20).await;
    cfg.restart(follower);
    // A new leader may learn what is committed only by committing an entry of its own (§5.4.2).
    cfg.one(cfg.random_command(), 2, true).await;
    cfg.tell(format!(
        "Server {follower} was in a newer term when leader {leader} sent it a snapshot. Its reply \
         was delayed until server {leader} had been elected again."
    ));
    cfg.judge_delivery(&[follower], last, CATCH_UP_MS).await;
    Some(())
}
