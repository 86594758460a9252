//! Scenarios for `lab explore`. They are so short that every possible fault can be tried.

use std::sync::atomic::AtomicBool;

use labrpc::Latency;
use simulator::{AllowedFaults, Case, Sim, cases};

use crate::{
    Reliability::Reliable,
    Tester,
    extra::lost_messages::{FaultyClerk, hold_lock},
    harness::directed::HOLD_DURATION,
};

pub(super) const CASES: &[Case] = cases! {
    "kvsrv1" World "TestWorldPuts" racing_puts "Test: a short scenario for fault search: two clients write";
    "lock1" World "TestWorldLock" racing_locks "Test: a short scenario for fault search: two clients lock";
};

/// The history is linearizable while two clients read and write one key.
async fn racing_puts(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let [mut one, mut other] = [(); 2].map(|()| tester.create_client());
    let race = async { tokio::join!(biased; one.read_and_write("k"), other.read_and_write("k")) };
    tester.with_explored_faults(AllowedFaults::Network, race).await;
    one.read_and_write("k").await;
    tester.check_linearizable();
    tester.end_section();
}

/// Two clients that ask for one lock hold it one after the other.
async fn racing_locks(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let is_held = AtomicBool::new(false);
    let hold = || {
        let client = FaultyClerk::with_lock(&tester, "lock");
        hold_lock(&tester, "Two clients asked for one lock.", client, &is_held, 2 * HOLD_DURATION)
    };
    let race = async { tokio::join!(biased; hold(), hold()) };
    tester.with_explored_faults(AllowedFaults::Network, race).await;
    hold().await;
    tester.end_section();
}
