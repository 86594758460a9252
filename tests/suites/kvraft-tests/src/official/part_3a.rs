//! Part 3A: the service without snapshots.
//!
//! Ports the tests of this part from `src/kvraft/test_test.go` of Spring 2022.

use std::time::Duration;

use simulator::Reliability::{Reliable, Unreliable};
use simulator::{Case, Sim, Symptom, cases};

use super::generic::{ELECTION_TIMEOUT, GenericTest, generic, run_speed_test};
use crate::harness::{Config, Settings, check_appends, text_to_append};

pub(super) const CASES: &[Case] = cases! {
    "3A" Official "TestBasic3A" basic_3a "Test: one client (3A)";
    "3A" Official "TestSpeed3A" speed_3a "Test: ops complete fast enough (3A)";
    "3A" Official "TestConcurrent3A" concurrent_3a "Test: many clients (3A)";
    "3A" Official "TestUnreliable3A" unreliable_3a "Test: unreliable net, many clients (3A)";
    "3A" Official "TestUnreliableOneKey3A" unreliable_one_key_3a "Test: concurrent append to same key, unreliable (3A)";
    "3A" Official "TestOnePartition3A" one_partition_3a "Test: progress in majority (3A)";
    "3A" Official "TestManyPartitionsOneClient3A" many_partitions_one_client_3a "Test: partitions, one client (3A)";
    "3A" Official "TestManyPartitionsManyClients3A" many_partitions_many_clients_3a "Test: partitions, many clients (3A)";
    "3A" Official "TestPersistOneClient3A" persist_one_client_3a "Test: restarts, one client (3A)";
    "3A" Official "TestPersistConcurrent3A" persist_concurrent_3a "Test: restarts, many clients (3A)";
    "3A" Official "TestPersistConcurrentUnreliable3A" persist_concurrent_unreliable_3a "Test: unreliable net, restarts, many clients (3A)";
    "3A" Official "TestPersistPartition3A" persist_partition_3a "Test: restarts, partitions, many clients (3A)";
    "3A" Official "TestPersistPartitionUnreliable3A" persist_partition_unreliable_3a "Test: unreliable net, restarts, partitions, many clients (3A)";
    "3A" Official "TestPersistPartitionUnreliableLinearizable3A" persist_partition_unreliable_linearizable_3a "Test: unreliable net, restarts, partitions, random keys, many clients (3A)";
};

/// The parameters of a generic test with one client and five servers, on a reliable network.
const ONE_CLIENT_TEST: GenericTest = GenericTest::new(1, 5);
/// The parameters of a generic test with five clients and five servers, on a reliable network.
const MANY_CLIENTS_TEST: GenericTest = GenericTest::new(5, 5);

generic! {
    basic_3a: ONE_CLIENT_TEST;
    concurrent_3a: MANY_CLIENTS_TEST;
    unreliable_3a: GenericTest { unreliable: true, ..MANY_CLIENTS_TEST };
    many_partitions_one_client_3a: GenericTest { partitions: true, ..ONE_CLIENT_TEST };
    many_partitions_many_clients_3a: GenericTest { partitions: true, ..MANY_CLIENTS_TEST };
    persist_one_client_3a: GenericTest { crash: true, ..ONE_CLIENT_TEST };
    persist_concurrent_3a: GenericTest { crash: true, ..MANY_CLIENTS_TEST };
    persist_concurrent_unreliable_3a: GenericTest { unreliable: true, crash: true, ..MANY_CLIENTS_TEST };
    persist_partition_3a: GenericTest { crash: true, partitions: true, ..MANY_CLIENTS_TEST };
    persist_partition_unreliable_3a: GenericTest { unreliable: true, crash: true, partitions: true, ..MANY_CLIENTS_TEST };
    persist_partition_unreliable_linearizable_3a: GenericTest { unreliable: true, crash: true, partitions: true, random_keys: true, ..GenericTest::new(15, 7) };
}

async fn speed_3a(sim: Sim) {
    run_speed_test(sim, None).await;
}

/// Goal: every append of several clients to one key takes effect exactly once.
/// Method: five clients make ten appends each on a lossy network.
async fn unreliable_one_key_3a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Unreliable)).begin_with_test_title();
    let mut checker = cfg.make_client(&cfg.all_server_ids()).with_client_number(5);
    checker.put("k", "").await;
    let clients = (0..5).map(|me| {
        let cfg = cfg.clone();
        tokio::spawn(async move {
            cfg.sim().yield_randomly().await;
            let mut clerk = cfg.make_client(&cfg.all_server_ids()).with_client_number(me);
            for n in 0..10 {
                clerk.append("k", &text_to_append(me, n)).await;
            }
        })
    });
    for client in futures::future::join_all(clients).await {
        client.expect("the client does not panic");
    }
    let value = checker.get("k").await;
    for me in 0..5 {
        check_appends(me, &value, 10)
            .unwrap_or_else(|error| sim.fail_with_symptom(Symptom::WrongResult, error));
    }
    cfg.finish();
}

/// Goal: a majority makes progress. A minority does not, even if it contains the old leader, and
/// its operations complete once the partition heals.
async fn one_partition_3a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable));
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    clerk.put("1", "13").await;
    cfg.begin(sim.title());
    let (majority, minority) = cfg.make_partition();
    cfg.partition(&majority, &minority);
    let mut inside = cfg.make_client(&majority);
    let alone = format!(
        "its clerk reaches only servers {minority:?}, which are cut off, and a minority must not commit"
    );
    let (mut putter, mut getter) = (cfg.make_client(&minority), cfg.make_client(&minority));
    inside.put("1", "14").await;
    inside.check_value("1", "14").await;
    cfg.end_section();

    cfg.begin("Test: no progress in minority (3A)");
    let (put_number, get_number) = (putter.number(), getter.number());
    let mut put = tokio::spawn(async move { putter.put("1", "15").await });
    let get = tokio::spawn(async move { getter.get("1").await });
    tokio::time::sleep(Duration::from_secs(1)).await;
    sim.check_with_symptom(
        Symptom::WriteInMinority,
        !put.is_finished(),
        format!("Put in minority completed\n{alone}"),
    );
    sim.check_with_symptom(
        Symptom::ReadInMinority,
        !get.is_finished(),
        format!("Get in minority completed\n{alone}"),
    );
    inside.check_value("1", "14").await;
    inside.put("1", "16").await;
    inside.check_value("1", "16").await;
    cfg.end_section();

    cfg.begin("Test: completion after heal (3A)");
    cfg.connect_all();
    cfg.connect_client(put_number, &cfg.all_server_ids());
    cfg.connect_client(get_number, &cfg.all_server_ids());
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    let completed = tokio::time::timeout(Duration::from_secs(3), &mut put).await;
    sim.check_with_symptom(Symptom::Waiting, completed.is_ok(),
        "Put did not complete\nthe Put is still waiting four seconds after all servers and clerks were connected again",
    );
    // The original test intends to wait for the Get as well, but does not. An extra test does.
    clerk.check_value("1", "15").await;
    cfg.finish();
}
