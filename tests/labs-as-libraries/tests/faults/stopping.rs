//! A server that is killed, or whose state machine panics, must stop completely.

use std::cell::Cell;

use kvraft::{Kv, NotLeader, StateMachine, kv::Command, session::Request};
use labgob::{DecodeError, Decoder};

use crate::clusters::{Cluster, SERVERS, run, sleep_ms, within_ms};

/// The methods of a state machine that run in the background.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Method {
    Apply,
    Snapshot,
    Restore,
}

thread_local! {
    /// The method whose next call panics.
    static PANICS_IN: Cell<Option<Method>> = const { Cell::new(None) };
}

fn panic_if_chosen(method: Method) {
    if PANICS_IN.get() == Some(method) {
        PANICS_IN.set(None);
        panic!("a deliberate bug in {method:?}");
    }
}

#[derive(Default)]
struct Fragile;

impl StateMachine for Fragile {
    type Command = ();
    type Output = ();

    fn apply(&mut self, (): ()) {
        panic_if_chosen(Method::Apply);
    }

    fn snapshot(&self, _: &mut Vec<u8>) {
        panic_if_chosen(Method::Snapshot);
    }

    fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
        panic_if_chosen(Method::Restore);
        Ok(())
    }
}

#[test]
fn the_other_servers_take_over_after_a_panic() {
    for method in [Method::Apply, Method::Snapshot, Method::Restore] {
        run(async {
            let cluster = Cluster::<Fragile>::start(1, Some(200));
            let mut clerk = cluster.clerk();
            // One server falls behind, so that it has to restore a snapshot.
            cluster.wiring.connect_only(&[0, 1]);
            for _ in 0..50 {
                clerk.submit(()).await;
            }
            PANICS_IN.set(Some(method));
            cluster.wiring.connect_only(&Vec::from_iter(0..SERVERS));
            sleep_ms(1000).await;
            for _ in 0..50 {
                clerk.submit(()).await;
            }
            assert_eq!(PANICS_IN.get(), None, "{method:?} was not called");
        });
    }
}

#[test]
fn a_panic_releases_the_callers() {
    run(async {
        let cluster = Cluster::<Fragile>::start(1, None);
        let leader = &cluster.servers[cluster.leader().await];
        PANICS_IN.set(Some(Method::Apply));
        let submit = |client| leader.rsm().submit(Request { client, serial: 1, command: () });
        let results = within_ms(100, futures::future::join(submit(1), submit(2))).await;
        assert_eq!(results, Some((Err(NotLeader), Err(NotLeader))));
        assert!(!leader.raft().get_state().1);
    });
}

/// A program waits for this in order to exit.
#[test]
fn a_panic_is_reported_by_the_server_that_it_has_stopped() {
    run(async {
        let cluster = Cluster::<Fragile>::start(1, None);
        let (leader, follower) = (cluster.leader().await, cluster.follower().await);
        let has_stopped =
            async |me: usize| within_ms(5000, cluster.servers[me].raft().stopped()).await.is_some();
        PANICS_IN.set(Some(Method::Apply));
        let mut clerk = cluster.clerk();
        let stops = tokio::join!(has_stopped(leader), has_stopped(follower), clerk.submit(()));
        assert_eq!(stops, (true, false, ()));
        assert!(has_stopped(leader).await, "a caller that asks later is told too");
    });
}

#[test]
fn a_killed_leader_releases_its_callers_and_leads_nothing() {
    run(async {
        let cluster = Cluster::<Kv>::start(1, None);
        let leader = cluster.leader().await;
        (0..SERVERS).filter(|&me| me != leader).for_each(|me| cluster.crash(me));
        let leader = &cluster.servers[leader];
        let command = Command::Get { key: "k".into() };
        let call = within_ms(200, leader.rsm().submit(Request { client: 1, serial: 1, command }));
        let (result, ()) = tokio::join!(call, async {
            sleep_ms(100).await;
            leader.kill();
        });
        assert_eq!(result, Some(Err(NotLeader)));
        assert!(!leader.raft().get_state().1 && !leader.raft().watch_state().borrow().1);
    });
}

/// The killed servers stay reachable. One of them needs entries, and the other a snapshot.
#[test]
fn killed_servers_acknowledge_and_save_nothing() {
    run(async {
        let cluster = Cluster::<Kv>::start(1, Some(1000));
        let (mut clerk, leader) = (cluster.clerk(), cluster.leader().await);
        let [first, second] = [1, 2].map(|offset| (leader + offset) % SERVERS);
        let kill = |me: usize| {
            cluster.servers[me].kill();
            cluster.disks[me].saves()
        };
        let saves_of_first = kill(first);
        for _ in 0..50 {
            clerk.put("k", "v").await;
        }
        let saves = [saves_of_first, kill(second)];
        assert_eq!(within_ms(5000, clerk.put("k", "w")).await, None);
        assert_eq!([first, second].map(|me| cluster.disks[me].saves()), saves);
    });
}
