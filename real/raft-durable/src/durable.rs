//! The backend of a real server, on which saves and large requests take time.

use std::{
    ops::RangeInclusive,
    panic::resume_unwind,
    sync::{Arc, atomic::Ordering},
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
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    backend::Backend,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    node::Shared,
    ready::{Message, Request},
    state::{Core, Role},
    stopping::Refusal,
    timing::APPEND_BYTES_MAX,
};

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

impl Raft {
    /// Returns the current term, and the indices of the entries that follow the snapshot.
    pub fn term_and_log_indices(&self) -> (Term, RangeInclusive<Index>) {
        let Status { term, first_index, last_index, .. } = self.shared.lock().core.status();
        (term, first_index..=last_index)
    }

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
        let newest = &self.real_server_state().newest_snapshot;
        if self.is_killed()
            || !(first_index..=last_applied).contains(&index)
            || newest.fetch_max(index, Ordering::AcqRel) >= index
            || !self.wait_for_followers(index, snapshot.len()).await
        {
            return;
        }
        if let Some(snapshot) = self.persister.prepared(snapshot).await {
            self.compact_log(index, snapshot);
        }
    }

    /// Sends a request like `Shared::send`, with four differences. It is sent only to a member of
    /// this group, it carries the directory's id, a vote request waits until the candidate's own
    /// vote is durable, and a large request is sent apart from the heartbeats.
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
        let is_transfer = request.is_transfer();
        match request {
            Request::AppendEntries(args) => self.send_entries(to, seq, args, is_transfer).await,
            Request::InstallSnapshot(args) => self.send_snapshot(to, seq, args).await,
            Request::RequestVote(args) => {
                let reply = self.peer(to).request_vote(context::current(), args).await;
                let Ok(reply) = reply else { return self.handle_failure(to, seq, args.term).await };
                self.step(|core, now| core.request_vote_reply(to, args.term, reply, now));
            }
        }
    }

    /// Sends entries or a heartbeat. An entry that does not fit into one message is sent in pieces.
    async fn send_entries(
        self: Arc<Self>,
        to: ServerId,
        seq: u64,
        args: AppendEntriesArgs,
        is_transfer: bool,
    ) {
        let sent = args.sent(seq);
        let reply = if args.command_bytes() > APPEND_BYTES_MAX {
            self.send_pieces(to, LargeRequest::Entry(args)).await
        } else {
            let peer = if is_transfer { self.transfer_peer(to) } else { self.peer(to) };
            peer.append_entries(context::current(), args).await.map(LargeReply::Entry)
        };
        match reply {
            Ok(LargeReply::Entry(reply)) if reply != AppendEntriesReply::REFUSAL => {
                self.real_server_state().last_answers.record(to);
                self.step(|core, now| core.append_entries_reply(to, sent, reply, now));
            }
            _ => self.handle_failure(to, seq, sent.term).await,
        }
    }

    async fn send_snapshot(self: Arc<Self>, to: ServerId, seq: u64, args: InstallSnapshotArgs) {
        let sent = args.sent(seq);
        match self.send_pieces(to, LargeRequest::Snapshot(args)).await {
            Ok(LargeReply::Snapshot(reply)) if reply != InstallSnapshotReply::REFUSAL => {
                let needs_another = self.step(|core, now| {
                    core.install_snapshot_reply(to, sent, reply, now);
                    sent.term == core.current_term && core.needs_snapshot(to)
                });
                if needs_another == Some(true) {
                    tracing::warn!(
                        "server {to} needs another snapshot, because the log was compacted while \
                         it received the previous one. If this repeats, its link is too slow for \
                         the writes, and it will not catch up until they slow down"
                    );
                }
            }
            _ => self.handle_failure(to, seq, sent.term).await,
        }
    }
}

impl Core {
    /// Returns whether this server is the leader, and has discarded entries that `peer` needs next.
    fn needs_snapshot(&self, peer: ServerId) -> bool {
        matches!(&self.role, Role::Leader(leader)
            if leader.progress[peer].next_index <= self.log.last_included_index())
    }
}
