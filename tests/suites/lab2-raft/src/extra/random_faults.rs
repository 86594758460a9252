//! Extra tests with random faults: messages that are late, doubled and out of order, crashes between two saves, links that are cut in one
//! direction, services that take their time. What must hold is the invariants of Figure 3; and once the faults end, the group works again.
//!
//! The same properties are checked on the reference alone, a thousand times faster, in `raft/tests/core_simulation`; here any solution is run
//! through them, over the network.

use std::time::Duration;

use labrpc::Faults;
use simulator::{Case, Sim, cases};
use tokio::{task::JoinSet, time::Instant};

use crate::{
    applier::{Pace, Paces},
    config::Config,
    logs::Value,
};

pub(super) const CASES: &[Case] = cases! {
    "2B" Extra "TestRoughNetwork2B" faulty_network_2b "Test (2B): late and doubled messages";
    "2C" Extra "TestRoughCrashes2C" faulty_crashes_2c "Test (2C): crashes between two saves";
    "2C" Extra "TestRoughFigure82C" faulty_figure8_2c "Test (2C): leaders crash with new entries";
    "2D" Extra "TestRoughSnapshots2D" faulty_snapshots_2d "Test (2D): snapshots under random faults";
    "2D" Extra "TestRoughFigure82D" faulty_figure8_2d "Test (2D): leaders crash, and logs are all in snapshots";
    "2D" Extra "TestRoughLag2D" faulty_lag_2d "Test (2D): followers that lag behind snapshots";
};

/// Which faults there are, and how many. Chances are per cent.
struct Mix {
    servers: usize,
    pace: Option<Paces>,
    network: Faults,
    /// Between two faults, at most.
    pause_ms: u64,
    /// A fault is a crash, now or between two of the next saves.
    crash: u64,
    /// A fault cuts a server off.
    cut: u64,
    /// A fault cuts one direction of one link.
    one_way: u64,
    /// A leader crashes soon after it has taken a command.
    usurped: u64,
    /// Between two commands, at most.
    idle_ms: u64,
    faults_for: Duration,
}

const STORM: Faults = Faults { lost: 8, doubled: 15, late: 15, late_up_to: Duration::from_millis(1200) };

/// A little of everything; no crashes.
const NETWORK: Mix = Mix {
    servers: 5,
    pace: None,
    network: STORM,
    pause_ms: 300,
    crash: 0,
    cut: 30,
    one_way: 30,
    usurped: 0,
    idle_ms: 40,
    faults_for: Duration::from_secs(12),
};

/// Goal: no message is taken for more than it is, however late or often it comes (§5.5). Method: requests and replies are lost, doubled, and up to
/// 1.2 seconds late; servers and single directions are cut off. Error: a late request or reply changes anything.
async fn faulty_network_2b(sim: Sim) {
    run(sim, NETWORK).await;
}

/// Goal: what was answered was saved. Method: messages are lost, doubled and late; servers crash between any two of their saves, and come back soon. Error: something is
/// answered before it is saved, or not saved at all.
async fn faulty_crashes_2c(sim: Sim) {
    let mix = Mix { crash: 50, pause_ms: 150, ..NETWORK };
    run(sim, mix).await;
}

/// Goal: Figure 8 (§5.4.2), and other ways for an entry to outlive its leader. Method: most leaders crash within 40 ms of a command. Error: an
/// entry of an older term is committed by counting, or a later leader lacks it.
async fn faulty_figure8_2c(sim: Sim) {
    run(sim, FIGURE_8).await;
}

const FIGURE_8: Mix = Mix {
    network: Faults { lost: 25, doubled: 5, late: 5, late_up_to: Duration::from_millis(600) },
    pause_ms: 200,
    crash: 30,
    cut: 10,
    one_way: 20,
    usurped: 60,
    idle_ms: 250,
    ..NETWORK
};

/// Goal: snapshots change nothing that a service or a client can see (§7). Method: random faults, and services of different pace, which take
/// snapshots often, late, twice, and one behind the other. Error: an older snapshot sets something back, snapshot and log do not meet, in storage or
/// in memory, or something is applied twice or never.
async fn faulty_snapshots_2d(sim: Sim) {
    let pace: Paces =
        |i| Pace { interval: 3 + 2 * i as u64, before_message: 6, before_snapshot: 10 * i as u64, twice: 20 };
    let mix = Mix { servers: 3, pace: Some(pace), crash: 50, pause_ms: 150, idle_ms: 25, ..NETWORK };
    run(sim, mix).await;
}

/// Goal: elections and Log Matching hold at the edge of the log too: `last_included_index` and `last_included_term` stand for an entry. Method: Figure 8's
/// crashes, and services that take a snapshot after every entry, so that logs are often empty. Error: an empty log counts as term 0.
async fn faulty_figure8_2d(sim: Sim) {
    let pace: Paces =
        |i| Pace { interval: 1 + i as u64 % 3, before_message: 0, before_snapshot: 4, twice: 0 };
    let mix = Mix { pace: Some(pace), ..FIGURE_8 };
    run(sim, mix).await;
}

/// Goal: a server that lags far behind gets there, whatever happens to the snapshots that are sent. Method: servers are often cut off, seldom crash, entries come
/// fast, and services are slow. Error: what the leader believes of a follower is wrong after a snapshot that was lost, late or sent twice.
async fn faulty_lag_2d(sim: Sim) {
    let pace: Paces = |i| Pace { interval: 4 + i as u64, before_message: 5, before_snapshot: 25, twice: 10 };
    let mix = Mix { servers: 3, pace: Some(pace), crash: 10, cut: 60, pause_ms: 500, idle_ms: 30, ..NETWORK };
    run(sim, mix).await;
}

/// A time of faults in which only safety counts, then a fault-free one in which all must agree.
async fn run(sim: Sim, mix: Mix) {
    let cfg = match mix.pace {
        Some(pace) => Config::paced(&sim, mix.servers, true, pace),
        None => Config::make(&sim, mix.servers, true, false),
    }
    .begun();
    let watch = cfg.watch_election_safety();
    cfg.net().long_delays(false);
    cfg.net().faults(Some(mix.network));
    let clients = tokio::spawn(submit(cfg.clone(), mix.idle_ms, mix.usurped));
    let start = Instant::now();
    while start.elapsed() < mix.faults_for {
        inject_fault(&cfg, &mix).await;
        cfg.sleep_ms(cfg.random(mix.pause_ms)).await;
    }
    clients.abort();
    // So that none of its crashes comes later.
    drop(clients.await);
    cfg.heal();
    // What was late may still arrive: it must do no harm now.
    cfg.one(cfg.big(), mix.servers, true).await;
    cfg.sleep_ms(mix.network.late_up_to.as_millis() as u64).await;
    let last = cfg.one(cfg.big(), mix.servers, true).await;
    all_agree(&cfg, last);
    cfg.end("");
    watch.await.expect("the watch ends with the test");
}

/// Every server that believes it leads gets a command, now and then.
/// Aborted, it takes back the crashes to come.
async fn submit(cfg: Config, idle_ms: u64, usurped: u64) {
    let mut crashes = JoinSet::new();
    loop {
        for i in 0..cfg.servers() {
            if let Some((_, _, true)) = cfg.start_on(i, cfg.big())
                && cfg.chance(10 * usurped)
            {
                crashes.spawn(crash_soon(cfg.clone(), i));
            }
        }
        cfg.sleep_ms(cfg.random(idle_ms)).await;
    }
}

async fn crash_soon(cfg: Config, i: usize) {
    cfg.sleep_ms(cfg.random(40)).await;
    if cfg.raft(i).is_some() {
        cfg.crash(i);
    }
}

/// One fault happens, and then some of what had failed is repaired.
async fn inject_fault(cfg: &Config, mix: &Mix) {
    let servers = cfg.servers();
    let any = || cfg.random(servers as u64 - 1) as usize;
    let what = cfg.random(99);
    if what < mix.crash {
        match cfg.random(3) {
            0 => cfg.crash(any()),
            saves => cfg.crash_after_saves(any(), saves),
        }
    } else if what < mix.crash + mix.cut {
        cfg.disconnect(any());
    } else if what < mix.crash + mix.cut + mix.one_way {
        cfg.link(any(), any(), false);
    }
    let repair_chance = 10 * cfg.random(100);
    for i in 0..servers {
        if !cfg.chance(repair_chance) {
            continue;
        }
        if cfg.raft(i).is_none() {
            cfg.start_server(i);
        }
        cfg.connect(i);
    }
}

/// Every server has delivered the same at every index up to `last`.
pub(crate) fn all_agree(cfg: &Config, last: u64) {
    let servers = cfg.servers();
    for index in 1..=last {
        let (count, value) = cfg.n_committed(index);
        let found = value.as_ref().map(Value::to_string);
        let message = format!(
            "{count} of {servers} servers have delivered index {index} ({found:?}), and all have gone on"
        );
        cfg.sim().check(count == servers, message);
    }
}
