//! The backend of a real server, on which saves and large requests take time.

use std::{
    panic::resume_unwind,
    sync::{Arc, atomic::Ordering},
};

use bytes::Bytes;
use raft::{
    Index, Raft, RefusableReply, ServerId, Status,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    backend::Backend,
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    ready::{Message, Request},
    state::Core,
    timing::APPEND_BYTES_MAX,
};
use raft_disk::NewSnapshot;
use tarpc::context;
use tokio::task::JoinError;

use crate::{
    DurableRaft, ServerState,
    pieces::{LargeReply, LargeRequest},
    rejoin::RejoinState,
};

/// The steps of the lab's driver on a real server.
#[derive(Debug)]
pub(crate) struct DurableBackend(pub(crate) Arc<ServerState>);

impl Backend for DurableBackend {
    /// Treats the leader's disk like another follower: it counts towards a majority once it has
    /// confirmed the write.
    fn after_save(&self, lab: Raft, core: &Core) {
        let ((term, is_leader), last_index) = (core.state(), core.log().last_index());
        if self.0.persister.is_on_disk() && is_leader {
            let state = self.0.clone();
            tokio::spawn(async move {
                state.persister.flushed().await;
                lab.step(|core, _| core.saved(term, last_index));
            });
        }
    }

    fn send(&self, lab: Raft, message: Message) {
        tokio::spawn(DurableRaft { lab, state: self.0.clone() }.send_when_allowed(message));
    }

    fn may_campaign(&self) -> bool {
        self.0.rejoining.as_ref().is_none_or(RejoinState::may_campaign)
    }
}

impl DurableRaft {
    /// Like [`Raft::snapshot`]. On a disk, the snapshot is written in the background, and the log
    /// is compacted afterwards.
    pub fn snapshot(&self, index: Index, snapshot: impl Into<Bytes>) {
        if self.persister().is_on_disk() {
            tokio::spawn(self.clone().write_snapshot(index, NewSnapshot::Whole(snapshot.into())));
        } else {
            self.lab.snapshot(index, snapshot);
        }
    }

    /// Like [`DurableRaft::snapshot`], but waits until the snapshot is on disk and the log is
    /// compacted.
    ///
    /// # Cancel safety
    /// Once the future has been polled, the snapshot is saved even if the future is dropped.
    pub async fn save_snapshot(&self, index: Index, snapshot: Bytes) {
        self.save_snapshot_from(index, NewSnapshot::Whole(snapshot)).await;
    }

    /// Like [`DurableRaft::save_snapshot`], but also accepts a snapshot in parts.
    ///
    /// # Cancel safety
    /// The same as for [`DurableRaft::save_snapshot`].
    pub async fn save_snapshot_from(&self, index: Index, snapshot: NewSnapshot) {
        let saved = tokio::spawn(self.clone().write_snapshot(index, snapshot)).await;
        if let Err(Ok(panic)) = saved.map_err(JoinError::try_into_panic) {
            resume_unwind(panic);
        }
    }

    /// Writes the service's snapshot to the disk, and compacts the log once it is durable.
    async fn write_snapshot(self, index: Index, snapshot: NewSnapshot) {
        let Status { first_index, last_applied, .. } = self.lab.inspect(Core::status);
        // Ignore an older snapshot, which would replace the newest one in the disk's queue.
        let newest = &self.state.newest_snapshot;
        if self.lab.is_killed()
            || !(first_index..=last_applied).contains(&index)
            || newest.fetch_max(index, Ordering::AcqRel) >= index
            || !self.wait_for_followers(index, snapshot.size()).await
        {
            return;
        }
        if let Some(snapshot) = self.persister().prepared_from(snapshot).await {
            self.lab.snapshot(index, snapshot);
        }
    }

    /// Delays a reply until all saves so far are durable. Returns `None` if the server has been
    /// killed.
    pub(super) async fn reply_when_durable<T>(&self, reply: Option<T>) -> Option<T> {
        // The storage of a killed server may be closed, and `flushed` would then never return.
        let reply = reply.filter(|_| !self.lab.is_killed())?;
        self.persister().flushed().await;
        (!self.lab.is_killed()).then_some(reply)
    }

    /// Sends a request as the lab does, with four differences. It is sent only to a member of
    /// this group, it carries the directory's id, a vote request waits until the candidate's own
    /// vote is durable, and a large request is sent apart from the heartbeats.
    async fn send_when_allowed(self, Message { to, seq, request }: Message) {
        if !self.is_in_group(to).await {
            let term = match &request {
                Request::RequestVote(args) => args.term,
                Request::AppendEntries(args) => args.term,
                Request::InstallSnapshot(args) => args.term,
            };
            // A server of another group stays there, so ask it again only once per heartbeat.
            tokio::time::sleep(raft::timing::HEARTBEAT_INTERVAL).await;
            self.lab.step(|core, _| core.no_answer(to, seq, term));
            return;
        }
        if matches!(request, Request::RequestVote(_)) {
            self.persister().flushed().await;
        }
        let is_transfer = request.is_transfer();
        match request {
            Request::AppendEntries(args) => self.send_entries(to, seq, args, is_transfer).await,
            Request::InstallSnapshot(args) => self.send_snapshot(to, seq, args).await,
            Request::RequestVote(args) => {
                let reply = self.peer(to).request_vote(context::current(), args).await;
                let Ok(reply) = reply else {
                    return self.lab.handle_failure(to, seq, args.term).await;
                };
                self.lab.step(|core, now| core.request_vote_reply(to, args.term, reply, now));
            }
        }
    }

    /// Sends entries or a heartbeat. An entry that does not fit into one message is sent in pieces.
    async fn send_entries(
        self,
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
                self.state.last_answers.record(to);
                self.lab.step(|core, now| core.append_entries_reply(to, sent, reply, now));
            }
            _ => self.lab.handle_failure(to, seq, sent.term).await,
        }
    }

    async fn send_snapshot(self, to: ServerId, seq: u64, args: InstallSnapshotArgs) {
        let sent = args.sent(seq);
        match self.send_pieces(to, LargeRequest::Snapshot(args)).await {
            Ok(LargeReply::Snapshot(reply)) if reply != InstallSnapshotReply::REFUSAL => {
                let needs_another = self.lab.step(|core, now| {
                    core.install_snapshot_reply(to, sent, reply, now);
                    sent.term == core.state().0 && needs_snapshot(core, to)
                });
                if needs_another == Some(true) {
                    tracing::warn!(
                        "server {to} needs another snapshot, because the log was compacted while \
                         it received the previous one. If this repeats, its link is too slow for \
                         the writes, and it will not catch up until they slow down"
                    );
                }
            }
            _ => self.lab.handle_failure(to, seq, sent.term).await,
        }
    }
}

/// Returns whether `core` is the leader, and has discarded entries that `peer` needs next.
fn needs_snapshot(core: &Core, peer: ServerId) -> bool {
    core.progress_of(peer).is_some_and(|(_, next)| next <= core.log().last_included_index())
}
