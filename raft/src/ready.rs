//! The I/O that the core asks for. `node.rs` performs it in a fixed order: first it saves, and only
//! then does it send, reply and apply.

use bytes::Bytes;

use crate::{
    Index, ServerId, Term, append_entries::AppendEntriesArgs,
    install_snapshot::InstallSnapshotArgs, log::Entry, request_vote::RequestVoteArgs,
};

/// A batch of work from the core.
#[derive(Debug, Default)]
pub struct Ready {
    /// State that must be saved before `messages` are sent, and before the current RPC is answered.
    pub persist: Option<Persist>,
    /// Requests to send. It is safe to lose them, because the core retries when necessary.
    pub messages: Vec<Message>,
    /// Whether [`Core::take_committed`](crate::state::Core::take_committed) has anything to
    /// deliver.
    pub committed: bool,
}

/// A change to the persistent state, which must be saved atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Persist {
    /// The fixed-size part of the state, which is saved in full every time.
    pub head: Head,
    /// The index from which `entries` replace the stored entries. Earlier entries stay in storage
    /// until a snapshot covers them, so the cost of a save does not depend on the log's length.
    pub from: Index,
    /// The entries `from`, `from + 1`, … up to the end of the log.
    pub entries: Vec<Entry>,
    /// The new snapshot, if it has changed. It is saved together with the trimmed log, because a
    /// crash between two separate saves would lose entries.
    pub snapshot: Option<Bytes>,
}

/// The persistent state of Figure 2 apart from the log, plus the point at which the log starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Head {
    /// Latest term this server has seen.
    pub current_term: Term,
    /// Candidate that received this server's vote in the current term.
    pub voted_for: Option<ServerId>,
    /// The snapshot replaces all entries up to and including this index.
    pub last_included_index: Index,
    /// Term of the entry at `last_included_index`.
    pub last_included_term: Term,
}

/// A request to send to one peer.
#[derive(Clone, Debug)]
pub struct Message {
    /// The recipient.
    pub to: ServerId,
    /// The sender's sequence number for this request, used to recognise a late reply.
    pub seq: u64,
    /// The request itself.
    pub request: Request,
}

/// The three RPCs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Asks for a vote (§5.2).
    RequestVote(RequestVoteArgs),
    /// Replicates entries, or serves as a heartbeat (§5.3).
    AppendEntries(AppendEntriesArgs),
    /// Sends a snapshot (§7).
    InstallSnapshot(InstallSnapshotArgs),
}
