//! Goal: a call that its caller takes along its way is like any other, whatever becomes of the caller, the handler
//! and the server. Method: each of them gives up once, on a network without delays, on the virtual clock.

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

#[tarpc::service]
trait Bell {
    /// Rings after so many milliseconds.
    async fn ring(after: u64) -> u32;
    async fn crack();
}

type Client = BellClient<ClientEnd<BellRequest, BellResponse>>;

#[derive(Clone, Default)]
struct Tower(Arc<AtomicU32>);

impl Bell for Tower {
    async fn ring(self, _: context::Context, after: u64) -> u32 {
        sleep(Duration::from_millis(after)).await;
        self.0.fetch_add(1, Ordering::Relaxed) + 1
    }

    async fn crack(self, _: context::Context) {
        panic!("the bell is cracked, as it should be in this test");
    }
}

fn tower() -> (Network, Tower, Client) {
    let (net, tower) = (Network::new(1, Latency::None), Tower::default());
    let bell = tower.clone();
    let service =
        Service::new("Bell", move |ctx, request| bell.clone().serve().serve(ctx, request));
    net.add_server("tower", Server::new().with(service));
    let end = net.make_end("end");
    net.connect("end", "tower");
    net.enable("end", true);
    (net, tower, end.client().attended().into())
}

#[tokio::test(start_paused = true)]
async fn a_caller_that_gives_up_stops_nothing() {
    let (_net, tower, client) = tower();
    let given_up = timeout(Duration::from_millis(5), client.ring(context::current(), 50)).await;
    assert!(given_up.is_err(), "{given_up:?}");
    sleep(Duration::from_millis(60)).await;
    assert_eq!(tower.0.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn an_answer_wakes_its_caller_once() {
    let (_net, _tower, client) = tower();
    let mut work = pin!(async {
        client.ring(context::current(), 5).await.expect("the tower answers");
        sleep(Duration::from_millis(50)).await;
    });
    let mut polls = 0;
    poll_fn(|cx| {
        polls += 1;
        work.as_mut().poll(cx)
    })
    .await;
    assert_eq!(polls, 3, "the beginning, the answer, and the end of the sleep after it");
}

#[tokio::test]
async fn a_handler_that_panics_ends_its_call_only() {
    let (_net, _tower, client) = tower();
    client.crack(context::current()).await.expect_err("there is no answer");
    assert_eq!(client.ring(context::current(), 0).await.expect("the next one is answered"), 1);
}

#[tokio::test(start_paused = true)]
async fn a_server_that_is_gone_is_noticed_at_the_next_look() {
    let ways: [fn(&Network); 3] = [
        |net| net.delete_server("tower"),
        |net| net.add_server("tower", Server::new()),
        |net| net.enable("end", false),
    ];
    for goes in ways {
        let (net, tower, client) = tower();
        let start = Instant::now();
        let call = tokio::spawn(async move { client.ring(context::current(), 300).await });
        sleep(Duration::from_millis(130)).await;
        goes(&net);
        call.await.expect("the caller goes on").expect_err("there is no answer");
        assert_eq!(start.elapsed().as_millis(), 200);
        // The handler runs on to its end, for nobody.
        sleep(Duration::from_millis(150)).await;
        assert_eq!(tower.0.load(Ordering::Relaxed), 1);
    }
}

/// Goal: nobody hears what a server says that is cut off by then, and a cut that nobody has seen costs nothing. Method:
/// both between two looks, which are 100 ms apart.
#[tokio::test(start_paused = true)]
async fn an_answer_counts_if_its_server_is_there() {
    for (after, comes_back) in [(170, false), (250, true)] {
        let (net, _tower, client) = tower();
        let start = Instant::now();
        let call = tokio::spawn(async move { client.ring(context::current(), after).await });
        sleep(Duration::from_millis(130)).await;
        net.enable("end", false);
        sleep(Duration::from_millis(20)).await;
        net.enable("end", comes_back);
        let is_answered = call.await.expect("the caller goes on").is_ok();
        assert_eq!((is_answered, start.elapsed().as_millis()), (comes_back, after.into()));
    }
}

/// Goal: a network holds replies back in that mode, and does nothing after its end. Method: twenty calls, of which most
/// are held back, and one that is too late.
#[tokio::test(start_paused = true)]
async fn replies_are_held_back_until_the_network_ends() {
    let (net, tower, client) = tower();
    net.long_reordering(true);
    let mut held = 0;
    for _ in 0..20 {
        let start = Instant::now();
        client.ring(context::current(), 0).await.expect("it is only late");
        held += usize::from(start.elapsed() >= Duration::from_millis(200));
    }
    assert!((5..20).contains(&held), "of 20 replies, {held} were held back");
    net.cleanup();
    client.ring(context::current(), 0).await.expect_err("there is no network");
    assert_eq!(tower.0.load(Ordering::Relaxed), 20);
}

/// Makes calls on a network for a process that has none.
struct Carriers([End; 2]);

impl Carrier for Carriers {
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

/// Goal: a process without a network has the same answers as one with it, and none where there is none. Method: two
/// ends, of which one leads to nobody.
#[tokio::test(start_paused = true)]
async fn calls_can_be_carried_by_somebody_else() {
    let (net, _tower, _) = tower();
    let [nowhere, end] = ["nowhere", "another"].map(|name| net.make_end(name));
    net.connect("another", "tower");
    net.enable("another", true);
    let carriers = Arc::new(Carriers([nowhere, end]));
    for (number, server) in [(0, None), (1, Some("tower"))] {
        let end = End::carried(carriers.clone(), number).client();
        assert_eq!(end.server_name().as_deref(), server);
        assert_eq!(Client::from(end).ring(context::current(), 0).await.is_ok(), server.is_some());
    }
}
