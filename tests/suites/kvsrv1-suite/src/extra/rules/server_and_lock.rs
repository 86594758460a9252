//! Small extra tests for the first milestones, which the other tests would ask too much of.

use kvsrv1::{Clerk, KvClerk};
use labrpc::Latency;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::{
    Client, Reliability::Reliable, SERVER_NAME, Tester, client::result_name,
    directed::HOLD_DURATION, events::TracedLock, lost_messages::WAIT_DURATION,
};

pub(crate) const CASES: &[Case] = cases! {
    "kvsrv1" Extra "TestFirstPut" first_put "Test: a key is created and read";
    "kvsrv1" Extra "TestResentRequests" resent_requests "Test: the first attempts of a Put and a Get are lost";
    "lock1" Extra "TestLockReused" lock_reused "Test: a lock is taken when it is new, and after a release";
    "lock1" Extra "TestLockNames" lock_names "Test: two locks have different names";
    "lock1" Extra "TestLockWaits" lock_waits "Test: a client waits for a lock that is held";
};

/// One client writes a new key and reads it back, with version 1. No message is lost.
async fn first_put(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let mut client = tester.create_client();
    create_key(&mut client, "k", "No message was lost.").await;
    let story = "A Put with version 0 for a new key returned OK.";
    client.check_get_after(story, "k", &Ok(("value".into(), 1))).await;
    tester.end_section();
}

/// The requests of a Put are lost, and then the replies to a Get, first briefly and then for
/// seconds. The clerk must send each call again until an answer arrives, and return that answer.
async fn resent_requests(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let (net, mut client) = (tester.net(), tester.create_client());
    let end = client.endpoints.endpoint_names(&[SERVER_NAME.into()]).remove(0);
    for (key, times) in [("k", 1), ("l", 20)] {
        let lose = async |hold: &(dyn Fn() + Sync)| {
            for _ in 0..times {
                hold();
                sleep(HOLD_DURATION).await;
                net.lose_held(&end);
            }
        };
        let (hold_requests, hold_replies) = (|| net.hold_requests(&end), || net.hold_replies(&end));
        let story = format!("All requests were lost for {:?}.", times * HOLD_DURATION);
        tokio::join!(biased; lose(&hold_requests), create_key(&mut client, key, &story));
        let written = Ok(("value".into(), 1));
        client.check_get_after(&format!("{story} A Put returned OK."), key, &written).await;
        let story = format!("All replies were lost for {:?}.", times * HOLD_DURATION);
        tokio::join!(biased; lose(&hold_replies), client.check_get_after(&story, key, &written));
    }
    tester.end_section();
}

/// Checks that a Put creates a key. A failure's message begins with `story`.
async fn create_key(client: &mut Client<Clerk>, key: &str, story: &str) {
    let tester = client.tester.clone();
    let call = format!("{story} A Put with version 0 for a new key");
    let result = tester.expect_return(&call, client.put(key, "value", 0)).await;
    let message = format!("{call} returned {} instead of OK.", result_name(&result));
    tester.sim().check_with_symptom(Symptom::WrongResult, result.is_ok(), message);
}

/// Creates a client that holds the lock with this name. A failure's message begins with `story`.
async fn take_lock(tester: &Tester, name: &str, story: &str) -> (Client<Clerk>, TracedLock) {
    let mut client = tester.create_client();
    let mut lock = TracedLock::new(name, client.endpoints.name());
    tester.expect_return(&format!("{story} A call of acquire"), lock.acquire(&mut client)).await;
    (client, lock)
}

/// A client takes a lock that has never been used, frees it, and does both again. A second client
/// must then get the lock too.
async fn lock_reused(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let (mut client, mut lock) = take_lock(&tester, "lock", "The lock has never been used.").await;
    tester.expect_return("The holder's call of release", lock.release(&mut client)).await;
    let call = "A client took a lock and released it. Its next call of acquire";
    tester.expect_return(call, lock.acquire(&mut client)).await;
    tester.expect_return("The holder's second call of release", lock.release(&mut client)).await;
    take_lock(&tester, "lock", "One client released the lock, and another asked for it.").await;
    tester.end_section();
}

/// While one client holds a lock, another must get a lock with a different name.
async fn lock_names(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let _holder = take_lock(&tester, "a", "The lock has never been used.").await;
    take_lock(&tester, "b", "One client holds the lock a, and another asked for the lock b.").await;
    tester.end_section();
}

/// A second client must wait while the first holds a lock, and get that lock after its release.
async fn lock_waits(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let (mut client, mut lock) = take_lock(&tester, "lock", "The lock has never been used.").await;
    let story = "One client held the lock for a second, and another asked for it.";
    let mut second = Box::pin(take_lock(&tester, "lock", story));
    sim.check(
        timeout(WAIT_DURATION, &mut second).await.is_err(),
        "One client took the lock and has not released it. Another client's acquire returned too.",
    );
    let release = tester.expect_return("The holder's call of release", lock.release(&mut client));
    tokio::join!(biased; release, second);
    tester.end_section();
}
