//! Extra tests with late, duplicated and reordered messages while shards move back and forth.

use std::time::Duration;

use labrpc::Faults;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::{Instant, sleep};

use crate::{
    harness::{Config, RandomOpClients, SERVERS_PER_GROUP, ScriptedController, Settings},
    ms,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra white_box "TestToAndFroStrict4B" shards_move_back_and_forth "Test: late and duplicated messages while shards move back and forth, linearizable";
    "4B" Extra white_box "TestRoughElectionsStrict4B" leader_changes_during_transfers "Test: leaders change in the middle of shard transfers, linearizable";
};

/// Many messages are duplicated, and many are so late that they are obsolete when they arrive.
const HEAVY_NETWORK_FAULTS: Faults =
    Faults { lost: 5, doubled: 40, late: 25, late_up_to: Duration::from_millis(800) };
/// How long shard transfers may take without faults. This allows for some elections, and for one
/// poll per configuration on each side.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(6);
/// How long the faults last.
const FAULT_DURATION: Duration = Duration::from_secs(10);

/// How often the shards move, and which faults happen meanwhile.
struct FaultSettings {
    network: Faults,
    /// The longest pause before the next configuration.
    pause_ms: u64,
    /// The percentage of configurations that come with a server fault.
    fault: u64,
}

/// Goal: a message about one transfer of a shard is not mistaken for one about another, and a
/// duplicate request is detected wherever its shard has moved.
/// Method: shards move back and forth between two groups, and through a third, while most messages
/// are duplicated or late.
/// Error: messages are identified by the shard alone, or the session tables of different shards
/// overwrite each other when they meet in one group.
async fn shards_move_back_and_forth(sim: Sim) {
    run_with_faults(sim, FaultSettings { network: HEAVY_NETWORK_FAULTS, pause_ms: 500, fault: 30 })
        .await;
}

/// Goal: a new leader continues where its predecessor stopped, and the predecessor's messages in
/// flight do no harm.
/// Method: the leaders of the sending and receiving groups are repeatedly cut off or crashed.
/// Configurations change so fast that a shard returns before its last transfer has finished.
/// Error: only the leader knows about shard transfers, or shard data that arrives late is
/// installed.
async fn leader_changes_during_transfers(sim: Sim) {
    let network = Faults { lost: 2, doubled: 10, late: 30, late_up_to: Duration::from_millis(400) };
    run_with_faults(sim, FaultSettings { network, pause_ms: 120, fault: 25 }).await;
}

async fn run_with_faults(sim: Sim, mix: FaultSettings) {
    let settings = Settings::new(Reliable).with_maxraftstate(500);
    let (cfg, script) = ScriptedController::start_with(&sim, settings);
    let mut client = cfg.make_client();
    script.add_configuration(&cfg, "0000011111");
    client.put("0", "").await;
    let clients = RandomOpClients::start(&cfg);
    cfg.net().faults(Some(mix.network));
    let start = Instant::now();
    while start.elapsed() < FAULT_DURATION {
        script.add_configuration(
            &cfg,
            CONFIGURATIONS[cfg.random_number_for_faults(CONFIGURATIONS.len() as u64 - 1) as usize],
        );
        sleep(ms(cfg.random_number_for_faults(mix.pause_ms))).await;
        if cfg.random_number_for_faults(99) < mix.fault {
            disconnect_or_crash_a_leader(&cfg).await;
        }
    }
    cfg.net().faults(None);
    script.add_configuration(&cfg, "0011122200");
    cfg.wait_for_shard_transfers(&[0, 1, 2], SHARD_TRANSFER_TIME_MAX).await;
    clients.join().await;
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.end();
}

/// The configurations to choose from. Most move shards between the same two groups.
const CONFIGURATIONS: [&str; 6] =
    ["1111100000", "0000011111", "1100110011", "0011001100", "2200110022", "0011220011"];

/// Disconnects or crashes the leader of a random group for a while.
async fn disconnect_or_crash_a_leader(cfg: &Config) {
    let group = cfg.random_number_for_faults(2) as usize;
    let any = cfg.random_number_for_faults(SERVERS_PER_GROUP as u64 - 1) as usize;
    let victim = cfg.leader(group).unwrap_or(any);
    if cfg.random_number_for_faults(1) == 0 {
        cfg.set_server_isolated(group, victim, true);
        sleep(ms(cfg.random_number_for_faults(800))).await;
        cfg.set_server_isolated(group, victim, false);
    } else {
        cfg.shutdown_server(group, victim);
        sleep(ms(cfg.random_number_for_faults(200))).await;
        cfg.start_server(group, victim);
    }
}
