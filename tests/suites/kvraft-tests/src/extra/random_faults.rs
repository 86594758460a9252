//! Extra tests that are each defined by a [`FaultMix`]. Clients work on five keys while faults
//! happen, and the history must be linearizable.

use std::{
    sync::{Arc, atomic::AtomicBool, atomic::Ordering},
    time::Duration,
};

use labrpc::Faults;
use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use crate::harness::{Config, Settings, text_to_append};

pub(super) const CASES: &[Case] = cases! {
    // The columns are the lab part, the kind of test, its name, its function and its title.
    "3A" Extra "TestSingleCrashesStrict3A" one_server_crashes_at_a_time_3a "Test: one server crashes at a time (3A)";
    "3A" Extra "TestRoughStrict3A" random_faults_3a "Test: late and duplicated requests, crashes between saves (3A)";
    "3B" Extra "TestRoughStrict3B" random_faults_3b "Test: late and duplicated requests, crashes between saves, snapshots (3B)";
};

/// Goal: no operation is lost or repeated when single servers crash, including the leader. The
/// official tests always crash all servers at once.
/// Method: clients use random keys while one server at a time crashes and restarts. Every second
/// crash hits the leader.
async fn one_server_crashes_at_a_time_3a(sim: Sim) {
    run_with_faults(
        sim,
        FaultMix { servers: 5, network: None, rounds: ServerFaultPlan::Crashes(20), ..ALL_FAULTS },
    )
    .await;
}

/// Goal: every request is executed once, however often and however late it arrives (§8).
/// Method: five clients use five keys under random faults, and the history must be linearizable.
/// Error: duplicates are not identified by client and serial number, or an old request is executed.
async fn random_faults_3a(sim: Sim) {
    run_with_faults(sim, ALL_FAULTS).await;
}

/// Goal: every request is executed once with snapshots too, which contain the session table and the
/// data as of the same moment.
/// Method: five clients use five keys under random faults, with the Raft state limited to 1000
/// bytes.
/// Error: the session table and the data are not saved together, or a restored server loses or
/// repeats an operation.
async fn random_faults_3b(sim: Sim) {
    run_with_faults(sim, FaultMix { raft_state_bytes_max: Some(1000), ..ALL_FAULTS }).await;
}

/// The settings of a test with every kind of fault and without snapshots.
const ALL_FAULTS: FaultMix = FaultMix {
    servers: 3,
    clients: 5,
    raft_state_bytes_max: None,
    network: Some(Faults { lost: 5, doubled: 25, late: 7, late_up_to: Duration::from_millis(900) }),
    rounds: ServerFaultPlan::OneOf(&[
        Fault::Crash,
        Fault::CrashBetweenSaves,
        Fault::CutOff,
        Fault::Nothing,
    ]),
};

/// The servers, clients and faults of one test.
struct FaultMix {
    servers: usize,
    clients: usize,
    /// The labs' `maxraftstate`. `None` disables snapshots.
    raft_state_bytes_max: Option<usize>,
    /// The percentages of lost, duplicated and delayed messages. `None` selects the unreliable
    /// network of the official tests.
    network: Option<Faults>,
    rounds: ServerFaultPlan,
}

/// The server faults. In each round, one server fails and is then repaired.
enum ServerFaultPlan {
    /// The given number of crashes. Every second crash hits the leader.
    Crashes(usize),
    /// Faults chosen at random from this list, each at a random server, for twenty seconds.
    OneOf(&'static [Fault]),
}

enum Fault {
    Crash,
    CrashBetweenSaves,
    /// Disconnects the server from the other servers, but not from clerks.
    CutOff,
    Nothing,
}

const KEY_COUNT: u64 = 5;
/// How long the test keeps injecting faults.
const FAULT_PHASE_DURATION: Duration = Duration::from_secs(20);

async fn run_with_faults(sim: Sim, mix: FaultMix) {
    let reliability = if mix.network.is_none() { Unreliable } else { Reliable };
    let settings = Settings::new(mix.servers, reliability)
        .with_maxraftstate(mix.raft_state_bytes_max)
        .with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    cfg.net().faults(mix.network);
    let stop = Arc::new(AtomicBool::new(false));
    let clients: Vec<_> = (0..mix.clients)
        .map(|me| tokio::spawn(run_client_until_stopped(cfg.clone(), me, stop.clone())))
        .collect();
    match mix.rounds {
        ServerFaultPlan::Crashes(rounds) => crash_and_restart_servers(&cfg, rounds).await,
        ServerFaultPlan::OneOf(faults) => inject_faults_from(&cfg, faults).await,
    }
    cfg.net().faults(None);
    stop.store(true, Ordering::Release);
    for client in clients {
        client.await.expect("the client does not panic");
    }
    if let Some(network) = mix.network {
        // Wait until all delayed messages have arrived.
        sleep(network.late_up_to).await;
        let mut reader = cfg
            .make_client(&cfg.all_server_ids())
            .with_operation_log(cfg.operation_log(), mix.clients);
        for key in 0..KEY_COUNT {
            reader.get(&key.to_string()).await;
        }
    }
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

/// Runs one client, which makes Puts, Appends and Gets until `stop` is set.
async fn run_client_until_stopped(cfg: Config, me: usize, stop: Arc<AtomicBool>) {
    cfg.sim().yield_randomly().await;
    let mut clerk =
        cfg.make_client(&cfg.all_server_ids()).with_operation_log(cfg.operation_log(), me);
    let mut made = 0;
    while !stop.load(Ordering::Acquire) {
        let key = cfg.random(KEY_COUNT - 1).to_string();
        match cfg.random(9) {
            0 => clerk.put(&key, &text_to_append(me, made)).await,
            1..=5 => clerk.append(&key, &text_to_append(me, made)).await,
            _ => drop(clerk.get(&key).await),
        }
        made += 1;
        cfg.sim().wait_for_servers_work().await;
    }
}

async fn crash_and_restart_servers(cfg: &Config, rounds: usize) {
    for round in 0..rounds {
        sleep(Duration::from_millis(300 + cfg.random_number_for_faults(400))).await;
        let victim = if round % 2 == 0 {
            cfg.leader().unwrap_or(0)
        } else {
            random_index(cfg, cfg.server_count())
        };
        cfg.shutdown_server(victim);
        sleep(Duration::from_millis(cfg.random_number_for_faults(400))).await;
        cfg.start_server(victim);
        cfg.connect_all();
    }
}

async fn inject_faults_from(cfg: &Config, faults: &[Fault]) {
    let start = Instant::now();
    while start.elapsed() < FAULT_PHASE_DURATION {
        let victim = random_index(cfg, cfg.server_count());
        match faults[random_index(cfg, faults.len())] {
            Fault::Crash => cfg.shutdown_server(victim),
            Fault::CrashBetweenSaves => {
                cfg.crash_after_saves(victim, 1 + cfg.random_number_for_faults(2));
            }
            Fault::CutOff => {
                let others: Vec<usize> =
                    cfg.all_server_ids().into_iter().filter(|&i| i != victim).collect();
                cfg.partition(&others, &[victim]);
            }
            Fault::Nothing => {}
        }
        sleep(Duration::from_millis(cfg.random_number_for_faults(300))).await;
        restart_and_reconnect_servers(cfg);
        // Leave time for an election and for some operations.
        sleep(Duration::from_millis(300 + cfg.random_number_for_faults(900))).await;
    }
    cfg.cancel_planned_crashes();
    restart_and_reconnect_servers(cfg);
}

fn random_index(cfg: &Config, count: usize) -> usize {
    cfg.random_number_for_faults(count as u64 - 1) as usize
}

/// Restarts all crashed servers and reconnects all servers.
fn restart_and_reconnect_servers(cfg: &Config) {
    cfg.all_server_ids()
        .into_iter()
        .filter(|&i| !cfg.is_alive(i))
        .for_each(|i| cfg.start_server(i));
    cfg.connect_all();
}
