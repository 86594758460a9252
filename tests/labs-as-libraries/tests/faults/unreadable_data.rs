//! Commands, outputs and snapshots that labgob cannot read back must be refused or reported.

use std::{marker::PhantomData, panic::AssertUnwindSafe};

use futures::FutureExt;
use kvraft::{NotLeader, Server, StateMachine, session};
use kvraft1::group::{GroupClerk, Request};
use labgob::{DEPTH_MAX, DecodeError, Decoder, Tag};
use labrpc::Service;
use tarpc::context;

use crate::{
    clusters::{Cluster, SERVERS, Wiring, panics_during, run, sleep_ms, within_ms},
    unreadable_types::{Counter, Data, Holder, Named, Nested, Omitting, Shifted, Unreadable},
};

/// A state machine that accepts any command of type `C`, and does nothing.
struct Sink<C>(PhantomData<C>);

impl<C> Default for Sink<C> {
    fn default() -> Self {
        Sink(PhantomData)
    }
}

impl<C: Data> StateMachine for Sink<C> {
    type Command = Named<C>;
    type Output = ();

    fn apply(&mut self, _: Named<C>) {}

    fn snapshot(&self, _: &mut Vec<u8>) {}

    fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
        Ok(())
    }
}

/// Asserts that `call` panics in the caller's task, with a message that contains each of `words`.
async fn assert_panics<T>(words: &[&str], call: impl Future<Output = T>) {
    let result = within_ms(5000, AssertUnwindSafe(call).catch_unwind()).await;
    let panic = result.expect("the call is still retrying").err().expect("the call has returned");
    let message = panic.downcast::<String>().expect("the panic has a formatted message");
    assert!(words.iter().all(|word| message.contains(word)), "{message}");
}

/// Submits `bad` through the clerks of both editions, and directly to the leader. Then `good`, if
/// the type has a readable value, must still work.
fn assert_command_is_refused<C: Data>(bad: C, good: Option<C>, words: &[&str]) {
    run(async {
        let cluster = Cluster::<Sink<C>>::start(1, None);
        let (mut clerk, bad) = (cluster.clerk(), Named(bad));
        assert_panics(words, clerk.submit(bad.clone())).await;
        let mut clerk_of_2026 = GroupClerk::<Sink<C>>::new(&cluster.wiring.ends("s"));
        assert_panics(words, clerk_of_2026.try_submit(&mut Request::new(bad.clone()))).await;
        let leader = &cluster.servers[cluster.leader().await];
        let request = session::Request { client: 1, serial: 1, command: bad };
        assert_eq!(leader.rsm().submit(request).await, Err(NotLeader));
        assert_eq!(leader.raft().status().expect("the lock is free").last_index, 0);
        if let Some(good) = good {
            clerk.submit(Named(good)).await;
        }
    });
}

#[test]
fn an_unreadable_command_is_neither_sent_nor_logged() {
    assert_command_is_refused(Shifted::Read, Some(Shifted::Early), &["Shifted", "skip"]);
    assert_command_is_refused(Shifted::Clear, None, &["Shifted", "variant"]);
    assert_command_is_refused(vec![Shifted::Read], None, &["Shifted", "skip"]);
    let (omitted, present) = (Omitting { note: None }, Omitting { note: Some(1) });
    assert_command_is_refused(omitted, Some(present), &["Omitting", "skip_serializing_if"]);
    assert_command_is_refused(serde_json::json!(1), None, &["Value", "self-describing"]);
    // This depth is allowed in a message, but the log entry adds a level.
    let [deep, deepest_allowed] = [DEPTH_MAX, DEPTH_MAX - 1].map(Nested::with_depth);
    assert_command_is_refused(deep, Some(deepest_allowed), &["Nested", "deeper"]);
}

#[test]
fn an_unreadable_snapshot_makes_its_restore_panic() {
    run(async {
        let mut cluster = Cluster::<Holder<serde_json::Value>>::start(1, Some(1));
        cluster.clerk().submit(false).await;
        sleep_ms(200).await;
        assert_panics(&["cannot read its snapshot", "self-describing"], async {
            cluster.restart(0);
        })
        .await;
    });
}

#[test]
fn an_unreadable_output_makes_the_clerk_panic() {
    fn check<T: Unreadable>(words: &[&str]) {
        run(async {
            let cluster = Cluster::<Counter<T>>::start(1, None);
            assert_panics(words, cluster.clerk().submit(Named(true))).await;
            assert!(cluster.clerk().submit(Named(false)).await.1.is_none());
        });
    }
    check::<Shifted>(&["Shifted", "skip"]);
    check::<Omitting>(&["Omitting", "skip_serializing_if"]);
    check::<Nested>(&["Nested", "deeper"]);
    check::<serde_json::Value>(&["Value", "self-describing"]);
}

/// A state machine that stores a value of type `T`. Its tags do not depend on `T`, as if one type
/// had been edited in place.
#[derive(Default)]
struct Register<T>(T);

impl<T: Data> StateMachine for Register<T> {
    const ENTRY: Option<Tag> = Some(Tag::new("register entry"));
    type Command = T;
    type Output = ();

    fn apply(&mut self, value: T) {
        self.0 = value;
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        Tag::new("register").encode_into(&self.0, out).expect("the value can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0 = from.get_tagged(Tag::new("register"))?;
        Ok(())
    }
}

#[test]
fn a_server_that_cannot_read_its_data_names_a_changed_type_as_a_cause() {
    for (raft_state_bytes_max, data) in [(None, "log"), (Some(1), "snapshot")] {
        let messages = panics_during(|| {
            run(async {
                let old = Cluster::<Register<(u8,)>>::start(1, raft_state_bytes_max);
                old.clerk().submit((1,)).await;
                sleep_ms(200).await;
                (0..SERVERS).for_each(|me| old.crash(me));
                for me in 0..SERVERS {
                    let (wiring, disk) = (old.wiring.clone(), old.disks[me].clone());
                    tokio::spawn(async move {
                        let peers = wiring.peers("s", me);
                        let new = Server::<Register<(u8, u8)>>::start(peers, me, disk, None);
                        wiring.net.add_server(format!("s{me}"), new.services());
                    });
                }
                sleep_ms(5000).await;
            });
        });
        let is_helpful = |message: &String| message.contains(data) && message.contains("changed");
        assert!(!messages.is_empty() && messages.iter().all(is_helpful), "{messages:?}");
    }
}

#[test]
fn a_request_that_the_server_cannot_decode_makes_the_caller_panic() {
    run(async {
        let wiring = Wiring::new(1);
        let service = Service::new("KVServer", |_, _: Named<serde_json::Value>| async { Ok(()) });
        wiring.net.add_server("s", labrpc::Server::new().with(service));
        let end = wiring.end("s").client::<Named<serde_json::Value>, ()>();
        for end in [end.clone(), end.attended()] {
            let call = end.ask(context::current(), Named(serde_json::Value::value()));
            assert_panics(&["bad request", "self-describing"], call).await;
        }
    });
}
