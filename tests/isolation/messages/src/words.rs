//! The messages.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// From the run to a process: its turn has come.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Order {
    /// The run's clock, in nanoseconds. If nothing else has happened, this is when the process wanted to be woken.
    pub now: u64,
    /// What has happened, in order. A question that is answered at once comes last.
    pub events: Vec<Event>,
}

/// What has happened.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Event {
    /// The first one: what this process is. All others have a meaning only after it.
    Begin(Box<Place>),
    /// A request has arrived. To be answered by [`Outside::Answer`] with this number.
    Request {
        /// Counts the requests.
        id: u64,
        /// The name of its service.
        service: String,
        /// As its sender has encoded it.
        #[serde(with = "labgob::lent")]
        request: Bytes,
    },
    /// The answer to a call, `None` if there is none.
    Reply {
        /// The number of the [`Outside::Call`].
        call: u64,
        /// As its sender has encoded it.
        reply: Option<Bytes>,
    },
    /// All that was offered on the apply channel has been taken.
    Taken {
        /// The number of that [`Outside::Offer`].
        turn: u64,
    },
    /// `Start`. Answered at once by [`Outside::Started`].
    Start(#[serde(with = "labgob::lent")] Bytes),
    /// `GetState`. Answered at once by [`Outside::State`].
    GetState,
    /// `Snapshot`.
    Snapshot {
        /// All up to here is in it.
        index: u64,
        /// What the service has made.
        #[serde(with = "labgob::lent")]
        snapshot: Bytes,
    },
    /// `CondInstallSnapshot`. Answered at once by [`Outside::MayInstall`].
    MayInstall {
        /// Term of the last entry in it.
        term: u64,
        /// Its index.
        index: u64,
        /// The snapshot.
        #[serde(with = "labgob::lent")]
        snapshot: Bytes,
    },
    /// What is the server doing? Answered at once by [`Outside::Status`].
    Status,
    /// A clerk is to do this. Answered by [`Outside::Done`] with this number.
    Do {
        /// Counts the operations.
        id: u64,
        /// What to do, in the words of [`service`](crate::service).
        operation: Bytes,
    },
}

/// What a process is, and what it begins with.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Place {
    /// Whether all events are wanted, or only what the checks look at.
    pub is_taped: bool,
    /// The names of the servers that its first ends are bound to. Ends are numbered from 0.
    pub ends: Vec<Option<String>>,
    /// A server or a client.
    pub role: Role,
    /// What else its lab wants to know, in the words of [`service`](crate::service).
    pub lab: Bytes,
}

/// What a process is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Role {
    /// A client. All its ends are for it.
    Clerk,
    /// A server, with its storage as the last incarnation has left it.
    Server {
        /// Its number.
        me: u64,
        /// So many of the ends lead to the servers of its own group.
        peers: u64,
        /// The part of the Raft state that is saved whole.
        head: Bytes,
        /// Number of the first record.
        first: u64,
        /// The records.
        records: Vec<Bytes>,
        /// The snapshot.
        snapshot: Bytes,
    },
}

/// From a process to the run: what it has done in its turn.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Turn {
    /// What is to happen outside, in this order.
    pub outside: Vec<Outside>,
    /// The events among that, in the format of [`events`](crate::events).
    #[serde(with = "labgob::lent")]
    pub events: Bytes,
    /// When it must have its next turn.
    pub wake: Wake,
}

/// When a process must have its next turn, if nothing happens before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Wake {
    /// When it has said before.
    #[default]
    AsBefore,
    /// After so many milliseconds. After 0: it has been interrupted by a question, and has more to do.
    After(u32),
    /// Never.
    Never,
}

/// What a process wants done outside.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Outside {
    /// Send a request.
    Call {
        /// Counts the calls.
        id: u64,
        /// By which end.
        end: u64,
        /// `Service.method`.
        method: String,
        /// The request.
        #[serde(with = "labgob::lent")]
        request: Bytes,
    },
    /// Make an end to the server of this name. Its number is the next.
    MakeEnd(String),
    /// Save this, as one atomic step: a `Change` of the crate `raft`.
    Save {
        /// The part of the Raft state that is saved whole.
        head: Bytes,
        /// Of the stored records, those from here …
        from: u64,
        /// … up to here stay.
        to: u64,
        /// Records behind them.
        append: Vec<Bytes>,
        /// The new snapshot, if it changes.
        snapshot: Option<Bytes>,
    },
    /// This stands on the apply channel now, in the place of what was there; `None`: the channel is closed.
    Offer {
        /// Counts the changes.
        turn: u64,
        /// The messages.
        messages: Option<Vec<Applied>>,
    },
    /// The reply to a request.
    Answer {
        /// The number of the [`Event::Request`].
        id: u64,
        /// As it is to travel.
        #[serde(with = "labgob::lent")]
        reply: Bytes,
    },
    /// Its term, and whether it believes to lead.
    State(u64, bool),
    /// The same, reported by itself: at its beginning, and whenever it changes. A solution need not.
    Changed(u64, bool),
    /// Index, term, and whether it leads.
    Started(u64, u64, bool),
    /// Whether a snapshot may be installed.
    MayInstall(bool),
    /// What it is doing, if it says so.
    Status(Option<Status>),
    /// A clerk has done what it was to do.
    Done {
        /// The number of the [`Event::Do`].
        id: u64,
        /// What came of it, in the words of [`service`](crate::service).
        output: Bytes,
    },
    /// A line of code that emits events. Its number is the next.
    Site(Site),
    /// An event for the trace and the checks: the next one of [`Turn::events`].
    Event,
    /// Its code has panicked.
    Panicked {
        /// What it said.
        message: String,
        /// The file, as the compiler knows it.
        file: String,
        /// The line.
        line: u32,
    },
}

/// What a server hands to its service: `ApplyMsg`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Applied {
    /// Index and command.
    Command(u64, Bytes),
    /// Index and term of the last entry in it, and the snapshot.
    Snapshot(u64, u64, Bytes),
}

/// A server at a glance: `Status` of the crate `raft`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "as there")]
pub struct Status {
    pub server: u64,
    pub role: String,
    pub term: u64,
    pub voted_for: Option<u64>,
    pub commit_index: u64,
    pub last_applied: u64,
    pub first_index: u64,
    pub last_index: u64,
    pub last_term: u64,
}

/// A line of code that emits events.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Site {
    /// Its crate.
    pub target: String,
    /// The names of the fields that its events can have.
    pub fields: Vec<String>,
}
