//! Extra tests that lose one chosen message of a clerk or a lock.

use std::{
    pin::pin,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use labrpc::Latency;
use simulator::{Case, Sim, Symptom, cases};
use tokio::{
    sync::oneshot,
    time::{sleep, timeout},
};

use crate::{
    Client,
    Reliability::Reliable,
    SERVER_NAME, Tester,
    harness::{
        api::{Clerk, Error, KvClerk, Version},
        client::result_name,
        directed::HOLD_DURATION,
        events::TracedLock,
    },
};

pub(super) const CASES: &[Case] = cases! {
    "kvsrv1" Extra "TestPutRules" put_rules "Test: Puts with old, current and future versions";
    "kvsrv1" Extra "TestResentPut" resent_put "Test: a Put is resent after it has taken effect";
    "kvsrv1" Extra "TestUncertainPut" uncertain_put "Test: a resent Put is rejected";
    "kvsrv1" Extra "TestLostMessages" lost_messages "Test: chosen requests and replies are lost";
    "lock1" Extra "TestLockLateAcquire" lock_late_acquire "Test: two clients see that the lock is free";
    "lock1" Extra "TestLockLostReply" lock_lost_reply "Test: the reply to a lock's Put is lost";
    "lock1" Extra "TestLockLostRace" lock_lost_race "Test: another client takes the lock first";
    "lock1" Extra "TestLockLateRelease" lock_late_release "Test: the lock is taken before release returns";
};

/// How long a client must keep waiting for a lock that another client holds.
pub(crate) const WAIT_DURATION: Duration = Duration::from_secs(1);

/// A Put takes effect only with the present version of its key, or with version 0 for a new key.
async fn put_rules(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    tester.create_client().check_put_rules().await;
    tester.end_section();
}

/// The reply to a Put is lost, and the key must still be written only once. In the last round,
/// another client overwrites it before the retry. The test ignores what the Put returns.
async fn resent_put(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let mut clerk = FaultyClerk::new(&tester);
    let mut rival = tester.create_client();
    for (version, is_overwritten) in [(0, false), (1, false), (2, true)] {
        let mut story = format!("The first reply to a Put with version {version} was lost.");
        let (call, started) = (format!("{story} That Put"), clerk.inject(Fault::ReplyLost));
        let mut expected = ("value".to_owned(), version + 1);
        let overwrite = async {
            started.await;
            sleep(HOLD_DURATION / 2).await;
            if is_overwritten && rival.put("k", "newer", version + 1).await.is_ok() {
                story += " Another client wrote the next version meanwhile.";
                expected = ("newer".into(), version + 2);
            }
        };
        let put = tester.expect_return(&call, clerk.put("k", "value", version));
        tokio::join!(biased; put, overwrite).0.ok();
        let writes = expected.1;
        let has_all_writes = |found: &Result<_, _>| matches!(found, Ok((_, n)) if *n >= writes);
        clerk.client.judge_get_after(&story, "k", &Ok(expected), has_all_writes).await;
    }
    tester.end_section();
}

/// A resent Put is rejected, once because its own first attempt has written the key, and once
/// because that attempt was lost and its version is old. Both times it must return `ErrMaybe`.
async fn uncertain_put(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let mut clerk = FaultyClerk::new(&tester);
    for (fault, story) in [
        (Fault::ReplyLost, "The server received a Put for a new key, but its reply was lost."),
        (Fault::RequestLost, "The first request of a Put with an old version was lost."),
    ] {
        clerk.fault = Some(fault);
        let call = format!("{story} That Put");
        let result = tester.expect_return(&call, clerk.put("k", "value", 0)).await;
        let _judging = tester.judge_rule_if(matches!(result, Err(Error::Maybe | Error::Version)));
        sim.check_with_symptom(
            Symptom::WrongResult,
            result == Err(Error::Maybe),
            format!("{call} returned {} instead of ErrMaybe.", result_name(&result)),
        );
    }
    tester.end_section();
}

/// A Put returns `ErrMaybe` exactly if a retry of that Put is answered with `ErrVersion`.
async fn lost_messages(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let mut clerk = FaultyClerk::new(&tester);
    clerk.client.put_at_least_once("plain", "value", 0).await;
    for (fault, (key, version), expected) in [
        (Some(Fault::RequestLost), ("k", 0), Ok(())),
        (Some(Fault::RequestLost), ("k", 0), Err(Error::Maybe)),
        (None, ("k", 0), Err(Error::Version)),
        (Some(Fault::RequestLost), ("missing", 1), Err(Error::NoKey)),
    ] {
        clerk.fault = fault;
        let result = tester.expect_return("a Put", clerk.put(key, "value", version)).await;
        let _judging = match (result, expected) {
            (Err(Error::Version), Err(Error::Maybe)) => {
                Some(sim.judge_other_rule("kvsrv1-maybe-after-retry"))
            }
            // A server never gives this answer, so it comes from the clerk.
            _ => tester.judge_rule_if(result == Err(Error::Maybe)),
        };
        let (result, expected) = (result_name(&result), result_name(&expected));
        let lost = if fault.is_some() { "The first request" } else { "No message" };
        sim.check_with_symptom(
            Symptom::WrongResult,
            result == expected,
            format!("{lost} of a Put was lost. That Put returned {result} instead of {expected}."),
        );
    }
    tester.end_section();
}

/// What happens to the first attempt of a Put.
#[derive(Clone, Copy)]
enum Fault {
    RequestLate,
    RequestLost,
    ReplyLost,
}

/// A client whose next Put can be given a fault.
pub(crate) struct FaultyClerk {
    client: Client<Clerk>,
    fault: Option<Fault>,
    /// Whether the fault waits for a Put with a version above 0. A lock may begin each call with a
    /// Put that creates its key, which has no effect once the key exists.
    spares_creation: bool,
    /// Receives a message when the Put with the fault begins.
    started: Option<oneshot::Sender<()>>,
}

impl FaultyClerk {
    fn new(tester: &Tester) -> FaultyClerk {
        FaultyClerk {
            client: tester.create_client(),
            fault: None,
            spares_creation: false,
            started: None,
        }
    }

    /// Returns a new client, and its handle to the lock with this name.
    pub(crate) fn with_lock(tester: &Tester, name: &str) -> (FaultyClerk, TracedLock) {
        let clerk = FaultyClerk::new(tester);
        let lock = TracedLock::new(name, clerk.client.endpoints.name());
        (clerk, lock)
    }

    /// Gives the next Put a fault, and returns a future that completes when that Put begins.
    /// Its output is false if no such Put begins.
    fn inject(&mut self, fault: Fault) -> impl Future<Output = bool> + use<> {
        let (sender, receiver) = oneshot::channel();
        (self.fault, self.started) = (Some(fault), Some(sender));
        async { matches!(timeout(WAIT_DURATION, receiver).await, Ok(Ok(()))) }
    }
}

impl KvClerk for FaultyClerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        self.client.get(key).await
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let Some(fault) = self.fault.take_if(|_| version > 0 || !self.spares_creation) else {
            return self.client.put(key, value, version).await;
        };
        let net = self.client.tester.net().clone();
        let end = self.client.endpoints.endpoint_names(&[SERVER_NAME.into()]).remove(0);
        match fault {
            Fault::RequestLate | Fault::RequestLost => net.hold_requests(&end),
            Fault::ReplyLost => net.hold_replies(&end),
        }
        if let Some(started) = self.started.take() {
            started.send(()).ok();
        }
        let end_fault = async {
            sleep(HOLD_DURATION).await;
            match fault {
                Fault::RequestLate => net.release(&end),
                Fault::RequestLost | Fault::ReplyLost => net.lose_held(&end),
            }
        };
        tokio::join!(biased; end_fault, self.client.put(key, value, version)).1
    }
}

/// Takes and frees a lock without faults or rivals.
pub(crate) async fn use_free_lock(tester: &Tester, (clerk, lock): &mut (FaultyClerk, TracedLock)) {
    tester.expect_return("A call of acquire on a free lock", lock.acquire(clerk)).await;
    tester.expect_return("The holder's call of release", lock.release(clerk)).await;
}

/// A client gets and frees a lock although a message of each of its Puts is lost. A different lock
/// is held all the time.
async fn lock_lost_reply(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let (mut bystander, mut other_lock) = FaultyClerk::with_lock(&tester, "other");
    tester.expect_return("acquire", other_lock.acquire(&mut bystander)).await;
    for _ in 0..2 {
        use_free_lock(&tester, &mut FaultyClerk::with_lock(&tester, "faultless")).await;
    }
    let reply =
        (Some(Fault::ReplyLost), "The test loses the first reply to each call's first Put.");
    let request =
        (Some(Fault::RequestLost), "The test loses the first request of each call's first Put.");
    for (earlier, (fault, story)) in
        [reply, reply, request, (None, "No message is lost any more.")].into_iter().enumerate()
    {
        let (mut clerk, mut lock) = FaultyClerk::with_lock(&tester, "lock");
        let story = match earlier {
            0 => format!("{story} Nobody has used this lock before."),
            _ => format!("{story} The previous client has returned from release."),
        };
        clerk.spares_creation = earlier > 0;
        let _judging = sim.judge_rule();

        clerk.fault = fault;
        tester.expect_return(&format!("{story} A call of acquire"), lock.acquire(&mut clerk)).await;
        clerk.fault = fault;
        tester.expect_return(&format!("{story} A call of release"), lock.release(&mut clerk)).await;
    }
    tester.end_section();
}

/// Two clients see that the lock is free. The slower one's Put is late, and returns `ErrVersion`.
async fn lock_late_acquire(sim: Sim) {
    race_for_lock(sim, "late", Fault::RequestLate).await;
}

/// Two clients see that the lock is free. The slower one's Put is lost, and returns `ErrMaybe`.
async fn lock_lost_race(sim: Sim) {
    race_for_lock(sim, "lost", Fault::RequestLost).await;
}

/// Lets a client overtake another one whose Put has a fault, for which `name` is the word. The lock
/// is used twice, because at first its key is missing.
async fn race_for_lock(sim: Sim, name: &str, fault: Fault) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    for has_key in [false, true] {
        let story = format!(
            "One client called acquire on a free lock, and the request of its Put was {name}. \
             Meanwhile a second client called acquire."
        );
        let [mut slow, fast] = [(); 2].map(|()| FaultyClerk::with_lock(&tester, name));
        slow.0.spares_creation = has_key;
        let (started, is_held) = (slow.0.inject(fault), AtomicBool::new(false));
        let hold = |client, duration| hold_lock(&tester, &story, client, &is_held, duration);
        let overtake = async {
            if started.await {
                hold(fast, WAIT_DURATION).await;
            } else if !has_key {
                sim.skip("acquire made no Put within a second");
            }
        };
        tokio::join!(biased; hold(slow, Duration::ZERO), overtake);
    }
    tester.end_section();
}

/// Acquires a lock, checks that no other client holds it, and releases it after `duration`.
pub(crate) async fn hold_lock(
    tester: &Tester,
    story: &str,
    (mut clerk, mut lock): (FaultyClerk, TracedLock),
    is_held: &AtomicBool,
    duration: Duration,
) {
    tester.expect_return(&format!("{story} A call of acquire"), lock.acquire(&mut clerk)).await;
    let is_shared = is_held.swap(true, Ordering::Relaxed);
    tester.sim().check_rule(!is_shared, format_args!("{story} Now two clients hold the lock."));
    sleep(duration).await;
    is_held.store(false, Ordering::Relaxed);
    tester.expect_return(&format!("{story} A call of release"), lock.release(&mut clerk)).await;
}

/// The reply to a release is lost, and a second client takes the lock before the first one retries.
/// That release must return while the second client holds the lock, and a third client must wait.
async fn lock_late_release(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let [mut first, mut second, mut third] =
        [(); 3].map(|()| FaultyClerk::with_lock(&tester, "lock"));
    tester.expect_return("acquire", first.1.acquire(&mut first.0)).await;
    let started = first.0.inject(Fault::ReplyLost);
    let take_over = async {
        let is_lost = started.await;
        sleep(HOLD_DURATION / 4).await;
        tester.expect_return("acquire", second.1.acquire(&mut second.0)).await;
        is_lost
    };
    let mut release = pin!(first.1.release(&mut first.0));
    if !tokio::select! { biased; () = &mut release => false, is_lost = take_over => is_lost } {
        sim.skip("no second client took the lock while release was waiting for its Put");
    }
    let story = "The reply to the Put of a release was lost, and a second client took the lock.";
    let judging = sim.judge_other_rule("lock-survives-maybe");
    tester.expect_return(&format!("{story} The first client's release"), release).await;
    drop(judging);
    sleep(WAIT_DURATION).await;
    let mut acquire = Box::pin(third.1.acquire(&mut third.0));
    sim.check_rule(
        timeout(WAIT_DURATION, &mut acquire).await.is_err(),
        format!(
            "{story} A third client's acquire then returned too, so two clients hold the lock."
        ),
    );
    let release = tester.expect_return("release", second.1.release(&mut second.0));
    tokio::join!(biased; release, tester.expect_return("acquire", acquire));
    tester.expect_return("release", third.1.release(&mut third.0)).await;
    tester.end_section();
}
