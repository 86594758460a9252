//! TestKeptRequests: tests of the network's feature that holds requests back instead of delivering
//! them, until a test asks for their delivery.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use super::probe::{NetworkWithProbe, ProbeServer, await_call_outcomes};

pub(super) const CASES: &[Case] = cases! {
    "labrpc" Extra "TestKeptRequests" held_back_requests "";
};

/// A wait that is long enough for a normal request to be delivered, and for the call of a held-back
/// request to fail.
const DELIVERY_TIMEOUT: Duration = Duration::from_millis(200);

/// Goal: a test can hold back the requests of one endpoint and deliver them later, oldest first,
/// without affecting other requests.
/// Method: the handler records each request that is delivered.
async fn held_back_requests(sim: Sim) {
    requests_past_the_limit_are_held(&sim).await;
    a_disabled_end_holds_no_requests(&sim).await;
    held_requests_are_lost_if_endpoint_or_server_is_gone(&sim).await;
}

/// Waits until `count` requests are held back.
async fn wait_until_held(sim: &Sim, setup: &NetworkWithProbe, count: usize) {
    let start = Instant::now();
    while setup.net.kept("end") < count {
        let kept = setup.net.kept("end");
        sim.check(
            start.elapsed() < DELIVERY_TIMEOUT,
            format!("{kept} requests are held, expected {count}"),
        );
        sleep(Duration::from_millis(1)).await;
    }
}

/// Returns the IDs below `calls` whose requests have been delivered.
fn delivered_request_ids(setup: &NetworkWithProbe, calls: usize) -> Vec<usize> {
    (0..calls).filter(|&id| setup.probe.handler_start_time(id).is_some()).collect()
}

/// `keep_requests(end, 2)` lets two requests through and holds back all later ones, until
/// `deliver_kept` delivers them.
async fn requests_past_the_limit_are_held(sim: &Sim) {
    let _step = sim.begin_step("two requests pass, and the network holds back the later ones");
    let setup = NetworkWithProbe::make(sim.create_network(), 8);
    setup.net.keep_requests("end", 2);
    let mut answered = Vec::new();
    for id in 0..6 {
        let call = setup.spawn_instant_call(id);
        answered.extend(await_call_outcomes([call]).await.iter().map(|end| end.answered));
    }
    sim.check(
        answered == [true, true, false, false, false, false],
        format!("answered: {answered:?}"),
    );
    sim.check(
        delivered_request_ids(&setup, 6) == [0, 1],
        format!("delivered: {:?}", delivered_request_ids(&setup, 6)),
    );
    // Deliver the oldest three of four. The fourth stays held even after the network stops holding
    // new requests.
    setup.net.deliver_kept("end", 3);
    sleep(DELIVERY_TIMEOUT).await;
    sim.check(
        delivered_request_ids(&setup, 6) == [0, 1, 2, 3, 4],
        format!("delivered: {:?}", delivered_request_ids(&setup, 6)),
    );
    setup.net.keep_no_requests("end");
    let passed = await_call_outcomes([setup.spawn_instant_call(6)]).await[0].answered;
    sim.check(passed, "a request was not answered after the network stopped holding requests");
    let kept = setup.net.kept("end");
    sim.check(kept == 1, format!("{kept} requests are held, expected 1"));
    setup.net.deliver_kept("end", usize::MAX);
    sleep(DELIVERY_TIMEOUT).await;
    sim.check(
        delivered_request_ids(&setup, 7).len() == 7,
        format!("delivered: {:?}", delivered_request_ids(&setup, 7)),
    );
}

/// A request on a disabled endpoint is lost, and is not held back for later delivery.
async fn a_disabled_end_holds_no_requests(sim: &Sim) {
    let _step =
        sim.begin_step("a request on a disabled endpoint is lost instead of being held back");
    let setup = NetworkWithProbe::make(sim.create_network(), 1);
    setup.net.keep_requests("end", 0);
    setup.net.enable("end", false);
    let answered = await_call_outcomes([setup.spawn_instant_call(0)]).await[0].answered;
    let kept = setup.net.kept("end");
    sim.check(
        !answered && kept == 0,
        format!("a request on a disabled endpoint should be lost, but it was answered or held back; {kept} requests are held back"),
    );
}

/// A request that was held back is not delivered if its server has been replaced or its endpoint
/// has been disabled in the meantime.
async fn held_requests_are_lost_if_endpoint_or_server_is_gone(sim: &Sim) {
    let _step = sim
        .begin_step("a held-back request is not delivered once its endpoint or its server is gone");
    for cut in ["the endpoint", "the server"] {
        let setup = NetworkWithProbe::make(sim.create_network(), 1);
        setup.net.keep_requests("end", 0);
        let call = setup.spawn_instant_call(0);
        wait_until_held(sim, &setup, 1).await;
        let successor = ProbeServer::new(1);
        if cut == "the endpoint" {
            setup.net.enable("end", false);
        } else {
            setup.net.add_server("server", successor.to_labrpc_server());
        }
        setup.net.deliver_kept("end", 1);
        sleep(DELIVERY_TIMEOUT).await;
        let late = setup.probe.handler_start_time(0).or(successor.handler_start_time(0));
        sim.check(late.is_none(), format!("a held request was delivered although {cut} was gone"));
        sim.check(!await_call_outcomes([call]).await[0].answered, "a held request was answered");
    }
}
