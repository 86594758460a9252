//! The messages between servers. They deliberately use neither the RPCs nor the names of Figure 2.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::ServerId;

/// The number of a term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Epoch(pub u64);

/// An index in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Slot(pub u64);

impl Slot {
    pub(crate) fn next(self) -> Slot {
        Slot(self.0 + 1)
    }

    pub(crate) fn prev(self) -> Slot {
        Slot(self.0 - 1)
    }
}

/// Identifies an entry. Of two logs, the one with the greater last ID is more up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogId {
    pub term: Epoch,
    pub index: Slot,
}

/// A command, and the term of the leader that received it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry {
    pub term: Epoch,
    pub data: Bytes,
}

/// A request or a response, with its sender and the sender's term.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Envelope<T> {
    pub term: Epoch,
    pub from: ServerId,
    pub body: T,
}

/// The paper's RequestVote, AppendEntries and InstallSnapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Request {
    Vote { last: LogId },
    Append { prev: LogId, entries: Vec<Entry>, commit: Slot },
    Snapshot { last: LogId, data: Bytes },
}

/// The outcome of a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Response {
    /// The request was of an older term.
    Stale,
    /// The answer to a candidate.
    Vote { granted: bool },
    /// The follower's log equals the leader's up to this index.
    Matched(Slot),
    /// The follower lacks the entry `prev`.
    Conflict { retry_from: Slot },
}

#[tarpc::service]
pub trait RaftService {
    /// The only RPC. It returns `None` if the server has stopped.
    async fn deliver(message: Envelope<Request>) -> Option<Envelope<Response>>;
}
