//! Checks that a call that runs in its caller's task behaves like any other when the caller gives
//! up, the handler panics, or the server is removed.

use std::{
    future::poll_fn,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use labrpc::{Carrier, ClientEnd, End, Latency, Network, Server, Service};
use tarpc::{context, server::Serve};
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};

/// A test service with one method that replies after a delay, and one that panics.
#[tarpc::service]
trait Bell {
    /// Waits for `after` milliseconds, and returns the number of calls completed so far.
    async fn ring(after: u64) -> u32;
    async fn crash();
}

type Client = BellClient<ClientEnd<BellRequest, BellResponse>>;

#[derive(Clone, Default)]
struct BellServer(Arc<AtomicU32>);

impl Bell for BellServer {
    async fn ring(self, _: context::Context, after: u64) -> u32 {
        sleep(Duration::from_millis(after)).await;
        self.0.fetch_add(1, Ordering::Relaxed) + 1
    }

    async fn crash(self, _: context::Context) {
        panic!("this handler panics on purpose");
    }
}

/// Starts a network with one server of the `Bell` test service. Returns the network, the server and
/// a client.
fn start_bell_server() -> (Network, BellServer, Client) {
    let (net, bell_server) = (Network::new(1, Latency::None), BellServer::default());
    let bell = bell_server.clone();
    let service =
        Service::new("Bell", move |ctx, request| bell.clone().serve().serve(ctx, request));
    net.add_server("tower", Server::new().with(service));
    let end = net.make_end("end");
    net.connect("end", "tower");
    net.enable("end", true);
    (net, bell_server, end.client().attended().into())
}

#[tokio::test(start_paused = true)]
async fn a_dropped_call_still_runs_its_handler() {
    let (_net, bell_server, client) = start_bell_server();
    let given_up = timeout(Duration::from_millis(5), client.ring(context::current(), 50)).await;
    assert!(given_up.is_err(), "{given_up:?}");
    sleep(Duration::from_millis(60)).await;
    assert_eq!(bell_server.0.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn an_answer_wakes_its_caller_once() {
    let (_net, _server, client) = start_bell_server();
    let mut work = pin!(async {
        client.ring(context::current(), 5).await.expect("the server replies");
        sleep(Duration::from_millis(50)).await;
    });
    let mut polls = 0;
    poll_fn(|cx| {
        polls += 1;
        work.as_mut().poll(cx)
    })
    .await;
    assert_eq!(
        polls, 3,
        "expected one poll at the start, one for the reply, and one after the sleep"
    );
}

#[tokio::test]
async fn a_panic_in_a_handler_does_not_affect_the_next_call() {
    let (_net, _server, client) = start_bell_server();
    client.crash(context::current()).await.expect_err("there is no answer");
    assert_eq!(client.ring(context::current(), 0).await.expect("the next call succeeds"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_deleted_server_is_noticed_at_the_next_liveness_check() {
    let ways: [fn(&Network); 3] = [
        |net| net.delete_server("tower"),
        |net| net.add_server("tower", Server::new()),
        |net| net.enable("end", false),
    ];
    for goes in ways {
        let (net, bell_server, client) = start_bell_server();
        let start = Instant::now();
        let call = tokio::spawn(async move { client.ring(context::current(), 300).await });
        sleep(Duration::from_millis(130)).await;
        goes(&net);
        call.await.expect("the caller does not panic").expect_err("there is no answer");
        assert_eq!(start.elapsed().as_millis(), 200);
        // The handler still runs to completion, although its reply is dropped.
        sleep(Duration::from_millis(150)).await;
        assert_eq!(bell_server.0.load(Ordering::Relaxed), 1);
    }
}

/// Both disconnections happen between two liveness checks. The reply is lost only if the end is
/// still disabled when the handler returns.
#[tokio::test(start_paused = true)]
async fn a_reply_is_delivered_only_if_the_end_is_enabled() {
    for (after, comes_back) in [(170, false), (250, true)] {
        let (net, _server, client) = start_bell_server();
        let start = Instant::now();
        let call = tokio::spawn(async move { client.ring(context::current(), after).await });
        sleep(Duration::from_millis(130)).await;
        net.enable("end", false);
        sleep(Duration::from_millis(20)).await;
        net.enable("end", comes_back);
        let is_answered = call.await.expect("the caller does not panic").is_ok();
        assert_eq!((is_answered, start.elapsed().as_millis()), (comes_back, after.into()));
    }
}

/// Long reordering must delay most of twenty replies, and a call after `cleanup` must fail.
#[tokio::test(start_paused = true)]
async fn reordering_delays_replies_and_cleanup_fails_calls() {
    let (net, bell_server, client) = start_bell_server();
    net.long_reordering(true);
    let mut held = 0;
    for _ in 0..20 {
        let start = Instant::now();
        client.ring(context::current(), 0).await.expect("a delayed reply still arrives");
        held += usize::from(start.elapsed() >= Duration::from_millis(200));
    }
    assert!((5..20).contains(&held), "of 20 replies, {held} were held back");
    net.cleanup();
    client.ring(context::current(), 0).await.expect_err("there is no network");
    assert_eq!(bell_server.0.load(Ordering::Relaxed), 20);
}

/// Forwards calls to a network, on behalf of a process that has none.
struct Forwarder([End; 2]);

impl Carrier for Forwarder {
    fn call(&self, end: u64, method: &str, request: Vec<u8>) -> oneshot::Receiver<Vec<u8>> {
        let (way, (reply_to, reply)) =
            (self.0[end as usize].forward(method, request), oneshot::channel());
        tokio::spawn(async move { way.await.map(|reply| reply_to.send(reply)) });
        reply
    }

    fn server_name(&self, end: u64) -> Option<String> {
        self.0[end as usize].client::<BellRequest, BellResponse>().server_name()
    }
}

/// Forwarded calls must have the same outcomes as direct ones, including on an unconnected end.
#[tokio::test(start_paused = true)]
async fn a_carrier_forwards_calls() {
    let (net, _server, _) = start_bell_server();
    let [nowhere, end] = ["nowhere", "another"].map(|name| net.make_end(name));
    net.connect("another", "tower");
    net.enable("another", true);
    let carriers = Arc::new(Forwarder([nowhere, end]));
    for (number, server) in [(0, None), (1, Some("tower"))] {
        let end = End::carried(carriers.clone(), number).client();
        assert_eq!(end.server_name().as_deref(), server);
        assert_eq!(Client::from(end).ring(context::current(), 0).await.is_ok(), server.is_some());
    }
}
