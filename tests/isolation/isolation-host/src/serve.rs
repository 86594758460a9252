//! Runs a server or a clerk in its process, and handles the messages from the test process.

use std::{
    collections::BTreeMap,
    future::poll_fn,
    panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind},
    process::ExitCode,
    sync::{Mutex, PoisonError},
};

use futures::FutureExt;
use isolation_protocol::{
    Action, ApplyMessage, Event, NextWakeup, ProcessSetup, Role, TurnRequest,
    fork::{ForkedProcessResources, serve_forks},
};
use raft_storage::{
    apply::{ApplyMsg, ApplyReceiver},
    persister::Persister,
};
use tarpc::context;
use tokio::{
    sync::watch,
    task::{JoinHandle, coop},
};

use crate::{Constructors, Server, StartArgs, events::EventForwarder, outside, seal};

/// The tasks that execute operations, by the IDs of the operations.
type OperationTasks = BTreeMap<u64, JoinHandle<()>>;

/// The parts of the server that are checked for changes before each message to the test process.
struct WatchedChannels {
    applied: Option<ApplyReceiver>,
    /// How many times the apply channel had changed when its contents were last sent to the test
    /// process.
    turns: u64,
    /// The messages whose copies the test process has been sent, and has not finished receiving.
    in_delivery: Vec<ApplyMsg>,
    state: Option<watch::Receiver<(u64, bool)>>,
}

static WATCHED: Mutex<Option<WatchedChannels>> = Mutex::new(None);

/// The `main` function of a host process.
pub fn run(start: Constructors) -> ExitCode {
    let Ok(ForkedProcessResources { seed, from, to }) = serve_forks() else {
        eprintln!(
            "error: this program must be started by the tests, as in `make test-2A ISOLATE=1`"
        );
        return ExitCode::from(2);
    };
    simulator::entropy::seed_this_thread(seed);
    simulator::clock::start_virtual_time(seed);
    let runtime = outside::connect_to_test_process(from, to).and_then(|()| {
        let first = outside::receive_first_message();
        // Build the runtime after the first message has arrived, so that its clock starts at the
        // test's current time.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        // The sandbox would refuse threads too, but the test process would not learn of it.
        simulator::refuse_threads(outside::report_refused_thread);
        seal::enter_sandbox()?;
        Ok((runtime, first))
    });
    match runtime {
        Ok((runtime, TurnRequest { mut events, .. })) => match events.pop() {
            Some(Event::Begin(place)) => {
                let serve = AssertUnwindSafe(|| runtime.block_on(run_role(start, *place)));
                catch_unwind(serve).unwrap_or_else(|_| {
                    // A call of the lab's interface has panicked. Send the queued panic report to
                    // the test process.
                    outside::end_turn_and_wait(NextWakeup::Never);
                    ExitCode::FAILURE
                })
            }
            _ => ExitCode::FAILURE,
        },
        Err(error) => {
            eprintln!("error: cannot start the server's process: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs a server or a clerk, whichever the test process has assigned to this process.
async fn run_role(start: Constructors, place: ProcessSetup) -> ExitCode {
    std::panic::set_hook(Box::new(report_panic));
    let listener = EventForwarder {
        is_traced: place.is_traced,
        sites: Mutex::default(),
        spare: Mutex::default(),
    };
    if tracing::subscriber::set_global_default(listener).is_err() {
        return ExitCode::FAILURE;
    }
    if place.skips_waits {
        simulator::skip_waits_of_isolated_server();
    }
    let is_clerk = matches!(place.role, Role::Clerk);
    let start_args = start_args(place);
    if is_clerk {
        serve(Server { operations: Some((start.clerk)(start_args)), ..Server::default() }).await
    } else {
        serve((start.server)(start_args)).await
    }
}

/// Builds the arguments for the server or clerk from the test process's first message. Every save
/// to the returned storage is forwarded to the test process.
fn start_args(place: ProcessSetup) -> StartArgs {
    let mut ends = outside::initial_endpoints(place.ends);
    let lab = place.lab;
    let Role::Server { me, peers, head, first, records, snapshot } = place.role else {
        return StartArgs { lab, peers: Vec::new(), me: 0, persister: Persister::new(), ends };
    };
    let others = ends.split_off(ends.len().min(peers as usize));
    let persister = Persister::holding(head, first, records, snapshot);
    persister.listen(|change| {
        outside::queue_action(Action::Save {
            head: change.head.clone(),
            from: change.keep.start,
            to: change.keep.end,
            append: change.append.clone(),
            snapshot: change.snapshot.clone(),
        });
    });
    StartArgs { lab, peers: ends, me: me as usize, persister, ends: others }
}

/// Reports a panic in any task to the test process, which decides how it affects the test.
fn report_panic(info: &PanicHookInfo<'_>) {
    let message = info.payload_as_str().unwrap_or("panic without a message").to_owned();
    let (file, line) = info.location().map_or(("?", 0), |at| (at.file(), at.line()));
    outside::queue_action(Action::Panicked { message, file: file.to_owned(), line });
}

/// Runs a server or a clerk until its process is killed, which is how every crash is simulated.
async fn serve(mut server: Server) -> ! {
    let applied = server.applied.take();
    let state = server.raft.as_ref().and_then(|raft| raft.watch_state());
    if let Some(state) = &state {
        let (term, leads) = *state.borrow();
        outside::queue_action(Action::Changed(term, leads));
    }
    *WATCHED.lock().unwrap_or_else(PoisonError::into_inner) =
        Some(WatchedChannels { applied, turns: 0, in_delivery: Vec::new(), state });
    let mut tasks = OperationTasks::new();
    // Ask the test process to wake this process again at once, because the tasks that the new
    // server has spawned have not run yet.
    let mut order = outside::end_turn_and_wait(NextWakeup::After(0));
    loop {
        let has_news = order.events.len() > 1;
        let asked = order
            .events
            .into_iter()
            .fold(None, |_, event| handle_event(&mut server, &mut tasks, event));
        order = match asked {
            Some(_) if has_news => outside::end_turn_and_wait(NextWakeup::After(0)),
            Some(wake) => outside::end_turn_and_wait(wake),
            None => poll_fn(outside::poll_next_message).await,
        };
    }
}

/// Handles one event from the test process. If the event is a synchronous call such as
/// `Start` or `GetState`, returns the time at which this process must be woken next. The
/// caller must then reply to the test process before any task runs. Returns `None` for all other
/// events.
fn handle_event(
    server: &mut Server,
    tasks: &mut OperationTasks,
    event: Event,
) -> Option<NextWakeup> {
    match event {
        Event::Request { id, service, request } => {
            let handler =
                server.services.try_dispatch(&service, context::current(), request.into());
            let handler = handler.unwrap_or_else(|problem| panic!("labrpc: {problem}"));
            tokio::spawn(async move {
                let reply = handler.await.into();
                outside::queue_action(Action::Answer { id, reply });
            });
        }
        Event::Reply { call, reply } => outside::complete_call(call, reply.map(Into::into)),
        Event::Taken { turn } => remove_delivered_apply_messages(turn),
        Event::Do { id, operation } => {
            let output = server.operations.as_mut()?(operation);
            let task =
                async move { outside::queue_action(Action::Done { id, output: output.await }) };
            tasks.retain(|_, task| !task.is_finished());
            tasks.insert(id, tokio::spawn(task));
        }
        Event::Cancel(id) => tasks.remove(&id)?.abort(),
        Event::DoAtOnce(operation) => {
            let output = coop::unconstrained(server.operations.as_mut()?(operation)).now_or_never();
            output.into_iter().map(Action::Output).for_each(outside::queue_action);
            // The operation may have spawned tasks.
            return Some(NextWakeup::After(0));
        }
        call_of_raft => {
            let (result, wake) = server.raft.as_ref()?.call(call_of_raft);
            result.into_iter().for_each(outside::queue_action);
            return Some(wake);
        }
    }
    None
}

/// Removes messages from this process's apply channel, because the service in the test process has
/// received its copies of them. `turn` is the channel's change count when the copies were sent.
/// Does nothing if the messages have been withdrawn since then.
fn remove_delivered_apply_messages(turn: u64) {
    let mut watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(WatchedChannels { applied: Some(applied), turns, in_delivery, .. }) = &mut *watched
        && *turns == turn
        && are_still_offered(in_delivery, applied)
    {
        in_delivery.drain(..).for_each(|_| drop(applied.try_take()));
    }
}

/// Returns whether `messages` is not empty, and the apply channel's messages begin with it.
fn are_still_offered(messages: &[ApplyMsg], channel: &ApplyReceiver) -> bool {
    !messages.is_empty() && channel.offered().is_some_and(|all| all.starts_with(messages))
}

/// Reports how the server's state and its apply channel have changed since the last report.
pub(crate) fn report_changes() {
    let mut watched = WATCHED.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(WatchedChannels { applied, turns, in_delivery, state }) = watched.as_mut() else {
        return;
    };
    if let Some(state) = state
        && state.has_changed().unwrap_or(false)
    {
        let (term, leads) = *state.borrow_and_update();
        outside::queue_action(Action::Changed(term, leads));
    }
    if let Some(applied) = applied
        && applied.turns() != *turns
    {
        // The test process may have received some of its copies, and must not get them again. So
        // messages that were only added wait until it has received all the earlier ones.
        if are_still_offered(in_delivery, applied) {
            return;
        }
        *turns = applied.turns();
        let offered = applied.offered();
        *in_delivery = offered.clone().unwrap_or_default();
        let messages =
            offered.map(|messages| messages.into_iter().map(apply_msg_for_test_process).collect());
        outside::queue_action(Action::Offer { turn: *turns, messages });
    }
}

fn apply_msg_for_test_process(message: ApplyMsg) -> ApplyMessage {
    match message {
        ApplyMsg::Command { index, command } => ApplyMessage::Command(index, command),
        ApplyMsg::Snapshot { index, term, snapshot } => {
            ApplyMessage::Snapshot(index, term, snapshot)
        }
    }
}
