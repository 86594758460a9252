//! Sends large requests in pieces, like the snapshot chunks of Figure 13. This keeps the encoding
//! of a large payload from delaying heartbeats, and keeps each message small.

use bytes::Bytes;
use labrpc::Service;
use raft::{
    Index, RaftEnd, ServerId, Term, Time,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    state::Core,
};
use serde::{Deserialize, Serialize};
use tarpc::{client::RpcError, context, server::Serve};
use tokio::sync::Mutex;

use crate::{DurableRaft, peer::SenderId};

/// The maximum payload of one piece.
const PIECE_BYTES: usize = 2 << 20;

/// A request with a large payload.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum LargeRequest {
    /// A request with a single entry. Only small entries are batched.
    Entry(AppendEntriesArgs),
    Snapshot(InstallSnapshotArgs),
}

/// The reply to a [`LargeRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum LargeReply {
    Entry(AppendEntriesReply),
    Snapshot(InstallSnapshotReply),
}

impl LargeRequest {
    fn payload(&mut self) -> &mut Bytes {
        match self {
            LargeRequest::Entry(args) => &mut args.entries[0].command,
            LargeRequest::Snapshot(args) => &mut args.data,
        }
    }

    /// Returns a key that identifies the request: whether it carries an entry rather than a
    /// snapshot, the leader's term, and the last log index that it covers.
    fn id(&self) -> (bool, Term, Index) {
        match self {
            LargeRequest::Entry(args) => (true, args.term, args.prev_log_index + 1),
            LargeRequest::Snapshot(args) => (false, args.term, args.last_included_index),
        }
    }

    /// Returns whether the request can be answered without its payload, because it comes from a
    /// stale leader or this server already has the data.
    fn needs_no_payload(&self, core: &Core) -> bool {
        let (_, term, index) = self.id();
        let has_entry = match self {
            // A request without entries has no payload to wait for.
            LargeRequest::Entry(args) => {
                args.entries.first().is_none_or(|entry| core.log().term(index) == Some(entry.term))
            }
            LargeRequest::Snapshot(_) => false,
        };
        term < core.state().0 || index <= core.status().commit_index || has_entry
    }

    fn apply_to(self, core: &mut Core, now: Time) -> LargeReply {
        match self {
            LargeRequest::Entry(args) => LargeReply::Entry(core.append_entries(args, now)),
            LargeRequest::Snapshot(args) => LargeReply::Snapshot(core.install_snapshot(args, now)),
        }
    }
}

#[tarpc::service]
pub(super) trait PieceService {
    /// Stores one piece (Figure 13, steps 2 to 4). After the last one, handles the whole request.
    /// `directory` identifies the sender's directory.
    async fn take(directory: SenderId, piece: Piece) -> PieceReply;
}

/// One piece of a large request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Piece {
    /// The request, with only this piece of its payload.
    request: LargeRequest,
    /// The position of this piece in the payload.
    offset: u64,
    /// Whether this is the last piece.
    done: bool,
}

/// The reply to a [`Piece`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum PieceReply {
    /// The offset of the piece that the receiver needs next.
    Part(u64),
    /// The request has been handled.
    All(LargeReply),
    /// The receiver has been killed, or the sender is not the server at the receiver's address for
    /// the sender's id.
    Refused,
}

/// The clients for sending pieces to each peer, and the request that is being received.
#[derive(Debug)]
pub(super) struct PieceTransferState {
    ends: Vec<PieceServiceClient<labrpc::ClientEnd<PieceServiceRequest, PieceServiceResponse>>>,
    /// The request that is being received. It stays locked until the request has been answered, so
    /// that a duplicate waits for the same save.
    incoming: Mutex<PartialRequest>,
}

impl PieceTransferState {
    pub(super) fn new(peers: &[RaftEnd]) -> PieceTransferState {
        let ends = peers.iter().map(|end| end.untyped().client().attended().into()).collect();
        PieceTransferState { ends, incoming: Mutex::default() }
    }
}

/// The payload that has been received so far. A piece of a different request discards it.
#[derive(Debug, Default)]
struct PartialRequest {
    id: (bool, Term, Index),
    payload: Vec<u8>,
}

impl PartialRequest {
    /// Appends a piece if it is the next one. Returns the whole request after its last piece.
    fn take(&mut self, Piece { mut request, offset, done }: Piece) -> Option<LargeRequest> {
        if self.id != request.id() {
            *self = PartialRequest { id: request.id(), payload: Vec::new() };
        }
        if offset != self.payload.len() as u64 {
            return None;
        }
        self.payload.extend_from_slice(request.payload());
        done.then(|| {
            *request.payload() = std::mem::take(&mut self.payload).into();
            request
        })
    }
}

impl DurableRaft {
    /// Returns the RPC service through which peers send large requests.
    pub(super) fn piece_service(&self) -> Service {
        let raft = self.clone();
        Service::new("PieceService", move |ctx, request| {
            PieceService::serve(raft.clone()).serve(ctx, request)
        })
    }
}

impl PieceService for DurableRaft {
    async fn take(self, _: context::Context, directory: SenderId, piece: Piece) -> PieceReply {
        let (LargeRequest::Entry(AppendEntriesArgs { leader_id, .. })
        | LargeRequest::Snapshot(InstallSnapshotArgs { leader_id, .. })) = piece.request;
        let reply = self.receive_piece(piece);
        let reply = self.unless_replaced(leader_id, directory, reply).await;
        reply.unwrap_or(PieceReply::Refused)
    }
}

impl DurableRaft {
    /// Sends a large request, and returns its reply.
    pub(super) async fn send_pieces(
        &self,
        to: ServerId,
        mut request: LargeRequest,
    ) -> Result<LargeReply, RpcError> {
        let payload = std::mem::take(request.payload());
        let mut start = 0;
        loop {
            let end = payload.len().min(start + PIECE_BYTES);
            let mut piece = Piece {
                request: request.clone(),
                offset: start as u64,
                done: end == payload.len(),
            };
            *piece.request.payload() = payload.slice(start..end);
            let peer = &self.state.pieces.ends[to];
            match peer.take(context::current(), self.sender_id(), piece).await? {
                PieceReply::All(reply) => return Ok(reply),
                PieceReply::Part(next) => start = payload.len().min(next as usize),
                PieceReply::Refused => return Err(labrpc::no_answer()),
            }
        }
    }

    async fn receive_piece(&self, piece: Piece) -> PieceReply {
        if let Some(rejoining) = &self.state.rejoining
            && !rejoining.wait_until_allowed_to_follow_leader().await
        {
            return PieceReply::Part(0);
        }
        let mut incoming = self.state.pieces.incoming.lock().await;
        let request = piece.request.clone();
        let early_reply = self
            .lab
            .step(|core, now| request.needs_no_payload(core).then(|| request.apply_to(core, now)));
        let Some(early_reply) = early_reply else { return PieceReply::Refused };
        let reply = if early_reply.is_some() {
            early_reply
        } else {
            let Some(mut request) = incoming.take(piece) else {
                return PieceReply::Part(incoming.payload.len() as u64);
            };
            if let LargeRequest::Snapshot(_) = request {
                // Write the snapshot to its own file first, so that other saves can continue.
                if let Some(durable) = self.persister().prepared(request.payload().clone()).await {
                    *request.payload() = durable;
                }
            }
            self.lab.step(|core, now| request.apply_to(core, now))
        };
        self.reply_when_durable(reply).await.map_or(PieceReply::Refused, PieceReply::All)
    }
}

#[cfg(test)]
impl DurableRaft {
    /// Passes a request to this server as a single piece, and returns the reply.
    pub(crate) async fn receive_as_single_piece(
        &self,
        args: AppendEntriesArgs,
    ) -> AppendEntriesReply {
        let piece = Piece { request: LargeRequest::Entry(args), offset: 0, done: true };
        match self.receive_piece(piece).await {
            PieceReply::All(LargeReply::Entry(reply)) => reply,
            other => panic!("expected an AppendEntries reply, but got {other:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrpc::{Latency, Network, Server};
    use raft::{apply_channel, log::Entry};
    use raft_disk::Storage;

    use super::*;

    fn snapshot_piece(term: Term, offset: u64, data: &'static str, done: bool) -> Piece {
        let (leader_id, last_included_index, last_included_term) = (1, 10, 1);
        let data = data.into();
        let args =
            InstallSnapshotArgs { term, leader_id, last_included_index, last_included_term, data };
        Piece { request: LargeRequest::Snapshot(args), offset, done }
    }

    fn entry_piece(
        term: Term,
        index: Index,
        offset: u64,
        command: &'static str,
        done: bool,
    ) -> Piece {
        let (leader_id, prev_log_index, prev_log_term, leader_commit) = (1, index - 1, 0, 0);
        let entries = vec![Entry { term, command: command.into() }];
        let args = AppendEntriesArgs {
            term,
            leader_id,
            prev_log_index,
            prev_log_term,
            entries,
            leader_commit,
        };
        Piece { request: LargeRequest::Entry(args), offset, done }
    }

    fn payload(taken: Option<LargeRequest>) -> Option<Bytes> {
        taken.map(|mut request| request.payload().clone())
    }

    #[test]
    fn pieces_are_reassembled_despite_duplicates_and_gaps() {
        let mut incoming = PartialRequest::default();
        assert_eq!(payload(incoming.take(snapshot_piece(2, 0, "ab", false))), None);
        assert_eq!(payload(incoming.take(snapshot_piece(2, 0, "ab", false))), None);
        assert_eq!(
            payload(incoming.take(snapshot_piece(2, 4, "ef", true))),
            None,
            "the previous piece is missing"
        );
        assert_eq!(payload(incoming.take(snapshot_piece(2, 2, "cd", false))), None);
        assert_eq!(payload(incoming.take(snapshot_piece(2, 4, "ef", true))), Some("abcdef".into()));
        assert_eq!(incoming.payload.capacity(), 0, "the buffer is released");
    }

    #[test]
    fn pieces_from_two_leaders_are_not_mixed() {
        let mut incoming = PartialRequest::default();
        assert_eq!(payload(incoming.take(snapshot_piece(2, 0, "ab", false))), None);
        assert_eq!(payload(incoming.take(snapshot_piece(3, 2, "cd", true))), None);
        assert_eq!(payload(incoming.take(snapshot_piece(3, 0, "xy", false))), None);
        assert_eq!(payload(incoming.take(snapshot_piece(3, 2, "z", true))), Some("xyz".into()));
    }

    /// Requests in the same term are told apart by their kind and their index.
    #[test]
    fn a_piece_of_another_request_discards_the_buffer() {
        let mut incoming = PartialRequest::default();
        assert_eq!(payload(incoming.take(snapshot_piece(2, 0, "ab", false))), None);
        assert_eq!(
            payload(incoming.take(entry_piece(2, 10, 2, "cd", true))),
            None,
            "the earlier piece belongs to a snapshot"
        );
        assert_eq!(payload(incoming.take(entry_piece(2, 10, 0, "ab", false))), None);
        assert_eq!(
            payload(incoming.take(entry_piece(2, 11, 2, "cd", true))),
            None,
            "the earlier piece belongs to another entry"
        );
        assert_eq!(payload(incoming.take(entry_piece(2, 11, 0, "x", true))), Some("x".into()));
    }

    /// The follower already has an entry at the request's index. In the first case that entry is
    /// from an older term, and in the second it is uncommitted and covered by the incoming
    /// snapshot. In both cases the follower must wait for the request's last piece.
    #[tokio::test(start_paused = true)]
    async fn a_request_is_not_handled_before_its_last_piece() {
        let net = Network::new(1, Latency::None);
        let ends = ["0", "1"].map(|name| net.make_end(name).client());
        let raft = DurableRaft::on_storage(ends.into(), 0, Storage::in_memory(), apply_channel().0);
        let take = async |piece| raft.receive_piece(piece).await;
        assert!(matches!(take(entry_piece(1, 1, 0, "old", true)).await, PieceReply::All(_)));
        assert_eq!(take(entry_piece(2, 1, 0, "ne", false)).await, PieceReply::Part(2));
        assert!(matches!(take(entry_piece(2, 1, 2, "w", true)).await, PieceReply::All(_)));
        let stored = raft.lab.inspect(|core| core.log().entry(1).cloned());
        assert_eq!(stored, Some(Entry { term: 2, command: "new".into() }));
        let mut part = snapshot_piece(2, 0, "sn", false);
        if let LargeRequest::Snapshot(args) = &mut part.request {
            (args.last_included_index, args.last_included_term) = (1, 2);
        }
        assert_eq!(take(part).await, PieceReply::Part(2));
    }

    /// A leader that is stale, or whose snapshot is not needed, must get its reply before it has
    /// sent the whole snapshot.
    #[tokio::test(start_paused = true)]
    async fn an_unneeded_request_is_answered_at_the_first_piece() {
        let net = Network::new(1, Latency::None);
        let ends = ["0", "1"].map(|name| net.make_end(name).client());
        let raft = DurableRaft::on_storage(ends.into(), 0, Storage::in_memory(), apply_channel().0);
        let Piece { request: mut committed, .. } = entry_piece(2, 1, 0, "x", true);
        if let LargeRequest::Entry(args) = &mut committed {
            args.leader_commit = 1;
        }
        raft.receive_piece(Piece { request: committed, offset: 0, done: true }).await;
        for (term, last_included_index) in [(1, 10), (2, 1)] {
            let mut part = snapshot_piece(term, 0, "sn", false);
            if let LargeRequest::Snapshot(args) = &mut part.request {
                args.last_included_index = last_included_index;
            }
            let answer = PieceReply::All(LargeReply::Snapshot(InstallSnapshotReply { term: 2 }));
            assert_eq!(raft.receive_piece(part).await, answer, "term {term}");
        }
    }

    /// A malformed request must not crash the server.
    #[tokio::test(start_paused = true)]
    async fn a_piece_without_an_entry_is_answered_like_a_heartbeat() {
        let net = Network::new(1, Latency::None);
        let ends = ["0", "1"].map(|name| net.make_end(name).client());
        let raft = DurableRaft::on_storage(ends.into(), 0, Storage::in_memory(), apply_channel().0);
        let mut piece = entry_piece(1, 1, 0, "", false);
        if let LargeRequest::Entry(args) = &mut piece.request {
            args.entries.clear();
        }
        let answer = AppendEntriesReply { term: 1, success: true, conflict: None };
        assert_eq!(raft.receive_piece(piece).await, PieceReply::All(LargeReply::Entry(answer)));
    }

    /// A peer that loses the first piece, as if it had been restarted.
    #[derive(Clone, Default)]
    struct PeerThatLosesFirstPiece(Arc<std::sync::Mutex<(u32, PartialRequest)>>);

    impl PieceService for PeerThatLosesFirstPiece {
        async fn take(self, _: context::Context, _: SenderId, piece: Piece) -> PieceReply {
            let (pieces, incoming) = &mut *self.0.lock().expect("the lock is not poisoned");
            *pieces += 1;
            if *pieces == 2 {
                *incoming = PartialRequest::default();
            }
            let term = match incoming.take(piece) {
                Some(mut request) => request.payload().len() as Term,
                None if *pieces < 10 => return PieceReply::Part(incoming.payload.len() as u64),
                None => 0,
            };
            PieceReply::All(LargeReply::Snapshot(InstallSnapshotReply { term }))
        }
    }

    /// A follower that has lost the first pieces is sent them again.
    #[tokio::test(start_paused = true)]
    async fn a_follower_reports_which_piece_it_needs() {
        let (net, peer) = (Network::new(1, Latency::None), PeerThatLosesFirstPiece::default());
        let service = Service::new("PieceService", move |ctx, request| {
            peer.clone().serve().serve(ctx, request)
        });
        net.add_server("1", Server::new().with(service));
        let ends = ["0", "1"].map(|name| net.make_end(name));
        net.connect("1", "1");
        net.enable("1", true);
        let raft = DurableRaft::on_storage(
            ends.map(|end| end.client()).into(),
            0,
            Storage::in_memory(),
            apply_channel().0,
        );
        let length = 2 * PIECE_BYTES + 5;
        let Piece { mut request, .. } = snapshot_piece(2, 0, "", true);
        *request.payload() = vec![7; length].into();
        let reply = raft.send_pieces(1, request).await.expect("the peer is reachable");
        assert_eq!(reply, LargeReply::Snapshot(InstallSnapshotReply { term: length as Term }));
    }
}
