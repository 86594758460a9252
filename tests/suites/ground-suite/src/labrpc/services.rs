//! TestSeveralServices, TestCountsOfLostCalls and TestCleanup.

use std::{iter::repeat_n, ops::Range, sync::Arc, time::Duration};

use futures::future::join_all;
use labrpc::{ClientEnd, End, Network, Server, Service};
use run_protocol::Clock;
use serde::Serialize;
use simulator::{Case, Sim, cases};
use tarpc::{context, server::Serve};
use tokio::time::{Instant, sleep};

use super::{
    make_connected_end,
    probe::{Client, NetworkWithProbe, ProbeRequest, ProbeResponse, await_call_outcomes},
};

pub(super) const CASES: &[Case] = cases! {
    "labrpc" Extra "TestSeveralServices" several_services "";
    "labrpc" Extra "TestCountsOfLostCalls" counts_of_lost_calls "";
    "labrpc" Extra "TestCleanup" network_cleanup_stops_only_new_calls "";
};

/// Two services with the same method and argument names, so that only the type distinguishes them.
#[tarpc::service]
trait Adder {
    async fn apply(a: u64, b: u64) -> u64;
}

#[tarpc::service]
trait Multiplier {
    async fn apply(a: u64, b: u64) -> u64;
}

/// One object that implements both services.
#[derive(Clone)]
struct Calculator;

impl Adder for Calculator {
    async fn apply(self, _: context::Context, a: u64, b: u64) -> u64 {
        a + b
    }
}

impl Multiplier for Calculator {
    async fn apply(self, _: context::Context, a: u64, b: u64) -> u64 {
        a * b
    }
}

/// Returns a server that offers both the `Adder` and the `Multiplier` service.
fn calculator_server() -> Server {
    let add = |ctx, request| Adder::serve(Calculator).serve(ctx, request);
    let multiply = |ctx, request| Multiplier::serve(Calculator).serve(ctx, request);
    Server::new().with(Service::new("Adder", add)).with(Service::new("Multiplier", multiply))
}

/// Calls both services at once, through the same endpoint.
async fn check_sum_and_product_calls(sim: Sim, end: Arc<End>, a: u64) {
    sim.yield_randomly().await;
    let adder = AdderClient::from(end.client::<AdderRequest, AdderResponse>());
    let multiplier = MultiplierClient::from(end.client::<MultiplierRequest, MultiplierResponse>());
    let (sum, product) = tokio::join!(
        adder.apply(context::current(), a, 3),
        multiplier.apply(context::current(), a, 3)
    );
    sim.check(sum.as_ref().ok() == Some(&(a + 3)), format!("{a} + 3 returned {sum:?}"));
    sim.check(product.as_ref().ok() == Some(&(a * 3)), format!("{a} * 3 returned {product:?}"));
}

/// Goal: a server may host several services, as a key/value server also hosts Raft.
/// Method: two services get 50 concurrent calls each through one endpoint. The server's count must
/// include both.
async fn several_services(sim: Sim) {
    let net = sim.create_network();
    net.add_server("server", calculator_server());
    let end = Arc::new(net.make_end("end"));
    net.connect("end", "server");
    net.enable("end", true);
    let tasks =
        (0..50).map(|a| tokio::spawn(check_sum_and_product_calls(sim.clone(), end.clone(), a)));
    let done = join_all(tasks).await.iter().filter(|task| task.is_ok()).count();
    sim.check(done == 50, format!("{done} clients have finished, expected 50"));
    let count = net.count("server");
    sim.check(count == 100, format!("the server counted {count} requests, expected 100"));
    net.cleanup();
}

/// Goal: the counters are correct whatever happens to a call. Every request counts towards the
/// network's totals, with its bytes. A request counts for the server if its handler started,
/// whether or not it was answered. A reply counts if it was delivered.
/// Method: the test loses calls in every possible way, and computes the expected counters from the
/// calls themselves.
async fn counts_of_lost_calls(sim: Sim) {
    let setup = NetworkWithProbe::make(sim.create_network(), 301);
    setup.net.reliable(false);
    let calls: Vec<_> = (0..300).map(|id| setup.spawn_instant_call(id)).collect();
    let answered = await_call_outcomes(calls).await.iter().filter(|end| end.answered).count();
    setup.net.reliable(true);
    for i in 0..20 {
        sim.check(
            !call_missing_server(setup.net.clone(), i).await,
            "a call to a missing server was answered",
        );
    }
    let interrupted = setup.wait(300);
    setup.wait_for_handler_start(300).await;
    setup.net.enable("end", false);
    sim.check(
        !await_call_outcomes([interrupted]).await[0].answered,
        "a call succeeded although its endpoint was disabled",
    );

    let (count, total) = (setup.net.count("server"), setup.net.total_count());
    let started = setup.probe.started_handler_count();
    sim.check(
        count == started as u64,
        format!("the server counted {count} requests, expected {started}"),
    );
    sim.check(total == 321, format!("the network counted {total} requests in total, expected 321"));
    let marks = (0..300).chain(repeat_n(0, 20)).map(|id| ProbeRequest::Mark { id });
    let requests: u64 =
        marks.chain([ProbeRequest::Wait { id: 300 }]).map(|request| encoded_size(&request)).sum();
    let expected = requests + answered as u64 * encoded_size(&ProbeResponse::Mark(()));
    let bytes = setup.net.total_bytes();
    sim.check(bytes == expected, format!("wrong byte count {bytes}, expected {expected}"));
    setup.net.cleanup();
}

fn encoded_size<T: Serialize>(message: &T) -> u64 {
    labgob::encoded_len(message).expect("a message can be encoded") as u64
}

/// Goal: after `cleanup`, no new call starts, and calls in progress end as they would have.
/// Method: the test cleans up while a call is in its handler, replies are held back, and requests
/// wait on endpoints that reach no server.
async fn network_cleanup_stops_only_new_calls(sim: Sim) {
    let (held_ids, late_ids) = (1..101, 101..121);
    let setup = NetworkWithProbe::make(sim.create_network(), late_ids.end);
    setup.net.long_delays(true);
    let waiting = setup.wait(0);
    setup.wait_for_handler_start(0).await;
    setup.net.long_reordering(true);
    let held: Vec<_> = held_ids.map(|id| setup.spawn_instant_call(id)).collect();
    let dead: Vec<_> =
        (0..20).map(|i| tokio::spawn(call_missing_server(setup.net.clone(), i))).collect();
    // After this sleep the network has accepted all requests, but none of the replies that it
    // delays has arrived.
    sleep(Duration::from_millis(100)).await;
    let cleaned = Instant::now();
    setup.net.cleanup();
    check_calls_fail_immediately(&sim, &setup, late_ids).await;
    setup.probe.release_handlers();
    sim.check(await_call_outcomes([waiting]).await[0].answered, "the clean-up cancelled a handler");
    let held = await_call_outcomes(held).await;
    sim.check(held.iter().all(|end| end.answered), "the clean-up lost a reply that was held back");
    sim.check(held.iter().any(|end| end.at > cleaned), "no reply was held back");
    let dead: Vec<bool> =
        join_all(dead).await.into_iter().map(|end| end.expect("the call does not panic")).collect();
    sim.check(!dead.contains(&true), "a call to a missing server was answered");
}

/// Makes a call on a new endpoint whose server does not exist. Returns whether it was answered.
async fn call_missing_server(net: Network, i: usize) -> bool {
    let end: ClientEnd<ProbeRequest, ProbeResponse> =
        make_connected_end(&net, format!("dead {i}"), "nobody");
    Client::from(end).mark(context::current(), 0).await.is_ok()
}

/// Checks that calls fail at once and are not counted, whether or not their endpoint reaches a
/// server.
async fn check_calls_fail_immediately(sim: &Sim, setup: &NetworkWithProbe, ids: Range<usize>) {
    let net = &setup.net;
    let counted = (net.total_count(), net.count("server"));
    let start = Instant::now();
    for id in ids {
        let answered = setup.client.mark(context::current(), id).await.is_ok();
        sim.check(!answered, "a call was answered after the clean-up");
        let answered = call_missing_server(net.clone(), id).await;
        sim.check(!answered, "a call to a missing server was answered");
    }
    let took = start.elapsed();
    // On the real clock, allow for the time that 40 failing calls may take on a busy machine.
    let at_once =
        took.is_zero() || (sim.clock() == Clock::Real && took < Duration::from_millis(100));
    sim.check(at_once, format!("calls after the clean-up failed only after {took:?}"));
    let now = (net.total_count(), net.count("server"));
    sim.check(
        now == counted,
        format!("calls after the clean-up were counted: the network's counters changed from {counted:?} to {now:?}"),
    );
}
