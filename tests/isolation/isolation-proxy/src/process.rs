//! The test's handle to the process of one server or one clerk.

use std::{
    fmt,
    sync::{Arc, Mutex, OnceLock},
};

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use isolation_protocol::{Action, Event, ProcessSetup, Role};
use labrpc::{ClientEnd, End};
use raft_storage::{
    apply::ApplySender,
    persister::{Persister, RaftState},
};
use run_protocol::FailureKind;
use serde::de::DeserializeOwned;
use simulator::processes;
use tokio::sync::{Notify, oneshot, watch};

use crate::{
    Term, rounds,
    spawned::ChildProcess,
    turns::{SharedProcessState, TurnState},
};

/// Creates an endpoint for the server with the given name.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// The arguments for starting a process.
#[derive(Default)]
pub struct Setup {
    /// The process's initial endpoints. For a server, those of its own group come first.
    pub ends: Vec<End>,
    /// The storage of a server, or `None` for a clerk.
    pub storage: Option<Storage>,
    /// Creates the endpoints that the process requests later.
    pub make_end: Option<MakeEnd>,
    /// Encoded lab-specific arguments.
    pub lab: Bytes,
}

impl Setup {
    /// Returns the arguments for server `me` of a service whose group consists of `peers`.
    pub fn server(
        peers: &[ClientEnd<(), ()>],
        me: usize,
        persister: Persister,
        lab: Bytes,
    ) -> Setup {
        let storage = Storage { me, peers: peers.len(), persister, apply: None };
        let ends = peers.iter().map(|end| end.untyped().clone()).collect();
        Setup { ends, storage: Some(storage), make_end: None, lab }
    }
}

/// The arguments for starting a process that only a server needs, and a clerk does not.
pub struct Storage {
    /// The server's ID.
    pub me: usize,
    /// How many of the server's endpoints lead to its own group.
    pub peers: usize,
    /// The storage to which the server's state is saved.
    pub persister: Persister,
    /// The server's apply channel, if its service is outside the process.
    pub apply: Option<ApplySender>,
}

/// A process with the code under test. It is killed when the last clone is dropped, if it is still
/// running.
#[derive(Clone)]
pub struct Process {
    handle: Arc<KillOnDrop>,
}

struct KillOnDrop(Arc<SharedProcessState>);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        self.0.kill();
    }
}

impl fmt::Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Process")
            .field("incarnation", &self.handle.0.incarnation)
            .finish_non_exhaustive()
    }
}

impl Process {
    /// Starts a program with these arguments. If the program cannot be started, the current test
    /// fails.
    pub fn start(program: &str, setup: Setup) -> Process {
        let Setup { ends, storage, make_end, lab } = setup;
        let spawned = ChildProcess::new(program, rand::random());
        let spawned = spawned.map_err(|error| {
            let why = format!(
                "{program}, the program with the code under test, cannot be started: {error}"
            );
            processes::fail(FailureKind::Machine, why, "", 0);
        });
        let place = ProcessSetup {
            is_traced: processes::is_recording_all_events(),
            skips_waits: processes::is_on_virtual_clock(),
            ends: ends.iter().map(|end| end.client::<(), ()>().server_name()).collect(),
            role: storage.as_ref().map_or(Role::Clerk, server_role),
            lab,
        };
        let (persister, apply) =
            storage.map_or((None, None), |storage| (Some(storage.persister), storage.apply));
        let incarnation = if persister.is_some() { Persister::next_incarnation() } else { 0 };
        let shared = Arc::new(SharedProcessState {
            incarnation,
            turn_state: Mutex::new(TurnState::new(spawned.ok(), ends, make_end)),
            persister,
            apply,
            changes: OnceLock::new(),
            offered: Notify::new(),
        });
        shared.ask(&mut shared.lock(), Event::Begin(Box::new(place)));
        rounds::register_process(&shared);
        if shared.apply.is_some() {
            tokio::spawn(shared.clone().report_received_apply_messages());
        }
        Process { handle: Arc::new(KillOnDrop(shared)) }
    }

    /// Makes a synchronous call such as `Start` in the process, and waits until it returns. Returns
    /// the call's result, or `None` if the method has no result or the process has been killed.
    pub fn ask(&self, event: Event) -> Option<Action> {
        self.handle.0.ask(&mut self.handle.0.lock(), event)
    }

    /// Makes a synchronous call such as `Start` in the process and waits for its result, but
    /// returns `None` at once if the process is busy. Waiting for a busy process could block
    /// forever, because its code may be stuck.
    pub fn ask_if_free(&self, event: Event) -> Option<Action> {
        let mut turn_state = self.handle.0.turn_state.try_lock().ok()?;
        self.handle.0.ask(&mut turn_state, event)
    }

    /// `GetState`. Tests call this every millisecond, so it asks the process only if the answer may
    /// have changed.
    pub fn get_state(&self) -> (Term, bool) {
        let mut turn_state = self.handle.0.lock();
        match turn_state.cached_term_and_role() {
            Some(state) => state,
            None => match self.handle.0.ask(&mut turn_state, Event::GetState) {
                Some(Action::State(term, leads)) => (term, leads),
                _ => (turn_state.state.0, false),
            },
        }
    }

    /// Returns the term and role that the process reported last.
    pub fn state(&self) -> (Term, bool) {
        self.handle.0.lock().state
    }

    /// Returns a receiver for every change of the term or the role, if the process reports them.
    pub fn changes(&self) -> Option<watch::Receiver<(Term, bool)>> {
        self.handle.0.changes.get().map(watch::Sender::subscribe)
    }

    /// Forwards a request to one of the process's services. If the process never replies, the
    /// future never completes.
    pub fn request(&self, service: &str, request: Vec<u8>) -> BoxFuture<'static, Vec<u8>> {
        let (answer, complete_call) = oneshot::channel();
        let mut turn_state = self.handle.0.lock();
        let id = turn_state.next_request_id();
        turn_state.requests.insert(id, answer);
        self.handle.0.queue_event(
            &mut turn_state,
            Event::Request { id, service: service.into(), request: request.into() },
        );
        complete_call.then(answer_or_wait_forever).boxed()
    }

    /// Registers the function that creates a new client's endpoints, and returns its number.
    pub(crate) fn add_client(&self, make_end: MakeEnd) -> u64 {
        let make_ends = &mut self.handle.0.lock().make_ends;
        make_ends.push(make_end);
        make_ends.len() as u64 - 1
    }

    /// Returns how many requests the process has sent.
    pub(crate) fn sent_requests(&self) -> u64 {
        self.handle.0.lock().sent_requests
    }

    /// Starts an operation, and returns a future of its result. Dropping the future cancels the
    /// operation.
    pub fn operate(&self, operation: Bytes) -> impl Future<Output = Bytes> + Send + use<> {
        let (answer, complete_call) = oneshot::channel();
        let mut turn_state = self.handle.0.lock();
        let id = turn_state.next_request_id();
        turn_state.operations.insert(id, answer);
        self.handle.0.queue_event(&mut turn_state, Event::Do { id, operation });
        let cancel = CancelOnDrop { process: self.handle.0.clone(), id };
        async move {
            let _cancel = cancel;
            answer_or_wait_forever(complete_call.await).await
        }
    }

    /// Crashes the process at once, so that it loses everything that it has not saved.
    pub fn kill(&self) {
        self.handle.0.kill();
    }
}

/// Cancels an operation that has not finished when this value is dropped.
struct CancelOnDrop {
    process: Arc<SharedProcessState>,
    id: u64,
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        let mut turn_state = self.process.lock();
        if turn_state.operations.remove(&self.id).is_some() {
            self.process.queue_event(&mut turn_state, Event::Cancel(self.id));
        }
    }
}

/// Decodes a value that a process has sent.
///
/// # Panics
/// Fails the test and panics if the value is malformed.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    labgob::decode(bytes).unwrap_or_else(|error| {
        let message = format!("the process of a server or a clerk sent a malformed value: {error}");
        // Record the failure first, because a panic here would be blamed on the test framework.
        processes::fail(FailureKind::Died, message.clone(), "", 0);
        panic!("{message}")
    })
}

/// Returns the answer, or waits forever if the process was killed, because a caller must not be
/// able to tell a crashed process from a slow one.
async fn answer_or_wait_forever<T>(answer: Result<T, oneshot::error::RecvError>) -> T {
    match answer {
        Ok(answer) => answer,
        Err(_) => std::future::pending().await,
    }
}

/// Returns the role of a server, including the current contents of its storage.
fn server_role(storage: &Storage) -> Role {
    let RaftState { head, first, records } = storage.persister.raft_state();
    Role::Server {
        me: storage.me as u64,
        peers: storage.peers as u64,
        head,
        first,
        records: records.into(),
        snapshot: storage.persister.read_snapshot(),
    }
}
