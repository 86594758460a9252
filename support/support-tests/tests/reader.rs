//! Checks that a reader of a traced run sees the sender and the receiver of each message. This test
//! needs its own process, because the tracing subscriber is global.

use std::sync::{Arc, Mutex};

use labrpc::{Latency, Message, Network, Server, Service};
use tracing::{Event, Metadata, Subscriber, span};

/// A tracing subscriber that makes the run count as traced.
struct NoOpSubscriber;

impl Subscriber for NoOpSubscriber {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn event(&self, _: &Event<'_>) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

#[tokio::test(start_paused = true)]
async fn the_trace_callback_receives_requests_and_replies() {
    let _recorded = tracing::subscriber::set_default(NoOpSubscriber);
    let net = Network::new(1, Latency::Jitter);
    net.add_server(
        "server",
        Server::new().with(Service::elsewhere(|_, _| Box::pin(async { vec![2] }))),
    );
    let end = net.make_end("end");
    net.connect("end", "server");
    net.set_owner("end", "client");
    net.enable("end", true);
    let seen = Arc::new(Mutex::new(Vec::new()));
    let noted = seen.clone();
    net.read_by(move |Message { from, to, bytes, is_reply }| {
        let message = format!("{from} to {to}: {bytes:?}, {is_reply}");
        noted.lock().expect("nobody panics").push(message);
    });
    assert_eq!(end.forward("Any.thing", vec![1]).await, Some(vec![2]));
    let seen = seen.lock().expect("nobody panics");
    assert_eq!(*seen, ["client to server: [1], false", "server to client: [2], true"]);
}
