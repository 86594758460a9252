//! A server or a clerk in its process, from the first order to the last.

use std::{
    future::poll_fn,
    panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind},
    process::ExitCode,
    sync::{Arc, Mutex, PoisonError},
};

use bytes::Bytes;
use labrpc::End;
use messages::{
    Applied, Event, Order, Outside, Place, Role, Status, Wake,
    copies::{Beginning, copied},
};
use protocol::NO_THREADS;
use raft::{ApplyMsg, ApplyReceiver, Persister, Raft, RaftEnd, ServerId};
use tarpc::context;
use tokio::{sync::watch, task::JoinHandle};

use crate::{events::Listener, outside, seal, views};

/// What a server or a clerk is made from.
pub struct Ground {
    /// What only this lab has to say.
    pub lab: Bytes,
    /// Ends to the servers of the same group; none for a clerk.
    pub peers: Vec<RaftEnd>,
    /// The number of this server.
    pub me: ServerId,
    /// Its storage.
    pub persister: Persister,
    /// The other ends it begins with.
    pub ends: Vec<End>,
}

impl Ground {
    /// Makes an end to the server of this name.
    pub fn make_end(server: &str) -> End {
        outside::make_end(server)
    }
}

/// A server of any lab.
pub struct Server {
    /// Its Raft server, or the one below it.
    pub raft: Raft,
    /// What it offers on the network.
    pub services: labrpc::Server,
    /// The other end of its apply channel, if the service that takes from it is not in this process.
    pub applied: Option<ApplyReceiver>,
}

/// A clerk of any lab.
pub trait Clerk: Send + 'static {
    /// Does what is encoded here, and returns what came of it.
    fn operate(&mut self, operation: Bytes) -> impl Future<Output = Bytes> + Send;
}

/// How a lab's server and its clerk are made.
pub struct Start<C> {
    /// Starts a server, as the labs' `Make` does.
    pub server: fn(Ground) -> Server,
    /// Makes a clerk.
    pub clerk: fn(Ground) -> C,
}

/// What can be asked of the server at any time.
struct Watched {
    applied: Option<ApplyReceiver>,
    /// What has been reported of it.
    turns: u64,
    state: Option<watch::Receiver<(u64, bool)>>,
}

static WATCHED: Mutex<Option<Watched>> = Mutex::new(None);

/// The whole program of such a process.
pub fn run<C: Clerk>(start: Start<C>) -> ExitCode {
    let Ok(Beginning { seed, from, to }) = copied() else {
        eprintln!("error: this is the process of one server; a run starts it (make test-2A ISOLATE=1)");
        return ExitCode::from(2);
    };
    simulator::entropy::seed_this_thread(seed);
    let runtime = outside::open(from, to).and_then(|()| {
        let first = outside::first_order();
        // After the first order: the runtime's clock begins at the run's present time.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        seal::seal()?;
        Ok((runtime, first))
    });
    match runtime {
        Ok((runtime, Order { mut events, .. })) => match events.pop() {
            Some(Event::Begin(place)) => {
                let serve = AssertUnwindSafe(|| runtime.block_on(live(start, *place)));
                catch_unwind(serve).unwrap_or_else(|_| {
                    // A call of the interface has panicked, and the run does not know it yet.
                    outside::take_turns(Wake::Never);
                    ExitCode::FAILURE
                })
            }
            _ => ExitCode::FAILURE,
        },
        Err(error) => {
            eprintln!("error: the process of a server cannot begin: {error}");
            ExitCode::FAILURE
        }
    }
}

async fn live<C: Clerk>(start: Start<C>, place: Place) -> ExitCode {
    std::panic::set_hook(Box::new(report_panic));
    let listener = Listener { is_taped: place.is_taped, sites: Mutex::default(), spare: Mutex::default() };
    if tracing::subscriber::set_global_default(listener).is_err() {
        return ExitCode::FAILURE;
    }
    let is_clerk = matches!(place.role, Role::Clerk);
    let ground = ground(place);
    if is_clerk { work(start, ground).await } else { serve((start.server)(ground)).await }
}

fn ground(place: Place) -> Ground {
    let mut ends = outside::first_ends(place.ends);
    let lab = place.lab;
    let Role::Server { me, peers, head, first, records, snapshot } = place.role else {
        return Ground { lab, peers: Vec::new(), me: 0, persister: Persister::new(), ends };
    };
    let others = ends.split_off(ends.len().min(peers as usize));
    let persister = Persister::holding(head, first, records, snapshot);
    persister.listen(|change| {
        outside::say(Outside::Save {
            head: change.head.clone(),
            from: change.keep.start,
            to: change.keep.end,
            append: change.append.clone(),
            snapshot: change.snapshot.clone(),
        });
    });
    Ground { lab, peers: ends.iter().map(End::client).collect(), me: me as ServerId, persister, ends: others }
}

/// A panic in any task is for the run to judge.
fn report_panic(info: &PanicHookInfo<'_>) {
    let mut message = info.payload_as_str().unwrap_or("panic without a message").to_owned();
    // As the standard library and tokio say it.
    if message.contains("spawn") && message.contains("thread") {
        message += &format!("\n{NO_THREADS} (ISOLATE=1): tokio::spawn starts a task on it");
    }
    let (file, line) = info.location().map_or(("?", 0), |at| (at.file(), at.line()));
    outside::say(Outside::Panicked { message, file: file.to_owned(), line });
}

/// A server, until its process is killed: that is the only way in which one crashes.
async fn serve(server: Server) -> ! {
    let Server { raft, services, applied } = server;
    let state = views::watch_state(&raft);
    if let Some(state) = &state {
        let (term, leads) = *state.borrow();
        outside::say(Outside::Changed(term, leads));
    }
    *WATCHED.lock().unwrap_or_else(PoisonError::into_inner) = Some(Watched { applied, turns: 0, state });
    let services = Arc::new(services);
    // As after any call of the interface: its tasks have not had their turn yet.
    let mut order = outside::take_turns(Wake::After(0));
    loop {
        let has_news = order.events.len() > 1;
        let asked = order.events.into_iter().fold(None, |_, event| carry_out(&raft, &services, event));
        order = match asked {
            Some(_) if has_news => outside::take_turns(Wake::After(0)),
            Some(wake) => outside::take_turns(wake),
            None => poll_fn(outside::poll_order).await,
        };
    }
}

/// Does what an order says. `Some`: it was a call of the interface, which returns before anything else gets its turn.
fn carry_out(raft: &Raft, services: &Arc<labrpc::Server>, event: Event) -> Option<Wake> {
    match event {
        Event::Request { id, service, request } => {
            let handler = services.try_dispatch(&service, context::current(), request.into());
            let handler = handler.unwrap_or_else(|problem| panic!("labrpc: {problem}"));
            tokio::spawn(async move {
                let reply = handler.await.into();
                outside::say(Outside::Answer { id, reply });
            });
        }
        Event::Reply { call, reply } => outside::answered(call, reply.map(Into::into)),
        Event::Taken { turn } => taken(turn),
        Event::Start(command) => {
            let (index, term, leads) = raft.start(command);
            outside::say(Outside::Started(index, term, leads));
            // A server that does not lead has nothing to do about it.
            return Some(if leads { Wake::After(0) } else { Wake::AsBefore });
        }
        Event::Snapshot { index, snapshot } => {
            raft.snapshot(index, snapshot);
            return Some(Wake::After(0));
        }
        Event::GetState => {
            let (term, leads) = raft.get_state();
            outside::say(Outside::State(term, leads));
            return Some(Wake::AsBefore);
        }
        Event::MayInstall { term, index, snapshot } => {
            outside::say(Outside::MayInstall(views::may_install(raft, term, index, &snapshot)));
            return Some(Wake::AsBefore);
        }
        Event::Status => {
            outside::say(Outside::Status(views::status(raft).map(to_message)));
            return Some(Wake::AsBefore);
        }
        Event::Begin(_) | Event::Do { .. } => {}
    }
    None
}

fn to_message(status: raft::Status) -> Status {
    Status {
        server: status.server as u64,
        role: status.role.to_owned(),
        term: status.term,
        voted_for: status.voted_for.map(|server| server as u64),
        commit_index: status.commit_index,
        last_applied: status.last_applied,
        first_index: status.first_index,
        last_index: status.last_index,
        last_term: status.last_term,
    }
}

/// The run's service has taken what was on the apply channel, unless that has changed since.
fn taken(turn: u64) {
    let watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(applied) = watched.as_ref().and_then(|watched| watched.applied.as_ref())
        && applied.turns() == turn
    {
        while applied.try_take().is_some() {}
    }
}

/// Says what has changed in this turn without anybody having said so.
pub(crate) fn look_around() {
    let mut watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(Watched { applied, turns, state }) = watched.as_mut() else { return };
    if let Some(state) = state
        && state.has_changed().unwrap_or(false)
    {
        let (term, leads) = *state.borrow_and_update();
        outside::say(Outside::Changed(term, leads));
    }
    if let Some(applied) = applied
        && applied.turns() != *turns
    {
        *turns = applied.turns();
        let messages = applied.offered().map(|messages| messages.into_iter().map(message).collect());
        outside::say(Outside::Offer { turn: *turns, messages });
    }
}

fn message(message: ApplyMsg) -> Applied {
    match message {
        ApplyMsg::Command { index, command } => Applied::Command(index, command),
        ApplyMsg::Snapshot { index, term, snapshot } => Applied::Snapshot(index, term, snapshot),
    }
}

/// A clerk, until its process is killed. It does one thing at a time; if the next one is wanted, nobody waits for the last.
async fn work<C: Clerk>(start: Start<C>, ground: Ground) -> ! {
    let clerk = Arc::new(tokio::sync::Mutex::new((start.clerk)(ground)));
    let mut last: Option<JoinHandle<()>> = None;
    let mut order = outside::take_turns(Wake::After(0));
    loop {
        for event in order.events {
            match event {
                Event::Do { id, operation } => {
                    last.iter().for_each(JoinHandle::abort);
                    let clerk = clerk.clone();
                    last = Some(tokio::spawn(async move {
                        let output = clerk.lock().await.operate(operation).await;
                        outside::say(Outside::Done { id, output });
                    }));
                }
                Event::Reply { call, reply } => outside::answered(call, reply.map(Into::into)),
                _ => {}
            }
        }
        order = poll_fn(outside::poll_order).await;
    }
}
