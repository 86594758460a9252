//! Bounded scenarios for `lab explore` that ask for more than safety: the leader of a fault-free group goes on leading, and what is committed arrives.
//!
//! The labs ask for neither in so many words, and tolerate an election too many. So each scenario asks only for what a solution has shown that it does: see the
//! conditions in each.

use std::time::Duration;

use raft::Term;
use simulator::{AllowedFaults, Case, Sim, cases};
use tokio::time::Instant;

use super::{
    applier::{Pace, Paces},
    bounded::SERVERS,
    config::Config,
};

pub(super) const CASES: &[Case] = cases! {
    "2A" World "TestWorldDeposed2A" deposed_2a "Test (2A): a bounded scenario, where a new leader hears of an old one";
    "2B" World "TestWorldBusy2B" busy_2b "Test (2B): a bounded scenario, where nothing is wrong";
    "2D" World "TestWorldLag2D" lag_2d "Test (2D): a bounded scenario, where answers speak of an old snapshot";
};

/// Longer than a heartbeat takes to come, ten times a second at most.
const HEARTBEAT_MS: u64 = 110;

/// Goal: an older leader is refused, and changes nothing (§5.1). Method: a leader is cut off, and the others elect another one, which then hears what the
/// first one has said long ago. All it has to do is to go on: it leads its term until there is a newer one.
async fn deposed_2a(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    let (old, _) = cfg.require_leader(&[0, 1, 2]).await;
    sim.allow_faults(AllowedFaults::Network);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    let late = cfg.end_faults();
    cfg.disconnect(old);
    let (leader, term) = cfg.require_leader(&[old + 1, old + 2]).await;
    cfg.connect(old);
    let until = Instant::now() + late;
    while Instant::now() < until && !has_ended(&cfg, leader, term) {
        cfg.sleep_ms(10).await;
    }
    cfg.must_elect().await;
    cfg.end("");
}

/// Whether there is a newer term. A leader that gives up its own without one has no reason: all that it has led are connected.
fn has_ended(cfg: &Config, leader: usize, term: Term) -> bool {
    let (now, leads) = cfg.alive(leader).get_state();
    let message = format!(
        "server {leader} no longer leads term {term}, and there is no newer one (§5.1): nothing has happened but that late messages of an earlier \
         term have arrived"
    );
    cfg.sim().check(now != term || leads, message);
    now != term
}

/// Goal: when nothing is wrong, all that is committed is applied, and every follower hears from its leader, whatever else that has to do (Figure 2, *Rules
/// for Servers*). Method: a follower comes back to many entries, and nobody starts anything. Then a follower's answers are late, first while nothing else
/// happens, and then while commands come: if the leader stays the first time, it must stay the second time.
async fn busy_2b(sim: Sim) {
    const MANY: usize = 200;
    let cfg = Config::make(&sim, SERVERS, true, false).begun();
    cfg.one(cfg.big(), SERVERS, true).await;
    let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    some_on(&cfg, leader, MANY);
    let last = cfg.one(cfg.big(), SERVERS - 1, true).await;
    cfg.connect(leader + 1);
    let has_all = || (cfg.n_committed(last).0 == SERVERS).then_some(());
    cfg.eventually(&format!("all servers have delivered up to index {last}"), has_all).await;

    cfg.one(cfg.big(), SERVERS, true).await;
    let (leader, term) = cfg.require_leader(&[0, 1, 2]).await;
    let late = (leader + 1) % SERVERS;
    if stays(&cfg, leader, late, 2 * LATE, false).await {
        let message = format!(
            "server {leader} led term {term}, and does not any more: while it gets commands, server {late}, whose answers are late, does not hear \
             from it (§5.2), though it does while there are none"
        );
        sim.check(stays(&cfg, leader, late, LATE, true).await, message);
    }
    cfg.one(cfg.big(), SERVERS, true).await;
    cfg.end("");
}

/// Longer than a follower waits for a leader, in any solution that elects one in five seconds.
const LATE: Duration = Duration::from_secs(2);

/// Whether this server goes on leading its term for so long, while the answers of one follower are held.
async fn stays(cfg: &Config, leader: usize, late: usize, time: Duration, is_busy: bool) -> bool {
    let end = cfg.end_of(leader, late);
    let (before, until) = (cfg.alive(leader).get_state(), Instant::now() + time);
    cfg.net().hold_replies(&end);
    while Instant::now() < until && cfg.alive(leader).get_state() == before {
        some_on(cfg, leader, usize::from(is_busy));
        cfg.sleep_ms(20).await;
    }
    cfg.net().release(&end);
    cfg.alive(leader).get_state() == before
}

fn some_on(cfg: &Config, server: usize, commands: usize) {
    for _ in 0..commands {
        cfg.start_on(server, cfg.big());
    }
}

/// Goal: a leader knows which server needs its snapshot, and an answer to InstallSnapshot speaks of the snapshot that was sent (§7). Method: a server comes back for which
/// the leader has no log any more; commands go on, and after the last one of them the leader takes another snapshot. So a server can lack any of them, or the
/// last one only. The snapshot after that is far away: nothing else can repair what the leader believes.
async fn lag_2d(sim: Sim) {
    const INTERVAL: usize = 12;
    let pace: Paces = |_| Pace { interval: INTERVAL as u64, ..Pace::OFFICIAL };
    let cfg = Config::paced(&sim, SERVERS, true, pace).begun();
    cfg.one(cfg.big(), SERVERS, true).await;
    let (leader, _) = cfg.require_leader(&[0, 1, 2]).await;
    cfg.disconnect(leader + 1);
    some_on(&cfg, leader, INTERVAL - 2);
    cfg.one(cfg.big(), SERVERS - 1, true).await;
    cfg.connect(leader + 1);
    sim.allow_faults(AllowedFaults::All);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    for commands in [INTERVAL - 2, 1] {
        (0..SERVERS).for_each(|i| some_on(&cfg, i, commands));
        cfg.sleep_ms(50).await;
    }
    cfg.sleep_ms(1000).await;
    cfg.must_agree().await;
}
