//! Extra tests: messages that are late, doubled and out of order while shards go to and fro.

use std::time::Duration;

use labrpc::Faults;
use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use crate::{config::Config, group::SERVERS, ms, random_ops::RandomOps, script::Script};

pub(super) const CASES: &[Case] = cases! {
    "4B" Extra "TestToAndFroStrict4B" to_and_fro "Test: late and doubled messages while shards go to and fro, linearizable";
    "4B" Extra "TestRoughElectionsStrict4B" elections "Test: leaders change in the middle of shard transfers, linearizable";
    "4B" Extra "TestStaleLeaderStrict4B" stale_leader "Test: a leader cut off serves nothing stale (4B)";
};

/// Many messages come twice, and many late: what they speak of is over by then.
const STORM: Faults = Faults { lost: 5, doubled: 40, late: 25, late_up_to: Duration::from_millis(800) };
/// How long shard transfers may take without faults: some elections, and a poll for each configuration on either side.
const SETTLED_WITHIN: Duration = Duration::from_secs(6);
/// How long it goes on.
const FAULTS_FOR: Duration = Duration::from_secs(10);

/// Goal: a leader that is cut off from its group does not answer a Get from what it has. Method: ten times, the leader that a client has just used is cut
/// off from its group, but not from clients; another client writes, and the first one reads. Error: a Get does not go through the log.
async fn stale_leader(sim: Sim) {
    let cfg = Config::make_fast(&sim, false, Some(1000)).begun();
    let (mut reader, mut writer) = (cfg.make_client(), cfg.make_client());
    cfg.join(&[0]).await;
    writer.put("0", "").await;
    for round in 0..10 {
        reader.get("0").await;
        let leader = cfg.leader(0).unwrap_or(0);
        cfg.isolate(0, leader, true);
        let new = format!("of round {round}");
        writer.put("0", &new).await;
        let read = tokio::spawn(async move {
            let value = reader.get("0").await;
            (reader, value)
        });
        // It need not be answered before the leader is back.
        sleep(ms(1000)).await;
        cfg.isolate(0, leader, false);
        let (client, value) = read.await.expect("the clerk ends well");
        reader = client;
        sim.check(value == new, format!("round {round}: Get returned {value:?} after {new:?} was written"));
    }
    cfg.end();
}

/// How the shards go round, and what happens meanwhile.
struct Mix {
    network: Faults,
    /// Until the next configuration, at most.
    pause_ms: u64,
    /// A configuration comes with a fault, in per cent.
    fault: u64,
}

/// Goal: a message about one shard transfer is none about another of the same shard, and a repeated request is known as one wherever its shard has
/// gone. Method: shards go to and fro between two groups, and round a third, while most messages come twice or late. Error: messages are known
/// by the shard alone; session tables get into each other's way when shards meet.
async fn to_and_fro(sim: Sim) {
    run(sim, Mix { network: STORM, pause_ms: 500, fault: 30 }).await;
}

/// Goal: a new leader goes on where its predecessor has stopped, and what that one has left under way does no harm. Method: the leaders of source and
/// destination are cut off or crash again and again, and configurations follow each other so fast that a shard is back before its last transfer
/// is settled. Error: shard transfers are known to the leader only; contents that come late are installed.
async fn elections(sim: Sim) {
    let network = Faults { lost: 2, doubled: 10, late: 30, late_up_to: Duration::from_millis(400) };
    run(sim, Mix { network, pause_ms: 120, fault: 25 }).await;
}

async fn run(sim: Sim, mix: Mix) {
    let (cfg, script) = Script::start(&sim, false, Some(500));
    let mut client = cfg.make_client();
    script.next(&cfg, "0000011111");
    client.put("0", "").await;
    let clients = RandomOps::start(&cfg);
    cfg.net().faults(Some(mix.network));
    let start = Instant::now();
    while start.elapsed() < FAULTS_FOR {
        script.next(&cfg, STOPS[cfg.random_fault(STOPS.len() as u64 - 1) as usize]);
        sleep(ms(cfg.random_fault(mix.pause_ms))).await;
        if cfg.random_fault(99) < mix.fault {
            inject_fault(&cfg).await;
        }
    }
    cfg.net().faults(None);
    script.next(&cfg, "0011122200");
    cfg.settle(&[0, 1, 2], SETTLED_WITHIN).await;
    clients.join().await;
    cfg.log().must_be_linearizable(&sim, sim.title());
    cfg.end();
}

/// To and fro between two groups, mostly.
const STOPS: [&str; 6] = ["1111100000", "0000011111", "1100110011", "0011001100", "2200110022", "0011220011"];

/// The leader of a group is cut off, or crashes, for a while.
async fn inject_fault(cfg: &Config) {
    let group = cfg.random_fault(2) as usize;
    let any = cfg.random_fault(SERVERS as u64 - 1) as usize;
    let victim = cfg.leader(group).unwrap_or(any);
    if cfg.random_fault(1) == 0 {
        cfg.isolate(group, victim, true);
        sleep(ms(cfg.random_fault(800))).await;
        cfg.isolate(group, victim, false);
    } else {
        cfg.shutdown_server(group, victim);
        sleep(ms(cfg.random_fault(200))).await;
        cfg.start_server(group, victim);
    }
}
