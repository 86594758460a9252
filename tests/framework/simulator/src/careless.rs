//! A test that uses every source of randomness in Rust, as a student's code might.

use std::{
    collections::{HashMap, HashSet},
    time::{Duration, Instant, SystemTime},
};

use rand::RngExt;
use run_protocol::Clock;

use crate::{Case, Sim, case};

/// The test that checks that the seed determines a run even if the code uses system randomness.
/// Every suite includes this test, so a machine can be checked with any suite.
pub(crate) const DETERMINISM_CHECK_CASE: Case =
    case!("sim", Extra, "TestCarelessCode", careless_code, "");

/// Tests that the seed determines the run even if the code under test makes no effort to be
/// deterministic. The test iterates over hash maps, uses an unbiased `select!`, calls
/// `rand::rng()`, and records every outcome in the trace. The determinism check then compares two
/// traces of the same seed.
async fn careless_code(sim: Sim) {
    for round in 0..50 {
        let order = hash_map_iteration_order();
        let winner = branch_chosen_by_select().await;
        let drawn: u64 = rand::rng().random();
        let finished = task_finishing_order().await;
        tracing::trace!(target: "tests", topic = "TEST", round, order, winner, drawn, finished, "careless");
    }
    // The sources must still vary within one run, because a constant would not be random at all.
    let varied: HashSet<String> = (0..20).map(|_| hash_map_iteration_order()).collect();
    sim.check(varied.len() > 10, format!("20 new hash maps had only {} different iteration orders, but more than 10 were expected", varied.len()));
    let drawn: HashSet<u64> = (0..20).map(|_| rand::random()).collect();
    sim.check(drawn.len() == 20, "20 random numbers from the system were not all different");
    if sim.clock() == Clock::Virtual {
        check_standard_clocks(&sim).await;
    }
}

/// Checks that the standard library's clocks show virtual time, and that dates can serve as IDs.
async fn check_standard_clocks(sim: &Sim) {
    let date = SystemTime::now();
    tokio::time::sleep(Duration::from_millis(2500)).await;
    let (standard, expected) = (Instant::now(), tokio::time::Instant::now().into_std());
    sim.check(standard == expected, format!("std::time shows {standard:?}, not {expected:?}"));
    let passed = date.elapsed().unwrap_or_default();
    sim.check(passed.as_secs() == 2, format!("SystemTime advanced by {passed:?} in 2.5 s"));
    let dates = [(); 20].map(|()| SystemTime::now());
    sim.check(dates.is_sorted_by(|a, b| a < b), format!("SystemTime did not increase: {dates:?}"));
}

/// Returns the iteration order of a new map.
fn hash_map_iteration_order() -> String {
    let map: HashMap<u32, u32> = (0..20).map(|n| (n, n)).collect();
    map.keys().map(u32::to_string).collect::<Vec<_>>().join(" ")
}

/// Returns which of several ready branches tokio picks.
async fn branch_chosen_by_select() -> u32 {
    tokio::select! {
        () = std::future::ready(()) => 0,
        () = std::future::ready(()) => 1,
        () = std::future::ready(()) => 2,
        () = std::future::ready(()) => 3,
    }
}

/// Returns the order in which tasks with random sleeps finish.
async fn task_finishing_order() -> String {
    let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
    for task in 0..10 {
        let sender = sender.clone();
        tokio::spawn(async move {
            let pause = rand::rng().random_range(0..5);
            tokio::time::sleep(Duration::from_millis(pause)).await;
            sender.send(task).expect("the receiver stays open until all tasks have sent");
        });
    }
    drop(sender);
    let mut order = Vec::new();
    while let Some(task) = receiver.recv().await {
        order.push(task.to_string());
    }
    order.join(" ")
}
