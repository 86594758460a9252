//! The process of one server or one clerk, as its owner has it.

use std::{
    fmt,
    sync::{Arc, Mutex, OnceLock},
};

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use labrpc::End;
use messages::{Event, Outside, Place, Role};
use protocol::FailureKind;
use simulator::processes;
use tokio::sync::{Notify, oneshot, watch};

use crate::{
    ApplySender, Persister, ServerId, Term,
    persister::RaftState,
    rounds,
    spawned::Spawned,
    turns::{Shared, Talk},
};

/// Turns the name of a server into an end.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// What a process begins with.
pub struct Beginning {
    /// Its ends; of a server, those to its own group come first.
    pub ends: Vec<End>,
    /// What makes it a server and not a clerk.
    pub storage: Option<Storage>,
    /// Makes the ends that it will ask for.
    pub make_end: Option<MakeEnd>,
    /// What else its lab has to say, encoded.
    pub lab: Bytes,
}

/// What a server has and a clerk has not.
pub struct Storage {
    /// Its number.
    pub me: ServerId,
    /// So many of its ends lead to its own group.
    pub peers: usize,
    /// Where its saves go.
    pub persister: Persister,
    /// Where it applies, if its service is not in the process too.
    pub apply: Option<ApplySender>,
}

/// A process with the code under test. It ends when the last clone is dropped, if nobody has killed it before.
#[derive(Clone)]
pub struct Process {
    handle: Arc<Handle>,
}

struct Handle(Arc<Shared>);

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.kill();
    }
}

impl fmt::Debug for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Process").field("incarnation", &self.handle.0.incarnation).finish_non_exhaustive()
    }
}

impl Process {
    /// Starts a program and hands it what it begins with. If that cannot be done, the run has failed.
    pub fn start(program: &str, beginning: Beginning) -> Process {
        let Beginning { ends, storage, make_end, lab } = beginning;
        let spawned = Spawned::new(program, rand::random());
        let spawned = spawned.map_err(|error| {
            let why = format!("{program}, the program with the code under test, cannot be started: {error}");
            processes::fail(FailureKind::Machine, why, "", 0);
        });
        let place = Place {
            is_taped: processes::are_taped(),
            ends: ends.iter().map(|end| end.client::<(), ()>().server_name()).collect(),
            role: storage.as_ref().map_or(Role::Clerk, role),
            lab,
        };
        let (persister, apply) =
            storage.map_or((None, None), |storage| (Some(storage.persister), storage.apply));
        let incarnation = if persister.is_some() { Persister::next_life() } else { 0 };
        let shared = Arc::new(Shared {
            incarnation,
            talk: Mutex::new(Talk::new(spawned.ok(), ends)),
            persister,
            apply,
            make_end,
            changes: OnceLock::new(),
            offered: Notify::new(),
        });
        shared.ask(&mut shared.lock(), Event::Begin(Box::new(place)));
        rounds::join(&shared);
        if shared.apply.is_some() {
            tokio::spawn(shared.clone().pass_on_forever());
        }
        Process { handle: Arc::new(Handle(shared)) }
    }

    /// A call of the interface: it has its turn at once, and this returns its answer, if it has one; `None` if the process has been killed.
    pub fn ask(&self, event: Event) -> Option<Outside> {
        self.handle.0.ask(&mut self.handle.0.lock(), event)
    }

    /// The same, if the process has not its turn just now: it may never end it.
    pub fn ask_if_free(&self, event: Event) -> Option<Outside> {
        let mut talk = self.handle.0.talk.try_lock().ok()?;
        self.handle.0.ask(&mut talk, event)
    }

    /// `GetState`. Tests ask every millisecond, and it is a turn only if the answer may have changed.
    pub fn get_state(&self) -> (Term, bool) {
        let mut talk = self.handle.0.lock();
        match talk.known_state() {
            Some(state) => state,
            None => match self.handle.0.ask(&mut talk, Event::GetState) {
                Some(Outside::State(term, leads)) => (term, leads),
                _ => (talk.state.0, false),
            },
        }
    }

    /// What it last said of its term, and whether it leads.
    pub fn state(&self) -> (Term, bool) {
        self.handle.0.lock().state
    }

    /// Every change of that, if it reports them.
    pub fn changes(&self) -> Option<watch::Receiver<(Term, bool)>> {
        self.handle.0.changes.get().map(watch::Sender::subscribe)
    }

    /// A request to one of its services has arrived. If it never answers, neither does this.
    pub fn request(&self, service: &str, request: Vec<u8>) -> BoxFuture<'static, Vec<u8>> {
        let (answer, answered) = oneshot::channel();
        let mut talk = self.handle.0.lock();
        let id = talk.number();
        talk.requests.insert(id, answer);
        self.handle
            .0
            .notify(&mut talk, Event::Request { id, service: service.into(), request: request.into() });
        answered.then(or_never).boxed()
    }

    /// Has a clerk do something, and returns what came of it.
    pub fn operate(&self, operation: Vec<u8>) -> impl Future<Output = Bytes> + Send + use<> {
        let (answer, answered) = oneshot::channel();
        let mut talk = self.handle.0.lock();
        let id = talk.number();
        talk.operations.insert(id, answer);
        self.handle.0.notify(&mut talk, Event::Do { id, operation: operation.into() });
        answered.then(or_never)
    }

    /// A crash: the process is gone at once, and with it all that it has not saved.
    pub fn kill(&self) {
        self.handle.0.kill();
    }
}

/// The answer. A killed process owes one for ever; the caller does not learn that there will be none.
async fn or_never<T>(answer: Result<T, oneshot::error::RecvError>) -> T {
    match answer {
        Ok(answer) => answer,
        Err(_) => std::future::pending().await,
    }
}

fn role(storage: &Storage) -> Role {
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
