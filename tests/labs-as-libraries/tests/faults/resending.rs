//! Raft must neither resend in a busy loop nor flood a follower that does not answer.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use kvraft::Kv;
use labrpc::{Carrier, End};
use raft::{Persister, Raft, apply_channel};
use tokio::sync::oneshot;

use crate::clusters::{Cluster, run, sleep_ms};

const MEGABYTE: u64 = 1_000_000;

/// A transport on which every call fails without any delay, as it does after `Network::cleanup`.
#[derive(Default)]
struct FailingCarrier {
    calls: AtomicU64,
}

impl Carrier for FailingCarrier {
    fn call(&self, _: u64, _: &str, _: Vec<u8>) -> oneshot::Receiver<Vec<u8>> {
        let (sender, receiver) = oneshot::channel();
        // A busy loop would keep the paused clock from advancing, so end it by never replying.
        if self.calls.fetch_add(1, Ordering::Relaxed) > 10_000 {
            std::mem::forget(sender);
        }
        receiver
    }

    fn server_name(&self, _: u64) -> Option<String> {
        None
    }
}

#[test]
fn a_call_that_fails_at_once_is_not_repeated_at_once() {
    run(async {
        let carrier = Arc::new(FailingCarrier::default());
        let peers = (0..2).map(|peer| End::carried(carrier.clone(), peer).client()).collect();
        let _candidate = Raft::make(peers, 0, Persister::new(), apply_channel().0);
        sleep_ms(2000).await;
        let calls = carrier.calls.load(Ordering::Relaxed);
        assert!((1..500).contains(&calls), "{calls} calls in 2 s");
    });
}

/// Such a follower rejects entries that it has acknowledged, so the leader cannot back up.
#[test]
fn a_follower_that_has_lost_its_storage_gets_only_heartbeats() {
    run(async {
        let mut cluster = Cluster::<Kv>::start(1, None);
        cluster.clerk().put("k", "v").await;
        sleep_ms(200).await;
        let follower = cluster.follower().await;
        cluster.disks[follower] = Persister::new();
        cluster.restart(follower);
        cluster.clerk().put("k", "w").await;
        let before = cluster.wiring.net.total_count();
        sleep_ms(2000).await;
        let calls = cluster.wiring.net.total_count() - before;
        assert!(calls < 50, "{calls} calls in 2 s");
    });
}

#[test]
fn a_dead_follower_is_sent_a_snapshot_or_a_large_entry_only_when_it_is_back() {
    for raft_state_bytes_max in [Some(1000), None] {
        run(async {
            let mut cluster = Cluster::<Kv>::start(1, raft_state_bytes_max);
            let (follower, net) = (cluster.follower().await, cluster.wiring.net.clone());
            cluster.crash(follower);
            cluster.clerk().put("k", &"v".repeat(MEGABYTE as usize)).await;
            sleep_ms(1000).await;
            let before = net.total_bytes();
            sleep_ms(10_000).await;
            assert!(net.total_bytes() - before < MEGABYTE, "{} bytes", net.total_bytes() - before);
            cluster.restart(follower);
            sleep_ms(1000).await;
            assert_eq!(cluster.servers[follower].rsm().inspect(|kv| kv.sessions().len()), 1);
        });
    }
}
