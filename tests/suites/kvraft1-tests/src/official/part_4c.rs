//! Part 4C: snapshots.
//!
//! Ports the tests of this part from `src/kvraft1/rsm/rsm_test.go` and `src/kvraft1/kvraft_test.go`
//! of Spring 2026.

use std::time::Duration;

use simulator::{Case, Sim, Symptom, cases};
use tokio::time::sleep;

use super::generic::{run_generic_test, run_speed_test};
use crate::harness::{
    counter::{CounterCluster, SERVER_COUNT},
    service::{ELECTION_TIMEOUT, KvCluster, TestParameters},
};

pub(super) const RSM_CASES: &[Case] = cases! {
    "rsm1" Official "TestSnapshot4C" snapshot_4c "Test creating and restoring snapshot";
};

pub(super) const SERVICE_CASES: &[Case] = cases! {
    "kvraft1" Official "TestSnapshotRPC4C" snapshot_rpc_4c "Test: snapshots, one client (4C SnapshotsRPC)";
    "kvraft1" Official "TestSnapshotSize4C" snapshot_size_4c "Test: snapshots, one client (4C snapshot size is reasonable)";
    "kvraft1" Official "TestSpeed4C" speed_4c "Test: snapshots, one client (4C speed)";
    "kvraft1" Official "TestSnapshotRecover4C" snapshot_recover_4c "Test: restarts, snapshots, one client (4C restarts, snapshots, one client)";
    "kvraft1" Official "TestSnapshotRecoverManyClients4C" snapshot_recover_many_clients_4c "Test: restarts, snapshots, many clients (4C restarts, snapshots, many clients )";
    "kvraft1" Official "TestSnapshotUnreliable4C" snapshot_unreliable_4c "Test: snapshots, many clients (4C unreliable net, snapshots, many clients)";
    "kvraft1" Official "TestSnapshotUnreliableRecover4C" snapshot_unreliable_recover_4c "Test: restarts, snapshots, many clients (4C unreliable net, restarts, snapshots, many clients)";
    "kvraft1" Official "TestSnapshotUnreliableRecoverConcurrentPartition4C" snapshot_unreliable_recover_concurrent_partition_4c "Test: restarts, partitions, snapshots, many clients (4C unreliable net, restarts, partitions, snapshots, many clients)";
    "kvraft1" Official "TestSnapshotUnreliableRecoverConcurrentPartitionLinearizable4C" snapshot_unreliable_recover_concurrent_partition_linearizable_4c "Test: restarts, partitions, snapshots, random keys, many clients (4C unreliable net, restarts, partitions, snapshots, random keys, many clients)";
};

/// Checks that snapshots keep the Raft state small, and that the counter survives a restart.
async fn snapshot_4c(sim: Sim) {
    const RAFT_STATE_BYTES_MAX: usize = 1000;
    // In the course's sample runs, a command takes 17 ms or more and adds about 80 bytes to the
    // log. Without this pause the log would grow five times as fast here, and could outgrow the
    // limit between two checks of a server that looks at its size on a timer.
    const PAUSE_AFTER_COMMAND: Duration = Duration::from_millis(5);
    let counters = CounterCluster::start(&sim, Some(RAFT_STATE_BYTES_MAX));
    for _ in 0..100 {
        counters.increment().await;
        sleep(PAUSE_AFTER_COMMAND).await;
    }
    counters.wait_for_value_on_servers(100, SERVER_COUNT).await;
    let size = counters.group.largest_raft_state_bytes();
    sim.check_with_symptom(
        Symptom::LogTooLarge,
        size <= 2 * RAFT_STATE_BYTES_MAX,
        format_args!(
            "logs were not trimmed ({size} > 2 * {RAFT_STATE_BYTES_MAX})\n\
             the largest saved Raft state has {size} bytes, more than twice maxraftstate"
        ),
    );

    counters.group.shutdown();
    counters.group.start_all().await;
    counters.increment().await;
    counters.wait_for_value_on_servers(101, SERVER_COUNT).await;
    counters.tester.end_section();
}

/// A server that has missed more entries than the leader keeps must catch up from a snapshot.
async fn snapshot_rpc_4c(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(0, 3).with_snapshots());
    let KvCluster { tester, group } = &service;
    let mut client = service.create_client();
    tester.begin("Test: InstallSnapshot RPC (4C)");
    let version_a = client.put_at_least_once("a", "A", 0).await;
    client.check_get("a", "A", version_a).await;

    group.partition(&[0, 1], &[2]);
    let mut in_majority = service.client_connected_to(&[0, 1]);
    // The course writes 50 entries, which is enough to trigger a snapshot in Go's encoding. Entries
    // may be smaller here, so keep writing until there is a snapshot, up to 200 entries.
    for number in (0..200).take_while(|&number| number < 50 || group.snapshot_size() == 0) {
        let text = number.to_string();
        in_majority.put_at_least_once(&text, &text, 0).await;
    }
    sleep(ELECTION_TIMEOUT).await;
    let version_b = in_majority.put_at_least_once("b", "B", 0).await;
    service.check_logs_are_trimmed();

    // Now nothing can be committed until server 2 has caught up.
    group.partition(&[0, 2], &[1]);
    let mut in_majority = service.client_connected_to(&[0, 2]);
    let version_c = in_majority.put_at_least_once("c", "C", 0).await;
    in_majority.put_at_least_once("d", "D", 0).await;
    in_majority.check_get("a", "A", version_a).await;
    in_majority.check_get("b", "B", version_b).await;
    in_majority.check_get("1", "1", 1).await;
    in_majority.check_get("49", "49", 1).await;

    group.partition(&[0, 1, 2], &[]);
    let version_e = client.put_at_least_once("e", "E", 0).await;
    client.check_get("c", "C", version_c).await;
    client.check_get("e", "E", version_e).await;
    client.check_get("1", "1", 1).await;
    tester.end_section();
}

/// The size of a snapshot must not grow with the number of requests.
async fn snapshot_size_4c(sim: Sim) {
    const SNAPSHOT_BYTES_MAX: usize = 500;
    let service = KvCluster::start(&sim, TestParameters::new(0, 3).with_snapshots());
    let mut client = service.create_client();
    let mut version = 0;
    for _ in 0..200 {
        for value in ["0", "1"] {
            version = client.put_at_least_once("x", value, version).await;
            client.check_get("x", value, version).await;
        }
    }
    service.check_logs_are_trimmed();
    let size = service.group.snapshot_size();
    let _judging = service.tester.judge_rule_if(size > 0);
    sim.check_with_symptom(
        Symptom::SnapshotTooLarge,
        size <= SNAPSHOT_BYTES_MAX,
        format_args!(
            "snapshot too large ({size} > {SNAPSHOT_BYTES_MAX})\n\
             the largest snapshot has {size} bytes, but the limit is {SNAPSHOT_BYTES_MAX} \
             bytes"
        ),
    );
    service.tester.end_section();
}

async fn speed_4c(sim: Sim) {
    run_speed_test(sim, TestParameters::new(1, 3).with_snapshots()).await;
}

async fn snapshot_recover_4c(sim: Sim) {
    run_generic_test(sim, TestParameters::new(1, 5).with_restarts().with_snapshots()).await;
}

async fn snapshot_recover_many_clients_4c(sim: Sim) {
    run_generic_test(sim, TestParameters::new(20, 5).with_restarts().with_snapshots()).await;
}

async fn snapshot_unreliable_4c(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5).with_unreliable_network().with_snapshots())
        .await;
}

async fn snapshot_unreliable_recover_4c(sim: Sim) {
    run_generic_test(
        sim,
        TestParameters::new(5, 5).with_unreliable_network().with_restarts().with_snapshots(),
    )
    .await;
}

async fn snapshot_unreliable_recover_concurrent_partition_4c(sim: Sim) {
    run_generic_test(
        sim,
        TestParameters::new(5, 5)
            .with_unreliable_network()
            .with_restarts()
            .with_partitions()
            .with_snapshots(),
    )
    .await;
}

async fn snapshot_unreliable_recover_concurrent_partition_linearizable_4c(sim: Sim) {
    run_generic_test(
        sim,
        TestParameters::new(15, 7)
            .with_unreliable_network()
            .with_restarts()
            .with_partitions()
            .with_random_keys()
            .with_snapshots(),
    )
    .await;
}
