//! The part `lock1`: the lock.
//!
//! Ports `src/kvsrv1/lock/lock_test.go` of Spring 2026.

use std::{sync::Arc, time::Duration};

use labrpc::Latency;
use simulator::{Case, Lock, RuleGuard, Sim, Symptom, cases};
use tokio::time::{Instant, sleep};

use crate::{
    Client,
    Reliability::{self, Reliable, Unreliable},
    Tester,
    harness::{
        api::{Clerk, Error, KvClerk, Version},
        events::TracedLock,
    },
};

pub(super) const CASES: &[Case] = cases! {
    "lock1" Official "TestReliableBasic" reliable_basic "Test: a single Acquire and Release";
    "lock1" Official "TestReliableNested" reliable_nested "Test: one client, two locks";
    "lock1" Official "TestOneClientReliable" one_client_reliable "Test: 1 lock clients";
    "lock1" Official "TestManyClientsReliable" many_clients_reliable "Test: 10 lock clients";
    "lock1" Official "TestOneClientUnreliable" one_client_unreliable "Test: 1 lock clients";
    "lock1" Official "TestManyClientsUnreliable" many_clients_unreliable "Test: 10 lock clients";
};

pub(crate) const LOCK_NAME_LENGTH: usize = 12;

/// The key to which a client writes its number while it holds the lock.
pub(crate) const HOLDER_KEY: &str = "l0";

/// Acquires and releases one lock on a reliable network.
async fn reliable_basic(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Jitter);
    let client = &mut tester.create_client();
    let mut lock =
        TracedLock::new(&tester.random_letters(LOCK_NAME_LENGTH), client.endpoints.name());
    lock.acquire(client).await;
    lock.release(client).await;
    tester.end_section();
}

/// Acquires and releases two locks in nested order on a reliable network. This test checks no
/// results. A wrong lock fails it by waiting forever.
async fn reliable_nested(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Jitter);
    let client = &mut tester.create_client();
    let [mut a, mut b] = [(); 2].map(|()| {
        TracedLock::new(&tester.random_letters(LOCK_NAME_LENGTH), client.endpoints.name())
    });

    a.acquire(client).await;
    b.acquire(client).await;
    b.release(client).await;
    a.release(client).await;

    b.acquire(client).await;
    a.acquire(client).await;
    a.release(client).await;
    a.acquire(client).await;
    b.release(client).await;
    a.release(client).await;
    tester.end_section();
}

async fn one_client_reliable(sim: Sim) {
    run_clients_competing_for_lock(sim, 1, Reliable).await;
}

async fn many_clients_reliable(sim: Sim) {
    run_clients_competing_for_lock(sim, 10, Reliable).await;
}

async fn one_client_unreliable(sim: Sim) {
    run_clients_competing_for_lock(sim, 1, Unreliable).await;
}

async fn many_clients_unreliable(sim: Sim) {
    run_clients_competing_for_lock(sim, 10, Unreliable).await;
}

/// The clients that hold the lock, as the test sees them without asking the server.
#[derive(Default)]
pub(crate) struct Holders {
    count: usize,
    /// Set once two clients have held the lock together. Before that, a wrong result may be the
    /// fault of the clerk or the server.
    judging: Option<RuleGuard>,
}

impl Holders {
    fn add(&mut self, sim: &Sim) {
        self.count += 1;
        let judging = sim.judge_rule();
        if self.count > 1 {
            self.judging = Some(judging);
        }
    }
}

/// Lets several clients compete for one lock for two seconds.
pub(crate) async fn run_clients_competing_for_lock(
    sim: Sim,
    clients: usize,
    reliability: Reliability,
) {
    let tester = Tester::with_server(&sim, reliability, Latency::Jitter);
    let names = [(); 2].map(|()| tester.random_letters(LOCK_NAME_LENGTH));
    let deadline = Instant::now() + Duration::from_secs(2);
    let holders = Arc::new(Lock::default());
    let run = |me| {
        acquire_and_release_until_deadline(
            sim.clone(),
            me,
            tester.create_client(),
            names.clone(),
            holders.clone(),
            deadline,
        )
    };
    tester.run_all((0..clients).map(run)).await;
    tester.end_section();
}

/// Runs one client, which acquires and releases a lock until `deadline`, and checks each time that
/// no other client holds it.
pub(crate) async fn acquire_and_release_until_deadline(
    sim: Sim,
    me: usize,
    mut client: Client<Clerk>,
    names: [String; 2],
    holders: Arc<Lock<Holders>>,
    deadline: Instant,
) {
    let client = &mut client;
    let [mut a, mut b] = names.map(|name| TracedLock::new(&name, client.endpoints.name()));
    a.acquire(client).await;
    b.acquire(client).await;
    a.release(client).await;
    b.release(client).await;

    // Create the key. This Put fails for every client except the first, which does no harm.
    client.put(HOLDER_KEY, "", 0).await.ok();
    while Instant::now() < deadline {
        a.acquire(client).await;
        holders.lock().add(&sim);
        let read = client.get(HOLDER_KEY).await;
        let (holder, version) = read.unwrap_or_else(|e| {
            sim.fail_with_symptom(
                Symptom::WrongResult,
                format!(
                    "{me}: get failed {e}\n\
                     client {me} holds the lock, and its Get of the key {HOLDER_KEY} returned an \
                     error"
                ),
            )
        });
        sim.check(
            holder.is_empty(),
            format_args!(
                "{me}: two clients acquired lock {holder}\n\
                 client {me} acquired the lock while client {holder} still held it"
            ),
        );
        write_lock_holder(client, me, &me.to_string(), version).await;
        sleep(Duration::from_millis(10)).await;
        write_lock_holder(client, me, "", version + 1).await;
        holders.lock().count -= 1;
        a.release(client).await;
    }
}

pub(crate) async fn write_lock_holder(
    client: &mut Client<Clerk>,
    me: usize,
    holder: &str,
    version: Version,
) {
    match client.put(HOLDER_KEY, holder, version).await {
        Ok(()) | Err(Error::Maybe) => {}
        Err(error) => client.tester.sim().fail_with_symptom(
            Symptom::WrongResult,
            format!(
                "{me}: put failed {error}\n\
                 client {me} holds the lock, and its Put to the key {HOLDER_KEY} returned an \
                 error"
            ),
        ),
    }
}
