//! The two test functions that most tests of the key/value service share.
//!
//! Ports `GenericTest` and `GenericTestSpeed` from `src/kvraft1/kvraft_test.go` of Spring 2026.

use std::time::Duration;

use kvsrv1_tests::{PutCounts, Reliability, api::KvClerk, numbered_keys, spawn_concurrent_writers};
use simulator::{Sim, Symptom};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep},
};

use crate::harness::service::{ELECTION_TIMEOUT, KvCluster, TestParameters};

/// The generic tests with snapshots append this text to every key. The course's limit on the size
/// of the log is meant for Go's encoding, in which an entry has about 50 bytes more than in ours.
pub(crate) const KEY_PADDING: &str = "-padded-so-that-entries-are-as-large-as-in-go";

/// The course's generic test. In each of three iterations, clients race to write for a second, and
/// then the history is checked. Depending on `setup`, the partitions are then healed and all
/// servers restart.
pub(crate) async fn run_generic_test(sim: Sim, setup: TestParameters) {
    let service = KvCluster::start(&sim, setup);
    let KvCluster { tester, group } = &service;
    let mut keys = if setup.has_random_keys { numbered_keys(100) } else { vec!["k".to_owned()] };
    if setup.has_snapshots {
        keys.iter_mut().for_each(|key| key.push_str(KEY_PADDING));
    }
    let is_faultless =
        setup.reliability == Reliability::Reliable && !setup.has_restarts && !setup.has_partitions;
    let (mut checker, mut total) = (service.create_client(), PutCounts::default());
    let mut faults = sim.rng("faults");

    for _ in 0..3 {
        let (is_working, stop) = oneshot::channel();
        let work = async {
            let _step = sim.begin_step("waiting for the clients");
            // Every check in this block is about the results of calls.
            let _judging = sim.judge_rule();
            let clients = (0..setup.clients).map(|_| service.create_client()).collect();
            total += spawn_concurrent_writers(tester, clients, &keys, Duration::from_secs(1)).await;
            if !setup.has_random_keys {
                checker.check_put_counts(&keys[0], total, is_faultless).await;
            }
            tester.check_linearizable();
            drop(is_working);
        };
        let partitions = async {
            if setup.has_partitions {
                sleep(Duration::from_secs(1)).await;
                service.keep_partitioning(&mut faults, stop).await;
                group.connect_all();
                sleep(ELECTION_TIMEOUT).await;
            }
        };
        tokio::join!(biased; partitions, work);

        if setup.has_restarts {
            service.restart_all().await;
        }
        if setup.has_snapshots {
            service.check_logs_are_trimmed();
        } else {
            let size = group.snapshot_size();
            sim.check(
                size == 0,
                format_args!(
                    "snapshot too large ({size}), should not be used when maxraftstate = -1\n\
                     snapshots are disabled in this test, but a server has saved one of {size} \
                     bytes"
                ),
            );
        }
    }
    tester.end_section();
}

/// A single client must complete at least three operations per heartbeat interval of 100 ms.
pub(crate) async fn run_speed_test(sim: Sim, setup: TestParameters) {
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
