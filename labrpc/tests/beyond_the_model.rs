//! Goal: the means of extra tests beyond the official model do what they say, or these tests would pass without having
//! tried anything. Method: servers that note what they
//! hear, and answer with their names, on the virtual clock.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use labgob::fields::Contents;
use labrpc::{Chance, Chooser, Draw, End, Faults, Latency, Listener, Network, Server, Service};
use tokio::{
    task::JoinHandle,
    time::{Instant, sleep, timeout},
};

/// Longer than any request takes that nothing keeps back.
const SOON: Duration = Duration::from_millis(200);

/// A request that a server has got: the server, the request, and the time.
type Arrival = (&'static str, Vec<u8>, Instant);

/// What all servers have got.
#[derive(Clone, Default)]
struct Heard(Arc<Mutex<Vec<Arrival>>>);

impl Heard {
    fn server(&self, name: &'static str) -> Server {
        let heard = self.clone();
        Server::new().with(Service::elsewhere(move |_, request| {
            heard.0.lock().expect("nobody panics").push((name, request, Instant::now()));
            Box::pin(async { name.into() })
        }))
    }

    /// Each server with its requests, as `old 1 2`.
    fn texts(&self) -> Vec<String> {
        let heard = self.0.lock().expect("nobody panics");
        let text = |(name, request, _): &Arrival| {
            request.iter().fold((*name).to_owned(), |text, byte| format!("{text} {byte}"))
        };
        heard.iter().map(text).collect()
    }
}

/// A network with the server `old`, which is called `server`, and an end to it.
fn network(latency: Latency) -> (Network, End, Heard) {
    let (net, heard) = (Network::new(1, latency), Heard::default());
    net.add_server("server", heard.server("old"));
    let end = net.make_end("end");
    net.connect("end", "server");
    net.set_owner("end", "client");
    net.enable("end", true);
    (net, end, heard)
}

/// The name of the server that answers, if one does.
fn ask(end: &End, request: &[u8]) -> JoinHandle<Option<String>> {
    let reply = end.forward("Any.thing", request.to_vec());
    tokio::spawn(
        async move { reply.await.map(|name| String::from_utf8(name).expect("it is a name")) },
    )
}

async fn answer(call: JoinHandle<Option<String>>) -> Option<String> {
    timeout(Duration::from_secs(60), call).await.expect("every call ends").expect("no call panics")
}

#[tokio::test(start_paused = true)]
async fn a_request_that_is_held_goes_to_the_server_of_later() {
    let (net, end, heard) = network(Latency::Jitter);
    net.hold_requests("end");
    let call = ask(&end, &[1]);
    sleep(SOON).await;
    assert!(heard.texts().is_empty() && !call.is_finished(), "{:?}", heard.texts());
    net.add_server("server", heard.server("new"));
    net.release("end");
    assert_eq!(answer(call).await.as_deref(), Some("new"));
    assert_eq!(answer(ask(&end, &[2])).await.as_deref(), Some("new"), "nothing more is held");
    assert_eq!(heard.texts(), ["new 1", "new 2"]);
}

#[tokio::test(start_paused = true)]
async fn a_reply_that_is_held_is_stopped_by_nothing() {
    for faults in [None, Some(NO_FAULTS)] {
        let (net, end, heard) = network(Latency::Jitter);
        net.faults(faults);
        net.hold_replies("end");
        let call = ask(&end, &[1]);
        sleep(SOON).await;
        assert!(!call.is_finished() && heard.texts() == ["old 1"], "{:?}", heard.texts());
        net.enable("end", false);
        net.delete_server("server");
        sleep(SOON).await;
        net.release("end");
        assert_eq!(answer(call).await.as_deref(), Some("old"));
    }
}

/// Goal: a listener hears of a handler that has run, although nobody gets its reply. Method: the handler disables the end.
#[tokio::test(start_paused = true)]
async fn a_discarded_reply_is_noticed() {
    struct Discarded(Mutex<u32>);
    impl Listener for Discarded {
        fn asks(&self, _: u64, _: &dyn Contents) {}
        fn arrives(&self, _: u64) {}
        fn answers(&self, _: u64, _: &dyn Contents, _: bool) {}
        fn returns(&self, _: u64) {}
        fn discards(&self, _: u64) {
            *self.0.lock().expect("nobody panics") += 1;
        }
    }
    let ((net, end, _), discarded) = (network(Latency::Jitter), Arc::new(Discarded(Mutex::new(0))));
    net.listen("end", discarded.clone());
    assert_eq!(answer(ask(&end, &[1])).await.as_deref(), Some("old"));
    let inside = net.clone();
    let disabling = Service::elsewhere(move |_, _| {
        inside.enable("end", false);
        Box::pin(async { Vec::new() })
    });
    net.add_server("server", Server::new().with(disabling));
    assert_eq!(answer(ask(&end, &[2])).await, None);
    assert_eq!(*discarded.0.lock().expect("nobody panics"), 1);
}

#[tokio::test(start_paused = true)]
async fn what_was_held_can_be_lost() {
    let holds: [fn(&Network, &'static str); 2] = [Network::hold_requests, Network::hold_replies];
    for (hold, expected) in holds.into_iter().zip([&["old 2"][..], &["old 1", "old 2"]]) {
        let (net, end, heard) = network(Latency::Jitter);
        hold(&net, "end");
        let call = ask(&end, &[1]);
        sleep(SOON).await;
        // To say it twice changes nothing.
        hold(&net, "end");
        net.lose_held("end");
        assert_eq!(answer(call).await, None);
        assert_eq!(answer(ask(&end, &[2])).await.as_deref(), Some("old"), "nothing more is held");
        assert_eq!(heard.texts(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn requests_are_kept_by_their_size() {
    let (net, end, heard) = network(Latency::Jitter);
    let keeps: [fn(&Network, &'static str, usize); 2] =
        [Network::keep_requests_from, Network::keep_requests_below];
    for (keep, kept) in keeps.into_iter().zip([&[3, 4][..], &[3, 4, 2]]) {
        keep(&net, "end", 3);
        for size in [2, 3, 4] {
            answer(ask(&end, &vec![0; size])).await;
        }
        assert_eq!(net.kept_bytes("end"), kept);
    }
    assert_eq!(heard.texts(), ["old 0 0", "old 0 0 0", "old 0 0 0 0"]);
}

/// Goal: a request can outlive its sender and its receiver, if a test wants it. Method: three are kept, and two
/// delivered in the two ways when the end is cut and another server is there.
#[tokio::test(start_paused = true)]
async fn a_kept_request_can_arrive_all_the_same() {
    let (net, end, heard) = network(Latency::Jitter);
    net.keep_requests("end", 0);
    for request in [1, 2, 3] {
        assert_eq!(answer(ask(&end, &[request])).await, None);
    }
    net.enable("end", false);
    net.add_server("server", heard.server("new"));
    net.deliver_kept("end", 1);
    net.deliver_kept_all_the_same("end", 1);
    sleep(SOON).await;
    assert_eq!((heard.texts(), net.kept("end")), (vec!["new 2".to_owned()], 1));
}

const NO_FAULTS: Faults = Faults { lost: 0, doubled: 0, late: 0, late_up_to: Duration::ZERO };

/// How many of a hundred requests that are sent at once are heard, how many are answered, and how long the longest call
/// takes.
async fn hundred(faults: Faults) -> (usize, usize, Duration) {
    let (net, end, heard) = network(Latency::Jitter);
    net.faults(Some(faults));
    let start = Instant::now();
    let calls: Vec<_> = (0..100).map(|request| ask(&end, &[request])).collect();
    let mut answered = 0;
    for call in calls {
        answered += usize::from(answer(call).await.is_some());
    }
    let took = start.elapsed();
    sleep(Duration::from_secs(10)).await;
    (heard.texts().len(), answered, took)
}

#[tokio::test(start_paused = true)]
async fn a_network_with_faults_loses_doubles_and_delays() {
    let (heard, answered, took) = hundred(NO_FAULTS).await;
    assert!((heard, answered) == (100, 100) && took < SOON, "{heard}, {answered}, {took:?}");
    let (heard, answered, _) = hundred(Faults { lost: 50, ..NO_FAULTS }).await;
    assert!((30..70).contains(&heard), "of 100 requests, {heard} have arrived");
    assert!(
        (heard / 4..heard * 3 / 4).contains(&answered),
        "of {heard} answers, {answered} have arrived"
    );
    let (heard, answered, _) = hundred(Faults { doubled: 100, ..NO_FAULTS }).await;
    assert_eq!((heard, answered), (200, 100), "each arrives twice, and is answered once");
    let late = Faults { late: 100, late_up_to: Duration::from_secs(4), ..NO_FAULTS };
    let (heard, answered, took) = hundred(late).await;
    assert_eq!((heard, answered), (100, 100));
    assert!((4..=8).contains(&took.as_secs()), "there and back, the latest has taken {took:?}");
}

#[tokio::test(start_paused = true)]
async fn with_faults_a_request_goes_to_the_server_of_later() {
    let (net, end, heard) = network(Latency::None);
    net.faults(Some(Faults { late: 100, late_up_to: Duration::from_secs(4), ..NO_FAULTS }));
    let call = ask(&end, &[1]);
    sleep(Duration::from_millis(1)).await;
    net.add_server("server", heard.server("new"));
    assert_eq!(
        (answer(call).await.as_deref(), heard.texts()),
        (Some("new"), vec!["new 1".to_owned()])
    );
}

/// There are no faults but these.
#[derive(Debug)]
struct Decided(&'static [(bool, Chance, u64)]);

impl Chooser for Decided {
    fn name(&self, from: &str, to: &str, method: &str, bytes: &[u8]) -> Arc<str> {
        assert_eq!((from, to, method, bytes), ("client", "server", "Any.thing", &[1][..]));
        "the request".into()
    }

    fn decide(
        &self,
        request: &Arc<str>,
        is_reply: bool,
        chance: Chance,
        draw: Draw,
    ) -> Option<Duration> {
        assert_eq!(&**request, "the request");
        let decided = self.0.iter().find(|decided| (decided.0, decided.1) == (is_reply, chance));
        decided.map(|(.., ms)| Duration::from_millis(*ms)).or(draw.calm)
    }
}

/// After how many milliseconds the server hears a request, and the client has its answer; `None`: there is none.
async fn steered(
    latency: Latency,
    decided: &'static [(bool, Chance, u64)],
) -> (Vec<u128>, Option<u128>) {
    let (net, end, heard) = network(latency);
    net.reliable(false);
    net.steer(Arc::new(Decided(decided)));
    let start = Instant::now();
    let answered = answer(ask(&end, &[1])).await.map(|_| start.elapsed().as_millis());
    sleep(Duration::from_secs(2)).await;
    let heard = heard.0.lock().expect("nobody panics");
    (heard.iter().map(|(.., at)| (*at - start).as_millis()).collect(), answered)
}

/// Goal: the sender of an undeliverable request learns it when that is decided, and without faults after 50 ms.
#[tokio::test(start_paused = true)]
async fn a_failure_comes_when_it_is_decided() {
    let decisions: [&[_]; 2] = [&[], &[(false, Chance::Fails, 70)]];
    for (decided, after) in decisions.into_iter().zip([50, 70]) {
        let (net, end, _) = network(Latency::Jitter);
        net.steer(Arc::new(Decided(decided)));
        net.delete_server("server");
        let start = Instant::now();
        assert_eq!(answer(ask(&end, &[1])).await, None);
        assert_eq!(start.elapsed().as_millis(), 1 + after);
    }
}

/// Goal: where somebody decides, nothing happens by chance, and what is decided does. Method: one decision of each
/// kind, on an unreliable network.
#[tokio::test(start_paused = true)]
async fn what_is_decided_happens_and_nothing_else() {
    use Chance::{Again, Lost, Takes, Waits};
    assert_eq!(steered(Latency::Jitter, &[]).await, (vec![1], Some(2)));
    assert_eq!(steered(Latency::Slow, &[]).await, (vec![3], Some(6)));
    assert_eq!(steered(Latency::Jitter, &[(false, Takes, 7)]).await, (vec![7], Some(8)));
    assert_eq!(steered(Latency::Jitter, &[(false, Waits, 40)]).await, (vec![41], Some(42)));
    assert_eq!(steered(Latency::Jitter, &[(true, Waits, 40)]).await, (vec![1], Some(42)));
    assert_eq!(steered(Latency::Jitter, &[(false, Lost, 0)]).await, (vec![], None));
    assert_eq!(steered(Latency::Jitter, &[(true, Lost, 0)]).await, (vec![1], None));
    assert_eq!(steered(Latency::Jitter, &[(false, Again, 300)]).await, (vec![1, 301], Some(2)));
    assert_eq!(
        steered(Latency::Jitter, &[(false, Lost, 0), (false, Again, 300)]).await,
        (vec![301], None),
        "the copy is the only one"
    );
}
