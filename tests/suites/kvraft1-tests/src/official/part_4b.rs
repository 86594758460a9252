//! Part 4B: the key/value service without snapshots.
//!
//! Ports the tests of this part from `src/kvraft1/kvraft_test.go` of Spring 2026.

use std::{pin::pin, time::Duration};

use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use super::generic::{run_generic_test, run_speed_test};
use crate::harness::{
    service::{ELECTION_TIMEOUT, KvCluster, TestParameters},
    solution::leader_known_to,
};

pub(super) const CASES: &[Case] = cases! {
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

async fn speed_4b(sim: Sim) {
    run_speed_test(sim, TestParameters::new(1, 3)).await;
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
