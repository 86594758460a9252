//! A caller that puts a deadline around each call must succeed soon after the service works again.

use futures::future::join_all;
use kvraft::{Kv, KvClerk};
use kvsrv1::KvClerk as _;
use labrpc::{Server, Service};
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::SliceRandom};
use tokio::time::Instant;

use crate::clusters::{Cluster, SERVERS, Wiring, empty_disks, names, run, sleep_ms, within_ms};

const DEADLINES_MS: [u64; 6] = [200, 400, 1000, 2000, 3000, 5000];

/// A clerk of any lab.
enum Caller {
    Kvraft(KvClerk),
    Shardctrler(shardctrler::Clerk),
    Shardkv(shardkv::Clerk),
    Kvraft1(kvraft1::Clerk),
    Shardkv1(shardkv1::Clerk),
}

impl Caller {
    /// Makes one call, and returns whether it has completed before the deadline.
    async fn call(&mut self, deadline_ms: u64) -> bool {
        let call = async {
            match self {
                Caller::Kvraft(clerk) => drop(clerk.get("k").await),
                Caller::Shardctrler(clerk) => drop(clerk.newest().await),
                Caller::Shardkv(clerk) => drop(clerk.get("k").await),
                Caller::Kvraft1(clerk) => drop(clerk.get("k").await),
                Caller::Shardkv1(clerk) => drop(clerk.get("k").await),
            }
        };
        within_ms(deadline_ms, call).await.is_some()
    }

    /// Keeps calling, and fails if `calls_max` calls fail after the time for a few elections.
    async fn assert_succeeds(&mut self, deadline_ms: u64, calls_max: usize, context: &str) {
        let (start, mut failed_calls) = (Instant::now(), 0);
        loop {
            let counts = start.elapsed().as_secs() >= 5;
            if self.call(deadline_ms).await {
                return;
            }
            failed_calls += usize::from(counts);
            assert!(failed_calls < calls_max, "{context}, with a deadline of {deadline_ms} ms");
        }
    }
}

/// Starts a service, and returns a function that creates its callers.
async fn start_service(lab: &str, wiring: &Wiring) -> fn(&Wiring) -> Caller {
    match lab {
        "kvraft" => {
            Cluster::<Kv>::start_on(wiring.clone(), None);
            |wiring| Caller::Kvraft(KvClerk::new(&wiring.ends("s")))
        }
        "shardctrler" => {
            wiring.start_shardctrler();
            |wiring| Caller::Shardctrler(shardctrler::Clerk::new(&wiring.ends("controller")))
        }
        "shardkv" => {
            wiring.start_shardkv(1, "a", &empty_disks());
            let joined = wiring.start_shardctrler().join([(1, names("a"))].into()).await;
            joined.expect("the gid is new");
            |wiring| Caller::Shardkv(wiring.shardkv_clerk())
        }
        "kvraft1" => {
            wiring.start_kvraft1("s");
            |wiring| Caller::Kvraft1(kvraft1::Clerk::new(&wiring.ends("s")))
        }
        _ => {
            wiring.start_shardkv1(&[(1, "a"), (2, "b")]).await;
            |wiring| Caller::Shardkv1(wiring.shardkv1_clerk())
        }
    }
}

/// Returns one caller for each deadline. Each has completed a call.
async fn start_callers(create: impl Fn() -> Caller) -> Vec<(Caller, u64)> {
    let mut callers = Vec::from(DEADLINES_MS.map(|deadline_ms| (create(), deadline_ms)));
    for (caller, _) in &mut callers {
        assert!(caller.call(60_000).await, "the service does not start");
    }
    callers
}

/// Cuts off each server in turn, and so the leader at least once. Before that, there may be an
/// outage, in which no two servers can talk and the clerks' timeouts grow.
async fn check_partitions_and_outages(lab: &str, seed: u64) {
    let (wiring, mut random) = (Wiring::new(seed), SmallRng::seed_from_u64(seed));
    let create = start_service(lab, &wiring).await;
    let mut callers = start_callers(|| create(&wiring)).await;
    let mut victims: Vec<usize> = (0..SERVERS).collect();
    victims.shuffle(&mut random);
    for victim in victims {
        let outage_ms = if random.random() { 0 } else { random.random_range(1000..20_000) };
        wiring.connect_only(&[]);
        let keep_calling = callers.iter_mut().map(async |(caller, deadline_ms)| {
            loop {
                caller.call(*deadline_ms).await;
                sleep_ms(10).await;
            }
        });
        within_ms(outage_ms, join_all(keep_calling)).await;
        wiring.connect_only(&Vec::from_iter((0..SERVERS).filter(|&server| server != victim)));
        let context = &format!("{lab}, seed {seed}, without server {victim}");
        // A server that is cut off costs a clerk three calls. The clerk of a sharded service may
        // spend every second call on the controller.
        join_all(callers.iter_mut().map(|(caller, ms)| caller.assert_succeeds(*ms, 8, context)))
            .await;
    }
}

#[test]
fn callers_succeed_soon_after_a_majority_is_back() {
    for lab in ["kvraft", "shardctrler", "shardkv", "kvraft1", "shardkv1"] {
        (0..8).for_each(|seed| run(check_partitions_and_outages(lab, seed)));
    }
}

/// No call lasts long enough to try all servers of the old group.
#[test]
fn callers_follow_a_shard_whose_old_group_never_replies() {
    for lab in ["shardkv", "shardkv1"] {
        run(async {
            let wiring = Wiring::new(1);
            let create = start_service(lab, &wiring).await;
            let mut callers = start_callers(|| create(&wiring)).await;
            if lab == "shardkv" {
                let new = wiring.start_shardkv(2, "b", &empty_disks());
                let mut controller = shardctrler::Clerk::new(&wiring.ends("controller"));
                controller.join([(2, names("b"))].into()).await.expect("the gid is new");
                let left = controller.leave(&[1]).await.expect("the group has joined").num;
                while !new.iter().all(|server| server.has_settled(left)) {
                    sleep_ms(100).await;
                }
            } else {
                let mut controller = wiring.shardkv1_controller();
                let both = controller.query().await.join(2, names("b")).expect("the gid is new");
                controller.change_config_to(both.clone()).await;
                controller.change_config_to(both.leave(1).expect("the group has joined")).await;
            }
            for name in names("a") {
                let silent = Service::elsewhere(|_, _| Box::pin(std::future::pending()));
                wiring.net.add_server(name, Server::new().with(silent));
            }
            for (caller, deadline_ms) in &mut callers {
                let succeeds = caller.call(*deadline_ms).await || caller.call(*deadline_ms).await;
                assert!(succeeds, "{lab}, with a deadline of {deadline_ms} ms");
            }
        });
    }
}

/// A call that starts at a follower reaches the leader with too little time left. The clerk must
/// not take that as a reason to leave the leader.
#[test]
fn callers_get_slow_replies_that_fit_into_their_deadline() {
    for lab in ["kvraft", "shardkv", "kvraft1", "shardkv1"] {
        for (reply_ms, deadline_ms) in [(150, 200), (150, 400), (1900, 4000), (3000, 5000)] {
            run(async {
                let wiring = Wiring::new(1);
                let create = start_service(lab, &wiring).await;
                let mut caller = create(&wiring.with_reply_delay_ms(reply_ms));
                caller.assert_succeeds(deadline_ms, 20, lab).await;
            });
        }
    }
}
