//! An extra test for snapshots: a refusal that comes when its receiver leads again.

use simulator::{Case, Sim, cases};

use crate::{applier::Pace, config::Config};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestRefusedSnapshot2D" refused_snapshot_2d "Test (2D): a refused snapshot, heard of in a later term";
};

/// Goal: an answer to a request of an earlier term says nothing of today (§5.1). InstallSnapshot has no `success` (Figure 13): only the terms show
/// whether the snapshot was taken. Method: a follower comes back with a newer term and refuses the leader's snapshot. It dies, and the leader hears of the refusal
/// only when it leads a later term. Now the follower is started again, and must get everything. Error: it is believed to have the snapshot, is sent
/// what comes behind, and refuses that for ever.
async fn refused_snapshot_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 3, true, |_| Pace { interval: 5, ..Pace::OFFICIAL }).begun().quick();
    let mut played = 0;
    for _ in 0..4 {
        cfg.one(cfg.big(), 3, true).await;
        let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
        let [follower, other] = [1, 2].map(|k| (leader + k) % 3);
        played += usize::from(refused_snapshot_scene(&cfg, leader, follower, other).await.is_some());
        cfg.net().release(cfg.end_of(leader, follower));
        cfg.heal();
    }
    cfg.must_have_played(played);
    cfg.end("");
}

async fn refused_snapshot_scene(cfg: &Config, leader: usize, follower: usize, other: usize) -> Option<()> {
    let term = |i| cfg.alive(i).get_state().0;
    cfg.disconnect(follower);
    let mut last = 0;
    for _ in 0..12 {
        last = cfg.one(cfg.big(), 2, true).await;
    }
    if !cfg.campaigns_beyond(follower, term(leader)).await {
        return None;
    }
    // It hears the leader, which does not hear it.
    let end = cfg.end_of(leader, follower);
    cfg.net().hold_replies(&end);
    let before = cfg.rpc_count(follower);
    cfg.link(leader, follower, true);
    if !cfg.comes_about(|| cfg.rpc_count(follower) > before).await {
        return None;
    }
    // Time for the answer.
    cfg.sleep_ms(20).await;
    let refused_in = term(follower);
    cfg.crash(follower);
    // The leader loses its office to the campaign of the other one, and gets it back.
    cfg.disconnect(other);
    if !cfg.campaigns_beyond(other, refused_in).await {
        return None;
    }
    cfg.connect(other);
    let mut elections = 0;
    while cfg.require_leader(&[leader, other]).await.0 != leader {
        elections += 1;
        if elections == 10 {
            return None;
        }
        cfg.restart(other);
    }
    cfg.net().release(&end);
    cfg.sleep_ms(20).await;
    cfg.restart(follower);
    let everything =
        format!("server {follower}, back after it has refused a snapshot, delivers entry {last}");
    cfg.eventually(&everything, || (cfg.n_committed(last).0 == 3).then_some(())).await;
    Some(())
}
