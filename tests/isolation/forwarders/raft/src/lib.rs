//! Proxies for Raft servers that run in their own processes. This crate replaces `raft` when the
//! tests must not share a process with the code under test (`ISOLATE=1`).
//!
//! It has the interface of Lab 2, but does not implement Raft. Each server is a program that
//! contains the solution (crate `isolation-host`). The crate `isolation-proxy` starts it and communicates with it.

#![warn(clippy::disallowed_methods)]

mod clerk;
mod kv_clerk;

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use isolation_protocol::{Action, Event};
use tokio::sync::watch;

pub use clerk::Clerk;
pub use kv_clerk::KvClerk;
pub use isolation_proxy::{MakeEnd, Process, Setup, Storage};
pub use raft_storage::{
    apply::{ApplyMsg, ApplyReceiver, ApplySender, apply_channel},
    persister::Persister,
    status::Status,
};

/// A term number. It is 0 before the first election.
pub type Term = u64;
/// The index of a log entry, starting at 1.
pub type Index = u64;
/// The ID of a server, starting at 0.
pub type ServerId = usize;
/// An endpoint for one peer. This proxy forwards only raw bytes, so the request and reply types are
/// `()`.
pub type RaftEnd = ClientEnd<(), ()>;

/// The name of the executable that contains the solution of Lab 2.
const HOST_PROGRAM: &str = "raft-host";

/// A Raft server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct Raft {
    process: Process,
}

impl Raft {
    /// `Make`: starts a process from the state in `persister`.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        apply: ApplySender,
    ) -> Raft {
        let storage = Storage { me, peers: peers.len(), persister, apply: Some(apply) };
        let ends = peers.iter().map(|end| end.untyped().clone()).collect();
        let setup = Setup { ends, storage: Some(storage), make_end: None, lab: Bytes::new() };
        Raft::of(Process::start(HOST_PROGRAM, setup))
    }

    /// Returns a handle to the Raft server in `process`. The process may also host a service on top
    /// of that server.
    pub fn of(process: Process) -> Raft {
        Raft { process }
    }

    /// `Start`: asks the server to append a command to its log.
    pub fn start(&self, command: impl Into<Bytes>) -> (Index, Term, bool) {
        match self.process.ask(Event::Start(command.into())) {
            Some(Action::Started(index, term, leads)) => (index, term, leads),
            _ => (0, self.process.state().0, false),
        }
    }

    /// `GetState`: returns the term, and whether the server believes that it is the leader.
    pub fn get_state(&self) -> (Term, bool) {
        self.process.get_state()
    }

    /// Returns a receiver for every change of the term or the role, if the solution reports them.
    pub fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>> {
        self.process.changes()
    }

    /// `Snapshot`: gives the server a snapshot of the service up to `index`.
    pub fn snapshot(&self, index: Index, snapshot: impl Into<Bytes>) {
        self.process.ask(Event::Snapshot { index, snapshot: snapshot.into() });
    }

    /// `CondInstallSnapshot`: returns whether the service may install this snapshot.
    pub fn cond_install_snapshot(&self, term: Term, index: Index, snapshot: &[u8]) -> bool {
        let snapshot = Bytes::copy_from_slice(snapshot);
        let answer = self.process.ask(Event::MayInstall { term, index, snapshot });
        !matches!(answer, Some(Action::MayInstall(false)))
    }

    /// `Kill`: kills the process.
    pub fn kill(&self) {
        self.process.kill();
    }

    /// Returns the server's status, if the solution reports one and the process is not busy.
    pub fn status(&self) -> Option<Status> {
        match self.process.ask_if_free(Event::Status)? {
            Action::Status(status) => status.map(status_from_message),
            _ => None,
        }
    }

    /// Returns a service that forwards all requests to the process.
    pub fn service(&self) -> Service {
        let process = self.process.clone();
        Service::elsewhere(move |service, request| process.request(service, request))
    }
}

/// Converts a status received from a server's process.
fn status_from_message(status: isolation_protocol::Status) -> Status {
    let role = ["follower", "candidate", "leader"].into_iter().find(|role| *role == status.role);
    Status {
        server: status.server as ServerId,
        role: role.unwrap_or("of no known role"),
        term: status.term,
        voted_for: status.voted_for.map(|server| server as ServerId),
        commit_index: status.commit_index,
        last_applied: status.last_applied,
        first_index: status.first_index,
        last_index: status.last_index,
        last_term: status.last_term,
    }
}
