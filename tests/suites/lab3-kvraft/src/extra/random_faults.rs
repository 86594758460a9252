//! Extra tests with random faults, as in Lab 2: clerks' requests come late and twice as well, servers crash between two saves, and snapshots are taken
//! all the time.

use std::{
    sync::{Arc, atomic::AtomicBool, atomic::Ordering},
    time::Duration,
};

use labrpc::Faults;
use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use super::faults::random_client;
use crate::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "3A" Extra "TestRoughStrict3A" random_faults_3a "Test: late and doubled requests, crashes between saves (3A)";
    "3B" Extra "TestRoughStrict3B" random_faults_3b "Test: the same with snapshots (3B)";
};

const NETWORK: Faults = Faults { lost: 5, doubled: 25, late: 7, late_up_to: Duration::from_millis(900) };
const FAULTS_FOR: Duration = Duration::from_secs(20);

/// Goal: every request is carried out once, however often and late it comes (§8). Method: five clients on five keys, under random faults; the history must
/// be linearizable. Error: a repetition is recognised by anything but client and serial number, or an old one is carried out.
async fn random_faults_3a(sim: Sim) {
    live(sim, None).await;
}

/// Goal: the same over snapshots: what is remembered of requests is in them, and both are of the same moment. Method: the same with a limit of 1000
/// bytes. Error: session table and map are not saved as one, or a restored server forgets or repeats.
async fn random_faults_3b(sim: Sim) {
    live(sim, Some(1000)).await;
}

async fn live(sim: Sim, raft_state_bytes_max: Option<usize>) {
    let cfg = Config::make(&sim, 3, false, raft_state_bytes_max).begun();
    cfg.net().faults(Some(NETWORK));
    let (log, stop) = (cfg.log().clone(), Arc::new(AtomicBool::new(false)));
    let clients: Vec<_> =
        (0..5).map(|me| tokio::spawn(random_client(cfg.clone(), log.clone(), me, stop.clone()))).collect();
    let start = Instant::now();
    while start.elapsed() < FAULTS_FOR {
        inject_fault(&cfg);
        sleep(Duration::from_millis(cfg.random_fault(300))).await;
        repair(&cfg);
        // Time to elect, and to do some work.
        sleep(Duration::from_millis(300 + cfg.random_fault(900))).await;
    }
    cfg.net().faults(None);
    cfg.crash_no_more();
    repair(&cfg);
    stop.store(true, Ordering::Release);
    for client in clients {
        client.await.expect("the client ends well");
    }
    // What was late has come by now.
    sleep(NETWORK.late_up_to).await;
    let mut reader = cfg.make_client(&cfg.all()).logged(&log, 5);
    for key in 0..5 {
        reader.get(&key.to_string()).await;
    }
    log.must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

fn inject_fault(cfg: &Config) {
    let victim = cfg.random_fault(cfg.servers() as u64 - 1) as usize;
    match cfg.random_fault(3) {
        0 => cfg.shutdown_server(victim),
        1 => cfg.crash_after_saves(victim, 1 + cfg.random_fault(2)),
        2 => {
            let others: Vec<usize> = cfg.all().into_iter().filter(|&i| i != victim).collect();
            cfg.partition(&others, &[victim]);
        }
        _ => {}
    }
}

fn repair(cfg: &Config) {
    cfg.all().into_iter().filter(|&i| !cfg.is_alive(i)).for_each(|i| cfg.start_server(i));
    cfg.connect_all();
}
