//! Scenarios for `lab explore`. They are so short that every possible fault can be tried.

use simulator::{AllowedFaults, Case, Sim, cases};

use crate::harness::{
    counter::{CounterCluster, SERVER_COUNT},
    service::{KvCluster, TestParameters},
};

pub(super) const CASES: &[Case] = cases! {
    "rsm1" World "TestWorldSubmit4A" explored_submit_4a "Test: a short scenario for fault search: two submits (4A)";
    "kvraft1" World "TestWorldPuts4B" explored_puts_4b "Test: a short scenario for fault search: two clients write (4B)";
    "kvraft1" World "TestWorldPuts4C" explored_puts_4c "Test: a short scenario for fault search: writes and snapshots (4C)";
};

/// Every increment returns a new value, and all servers reach the last one.
async fn explored_submit_4a(sim: Sim) {
    let counters = CounterCluster::start(&sim, None);
    let mut values = vec![counters.increment().await];
    let submits = async {
        values.extend(counters.tester.run_all([counters.increment(), counters.increment()]).await);
    };
    counters.tester.with_explored_faults(AllowedFaults::All, submits).await;
    let last = counters.increment().await;
    values[1..].sort_unstable();
    values.push(last);
    sim.check(values.is_sorted_by(|a, b| a < b), format!("the increments returned {values:?}"));
    counters.wait_for_value_on_servers(last, SERVER_COUNT).await;
    counters.tester.end_section();
}

async fn explored_puts_4b(sim: Sim) {
    explore_puts(sim, TestParameters::new(1, 3), "k").await;
}

async fn explored_puts_4c(sim: Sim) {
    // The key is so long that a few entries fill the log.
    explore_puts(sim, TestParameters::new(1, 3).with_snapshots(), &"k".repeat(300)).await;
}

async fn explore_puts(sim: Sim, setup: TestParameters, key: &str) {
    let service = KvCluster::start(&sim, setup);
    let [mut one, mut other] = [(); 2].map(|()| service.create_client());
    one.read_and_write(key).await;
    let race = async { tokio::join!(biased; one.read_and_write(key), other.read_and_write(key)) };
    service.tester.with_explored_faults(AllowedFaults::All, race).await;
    one.read_and_write(key).await;
    service.tester.check_linearizable();
    service.tester.end_section();
}
