//! Checks of a clerk and a lock whose messages are so slow that their timeouts fire.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use labrpc::Latency;
use simulator::{Case, Sim, SlowPeers, SlowRound, cases};
use tokio::time::sleep;

use crate::{
    Client,
    Reliability::Reliable,
    Tester,
    harness::{
        api::{Clerk, Error, KvClerk, Version},
        client::result_name,
        events::TracedLock,
    },
};

pub(crate) const CASES: &[Case] = cases! {
    "kvsrv1" Extra "TestSlowServer" slow_server "Test: each message of a clerk takes ten seconds";
    "lock1" Extra "TestLockSlowServer" lock_slow_server "Test: each message of a lock takes ten seconds";
};

/// What it means if a Put with the right version, and without a rival, returns `ErrMaybe`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum UncertainPut {
    /// An earlier attempt has written the key.
    HasHappened,
    /// The clerk may also have given up on a silent group, as Lab 5 allows.
    MayBeAbandoned,
}

impl<C: KvClerk> Client<C> {
    /// Creates a key, replaces its value, and tries an outdated Put, with a Get after each. This is
    /// the script of a slow clerk in Labs 2, 4 and 5.
    ///
    /// No Put has a version that its key reaches only later. A late copy of such a Put would take
    /// effect in the course's own design.
    pub async fn check_slow_calls(&mut self, round: &SlowRound, uncertain: UncertainPut) {
        let key = format!("slow-{}", round.number());
        round.watch_client(self.endpoints.name());
        for (version, value) in [(0, "first"), (1, "second")] {
            let result = round.complete("A Put", self.put(&key, value, version)).await;
            if result == Err(Error::Maybe) && uncertain == UncertainPut::MayBeAbandoned {
                round.settle().await;
                round.complete("A repeated Put", self.put(&key, value, version)).await.ok();
            }
            let put = format!("A Put with the right version returned {}.", result_name(&result));
            round.check(matches!(result, Ok(()) | Err(Error::Maybe)), &put);
            self.check_slow_get(round, &put, &key, (value, version + 1)).await;
        }
        let result = round.complete("A Put", self.put(&key, "outdated", 1)).await;
        let put = format!("A Put with an old version returned {}.", result_name(&result));
        round.check(matches!(result, Err(Error::Version | Error::Maybe)), &put);
        round.settle().await;
        self.check_slow_get(round, &put, &key, ("second", 2)).await;
    }

    async fn check_slow_get(
        &mut self,
        round: &SlowRound,
        put: &str,
        key: &str,
        wanted: (&str, Version),
    ) {
        let found = round.complete("A Get", self.get(key)).await;
        let is_right = found == Ok((wanted.0.to_owned(), wanted.1));
        let found = found.map_or_else(|error| error.to_string(), |pair| format!("{pair:?}"));
        round
            .check(is_right, format!("{put} The next Get returned {found} instead of {wanted:?}."));
    }
}

/// Each request and each reply of some Puts and Gets is held for ten seconds in turn. A clerk that
/// stops waiting must treat that attempt like one whose RPC has failed. Then all attempts fail for
/// that long, and the clerk must not give up.
async fn slow_server(sim: Sim) {
    let tester = &Tester::with_server(&sim, Reliable, Latency::Slow);
    let script = async |round| {
        tester.create_client().check_slow_calls(&round, UncertainPut::HasHappened).await;
    };
    SlowPeers::new(&sim, tester.net()).run_at_once(&|round| Box::pin(script(round))).await;
    tester.end_section();
}

/// Each message of one client's `acquire` and `release` is held for ten seconds in turn, or is lost
/// for that long. A second client takes the lock meanwhile if it can, and outlasts that fault.
async fn lock_slow_server(sim: Sim) {
    let tester = &Tester::with_server(&sim, Reliable, Latency::Slow);
    let slow = SlowPeers::new(&sim, tester.net());
    slow.run_at_once(&|round| Box::pin(share_lock(tester, round))).await;
    tester.end_section();
}

async fn share_lock(tester: &Tester, round: SlowRound) {
    const TURN: Duration = Duration::from_secs(1);
    let (name, is_held) = (format!("lock-{}", round.number()), AtomicBool::new(false));
    let take_turn = async |client: Client<Clerk>, outlasts_slowness: bool| {
        let mut lock = TracedLock::new(&name, client.endpoints.name());
        let mut clerk = PacedClerk(client);
        round.complete("A call of acquire", lock.acquire(&mut clerk)).await;
        round.check(!is_held.swap(true, Ordering::Relaxed), "Two clients then held the lock.");
        if outlasts_slowness {
            round.settle().await;
        }
        sleep(TURN).await;
        is_held.store(false, Ordering::Relaxed);
        round.complete("A call of release", lock.release(&mut clerk)).await;
    };
    let first = tester.create_client();
    round.watch_client(first.endpoints.name());
    let rivals = async {
        sleep(2 * TURN).await;
        let third = async {
            round.settle().await;
            take_turn(tester.create_client(), false).await;
        };
        tokio::join!(biased; take_turn(tester.create_client(), true), third);
    };
    tokio::join!(biased; take_turn(first, false), rivals);
}

/// A clerk that pauses before each call, so that a lock that polls without a pause costs little.
struct PacedClerk(Client<Clerk>);

impl PacedClerk {
    const PAUSE: Duration = Duration::from_millis(100);
}

impl KvClerk for PacedClerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        sleep(Self::PAUSE).await;
        self.0.get(key).await
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        sleep(Self::PAUSE).await;
        self.0.put(key, value, version).await
    }
}
