//! Crashes, restarts and links. The servers do nothing but answer with their numbers, and save when a test has them do it.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use labrpc::{End, Server, Service};
use raft::{Persister, Term};
use simulator::Sim;
use tokio::{
    runtime::Builder,
    sync::watch,
    time::{sleep, timeout},
};
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use super::{Cluster, Controls};

/// Of a server nothing is known but its storage.
type Group = Cluster<Persister>;

const MS: Duration = Duration::from_millis(1);

/// Starts a server, which is not connected by this.
fn start(group: &Group, i: usize) -> Vec<End> {
    start_with(group, i, watch::channel((0, false)).1)
}

/// The same; `state` is what it reports of itself. When it hears that it has been given up, it saves its last words.
fn start_with(group: &Group, i: usize, state: watch::Receiver<(Term, bool)>) -> Vec<End> {
    let (storage, ends) = (group.next_persister(i), group.fresh_ends(i));
    let last = storage.clone();
    let controls = Controls {
        kill: Box::new(move || last.save_raft_state(b"last words")),
        services: Server::new().with(Service::elsewhere(move |_, _| Box::pin(async move { vec![i as u8] }))),
        look: Box::new(|| None),
        status: Box::new(|| Some(String::new())),
        state: Box::new(|| (0, false)),
        changes: Some(state),
    };
    group.install(i, storage, controls);
    ends
}

/// The servers that answer through these ends.
async fn reached(ends: &[End]) -> Vec<u8> {
    let mut reached = Vec::new();
    for end in ends {
        reached.extend(end.forward("Any.thing", Vec::new()).await.into_iter().flatten());
    }
    reached
}

/// Goal: a crash takes away the network, then the storage, and only then is the server killed (§5.1). Method: what it saves after that is lost, and a client that reached
/// it reaches nobody.
#[tokio::test(start_paused = true)]
async fn what_a_server_does_after_its_crash_is_lost() {
    let sim = Sim::unwatched(1);
    let group = Group::new(&sim, 1);
    let ends = start(&group, 0);
    group.connect(0);
    let clerk = group.clerk_ends(7, &mut sim.rng("clerk"));
    group.connect_clerk(7, &[0]);
    assert_eq!(reached(&clerk).await, [0]);
    group.needs_status(&sim);
    let old = group.replica(0).expect("it is alive");
    old.save_raft_state(b"before");
    group.crash(0);
    old.save_raft_state(b"after");
    assert_eq!((reached(&clerk).await, group.is_alive(0)), (vec![], false));
    assert_eq!(group.persisters().len(), 1, "a disk outlives its server");
    // Of the dead nobody wants to know what they are doing.
    group.needs_status(&sim);
    start(&group, 0);
    assert_eq!(group.replica(0).expect("it is alive").read_raft_state(), b"before");
    group.connect(0);
    assert_eq!(reached(&clerk).await, [0], "a clerk's end leads to the server that has the name");
    assert_eq!(reached(&ends).await, [0; 0], "what has crashed sends nothing any more");
    group.disconnect_clerk(7, &[0]);
    assert_eq!(reached(&clerk).await, [0; 0]);
}

/// At each event about a crash, asks from another thread which servers answer.
struct Bystander {
    ends: Vec<End>,
    answers: Arc<Mutex<Vec<Vec<u8>>>>,
}

impl<S: Subscriber> Layer<S> for Bystander {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if event.fields().any(|field| field.name() == "on_threads") {
            let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
            let ask = || runtime.expect("a runtime can be built").block_on(reached(&self.ends));
            let answers = std::thread::scope(|threads| threads.spawn(ask).join()).expect("the calls return");
            self.answers.lock().expect("nobody has panicked").push(answers);
        }
    }
}

/// Goal: the checks ignore a server from its crash on, so no other server may hear it then, though it still runs. Method: calls to it and from it, in that moment.
#[tokio::test(start_paused = true)]
async fn a_crash_is_reported_when_nobody_hears_the_server_any_more() {
    let group = Group::new(&Sim::unwatched(1), 2);
    let ends = [start(&group, 0).remove(1), start(&group, 1).remove(0)].to_vec();
    group.connect(0);
    group.connect(1);
    assert_eq!(reached(&ends).await, [1, 0]);
    let answers = Arc::default();
    let bystander = tracing_subscriber::registry().with(Bystander { ends, answers: Arc::clone(&answers) });
    tracing::subscriber::with_default(bystander, || group.crash(0));
    assert_eq!(*answers.lock().expect("nobody has panicked"), [[0; 0]]);
}

/// Goal: the power fails between two saves, and at no other time. Method: a crash is planned for the second save; another one, which comes by another crash
/// first, is not the next incarnation's. A server that is given up hears of it, and saves its last words.
#[tokio::test(start_paused = true)]
async fn a_planned_crash_comes_after_its_save() {
    let sim = Sim::unwatched(1);
    let group = Group::new(&sim, 1);
    start(&group, 0);
    let first = group.replica(0).expect("it is alive");
    group.crash_after_saves(0, 2);
    first.save_raft_state(b"1");
    assert!(group.is_alive(0));
    first.save_raft_state(b"2");
    assert!(!group.is_alive(0));
    first.save_raft_state(b"3");
    sleep(MS).await;
    assert_eq!(first.read_raft_state(), b"last words");
    start(&group, 0);
    let second = group.replica(0).expect("it is alive");
    assert_eq!(second.read_raft_state(), b"2");

    group.crash_after_saves(0, 2);
    group.crash(0);
    start(&group, 0);
    // One save were its last words.
    second.save_raft_state(b"4");
    assert!(group.is_alive(0), "what the old one saves is nothing to the new one");
    group.crash_after_saves(0, 1);
    group.crash_no_more(0);
    let third = group.replica(0).expect("it is alive");
    third.save_raft_state(b"5");
    assert!(group.is_alive(0));
    group.cleanup();
    assert_eq!(third.read_raft_state(), b"last words");
}

/// Connected servers, which a schedule can start again, and their ends.
fn revivable(sim: &Sim, servers: usize) -> (Group, Vec<Vec<End>>) {
    let group = Group::new(sim, servers);
    let again = group.clone();
    group.revive_by(move |i| {
        start(&again, i);
        again.connect(i);
    });
    let ends = (0..servers).map(|i| start(&group, i)).collect();
    group.connect_all();
    (group, ends)
}

/// Which servers are alive, and which are connected.
fn state<const N: usize>(group: &Group) -> [(bool, bool); N] {
    std::array::from_fn(|i| (group.is_alive(i), group.is_connected(i)))
}

/// Goal: each act of a schedule does what it says, to a server or to one way of a link. Method: one after the other; then a message is lost, by its name.
#[tokio::test(start_paused = true)]
async fn a_schedule_crashes_cuts_and_recovers() {
    let servers = "0 at 10 ms: crash\n0 at 20 ms: restart\n1 at 10 ms: cut\n1 at 20 ms: reconnect\n";
    let links = "2 to 1 at 30 ms: cut for 150 ms\n1 to 0 at 30 ms: cut\n1 to 0 at 200 ms: reconnect\n";
    let sim = Sim::playing(&format!("{servers}{links}thing 2 from 2 to 1: lost\n"));
    let (group, ends) = revivable(&sim, 3);
    sleep(15 * MS).await;
    assert_eq!(state(&group), [(false, false), (true, false), (true, true)]);
    sleep(10 * MS).await;
    assert_eq!(state(&group), [(true, true); 3]);
    sleep(10 * MS).await;
    assert_eq!(reached(&ends[2]).await, [0, 2]);
    assert_eq!(reached(&ends[1]).await, [1, 2]);
    sleep(100 * MS).await;
    assert_eq!(reached(&ends[1]).await, [0, 1, 2]);
    assert_eq!(reached(&ends[2]).await, [0, 2], "the message is lost");
    assert_eq!(reached(&ends[2]).await, [0, 1, 2]);
}

/// Goal: where several groups share a network, a schedule means one server by its name. Method: two groups, of which one is cut.
#[tokio::test(start_paused = true)]
async fn a_schedule_names_servers_of_one_group() {
    let sim = Sim::playing("b0 at 10 ms: cut\n");
    let net = sim.network();
    let groups = ["a", "b"].map(|prefix| {
        let group = Group::named(&sim, net.clone(), prefix, 1);
        start(&group, 0);
        group.connect(0);
        group
    });
    sleep(20 * MS).await;
    assert_eq!(groups.map(|group| group.is_connected(0)), [true, false]);
}

/// Goal: a schedule can hit a server when it has saved, or when the others have heard of that, and hits neither its next incarnation nor a server that is cut off anyway. Method: all
/// save once, one of them in its last moment; then one saves again.
#[tokio::test(start_paused = true)]
async fn a_schedule_strikes_at_saves() {
    let strikes =
        ["0 after save 2: crash", "1 soon after save 1: cut", "2 soon after save 1: cut", "3 at step 1: cut"];
    let schedule: String = strikes.iter().map(|strike| format!("{strike} for 20 ms\n")).collect();
    let sim = Sim::playing(&schedule);
    let (group, _) = revivable(&sim, 4);
    group.disconnect(3);
    group.moment("at step 1");
    (0..3).for_each(|i| group.replica(i).expect("it is alive").save_raft_state(b"1"));
    group.crash(2);
    start(&group, 2);
    group.connect(2);
    assert_eq!(state(&group), [(true, true), (true, true), (true, true), (true, false)]);
    sleep(5 * MS).await;
    assert_eq!(state(&group), [(true, true), (true, false), (true, true), (true, false)]);
    group.replica(0).expect("it is alive").save_raft_state(b"2");
    assert!(!group.is_alive(0));
    sleep(30 * MS).await;
    assert_eq!(state(&group), [(true, true), (true, true), (true, true), (true, false)]);
}

/// Goal: a server recovers once, and not if somebody has done something to it meanwhile. Method: two are cut off for a while, and another one crashes; then the test
/// starts some again, and the schedule cuts one for good.
#[tokio::test(start_paused = true)]
async fn what_a_schedule_breaks_recovers() {
    for is_restarted in [false, true] {
        let for_a_while =
            "0 at 10 ms: cut for 100 ms\n1 at 10 ms: crash for 100 ms\n2 at 10 ms: cut for 100 ms\n";
        let sim = Sim::playing(&format!("{for_a_while}2 to 0 at 20 ms: cut for 100 ms\n2 at 40 ms: cut\n"));
        let (group, ends) = revivable(&sim, 3);
        sleep(50 * MS).await;
        assert_eq!(state(&group), [(true, false), (false, false), (true, false)]);
        if is_restarted {
            for i in 0..2 {
                group.crash(i);
                start(&group, i);
            }
        }
        sleep(100 * MS).await;
        let recovered = (true, !is_restarted);
        assert_eq!(
            state(&group),
            [recovered, recovered, (true, false)],
            "restarted by the test: {is_restarted}"
        );
        assert_eq!(reached(&ends[2]).await, [0; 0], "no link leads out of a server that is cut off");
    }
}

/// Goal: a server that is cut off neither reaches anybody nor is reached. Method: everybody calls everybody.
#[tokio::test(start_paused = true)]
async fn links_are_there_or_cut_both_ways() {
    let sim = Sim::unwatched(1);
    let group = Group::new(&sim, 3);
    let ends: Vec<Vec<End>> = (0..3).map(|i| start(&group, i)).collect();
    let all = async || [reached(&ends[0]).await, reached(&ends[1]).await, reached(&ends[2]).await];
    assert_eq!(all().await, [[0; 0]; 3]);
    group.connect(0);
    group.connect(1);
    assert_eq!(all().await, [&[0, 1][..], &[0, 1], &[]]);
    group.connect(2);
    group.disconnect(1);
    assert_eq!(all().await, [&[0, 2][..], &[], &[0, 2]]);
    group.connect_all();
    group.partition(&[0, 1], &[2]);
    assert_eq!(all().await, [&[0, 1][..], &[0, 1], &[2]]);
    group.partition(&[1, 2], &[0]);
    assert_eq!(all().await, [&[0][..], &[1, 2], &[1, 2]]);
    let mut firsts = BTreeSet::new();
    for clerk in 0..20 {
        let ends = group.clerk_ends(clerk, &mut sim.rng(&format!("clerk {clerk}")));
        group.connect_clerk(clerk, &[0, 1, 2]);
        firsts.extend(reached(&ends[..1]).await);
    }
    assert_eq!(firsts, BTreeSet::from([0, 1, 2]), "clerks do not all begin with the same server");
}

/// Goal: two leaders of one term are noticed, whatever the solution, but what a crashed one still says counts for nothing. Method: servers that say so, of which one has
/// crashed, or not.
#[tokio::test(start_paused = true)]
async fn what_living_servers_say_is_checked() {
    for has_crashed in [false, true] {
        let sim = Sim::unwatched(1);
        let group = Group::new(&sim, 2);
        let says = [0, 1].map(|i| {
            let (says, state) = watch::channel((0, false));
            start_with(&group, i, state);
            says
        });
        sleep(MS).await;
        if has_crashed {
            group.replica(0).expect("it is alive").save_raft_state(b"it has taken part");
            group.crash(0);
        }
        for says in &says {
            says.send((3, true)).ok();
            sleep(MS).await;
        }
        let broken = sim.broken().map(|rule| rule.contains("Election Safety"));
        assert_eq!(broken, (!has_crashed).then_some(true), "crashed: {has_crashed}");
    }
}

/// Goal: a server that does not report that something has changed is asked, and so seldom in a quiet run that it is seen to stand still. Method: a later term, and then another role in
/// the same one, while nobody sends anything; then eleven seconds of that, and two in which somebody does.
#[tokio::test(start_paused = true)]
async fn a_silent_server_is_asked() {
    let group = Group::new(&Sim::unwatched(1), 1);
    let state = Arc::new(Mutex::new((0, false)));
    let (asked, questions) = (state.clone(), Arc::new(AtomicU32::new(0)));
    let count = questions.clone();
    let controls = Arc::new(Controls {
        kill: Box::new(|| ()),
        services: Server::new(),
        look: Box::new(|| None),
        status: Box::new(|| None),
        state: Box::new(move || {
            count.fetch_add(1, Ordering::Relaxed);
            *asked.lock().expect("nobody panics")
        }),
        changes: None,
    });
    let mut known = group.sample(&controls);
    for now in [(1, false), (1, true)] {
        *state.lock().expect("nobody panics") = now;
        let changed = timeout(3000 * MS, known.changed()).await;
        changed.expect("it has been asked").expect("it is alive");
        assert_eq!(*known.borrow_and_update(), now);
    }
    questions.store(0, Ordering::Relaxed);
    sleep(11_000 * MS).await;
    assert_eq!(questions.swap(0, Ordering::Relaxed), 5);
    let end = group.net.make_end("end");
    let send = async || loop {
        drop(end.forward("Any.thing", Vec::new()));
        sleep(10 * MS).await;
    };
    timeout(2000 * MS, send()).await.expect_err("it sends for ever");
    assert!(questions.load(Ordering::Relaxed) >= 5);
}
