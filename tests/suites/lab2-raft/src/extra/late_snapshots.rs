//! Extra tests for snapshots: requests and replies that come when the group has moved on.

use simulator::{Case, Sim, cases};

use crate::{
    applier::Pace,
    config::Config,
    snapshot_stage::{LARGE, ballast},
};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestLateSnapshot2D" late_snapshot_2d "Test (2D): a snapshot that arrives late";
    "2D" Extra "TestLateSnapshotReply2D" late_snapshot_reply_2d "Test (2D): an answer to an earlier snapshot";
    "2D" Extra "TestEntriesBehindSnapshot2D" entries_behind_snapshot_2d "Test (2D): a snapshot in the middle of a log";
    "2D" Extra "TestEntriesBelowSnapshot2D" entries_below_snapshot_2d "Test (2D): entries that begin below a snapshot";
};

const NEVER: u64 = 1 << 40;

/// Goal: a snapshot that arrives late takes nothing away: it is older than what its receiver has, and entries behind it that the receiver has
/// acknowledged may be committed (§7, Figure 13). Method: one follower gets all entries, but the leader hears of it so late that it sends a
/// snapshot, which is kept back. The follower goes on, and acknowledges more. Then the old snapshot arrives; the leader dies, and the
/// follower crashes or does not. What was committed must still be there. At last the snapshot arrives again, in the term of another leader: that one
/// stays. Error: any snapshot is installed, or one of an older leader makes a leader step down.
async fn late_snapshot_2d(sim: Sim) {
    let pace = |i| Pace { interval: if i == 0 { 5 } else { NEVER }, ..Pace::OFFICIAL };
    let cfg = Config::paced(&sim, 3, true, pace).begun().quick();
    cfg.one(ballast(LARGE), 3, true).await;
    let mut played = 0;
    for round in 0..6 {
        cfg.lead(0).await;
        let (follower, other) = if round % 2 == 0 { (1, 2) } else { (2, 1) };
        played += usize::from(late_snapshot_scene(&cfg, follower, other, round % 3).await.is_some());
        cfg.heal();
        cfg.one(cfg.big(), 3, true).await;
    }
    cfg.must_have_played(played);
    cfg.end("");
}

async fn late_snapshot_scene(cfg: &Config, follower: usize, other: usize, variant: usize) -> Option<()> {
    let (leader, net) = (0, cfg.net());
    let end = cfg.end_of(leader, follower);
    net.keep_requests_from(&end, LARGE);
    net.hold_replies(&end);
    let some = cfg.start_some(leader, 12)?;
    cfg.wait(some.last()?.0, 2, None).await;
    let is_kept = cfg.comes_about(|| net.kept(&end) > 1).await;
    // The leader hears that the follower has everything, and all is well for a while.
    net.release(&end);
    net.keep_no_requests(&end);
    if !is_kept {
        return None;
    }
    let base = cfg.one(cfg.big(), 3, true).await;
    if variant == 1 {
        cfg.alive(follower).snapshot(base, cfg.snapshot_of(follower, base));
    }
    cfg.disconnect(other);
    let mut committed = Vec::new();
    for _ in 0..3 {
        let value = cfg.big();
        committed.push((cfg.one(value.clone(), 2, true).await, value));
    }
    let stored = cfg.stored_snapshot(follower).len();
    net.deliver_kept_all_the_same(&end, 1);
    cfg.sleep_ms(20).await;
    let message = format!("the snapshot in the storage of server {follower} is an older one than before");
    cfg.sim().check(cfg.stored_snapshot(follower).len() >= stored, message);
    cfg.disconnect(leader);
    if variant == 2 {
        cfg.restart(follower);
    }
    cfg.connect(other);
    cfg.one(cfg.big(), 2, true).await;
    cfg.still_there(&committed, 3, "two servers");
    // Nothing that an old leader says makes one of a newer term give up.
    let before = cfg.alive(follower).get_state();
    net.deliver_kept_all_the_same(&end, usize::MAX);
    cfg.sleep_ms(20).await;
    let after = cfg.alive(follower).get_state();
    let message = format!(
        "server {follower} (term, leads) was {before:?} and is {after:?}, after a snapshot of an older leader has arrived"
    );
    cfg.sim().check(!before.1 || before == after, message);
    Some(())
}

/// Goal: an answer to InstallSnapshot speaks of the snapshot that was sent (§7). Method: the answer of a lagging follower is held until the
/// leader has a newer snapshot; then the other follower is cut off, so that the leader needs this one. Error: the follower is believed to
/// have the newer one, and never gets what is between them.
async fn late_snapshot_reply_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 3, true, |_| Pace { interval: 5, ..Pace::OFFICIAL }).begun().quick();
    let mut played = 0;
    for _ in 0..5 {
        cfg.one(cfg.big(), 3, true).await;
        let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
        let follower = (leader + 1) % 3;
        cfg.disconnect(follower);
        for _ in 0..12 {
            cfg.one(cfg.big(), 2, true).await;
        }
        cfg.connect(follower);
        let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
        if leader != follower {
            played += usize::from(late_snapshot_reply_scene(&cfg, leader, follower).await);
        }
        cfg.heal();
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}

/// Whether the follower has got a snapshot whose answer was held.
async fn late_snapshot_reply_scene(cfg: &Config, leader: usize, follower: usize) -> bool {
    let (end, other) = (cfg.end_of(leader, follower), 3 - leader - follower);
    // As long as answers are held, the follower is sent what it has already, and snapshots that it does not need.
    cfg.net().hold_replies(&end);
    let snapshots = || cfg.stored_snapshot(follower).len();
    let before = snapshots();
    let has_come = cfg.comes_about(|| snapshots() > before).await;
    // The leader goes on; the follower does not.
    cfg.net().keep_requests(&end, 0);
    for _ in 0..12 {
        if cfg.start_some(leader, 1).is_none() {
            break;
        }
        cfg.sleep_ms(10).await;
    }
    cfg.net().release(&end);
    cfg.sleep_ms(5).await;
    cfg.disconnect(other);
    cfg.net().keep_no_requests(&end);
    cfg.one(cfg.big(), 2, true).await;
    has_come
}

/// Goal: a snapshot in the middle of a log that agrees with it leaves the entries behind it (Figure 13, 6): they may have been acknowledged. Method: of
/// five servers, the leader L and A and B commit up to index k, and L takes a snapshot there. F has everything up to n > k, as A has, but L hears
/// of that so late that it sends the snapshot, which is kept back. With F's answer, L commits n. Now F gets the snapshot, L and A die, and B and F
/// go on with G, which was cut off: n must still be there. Error: the whole log goes when a snapshot comes.
async fn entries_behind_snapshot_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 5, true, |_| Pace { interval: NEVER, ..Pace::OFFICIAL }).begun().quick();
    let mut played = 0;
    for _ in 0..8 {
        cfg.one(cfg.big(), 5, true).await;
        // No round may begin with a commit that is still to be announced.
        cfg.sleep_ms(150).await;
        let (leader, _) = cfg.require_leader(&[0, 1, 2, 3, 4]).await;
        played += usize::from(entries_behind_scene(&cfg, leader).await.is_some());
        for i in 1..5 {
            cfg.net().release(cfg.end_of(leader, (leader + i) % 5));
            cfg.net().keep_no_requests(cfg.end_of(leader, (leader + i) % 5));
        }
        cfg.heal();
    }
    cfg.one(cfg.big(), 5, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}

async fn entries_behind_scene(cfg: &Config, leader: usize) -> Option<()> {
    let [a, b, f, g] = [1, 2, 3, 4].map(|k| (leader + k) % 5);
    let [to_a, to_b, to_f] = [a, b, f].map(|i| cfg.end_of(leader, i));
    let net = cfg.net();
    cfg.disconnect(g);
    [&to_a, &to_b, &to_f].into_iter().for_each(|end| net.hold_replies(end));
    let first = cfg.start_some(leader, 2)?;
    cfg.sleep_ms(5).await;
    // B has those two, and gets nothing more.
    net.keep_requests(&to_b, 0);
    let more = cfg.start_some(leader, 3)?;
    let (middle, last) = (first.last()?.0, more.last()?.0);
    // Heartbeats, or whatever brings the rest to A and F. Nobody campaigns so soon.
    cfg.sleep_ms(130).await;
    // From here on F hears nothing more, and so of no commit.
    net.keep_requests(&to_f, 0);
    net.release(&to_b);
    net.release(&to_a);
    if !cfg.comes_about(|| cfg.n_committed(middle).0 > 0).await {
        return None;
    }
    cfg.alive(leader).snapshot(middle, cfg.snapshot_of(leader, middle));
    let kept = net.kept(&to_f);
    cfg.comes_about(|| net.kept(&to_f) > kept).await;
    net.release(&to_f);
    if !cfg.comes_about(|| cfg.n_committed(last).0 > 0).await {
        return None;
    }
    // The snapshot is the last of them, or there is none.
    net.deliver_kept_all_the_same(&to_f, usize::MAX);
    cfg.sleep_ms(20).await;
    [leader, a].into_iter().for_each(|i| cfg.disconnect(i));
    cfg.connect(g);
    cfg.one(cfg.big(), 3, true).await;
    // L, which has committed them, and the three that are left.
    cfg.still_there(&more, 4, "the leader");
    Some(())
}

/// Goal: entries that begin below the receiver's snapshot, end inside it or reach past it are taken as what they are: what the snapshot
/// covers is there already, the rest is to be stored (§7; Figure 2, AppendEntries 2 to 4). Method: a follower applies, and takes snapshots, while all
/// its answers are lost; so the leader sends all again, from below the snapshot, and more. Then the leader needs this follower, and dies. Error: such
/// a request is refused, so that leader and follower never meet; or accepted and not stored.
async fn entries_below_snapshot_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 3, true, |_| Pace { interval: NEVER, ..Pace::OFFICIAL }).begun().quick();
    let mut played = 0;
    for round in 0..8 {
        cfg.one(cfg.big(), 3, true).await;
        let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
        let [follower, other] = [1, 2].map(|k| (leader + k) % 3);
        let scene = entries_below_scene(&cfg, leader, follower, other, round % 2 == 1).await;
        played += usize::from(scene.is_some());
        cfg.heal();
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}

async fn entries_below_scene(
    cfg: &Config,
    leader: usize,
    follower: usize,
    other: usize,
    restarts: bool,
) -> Option<()> {
    let (end, net) = (cfg.end_of(leader, follower), cfg.net());
    net.hold_replies(&end);
    let some = cfg.start_some(leader, 8)?;
    let (middle, last) = (some[4].0, some.last()?.0);
    let is_there = cfg.comes_about(|| cfg.n_committed(last).0 == 3).await;
    if is_there {
        cfg.alive(follower).snapshot(middle, cfg.snapshot_of(follower, middle));
    }
    if restarts {
        cfg.restart(follower);
    }
    cfg.disconnect(other);
    let more = cfg.start_some(leader, 4)?;
    net.lose_held(&end);
    let after = more.last()?.0;
    if !cfg.comes_about(|| cfg.n_committed(after).0 == 2).await {
        // Somebody has campaigned; the commands may be gone, the group must not be.
        cfg.one(cfg.big(), 2, true).await;
        return None;
    }
    cfg.disconnect(leader);
    cfg.connect(other);
    cfg.one(cfg.big(), 2, true).await;
    cfg.still_there(&more, 3, "leader and follower");
    is_there.then_some(())
}
