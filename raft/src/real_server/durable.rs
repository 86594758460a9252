//! The backend of a real server, on which saves and large requests take time.

use std::{
    panic::resume_unwind,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use tarpc::context;
use tokio::task::JoinError;

use super::{
    RealServerState,
    pieces::{LargeReply, LargeRequest},
};
use crate::{
    Index, Raft, ServerId, Status, Term,
    append_entries::{AppendEntriesArgs, AppendEntriesSent},
    backend::Backend,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply, InstallSnapshotSent},
    node::Shared,
    ready::{Message, Request},
    state::Core,
    timing::APPEND_BYTES_MAX,
};

/// The sequence number of a request that did not come from the core.
const NO_SEQUENCE_NUMBER: u64 = u64::MAX;

/// The backend for storage that is on a disk, or that may be replaced.
#[derive(Debug)]
pub(crate) struct DurableBackend(pub(crate) RealServerState);

impl Backend for DurableBackend {
    fn send(&self, shared: Arc<Shared>, message: Message) {
        tokio::spawn(shared.send_when_allowed(message));
    }

    fn snapshot(&self, shared: &Arc<Shared>, index: Index, snapshot: Bytes) {
        if shared.persister.is_on_disk() {
            tokio::spawn(shared.clone().save_snapshot(index, snapshot));
        } else {
            shared.compact_log(index, snapshot);
        }
    }

    #[cfg(feature = "disk")]
    fn service(&self, raft: Raft) -> labrpc::Service {
        raft.service_while_rejoining()
    }

    #[cfg(feature = "disk")]
    fn after_start(&self, shared: &Arc<Shared>) {
        shared.clone().start_polling_peers();
    }

    #[cfg(feature = "disk")]
    fn before_tick(&self, shared: &Shared) {
        shared.postpone_election_while_rejoining();
    }

    /// Treats the leader's disk like another follower: it counts towards a majority once it has
    /// confirmed the write.
    fn after_save(&self, shared: &Arc<Shared>, core: &Core) {
        let ((term, is_leader), last_index) = (core.state(), core.log().last_index());
        if shared.persister.is_on_disk() && is_leader {
            let shared = shared.clone();
            tokio::spawn(async move {
                shared.persister.flushed().await;
                shared.step(|core, _| core.saved(term, last_index));
            });
        }
    }

    /// Returns the role that reports should show while this server is not a full member of its
    /// group yet.
    #[cfg(feature = "disk")]
    fn special_role(&self) -> Option<&'static str> {
        self.0.rejoining.as_ref()?.non_member_role()
    }

    /// Returns the state of the features that only real servers use.
    fn real_server(&self) -> &RealServerState {
        &self.0
    }
}

/// The snapshot that is being saved, and the large requests that are being sent.
#[derive(Debug)]
pub(super) struct InFlightWork {
    /// The last index of the newest snapshot that was passed to the disk.
    newest_snapshot: AtomicU64,
    /// One element per peer. It is 0 if no large request to that peer is in flight. Otherwise it is
    /// 1 plus the sequence number of the core's latest large request to that peer. The reply to the
    /// request in flight is passed to the core under that sequence number.
    large: Vec<AtomicU64>,
}

impl InFlightWork {
    pub(super) fn new(servers: usize) -> InFlightWork {
        let large = (0..servers).map(|_| AtomicU64::new(0)).collect();
        InFlightWork { newest_snapshot: AtomicU64::new(0), large }
    }
}

impl Raft {
    /// Like [`Raft::snapshot`], but waits until the snapshot is on disk and the log is compacted.
    ///
    /// # Cancel safety
    /// Once the future has been polled, the snapshot is saved even if the future is dropped.
    pub async fn save_snapshot(&self, index: Index, snapshot: Bytes) {
        let saved = tokio::spawn(self.shared.clone().save_snapshot(index, snapshot)).await;
        if let Err(Ok(panic)) = saved.map_err(JoinError::try_into_panic) {
            resume_unwind(panic);
        }
    }
}

impl Shared {
    /// Writes the service's snapshot to the disk, and compacts the log once it is durable.
    async fn save_snapshot(self: Arc<Self>, index: Index, snapshot: Bytes) {
        let Status { first_index, last_applied, .. } = self.lock().core.status();
        // Ignore an older snapshot, which would replace the newest one in the disk's queue.
        let newest = &self.real_server_state().in_flight.newest_snapshot;
        if self.is_killed()
            || !(first_index..=last_applied).contains(&index)
            || newest.fetch_max(index, Ordering::AcqRel) >= index
        {
            return;
        }
        if let Some(snapshot) = self.persister.prepared(snapshot).await {
            self.compact_log(index, snapshot);
        }
    }

    /// Sends a request like `Shared::send`, with four differences. It is sent only to a member of
    /// this group, it carries the directory's id, a vote request waits until the candidate's own
    /// vote is durable, and a large request is sent in pieces.
    async fn send_when_allowed(self: Arc<Self>, Message { to, seq, request }: Message) {
        #[cfg(feature = "disk")]
        if !self.is_in_group(to).await {
            let term = match &request {
                Request::RequestVote(args) => args.term,
                Request::AppendEntries(args) => args.term,
                Request::InstallSnapshot(args) => args.term,
            };
            // A server of another group stays there, so ask it again only once per heartbeat.
            tokio::time::sleep(crate::timing::HEARTBEAT_INTERVAL).await;
            self.step(|core, _| core.no_answer(to, seq, term));
            return;
        }
        if matches!(request, Request::RequestVote(_)) {
            self.persister.flushed().await;
        }
        match request {
            Request::AppendEntries(args) if args.command_bytes() > APPEND_BYTES_MAX => {
                self.send_large_entry(to, seq, args).await;
            }
            Request::InstallSnapshot(args) => self.send_snapshot(to, seq, args).await,
            Request::AppendEntries(args) => self.send_small_entries(to, seq, args).await,
            Request::RequestVote(args) => {
                let reply = self.peer(to).request_vote(context::current(), args).await;
                let Ok(reply) = reply else { return self.handle_failure(to, seq, args.term).await };
                self.step(|core, now| core.request_vote_reply(to, args.term, reply, now));
            }
        }
    }

    /// Sends entries that fit into one message, or a heartbeat.
    async fn send_small_entries(self: &Arc<Self>, to: ServerId, seq: u64, args: AppendEntriesArgs) {
        let sent = args.sent(seq);
        let reply = self.peer(to).append_entries(context::current(), args).await;
        let Ok(reply) = reply else { return self.handle_failure(to, seq, sent.term).await };
        self.step(|core, now| core.append_entries_reply(to, sent, reply, now));
    }

    /// Sends a large entry, unless one is already in flight.
    ///
    /// The transfer can last for many heartbeats, and the core repeats an unanswered request with
    /// each of them. On a real network a lost request returns an error, so the entry is sent only
    /// once, and the repetitions are replaced by empty heartbeats.
    async fn send_large_entry(self: Arc<Self>, to: ServerId, seq: u64, args: AppendEntriesArgs) {
        if !self.try_begin_large_request(to, seq, args.term).await {
            return;
        }
        let sent = args.sent(seq);
        let reply = self.send_pieces(to, LargeRequest::Entry(args)).await;
        let sent = AppendEntriesSent { seq: self.finish_large_request(to), ..sent };
        let Ok(LargeReply::Entry(reply)) = reply else {
            return self.handle_failure(to, sent.seq, sent.term).await;
        };
        self.step(|core, now| core.append_entries_reply(to, sent, reply, now));
    }

    /// Like [`Shared::send_large_entry`], but for a snapshot.
    async fn send_snapshot(self: Arc<Self>, to: ServerId, seq: u64, args: InstallSnapshotArgs) {
        if !self.try_begin_large_request(to, seq, args.term).await {
            return;
        }
        let (term, last_included_index) = (args.term, args.last_included_index);
        let reply = self.send_pieces(to, LargeRequest::Snapshot(args)).await;
        let sent =
            InstallSnapshotSent { term, last_included_index, seq: self.finish_large_request(to) };
        match reply {
            Ok(LargeReply::Snapshot(reply)) if reply != InstallSnapshotReply::REFUSAL => {
                self.step(|core, now| core.install_snapshot_reply(to, sent, reply, now));
            }
            _ => self.handle_failure(to, sent.seq, term).await,
        }
    }

    /// Sends a heartbeat, and returns whether the large request `seq` may follow it.
    ///
    /// Returns false if another large request to this peer is in flight, whose reply then also
    /// answers request `seq`. Also returns false if the peer does not answer the heartbeat, so that
    /// a dead peer is not sent the whole payload again and again.
    async fn try_begin_large_request(self: &Arc<Self>, to: ServerId, seq: u64, term: Term) -> bool {
        let heartbeat = self.heartbeat(term);
        if self.real_server_state().in_flight.large[to].swap(seq + 1, Ordering::AcqRel) != 0 {
            self.send_small_entries(to, NO_SEQUENCE_NUMBER, heartbeat).await;
            return false;
        }
        let reply = self.peer(to).append_entries(context::current(), heartbeat).await;
        // A peer that is still rejoining replies with a stale term.
        let is_ready = reply.is_ok_and(|reply| reply.term >= term);
        if !is_ready {
            let seq = self.finish_large_request(to);
            self.handle_failure(to, seq, term).await;
        }
        is_ready
    }

    /// Marks the large request to a peer as finished. The core may have repeated the request in the
    /// meantime, so this returns the sequence number of the latest repetition, for which the core
    /// expects a reply.
    fn finish_large_request(&self, to: ServerId) -> u64 {
        self.real_server_state().in_flight.large[to].swap(0, Ordering::AcqRel) - 1
    }

    /// Returns a heartbeat that any log accepts, because its `prev_log_index` is 0.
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

    /// A large request is sent only once however many heartbeats pass, and is sent again to a peer
    /// that becomes reachable again.
    #[tokio::test(start_paused = true)]
    async fn only_one_large_request_is_in_flight_per_peer() {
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
        assert!(shared.try_begin_large_request(1, 5, 1).await, "the peer is reachable");
        assert_eq!(follower.get_state().0, 1, "the heartbeat has the term of the large request");
        let count = net.total_count();
        assert!(
            !shared.try_begin_large_request(1, 6, 1).await,
            "another large request is in flight"
        );
        assert_eq!(net.total_count(), count + 1, "the follower still gets a heartbeat");
        assert_eq!(
            shared.finish_large_request(1),
            6,
            "the reply must count for the latest repeated request"
        );
        net.enable("0 to 1", false);
        assert!(!shared.try_begin_large_request(1, 7, 1).await, "the peer is unreachable");
        net.enable("0 to 1", true);
        assert!(shared.try_begin_large_request(1, 8, 1).await, "the peer is reachable again");
    }
}
