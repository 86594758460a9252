//! The official tests of the replicated key/value service.

use std::{pin::pin, time::Duration};

use kvsrv1_tests::api::KvClerk;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    service::{ELECTION_TIMEOUT, KvCluster, TestParameters, run_generic_test},
    solution::leader_known_to,
};

pub(crate) const CASES: &[Case] = cases! {
    "kvraft1" Official "TestBasic4B" basic_4b "Test: one client (4B basic)";
    "kvraft1" Official "TestSpeed4B" speed_4b "Test: one client (4B speed)";
    "kvraft1" Official "TestConcurrent4B" concurrent_4b "Test: many clients (4B many clients)";
    "kvraft1" Official "TestUnreliable4B" unreliable_4b "Test: many clients (4B many clients)";
    "kvraft1" Official "TestOnePartition4B" one_partition_4b "Test: one client (4B progress in majority)";
    "kvraft1" Official "TestManyPartitionsOneClient4B" many_partitions_one_client_4b "Test: partitions, one client (4B partitions, one client)";
    "kvraft1" Official "TestManyPartitionsManyClients4B" many_partitions_many_clients_4b "Test: partitions, many clients (4B partitions, many clients (4B))";
    "kvraft1" Official "TestPersistOneClient4B" persist_one_client_4b "Test: restarts, one client (4B restarts, one client 4B )";
    "kvraft1" Official "TestPersistConcurrent4B" persist_concurrent_4b "Test: restarts, many clients (4B restarts, many clients)";
    "kvraft1" Official "TestPersistConcurrentUnreliable4B" persist_concurrent_unreliable_4b "Test: restarts, many clients (4B restarts, many clients )";
    "kvraft1" Official "TestPersistPartition4B" persist_partition_4b "Test: restarts, partitions, many clients (4B restarts, partitions, many clients)";
    "kvraft1" Official "TestPersistPartitionUnreliable4B" persist_partition_unreliable_4b "Test: restarts, partitions, many clients (4B restarts, partitions, many clients)";
    "kvraft1" Official "TestPersistPartitionUnreliableLinearizable4B" persist_partition_unreliable_linearizable_4b "Test: restarts, partitions, random keys, many clients (4B restarts, partitions, random keys, many clients)";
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

async fn basic_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(1, 5)).await;
}

async fn concurrent_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5)).await;
}

async fn unreliable_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5).with_unreliable_network()).await;
}

async fn many_partitions_one_client_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(1, 5).with_partitions()).await;
}

async fn many_partitions_many_clients_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5).with_partitions()).await;
}

async fn persist_one_client_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(1, 5).with_restarts()).await;
}

async fn persist_concurrent_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5).with_restarts()).await;
}

async fn persist_concurrent_unreliable_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5).with_unreliable_network().with_restarts())
        .await;
}

async fn persist_partition_4b(sim: Sim) {
    run_generic_test(sim, TestParameters::new(5, 5).with_restarts().with_partitions()).await;
}

async fn persist_partition_unreliable_4b(sim: Sim) {
    run_generic_test(
        sim,
        TestParameters::new(5, 5).with_unreliable_network().with_restarts().with_partitions(),
    )
    .await;
}

async fn persist_partition_unreliable_linearizable_4b(sim: Sim) {
    run_generic_test(
        sim,
        TestParameters::new(15, 7)
            .with_unreliable_network()
            .with_restarts()
            .with_partitions()
            .with_random_keys(),
    )
    .await;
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

async fn speed_4b(sim: Sim) {
    run_speed_test(sim, TestParameters::new(1, 3)).await;
}

async fn speed_4c(sim: Sim) {
    run_speed_test(sim, TestParameters::new(1, 3).with_snapshots()).await;
}

/// A single client must complete at least three operations per heartbeat interval of 100 ms.
async fn run_speed_test(sim: Sim, setup: TestParameters) {
    const OPERATIONS: u32 = 1000;
    const TIME_PER_OPERATION: Duration = Duration::from_nanos(33_333_333);
    // A Put that takes this long overruns the course's histogram, and so crashes its test program.
    const SINGLE_PUT_TIME_LIMIT: Duration = Duration::from_millis(500);
    let service = KvCluster::start(&sim, setup);
    let mut client = service.create_client();
    // This Get returns only when the first leader has been elected.
    client.get("x").await.ok();

    let start = Instant::now();
    for version in 0..OPERATIONS {
        let put_start = Instant::now();
        if let Err(error) = client.put("k", &version.to_string(), version.into()).await {
            sim.fail_with_symptom(Symptom::WrongResult, format!("Put err {error}"));
        }
        let duration = put_start.elapsed();
        sim.check(
            duration < SINGLE_PUT_TIME_LIMIT,
            format_args!(
                "the Put with version {version} took {duration:?}\n\
                 every Put of this test must take less than {SINGLE_PUT_TIME_LIMIT:?}"
            ),
        );
    }
    let elapsed = start.elapsed();

    let (_, version) = client.get("k").await.unwrap_or_else(|e| sim.fail(format!("Get err {e}")));
    sim.check(
        version == u64::from(OPERATIONS),
        format_args!(
            "Get too few ops {version}\n\
             after {OPERATIONS} Puts the key should have version {OPERATIONS}, but it has \
             version {version}"
        ),
    );
    let mean = elapsed / OPERATIONS;
    println!("dur {mean:?} {TIME_PER_OPERATION:?}");
    let _judging = sim.judge_rule();
    sim.check_with_symptom(
        Symptom::TooSlow,
        elapsed <= TIME_PER_OPERATION * OPERATIONS,
        format_args!("Operations completed too slowly {mean:?}/op > {TIME_PER_OPERATION:?}/op"),
    );
    service.tester.end_section();
}

/// A majority serves clients, and a minority with the old leader does not until the network heals.
async fn one_partition_4b(sim: Sim) {
    let service = KvCluster::start(&sim, TestParameters::new(0, 5).with_unreliable_network());
    let KvCluster { tester, group } = &service;
    let mut client = service.create_client();
    let version = client.put_at_least_once("1", "13", 0).await;

    let (majority, minority) = group.put_leader_in_minority(leader_known_to(&client.clerk));
    let mut in_majority = service.client_connected_to(&majority);
    let [mut writer, mut reader] = [(); 2].map(|()| service.client_connected_to(&minority));
    let version = in_majority.put_at_least_once("1", "14", version).await;
    in_majority.check_get("1", "14", version).await;
    tester.end_section();

    tester.begin("Test: no progress in minority (4B)");
    let endpoints = [writer.endpoints.clone(), reader.endpoints.clone()];
    let put = async move { writer.put_at_least_once("1", "15", version).await };
    let get = async move { reader.get_and_record("1").await.map_or(0, |(_, version)| version) };
    let (mut put, mut get) = (pin!(tester.spawn(put)), pin!(tester.spawn(get)));
    tokio::select! {
        biased;
        version = &mut put => sim.fail_with_symptom(Symptom::WriteInMinority, format!("Put in minority completed with version = {version}")),
        version = &mut get => sim.fail_with_symptom(Symptom::ReadInMinority, format!("Get in minority completed with version = {version}")),
        () = sleep(Duration::from_secs(1)) => {}
    }
    in_majority.check_get("1", "14", version).await;
    let version = in_majority.put_at_least_once("1", "16", version).await;
    in_majority.check_get("1", "16", version).await;
    tester.end_section();

    tester.begin("Test: completion after heal (4B)");
    group.connect_all();
    endpoints.iter().for_each(kvsrv1_tests::Endpoints::connect_all);
    sleep(ELECTION_TIMEOUT).await;
    // Like the course's test, wait only for the Put, and not for the Get.
    let Ok(version) = timeout(Duration::from_secs(3), put).await else {
        sim.fail_with_symptom(Symptom::Waiting, "Put did not complete");
    };
    client.check_get("1", "15", version).await;
    tester.end_section();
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
