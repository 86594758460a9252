//! Checks that `read_index` never allows a stale read. One real server talks to two scripted peers,
//! whose replies reflect their state when the request arrives and take 20 ms to return.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use labrpc::{Latency, Network, Server, Service};
use raft::{
    ApplyMsg, ApplyReceiver, Term,
    append_entries::AppendEntriesReply,
    apply_channel,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    log::Entry,
    request_vote::{RequestVoteArgs, RequestVoteReply},
    rpc::RaftService,
};
use raft_disk::Storage;
use tarpc::server::Serve;
use tokio::time::sleep;

use super::*;

const REPLY_DELAY: Duration = Duration::from_millis(20);

/// A peer that grants votes and accepts entries, unless its term is newer than the caller's. It
/// rejects empty heartbeats as if its log were behind, which must still confirm the leader.
#[derive(Clone, Default)]
struct MockPeer(Arc<AtomicU64>);

impl MockPeer {
    /// Returns the term for the peer's reply to a request of `term`, after `REPLY_DELAY`.
    async fn reply_term_after_delay(&self, term: Term) -> Term {
        let term = term.max(self.0.load(Ordering::Acquire));
        sleep(REPLY_DELAY).await;
        term
    }
}

impl RaftService for MockPeer {
    async fn request_vote(self, _: context::Context, args: RequestVoteArgs) -> RequestVoteReply {
        let term = self.reply_term_after_delay(args.term).await;
        RequestVoteReply { term, vote_granted: term == args.term }
    }

    async fn append_entries(
        self,
        _: context::Context,
        args: AppendEntriesArgs,
    ) -> AppendEntriesReply {
        let term = self.reply_term_after_delay(args.term).await;
        AppendEntriesReply {
            term,
            success: term == args.term && !args.entries.is_empty(),
            conflict: None,
        }
    }

    async fn install_snapshot(
        self,
        _: context::Context,
        args: InstallSnapshotArgs,
    ) -> InstallSnapshotReply {
        InstallSnapshotReply { term: self.reply_term_after_delay(args.term).await }
    }
}

struct Fixture {
    raft: DurableRaft,
    applied: ApplyReceiver,
    /// The term of both peers.
    peers: MockPeer,
    net: Network,
}

impl Fixture {
    /// Creates a leader that has committed entry 1 in its own term.
    async fn with_leader() -> Fixture {
        let (net, peers) = (Network::new(1, Latency::None), MockPeer::default());
        for name in ["1", "2"] {
            let peer = peers.clone();
            let service = Service::new("RaftService", move |ctx, request| {
                peer.clone().serve().serve(ctx, request)
            });
            net.add_server(name, Server::new().with(service));
        }
        let end = |name: &str| -> raft::RaftEnd {
            let end = net.make_end(name);
            net.connect(name, name);
            net.enable(name, true);
            end.client()
        };
        let (sender, applied) = apply_channel();
        let raft = DurableRaft::on_storage(
            ["0", "1", "2"].map(end).into(),
            0,
            Storage::in_memory(),
            sender,
        );
        let fixture = Fixture { raft, applied, peers, net };
        fixture.wait_until_leader().await;
        fixture.commit(1).await;
        fixture
    }

    async fn wait_until_leader(&self) {
        self.raft
            .lab()
            .watch_state()
            .wait_for(|(_, is_leader)| *is_leader)
            .await
            .expect("the server is running");
    }

    async fn commit(&self, index: Index) {
        assert_eq!(self.raft.start("x").0, index);
        self.expect_applied(index).await;
    }

    async fn expect_applied(&self, index: Index) {
        let applied = self.applied.recv().await;
        assert_eq!(applied, Some(ApplyMsg::Command { index, command: "x".into() }));
    }

    /// Moves the peers to a newer term, as if they had elected another leader.
    fn elect_another_leader(&self) {
        let (term, _) = self.raft.get_state();
        self.peers.0.store(term + 1, Ordering::Release);
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_answers_with_its_commit_index() {
    let fixture = Fixture::with_leader().await;
    assert_eq!(fixture.raft.read_index().await, Some(1));
    fixture.commit(2).await;
    assert_eq!(fixture.raft.read_index().await, Some(2));
}

/// Starts a read in every millisecond. Reads that start after another leader's election must fail,
/// even though confirmations for an earlier round of heartbeats are still in flight.
#[tokio::test(start_paused = true)]
async fn a_read_that_arrives_during_a_heartbeat_round_waits_for_the_next_round() {
    const ELECTION_AT_MS: u64 = 30;
    let fixture = Fixture::with_leader().await;
    let reads: Vec<_> = (0..100)
        .map(|at| {
            let raft = fixture.raft.clone();
            tokio::spawn(async move {
                sleep(Duration::from_millis(at)).await;
                (at, raft.read_index().await)
            })
        })
        .collect();
    // If a reader's sleep is due at the same instant, this sleep ends after it. That reader's
    // heartbeats have therefore been sent before the other leader is elected.
    sleep(Duration::from_millis(ELECTION_AT_MS)).await;
    fixture.elect_another_leader();
    for read in reads {
        let (at, index) = read.await.expect("the task does not panic");
        match at {
            0..5 => assert_eq!(index, Some(1), "at {at} ms the server is still the leader"),
            5..=ELECTION_AT_MS => {}
            _ => assert_eq!(
                index, None,
                "the read at {at} ms succeeded after the new election at {ELECTION_AT_MS} ms"
            ),
        }
    }
}

/// Cancelling one read must not affect later reads.
#[tokio::test(start_paused = true)]
async fn a_cancelled_read_does_not_block_other_reads() {
    let fixture = Fixture::with_leader().await;
    tokio::time::timeout(REPLY_DELAY / 2, fixture.raft.read_index())
        .await
        .expect_err("confirming the leader takes longer than the timeout");
    let answer = tokio::time::timeout(ELECTION_TIMEOUT.end, fixture.raft.read_index()).await;
    assert_eq!(answer, Ok(Some(1)));
}

/// One peer is down, but the leader and the other peer are a majority.
#[tokio::test(start_paused = true)]
async fn a_majority_suffices_for_a_read() {
    let fixture = Fixture::with_leader().await;
    fixture.net.enable("2", false);
    assert_eq!(fixture.raft.read_index().await, Some(1));
}

/// Peer 2 answers nothing, so it must not be asked in every round. Once it answers again, it must
/// be able to confirm the leader, although its earlier heartbeats were never answered.
#[tokio::test(start_paused = true)]
async fn reads_do_not_flood_a_slow_peer() {
    const READS: u64 = 30;
    let (fixture, requests) = (Fixture::with_leader().await, Arc::new(AtomicU64::new(0)));
    let (peer, counter) = (fixture.peers.clone(), requests.clone());
    let is_slow = Arc::new(AtomicBool::new(true));
    let is_still_slow = is_slow.clone();
    let service = Service::new("RaftService", move |ctx, request| {
        counter.fetch_add(1, Ordering::Relaxed);
        let delay = if is_still_slow.load(Ordering::Relaxed) { 3600 } else { 0 };
        let reply = peer.clone().serve().serve(ctx, request);
        async move {
            sleep(Duration::from_secs(delay)).await;
            reply.await
        }
    });
    fixture.net.add_server("2", Server::new().with(service));
    for _ in 0..READS {
        assert_eq!(fixture.raft.read_index().await, Some(1));
    }
    let requests = requests.load(Ordering::Relaxed);
    assert!(requests < READS, "the slow peer got {requests} requests during {READS} reads");
    is_slow.store(false, Ordering::Relaxed);
    fixture.net.enable("1", false);
    assert_eq!(fixture.raft.read_index().await, Some(1));
}

/// An isolated leader does not know that it was deposed, and its RPCs take seconds to fail.
#[tokio::test(start_paused = true)]
async fn an_isolated_leader_refuses_reads() {
    let fixture = Fixture::with_leader().await;
    fixture.net.long_delays(true);
    for end in ["1", "2"] {
        fixture.net.enable(end, false);
    }
    fixture.elect_another_leader();
    let asked = tokio::time::Instant::now();
    assert_eq!(fixture.raft.read_index().await, None);
    assert!(asked.elapsed() <= ELECTION_TIMEOUT.end, "the refusal took {:?}", asked.elapsed());
    assert!(
        fixture.raft.get_state().1,
        "the test needs a server that still believes it is the leader"
    );
}

/// A follower cannot know whether its leader is current, even after a commit in this term.
#[tokio::test(start_paused = true)]
async fn a_follower_refuses_reads() {
    let fixture = Fixture::with_leader().await;
    fixture.elect_another_leader();
    let term = fixture.raft.get_state().0 + 1;
    let entries = vec![Entry { term, command: "x".into() }];
    let (prev_log_index, prev_log_term, leader_commit) = (1, term - 1, 2);
    let args = AppendEntriesArgs {
        term,
        leader_id: 1,
        prev_log_index,
        prev_log_term,
        entries,
        leader_commit,
    };
    assert!(fixture.raft.clone().append_entries(context::current(), args).await.success);
    assert_eq!(fixture.raft.status().expect("the server's lock is free").commit_index, 2);
    assert_eq!(fixture.raft.read_index().await, None);
}

/// A new leader's commit index may be out of date until it commits an entry of its own (§8).
#[tokio::test(start_paused = true)]
async fn a_new_leader_answers_after_its_first_commit() {
    let fixture = Fixture::with_leader().await;
    fixture.elect_another_leader();
    fixture
        .raft
        .lab()
        .watch_state()
        .wait_for(|(_, is_leader)| !is_leader)
        .await
        .expect("the server is running");
    assert_eq!(fixture.raft.read_index().await, None, "the server is not the leader");
    fixture.wait_until_leader().await;
    assert_eq!(fixture.raft.status().expect("the server's lock is free").commit_index, 1);
    assert_eq!(
        fixture.raft.read_index().await,
        None,
        "the leader has committed nothing in its term"
    );
    assert_eq!(fixture.raft.start("x").0, 2);
    assert_eq!(
        fixture.raft.read_index().await,
        None,
        "the leader's first entry is not committed yet"
    );
    fixture.expect_applied(2).await;
    assert_eq!(fixture.raft.read_index().await, Some(2));
}
