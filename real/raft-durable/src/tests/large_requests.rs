//! Checks that a large request, which is not repeated with every heartbeat, is resent if it is
//! lost. The servers use simulated disks, and the network drops large requests for a while.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use labrpc::{Latency, Network, Server, Service};
use raft::{
    ApplyMsg, ApplyReceiver,
    append_entries::{AppendEntriesArgs, AppendEntriesReply, Conflict},
    apply_channel,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    request_vote::{RequestVoteArgs, RequestVoteReply},
    rpc::RaftService,
};
use raft_disk::Storage;
use tarpc::{context, server::Serve};
use tokio::time::{sleep, timeout};

use crate::{
    DurableRaft,
    peer::DirectoryId,
    pieces::{Piece, PieceReply, PieceService},
};

/// A long timeout. It does not slow the tests down, because they run in virtual time.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns a payload that is too large to be batched with other entries.
fn large_payload() -> Bytes {
    vec![7; 300_000].into()
}

struct Cluster {
    net: Network,
    servers: [(DurableRaft, ApplyReceiver); 3],
}

impl Cluster {
    fn new() -> Cluster {
        Cluster::with_storage(Storage::simulated)
    }

    fn with_storage(storage: impl Fn() -> Storage) -> Cluster {
        let net = Network::new(1, Latency::None);
        let server = |me: usize| {
            let end = |to: usize| {
                let end = net.make_end(format!("{me} to {to}"));
                net.connect(format!("{me} to {to}"), to);
                net.enable(format!("{me} to {to}"), true);
                end.client()
            };
            let (sender, applied) = apply_channel();
            let raft = DurableRaft::on_storage([0, 1, 2].map(end).into(), me, storage(), sender);
            net.add_server(me, raft.add_services(Server::new()));
            (raft, applied)
        };
        let servers = [0, 1, 2].map(server);
        Cluster { net, servers }
    }

    /// Waits until a server believes that it is the leader, and returns its index.
    async fn wait_for_leader(&self) -> usize {
        loop {
            if let Some(leader) = self.servers.iter().position(|(raft, _)| raft.get_state().1) {
                return leader;
            }
            sleep(Duration::from_millis(1)).await;
        }
    }

    /// Drops large requests to a server until the leader has tried twice.
    async fn drop_two_large_attempts(&self, to: usize) {
        let ends = [1, 2].map(|step| format!("{} to {to}", (to + step) % 3));
        ends.iter().for_each(|end| self.net.keep_requests_from(end, 100_000));
        let again = async {
            while ends.iter().all(|end| self.net.kept(end) < 2) {
                sleep(Duration::from_millis(1)).await;
            }
        };
        timeout(TIMEOUT, again).await.expect("the request is resent");
        ends.iter().for_each(|end| self.net.keep_no_requests(end));
    }

    async fn next_applied_message(&self, server: usize) -> Option<ApplyMsg> {
        timeout(TIMEOUT, self.servers[server].1.recv()).await.expect("a message is applied")
    }
}

#[tokio::test(start_paused = true)]
async fn a_large_command_is_sent_until_it_arrives() {
    let cluster = Cluster::new();
    let leader = cluster.wait_for_leader().await;
    let follower = (leader + 1) % 3;
    assert_eq!(cluster.servers[leader].0.start(large_payload()).0, 1);
    cluster.drop_two_large_attempts(follower).await;
    assert_eq!(
        cluster.next_applied_message(follower).await,
        Some(ApplyMsg::Command { index: 1, command: large_payload() })
    );
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_is_sent_until_it_arrives() {
    let cluster = Cluster::new();
    let leader = cluster.wait_for_leader().await;
    let late = (leader + 1) % 3;
    let set_reachable = |is_reachable| {
        for other in [leader, (leader + 2) % 3] {
            cluster.net.enable(format!("{other} to {late}"), is_reachable);
            cluster.net.enable(format!("{late} to {other}"), is_reachable);
        }
    };
    set_reachable(false);
    assert_eq!(cluster.servers[leader].0.start("command").0, 1);
    for other in [leader, (leader + 2) % 3] {
        cluster.next_applied_message(other).await;
        cluster.servers[other].0.save_snapshot(1, large_payload()).await;
    }
    set_reachable(true);
    cluster.drop_two_large_attempts(late).await;
    let applied = cluster.next_applied_message(late).await;
    assert!(
        matches!(applied, Some(ApplyMsg::Snapshot { index: 1, snapshot, .. }) if snapshot == large_payload())
    );
}

/// Starts a cluster, and commits an entry that does not reach one follower, although its heartbeats
/// do. Returns the cluster, its leader, and the name of the leader's end to that follower.
async fn cluster_with_lagging_follower(bytes_max: Option<usize>) -> (Cluster, DurableRaft, String) {
    let cluster = Cluster::with_storage(|| match bytes_max {
        Some(bytes_max) => {
            let persister = Storage::simulated().limited(bytes_max);
            persister.count(Some(0));
            persister
        }
        None => Storage::simulated(),
    });
    let leader = cluster.wait_for_leader().await;
    let (raft, end) =
        (cluster.servers[leader].0.clone(), format!("{leader} to {}", (leader + 1) % 3));
    cluster.net.keep_requests_from(&end, 100_000);
    raft.start(large_payload());
    cluster.next_applied_message(leader).await;
    (cluster, raft, end)
}

/// Returns whether the server has replaced the first entry with a snapshot after a long time.
async fn compacts_its_log(raft: &DurableRaft) -> bool {
    sleep(TIMEOUT).await;
    *raft.term_and_log_indices().1.start() > 1
}

#[tokio::test(start_paused = true)]
async fn a_leader_keeps_its_log_until_a_follower_has_caught_up() {
    let (cluster, leader, end) = cluster_with_lagging_follower(Some(1 << 30)).await;
    leader.snapshot(1, large_payload());
    assert!(!compacts_its_log(&leader).await);
    cluster.net.keep_no_requests(&end);
    assert!(compacts_its_log(&leader).await);
}

#[tokio::test(start_paused = true)]
async fn a_leader_keeps_its_log_only_up_to_twice_the_snapshot_and_the_limit_of_its_storage() {
    for (bytes_max, snapshot_bytes) in [(1 << 30, 200_000), (400_000, 1 << 20)] {
        let (_cluster, leader, _) = cluster_with_lagging_follower(Some(bytes_max)).await;
        leader.snapshot(1, vec![0; snapshot_bytes]);
        assert!(!compacts_its_log(&leader).await);
        leader.start(large_payload());
        assert!(compacts_its_log(&leader).await);
    }
}

/// If a service does not report its size, the log counts towards the limit of its storage.
#[tokio::test(start_paused = true)]
async fn a_leader_does_not_keep_a_log_that_would_make_it_refuse_commands() {
    let (_cluster, leader, _) = cluster_with_lagging_follower(Some(400_000)).await;
    leader.persister().count(None);
    leader.snapshot(1, large_payload());
    assert!(compacts_its_log(&leader).await);
}

#[tokio::test(start_paused = true)]
async fn a_leader_does_not_keep_its_log_for_a_silent_follower_or_on_unlimited_storage() {
    let (cluster, leader, _) = cluster_with_lagging_follower(Some(1 << 30)).await;
    leader.snapshot(1, large_payload());
    let follower = (leader.status().expect("the lock is free").server + 1) % 3;
    cluster.servers[follower].0.kill();
    assert!(compacts_its_log(&leader).await);
    let (_cluster, leader, _) = cluster_with_lagging_follower(None).await;
    leader.snapshot(1, large_payload());
    assert!(compacts_its_log(&leader).await);
}

/// A peer with an empty log. It takes a minute for each entry or snapshot, and counts them.
#[derive(Clone, Default)]
struct SlowPeer(Arc<AtomicU32>);

impl SlowPeer {
    /// Counts a large request, and takes a minute to handle it.
    async fn handle_large_request_slowly(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
        sleep(TIMEOUT).await;
    }
}

impl RaftService for SlowPeer {
    async fn request_vote(self, _: context::Context, args: RequestVoteArgs) -> RequestVoteReply {
        RequestVoteReply { term: args.term, vote_granted: true }
    }

    async fn append_entries(
        self,
        _: context::Context,
        args: AppendEntriesArgs,
    ) -> AppendEntriesReply {
        if !args.entries.is_empty() {
            self.handle_large_request_slowly().await;
        }
        let success = args.prev_log_index == 0;
        let conflict = (!success).then_some(Conflict { conflict_index: 0, conflict_term: 0 });
        AppendEntriesReply { term: args.term, success, conflict }
    }

    async fn install_snapshot(
        self,
        _: context::Context,
        args: InstallSnapshotArgs,
    ) -> InstallSnapshotReply {
        self.handle_large_request_slowly().await;
        InstallSnapshotReply { term: args.term }
    }
}

impl PieceService for SlowPeer {
    async fn take(self, _: context::Context, _: DirectoryId, _: Piece) -> PieceReply {
        self.handle_large_request_slowly().await;
        PieceReply::Refused
    }
}

/// A large command or snapshot that a slow peer is still handling must not be sent again with each
/// heartbeat.
#[tokio::test(start_paused = true)]
async fn a_large_request_is_not_repeated_while_in_flight() {
    for (last_included_index, bytes) in [(0, 10_000), (0, 300_000), (5, 300_000)] {
        let payload = Bytes::from(vec![7; bytes]);
        let (net, peer, persister) =
            (Network::new(1, Latency::None), SlowPeer::default(), Storage::simulated());
        let slow = peer.clone();
        let service = Service::new("RaftService", move |ctx, request| {
            RaftService::serve(slow.clone()).serve(ctx, request)
        });
        let slow = peer.clone();
        let pieces = Service::new("PieceService", move |ctx, request| {
            PieceService::serve(slow.clone()).serve(ctx, request)
        });
        net.add_server(1, Server::new().with(service).with(pieces));
        let ends = [0, 1].map(|to| net.make_end(to));
        net.connect(1, 1);
        net.enable(1, true);
        let raft = DurableRaft::on_storage(
            ends.map(|end| end.client()).into(),
            0,
            persister,
            apply_channel().0,
        );
        let snapshot = InstallSnapshotArgs {
            term: 1,
            leader_id: 1,
            last_included_index,
            last_included_term: 1,
            data: payload.clone(),
        };
        raft.clone().install_snapshot(context::current(), snapshot).await;
        raft.lab()
            .watch_state()
            .wait_for(|(_, is_leader)| *is_leader)
            .await
            .expect("the server is running");
        if last_included_index == 0 {
            raft.start(payload);
        }
        sleep(Duration::from_secs(2)).await;
        let requests = peer.0.load(Ordering::Relaxed);
        assert_eq!(requests, 1, "{bytes} bytes, and a snapshot up to {last_included_index}");
        raft.kill();
    }
}

/// A batch that fits into one message must not be repeated with each heartbeat either.
#[tokio::test(start_paused = true)]
async fn a_dead_follower_is_sent_a_large_request_at_most_once() {
    for command_bytes in [100_000, 300_000] {
        let cluster = Cluster::new();
        let leader = cluster.wait_for_leader().await;
        let dead = (leader + 1) % 3;
        sleep(Duration::from_millis(50)).await;
        cluster.servers[dead].0.kill();
        cluster.net.delete_server(dead);
        cluster.servers[leader].0.start(vec![7; command_bytes]);
        sleep(Duration::from_secs(1)).await;
        let before = cluster.net.total_bytes();
        sleep(Duration::from_secs(10)).await;
        let bytes = cluster.net.total_bytes() - before;
        assert!(bytes < command_bytes as u64, "{bytes} bytes in 10 s");
    }
}
