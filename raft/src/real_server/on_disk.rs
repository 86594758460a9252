//! What a server does differently where a save takes its time, and a large request does too. In the labs neither does.

use std::sync::atomic::AtomicU64;

use bytes::Bytes;
use tarpc::context;

use super::{
    Arc, Ordering, Raft, Shared, Status,
    pieces::{Large, Pieces, Reply},
};
use crate::{
    Index, RaftEnd, ServerId, Term,
    append_entries::{AppendEntriesArgs, AppendEntriesSent},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotSent},
    ready::{Message, Request},
    state::Core,
    timing::APPEND_BYTES_MAX,
};

/// The number of a request that nobody waits for.
const UNNUMBERED: u64 = u64::MAX;

/// Snapshots and large requests that are on their way.
#[derive(Debug)]
pub(super) struct UnderWay {
    /// The last index of the newest snapshot that goes to the disk.
    newest_snapshot: AtomicU64,
    /// For each server that is being sent a large request: one more than the number of the newest request that this
    /// one stands for. Otherwise 0.
    large: Vec<AtomicU64>,
    pub(super) pieces: Pieces,
}

impl UnderWay {
    pub(super) fn new(peers: &[RaftEnd]) -> UnderWay {
        let large = peers.iter().map(|_| AtomicU64::new(0)).collect();
        UnderWay { newest_snapshot: AtomicU64::new(0), large, pieces: Pieces::new(peers) }
    }
}

impl Raft {
    /// [`Raft::snapshot`] for a service on a disk: returns when the snapshot is there, and the log before it has gone.
    pub async fn save_snapshot(&self, index: Index, snapshot: Bytes) {
        self.shared.clone().save_snapshot(index, snapshot).await;
    }
}

impl Shared {
    /// Whether storage has no room for a command. A new leader's first one is accepted all the same: without it, entries of
    /// older terms could never be committed (§5.4.2).
    pub(crate) fn is_full(&self, core: &Core, command: &[u8]) -> bool {
        !self.persister.takes(command.len()) && !core.needs_entry_of_own()
    }

    /// A leader's own disk is like one more follower: it is part of a majority when it has answered.
    pub(crate) fn count_leader_when_durable(self: &Arc<Self>, core: &Core) {
        let ((term, is_leader), last_index) = (core.state(), core.log().last_index());
        if self.persister.is_on_disk() && is_leader {
            let shared = self.clone();
            tokio::spawn(async move {
                shared.persister.flushed().await;
                shared.handle_reply(|core, _| core.saved(term, last_index));
            });
        }
    }

    /// The log is forgotten up to a snapshot of the service when that is in storage.
    pub(crate) fn save_in_background(self: &Arc<Self>, index: Index, snapshot: Bytes) {
        tokio::spawn(self.clone().save_snapshot(index, snapshot));
    }

    async fn save_snapshot(self: Arc<Self>, index: Index, snapshot: Bytes) {
        let Status { first_index, last_applied, .. } = self.lock().core.status();
        // An older one would take the place of the newest while that waits for the disk.
        if !(first_index..=last_applied).contains(&index)
            || self.server.under_way.newest_snapshot.fetch_max(index, Ordering::AcqRel) >= index
        {
            return;
        }
        if let Some(snapshot) = self.persister.prepared(snapshot).await {
            self.handle_reply(|core, _| core.snapshot(index, snapshot));
        }
    }

    /// Sends one request: votes when the own one is durable, large requests once.
    pub(crate) async fn send_with_disk(self: Arc<Self>, Message { to, seq, request }: Message) {
        #[cfg(feature = "disk")]
        if !self.is_in_group(to).await {
            let term = match &request {
                Request::RequestVote(args) => args.term,
                Request::AppendEntries(args) => args.term,
                Request::InstallSnapshot(args) => args.term,
            };
            // A candidate asks again at once, and a foreign peer answers without delay.
            tokio::time::sleep(crate::timing::HEARTBEAT_INTERVAL).await;
            return self.handle_reply(|core, _| core.no_answer(to, seq, term));
        }
        let bytes = |args: &AppendEntriesArgs| {
            args.entries.iter().map(|entry| entry.command.len()).sum::<usize>()
        };
        match request {
            Request::RequestVote(args) => {
                self.persister.flushed().await;
                self.send_request_vote(to, seq, args).await;
            }
            Request::AppendEntries(args) if bytes(&args) <= APPEND_BYTES_MAX => {
                self.send_append_entries(to, seq, args).await;
            }
            Request::AppendEntries(args) => self.append_once(to, seq, args).await,
            Request::InstallSnapshot(args) => self.install_once(to, seq, args).await,
        }
    }

    /// Sends entries. A large one is on its way for many heartbeats, and the core repeats with each of them what has
    /// no answer. On a disk, and so on a real network, no request is lost without a word: so it is sent once, and
    /// meanwhile the follower only hears that its leader is still there.
    async fn append_once(self: Arc<Self>, to: ServerId, seq: u64, args: AppendEntriesArgs) {
        if !self.begin_large(to, seq, args.term).await {
            return;
        }
        let sent = args.sent(seq);
        let reply = self.send_pieces(to, Large::Entry(args)).await;
        let sent = AppendEntriesSent { seq: self.end_large(to), ..sent };
        self.handle_reply(|core, now| match reply {
            Ok(Reply::Entry(reply)) => core.append_entries_reply(to, sent, reply, now),
            _ => core.no_answer(to, sent.seq, sent.term),
        });
    }

    /// The same for a snapshot.
    async fn install_once(self: Arc<Self>, to: ServerId, seq: u64, args: InstallSnapshotArgs) {
        if !self.begin_large(to, seq, args.term).await {
            return;
        }
        let (term, last_included_index) = (args.term, args.last_included_index);
        let reply = self.send_pieces(to, Large::Snapshot(args)).await;
        let sent = InstallSnapshotSent { term, last_included_index, seq: self.end_large(to) };
        self.handle_reply(|core, now| match reply {
            // A server that is still rejoining refuses with term 0, and has installed nothing.
            Ok(Reply::Snapshot(reply)) if reply.term >= term => {
                core.install_snapshot_reply(to, sent, reply, now);
            }
            _ => core.no_answer(to, sent.seq, sent.term),
        });
    }

    /// Whether a large request can be sent now. Not if another one is on its way to this server: that stands for this
    /// one, too. And not if the server does not answer a small one: it may be dead, and would be sent all of it again
    /// and again.
    async fn begin_large(self: &Arc<Self>, to: ServerId, seq: u64, term: Term) -> bool {
        let heartbeat = self.heartbeat(term);
        if self.server.under_way.large[to].swap(seq + 1, Ordering::AcqRel) != 0 {
            self.clone().send_append_entries(to, UNNUMBERED, heartbeat).await;
            return false;
        }
        let reply = self.peers[to].append_entries(context::current(), heartbeat).await;
        // One that takes no part yet says so by a term that is over.
        let is_there = reply.is_ok_and(|reply| reply.term >= term);
        if !is_there {
            let seq = self.end_large(to);
            self.handle_reply(|core, _| core.no_answer(to, seq, term));
        }
        is_there
    }

    /// The number of the newest request that the large one has stood for: the core waits for the answer to that one.
    fn end_large(&self, to: ServerId) -> u64 {
        self.server.under_way.large[to].swap(0, Ordering::AcqRel) - 1
    }

    /// A heartbeat that says nothing about the log: entry 0 is in all of them.
    fn heartbeat(&self, term: Term) -> AppendEntriesArgs {
        let (leader_id, entries) = (self.lock().core.me, Vec::new());
        let (prev_log_index, prev_log_term, leader_commit) = (0, 0, 0);
        AppendEntriesArgs { term, leader_id, prev_log_index, prev_log_term, entries, leader_commit }
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{Latency, Network, Server};

    use super::*;
    use crate::{Persister, apply_channel};

    /// Goal: a large request is sent once, however many heartbeats pass meanwhile, and a server that comes back is
    /// sent it again.
    #[tokio::test(start_paused = true)]
    async fn one_large_request_is_on_its_way_at_a_time() {
        let net = Network::new(1, Latency::None);
        let server = |me: ServerId| {
            let end = |to: ServerId| {
                let end = net.make_end(format!("{me} to {to}"));
                net.connect(format!("{me} to {to}"), to);
                net.enable(format!("{me} to {to}"), true);
                end.client()
            };
            let raft = Raft::make([0, 1].map(end).into(), me, Persister::new(), apply_channel().0);
            net.add_server(me, Server::new().with(raft.service()));
            raft
        };
        let (shared, follower) = (server(0).shared.clone(), server(1));
        assert!(shared.begin_large(1, 5, 1).await, "it is there");
        assert_eq!(
            follower.get_state().0,
            1,
            "it hears from the leader of the term in which the request was made"
        );
        let count = net.total_count();
        assert!(!shared.begin_large(1, 6, 1).await, "another one is on its way");
        assert_eq!(net.total_count(), count + 1, "the follower hears that its leader is there");
        assert_eq!(shared.end_large(1), 6, "whose answer is that to the newest");
        net.enable("0 to 1", false);
        assert!(!shared.begin_large(1, 7, 1).await, "it is not there");
        net.enable("0 to 1", true);
        assert!(shared.begin_large(1, 8, 1).await, "it is there again");
    }
}
