//! Commands, outputs and snapshots that labgob cannot read back must be refused before they do harm.

use std::{marker::PhantomData, panic::AssertUnwindSafe};

use futures::FutureExt;
use kvraft::{NotLeader, StateMachine, session};
use kvraft1::group::{GroupClerk, Request};
use labgob::{DEPTH_MAX, DecodeError, Decoder};
use labrpc::Service;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tarpc::{RequestName, context};

use crate::clusters::{Cluster, SERVERS, Wiring, run, within_ms};

#[derive(Clone, Serialize, Deserialize)]
enum Shifted {
    Early,
    #[serde(skip)]
    #[expect(dead_code, reason = "it exists only to shift the later variants")]
    Local,
    Read,
    Clear,
}

#[derive(Clone, Serialize, Deserialize)]
struct Omitting {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    note: Option<u8>,
}

#[derive(Clone, Serialize, Deserialize)]
struct Nested(Option<Box<Nested>>);

impl Nested {
    fn with_depth(depth: usize) -> Self {
        (0..depth).fold(Nested(None), |inner, _| Nested(Some(inner.into())))
    }
}

/// Gives any value the name that an RPC needs.
#[derive(Clone, Serialize, Deserialize)]
struct Named<T>(T);

impl<T> RequestName for Named<T> {
    fn name(&self) -> &str {
        "KVServer.Named"
    }
}

trait Data: Clone + Serialize + DeserializeOwned + Send + Sync + 'static {}
impl<T: Clone + Serialize + DeserializeOwned + Send + Sync + 'static> Data for T {}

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

/// Supplies a value that labgob cannot read back.
trait Unreadable: Data {
    fn value() -> Self;
}

impl Unreadable for Shifted {
    fn value() -> Self {
        Shifted::Read
    }
}

impl Unreadable for Omitting {
    fn value() -> Self {
        Omitting { note: None }
    }
}

impl Unreadable for Nested {
    fn value() -> Self {
        Nested::with_depth(DEPTH_MAX + 1)
    }
}

impl Unreadable for serde_json::Value {
    fn value() -> Self {
        1.into()
    }
}

/// A state machine whose snapshot contains an unreadable value. If the command is true, so does its
/// output.
struct Holder<T>(T);

impl<T: Unreadable> Default for Holder<T> {
    fn default() -> Self {
        Holder(T::value())
    }
}

impl<T: Unreadable> StateMachine for Holder<T> {
    type Command = bool;
    type Output = Option<T>;

    fn apply(&mut self, wants_value: bool) -> Option<T> {
        wants_value.then(T::value)
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(&self.0, out).expect("the state can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0 = from.get()?;
        Ok(())
    }
}

#[test]
fn an_unreadable_snapshot_does_not_replace_the_log() {
    fn check<T: Unreadable>() {
        run(async {
            let cluster = Cluster::<Holder<T>>::start(1, Some(200));
            let (mut clerk, mut answers) = (cluster.clerk(), 0);
            while within_ms(5000, clerk.submit(false)).await.is_some() {
                answers += 1;
                assert!(answers < 50, "the service has not stopped");
            }
            assert!(answers > 0);
            assert_eq!(cluster.disks.each_ref().map(raft::Persister::snapshot_size), [0; SERVERS]);
        });
    }
    check::<Shifted>();
    check::<Omitting>();
    check::<Nested>();
    check::<serde_json::Value>();
}

#[test]
fn an_unreadable_output_makes_the_clerk_panic() {
    fn check<T: Unreadable>(words: &[&str]) {
        run(async {
            let cluster = Cluster::<Holder<T>>::start(1, None);
            assert_panics(words, cluster.clerk().submit(true)).await;
            assert!(cluster.clerk().submit(false).await.is_none());
        });
    }
    check::<Shifted>(&["Shifted", "skip"]);
    check::<Omitting>(&["Omitting", "skip_serializing_if"]);
    check::<Nested>(&["Nested", "deeper"]);
    check::<serde_json::Value>(&["Value", "self-describing"]);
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
