//! Extra tests for snapshots that direct single messages and calls.

use std::time::Duration;

use bytes::Bytes;
use raft::Term;
use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use crate::{
    applier::{Pace, Paces},
    config::Config,
    snapshot_stage::{MIDDLE, ballast},
};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestOnlySnapshotsArrive2D" only_snapshots_arrive_2d "Test (2D): a follower that hears of nothing but snapshots";
    "2D" Extra "TestSnapshotCalls2D" snapshot_calls_2d "Test (2D): calls of snapshot() out of order";
    "2D" Extra "TestSnapshotWhileBusy2D" snapshot_while_busy_2d "Test (2D): a snapshot for a service that is busy";
    "2D" Extra "TestLostSnapshot2D" lost_snapshot_2d "Test (2D): a snapshot that is lost";
};

/// Goal: a leader's snapshot that comes while the service is busy waits for it (Figure 13, 8). Method: one server's service takes half a second for
/// some commands; while it is at it, its server is away, misses more than the others have in their logs, and gets their snapshot.
/// Error: a snapshot is delivered only if the service is free at that moment.
async fn snapshot_while_busy_2d(sim: Sim) {
    const BUSY: usize = 2;
    let pace: Paces =
        |i| Pace { interval: 2, before_message: if i == BUSY { 500 } else { 0 }, ..Pace::OFFICIAL };
    let cfg = Config::paced(&sim, 3, true, pace).begun();
    // On disks, a new group begins only when all of its servers are there.
    cfg.one(cfg.big(), 3, true).await;
    cfg.disconnect(BUSY);
    cfg.one(cfg.big(), 2, true).await;
    cfg.connect(BUSY);
    for _ in 0..2 {
        cfg.one(cfg.big(), 3, true).await;
        for _ in 0..6 {
            cfg.one(cfg.big(), 2, true).await;
        }
        cfg.disconnect(BUSY);
        for _ in 0..6 {
            cfg.one(cfg.big(), 2, true).await;
        }
        cfg.connect(BUSY);
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.end("");
}

/// Goal: a snapshot is as good as a heartbeat: it announces the leader and its term (Figure 13, and *Rules for Servers*). Method: a server
/// comes back after an election it knows nothing of, and nothing but snapshots gets through to it, as often as the leader sends them.
/// Error: the election timer goes on, or the term is not taken over.
async fn only_snapshots_arrive_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 3, true, |_| Pace { interval: 2, ..Pace::OFFICIAL }).begun().quick();
    cfg.one(ballast(MIDDLE), 3, true).await;
    let mut heard = 0;
    for behind in 0..3 {
        cfg.one(cfg.big(), 3, true).await;
        cfg.crash(behind);
        let others = [(behind + 1) % 3, (behind + 2) % 3];
        let (old, _) = cfg.require_leader(&others).await;
        cfg.restart(old);
        let (leader, term) = cfg.require_leader(&others).await;
        for _ in 0..4 {
            cfg.one(cfg.big(), 2, true).await;
        }
        cfg.start_server(behind);
        let end = cfg.end_of(leader, behind);
        cfg.net().keep_requests_below(&end, MIDDLE);
        cfg.link(leader, behind, true);
        heard += hears_of_snapshots(&cfg, leader, behind, term).await;
        cfg.net().keep_no_requests(&end);
        cfg.connect(behind);
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(heard);
    cfg.end("");
}

/// No election time-out may be shorter: leaders send ten heartbeats per second at most (lab page).
const QUIET: Duration = Duration::from_millis(100);

/// Returns how many requests have come.
async fn hears_of_snapshots(cfg: &Config, leader: usize, behind: usize, term: Term) -> usize {
    let (start, mut heard_at, mut heard) = (Instant::now(), None::<Instant>, 0);
    while start.elapsed() < Duration::from_millis(1500) {
        if start.elapsed().as_millis().is_multiple_of(10) {
            cfg.start_on(leader, cfg.big());
        }
        cfg.sleep_ms(1).await;
        let count = cfg.rpc_count(behind);
        if count > heard {
            (heard, heard_at) = (count, Some(Instant::now()));
        }
        let known = cfg.alive(behind).get_state().0;
        // It has not been given anything for a while: then it may campaign, and all is different.
        let Some(at) = heard_at.filter(|at| at.elapsed() < QUIET) else {
            if known > term {
                break;
            }
            continue;
        };
        let ago = at.elapsed().as_millis();
        let message = format!(
            "server {behind} is in term {known}, {ago} ms after it was sent a snapshot by the leader of term {term}"
        );
        // A moment to take it in.
        cfg.sim().check(known == term || (known < term && ago < 5), message);
    }
    usize::try_from(heard).expect("not so many")
}

/// Goal: `snapshot()` takes what is new, and nothing else: an index at or below the last snapshot, or beyond what was handed to the service, changes
/// nothing; nor does a call for a server that has been killed. Method: such calls, and a look at storage after each; then all servers crash
/// and go on. Error: the log is cut at whatever index is given, or an older snapshot takes the place of a newer one.
async fn snapshot_calls_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 3, true, |_| Pace { interval: 1000, ..Pace::OFFICIAL }).begun();
    for _ in 0..4 {
        let mut last = 0;
        for _ in 0..9 {
            last = cfg.one(cfg.big(), 3, true).await;
        }
        for i in 0..3 {
            let content = |index| cfg.snapshot_of(i, index);
            let raft = cfg.alive(i);
            raft.snapshot(last - 3, content(last - 3));
            for (index, what) in [(last - 6, "an older one"), (last - 3, "the same again")] {
                raft.snapshot(index, content(index));
                is_stored(&cfg, i, &content(last - 3), what).await;
            }
            raft.snapshot(last + 50, Bytes::from_static(b"of the future"));
            is_stored(&cfg, i, &content(last - 3), "one beyond what was applied").await;
            cfg.crash(i);
            raft.snapshot(last - 1, content(last - 1));
            is_stored(&cfg, i, &content(last - 3), "one for a killed server").await;
            cfg.restart(i);
        }
        let next = cfg.one(cfg.big(), 3, true).await;
        sim.check(next > last, format!("index decreased from {last} to {next}"));
    }
    cfg.end("");
}

/// What the last valid call has brought must be there soon, and be all.
async fn is_stored(cfg: &Config, i: usize, expected: &Bytes, after: &str) {
    // It need not have happened when the call returns, and a disk may be busy.
    for _ in 0..10 {
        cfg.sleep_ms(20).await;
        if cfg.stored_snapshot(i) == *expected {
            break;
        }
    }
    let stored = cfg.stored_snapshot(i);
    let (bytes, wanted) = (stored.len(), expected.len());
    let message = format!(
        "snapshot(): after {after}, server {i} has stored {bytes} bytes instead of those {wanted} of the last valid call"
    );
    cfg.sim().check(stored == *expected, message);
}

/// Goal: a snapshot that is lost is sent again, by the same leader (§5.1: servers retry). Method: a server comes back and needs a snapshot; what the leader sends it
/// leads nowhere for 300 ms. Then all gets through. The server is started again and again, so that it never campaigns, and the leader stays the same.
/// Error: a note that a snapshot is under way, which only an answer takes away; the next leader begins with a clean slate, so elections hide it.
async fn lost_snapshot_2d(sim: Sim) {
    let cfg = Config::paced(&sim, 3, true, |_| Pace { interval: 2, ..Pace::OFFICIAL }).begun().quick();
    cfg.one(ballast(MIDDLE), 3, true).await;
    let mut played = 0;
    for _ in 0..4 {
        cfg.one(cfg.big(), 3, true).await;
        let (leader, term) = cfg.require_leader(&[0, 1, 2]).await;
        let behind = (leader + 1) % 3;
        cfg.crash(behind);
        for _ in 0..4 {
            cfg.one(cfg.big(), 2, true).await;
        }
        cfg.start_server(behind);
        let (end, before) = (cfg.end_of(leader, behind), cfg.stored_snapshot(behind));
        cfg.net().keep_requests_from(&end, MIDDLE);
        for tenth in 0..50 {
            if tenth == 3 {
                cfg.net().keep_no_requests(&end);
            }
            cfg.start_server(behind);
            cfg.link(leader, behind, true);
            // A real server asks before it takes part.
            cfg.link(behind, leader, true);
            cfg.sleep_ms(100).await;
            if cfg.alive(leader).get_state() != (term, true) || cfg.stored_snapshot(behind) != before {
                break;
            }
        }
        if cfg.alive(leader).get_state() == (term, true) {
            played += 1;
            let message = format!(
                "server {leader}, leader of term {term}, has not sent its snapshot to server {behind} again within 5 s; the first one was lost"
            );
            sim.check(cfg.stored_snapshot(behind) != before, message);
        }
        cfg.connect(behind);
    }
    cfg.one(cfg.big(), 3, true).await;
    cfg.must_have_played(played);
    cfg.end("");
}
