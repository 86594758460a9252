//! The first five official tests: one client, one call after the other.

use std::time::Duration;

use run_protocol::Clock;
use simulator::{Case, Sim, cases};
use tarpc::context;
use tokio::time::Instant;

use super::junk::{Client, JunkArgs, NetworkWithServer, call_and_check_handler2};

pub(super) const CASES: &[Case] = cases! {
    "labrpc" Official "TestBasic" basic "";
    "labrpc" Official "TestTypes" types "";
    "labrpc" Official "TestDisconnect" disconnect "";
    "labrpc" Official "TestCounts" counts "";
    "labrpc" Official "TestBytes" bytes "";
};

/// The number of calls that `TestCounts` makes, and that `TestBytes` makes in each direction.
const CALLS_PER_TEST: i64 = 17;

/// Calls handler 1 with `text`, and checks that the reply is the number `expected`.
async fn call_handler1_and_check_reply(sim: &Sim, client: &Client, text: &str, expected: i64) {
    let _step = sim.begin_step(format!("handler1({text})"));
    let reply = client.handler1(context::current(), text.into()).await.ok();
    sim.check(
        reply == Some(expected),
        format!("wrong reply {reply:?} from handler1, expected {expected}"),
    );
}

/// Goal: a call reaches its handler, and the reply reaches the caller.
/// Method: two handlers convert between a string and a number.
async fn basic(sim: Sim) {
    let setup = NetworkWithServer::make(&sim, "server99");
    let client = setup.create_client("end1-99");
    call_and_check_handler2(&sim, &client, 111).await;
    call_handler1_and_check_reply(&sim, &client, "9099", 9099).await;
    setup.net.cleanup();
}

/// Goal: each handler gets arguments of its own type.
/// Method: two handlers differ only in their argument type. A `Box` replaces Go's pointer. The
/// compiler has already checked that the arguments match the handler.
async fn types(sim: Sim) {
    let setup = NetworkWithServer::make(&sim, "server99");
    let client = setup.create_client("end1-99");
    let reply = client.handler4(context::current(), Box::new(JunkArgs { number: 0 })).await.ok();
    let text = reply.map(|reply| reply.text);
    sim.check(text.as_deref() == Some("pointer"), format!("wrong reply {text:?} from handler4"));
    let reply = client.handler5(context::current(), JunkArgs { number: 0 }).await.ok();
    let text = reply.map(|reply| reply.text);
    sim.check(text.as_deref() == Some("no pointer"), format!("wrong reply {text:?} from handler5"));
    setup.net.cleanup();
}

/// Goal: no call gets through a disabled endpoint.
/// Method: the client calls before and after the endpoint is enabled.
async fn disconnect(sim: Sim) {
    let setup = NetworkWithServer::make(&sim, "server99");
    let client = setup.create_disabled_client("end1-99");
    let start = Instant::now();
    let reply = client.handler2(context::current(), 111).await.ok();
    let took = start.elapsed();
    sim.check(reply.is_none(), format!("unexpected reply {reply:?} from a disconnected server"));
    // In the course's network model, this call fails within 99 ms, but the original test does not
    // check this. Enforce the limit on the virtual clock, with 1 ms more for the request's travel
    // time.
    let in_time = took <= Duration::from_millis(99 + 1) || sim.clock() == Clock::Real;
    sim.check(in_time, format!("a call to a disconnected server failed only after {took:?}"));
    setup.net.enable("end1-99", true);
    call_handler1_and_check_reply(&sim, &client, "9099", 9099).await;
    setup.net.cleanup();
}

/// Goal: the server's count equals the number of requests that it handled.
/// Method: the client makes 17 calls.
async fn counts(sim: Sim) {
    let setup = NetworkWithServer::make(&sim, 99);
    let client = setup.create_client("end1-99");
    for number in 0..CALLS_PER_TEST {
        call_and_check_handler2(&sim, &client, number).await;
    }
    let count = setup.handled_request_count();
    sim.check(count == 17, format!("the server counted {count} requests, expected 17"));
    setup.net.cleanup();
}

/// Goal: the network counts the payload bytes and little more, in both directions.
/// Method: the client makes 17 calls with a long argument, and then 17 with a long reply.
async fn bytes(sim: Sim) {
    let setup = NetworkWithServer::make(&sim, 99);
    let client = setup.create_client("end1-99");
    let text = "1234".repeat(71);
    for _ in 0..CALLS_PER_TEST {
        let reply = client.handler6(context::current(), text.clone()).await.ok();
        sim.check(reply == Some(284), format!("wrong reply {reply:?} from handler6, expected 284"));
    }
    let request_bytes = setup.net.total_bytes();
    sim.check(
        (4828..=6000).contains(&request_bytes),
        format!("wrong byte count {request_bytes}, expected 4828 to 6000"),
    );
    for _ in 0..CALLS_PER_TEST {
        let reply = client.handler7(context::current(), 107).await.ok();
        let length = reply.as_ref().map(String::len);
        sim.check(
            length == Some(107),
            format!("wrong length {length:?} from handler7, expected 107"),
        );
    }
    let reply_bytes = setup.net.total_bytes() - request_bytes;
    sim.check(
        (1800..=2500).contains(&reply_bytes),
        format!("wrong byte count {reply_bytes}, expected 1800 to 2500"),
    );
    setup.net.cleanup();
}
