//! Tests of crashes, restarts and links. The servers only reply with their numbers, and save when a
//! test tells them to.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex, Once,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use labrpc::{End, Server, Service};
use raft_storage::{Term, persister::Persister};
use simulator::Sim;
use tokio::{
    runtime::Builder,
    sync::watch,
    time::{sleep, timeout},
};
use tracing::{Event, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use super::{Cluster, ServerControls};

/// A group of fake servers, each of which is represented only by its persister.
type Group = Cluster<Persister>;

const MILLISECOND: Duration = Duration::from_millis(1);

/// Starts server `i` without connecting it, and returns its RPC endpoints to all servers.
fn start(group: &Group, i: usize) -> Vec<End> {
    start_with_state(group, i, watch::channel((0, false)).1)
}

/// Like `start`, but the server reports `state` as its term and role. When the server is killed, it
/// saves "last words".
fn start_with_state(group: &Group, i: usize, state: watch::Receiver<(Term, bool)>) -> Vec<End> {
    // `tracing` disables an event in all threads if its first use is on a thread without a
    // subscriber. So every thread needs one before any test can crash a server.
    static SUBSCRIBER: Once = Once::new();
    SUBSCRIBER.call_once(|| {
        let subscriber = tracing_subscriber::registry();
        tracing::subscriber::set_global_default(subscriber).expect("it is the only one");
    });
    let (storage, ends) = (group.prepare_persister_for_start(i), group.create_server_endpoints(i));
    let last = storage.clone();
    let controls = ServerControls {
        kill: Box::new(move || last.save_raft_state(b"last words")),
        services: Server::new()
            .with(Service::elsewhere(move |_, _| Box::pin(async move { vec![i as u8] }))),
        look: Box::new(|| None),
        status: Box::new(|| Some(String::new())),
        state: Box::new(|| (0, false)),
        changes: Some(state),
    };
    group.install_server(i, storage, controls);
    ends
}

/// Sends a request through each endpoint, and returns the numbers of the servers that answer.
async fn servers_that_answer(ends: &[End]) -> Vec<u8> {
    let mut reached = Vec::new();
    for end in ends {
        reached.extend(end.forward("Any.thing", Vec::new()).await.into_iter().flatten());
    }
    reached
}

/// A crash cuts the network, then detaches the storage, and only then kills the server (§5.1). Its
/// later saves are lost, and a client can no longer reach it.
#[tokio::test(start_paused = true)]
async fn a_crashed_server_has_no_effect() {
    let sim = Sim::new_without_watchdog(1);
    let group = Group::new(&sim, 1);
    let ends = start(&group, 0);
    group.connect(0);
    let clerk = group.create_clerk_endpoints(7, &mut sim.rng("clerk"));
    group.connect_clerk(7, &[0]);
    assert_eq!(servers_that_answer(&clerk).await, [0]);
    group.skip_test_unless_status_is_reported(&sim);
    let old = group.replica(0).expect("it is alive");
    old.save_raft_state(b"before");
    group.crash(0);
    old.save_raft_state(b"after");
    assert_eq!((servers_that_answer(&clerk).await, group.is_alive(0)), (vec![], false));
    assert_eq!(group.persisters().len(), 1, "a disk outlives its server");
    // This must not skip the test, because only live servers have to report their status.
    group.skip_test_unless_status_is_reported(&sim);
    start(&group, 0);
    assert_eq!(group.replica(0).expect("it is alive").read_raft_state(), b"before");
    group.connect(0);
    assert_eq!(
        servers_that_answer(&clerk).await,
        [0],
        "a clerk's end must reach the restarted server"
    );
    assert_eq!(
        servers_that_answer(&ends).await,
        [0; 0],
        "a crashed instance must not reach any server"
    );
    group.disconnect_clerk(7, &[0]);
    assert_eq!(servers_that_answer(&clerk).await, [0; 0]);
}

/// A tracing layer that calls the servers from another thread whenever a crash is reported, and
/// records which of them answer.
struct CrashObserver {
    ends: Vec<End>,
    answers: Arc<Mutex<Vec<Vec<u8>>>>,
}

impl<S: Subscriber> Layer<S> for CrashObserver {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if event.fields().any(|field| field.name() == "on_threads") {
            let runtime = Builder::new_current_thread().enable_time().start_paused(true).build();
            let ask = || {
                runtime.expect("a runtime can be built").block_on(servers_that_answer(&self.ends))
            };
            let answers =
                std::thread::scope(|threads| threads.spawn(ask).join()).expect("the calls return");
            self.answers.lock().expect("nobody has panicked").push(answers);
        }
    }
}

/// The checks ignore a server once its crash is reported, so from then on it must be unreachable,
/// although its code still runs. The test makes calls to and from the server at the instant of the
/// report.
#[tokio::test(start_paused = true)]
async fn a_crash_is_reported_after_the_server_is_cut_off() {
    let group = Group::new(&Sim::new_without_watchdog(1), 2);
    let ends = [start(&group, 0).remove(1), start(&group, 1).remove(0)].to_vec();
    group.connect(0);
    group.connect(1);
    assert_eq!(servers_that_answer(&ends).await, [1, 0]);
    let answers = Arc::default();
    let bystander =
        tracing_subscriber::registry().with(CrashObserver { ends, answers: Arc::clone(&answers) });
    tracing::subscriber::with_default(bystander, || group.crash(0));
    assert_eq!(*answers.lock().expect("nobody has panicked"), [[0; 0]]);
}

/// A planned crash happens right after the chosen save, and at no other time. The test first plans
/// a crash for the second save. It then plans another but crashes the server earlier, and that plan
/// must not affect the restarted server. A server saves "last words" when it is killed.
#[tokio::test(start_paused = true)]
async fn a_planned_crash_happens_right_after_the_chosen_save() {
    let sim = Sim::new_without_watchdog(1);
    let group = Group::new(&sim, 1);
    start(&group, 0);
    let first = group.replica(0).expect("it is alive");
    group.crash_after_saves(0, 2);
    first.save_raft_state(b"1");
    assert!(group.is_alive(0));
    first.save_raft_state(b"2");
    assert!(!group.is_alive(0));
    first.save_raft_state(b"3");
    sleep(MILLISECOND).await;
    assert_eq!(first.read_raft_state(), b"last words");
    start(&group, 0);
    let second = group.replica(0).expect("it is alive");
    assert_eq!(second.read_raft_state(), b"2");

    group.crash_after_saves(0, 2);
    group.crash(0);
    start(&group, 0);
    // The old instance saved "last words" when it was killed, so this is its second save since the
    // crash was planned.
    second.save_raft_state(b"4");
    assert!(group.is_alive(0), "a save by the old instance must not crash the new one");
    group.crash_after_saves(0, 1);
    group.cancel_planned_crash(0);
    let third = group.replica(0).expect("it is alive");
    third.save_raft_state(b"5");
    assert!(group.is_alive(0));
    group.cleanup();
    assert_eq!(third.read_raft_state(), b"last words");
}

/// Starts a group of connected servers that a schedule can restart. Returns the group and each
/// server's RPC endpoints.
fn start_restartable_group(sim: &Sim, servers: usize) -> (Group, Vec<Vec<End>>) {
    let group = Group::new(sim, servers);
    let again = group.clone();
    group.set_restart_function(move |i| {
        start(&again, i);
        again.connect(i);
    });
    let ends = (0..servers).map(|i| start(&group, i)).collect();
    group.connect_all();
    (group, ends)
}

/// Returns whether each server is alive and whether it is connected.
fn alive_and_connected_flags<const N: usize>(group: &Group) -> [(bool, bool); N] {
    std::array::from_fn(|i| (group.is_alive(i), group.is_connected(i)))
}

/// Each of a schedule's actions has its stated effect on a server or on one direction of a link.
/// The test tries the actions one after another. Its schedule also names one message that must be
/// lost.
#[tokio::test(start_paused = true)]
async fn each_scheduled_action_affects_its_server_or_link() {
    let servers =
        "0 at 10 ms: crash\n0 at 20 ms: restart\n1 at 10 ms: cut\n1 at 20 ms: reconnect\n";
    let links =
        "2 to 1 at 30 ms: cut for 150 ms\n1 to 0 at 30 ms: cut\n1 to 0 at 200 ms: reconnect\n";
    let sim = Sim::new_with_schedule(&format!("{servers}{links}thing 2 from 2 to 1: lost\n"));
    let (group, ends) = start_restartable_group(&sim, 3);
    sleep(15 * MILLISECOND).await;
    assert_eq!(alive_and_connected_flags(&group), [(false, false), (true, false), (true, true)]);
    sleep(10 * MILLISECOND).await;
    assert_eq!(alive_and_connected_flags(&group), [(true, true); 3]);
    sleep(10 * MILLISECOND).await;
    assert_eq!(servers_that_answer(&ends[2]).await, [0, 2]);
    assert_eq!(servers_that_answer(&ends[1]).await, [1, 2]);
    sleep(100 * MILLISECOND).await;
    assert_eq!(servers_that_answer(&ends[1]).await, [0, 1, 2]);
    assert_eq!(servers_that_answer(&ends[2]).await, [0, 2], "the message is lost");
    assert_eq!(servers_that_answer(&ends[2]).await, [0, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_timed_cut_of_the_only_link_of_a_disconnected_server_ends() {
    let sim = Sim::new_with_schedule(
        "2 at 10 ms: cut\n2 to 1 at 20 ms: reconnect\n2 to 1 at 30 ms: cut for 20 ms\n",
    );
    let (_group, ends) = start_restartable_group(&sim, 3);
    sleep(60 * MILLISECOND).await;
    assert!(servers_that_answer(&ends[2]).await.contains(&1));
}

/// If several groups share a network, a name in a schedule refers to just one server. Here one of
/// two groups is cut off.
#[tokio::test(start_paused = true)]
async fn a_scheduled_fault_affects_only_the_named_group() {
    let sim = Sim::new_with_schedule("b0 at 10 ms: cut\n");
    let net = sim.create_network();
    let groups = ["a", "b"].map(|prefix| {
        let group = Group::with_name_prefix(&sim, net.clone(), prefix, 1);
        start(&group, 0);
        group.connect(0);
        group
    });
    sleep(20 * MILLISECOND).await;
    assert_eq!(groups.map(|group| group.is_connected(0)), [true, false]);
}

/// A schedule can inject a fault right after a server's save, or two milliseconds later. The fault
/// affects neither the next incarnation nor a server that is already cut off. All servers save
/// once, one of them just before it crashes, and then one saves again.
#[tokio::test(start_paused = true)]
async fn a_schedule_injects_faults_at_saves() {
    let strikes = [
        "0 after save 2: crash",
        "1 soon after save 1: cut",
        "2 soon after save 1: cut",
        "3 at step 1: cut",
    ];
    let schedule: String = strikes.iter().map(|strike| format!("{strike} for 20 ms\n")).collect();
    let sim = Sim::new_with_schedule(&schedule);
    let (group, _) = start_restartable_group(&sim, 4);
    group.disconnect(3);
    group.mark_fault_point("at step 1");
    (0..3).for_each(|i| group.replica(i).expect("it is alive").save_raft_state(b"1"));
    group.crash(2);
    start(&group, 2);
    group.connect(2);
    assert_eq!(
        alive_and_connected_flags(&group),
        [(true, true), (true, true), (true, true), (true, false)]
    );
    sleep(5 * MILLISECOND).await;
    assert_eq!(
        alive_and_connected_flags(&group),
        [(true, true), (true, false), (true, true), (true, false)]
    );
    group.replica(0).expect("it is alive").save_raft_state(b"2");
    assert!(!group.is_alive(0));
    sleep(30 * MILLISECOND).await;
    assert_eq!(
        alive_and_connected_flags(&group),
        [(true, true), (true, true), (true, true), (true, false)]
    );
}

/// A server recovers from a temporary fault only once, and not if it was restarted or disconnected
/// again in the meantime. The schedule temporarily disconnects servers 0 and 2 and crashes server
/// 1, and then disconnects server 2 permanently. In the second pass, the test also restarts servers
/// 0 and 1.
#[tokio::test(start_paused = true)]
async fn a_server_recovers_once_from_a_temporary_fault() {
    for is_restarted in [false, true] {
        let for_a_while = "0 at 10 ms: cut for 100 ms\n1 at 10 ms: crash for 100 ms\n2 at 10 ms: cut for 100 ms\n";
        let sim = Sim::new_with_schedule(&format!(
            "{for_a_while}2 to 0 at 20 ms: cut for 100 ms\n2 at 40 ms: cut\n"
        ));
        let (group, ends) = start_restartable_group(&sim, 3);
        sleep(50 * MILLISECOND).await;
        assert_eq!(
            alive_and_connected_flags(&group),
            [(true, false), (false, false), (true, false)]
        );
        if is_restarted {
            for i in 0..2 {
                group.crash(i);
                start(&group, i);
            }
        }
        sleep(100 * MILLISECOND).await;
        let recovered = (true, !is_restarted);
        assert_eq!(
            alive_and_connected_flags(&group),
            [recovered, recovered, (true, false)],
            "restarted by the test: {is_restarted}"
        );
        assert_eq!(
            servers_that_answer(&ends[2]).await,
            [0; 0],
            "a server that is cut off must not reach any server"
        );
    }
}

/// A temporary crash ends even if the server is reconnected or cut off in the meantime. Such a cut
/// outlasts the crash, and a temporary one ends at its own time.
#[tokio::test(start_paused = true)]
async fn a_temporary_crash_ends_despite_other_faults() {
    let crashes: String = (0..3).map(|i| format!("{i} at 10 ms: crash for 100 ms\n")).collect();
    let others = "0 at 20 ms: reconnect\n1 at 20 ms: cut\n2 at 20 ms: cut for 200 ms\n";
    let (group, ends) = start_restartable_group(&Sim::new_with_schedule(&(crashes + others)), 4);
    sleep(50 * MILLISECOND).await;
    assert!(!group.net.is_enabled(group.endpoint_name(0, 3).expect("it has been started")));
    sleep(100 * MILLISECOND).await;
    assert_eq!(alive_and_connected_flags(&group), [(true, true), (true, false), (true, false)]);
    sleep(100 * MILLISECOND).await;
    assert_eq!(servers_that_answer(&ends[3]).await, [0, 2, 3]);
}

/// A server that is cut off can neither send nor receive. Every server calls every server.
#[tokio::test(start_paused = true)]
async fn links_are_cut_in_both_directions() {
    let sim = Sim::new_without_watchdog(1);
    let group = Group::new(&sim, 3);
    let ends: Vec<Vec<End>> = (0..3).map(|i| start(&group, i)).collect();
    let all = async || {
        [
            servers_that_answer(&ends[0]).await,
            servers_that_answer(&ends[1]).await,
            servers_that_answer(&ends[2]).await,
        ]
    };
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
        let ends = group.create_clerk_endpoints(clerk, &mut sim.rng(&format!("clerk {clerk}")));
        group.connect_clerk(clerk, &[0, 1, 2]);
        firsts.extend(servers_that_answer(&ends[..1]).await);
    }
    assert_eq!(
        firsts,
        BTreeSet::from([0, 1, 2]),
        "every server must be the first choice of some clerk"
    );
}

/// Two leaders of one term are detected for any solution, but a crashed server's claims are
/// ignored. Two servers claim to lead the same term. The test runs once with both alive, and once
/// after one of them has crashed.
#[tokio::test(start_paused = true)]
async fn only_running_servers_count_as_leaders() {
    for has_crashed in [false, true] {
        let sim = Sim::new_without_watchdog(1);
        let group = Group::new(&sim, 2);
        let says = [0, 1].map(|i| {
            let (says, state) = watch::channel((0, false));
            start_with_state(&group, i, state);
            says
        });
        sleep(MILLISECOND).await;
        if has_crashed {
            group.replica(0).expect("it is alive").save_raft_state(b"it has taken part");
            group.crash(0);
        }
        for says in &says {
            says.send((3, true)).ok();
            sleep(MILLISECOND).await;
        }
        let broken = sim.take_violated_invariant().map(|rule| rule.contains("Election Safety"));
        assert_eq!(broken, (!has_crashed).then_some(true), "crashed: {has_crashed}");
    }
}

/// A server that does not report its changes is polled. On a quiet network the polls are so rare
/// that a deadlock can still be detected. The test changes the term and then the role on a quiet
/// network. It then counts the polls in eleven quiet seconds and in two seconds with traffic.
#[tokio::test(start_paused = true)]
async fn a_server_without_watch_state_is_polled() {
    let group = Group::new(&Sim::new_without_watchdog(1), 1);
    let state = Arc::new(Mutex::new((0, false)));
    let (asked, questions) = (state.clone(), Arc::new(AtomicU32::new(0)));
    let count = questions.clone();
    let controls = Arc::new(ServerControls {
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
    let mut known = group.spawn_state_poller(&controls);
    for now in [(1, false), (1, true)] {
        *state.lock().expect("nobody panics") = now;
        let changed = timeout(3000 * MILLISECOND, known.changed()).await;
        changed.expect("it has been asked").expect("it is alive");
        assert_eq!(*known.borrow_and_update(), now);
    }
    questions.store(0, Ordering::Relaxed);
    sleep(11_000 * MILLISECOND).await;
    assert_eq!(questions.swap(0, Ordering::Relaxed), 5);
    let end = group.net.make_end("end");
    let send = async || loop {
        drop(end.forward("Any.thing", Vec::new()));
        sleep(10 * MILLISECOND).await;
    };
    timeout(2000 * MILLISECOND, send()).await.expect_err("it sends for ever");
    assert!(questions.load(Ordering::Relaxed) >= 5);
}
