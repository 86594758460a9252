//! Scenarios for `lab explore`, with two clients and one key. They are so short that every possible
//! fault can be tried. See `scenarios/bounded.rs` in `raft-tests` for how they work.

use labrpc::Latency;
use linearizability::kv::Op;
use simulator::{AllowedFaults, Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "3A" World "TestWorldClients3A" clients_3a "Test: a short run for `lab explore`, with two clients (3A)";
    "3B" World "TestWorldSnapshots3B" snapshots_3b "Test: a short run for `lab explore`, with frequent snapshots (3B)";
};

const SERVERS: usize = 3;

/// Goal: every request is executed once, and no reply is stale (§8).
/// Method: two clients append and read, and retry when they get no reply.
async fn clients_3a(sim: Sim) {
    run_scenario(sim, None).await;
}

/// Goal: with snapshots too, every request is executed once and no reply is stale.
/// Method: the log is trimmed constantly, and one server starts far behind.
async fn snapshots_3b(sim: Sim) {
    run_scenario(sim, Some(100)).await;
}

/// Lets two clients use one key while faults are allowed, and then checks that the history is
/// linearizable.
async fn run_scenario(sim: Sim, raft_state_bytes_max: Option<usize>) {
    let settings = Settings::new(SERVERS, Reliable)
        .with_maxraftstate(raft_state_bytes_max)
        .with_latency(Latency::Quick)
        .with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut first =
        cfg.make_client(&cfg.all_server_ids()).with_operation_log(cfg.operation_log(), 2);
    first.put("k", "0").await;
    if raft_state_bytes_max.is_some() {
        let behind = (cfg.leader().unwrap_or(0) + 1) % SERVERS;
        let others: Vec<usize> =
            cfg.all_server_ids().into_iter().filter(|&i| i != behind).collect();
        cfg.partition(&others, &[behind]);
        for _ in 0..4 {
            first.put("k", &"0".repeat(50)).await;
        }
        first.put("k", "0").await;
        cfg.connect_all();
    }
    sim.allow_faults(AllowedFaults::All);
    let clients = [&[Op::Append, Op::Get, Op::Append][..], &[Op::Append, Op::Append]];
    let clients = clients
        .into_iter()
        .enumerate()
        .map(|(me, ops)| tokio::spawn(run_client_operations(cfg.clone(), me, ops)));
    for client in clients.collect::<Vec<_>>() {
        client.await.expect("the client does not panic");
    }
    let late = sim.allow_faults(AllowedFaults::None);
    cfg.cancel_planned_crashes();
    cfg.all_server_ids()
        .into_iter()
        .filter(|&i| !cfg.is_alive(i))
        .for_each(|i| cfg.start_server(i));
    cfg.connect_all();
    tokio::time::sleep(late).await;
    cfg.make_client(&cfg.all_server_ids())
        .with_operation_log(cfg.operation_log(), 3)
        .get("k")
        .await;
    cfg.operation_log().must_be_linearizable(&sim, sim.title());
    cfg.finish();
}

/// Runs the operations of one client in sequence.
async fn run_client_operations(cfg: Config, me: usize, ops: &[Op]) {
    let mut client =
        cfg.make_client(&cfg.all_server_ids()).with_operation_log(cfg.operation_log(), me);
    for (place, op) in ops.iter().enumerate() {
        let text = char::from(b'a' + (3 * me + place) as u8).to_string();
        match op {
            Op::Get => drop(client.get("k").await),
            Op::Put => client.put("k", &text).await,
            Op::Append => client.append("k", &text).await,
        }
    }
}
