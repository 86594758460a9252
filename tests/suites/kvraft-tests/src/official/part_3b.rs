//! Part 3B: the service with snapshots.
//!
//! Ports the tests of this part from `src/kvraft/test_test.go` of Spring 2022.

use std::time::Duration;

use simulator::{Case, Reliability::Reliable, Sim, Symptom, cases};

use super::generic::{GenericTest, generic, run_speed_test};
use crate::harness::{Config, Settings};

/// The labs' `maxraftstate` in all tests of this part, in bytes.
const RAFT_STATE_BYTES_MAX: Option<usize> = Some(1000);

/// A snapshot of one key and a few sessions is no larger than this, in bytes.
const SNAPSHOT_BYTES_MAX: usize = 500;

pub(super) const CASES: &[Case] = cases! {
    "3B" Official "TestSnapshotRPC3B" snapshot_rpc_3b "Test: InstallSnapshot RPC (3B)";
    "3B" Official "TestSnapshotSize3B" snapshot_size_3b "Test: snapshot size is reasonable (3B)";
    "3B" Official "TestSpeed3B" speed_3b "Test: ops complete fast enough (3B)";
    "3B" Official "TestSnapshotRecover3B" snapshot_recover_3b "Test: restarts, snapshots, one client (3B)";
    "3B" Official "TestSnapshotRecoverManyClients3B" snapshot_recover_many_clients_3b "Test: restarts, snapshots, many clients (3B)";
    "3B" Official "TestSnapshotUnreliable3B" snapshot_unreliable_3b "Test: unreliable net, snapshots, many clients (3B)";
    "3B" Official "TestSnapshotUnreliableRecover3B" snapshot_unreliable_recover_3b "Test: unreliable net, restarts, snapshots, many clients (3B)";
    "3B" Official "TestSnapshotUnreliableRecoverConcurrentPartition3B" snapshot_unreliable_recover_concurrent_partition_3b "Test: unreliable net, restarts, partitions, snapshots, many clients (3B)";
    "3B" Official "TestSnapshotUnreliableRecoverConcurrentPartitionLinearizable3B" snapshot_unreliable_recover_concurrent_partition_linearizable_3b "Test: unreliable net, restarts, partitions, snapshots, random keys, many clients (3B)";
};

/// The parameters of a generic test with five clients, five servers and snapshots.
const MANY_CLIENTS_TEST: GenericTest =
    GenericTest { raft_state_bytes_max: RAFT_STATE_BYTES_MAX, ..GenericTest::new(5, 5) };

/// Goal: a server that lags behind a snapshot catches up through it.
/// Method: server 2 misses fifty entries, and is then needed for a majority.
async fn snapshot_rpc_3b(sim: Sim) {
    let settings = Settings::new(3, Reliable).with_maxraftstate(RAFT_STATE_BYTES_MAX);
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    clerk.put("a", "A").await;
    clerk.check_value("a", "A").await;
    // Send many puts to the majority partition.
    cfg.partition(&[0, 1], &[2]);
    let mut majority = cfg.make_client(&[0, 1]);
    for i in 0..50 {
        majority.put(&i.to_string(), &i.to_string()).await;
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    majority.put("b", "B").await;
    // The majority must have discarded most of its log, even though one server does not answer.
    cfg.check_log_and_snapshot_sizes();
    // Form a majority that includes the lagging server, so that it has to catch up.
    cfg.partition(&[0, 2], &[1]);
    let mut lagging = cfg.make_client(&[0, 2]);
    lagging.put("c", "C").await;
    lagging.put("d", "D").await;
    for (key, value) in [("a", "A"), ("b", "B"), ("1", "1"), ("49", "49")] {
        lagging.check_value(key, value).await;
    }
    // Reconnect all servers.
    cfg.partition(&[0, 1, 2], &[]);
    clerk.put("e", "E").await;
    for (key, value) in [("c", "C"), ("e", "E"), ("1", "1")] {
        clerk.check_value(key, value).await;
    }
    cfg.finish();
}

/// Goal: neither the log nor the snapshot grows with the number of requests.
/// Method: one client runs eight hundred operations on one key.
async fn snapshot_size_3b(sim: Sim) {
    let settings = Settings::new(3, Reliable).with_maxraftstate(RAFT_STATE_BYTES_MAX);
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    for _ in 0..200 {
        clerk.put("x", "0").await;
        clerk.check_value("x", "0").await;
        clerk.put("x", "1").await;
        clerk.check_value("x", "1").await;
    }
    cfg.check_log_and_snapshot_sizes();
    let size = cfg.snapshot_size();
    let judging = sim.judge_rule();
    sim.check_with_symptom(
        Symptom::SnapshotTooLarge,
        size <= SNAPSHOT_BYTES_MAX,
        format!(
            "snapshot too large ({size} > {SNAPSHOT_BYTES_MAX})\n\
             the largest snapshot has {size} bytes, but the limit is {SNAPSHOT_BYTES_MAX} \
             bytes"
        ),
    );
    drop(judging);
    cfg.finish();
}

generic! {
    snapshot_recover_3b: GenericTest { clients: 1, crash: true, ..MANY_CLIENTS_TEST };
    snapshot_recover_many_clients_3b: GenericTest { clients: 20, crash: true, ..MANY_CLIENTS_TEST };
    snapshot_unreliable_3b: GenericTest { unreliable: true, ..MANY_CLIENTS_TEST };
    snapshot_unreliable_recover_3b: GenericTest { unreliable: true, crash: true, ..MANY_CLIENTS_TEST };
    snapshot_unreliable_recover_concurrent_partition_3b: GenericTest { unreliable: true, crash: true, partitions: true, ..MANY_CLIENTS_TEST };
    snapshot_unreliable_recover_concurrent_partition_linearizable_3b: GenericTest { unreliable: true, crash: true, partitions: true, ..GenericTest { clients: 15, servers: 7, random_keys: true, ..MANY_CLIENTS_TEST } };
}

async fn speed_3b(sim: Sim) {
    run_speed_test(sim, RAFT_STATE_BYTES_MAX).await;
}
