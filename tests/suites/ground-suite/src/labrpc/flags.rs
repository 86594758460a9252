//! TestFlagsReadOnce: when the network reads its settings, and when it does not read them again.

use std::time::Duration;

use run_protocol::Clock;
use simulator::{Case, Sim, cases};
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep, sleep_until},
};

use super::probe::{CallOutcome, NetworkWithProbe, ProbeServer, await_call_outcomes};

pub(super) const CASES: &[Case] = cases! {
    "labrpc" Extra "TestFlagsReadOnce" network_rechecks_only_endpoint_and_server "";
};

/// The minimum delay of a reply that the network delays in its `long_reordering` mode.
const MIN_REPLY_DELAY: Duration = Duration::from_millis(200);

/// Goal: the network reads the endpoint, the server and the modes when it accepts a request. While
/// the handler runs, it rechecks only the endpoint and the server, every 100 ms and once more when
/// the handler returns. After that it checks nothing.
/// Method: the test changes these settings between the checks.
async fn network_rechecks_only_endpoint_and_server(sim: Sim) {
    an_undeliverable_request_stays_lost(&sim).await;
    a_request_in_flight_is_still_delivered(&sim).await;
    reply_loss_depends_on_the_mode_when_the_request_was_accepted(&sim).await;
    reply_delay_depends_on_the_mode_when_the_request_was_accepted(&sim).await;
    a_delayed_reply_survives_a_disconnection(&sim).await;
    a_disconnection_between_checks_is_harmless(&sim).await;
    a_disconnection_is_noticed_at_the_next_check(&sim).await;
    replacing_the_server_fails_the_call(&sim).await;
    a_handler_outlives_its_server(&sim).await;
    a_crashed_server_cannot_acknowledge(&sim).await;
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// A request that was undeliverable when the network accepted it stays lost, even if it becomes
/// deliverable before the call fails. TestRegression1 does not cover this case, because with the
/// usual delays it enables the endpoint only after all calls have failed.
async fn an_undeliverable_request_stays_lost(sim: &Sim) {
    let _step = sim.begin_step("an undeliverable request stays lost");
    let setup = NetworkWithProbe::make(sim.create_network(), 200);
    setup.net.long_delays(true);
    setup.net.enable("end", false);
    let calls: Vec<_> = (0..200).map(|id| setup.spawn_instant_call(id)).collect();
    sleep(ms(50)).await;
    setup.net.enable("end", true);
    let answered = await_call_outcomes(calls).await.iter().filter(|end| end.answered).count();
    let delivered = setup.probe.started_handler_count();
    sim.check(
        answered == 0 && delivered == 0,
        format!(
            "of 200 undeliverable requests, {delivered} were delivered and {answered} answered"
        ),
    );
}

/// A request that is already in flight reaches its handler even if the endpoint is disabled
/// meanwhile.
async fn a_request_in_flight_is_still_delivered(sim: &Sim) {
    let _step = sim.begin_step("a request in flight is still delivered");
    // Try up to 50 times. On the virtual clock, about a hundred requests are in flight when the
    // first attempt disables the endpoint. On the real clock, the sleep may last so long that none
    // is.
    for _ in 0..50 {
        let setup = NetworkWithProbe::make(sim.create_network(), 200);
        setup.net.reliable(false);
        let calls: Vec<_> = (0..200).map(|id| setup.spawn_instant_call(id)).collect();
        sleep(ms(10)).await;
        setup.net.enable("end", false);
        let cut = Instant::now();
        let ended = await_call_outcomes(calls).await;
        let is_late = |id: usize| setup.probe.handler_start_time(id).is_some_and(|at| at > cut);
        let late: Vec<usize> = (0..200).filter(|&id| is_late(id)).collect();
        let answered = late.iter().any(|&id| ended[id].answered);
        sim.check(
            !answered,
            "a call was answered although its handler started after the disconnection",
        );
        if !late.is_empty() {
            return;
        }
    }
    sim.fail("requests in flight were dropped when their endpoint was disabled");
}

/// Starts 300 calls whose handlers block, and waits until each request has reached its handler or
/// is lost.
async fn start_blocked_calls(setup: &NetworkWithProbe) -> Vec<JoinHandle<CallOutcome>> {
    let calls: Vec<_> = (0..300).map(|id| setup.wait(id)).collect();
    setup.wait_until_delivered_or_lost(&calls).await;
    calls
}

/// Whether a reply can be lost depends on whether the network was reliable when it accepted the
/// request. About 270 requests arrive in unreliable mode, and the chance that none of their replies
/// is lost is one in 10^12.
async fn reply_loss_depends_on_the_mode_when_the_request_was_accepted(sim: &Sim) {
    let _step = sim.begin_step(
        "a reply can be lost only if the network was unreliable at the time of the request",
    );
    for reliable in [false, true] {
        let setup = NetworkWithProbe::make(sim.create_network(), 300);
        setup.net.reliable(reliable);
        let calls = start_blocked_calls(&setup).await;
        setup.net.reliable(!reliable);
        setup.probe.release_handlers();
        let answered = await_call_outcomes(calls).await.iter().filter(|end| end.answered).count();
        let lost = setup.probe.started_handler_count() - answered;
        sim.check(
            (lost == 0) == reliable,
            format!("{lost} replies were lost for requests sent with reliable = {reliable}"),
        );
    }
}

/// Whether a reply can be delayed depends on whether `long_reordering` was on when the network
/// accepted the request.
async fn reply_delay_depends_on_the_mode_when_the_request_was_accepted(sim: &Sim) {
    let _step = sim
        .begin_step("a reply can be delayed only if reordering was on at the time of the request");
    for reordering in [false, true] {
        let setup = NetworkWithProbe::make(sim.create_network(), 300);
        setup.net.long_reordering(reordering);
        let calls = start_blocked_calls(&setup).await;
        setup.net.long_reordering(!reordering);
        let released = Instant::now();
        setup.probe.release_handlers();
        let held = await_call_outcomes(calls)
            .await
            .iter()
            .filter(|end| end.at - released >= MIN_REPLY_DELAY)
            .count();
        sim.check(
            (held > 0) == reordering,
            format!("{held} replies were delayed for requests sent with reordering = {reordering}"),
        );
    }
}

/// A reply that `long_reordering` has delayed arrives even if the endpoint is disabled and the
/// server is deleted during the delay.
async fn a_delayed_reply_survives_a_disconnection(sim: &Sim) {
    let _step = sim.begin_step("a delayed reply survives a disconnection");
    let setup = NetworkWithProbe::make(sim.create_network(), 200);
    setup.net.long_reordering(true);
    let calls: Vec<_> = (0..200).map(|id| setup.spawn_instant_call(id)).collect();
    // After half of `MIN_REPLY_DELAY`, all handlers have run and the prompt replies have arrived.
    sleep(MIN_REPLY_DELAY / 2).await;
    setup.net.enable("end", false);
    setup.net.delete_server("server");
    let cut = Instant::now();
    let ended = await_call_outcomes(calls).await;
    sim.check(ended.iter().all(|end| end.answered), "a reply that was held back was lost");
    sim.check(ended.iter().any(|end| end.at > cut), "no reply was held back");
}

/// Starts a handler that takes `millis` milliseconds, and waits until 140 ms into it, which is
/// between two of the network's checks.
async fn start_call_and_wait_140_ms(
    sim: &Sim,
    millis: u64,
) -> (NetworkWithProbe, JoinHandle<CallOutcome>, Instant) {
    let setup = NetworkWithProbe::make(sim.create_network(), 1);
    let call = setup.work(0, millis);
    let start = setup.wait_for_handler_start(0).await;
    sleep_until(start + ms(140)).await;
    (setup, call, start)
}

/// Returns whether the call was answered, and how long after the start of its handler it ended.
async fn await_outcome_and_duration(
    call: JoinHandle<CallOutcome>,
    start: Instant,
) -> (bool, Duration) {
    let end = await_call_outcomes([call]).await.remove(0);
    (end.answered, end.at - start)
}

/// Checks that the call failed at `expected` after the start of its handler. The time must be exact
/// on the virtual clock, and before the network's next check on the real clock.
#[track_caller]
fn check_failed_at(sim: &Sim, outcome: (bool, Duration), expected: Duration) {
    let (answered, at) = outcome;
    sim.check(
        !answered,
        "a call succeeded although its endpoint was disabled or its server was gone",
    );
    let in_time = match sim.clock() {
        Clock::Virtual => at == expected,
        Clock::Real => (expected..expected + ms(100)).contains(&at),
    };
    sim.check(in_time, format!("an interrupted call failed after {at:?}, expected {expected:?}"));
}

/// The network checks the endpoint every 100 ms while a handler runs. Disabling the endpoint and
/// enabling it again between two checks does not affect the call.
async fn a_disconnection_between_checks_is_harmless(sim: &Sim) {
    let _step = sim.begin_step("a disconnection between checks is harmless");
    let (setup, call, start) = start_call_and_wait_140_ms(sim, 250).await;
    setup.net.enable("end", false);
    sleep_until(start + ms(160)).await;
    setup.net.enable("end", true);
    let (answered, _) = await_outcome_and_duration(call, start).await;
    sim.check(answered, "a call failed because of a disconnection that began and ended between two of the network's periodic checks");
}

/// If the endpoint is disabled at one of the checks that the network makes every 100 ms, the call
/// fails, even if the endpoint is enabled again before the handler returns.
async fn a_disconnection_is_noticed_at_the_next_check(sim: &Sim) {
    let _step = sim.begin_step("a disconnection is noticed at the network's next periodic check");
    let (setup, call, start) = start_call_and_wait_140_ms(sim, 350).await;
    setup.net.enable("end", false);
    sleep_until(start + ms(260)).await;
    setup.net.enable("end", true);
    check_failed_at(sim, await_outcome_and_duration(call, start).await, ms(200));
}

/// A call fails if its server is replaced by a new server with the same name while the handler
/// runs. The new server does not receive the request.
async fn replacing_the_server_fails_the_call(sim: &Sim) {
    let _step = sim.begin_step("replacing the server fails the call");
    let (setup, call, start) = start_call_and_wait_140_ms(sim, 350).await;
    setup.net.add_server("server", ProbeServer::new(1).to_labrpc_server());
    check_failed_at(sim, await_outcome_and_duration(call, start).await, ms(200));
    let count = setup.net.count("server");
    sim.check(count == 0, format!("the new server handled {count} requests, expected 0"));
}

/// If a server is deleted while a handler runs, the call fails, but the handler runs to completion.
async fn a_handler_outlives_its_server(sim: &Sim) {
    let _step = sim.begin_step("a handler outlives its server");
    let (setup, call, start) = start_call_and_wait_140_ms(sim, 350).await;
    setup.net.delete_server("server");
    check_failed_at(sim, await_outcome_and_duration(call, start).await, ms(200));
    sim.check(setup.probe.handler_end_time(0).is_none(), "a 350 ms handler finished within 300 ms");
    sleep_until(start + ms(450)).await;
    let ended = setup.probe.handler_end_time(0).map(|at| at - start);
    sim.check(
        ended.is_some_and(|at| at >= ms(350)),
        "the handler of a deleted server was cancelled",
    );
}

/// The network checks the endpoint and the server once more when a handler returns. If the endpoint
/// was disabled or the server was deleted since the last periodic check, the reply is dropped, and
/// the call fails as soon as the handler returns.
async fn a_crashed_server_cannot_acknowledge(sim: &Sim) {
    let _step = sim.begin_step("a crashed server cannot acknowledge");
    for cut in ["the end", "the server"] {
        let (setup, call, start) = start_call_and_wait_140_ms(sim, 170).await;
        if cut == "the end" {
            setup.net.enable("end", false);
        } else {
            setup.net.delete_server("server");
        }
        check_failed_at(sim, await_outcome_and_duration(call, start).await, ms(170));
    }
}
