//! Exactly-once execution, using a session table to detect duplicate requests.
//!
//! When a request or its reply is lost, the clerk sends the request again, possibly to another
//! server. The request can therefore appear in the log twice. Every server applies both entries in
//! the same order, and must not execute the second. This module enforces three rules:
//!
//! * **The session table is part of the replicated state.** Only applied entries add requests to
//!   it, so all servers agree on what is a duplicate. If RPC handlers updated it, it would differ
//!   from server to server.
//! * **The table is part of the snapshot**, and is saved atomically with the rest of the state. A
//!   server that restored only one of the two would execute a duplicate or skip a command.
//! * **A single `apply` does everything.** It looks up the client, executes the command, and stores
//!   the reply.
//!
//! # How much is stored
//!
//! The table holds one serial number and at most one reply per client. A client makes one call at a
//! time, so a new serial number proves that it has received the previous reply. Replies to reads
//! are not stored at all.
//!
//! # Sessions never expire
//!
//! Each session takes about ten bytes and is kept forever, because a server cannot know that a
//! clerk will never retry. That is fine for the labs, which have a few dozen clerks.
//!
//! Expiring sessions by each server's local clock would make the servers diverge. A system with
//! many short-lived clients would have the leader write the time into the log, so that all servers
//! expire a session at the same entry. It would also have to reject a client whose session has
//! expired, or a very late retry would be executed as a new request.

use std::collections::HashMap;

use labgob::{DecodeError, Decoder, Tag};
use serde::{Deserialize, Serialize};

use crate::machine::StateMachine;

/// Identifies a client. IDs are chosen at random, and are assumed never to collide.
pub type ClientId = u64;

/// Numbers the calls of one client, starting at 1. A retry keeps the number of the original.
pub type Serial = u64;

/// A command, with the client ID and serial number that are used to detect duplicates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request<C> {
    /// The client that sent the request.
    pub client: ClientId,
    /// The number of this call among the client's calls.
    pub serial: Serial,
    /// The operation to execute.
    pub command: C,
}

/// The result of looking up a request in the session table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen<T> {
    /// The request is new, or is a read whose reply was not stored. Execute it.
    No,
    /// The request has already been executed, and this was the reply.
    Yes(T),
    /// The client has made newer calls since, so it already has the reply to this request.
    Outdated,
}

/// The session table, which holds the latest call of every client. Lab 4B keeps one table per
/// shard, because shards move between groups independently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sessions<T> {
    /// The serial number of each client's latest call, and its reply if that is stored.
    pub last: HashMap<ClientId, (Serial, Option<T>)>,
}

impl<T> Default for Sessions<T> {
    fn default() -> Self {
        Sessions { last: HashMap::new() }
    }
}

impl<T: Clone> Sessions<T> {
    // lab: 3A
    /// Looks up a request in the session table, to find out whether it is new, has already been
    /// executed, or is outdated (§8 of the paper). A read whose reply was not stored counts as
    /// new.
    pub fn seen(&self, client: ClientId, serial: Serial) -> Seen<T> {
        match self.last.get(&client) {
            Some((last, _)) if serial < *last => Seen::Outdated,
            Some((last, Some(answer))) if serial == *last => Seen::Yes(answer.clone()),
            _ => Seen::No,
        }
    }

    // lab: 3A
    /// Records that a request has been executed, replacing the record of the client's previous
    /// request.
    pub fn remember(&mut self, client: ClientId, serial: Serial, answer: Option<T>) {
        self.last.insert(client, (serial, answer));
    }

    /// Returns the number of clients in the table.
    pub fn len(&self) -> usize {
        self.last.len()
    }

    /// Returns whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.last.is_empty()
    }
}

/// Wraps a state machine so that each request is executed exactly once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(bound = "S: Serialize + serde::de::DeserializeOwned")]
pub struct ExactlyOnce<S: StateMachine> {
    pub(crate) machine: S,
    pub(crate) sessions: Sessions<S::Output>,
}

impl<S: StateMachine> ExactlyOnce<S> {
    /// Wraps `machine`, with an empty session table.
    pub fn new(machine: S) -> Self {
        ExactlyOnce { machine, sessions: Sessions::default() }
    }

    /// Returns the wrapped state machine.
    pub fn machine(&self) -> &S {
        &self.machine
    }

    /// Returns the type tag of the session table in a snapshot.
    fn sessions_tag() -> Tag {
        S::SESSIONS.unwrap_or_else(Tag::of::<Sessions<S::Output>>)
    }

    /// Returns the session table.
    pub fn sessions(&self) -> &Sessions<S::Output> {
        &self.sessions
    }
}

impl<S: StateMachine> StateMachine for ExactlyOnce<S> {
    type Command = Request<S::Command>;
    /// The command's output, or `None` for an outdated request, whose client is no longer waiting.
    type Output = Option<S::Output>;

    // lab: 3A
    /// Executes the command, unless the request is a duplicate. In that case, returns the stored
    /// reply (§8 of the paper).
    fn apply(&mut self, Request { client, serial, command }: Self::Command) -> Self::Output {
        match self.sessions.seen(client, serial) {
            Seen::Yes(answer) => Some(answer),
            Seen::Outdated => None,
            Seen::No => {
                let is_read = S::is_read(&command);
                let output = self.machine.apply(command);
                let answer = if is_read { None } else { Some(output.clone()) };
                self.sessions.remember(client, serial, answer);
                Some(output)
            }
        }
    }

    /// The serialization tag of the log entries, which is the tag that the wrapped state machine
    /// specifies.
    const ENTRY: Option<Tag> = S::ENTRY;

    // lab: 3B
    /// Appends both the session table and the wrapped state machine to `out`. Neither may ever be
    /// saved without the other.
    fn snapshot(&self, out: &mut Vec<u8>) {
        Self::sessions_tag().encode_into(&self.sessions, out).expect("sessions can be encoded");
        self.machine.snapshot(out);
    }

    // lab: 3B
    /// Restores the state that `snapshot` has written.
    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.sessions = from.get_tagged(Self::sessions_tag())?;
        self.machine.restore(from)
    }

    fn is_read(request: &Self::Command) -> bool {
        S::is_read(&request.command)
    }
}

#[cfg(test)]
mod tests;

#[cfg(test)]
mod design_tests {
    use super::*;
    use crate::kv::{Command, Kv};

    fn append_request(client: ClientId, serial: Serial, value: &str) -> Request<Command> {
        Request {
            client,
            serial,
            command: Command::Append { key: "k".into(), value: value.into() },
        }
    }

    fn get(client: ClientId, serial: Serial) -> Request<Command> {
        Request { client, serial, command: Command::Get { key: "k".into() } }
    }

    fn read_stored_value(kv: &mut ExactlyOnce<Kv>) -> String {
        kv.apply(get(99, u64::MAX)).expect("the highest serial number is never outdated")
    }

    #[test]
    fn an_outdated_request_is_not_executed() {
        let mut kv = ExactlyOnce::new(Kv::default());
        kv.apply(append_request(1, 1, "a"));
        kv.apply(append_request(1, 2, "b"));
        assert_eq!(kv.apply(append_request(1, 1, "a")), None);
        assert_eq!(read_stored_value(&mut kv), "ab");
    }

    #[test]
    fn a_retried_read_is_executed_again_unless_it_is_outdated() {
        let mut kv = ExactlyOnce::new(Kv::default());
        kv.apply(append_request(1, 1, "a"));
        assert_eq!(kv.apply(get(1, 2)).as_deref(), Some("a"));
        kv.apply(append_request(2, 1, "b"));
        assert_eq!(kv.apply(get(1, 2)).as_deref(), Some("ab"));
        kv.apply(append_request(1, 3, "c"));
        assert_eq!(kv.apply(get(1, 2)), None);
        assert!(kv.apply(append_request(1, 3, "c")).is_some());
        assert_eq!(read_stored_value(&mut kv), "abc");
    }

    #[test]
    fn a_session_takes_about_ten_bytes_in_a_snapshot() {
        let mut kv = ExactlyOnce::new(Kv::default());
        for client in 0..10_000 {
            kv.apply(Request {
                client: u64::MAX - client,
                serial: 1,
                command: Command::Put { key: "k".into(), value: "v".repeat(100) },
            });
        }
        assert_eq!(kv.sessions().len(), 10_000);
        let mut snapshot = Vec::new();
        kv.snapshot(&mut snapshot);
        assert!(snapshot.len() < 13 * 10_000, "{} bytes", snapshot.len());
    }
}
