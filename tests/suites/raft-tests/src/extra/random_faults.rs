//! Extra tests with random faults: late, duplicated and reordered messages, crashes between two
//! saves, links that are cut in one direction, and slow services. The invariants of Figure 3 must
//! always hold, and the group must work again once the faults end.
//!
//! `raft/tests/reference/core_simulation` checks the same properties a thousand times faster, but
//! only for the reference solution. These tests check any solution, over the network.

use std::{panic::Location, time::Duration};

use labrpc::Faults;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::{task::JoinSet, time::Instant};

use crate::harness::{Config, ServiceTiming, ServiceTimingByServer, Settings, Value, try_one};

pub(super) const CASES: &[Case] = cases! {
    "2B" Extra "TestRoughNetwork2B" faulty_network_2b "Test (2B): late and duplicated messages";
    "2C" Extra "TestRoughCrashes2C" random_faults_with_crashes_2c "Test (2C): crashes between two saves";
    "2C" Extra "TestRoughFigure82C" random_faults_with_leader_crashes_2c "Test (2C): leaders crash soon after accepting a command";
    "2D" Extra "TestRoughSnapshots2D" random_faults_with_snapshots_2d "Test (2D): snapshots under random faults";
    "2D" Extra "TestRoughFigure82D" random_faults_with_leader_crashes_2d "Test (2D): leaders crash while snapshots cover entire logs";
    "2D" Extra "TestRoughLag2D" random_faults_with_lagging_servers_2d "Test (2D): followers that lag behind snapshots";
    "2C" Alias "TestLateRequests2C" faulty_network_2b "Test (2C): late and duplicated messages";
};

/// The kinds and rates of faults. Probabilities are in percent.
struct FaultMix {
    servers: usize,
    pace: Option<ServiceTimingByServer>,
    network: Faults,
    /// The longest pause between two faults.
    pause_ms: u64,
    /// The probability that a fault is a crash, either at once or between two of the next saves.
    crash: u64,
    /// The probability that a fault disconnects a server.
    cut: u64,
    /// The probability that a fault cuts one direction of one link.
    one_way: u64,
    /// The probability that a leader crashes soon after it accepts a command.
    usurped: u64,
    /// The longest pause between two commands.
    idle_ms: u64,
    faults_for: Duration,
}

/// A network that loses, duplicates and delays many messages.
const HEAVY_NETWORK_FAULTS: Faults =
    Faults { lost: 8, doubled: 15, late: 15, late_up_to: Duration::from_millis(1200) };

/// A mix with every kind of network fault, but no crashes.
const NETWORK_FAULTS_ONLY: FaultMix = FaultMix {
    servers: 5,
    pace: None,
    network: HEAVY_NETWORK_FAULTS,
    pause_ms: 300,
    crash: 0,
    cut: 30,
    one_way: 30,
    usurped: 0,
    idle_ms: 40,
    faults_for: Duration::from_secs(12),
};

/// Goal: late and duplicated messages do no harm (§5.5).
/// Method: requests and replies are lost, duplicated, and delayed by up to 1.2 seconds. Servers are
/// disconnected, and links are cut in one direction.
/// Error: a stale request or reply changes the server's state.
async fn faulty_network_2b(sim: Sim) {
    run_with_faults(sim, NETWORK_FAULTS_ONLY).await;
}

/// Goal: a server saves its state before it replies.
/// Method: messages are lost, duplicated and delayed. Servers crash between any two of their saves,
/// and restart soon.
/// Error: a server replies before it has saved a change, or never saves the change.
async fn random_faults_with_crashes_2c(sim: Sim) {
    let mix = FaultMix { crash: 50, pause_ms: 150, ..NETWORK_FAULTS_ONLY };
    run_with_faults(sim, mix).await;
}

/// Goal: entries that outlive their leader are handled safely, as in Figure 8 (§5.4.2) and in
/// similar cases.
/// Method: most leaders crash within 40 ms of accepting a command.
/// Error: an entry of an older term is committed by counting replicas, or a later leader lacks a
/// committed entry.
async fn random_faults_with_leader_crashes_2c(sim: Sim) {
    run_with_faults(sim, FIGURE_8_LEADER_CRASHES).await;
}

/// A mix in which leaders often crash soon after they accept a command, as in the paper's Figure 8.
const FIGURE_8_LEADER_CRASHES: FaultMix = FaultMix {
    network: Faults { lost: 25, doubled: 5, late: 5, late_up_to: Duration::from_millis(600) },
    pause_ms: 200,
    crash: 30,
    cut: 10,
    one_way: 20,
    usurped: 60,
    idle_ms: 250,
    ..NETWORK_FAULTS_ONLY
};

/// Goal: snapshots change nothing that a service or a client can observe (§7).
/// Method: under random faults, services of different speeds take snapshots often, late, twice, and
/// in quick succession.
/// Error: an older snapshot rolls state back, the snapshot and the log do not line up in storage or
/// in memory, or an entry is applied twice or never.
async fn random_faults_with_snapshots_2d(sim: Sim) {
    let pace: ServiceTimingByServer = |i| ServiceTiming {
        interval: 3 + 2 * i as u64,
        before_message: 6,
        before_snapshot: 10 * i as u64,
        twice: 20,
    };
    let mix = FaultMix {
        servers: 3,
        pace: Some(pace),
        crash: 50,
        pause_ms: 150,
        idle_ms: 25,
        ..NETWORK_FAULTS_ONLY
    };
    run_with_faults(sim, mix).await;
}

/// Goal: elections and Log Matching also work at the start of the log, where `last_included_index`
/// and `last_included_term` take the place of the last discarded entry.
/// Method: leaders crash as in Figure 8, and services take a snapshot as often as after every
/// entry, so that logs are often empty.
/// Error: the last term of an empty log is taken to be 0.
async fn random_faults_with_leader_crashes_2d(sim: Sim) {
    let pace: ServiceTimingByServer = |i| ServiceTiming {
        interval: 1 + i as u64 % 3,
        before_message: 0,
        before_snapshot: 4,
        twice: 0,
    };
    let mix = FaultMix { pace: Some(pace), ..FIGURE_8_LEADER_CRASHES };
    run_with_faults(sim, mix).await;
}

/// Goal: a server that lags far behind catches up, whatever happens to the snapshots that are sent
/// to it.
/// Method: servers are often cut off and seldom crash, commands arrive quickly, and services are
/// slow.
/// Error: the leader's record of a follower's progress is wrong after a snapshot was lost, delayed
/// or sent twice.
async fn random_faults_with_lagging_servers_2d(sim: Sim) {
    let pace: ServiceTimingByServer = |i| ServiceTiming {
        interval: 4 + i as u64,
        before_message: 5,
        before_snapshot: 25,
        twice: 10,
    };
    let mix = FaultMix {
        servers: 3,
        pace: Some(pace),
        crash: 10,
        cut: 60,
        pause_ms: 500,
        idle_ms: 30,
        ..NETWORK_FAULTS_ONLY
    };
    run_with_faults(sim, mix).await;
}

/// Runs a period with faults, in which only safety is checked, and then a fault-free period, in
/// which all servers must agree.
async fn run_with_faults(sim: Sim, mix: FaultMix) {
    let settings = Settings::new(mix.servers, Reliable);
    let settings = mix.pace.map_or(settings, |pace| settings.with_service_timing(pace));
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    cfg.net().long_delays(false);
    cfg.net().faults(Some(mix.network));
    let clients = tokio::spawn(keep_submitting_to_leaders(cfg.clone(), mix.idle_ms, mix.usurped));
    let start = Instant::now();
    while start.elapsed() < mix.faults_for {
        inject_fault(&cfg, &mix).await;
        cfg.sleep_ms(cfg.random(mix.pause_ms)).await;
    }
    clients.abort();
    // Wait for the task to end, so that none of its scheduled crashes happens later.
    drop(clients.await);
    cfg.heal();
    // Delayed messages may still arrive, and must do no harm.
    agree_in_time(&cfg).await;
    cfg.sleep_ms(mix.network.late_up_to.as_millis() as u64).await;
    let last = agree_in_time(&cfg).await;
    check_all_servers_agree(&cfg, last);
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Lets all servers agree on a command, and returns its index. A lack of agreement is only a missed
/// deadline, because a correct Raft may need longer to repair its logs.
async fn agree_in_time(cfg: &Config) -> u64 {
    let (command, servers, at) = (cfg.random_command(), cfg.server_count(), Location::caller());
    let _step = cfg.sim().begin_step_at(format!("one({command}, {servers} servers)"), at);
    let outcome = try_one(cfg, command, servers, true, at).await;
    outcome.unwrap_or_else(|message| cfg.sim().miss_deadline_at(message, at))
}

/// Submits a command to every server that believes it is the leader, at random intervals. Aborting
/// the task cancels the crashes that it has scheduled.
async fn keep_submitting_to_leaders(cfg: Config, idle_ms: u64, usurped: u64) {
    let mut crashes = JoinSet::new();
    loop {
        for i in 0..cfg.server_count() {
            if let Some((_, _, true)) = cfg.start_on(i, cfg.random_command())
                && cfg.chance_per_thousand(10 * usurped)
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

/// Injects one fault, and then repairs some of the existing faults.
async fn inject_fault(cfg: &Config, mix: &FaultMix) {
    let servers = cfg.server_count();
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
        cfg.set_one_way_link_enabled(any(), any(), false);
    }
    let repair_chance = 10 * cfg.random(100);
    for i in 0..servers {
        if !cfg.chance_per_thousand(repair_chance) {
            continue;
        }
        if cfg.raft(i).is_none() {
            cfg.start_server(i);
        }
        cfg.connect(i);
    }
}

/// Checks that all servers have delivered the same command at every index up to `last`.
pub(crate) fn check_all_servers_agree(cfg: &Config, last: u64) {
    let servers = cfg.server_count();
    for index in 1..=last {
        let (count, value) = cfg.n_committed(index);
        let found = value.as_ref().map(Value::to_string);
        let message = format!(
            "all servers have delivered a later index, but only {count} of {servers} servers have \
             delivered index {index} (command: {found:?})"
        );
        cfg.sim().check(count == servers, message);
    }
}
