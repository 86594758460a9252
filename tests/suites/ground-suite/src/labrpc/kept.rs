//! TestKeptRequests: requests that a test holds back, and what happens to them.

use std::time::Duration;

use simulator::{Case, Sim, cases};
use tokio::time::{Instant, sleep};

use super::probe::{ProbeServer, Setup, ends};

pub(super) const CASES: &[Case] = cases! {
    "labrpc" Extra "TestKeptRequests" kept_requests "";
};

/// Longer than any request takes that is not held back, and longer than the caller of a held
/// request waits.
const SOON: Duration = Duration::from_millis(200);

/// Goal: a test can hold back the requests of one end and deliver them later, oldest first, without
/// affecting other requests.
/// Method: the handler marks each request that is delivered.
async fn kept_requests(sim: Sim) {
    some_pass_and_the_others_wait(&sim).await;
    nothing_is_kept_without_a_way(&sim).await;
    what_is_kept_needs_its_end_and_its_server(&sim).await;
}

/// Waits until `count` requests are held back.
async fn all_kept(sim: &Sim, setup: &Setup, count: usize) {
    let start = Instant::now();
    while setup.net.kept("end") < count {
        let kept = setup.net.kept("end");
        sim.check(start.elapsed() < SOON, format!("{kept} requests are kept, expected {count}"));
        sleep(Duration::from_millis(1)).await;
    }
}

/// The numbers of the requests that have been delivered, up to `calls`.
fn delivered(setup: &Setup, calls: usize) -> Vec<usize> {
    (0..calls).filter(|&id| setup.probe.started(id).is_some()).collect()
}

async fn some_pass_and_the_others_wait(sim: &Sim) {
    let _step = sim.step("some requests pass and the others wait");
    let setup = Setup::make(sim.network(), 8);
    setup.net.keep_requests("end", 2);
    let mut answered = Vec::new();
    for id in 0..6 {
        let call = setup.mark(id);
        answered.extend(ends([call]).await.iter().map(|end| end.answered));
    }
    sim.check(
        answered == [true, true, false, false, false, false],
        format!("answered: {answered:?}"),
    );
    sim.check(delivered(&setup, 6) == [0, 1], format!("delivered: {:?}", delivered(&setup, 6)));
    // Deliver the oldest three of four. The fourth stays held even after the network stops holding
    // new requests.
    setup.net.deliver_kept("end", 3);
    sleep(SOON).await;
    sim.check(
        delivered(&setup, 6) == [0, 1, 2, 3, 4],
        format!("delivered: {:?}", delivered(&setup, 6)),
    );
    setup.net.keep_no_requests("end");
    let passed = ends([setup.mark(6)]).await[0].answered;
    sim.check(passed, "a request was not answered after the last one had been kept");
    let kept = setup.net.kept("end");
    sim.check(kept == 1, format!("{kept} requests are kept, expected 1"));
    setup.net.deliver_kept("end", usize::MAX);
    sleep(SOON).await;
    sim.check(delivered(&setup, 7).len() == 7, format!("delivered: {:?}", delivered(&setup, 7)));
}

async fn nothing_is_kept_without_a_way(sim: &Sim) {
    let _step = sim.step("nothing is kept without a way");
    let setup = Setup::make(sim.network(), 1);
    setup.net.keep_requests("end", 0);
    setup.net.enable("end", false);
    let answered = ends([setup.mark(0)]).await[0].answered;
    let kept = setup.net.kept("end");
    sim.check(
        !answered && kept == 0,
        format!("a request into nothing was answered or kept ({kept})"),
    );
}

/// A request that was held for a replaced server does not reach its successor, and a disabled end
/// delivers nothing.
async fn what_is_kept_needs_its_end_and_its_server(sim: &Sim) {
    let _step = sim.step("what is kept needs its end and its server");
    for cut in ["the end", "the server"] {
        let setup = Setup::make(sim.network(), 1);
        setup.net.keep_requests("end", 0);
        let call = setup.mark(0);
        all_kept(sim, &setup, 1).await;
        let next = ProbeServer::new(1);
        if cut == "the end" {
            setup.net.enable("end", false);
        } else {
            setup.net.add_server("server", next.server());
        }
        setup.net.deliver_kept("end", 1);
        sleep(SOON).await;
        let late = setup.probe.started(0).or(next.started(0));
        sim.check(late.is_none(), format!("a kept request was delivered although {cut} has gone"));
        sim.check(!ends([call]).await[0].answered, "a kept request was answered");
    }
}
