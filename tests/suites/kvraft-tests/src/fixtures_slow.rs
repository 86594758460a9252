//! Fixtures whose work takes too long. The tests of `lab` select them by their exact names.

use std::time::Duration;

use clients::OperationLog;
use linearizability::{
    Budget,
    register::{SetInput, SetModel},
};
use simulator::{Case, Sim, cases};

use super::generic::run_speed_test_with_work;

/// The CPU time per operation. It is too much even if each of three servers has its own CPU.
const CPU_TIME_PER_OPERATION: Duration = Duration::from_millis(110);
/// The checker's limit on states. Reaching it takes a few megabytes and half a second.
const CHECKER_STATES_MAX: u64 = 200_000;

pub(super) const CASES: &[Case] = cases! {
    "3A" Fixture "TestFixtureSlowOperations3A" slow_operations_3a "Test: slow operations (3A)";
    "3A" Fixture "TestFixtureHardHistory3A" history_exceeds_checker_limit_3a "Test: a history that is hard to check (3A)";
};

/// Runs the official speed test, but spends a lot of CPU time on each operation.
async fn slow_operations_3a(sim: Sim) {
    let clock = sim.clone();
    let work = move || {
        let begin = clock.cpu_time();
        while clock.cpu_time() - begin < CPU_TIME_PER_OPERATION {
            std::hint::spin_loop();
        }
    };
    run_speed_test_with_work(sim, None, work).await;
}

/// Records a history in which 24 clients concurrently add numbers to a set, followed by a read
/// whose result no order of the additions explains. The checker reaches its limit before it can
/// decide.
async fn history_exceeds_checker_limit_3a(sim: Sim) {
    let log = OperationLog::default().with_model(SetModel);
    let calls: Vec<u64> = (0..24).map(|_| log.next_timestamp()).collect();
    for (client, call) in calls.into_iter().enumerate() {
        log.record_completed_operation(client, call, SetInput::Add(client as i64), None);
    }
    let call = log.next_timestamp();
    log.record_completed_operation(24, call, SetInput::Read, Some(vec![-1; 24]));
    // Limit the check by the number of states, so that the machine's load does not matter.
    let budget = Budget { states: CHECKER_STATES_MAX, wall: Duration::MAX, ..Budget::default() };
    log.must_be_linearizable_within(&sim, "a fixture", &budget);
}
