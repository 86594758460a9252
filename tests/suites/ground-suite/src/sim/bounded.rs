//! Bounded scenarios (tests so short that every fault can be tried) with known bugs, for testing
//! `lab explore` and `lab shrink`. They use no lab code.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use labrpc::{ClientEnd, Server, Service};
use serde::{Deserialize, Serialize};
use simulator::{AllowedFaults, Case, Sim, case, cases};
use tarpc::{RequestName, client::stub::Stub, context};

pub(super) const CASES: &[Case] = cases! {
    "sim" World "TestWorldCounter" retry_increments_counter_twice "Test (sim): a counter without duplicate detection";
    "sim" World "TestWorldPatience" two_lost_replies "Test (sim): a client that gives up after the second lost message";
    "sim" World "TestWorldRepetitions" four_calls_with_repeats "Test (sim): a client that sends the same request three times";
    "sim" World "TestWorldLoop" endless_loop_after_failed_call "Test (sim): a client that loops when it gets no answer";
    "sim" World "TestWorldServers" three_server_fault_points "Test (sim): servers that may fail";
    "sim" World "TestWorldAbsent" skipped_scenario "Test (sim): a scenario that the solution does not support";
    "sim" Fixture "TestFixtureRepetition" counter_under_random_faults "Test (sim): the counter under random faults";
};

/// The only request type. A client can number its requests to make them distinct.
#[derive(Serialize, Deserialize)]
struct Add(u64);

impl RequestName for Add {
    fn name(&self) -> &str {
        "Counter.add"
    }
}

/// A counter on the network, and a client's endpoint to it.
struct Counter {
    count: Arc<AtomicU64>,
    end: ClientEnd<Add, ()>,
}

fn start_counter(sim: &Sim, reliable: bool) -> Counter {
    let (net, count) = (sim.create_network(), Arc::new(AtomicU64::new(0)));
    let counted = count.clone();
    let add = move |_, _: Add| {
        counted.fetch_add(1, Ordering::Relaxed);
        async { Ok(()) }
    };
    net.add_server("counter", Server::new().with(Service::new("Counter", add)));
    let end = net.make_end("end").client();
    net.connect("end", "counter");
    net.set_owner("end", "client");
    net.enable("end", true);
    net.reliable(reliable);
    Counter { count, end }
}

impl Counter {
    /// Sends one request to increment the counter, and returns whether it was answered.
    async fn add(&self) -> bool {
        self.add_numbered(0).await
    }

    /// Like `add`, but the request carries `number`.
    async fn add_numbered(&self, number: u64) -> bool {
        self.end.call(context::current(), Add(number)).await.is_ok()
    }

    /// Fails the test unless the counter has the value `expected`.
    fn check_count(&self, sim: &Sim, expected: u64) {
        let count = self.count.load(Ordering::Relaxed);
        sim.check(
            count == expected,
            format!("the counter was asked to add {expected} times, but it counts {count}"),
        );
    }
}

/// A client increments the counter twice, and retries when it gets no answer. The test fails after
/// one lost reply, because the retry is counted too. A lost request does no harm.
async fn retry_increments_counter_twice(sim: Sim) {
    sim.begin_section(sim.title());
    let counter = start_counter(&sim, true);
    sim.allow_faults(AllowedFaults::Network);
    for _ in 0..2 {
        while !counter.add().await {}
    }
    sim.allow_faults(AllowedFaults::None);
    counter.check_count(&sim, 2);
}

/// A client makes three calls. The test fails only if the first is answered but the second and
/// third are not, which takes two specific faults.
async fn two_lost_replies(sim: Sim) {
    sim.begin_section(sim.title());
    let counter = start_counter(&sim, true);
    sim.allow_faults(AllowedFaults::Network);
    let answered = [
        counter.add_numbered(1).await,
        counter.add_numbered(2).await,
        counter.add_numbered(3).await,
    ];
    sim.check(
        answered != [true, false, false],
        "the first call was answered, but the second and third were not",
    );
}

/// A client makes four calls, and the test never fails. `lab explore` should treat the second and
/// third calls as repeats of the first, and the fourth is explicitly marked as not worth exploring.
async fn four_calls_with_repeats(sim: Sim) {
    sim.begin_section(sim.title());
    let counter = start_counter(&sim, true);
    sim.allow_faults(AllowedFaults::Network);
    for _ in 0..3 {
        counter.add().await;
    }
    sim.mark_remaining_steps_as_repetitions();
    counter.add_numbered(1).await;
}

/// Loops forever after a failed call. Such a run must not block `lab explore`.
async fn endless_loop_after_failed_call(sim: Sim) {
    sim.begin_section(sim.title());
    let counter = start_counter(&sim, true);
    sim.allow_faults(AllowedFaults::Network);
    if !counter.add().await {
        loop {
            std::hint::spin_loop();
        }
    }
}

/// Marks three moments at which a server may fail. The first allows no fault, the second allows a
/// disconnection, and the third also allows crashes.
async fn three_server_fault_points(sim: Sim) {
    sim.begin_section(sim.title());
    for (save, allowed) in
        [(1, AllowedFaults::None), (2, AllowedFaults::Network), (3, AllowedFaults::All)]
    {
        sim.allow_faults(allowed);
        sim.fault_at(&format!("0 after save {save}"));
    }
}

/// Fails if the schedule asks for five servers and the only call gets no reply.
async fn lost_reply_with_five_servers(sim: Sim) {
    sim.begin_section(sim.title());
    let answered = start_counter(&sim, true).add().await;
    sim.check(
        answered || sim.scheduled_server_count() != Some(5),
        "the call got no answer in a run with five servers",
    );
}

/// Returns a test with its own schedule, as `lab play` saves it.
pub(super) fn case_with_saved_schedule() -> Case {
    const SCHEDULE: &str = "servers: 5\nadd 1 from client to counter: takes 9 ms\nreply to add 1 from client to counter: lost\n";
    case!("sim", Fixture, "", lost_reply_with_five_servers, "Test (sim): a group of a certain size")
        .played("TestFixtureSaved", SCHEDULE)
}

/// Makes a hundred calls under random faults, most of which are irrelevant to the failure.
async fn counter_under_random_faults(sim: Sim) {
    sim.begin_section(sim.title());
    let counter = start_counter(&sim, false);
    for expected in 1..=100 {
        while !counter.add().await {}
        counter.check_count(&sim, expected);
    }
}

/// Goal: `lab explore` does not count the runs of a scenario that is skipped.
/// Method: the scenario acts as if the solution lacked a required feature.
async fn skipped_scenario(sim: Sim) {
    sim.skip("the solution lacks it");
}
