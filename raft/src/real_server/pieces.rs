//! Large requests travel in pieces, as snapshots do in Figure 13. So heartbeats do not wait while 30 MB are encoded, and
//! neither side needs memory for a message as long as its state.
//!
//! Only real servers do that. A server of the first release knows no pieces, and is sent its requests whole.

use bytes::Bytes;
use labrpc::Service;
use serde::{Deserialize, Serialize};
use tarpc::{client::RpcError, context, server::Serve};
use tokio::sync::Mutex;

use super::{Arc, Raft, Shared};
use crate::{
    Index, RaftEnd, ServerId, Term, Time,
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    state::Core,
};

/// The payload of a piece, at most.
const PIECE_BYTES: usize = 2 << 20;

/// A request with a large payload.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Large {
    /// One entry: a request has more only if they are short.
    Entry(AppendEntriesArgs),
    Snapshot(InstallSnapshotArgs),
}

/// What is answered to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Reply {
    Entry(AppendEntriesReply),
    Snapshot(InstallSnapshotReply),
}

impl Large {
    fn payload(&mut self) -> &mut Bytes {
        match self {
            Large::Entry(args) => &mut args.entries[0].command,
            Large::Snapshot(args) => &mut args.data,
        }
    }

    /// Tells it from all others: whether it is an entry, the leader's term, and the last index that it is about.
    fn id(&self) -> (bool, Term, Index) {
        match self {
            Large::Entry(args) => (true, args.term, args.prev_log_index + 1),
            Large::Snapshot(args) => (false, args.term, args.last_included_index),
        }
    }

    /// Whether this server answers it without a look at its payload: it is an old leader's, or was here before.
    fn is_old(&self, core: &Core) -> bool {
        let (_, term, index) = self.id();
        let is_here = match self {
            // One without an entry has no payload to wait for.
            Large::Entry(args) => {
                args.entries.first().is_none_or(|entry| core.log().term(index) == Some(entry.term))
            }
            Large::Snapshot(_) => false,
        };
        term < core.state().0 || index <= core.commit_index || is_here
    }

    fn carry_out(self, core: &mut Core, now: Time) -> Reply {
        match self {
            Large::Entry(args) => Reply::Entry(core.append_entries(args, now)),
            Large::Snapshot(args) => Reply::Snapshot(core.install_snapshot(args, now)),
        }
    }
}

#[tarpc::service]
pub(super) trait PieceService {
    /// Steps 2 to 4 of Figure 13, and after the last piece all that the request asks for.
    async fn take(piece: Piece) -> Taken;
}

/// A part of a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Piece {
    /// With a part of its payload.
    request: Large,
    /// Where that part begins.
    offset: u64,
    /// Whether it is the last one.
    done: bool,
}

/// What has come of a [`Piece`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Taken {
    /// The next part begins here.
    Part(u64),
    All(Reply),
}

/// The ends by which the others are sent pieces, and a request that has come in part.
#[derive(Debug)]
pub(super) struct Pieces {
    ends: Vec<PieceServiceClient<labrpc::ClientEnd<PieceServiceRequest, PieceServiceResponse>>>,
    /// Locked until the request is answered: a task that sends it again waits for that, too.
    incoming: Mutex<Incoming>,
}

impl Pieces {
    pub(super) fn new(peers: &[RaftEnd]) -> Pieces {
        let ends = peers.iter().map(|end| end.untyped().client().attended().into()).collect();
        Pieces { ends, incoming: Mutex::default() }
    }
}

/// The payload of one request, as far as it has come. Another request starts from nothing.
#[derive(Debug, Default)]
struct Incoming {
    id: (bool, Term, Index),
    payload: Vec<u8>,
}

impl Incoming {
    /// Takes a piece if it is the next one. All of the request, if that was the last.
    fn take(&mut self, Piece { mut request, offset, done }: Piece) -> Option<Large> {
        if self.id != request.id() {
            *self = Incoming { id: request.id(), payload: Vec::new() };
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

impl Raft {
    /// The RPC service by which the peers send large requests: for real servers, in addition to [`Raft::service`].
    pub fn piece_service(&self) -> Service {
        let raft = self.clone();
        Service::new("PieceService", move |ctx, request| {
            PieceService::serve(raft.clone()).serve(ctx, request)
        })
    }
}

impl PieceService for Raft {
    async fn take(self, _: context::Context, piece: Piece) -> Taken {
        self.shared.take_piece(piece).await
    }
}

impl Shared {
    /// Sends a large request to a server that has just answered a heartbeat.
    pub(super) async fn send_pieces(
        &self,
        to: ServerId,
        mut request: Large,
    ) -> Result<Reply, RpcError> {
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
            match self.server.under_way.pieces.ends[to].take(context::current(), piece).await {
                Ok(Taken::All(reply)) => return Ok(reply),
                Ok(Taken::Part(next)) => start = payload.len().min(next as usize),
                // It does not know pieces.
                Err(_) if start == 0 => break,
                Err(error) => return Err(error),
            }
        }
        *request.payload() = payload;
        let (peer, context) = (&self.peers[to], context::current());
        Ok(match request {
            Large::Entry(args) => Reply::Entry(peer.append_entries(context, args).await?),
            Large::Snapshot(args) => Reply::Snapshot(peer.install_snapshot(context, args).await?),
        })
    }

    async fn take_piece(self: &Arc<Self>, piece: Piece) -> Taken {
        #[cfg(feature = "disk")]
        if let Some(rejoining) = &self.server.rejoining
            && !rejoining.follows().await
        {
            return Taken::Part(0);
        }
        let mut incoming = self.server.under_way.pieces.incoming.lock().await;
        let request = piece.request.clone();
        let old = self.step(|core, now| request.is_old(core).then(|| request.carry_out(core, now)));
        let reply = if let Some(reply) = old {
            self.persister.flushed().await;
            reply
        } else {
            let Some(mut request) = incoming.take(piece) else {
                return Taken::Part(incoming.payload.len() as u64);
            };
            if let Large::Snapshot(_) = request {
                // To a file of its own, so that saves go on meanwhile.
                if let Some(durable) = self.persister.prepared(request.payload().clone()).await {
                    *request.payload() = durable;
                }
            }
            let reply = self.step(|core, now| request.carry_out(core, now));
            self.when_saved(reply).await
        };
        Taken::All(reply)
    }
}

#[cfg(all(test, feature = "faults"))]
impl Raft {
    /// The answer to a request that comes as one piece.
    pub(crate) async fn take_in_one_piece(&self, args: AppendEntriesArgs) -> AppendEntriesReply {
        let piece = Piece { request: Large::Entry(args), offset: 0, done: true };
        match self.shared.take_piece(piece).await {
            Taken::All(Reply::Entry(reply)) => reply,
            other => panic!("{other:?} is no answer to that"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;

    use labrpc::{Latency, Network, Server};

    use super::{super::Ordering, *};
    use crate::{Persister, apply_channel, log::Entry};

    fn piece(term: Term, offset: u64, data: &'static str, done: bool) -> Piece {
        let (leader_id, last_included_index, last_included_term) = (1, 10, 1);
        let data = data.into();
        let args =
            InstallSnapshotArgs { term, leader_id, last_included_index, last_included_term, data };
        Piece { request: Large::Snapshot(args), offset, done }
    }

    fn entry(term: Term, index: Index, offset: u64, command: &'static str, done: bool) -> Piece {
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
        Piece { request: Large::Entry(args), offset, done }
    }

    fn payload(taken: Option<Large>) -> Option<Bytes> {
        taken.map(|mut request| request.payload().clone())
    }

    #[test]
    fn pieces_become_a_request_whatever_is_repeated_or_missing() {
        let mut incoming = Incoming::default();
        assert_eq!(payload(incoming.take(piece(2, 0, "ab", false))), None);
        assert_eq!(payload(incoming.take(piece(2, 0, "ab", false))), None);
        assert_eq!(
            payload(incoming.take(piece(2, 4, "ef", true))),
            None,
            "the one before has not come"
        );
        assert_eq!(payload(incoming.take(piece(2, 2, "cd", false))), None);
        assert_eq!(payload(incoming.take(piece(2, 4, "ef", true))), Some("abcdef".into()));
        assert_eq!(incoming.payload.capacity(), 0, "what has been taken needs no more room here");
    }

    #[test]
    fn no_request_is_put_together_from_those_of_two_leaders() {
        let mut incoming = Incoming::default();
        assert_eq!(payload(incoming.take(piece(2, 0, "ab", false))), None);
        assert_eq!(payload(incoming.take(piece(3, 2, "cd", true))), None);
        assert_eq!(payload(incoming.take(piece(3, 0, "xy", false))), None);
        assert_eq!(payload(incoming.take(piece(3, 2, "z", true))), Some("xyz".into()));
    }

    /// What two requests have in common does not make them one: each has its kind, and its index.
    #[test]
    fn a_piece_of_another_request_begins_again() {
        let mut incoming = Incoming::default();
        assert_eq!(payload(incoming.take(piece(2, 0, "ab", false))), None);
        assert_eq!(
            payload(incoming.take(entry(2, 10, 2, "cd", true))),
            None,
            "that was a snapshot"
        );
        assert_eq!(payload(incoming.take(entry(2, 10, 0, "ab", false))), None);
        assert_eq!(
            payload(incoming.take(entry(2, 11, 2, "cd", true))),
            None,
            "that was another entry"
        );
        assert_eq!(payload(incoming.take(entry(2, 11, 0, "x", true))), Some("x".into()));
    }

    /// Goal: a part is never taken for the whole. Method: a follower that has an older entry at the same place; then
    /// a snapshot up to an entry that it has, and does not know to be committed.
    #[tokio::test(start_paused = true)]
    async fn nothing_is_carried_out_before_its_last_piece() {
        let net = Network::new(1, Latency::None);
        let ends = ["0", "1"].map(|name| net.make_end(name).client());
        let raft = Raft::make(ends.into(), 0, Persister::new(), apply_channel().0);
        let take = async |piece| raft.shared.take_piece(piece).await;
        assert!(matches!(take(entry(1, 1, 0, "old", true)).await, Taken::All(_)));
        assert_eq!(take(entry(2, 1, 0, "ne", false)).await, Taken::Part(2));
        assert!(matches!(take(entry(2, 1, 2, "w", true)).await, Taken::All(_)));
        let stored = raft.shared.lock().core.log().entry(1).cloned();
        assert_eq!(stored, Some(Entry { term: 2, command: "new".into() }));
        let mut part = piece(2, 0, "sn", false);
        if let Large::Snapshot(args) = &mut part.request {
            (args.last_included_index, args.last_included_term) = (1, 2);
        }
        assert_eq!(take(part).await, Taken::Part(2));
    }

    /// Goal: a leader that has missed something hears of it, and does not send a whole snapshot first. Method: the
    /// first piece of an older leader's, and one of a snapshot that ends with a committed entry.
    #[tokio::test(start_paused = true)]
    async fn what_is_not_needed_is_answered_at_the_first_piece() {
        let net = Network::new(1, Latency::None);
        let ends = ["0", "1"].map(|name| net.make_end(name).client());
        let raft = Raft::make(ends.into(), 0, Persister::new(), apply_channel().0);
        let Piece { request: mut committed, .. } = entry(2, 1, 0, "x", true);
        if let Large::Entry(args) = &mut committed {
            args.leader_commit = 1;
        }
        raft.shared.take_piece(Piece { request: committed, offset: 0, done: true }).await;
        for (term, last_included_index) in [(1, 10), (2, 1)] {
            let mut part = piece(term, 0, "sn", false);
            if let Large::Snapshot(args) = &mut part.request {
                args.last_included_index = last_included_index;
            }
            let answer = Taken::All(Reply::Snapshot(InstallSnapshotReply { term: 2 }));
            assert_eq!(raft.shared.take_piece(part).await, answer, "term {term}");
        }
    }

    /// A server is not ended by what a peer sends.
    #[tokio::test(start_paused = true)]
    async fn a_piece_without_an_entry_is_answered_like_a_heartbeat() {
        let net = Network::new(1, Latency::None);
        let ends = ["0", "1"].map(|name| net.make_end(name).client());
        let raft = Raft::make(ends.into(), 0, Persister::new(), apply_channel().0);
        let mut piece = entry(1, 1, 0, "", false);
        if let Large::Entry(args) = &mut piece.request {
            args.entries.clear();
        }
        let answer = AppendEntriesReply { term: 1, success: true, conflict: None };
        assert_eq!(raft.shared.take_piece(piece).await, Taken::All(Reply::Entry(answer)));
    }

    /// Takes pieces, and forgets after the first one what it has: it was started again.
    #[derive(Clone, Default)]
    struct Restarted(Arc<std::sync::Mutex<(u32, Incoming)>>);

    impl PieceService for Restarted {
        async fn take(self, _: context::Context, piece: Piece) -> Taken {
            let (pieces, incoming) = &mut *self.0.lock().expect("no panic");
            *pieces += 1;
            if *pieces == 2 {
                *incoming = Incoming::default();
            }
            let term = match incoming.take(piece) {
                Some(mut request) => request.payload().len() as Term,
                None if *pieces < 10 => return Taken::Part(incoming.payload.len() as u64),
                None => 0,
            };
            Taken::All(Reply::Snapshot(InstallSnapshotReply { term }))
        }
    }

    /// Goal: a follower that has lost the first pieces gets them once more. Method: a peer that forgets.
    #[tokio::test(start_paused = true)]
    async fn a_follower_says_which_piece_it_needs() {
        let (net, peer) = (Network::new(1, Latency::None), Restarted::default());
        let service = Service::new("PieceService", move |ctx, request| {
            peer.clone().serve().serve(ctx, request)
        });
        net.add_server("1", Server::new().with(service));
        let ends = ["0", "1"].map(|name| net.make_end(name));
        net.connect("1", "1");
        net.enable("1", true);
        let raft =
            Raft::make(ends.map(|end| end.client()).into(), 0, Persister::new(), apply_channel().0);
        let length = 2 * PIECE_BYTES + 5;
        let Piece { mut request, .. } = piece(2, 0, "", true);
        *request.payload() = vec![7; length].into();
        let reply = raft.shared.send_pieces(1, request).await.expect("it is there");
        assert_eq!(reply, Reply::Snapshot(InstallSnapshotReply { term: length as Term }));
    }

    /// Goal: nobody is sent a large request whole because a piece was lost: only who knows no pieces is. Method: a
    /// peer that answers the first one, and is replaced by one of the first release while it has the second.
    #[tokio::test(start_paused = true)]
    async fn a_lost_piece_does_not_bring_all_at_once() {
        let (net, peer) = (Network::new(1, Latency::None), Restarted::default());
        let [old, new] = ["old", "new"].map(|name| {
            let ends = [0, 1].map(|to| net.make_end(format!("{name} to {to}")).client());
            Raft::make(ends.into(), 0, Persister::new(), apply_channel().0)
        });
        let (replaced, is_second, stored) =
            (net.clone(), AtomicBool::new(false), old.shared.persister.clone());
        let service = Service::new("PieceService", move |ctx, request| {
            if is_second.swap(true, Ordering::Relaxed) {
                replaced.add_server("1", Server::new().with(old.service()));
            }
            peer.clone().serve().serve(ctx, request)
        });
        net.add_server("1", Server::new().with(service));
        net.connect("new to 1", "1");
        net.enable("new to 1", true);
        let Piece { mut request, .. } = piece(2, 0, "", true);
        *request.payload() = vec![7; 2 * PIECE_BYTES].into();
        new.shared.send_pieces(1, request.clone()).await.expect_err("the second piece is lost");
        new.shared.send_pieces(1, request).await.expect("this one knows no pieces");
        assert_eq!(stored.snapshot_size(), 2 * PIECE_BYTES);
    }
}
