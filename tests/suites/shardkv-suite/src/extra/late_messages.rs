//! Extra tests with late, duplicated and reordered messages while shards move back and forth.

use std::time::Duration;

use labrpc::Faults;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{Instant, sleep};

use crate::{
    client::ExpectedValues,
    config::Config,
    group::{Delayed, SERVERS_PER_GROUP},
    ms,
    random_ops::RandomOpClients,
    script::ScriptedController,
};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestToAndFroStrict4B" shards_move_back_and_forth "Test: late and duplicated messages while shards move back and forth, linearizable";
    "4B" Extra "TestRoughElectionsStrict4B" leader_changes_during_transfers "Test: leaders change in the middle of shard transfers, linearizable";
    "4B" Extra "TestStaleLeaderStrict4B" stale_leader "Test: a disconnected leader returns no stale value (4B)";
    "4B" Extra "TestLateTransferStrict4B" late_transfer "Test: requests of an earlier shard transfer arrive late";
    "4B" Extra "TestRepeatedTransferStrict4B" transfer_is_repeated_after_restart "Test: a group restarts from a snapshot in which a shard has not arrived";
};

/// Many messages are duplicated, and many are so late that they are obsolete when they arrive.
const HEAVY_NETWORK_FAULTS: Faults =
    Faults { lost: 5, doubled: 40, late: 25, late_up_to: Duration::from_millis(800) };
/// How long shard transfers may take without faults. This allows for some elections, and for one
/// poll per configuration on each side.
const SHARD_TRANSFER_TIME_MAX: Duration = Duration::from_secs(6);
/// How long the faults last.
const FAULT_DURATION: Duration = Duration::from_secs(10);

/// Goal: a leader that is cut off from its group does not answer a Get from its local state.
/// Method: ten times, the leader that a client has just used is cut off from its group, but not
/// from clients. Another client writes, and the first one reads.
/// Error: a Get does not go through the log.
async fn stale_leader(sim: Sim) {
    let cfg =
        Config::make_without_real_clock_latency(&sim, false, Some(1000)).begin_with_test_title();
    let (mut reader, mut writer) = (cfg.make_client(), cfg.make_client());
    cfg.join(&[0]).await;
    writer.put("0", "").await;
    for round in 0..10 {
        reader.get("0").await;
        let leader = cfg.leader(0).unwrap_or(0);
        cfg.set_server_isolated(0, leader, true);
        let new = format!("of round {round}");
        // A clerk may wait for the old leader until the partition heals, so the writer avoids it.
        let old = cfg.group(0).cluster.name(leader);
        cfg.shared.ends.delay(Delayed::Requests, vec![writer.name().to_owned()], vec![old]);
        writer.put("0", &new).await;
        cfg.shared.ends.end_delays();
        let read = tokio::spawn(async move {
            let value = reader.get("0").await;
            (reader, value)
        });
        // The read need not be answered before the leader is reconnected.
        sleep(ms(1000)).await;
        cfg.set_server_isolated(0, leader, false);
        let (client, value) = read.await.expect("the clerk does not panic");
        reader = client;
        sim.check_with_symptom(
            Symptom::WrongResult,
            value == new,
            format!("round {round}: Get returned {value:?} after {new:?} was written"),
        );
    }
    cfg.end();
}

/// Goal: a request from an earlier transfer of a shard has no effect.
/// Method: a shard moves back and forth. At the start of each move, the network keeps the requests
/// of one of the two groups. It delivers them during later moves, and after later writes.
/// Error: a shard is installed or deleted without checking the request's configuration number, or
/// whether the shard is still expected.
async fn late_transfer(sim: Sim) {
    let cfg = Config::make_without_real_clock_latency(&sim, false, None).begin_with_test_title();
    let (mut client, ends) = (cfg.make_client(), &cfg.shared.ends);
    let shard = shardkv::key2shard("0");
    cfg.join(&[0, 1]).await;
    cfg.move_shard(shard, 0).await;
    let mut values = ExpectedValues::put_random_values(&cfg, &mut client, 1, 10).await;
    // The source sends the requests if shards are pushed, and the destination if they are pulled.
    for (destination, delayed) in [(1, 0), (0, 1), (1, 1), (0, 0), (1, 0)] {
        let [from, to] = [delayed, 1 - delayed].map(|group| cfg.group(group).server_names());
        ends.delay(Delayed::Requests, from, to);
        cfg.move_shard(shard, destination).await;
        sleep(ms(600)).await;
        ends.deliver_delayed_requests(SERVERS_PER_GROUP);
        sleep(ms(200)).await;
        ends.end_delays();
        sleep(ms(500)).await;
        values.verify_and_append(&cfg, &mut client, 10).await;
        ends.deliver_delayed_requests(SERVERS_PER_GROUP);
        sleep(ms(200)).await;
        values.verify_all_keys(&mut client).await;
    }
    ends.deliver_delayed_requests(usize::MAX);
    sleep(ms(200)).await;
    values.verify_all_keys(&mut client).await;
    cfg.end();
}

/// Goal: a transfer takes effect only once, even if a restarted group asks for it again.
/// Method: a group takes a snapshot while it waits for a shard. It gets the shard and a write, and
/// restarts. Until its new leader commits an entry, the group seems to lack the shard again.
/// Error: a shard is installed without checking that it is still expected.
async fn transfer_is_repeated_after_restart(sim: Sim) {
    const RAFT_STATE_BYTES_MAX: usize = 2000;
    let cfg = Config::make_without_real_clock_latency(&sim, false, Some(RAFT_STATE_BYTES_MAX))
        .begin_with_test_title();
    let (mut client, own_keys) = (cfg.make_client(), ["1", "2"]);
    cfg.join(&[0, 1]).await;
    for (key, group) in [("0", 0), (own_keys[0], 0), (own_keys[1], 1)] {
        cfg.move_shard(shardkv::key2shard(key), group).await;
    }
    let mut values = ExpectedValues::put_random_values(&cfg, &mut client, 1, 10).await;
    sleep(ms(2000)).await;
    for (source, destination) in [(0, 1), (1, 0)].repeat(3) {
        cfg.shutdown_group(source);
        cfg.move_shard(shardkv::key2shard("0"), destination).await;
        sleep(ms(500)).await;
        // The Put fills the log. A group that serves nothing while it waits answers it later.
        let filler = cfg.random_string(RAFT_STATE_BYTES_MAX);
        let restart_source = async {
            sleep(ms(300)).await;
            cfg.start_group(source);
        };
        tokio::join!(biased; client.put(own_keys[destination], &filler), restart_source);
        values.verify_and_append(&cfg, &mut client, 10).await;
        sleep(ms(500)).await;
        cfg.shutdown_group(destination);
        cfg.start_group(destination);
        sleep(ms(1500)).await;
        values.verify_all_keys(&mut client).await;
    }
    cfg.end();
}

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
    let (cfg, script) = ScriptedController::start(&sim, false, Some(500));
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
