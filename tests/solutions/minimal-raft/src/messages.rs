//! The requests and replies of Figures 2 and 13.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Index, ServerId, Term};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) term: Term,
    pub(crate) command: Bytes,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VoteArgs {
    pub(crate) term: Term,
    pub(crate) candidate_id: ServerId,
    pub(crate) last_log_index: Index,
    pub(crate) last_log_term: Term,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct VoteReply {
    pub(crate) term: Term,
    pub(crate) vote_granted: bool,
}

/// The arguments of the AppendEntries RPC.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppendArgs {
    pub(crate) term: Term,
    pub(crate) leader_id: ServerId,
    pub(crate) prev_log_index: Index,
    pub(crate) prev_log_term: Term,
    pub(crate) entries: Vec<Entry>,
    pub(crate) leader_commit: Index,
}

/// The arguments of the InstallSnapshot RPC.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SnapshotArgs {
    pub(crate) term: Term,
    pub(crate) leader_id: ServerId,
    pub(crate) last_included_index: Index,
    pub(crate) last_included_term: Term,
    pub(crate) data: Bytes,
}

/// The reply to an AppendEntries or InstallSnapshot request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AppendReply {
    pub(crate) term: Term,
    pub(crate) success: bool,
    /// The index that the leader should send next. If `success` is true, all entries before that
    /// index match the leader's.
    pub(crate) next_index: Index,
}

/// A request that is waiting to be sent.
pub(crate) enum Request {
    Vote(VoteArgs),
    Append(AppendArgs),
    Snapshot(SnapshotArgs),
}

impl Request {
    pub(crate) fn term(&self) -> Term {
        match self {
            Request::Vote(args) => args.term,
            Request::Append(args) => args.term,
            Request::Snapshot(args) => args.term,
        }
    }
}
