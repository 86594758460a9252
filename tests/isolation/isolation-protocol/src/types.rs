//! The messages that a run (the test process) exchanges with the processes of its servers and
//! clerks.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// A message from the test process to the process of a server or a clerk. The receiver does all the
/// work that is ready, and then replies with a [`Turn`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TurnRequest {
    /// The test's current time, in nanoseconds. If there are no events, this is the time at which
    /// the process asked to be woken.
    pub now: u64,
    /// The events since the test process's previous message to this process, in order. A
    /// synchronous call, such as `Start` or `GetState`, can only be the last event in the list.
    pub events: Vec<Event>,
}

/// An event that the test process delivers to the process of a server or a clerk.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Event {
    /// Tells the process whether it hosts a server or a clerk, and gives it its initial state. This
    /// must be the first event.
    Begin(Box<ProcessSetup>),
    /// A request has arrived. The process replies with an [`Action::Answer`] that has the same ID.
    Request {
        /// The request's sequence number.
        id: u64,
        /// The name of its service.
        service: String,
        /// The request as its sender encoded it.
        #[serde(with = "labgob::lent")]
        request: Bytes,
    },
    /// The outcome of an RPC that the process has sent.
    Reply {
        /// The number of the [`Action::Call`].
        call: u64,
        /// The reply as its sender encoded it, or `None` if the call failed.
        reply: Option<Bytes>,
    },
    /// The service in the test process has received all messages that the server put on the apply
    /// channel.
    Taken {
        /// Identifies the [`Action::Offer`] that contained those messages, by repeating its `turn`
        /// field.
        turn: u64,
    },
    /// Calls Raft's `Start` with this command. Answered at once by [`Action::Started`].
    Start(#[serde(with = "labgob::lent")] Bytes),
    /// Calls Raft's `GetState`. Answered at once by [`Action::State`].
    GetState,
    /// Calls Raft's `Snapshot`.
    Snapshot {
        /// The last index that the snapshot covers.
        index: u64,
        /// The service's snapshot.
        #[serde(with = "labgob::lent")]
        snapshot: Bytes,
    },
    /// Calls Raft's `CondInstallSnapshot`. Answered at once by [`Action::MayInstall`].
    MayInstall {
        /// The term of the snapshot's last entry.
        term: u64,
        /// The index of the snapshot's last entry.
        index: u64,
        /// The snapshot.
        #[serde(with = "labgob::lent")]
        snapshot: Bytes,
    },
    /// Asks for the server's status. Answered at once by [`Action::Status`].
    Status,
    /// Starts an operation, such as a Get. Answered by an [`Action::Done`] with the same ID.
    Do {
        /// The operation's sequence number.
        id: u64,
        /// The operation, encoded as a type from [`service`](crate::service).
        operation: Bytes,
    },
    /// Cancels the [`Event::Do`] with this ID, because its caller has stopped waiting.
    Cancel(u64),
    /// Executes an operation that does not wait. Answered at once by [`Action::Output`].
    DoAtOnce(Bytes),
}

/// A process's role and initial state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProcessSetup {
    /// Whether to send all trace events, or only those that the checks need.
    pub is_traced: bool,
    /// Whether the run is on the virtual clock, where the wait of a blocking call is skipped.
    pub skips_waits: bool,
    /// The names of the servers that the process's initial endpoints are connected to. Endpoints
    /// are numbered from 0.
    pub ends: Vec<Option<String>>,
    /// Whether the process hosts a server or a clerk.
    pub role: Role,
    /// Lab-specific arguments, encoded as a type from [`service`](crate::service).
    pub lab: Bytes,
}

/// Whether a process hosts a clerk or a server.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Role {
    /// A clerk, which gets all of the process's endpoints. In Spring 2026, all clients of a test.
    Clerk,
    /// A server, with the contents of its storage. After a restart, these are the data that the
    /// server saved before it crashed.
    Server {
        /// The server's ID.
        me: u64,
        /// How many of the endpoints lead to the servers of its own group.
        peers: u64,
        /// The part of the saved Raft state that is stored apart from the log records. Each save
        /// replaces it as a whole, whereas log records are kept from one save to the next.
        head: Bytes,
        /// The number of the first stored log record.
        first: u64,
        /// The stored log records.
        records: Vec<Bytes>,
        /// The snapshot.
        snapshot: Bytes,
    },
}

/// A process's reply to an [`TurnRequest`]. After sending it, the process blocks until the next
/// order.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Turn {
    /// The actions that the test process must perform, in order.
    pub outside: Vec<Action>,
    /// The data of each [`Action::Event`] in `outside`, in the format of [`events`](crate::events).
    #[serde(with = "labgob::lent")]
    pub events: Bytes,
    /// When the process must be woken next.
    pub wake: NextWakeup,
    /// If true, this message only reports that the process has refused to start a thread, and the
    /// real reply follows. A process sends such a notice at most once.
    pub is_thread_notice: bool,
}

/// When a process must be woken next, if no event arrives earlier.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum NextWakeup {
    /// The wake-up time that the process requested earlier stays in effect.
    #[default]
    AsBefore,
    /// After this many milliseconds. Zero means that a synchronous call interrupted the process, so
    /// it has more work to do.
    After(u32),
    /// The process has no timer, so only an event wakes it.
    Never,
}

/// An item in a process's reply to the test process: either an action that the test process must
/// perform, or the result of a call that the test process made.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Action {
    /// Send a request.
    Call {
        /// The call's sequence number.
        id: u64,
        /// The number of the endpoint to send the request through.
        end: u64,
        /// The name of the RPC, in the form `Service.method`.
        method: String,
        /// The request.
        #[serde(with = "labgob::lent")]
        request: Bytes,
    },
    /// Create an endpoint. It gets the next endpoint number.
    MakeEnd {
        /// The client that the endpoint belongs to, or 0 if the process has only one.
        client: u64,
        /// The name of the server that the endpoint leads to.
        server: String,
    },
    /// Save a change to the storage atomically. The fields are those of `Change` in the crate
    /// `raft`.
    Save {
        /// The part of the saved Raft state that is stored apart from the log records. Each save
        /// replaces it as a whole, whereas log records are kept from one save to the next.
        head: Bytes,
        /// The number of the first stored record to keep.
        from: u64,
        /// The number after the last stored record to keep.
        to: u64,
        /// The records to append after the kept records.
        append: Vec<Bytes>,
        /// The new snapshot, if it changes.
        snapshot: Option<Bytes>,
    },
    /// Replace the messages that are waiting on the test process's copy of the apply channel.
    Offer {
        /// How many times the server's apply channel has changed so far. It identifies this set of
        /// messages.
        turn: u64,
        /// The messages that are waiting on the channel, or `None` if the channel is closed.
        messages: Option<Vec<ApplyMessage>>,
    },
    /// The reply to a request.
    Answer {
        /// The number of the [`Event::Request`].
        id: u64,
        /// The encoded reply.
        #[serde(with = "labgob::lent")]
        reply: Bytes,
    },
    /// The server's term, and whether it believes it is the leader.
    State(u64, bool),
    /// The server's term, and whether it believes it is the leader. Unlike `State`, this is sent
    /// without a request, at startup and on every change. It is sent only if the solution supports
    /// watching its state, which is optional.
    Changed(u64, bool),
    /// The result of `Start`: the index, the term, and whether the server is the leader.
    Started(u64, u64, bool),
    /// Whether a snapshot may be installed.
    MayInstall(bool),
    /// The server's status, if the solution reports one.
    Status(Option<Status>),
    /// The result of an [`Event::DoAtOnce`].
    Output(Bytes),
    /// An operation has finished.
    Done {
        /// The number of the [`Event::Do`].
        id: u64,
        /// The result, encoded as described in [`service`](crate::service).
        output: Bytes,
    },
    /// Describes a call site in the code that emits `tracing` events. Call sites are numbered in
    /// the order in which they are described.
    Site(CallSite),
    /// An event for the trace and the checks. Its data is the next entry of [`Turn::events`].
    Event,
    /// The code under test has panicked.
    Panicked {
        /// The panic message.
        message: String,
        /// The source file of the panic, with the path that the compiler recorded.
        file: String,
        /// The line number of the panic.
        line: u32,
    },
}

/// A serializable copy of an `ApplyMsg`, which a Raft server sends to its service on the apply
/// channel.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ApplyMessage {
    /// The index of a committed log entry, and its command.
    Command(u64, Bytes),
    /// The index and term of the snapshot's last entry, and the snapshot.
    Snapshot(u64, u64, Bytes),
}

/// A server's status, mirroring `Status` of the crate `raft`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the fields are documented in the crate `raft`")]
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

/// A place in the source code that emits `tracing` events.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CallSite {
    /// The `tracing` target of the call site, which starts with its crate's name.
    pub target: String,
    /// The names of the fields that its events can have.
    pub fields: Vec<String>,
}
