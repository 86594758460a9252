//! What the core wants done. `node.rs` saves first, and then sends, replies and applies.

use bytes::Bytes;

use crate::{
    Index, ServerId, Term, append_entries::AppendEntriesArgs, install_snapshot::InstallSnapshotArgs,
    log::Entry, request_vote::RequestVoteArgs,
};

/// A batch of work from the core.
#[derive(Debug, Default)]
pub struct Ready {
    /// To be saved before anything below leaves, and before the reply to the RPC at hand does.
    pub persist: Option<Persist>,
    /// Requests to send. They may be lost: the core repeats what matters.
    pub messages: Vec<Message>,
    /// Whether [`Core::take_committed`](crate::state::Core::take_committed) has something to hand over.
    pub committed: bool,
}

/// A change of the persistent state: all of it becomes durable, or nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Persist {
    /// The small part of the state, saved whole each time.
    pub head: Head,
    /// `entries` replace the stored ones from this index on; those before stay until a snapshot covers them. So a long log costs a save nothing.
    pub from: Index,
    /// The entries `from`, `from + 1`, … up to the end of the log.
    pub entries: Vec<Entry>,
    /// The new snapshot, if it changed. Saved in the same step, or a crash in between would lose entries.
    pub snapshot: Option<Bytes>,
}

/// Figure 2's persistent state except for the log, and where the log begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Head {
    /// Latest term this server has seen.
    pub current_term: Term,
    /// Candidate that received this server's vote in the current term.
    pub voted_for: Option<ServerId>,
    /// The snapshot replaces all entries up to and including this one.
    pub last_included_index: Index,
    /// Term of that entry.
    pub last_included_term: Term,
}

/// One request on its way to one peer.
#[derive(Clone, Debug)]
pub struct Message {
    /// The peer it goes to.
    pub to: ServerId,
    /// Number of this request at its sender, by which a late reply is recognised.
    pub seq: u64,
    /// The request itself.
    pub request: Request,
}

/// The three RPCs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// §5.2
    RequestVote(RequestVoteArgs),
    /// §5.3
    AppendEntries(AppendEntriesArgs),
    /// §7
    InstallSnapshot(InstallSnapshotArgs),
}
