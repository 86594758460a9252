//! Every reply to a clerk, a controller or another group takes three seconds. Raft's links are fast.

use std::{future::pending, pin::pin, time::Duration};

use kvraft::{Kv, KvClerk};
use kvsrv1::{Error, KvClerk as _};
use labrpc::AttemptTimer;
use tokio::time::Instant;

use crate::clusters::{Cluster, Wiring, empty_disks, names, run, sleep_ms};

const DELAY_MS: u64 = 3000;

#[test]
fn the_clerk_of_lab_3_gets_its_answers() {
    run(async {
        let cluster = Cluster::<Kv>::start(1, None);
        let mut clerk = KvClerk::new(&cluster.wiring.with_reply_delay_ms(DELAY_MS).ends("s"));
        clerk.append("k", "v").await;
        let start = Instant::now();
        assert_eq!(clerk.get("k").await, "v");
        assert_eq!(start.elapsed().as_secs(), 3, "the next call must need only one attempt");
    });
}

/// The followers' prompt refusals must not shorten the timeout for the leader.
#[test]
fn a_clerk_gets_its_answer_if_only_the_leader_is_slow() {
    run(async {
        let cluster = Cluster::<Kv>::start(1, None);
        let (mut ends, leader) = (cluster.wiring.ends("s"), cluster.leader().await);
        ends[leader] = cluster.wiring.with_reply_delay_ms(DELAY_MS).end(&format!("s{leader}"));
        assert_eq!(KvClerk::new(&ends).get("k").await, "");
    });
}

#[test]
fn the_shards_of_lab_4b_move() {
    run(async {
        let wiring = Wiring::new(1).with_reply_delay_ms(DELAY_MS);
        let mut controller = wiring.start_shardctrler();
        let old = wiring.start_shardkv(1, "a", &empty_disks());
        wiring.start_shardkv(2, "b", &empty_disks());
        controller.join([(1, names("a"))].into()).await.expect("the gid is new");
        let mut clerk = wiring.shardkv_clerk();
        clerk.append("k", "v").await;
        controller.join([(2, names("b"))].into()).await.expect("the gid is new");
        let last = controller.leave(&[1]).await.expect("the group has joined").num;
        while !old.iter().all(|server| server.has_settled(last)) {
            sleep_ms(100).await;
        }
        assert_eq!(clerk.get("k").await, "v");
    });
}

#[test]
fn the_clerks_and_the_controller_of_2026_get_their_answers() {
    async fn write_and_read(clerk: &mut impl kvsrv1::KvClerk) {
        let written = clerk.put("k", "v", 0).await;
        assert!(matches!(written, Ok(()) | Err(Error::Maybe)), "{written:?}");
        assert_eq!(clerk.get("k").await, Ok(("v".into(), 1)));
    }
    run(async {
        let wiring = Wiring::new(1).with_reply_delay_ms(DELAY_MS);
        wiring.start_kvraft1("s");
        write_and_read(&mut kvraft1::Clerk::new(&wiring.ends("s"))).await;
        let first = wiring.start_shardkv1(&[(1, "a"), (2, "b")]).await;
        let (mut clerk, mut controller) = (wiring.shardkv1_clerk(), wiring.shardkv1_controller());
        write_and_read(&mut clerk).await;
        let both = first.join(2, names("b")).expect("the gid is new");
        let last = both.clone().leave(1).expect("the group has joined");
        controller.change_config_to(both).await;
        controller.change_config_to(last.clone()).await;
        assert_eq!(controller.query().await, last);
        assert_eq!(clerk.get("k").await, Ok(("v".into(), 1)));
    });
}

#[test]
fn the_timeout_grows_to_its_limit_and_a_prompt_answer_resets_it() {
    run(async {
        let mut timer = AttemptTimer::new(Duration::from_millis(500), Duration::from_secs(2));
        let mut timeouts_ms = Vec::new();
        for _ in 0..8 {
            timeouts_ms.push(timer.timeout().as_millis());
            assert_eq!(timer.wait_for(pin!(pending::<()>()), |()| true).await, None);
        }
        assert_eq!(timeouts_ms, [500, 500, 1000, 1000, 2000, 2000, 2000, 2000]);
        for (reply_ms, is_answer, timeout_ms) in
            [(1, false, 2000), (600, true, 2000), (1, true, 500)]
        {
            timer.wait_for(pin!(sleep_ms(reply_ms)), |()| is_answer).await;
            assert_eq!(timer.timeout().as_millis(), timeout_ms, "after {reply_ms} ms, {is_answer}");
        }
    });
}
