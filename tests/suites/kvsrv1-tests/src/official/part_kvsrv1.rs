//! The part `kvsrv1`: the server and its clerk.
//!
//! Ports `src/kvsrv1/kvsrv_test.go` of Spring 2026.

use std::time::Duration;

use labrpc::Latency;
use run_protocol::Clock;
use simulator::{Case, Sim, Symptom, cases};

use crate::{
    Reliability::{Reliable, Unreliable},
    SERVER_NAME, Tester,
    harness::{
        api::{Error, KvClerk},
        client::result_name,
        memory::HeapMeasurement,
        solution::start_server,
    },
    spawn_concurrent_writers,
};

pub(super) const CASES: &[Case] = cases! {
    "kvsrv1" Official "TestReliablePut" reliable_put "One client and reliable Put";
    "kvsrv1" Official "TestPutConcurrentReliable" put_concurrent_reliable "Test: many clients racing to put values to the same key";
    "kvsrv1" Official "TestMemPutManyClientsReliable" mem_put_many_clients_reliable "Test: memory use many put clients";
    "kvsrv1" Official "TestUnreliableNet" unreliable_net "One client";
};

async fn reliable_put(sim: Sim) {
    const VALUE: &str = "6.5840";
    let tester = Tester::with_server(&sim, Reliable, Latency::Jitter);
    let mut client = tester.create_client();

    if let Err(error) = client.put("k", VALUE, 0).await {
        sim.fail_with_symptom(Symptom::WrongResult, format!("Put err {error}"));
    }
    match client.get("k").await {
        Ok((value, version)) => {
            sim.check(value == VALUE, format_args!("Get value err {value}; expected {VALUE}"));
            sim.check(version == 1, format_args!("Get wrong version {version}; expected 1"));
        }
        Err(error) => {
            sim.fail_with_symptom(Symptom::WrongResult, format!("Get err {error}; expected OK"))
        }
    }
    expect_error(&sim, "Put", client.put("k", VALUE, 0).await, Error::Version);
    expect_error(&sim, "Put", client.put("y", VALUE, 1).await, Error::NoKey);
    expect_error(&sim, "Get", client.get("y").await, Error::NoKey);
    tester.end_section();
}

#[track_caller]
pub(crate) fn expect_error<T>(
    sim: &Sim,
    operation: &str,
    result: Result<T, Error>,
    expected: Error,
) {
    let name = result_name(&result);
    sim.check_with_symptom(
        Symptom::WrongResult,
        result.err() == Some(expected),
        format_args!("expected {operation} to fail with {expected}; got err={name}"),
    );
}

async fn put_concurrent_reliable(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Jitter);
    let clients = (0..10).map(|_| tester.create_client()).collect();
    let counts =
        spawn_concurrent_writers(&tester, clients, &["k".into()], Duration::from_secs(1)).await;
    tester.create_client().check_put_counts("k", counts, true).await;
    tester.check_linearizable();
    tester.end_section();
}

async fn mem_put_many_clients_reliable(sim: Sim) {
    const CLIENT_COUNT: usize = 20_000;
    const BYTES_PER_CLIENT_MAX: usize = 10;
    // In real time, delaying 40,000 calls would use up most of the test's time limit.
    let latency = if sim.clock() == Clock::Real { Latency::None } else { Latency::Jitter };
    let tester = Tester::new(&sim, 1, Reliable, latency);
    let (heap, services) = HeapMeasurement::start(start_server());
    tester.net().add_server(SERVER_NAME, services);
    let value = tester.random_letters(1000);

    let mut clients: Vec<_> = (0..CLIENT_COUNT).map(|_| tester.create_client()).collect();
    for client in &mut clients {
        let result = client.put("k", "", 1).await;
        if result != Err(Error::NoKey) {
            sim.fail_with_symptom(
                Symptom::WrongResult,
                format!("Put failed {}", result_name(&result)),
            );
        }
    }

    tester.begin(sim.title());
    let before = heap.settled_bytes().await;
    for (version, client) in (0..).zip(&mut clients) {
        if let Err(error) = client.put("k", &value, version).await {
            sim.fail_with_symptom(Symptom::WrongResult, format!("Put failed {error}"));
        }
    }
    let after = heap.settled_bytes().await;
    let growth = (after as f64 - before as f64) / CLIENT_COUNT as f64;
    sim.check_rule(
        after <= before + CLIENT_COUNT * BYTES_PER_CLIENT_MAX,
        format_args!(
            "error: server using too much memory {before} {after} ({growth:.2} byte per client)\n\
             the server's memory grew from {before} to {after} bytes, but it may grow by \
             at most {BYTES_PER_CLIENT_MAX} bytes per client"
        ),
    );
    tester.end_section();
}

/// With a single client, a Put that returns `ErrMaybe` must have taken effect.
async fn unreliable_net(sim: Sim) {
    const ROUNDS: u64 = 100;
    // With about one seed in 30,000, no reply to a Put is lost in the course's 100 rounds. The test
    // then continues, so that it does not blame a correct clerk.
    const ROUNDS_MAX: u64 = 400;
    let tester = Tester::with_server(&sim, Unreliable, Latency::Jitter);
    let mut client = tester.create_client();

    // A schedule may lose no replies at all, so `ErrMaybe` is required only under random faults.
    let mut needs_maybe = !sim.has_only_chosen_faults();
    for version in 0..ROUNDS_MAX {
        if version >= ROUNDS && !needs_maybe {
            break;
        }
        for attempt in 0u64.. {
            let result = client.put_json("k", attempt, version).await;
            if result != Err(Error::Maybe) {
                sim.check_with_symptom(
                    Symptom::WrongResult,
                    attempt == 0 || result == Err(Error::Version),
                    format_args!(
                        "Put shouldn't have happen more than once {}\n\
                         the test repeated a Put that had returned ErrMaybe, and the repeated Put \
                         should return ErrVersion",
                        result_name(&result)
                    ),
                );
                break;
            }
            needs_maybe = false;
        }
        let ((value, found), expected): ((u64, _), _) = (client.get_json("k").await, version + 1);
        sim.check(found == expected, format_args!("Wrong version {found} expect {expected}"));
        sim.check(
            value == 0,
            format_args!(
                "Wrong value {value} expect 0\n\
                 the key should hold 0, the value of the first attempt of the Put, but it \
                 holds the value of a later attempt"
            ),
        );
    }
    sim.check(!needs_maybe, "Clerk.Put never returned ErrMaybe");
    tester.check_linearizable();
    tester.end_section();
}
