//! Small extra tests for the first milestones, which the other tests would ask too much of.

use labrpc::Latency;
use simulator::{Case, Sim, Symptom, cases};
use tokio::time::{sleep, timeout};

use crate::{
    Client,
    Reliability::Reliable,
    SERVER_NAME, Tester,
    extra::lost_messages::{FaultyClerk, WAIT_DURATION, use_free_lock},
    harness::{
        api::{Clerk, KvClerk},
        client::result_name,
        directed::HOLD_DURATION,
    },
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
    create_and_read_key(&mut tester.create_client(), true).await;
    tester.end_section();
}

/// The requests of a Put are lost, and then the replies to a Get, first briefly and then for
/// seconds. The clerk must send each call again until an answer arrives. The test ignores what the
/// Put returns.
async fn resent_requests(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let (net, mut client) = (tester.net(), tester.create_client());
    let end = client.endpoints.endpoint_names(&[SERVER_NAME.into()]).remove(0);
    create_and_read_key(&mut client, false).await;
    for (key, times) in [("k", 1), ("l", 20)] {
        let lose = async |hold: &(dyn Fn() + Sync)| {
            for _ in 0..times {
                hold();
                sleep(HOLD_DURATION).await;
                net.lose_held(&end);
            }
        };
        let (hold_requests, hold_replies) = (|| net.hold_requests(&end), || net.hold_replies(&end));
        let story = format!("The requests of a Put were lost for {:?}.", times * HOLD_DURATION);
        let call = format!("{story} That Put");
        let put = tester.expect_return(&call, client.put(key, "value", 0));
        let ((), result) = tokio::join!(biased; lose(&hold_requests), put);
        let story = format!("{call} returned {}.", result_name(&result));
        let written = Ok(("value".into(), 1));
        client.judge_get_after(&story, key, &written, Result::is_err).await;
        let story = format!("All replies were lost for {:?}.", times * HOLD_DURATION);
        let get = client.judge_get_after(&story, key, &written, |_| true);
        tokio::join!(biased; lose(&hold_replies), get);
    }
    tester.end_section();
}

/// Checks that a Put creates a key without faults. Unless `is_judged`, this only shows that the
/// clerk and the server work.
async fn create_and_read_key(client: &mut Client<Clerk>, is_judged: bool) {
    let tester = client.tester.clone();
    let call = "No message was lost. A Put with version 0 for a new key";
    let result = tester.expect_return(call, client.put("new", "value", 0)).await;
    if let Err(error) = result {
        let _judging = tester.judge_rule_if(is_judged);
        let message = format!("{call} returned {error} instead of OK.");
        tester.sim().fail_with_symptom(Symptom::WrongResult, message);
    }
    let story = format!("{call} returned OK.");
    client.judge_get_after(&story, "new", &Ok(("value".into(), 1)), |_| is_judged).await;
}

/// A client takes a lock that has never been used, frees it, and does both again. A second client
/// must then get the lock too.
async fn lock_reused(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    create_and_read_key(&mut tester.create_client(), false).await;
    let mut users = [(); 2].map(|()| FaultyClerk::with_lock(&tester, "lock"));
    for (user, call) in [
        (0, "The lock has never been used. A call of acquire"),
        (0, "A client took a lock and released it. Its next call of acquire"),
        (1, "One client released the lock. Another client's call of acquire"),
    ] {
        let (clerk, lock) = &mut users[user];
        tester.judge_return(call, lock.acquire(clerk), || true).await;
        tester.expect_return("The holder's call of release", lock.release(clerk)).await;
    }
    tester.end_section();
}

/// While one client holds a lock, another must get a lock with a different name.
async fn lock_names(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let [mut a, mut b] = ["a", "b"].map(|name| FaultyClerk::with_lock(&tester, name));
    tester.expect_return("The first call of acquire", a.1.acquire(&mut a.0)).await;
    let call = "One client holds the lock a. Another client's call of acquire for the lock b";
    tester.judge_return(call, b.1.acquire(&mut b.0), || true).await;
    tester.end_section();
}

/// A second client must wait while the first holds a lock, and get that lock after its release.
async fn lock_waits(sim: Sim) {
    let tester = Tester::with_server(&sim, Reliable, Latency::Slow);
    let [mut first, mut second] = [(); 2].map(|()| FaultyClerk::with_lock(&tester, "lock"));
    // This shows the diagnosis which value the second client writes.
    use_free_lock(&tester, &mut second).await;
    tester.expect_return("A call of acquire on a free lock", first.1.acquire(&mut first.0)).await;
    let mut acquire = Box::pin(second.1.acquire(&mut second.0));
    sim.check_rule(
        timeout(WAIT_DURATION, &mut acquire).await.is_err(),
        "One client took the lock and has not released it. Another client's acquire returned too.",
    );
    let release =
        tester.expect_return("The holder's call of release", first.1.release(&mut first.0));
    let call = "One client held the lock for a second, and released it. Another client's acquire";
    tokio::join!(biased; release, tester.judge_return(call, acquire, || true));
    tester.end_section();
}
