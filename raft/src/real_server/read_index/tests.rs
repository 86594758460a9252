//! Goal: nobody is answered from a state that may be out of date (dissertation, section 6.4). Method: one real
//! server, whose two peers are played: what they say is true at the moment at which they are asked, and is 20 ms on
//! its way back.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use labrpc::{Latency, Network, Server, Service};
use tarpc::server::Serve;
use tokio::time::sleep;

use super::*;
use crate::{
    ApplyMsg, ApplyReceiver, Persister, Term,
    append_entries::AppendEntriesReply,
    apply_channel,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    log::Entry,
    request_vote::{RequestVoteArgs, RequestVoteReply},
    rpc::RaftService,
};

const WAY_BACK: Duration = Duration::from_millis(20);

/// A peer that agrees to everything, unless it is in a newer term than its caller: then it has another leader. Its
/// log is behind: so it refuses a heartbeat, and has the same leader all the same.
#[derive(Clone, Default)]
struct Peer(Arc<AtomicU64>);

impl Peer {
    async fn answer(&self, term: Term) -> Term {
        let term = term.max(self.0.load(Ordering::Acquire));
        sleep(WAY_BACK).await;
        term
    }
}

impl RaftService for Peer {
    async fn request_vote(self, _: context::Context, args: RequestVoteArgs) -> RequestVoteReply {
        let term = self.answer(args.term).await;
        RequestVoteReply { term, vote_granted: term == args.term }
    }

    async fn append_entries(
        self,
        _: context::Context,
        args: AppendEntriesArgs,
    ) -> AppendEntriesReply {
        let term = self.answer(args.term).await;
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
        InstallSnapshotReply { term: self.answer(args.term).await }
    }
}

struct Scene {
    raft: Raft,
    applied: ApplyReceiver,
    /// The term of both peers.
    peers: Peer,
    net: Network,
}

impl Scene {
    /// A leader that has committed entry 1, which is of its own term.
    async fn with_leader() -> Scene {
        let (net, peers) = (Network::new(1, Latency::None), Peer::default());
        for name in ["1", "2"] {
            let peer = peers.clone();
            let service = Service::new("RaftService", move |ctx, request| {
                peer.clone().serve().serve(ctx, request)
            });
            net.add_server(name, Server::new().with(service));
        }
        let end = |name: &str| -> crate::RaftEnd {
            let end = net.make_end(name);
            net.connect(name, name);
            net.enable(name, true);
            end.client()
        };
        let (sender, applied) = apply_channel();
        let raft = Raft::make(["0", "1", "2"].map(end).into(), 0, Persister::new(), sender);
        let scene = Scene { raft, applied, peers, net };
        scene.is_elected().await;
        scene.commits(1).await;
        scene
    }

    async fn is_elected(&self) {
        self.raft.watch_state().wait_for(|(_, is_leader)| *is_leader).await.expect("it runs");
    }

    async fn commits(&self, index: Index) {
        assert_eq!(self.raft.start("x").0, index);
        self.applies(index).await;
    }

    async fn applies(&self, index: Index) {
        let applied = self.applied.recv().await;
        assert_eq!(applied, Some(ApplyMsg::Command { index, command: "x".into() }));
    }

    /// The peers have another leader from now on, which may have answered any client.
    fn elects_another(&self) {
        let (term, _) = self.raft.get_state();
        self.peers.0.store(term + 1, Ordering::Release);
    }
}

#[tokio::test(start_paused = true)]
async fn a_leader_answers_with_its_commit_index() {
    let scene = Scene::with_leader().await;
    assert_eq!(scene.raft.read_index().await, Some(1));
    scene.commits(2).await;
    assert_eq!(scene.raft.read_index().await, Some(2));
}

/// Callers arrive at every millisecond of several rounds. A read that begins after the other election may not get an
/// index, though the leader does not know of it, and though confirmations of a round that had begun before are still
/// on their way.
#[tokio::test(start_paused = true)]
async fn who_comes_during_a_round_is_not_answered_by_it() {
    const ELECTION_AT: u64 = 30;
    let scene = Scene::with_leader().await;
    let reads: Vec<_> = (0..100)
        .map(|at| {
            let raft = scene.raft.clone();
            tokio::spawn(async move {
                sleep(Duration::from_millis(at)).await;
                (at, raft.read_index().await)
            })
        })
        .collect();
    // After those that read at the same moment: their round has begun.
    sleep(Duration::from_millis(ELECTION_AT)).await;
    scene.elects_another();
    for read in reads {
        let (at, index) = read.await.expect("no panic");
        match at {
            0..5 => assert_eq!(index, Some(1), "at {at} ms it leads, and is asked by nobody else"),
            5..=ELECTION_AT => {}
            _ => assert_eq!(
                index, None,
                "asked at {at} ms, answered from a state of {ELECTION_AT} ms or before"
            ),
        }
    }
}

/// A caller that gives up does not end the reads of others.
#[tokio::test(start_paused = true)]
async fn a_reader_that_has_gone_keeps_no_other_waiting() {
    let scene = Scene::with_leader().await;
    tokio::time::timeout(WAY_BACK / 2, scene.raft.read_index())
        .await
        .expect_err("that takes longer");
    let answer = tokio::time::timeout(ELECTION_TIMEOUT.end, scene.raft.read_index()).await;
    assert_eq!(answer, Ok(Some(1)));
}

/// A server that is down keeps no reads waiting: the two others are a majority.
#[tokio::test(start_paused = true)]
async fn a_majority_suffices_for_a_read() {
    let scene = Scene::with_leader().await;
    scene.net.enable("2", false);
    assert_eq!(scene.raft.read_index().await, Some(1));
}

/// A leader that nobody can reach does not know that there is another one, and its heartbeats have no end of their own.
#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_answers_nobody() {
    let scene = Scene::with_leader().await;
    scene.net.long_delays(true);
    for end in ["1", "2"] {
        scene.net.enable(end, false);
    }
    scene.elects_another();
    let asked = tokio::time::Instant::now();
    assert_eq!(scene.raft.read_index().await, None);
    assert!(asked.elapsed() <= ELECTION_TIMEOUT.end, "it took {:?} to find out", asked.elapsed());
    assert!(
        scene.raft.get_state().1,
        "it still believes that it leads, or this test shows nothing"
    );
}

/// A follower knows no better than its leader until when that leads, though it has committed an entry of this term.
#[tokio::test(start_paused = true)]
async fn a_follower_answers_nobody() {
    let scene = Scene::with_leader().await;
    scene.elects_another();
    let term = scene.raft.get_state().0 + 1;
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
    assert!(scene.raft.clone().append_entries(context::current(), args).await.success);
    assert_eq!(scene.raft.status().expect("it is not busy").commit_index, 2);
    assert_eq!(scene.raft.read_index().await, None);
}

/// What older leaders have committed may be more than a new one knows, until it has committed an entry of its own (§8).
#[tokio::test(start_paused = true)]
async fn a_new_leader_answers_after_its_first_commit() {
    let scene = Scene::with_leader().await;
    scene.elects_another();
    scene.raft.watch_state().wait_for(|(_, is_leader)| !is_leader).await.expect("it runs");
    assert_eq!(scene.raft.read_index().await, None, "it does not lead");
    scene.is_elected().await;
    assert_eq!(scene.raft.status().expect("it is not busy").commit_index, 1);
    assert_eq!(scene.raft.read_index().await, None, "it has committed nothing in its term");
    assert_eq!(scene.raft.start("x").0, 2);
    assert_eq!(scene.raft.read_index().await, None, "its first entry is only under way");
    scene.applies(2).await;
    assert_eq!(scene.raft.read_index().await, Some(2));
}
