//! Checks the network features that the extra tests use beyond the course's model. If these did
//! nothing, those tests would pass without proving anything. Each server here records its requests,
//! and replies with its name.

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

/// A time within which every request arrives, unless the test holds or keeps it back.
const DELIVERY_TIME_MAX: Duration = Duration::from_millis(200);

/// A request that has arrived: the server's name, the request, and the time.
type ReceivedRequest = (&'static str, Vec<u8>, Instant);

/// The requests that all servers have received.
#[derive(Clone, Default)]
struct ReceivedRequests(Arc<Mutex<Vec<ReceivedRequest>>>);

impl ReceivedRequests {
    /// Returns a server that records its requests in this list, and replies with `name`.
    fn recording_server(&self, name: &'static str) -> Server {
        let arrivals = self.clone();
        Server::new().with(Service::elsewhere(move |_, request| {
            arrivals.0.lock().expect("nobody panics").push((name, request, Instant::now()));
            Box::pin(async { name.into() })
        }))
    }

    /// Describes the requests that each server has received, for example `old 1 2`.
    fn descriptions(&self) -> Vec<String> {
        let arrivals = self.0.lock().expect("nobody panics");
        let text = |(name, request, _): &ReceivedRequest| {
            request.iter().fold((*name).to_owned(), |text, byte| format!("{text} {byte}"))
        };
        arrivals.iter().map(text).collect()
    }
}

/// Returns a network, an end that is connected to the server name `server`, and the list of
/// received requests. That server replies with the text `old`.
fn network_with_recording_server(latency: Latency) -> (Network, End, ReceivedRequests) {
    let (net, arrivals) = (Network::new(1, latency), ReceivedRequests::default());
    net.add_server("server", arrivals.recording_server("old"));
    let end = net.make_end("end");
    net.connect("end", "server");
    net.set_owner("end", "client");
    net.enable("end", true);
    (net, end, arrivals)
}

/// Starts a call, which returns the name of the server that replied, if any.
fn spawn_call(end: &End, request: &[u8]) -> JoinHandle<Option<String>> {
    let reply = end.forward("Any.thing", request.to_vec());
    tokio::spawn(async move {
        reply.await.map(|name| String::from_utf8(name).expect("the reply is UTF-8"))
    })
}

/// Waits for a call, and returns the name of the server that replied, or `None` if it failed.
async fn await_replying_server_name(call: JoinHandle<Option<String>>) -> Option<String> {
    timeout(Duration::from_secs(60), call).await.expect("every call ends").expect("no call panics")
}

#[tokio::test(start_paused = true)]
async fn a_held_request_goes_to_the_replacement_server() {
    let (net, end, arrivals) = network_with_recording_server(Latency::Jitter);
    net.hold_requests("end");
    let call = spawn_call(&end, &[1]);
    sleep(DELIVERY_TIME_MAX).await;
    assert!(
        arrivals.descriptions().is_empty() && !call.is_finished(),
        "{:?}",
        arrivals.descriptions()
    );
    net.add_server("server", arrivals.recording_server("new"));
    net.release("end");
    assert_eq!(await_replying_server_name(call).await.as_deref(), Some("new"));
    assert_eq!(
        await_replying_server_name(spawn_call(&end, &[2])).await.as_deref(),
        Some("new"),
        "nothing more is held"
    );
    assert_eq!(arrivals.descriptions(), ["new 1", "new 2"]);
}

#[tokio::test(start_paused = true)]
async fn a_held_reply_survives_a_disconnection() {
    for faults in [None, Some(NO_FAULTS)] {
        let (net, end, arrivals) = network_with_recording_server(Latency::Jitter);
        net.faults(faults);
        net.hold_replies("end");
        let call = spawn_call(&end, &[1]);
        sleep(DELIVERY_TIME_MAX).await;
        assert!(
            !call.is_finished() && arrivals.descriptions() == ["old 1"],
            "{:?}",
            arrivals.descriptions()
        );
        net.enable("end", false);
        net.delete_server("server");
        sleep(DELIVERY_TIME_MAX).await;
        net.release("end");
        assert_eq!(await_replying_server_name(call).await.as_deref(), Some("old"));
    }
}

/// The handler disables its own end, so its reply is discarded. The listener must be told.
#[tokio::test(start_paused = true)]
async fn the_listener_is_notified_of_a_discarded_reply() {
    struct DiscardCounter(Mutex<u32>);
    impl Listener for DiscardCounter {
        /// Ignores the notification that a request was sent.
        fn asks(&self, _: u64, _: &dyn Contents) {}
        /// Ignores the notification that a request has arrived.
        fn arrives(&self, _: u64) {}
        /// Ignores the notification that a handler has returned.
        fn answers(&self, _: u64, _: &dyn Contents, _: bool) {}
        /// Ignores the notification that a reply has reached the caller.
        fn returns(&self, _: u64) {}
        /// Counts a reply that the network has discarded.
        fn discards(&self, _: u64) {
            *self.0.lock().expect("nobody panics") += 1;
        }
    }
    let ((net, end, _), discarded) =
        (network_with_recording_server(Latency::Jitter), Arc::new(DiscardCounter(Mutex::new(0))));
    net.listen("end", discarded.clone());
    assert_eq!(await_replying_server_name(spawn_call(&end, &[1])).await.as_deref(), Some("old"));
    let inside = net.clone();
    let disabling = Service::elsewhere(move |_, _| {
        inside.enable("end", false);
        Box::pin(async { Vec::new() })
    });
    net.add_server("server", Server::new().with(disabling));
    assert_eq!(await_replying_server_name(spawn_call(&end, &[2])).await, None);
    assert_eq!(*discarded.0.lock().expect("nobody panics"), 1);
}

#[tokio::test(start_paused = true)]
async fn held_messages_can_be_dropped() {
    let holds: [fn(&Network, &'static str); 2] = [Network::hold_requests, Network::hold_replies];
    for (hold, expected) in holds.into_iter().zip([&["old 2"][..], &["old 1", "old 2"]]) {
        let (net, end, arrivals) = network_with_recording_server(Latency::Jitter);
        hold(&net, "end");
        let call = spawn_call(&end, &[1]);
        sleep(DELIVERY_TIME_MAX).await;
        // Holding back the messages of an end a second time has no further effect.
        hold(&net, "end");
        net.lose_held("end");
        assert_eq!(await_replying_server_name(call).await, None);
        assert_eq!(
            await_replying_server_name(spawn_call(&end, &[2])).await.as_deref(),
            Some("old"),
            "nothing more is held"
        );
        assert_eq!(arrivals.descriptions(), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn requests_can_be_kept_back_according_to_their_size() {
    let (net, end, arrivals) = network_with_recording_server(Latency::Jitter);
    let keeps: [fn(&Network, &'static str, usize); 2] =
        [Network::keep_requests_from, Network::keep_requests_below];
    for (keep, kept) in keeps.into_iter().zip([&[3, 4][..], &[3, 4, 2]]) {
        keep(&net, "end", 3);
        for size in [2, 3, 4] {
            await_replying_server_name(spawn_call(&end, &vec![0; size])).await;
        }
        assert_eq!(net.kept_bytes("end"), kept);
    }
    assert_eq!(arrivals.descriptions(), ["old 0 0", "old 0 0 0", "old 0 0 0 0"]);
}

/// Keeps back three requests, then disables the end and replaces the server. After that, only
/// `deliver_kept_all_the_same` can still deliver one of the requests.
#[tokio::test(start_paused = true)]
async fn a_kept_request_can_be_delivered_after_its_endpoint_and_server_are_gone() {
    let (net, end, arrivals) = network_with_recording_server(Latency::Jitter);
    net.keep_requests("end", 0);
    for request in [1, 2, 3] {
        assert_eq!(await_replying_server_name(spawn_call(&end, &[request])).await, None);
    }
    net.enable("end", false);
    net.add_server("server", arrivals.recording_server("new"));
    net.deliver_kept("end", 1);
    net.deliver_kept_all_the_same("end", 1);
    sleep(DELIVERY_TIME_MAX).await;
    assert_eq!((arrivals.descriptions(), net.kept("end")), (vec!["new 2".to_owned()], 1));
}

const NO_FAULTS: Faults = Faults { lost: 0, doubled: 0, late: 0, late_up_to: Duration::ZERO };

/// Sends a hundred requests at once. Returns the number of arrivals, the number of replies, and the
/// duration of the longest call.
async fn send_hundred_requests(faults: Faults) -> (usize, usize, Duration) {
    let (net, end, arrivals) = network_with_recording_server(Latency::Jitter);
    net.faults(Some(faults));
    let start = Instant::now();
    let calls: Vec<_> = (0..100).map(|request| spawn_call(&end, &[request])).collect();
    let mut answered = 0;
    for call in calls {
        answered += usize::from(await_replying_server_name(call).await.is_some());
    }
    let took = start.elapsed();
    sleep(Duration::from_secs(10)).await;
    (arrivals.descriptions().len(), answered, took)
}

#[tokio::test(start_paused = true)]
async fn messages_are_lost_duplicated_or_delayed_according_to_the_faults() {
    let (arrivals, answered, took) = send_hundred_requests(NO_FAULTS).await;
    assert!(
        (arrivals, answered) == (100, 100) && took < DELIVERY_TIME_MAX,
        "{arrivals}, {answered}, {took:?}"
    );
    let (arrivals, answered, _) = send_hundred_requests(Faults { lost: 50, ..NO_FAULTS }).await;
    assert!((30..70).contains(&arrivals), "of 100 requests, {arrivals} have arrived");
    assert!(
        (arrivals / 4..arrivals * 3 / 4).contains(&answered),
        "of {arrivals} answers, {answered} have arrived"
    );
    let (arrivals, answered, _) = send_hundred_requests(Faults { doubled: 100, ..NO_FAULTS }).await;
    assert_eq!(
        (arrivals, answered),
        (200, 100),
        "each request must arrive twice, but be answered once"
    );
    let late = Faults { late: 100, late_up_to: Duration::from_secs(4), ..NO_FAULTS };
    let (arrivals, answered, took) = send_hundred_requests(late).await;
    assert_eq!((arrivals, answered), (100, 100));
    assert!((4..=8).contains(&took.as_secs()), "the slowest call took {took:?}, expected 4 to 8 s");
}

#[tokio::test(start_paused = true)]
async fn with_faults_a_request_goes_to_the_replacement_server() {
    let (net, end, arrivals) = network_with_recording_server(Latency::None);
    net.faults(Some(Faults { late: 100, late_up_to: Duration::from_secs(4), ..NO_FAULTS }));
    let call = spawn_call(&end, &[1]);
    sleep(Duration::from_millis(1)).await;
    net.add_server("server", arrivals.recording_server("new"));
    assert_eq!(
        (await_replying_server_name(call).await.as_deref(), arrivals.descriptions()),
        (Some("new"), vec!["new 1".to_owned()])
    );
}

/// A chooser that causes only the listed faults.
#[derive(Debug)]
struct ScriptedChooser(&'static [(bool, Chance, u64)]);

impl Chooser for ScriptedChooser {
    /// Checks that this is the request that the test sends, and gives it a fixed name.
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

/// Makes one call with the faults in `decided`. Returns the times in milliseconds at which the
/// request arrives, and the time at which the reply arrives, if it does.
async fn call_with_chooser(
    latency: Latency,
    decided: &'static [(bool, Chance, u64)],
) -> (Vec<u128>, Option<u128>) {
    let (net, end, arrivals) = network_with_recording_server(latency);
    net.reliable(false);
    net.steer(Arc::new(ScriptedChooser(decided)));
    let start = Instant::now();
    let answered = await_replying_server_name(spawn_call(&end, &[1]))
        .await
        .map(|_| start.elapsed().as_millis());
    sleep(Duration::from_secs(2)).await;
    let arrivals = arrivals.0.lock().expect("nobody panics");
    (arrivals.iter().map(|(.., at)| (*at - start).as_millis()).collect(), answered)
}

/// An undeliverable request fails after the chooser's delay, which is 50 ms without faults.
#[tokio::test(start_paused = true)]
async fn the_chooser_sets_the_delay_of_a_failure() {
    let decisions: [&[_]; 2] = [&[], &[(false, Chance::Fails, 70)]];
    for (decided, after) in decisions.into_iter().zip([50, 70]) {
        let (net, end, _) = network_with_recording_server(Latency::Jitter);
        net.steer(Arc::new(ScriptedChooser(decided)));
        net.delete_server("server");
        let start = Instant::now();
        assert_eq!(await_replying_server_name(spawn_call(&end, &[1])).await, None);
        assert_eq!(start.elapsed().as_millis(), 1 + after);
    }
}

/// With a chooser, even an unreliable network has exactly the chosen faults.
#[tokio::test(start_paused = true)]
async fn only_the_chosen_faults_happen() {
    use Chance::{Again, Lost, Takes, Waits};
    assert_eq!(call_with_chooser(Latency::Jitter, &[]).await, (vec![1], Some(2)));
    assert_eq!(call_with_chooser(Latency::Slow, &[]).await, (vec![3], Some(6)));
    assert_eq!(call_with_chooser(Latency::Jitter, &[(false, Takes, 7)]).await, (vec![7], Some(8)));
    assert_eq!(
        call_with_chooser(Latency::Jitter, &[(false, Waits, 40)]).await,
        (vec![41], Some(42))
    );
    assert_eq!(call_with_chooser(Latency::Jitter, &[(true, Waits, 40)]).await, (vec![1], Some(42)));
    assert_eq!(call_with_chooser(Latency::Jitter, &[(false, Lost, 0)]).await, (vec![], None));
    assert_eq!(call_with_chooser(Latency::Jitter, &[(true, Lost, 0)]).await, (vec![1], None));
    assert_eq!(
        call_with_chooser(Latency::Jitter, &[(false, Again, 300)]).await,
        (vec![1, 301], Some(2))
    );
    assert_eq!(
        call_with_chooser(Latency::Jitter, &[(false, Lost, 0), (false, Again, 300)]).await,
        (vec![301], None),
        "only the duplicate arrives"
    );
}
