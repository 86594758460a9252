//! An extra test with random faults, as in Labs 2 and 3. Any message may be delayed or duplicated,
//! including shard transfers, and servers crash between two saves.

use std::time::Duration;

use labrpc::Faults;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::{Instant, sleep};

use crate::harness::{Config, RandomOpClients, SERVERS_PER_GROUP, Settings};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestRoughStrict4B" random_faults_4b "Test: late and duplicated messages, crashes between saves";
};

const NETWORK_FAULTS: Faults =
    Faults { lost: 4, doubled: 20, late: 10, late_up_to: Duration::from_millis(700) };

/// Goal: each shard is in one place and each request is executed once, however often and however
/// late messages arrive.
/// Method: ten clients use ten keys under random faults, while groups join and leave and single
/// servers crash between two saves. Then the faults end. The history must be linearizable, and the
/// shards must settle.
/// Error: a late or duplicated shard transfer overwrites newer writes, or a transfer is
/// acknowledged before it is saved.
async fn random_faults_4b(sim: Sim) {
    let settings = Settings::new(Reliable).with_maxraftstate(500).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    cfg.join(&[0]).await;
    cfg.net().faults(Some(NETWORK_FAULTS));
    let clients = RandomOpClients::start(&cfg);
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(15) {
        inject_random_server_fault(&cfg);
        cfg.make_random_config_change().await;
        sleep(Duration::from_millis(cfg.random_number_for_faults(400))).await;
        end_all_faults(&cfg);
        // Leave time for an election and for some operations.
        sleep(Duration::from_millis(300 + cfg.random_number_for_faults(900))).await;
    }
    cfg.net().faults(None);
    cfg.all_group_indices().into_iter().for_each(|group| {
        (0..SERVERS_PER_GROUP).for_each(|i| cfg.group(group).cluster.cancel_planned_crash(i));
    });
    end_all_faults(&cfg);
    clients.join().await;
    cfg.check_that_transfers_finish().await;
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.end();
}

/// Picks a random server, and either crashes it at once, crashes it after a few saves, disconnects
/// it, or leaves it alone.
fn inject_random_server_fault(cfg: &Config) {
    let group = cfg.random_number_for_faults(cfg.all_group_indices().len() as u64 - 1) as usize;
    let victim = cfg.random_number_for_faults(SERVERS_PER_GROUP as u64 - 1) as usize;
    match cfg.random_number_for_faults(3) {
        0 => cfg.shutdown_server(group, victim),
        1 => {
            cfg.group(group).cluster.crash_after_saves(victim, 1 + cfg.random_number_for_faults(2));
        }
        2 => cfg.set_server_isolated(group, victim, true),
        _ => {}
    }
}

fn end_all_faults(cfg: &Config) {
    for group in cfg.all_group_indices() {
        for i in 0..SERVERS_PER_GROUP {
            if cfg.group(group).cluster.is_alive(i) {
                cfg.set_server_isolated(group, i, false);
            } else {
                cfg.start_server(group, i);
            }
        }
    }
}
