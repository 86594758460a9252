//! Part 4A: the replicated state machine.
//!
//! Ports the tests of this part from `src/kvraft1/rsm/rsm_test.go` of Spring 2026.

use std::time::Duration;

use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::harness::counter::{
    Command, CounterCluster, INCREMENT_COMMAND, SERVER_COUNT, SUBMIT_TIMEOUT,
};

pub(super) const CASES: &[Case] = cases! {
    "rsm1" Official "TestBasic4A" basic_4a "Test RSM basic";
    "rsm1" Official "TestConcurrent4A" concurrent_4a "Test concurrent submit";
    "rsm1" Official "TestLeaderFailure4A" leader_failure_4a "Test Leader Failure";
    "rsm1" Official "TestLeaderPartition4A" leader_partition_4a "Test Leader Partition";
    "rsm1" Official "TestRestartReplay4A" restart_replay_4a "Test Restart";
    "rsm1" Official "TestShutdown4A" shutdown_4a "Test Shutdown";
    "rsm1" Official "TestRestartSubmit4A" restart_submit_4a "Test Restart and submit";
};

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// Checks that each of ten sequential increments returns the right value and reaches all servers.
async fn basic_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    increment_and_check_up_to(&counters, 10).await;
    counters.tester.end_section();
}

/// Increments a new counter, and checks each reply and all servers after each increment.
pub(crate) async fn increment_and_check_up_to(counters: &CounterCluster, last: u64) {
    for expected in 1..=last {
        let value = counters.increment().await;
        let sim = counters.tester.sim();
        sim.check(
            value == expected,
            format_args!(
                "expected {expected} instead of {value}\n\
                 an increment should have returned the counter value {expected}"
            ),
        );
        counters.wait_for_value_on_servers(expected, SERVER_COUNT).await;
    }
}

/// Checks that fifty concurrent increments all reach every server.
async fn concurrent_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    counters.tester.run_all((0..50).map(|_| counters.increment())).await;
    counters.wait_for_value_on_servers(50, SERVER_COUNT).await;
    counters.tester.end_section();
}

async fn leader_failure_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let value = counters.increment().await;
    counters.wait_for_value_on_servers(value, SERVER_COUNT).await;

    let leader = counters.leader();
    counters.group.cluster.disconnect(leader);
    let value = counters.increment().await;
    counters.wait_for_value_on_servers(value, SERVER_COUNT - 1).await;

    counters.group.cluster.connect(leader);
    counters.wait_for_value_on_servers(value, SERVER_COUNT).await;
    counters.tester.end_section();
}

/// Calls of `submit` on an isolated leader must wait, and must fail once it learns of a new leader.
/// Hardly any of their log indices ever gets a committed entry, so a call that only waits for its
/// index to be applied would hang.
async fn leader_partition_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let value = counters.increment().await;
    counters.wait_for_value_on_servers(value, SERVER_COUNT).await;

    let leader = counters.leader();
    let (majority, _) = counters.group.put_leader_in_minority(leader);
    let isolated = counters.group.cluster.replica(leader).expect("no server has crashed");
    let mut decrements = counters.tester.run_all((0..100).map(|i| {
        let (sim, server) = (sim.clone(), isolated.clone());
        async move {
            if let Some(reply) = server.submit_until_crash(Command::Dec).await {
                sim.fail_with_symptom(
                    Symptom::WriteInMinority,
                    format!(
                        "Submit {i} in minority completed {reply:?}\n\
                         the leader is cut off from the majority, so its Submit must not succeed"
                    ),
                );
            }
        }
    }));
    sleep(Duration::from_millis(10)).await;
    let value = counters.submit(INCREMENT_COMMAND, &majority).await;
    let value = value.unwrap_or_else(|| sim.fail("the majority has not executed an Inc in 10 s"));

    let is_waiting = timeout(SECOND, &mut decrements).await.is_err();
    sim.check_with_symptom(
        Symptom::EarlyReturn,
        is_waiting,
        "Dec's in minority completed; Submit returns {}\n\
         the leader is cut off from the majority, so its Submit calls for Dec \
         commands should still be waiting, but all of them have returned",
    );
    counters.group.cluster.connect(leader);
    sim.check_with_symptom(
        Symptom::Waiting,
        timeout(SECOND, decrements).await.is_ok(),
        "Submit after healing didn't return",
    );
    counters.wait_for_value_on_servers(value, SERVER_COUNT).await;
    counters.tester.end_section();
}

async fn restart_replay_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    check_counter_survives_restart(&counters).await;
    counters.wait_for_value_on_servers(101, SERVER_COUNT).await;
    counters.tester.end_section();
}

/// After a restart, the old entries are applied again. None of them may be mistaken for a new
/// request.
pub(crate) async fn check_counter_survives_restart(counters: &CounterCluster) {
    increment_and_check_up_to(counters, 100).await;
    counters.group.shutdown();
    sleep(SECOND).await;
    counters.group.start_all().await;
    let value = counters.increment().await;
    // Only an output that is the leader's counter shows which state that server has rebuilt.
    let state = counters.group.cluster.replica(counters.leader()).map(|leader| leader.value());
    let judging = counters.tester.judge_rule_if((1..=101).contains(&value) && state == Some(value));
    counters.tester.sim().check(
        value == 101,
        format_args!(
            "expected 101 got {value}\n\
             after 100 increments and a restart of all servers, the next increment should \
             return 101"
        ),
    );
    drop(judging);
    sleep(SECOND).await;
}

/// Crashes the servers 20 ms after they have started, which is usually before they have a leader.
async fn shutdown_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    shutdown_while_submitting(&counters).await;
    counters.tester.end_section();
}

/// Crashes all servers while calls of `submit` are in progress. The calls are spread over the 20 ms
/// before the crash. Otherwise they would all have completed by then, unlike in the course.
pub(crate) async fn shutdown_while_submitting(counters: &CounterCluster) {
    let submits = counters.tester.run_all((0..100).map(|i| {
        let counters = counters.clone();
        async move {
            sleep(Duration::from_millis(i / 5)).await;
            counters.submit(Command::Null, &counters.group.server_ids()).await
        }
    }));
    sleep(Duration::from_millis(20)).await;
    counters.group.shutdown();
    let have_returned = timeout(SUBMIT_TIMEOUT + SECOND, submits).await.is_ok();
    counters.tester.sim().check(have_returned, "Submit didn't stop after shutdown");
}

async fn restart_submit_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    check_counter_survives_restart(&counters).await;
    shutdown_while_submitting(&counters).await;
    counters.group.start_all().await;
    let value = counters.increment().await;
    counters.wait_for_value_on_servers(value, SERVER_COUNT).await;
    counters.tester.end_section();
}
