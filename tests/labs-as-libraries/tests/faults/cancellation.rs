//! Drops calls at random moments, on a network that loses and delays messages.

use std::cell::{Cell, RefCell};

use futures::future::{join, join_all};
use kvraft::{Kv, kv::Command};
use kvraft1::group::{GroupClerk, Request};
use kvsrv1::{Error, KvClerk, KvServer, Lock};
use labgob::{DecodeError, Decoder};
use linearizability::{
    Budget, Model, Operation, PENDING, Stamps, Verdict, check,
    kv::{self, KvModel},
    versioned::{self, VersionedModel},
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use serde::{Deserialize, Serialize};

use crate::clusters::{Cluster, Wiring, empty_disks, names, run, sleep_ms, within_ms};

const CLIENTS: usize = 3;
const CALLS_PER_CLIENT: usize = 30;
const KEYS: [&str; 2] = ["0", "9"];

/// Runs calls, about half of which are cancelled, and counts how they ended.
struct Canceller {
    rng: RefCell<SmallRng>,
    cancelled: Cell<usize>,
}

impl Canceller {
    fn new(seed: u64) -> Self {
        Canceller { rng: SmallRng::seed_from_u64(seed).into(), cancelled: Cell::new(0) }
    }

    fn below(&self, limit: u64) -> u64 {
        self.rng.borrow_mut().random_range(0..limit)
    }

    async fn run<T>(&self, call: impl Future<Output = T>) -> Option<T> {
        if self.below(2) == 0 {
            return Some(call.await);
        }
        let result = within_ms(self.below(60), call).await;
        self.cancelled.update(|count| count + usize::from(result.is_none()));
        result
    }
}

/// The operations of all clients. A cancelled write may take effect at any later time.
struct History<M: Model> {
    canceller: Canceller,
    stamps: Stamps,
    operations: RefCell<Vec<Operation<M::Input, M::Output>>>,
}

impl<M: Model + Default> History<M> {
    fn new(seed: u64) -> Self {
        let (stamps, operations) = Default::default();
        History { canceller: Canceller::new(seed), stamps, operations }
    }

    /// Runs and records a call. `if_cancelled` is the output to record for a cancelled write.
    async fn record(
        &self,
        input: M::Input,
        if_cancelled: Option<M::Output>,
        call: impl Future<Output = M::Output>,
    ) {
        let call_stamp = self.stamps.next();
        let result = self.canceller.run(call).await;
        let ret = if result.is_some() { self.stamps.next() } else { PENDING };
        let operation = |output| Operation { client: 0, input, output, call: call_stamp, ret };
        self.operations.borrow_mut().extend(result.or(if_cancelled).map(operation));
    }

    fn assert_linearizable(&self, seed: u64) {
        assert!(self.canceller.cancelled.get() > 0, "seed {seed} has cancelled no call");
        let report = check(&M::default(), &self.operations.borrow(), &Budget::default());
        assert_eq!(report.verdict, Verdict::Ok, "seed {seed}");
    }
}

/// Sends random Gets and Appends through the clerks of 2022, and checks their history.
async fn check_appends<C>(
    seed: u64,
    new_clerk: impl Fn() -> C,
    submit: impl AsyncFn(&mut C, Command) -> String,
) {
    let history = History::<KvModel>::new(seed);
    let client = async |id| {
        let mut clerk = new_clerk();
        for number in 0..CALLS_PER_CLIENT {
            let key = KEYS[history.canceller.below(2) as usize].to_owned();
            let value = format!("({id} {number})");
            let input = |op| kv::Input { op, key: key.clone(), value: value.clone() };
            let (input, if_cancelled, command) = match history.canceller.below(2) {
                0 => (input(kv::Op::Get), None, Command::Get { key }),
                _ => (input(kv::Op::Append), Some(String::new()), Command::Append { key, value }),
            };
            history.record(input, if_cancelled, submit(&mut clerk, command)).await;
        }
    };
    join_all((0..CLIENTS).map(client)).await;
    history.assert_linearizable(seed);
}

/// Reads keys and writes them back through the clerks of 2026, and checks their history.
async fn check_versioned_puts<C: KvClerk>(seed: u64, new_clerk: impl Fn() -> C) {
    use versioned::{Input, Output};
    let history = History::<VersionedModel>::new(seed);
    let output_of_error = |error| match error {
        Error::NoKey => Output::NoKey,
        Error::Version => Output::WrongVersion,
        Error::Maybe => Output::Maybe,
    };
    let client = async |id| {
        let (mut clerk, key, mut version) = (new_clerk(), KEYS[id % 2], 0);
        for number in 0..CALLS_PER_CLIENT / 2 {
            let get = async {
                let found = clerk.get(key).await.inspect(|found| version = found.1);
                found.map_or_else(output_of_error, |(value, version)| Output::Found(value, version))
            };
            history.record(Input::Get { key: key.into() }, None, get).await;
            let value = format!("({id} {number})");
            let input = Input::Put { key: key.into(), value: value.clone(), version };
            let put = async {
                let result = clerk.put(key, &value, version).await;
                result.map_or_else(output_of_error, |()| Output::Written)
            };
            history.record(input, Some(Output::Maybe), put).await;
        }
    };
    join_all((0..CLIENTS).map(client)).await;
    history.assert_linearizable(seed);
}

/// Lets clients acquire and release one lock in any order. A client holds the lock from a completed
/// `acquire` until it calls `release`. In the end each releases it, and it must then be free.
async fn check_lock<C: KvClerk>(seed: u64, new_clerk: impl Fn() -> C) {
    let (canceller, holder) = (Canceller::new(seed), Cell::new(None));
    let client = async |id| {
        let (mut clerk, mut lock) = (new_clerk(), Lock::new("lock"));
        for _ in 0..CALLS_PER_CLIENT {
            if canceller.run(lock.acquire(&mut clerk)).await.is_some() {
                assert_eq!(holder.replace(Some(id)), None, "seed {seed}: two holders");
                sleep_ms(canceller.below(200)).await;
                holder.set(None);
            }
            canceller.run(lock.release(&mut clerk)).await;
        }
        within_ms(canceller.below(60), lock.acquire(&mut clerk)).await;
        lock.release(&mut clerk).await;
    };
    let clients = within_ms(300_000, join_all((0..CLIENTS).map(client))).await;
    sleep_ms(1000).await;
    let last = within_ms(30_000, Lock::new("lock").acquire(&mut new_clerk())).await;
    assert!(clients.is_some() && last.is_some(), "seed {seed}: the lock is stuck");
}

/// Joins and removes group 2 of Lab 4B in turn, so that shards move.
async fn move_shards_of_2022(seed: u64, mut controller: shardctrler::Clerk) {
    let canceller = Canceller::new(seed);
    for _ in 0..3 {
        canceller.run(controller.join([(2, names("b"))].into())).await;
        sleep_ms(500).await;
        canceller.run(controller.leave(&[2])).await;
        sleep_ms(500).await;
    }
}

/// Joins and removes group 2 of Lab 5 in turn. Each change is cancelled, and then completed.
async fn move_shards_of_2026(seed: u64, mut controller: shardkv1::ShardCtrler) {
    let canceller = Canceller::new(seed);
    for _ in 0..4 {
        let config = controller.query().await;
        let next = config.clone().join(2, names("b")).or_else(|| config.leave(2));
        let change = controller.change_config_to(next.expect("group 2 can join or leave"));
        within_ms(canceller.below(1000), change).await;
        sleep_ms(100).await;
        controller.init_controller().await;
    }
}

#[test]
fn cancelled_calls_leave_every_service_linearizable() {
    for seed in 0..4 {
        run(async {
            let cluster = Cluster::<Kv>::start(seed, Some(1000));
            cluster.wiring.net.reliable(false);
            check_appends(seed, || cluster.clerk(), kvraft::Clerk::submit).await;
        });
        run(async {
            let wiring = Wiring::new(seed);
            let mut controller = wiring.start_shardctrler();
            wiring.start_shardkv(1, "a", &empty_disks());
            wiring.start_shardkv(2, "b", &empty_disks());
            controller.join([(1, names("a"))].into()).await.expect("the gid is new");
            wiring.net.reliable(false);
            let clients = check_appends(seed, || wiring.shardkv_clerk(), shardkv::Clerk::submit);
            join(clients, move_shards_of_2022(seed, controller)).await;
        });
        run(async {
            let wiring = Wiring::new(seed);
            wiring.net.add_server("kv", KvServer::start().services());
            wiring.start_kvraft1("s");
            wiring.start_shardkv1(&[(1, "a"), (2, "b")]).await;
            wiring.net.reliable(false);
            check_versioned_puts(seed, || kvsrv1::Clerk::new(wiring.end("kv"))).await;
            check_versioned_puts(seed, || kvraft1::Clerk::new(&wiring.ends("s"))).await;
            let clients = check_versioned_puts(seed, || wiring.shardkv1_clerk());
            join(clients, move_shards_of_2026(seed, wiring.shardkv1_controller())).await;
        });
    }
}

#[test]
fn cancelled_calls_give_the_lock_neither_a_second_holder_nor_a_forgotten_one() {
    for seed in 0..30 {
        run(async {
            let wiring = Wiring::new(seed);
            wiring.net.add_server("kv", KvServer::start().services());
            wiring.net.reliable(false);
            check_lock(seed, || kvsrv1::Clerk::new(wiring.end("kv"))).await;
        });
    }
}

/// A state machine that does nothing, for the generic clerk of 2026.
struct Idle;

#[derive(Clone, Serialize, Deserialize)]
struct Ping;

impl tarpc::RequestName for Ping {
    fn name(&self) -> &str {
        "KVServer.Ping"
    }
}

impl kvraft::StateMachine for Idle {
    type Command = Ping;
    type Output = ();

    fn apply(&mut self, _: Ping) {}

    fn snapshot(&self, _: &mut Vec<u8>) {}

    fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
        Ok(())
    }
}

/// Otherwise a caller that submits the request again would report `Version` instead of `Maybe`.
#[test]
fn a_cancelled_attempt_counts_as_unanswered() {
    run(async {
        let wiring = Wiring::new(1);
        let slow = labrpc::Service::elsewhere(|_, _| Box::pin(std::future::pending()));
        wiring.net.add_server("s0", labrpc::Server::new().with(slow));
        let (mut clerk, mut request) =
            (GroupClerk::<Idle>::new(&wiring.ends("s")), Request::new(Ping));
        assert_eq!(within_ms(100, clerk.try_submit(&mut request)).await, None);
        assert!(request.has_unanswered_attempt());
    });
}
