//! The pipe to the run (the test process). The pipe is this process's only connection to the
//! outside.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, ErrorKind},
    mem,
    os::fd::AsRawFd,
    sync::{Arc, Mutex, MutexGuard, Once, PoisonError},
    task::{Context, Poll, Waker},
    time::Duration,
};

use isolation_protocol::{
    Action, Connection, NextWakeup, Turn, TurnRequest,
    events::{self, EncodedFields},
};
use labrpc::{Carrier, End};
use tokio::sync::oneshot;

use crate::serve;

static STATE: Mutex<ConnectionState> = Mutex::new(ConnectionState {
    line: None,
    actions: Vec::new(),
    events: Vec::new(),
    order: None,
    waker: None,
    ends: Vec::new(),
    calls: BTreeMap::new(),
    next_call: 0,
});

/// This process's connection to the test process, and the messages and calls in progress on it.
struct ConnectionState {
    line: Option<Connection<File, File>>,
    /// The actions that have been queued since the last message to the test process.
    actions: Vec<Action>,
    /// The encoded data of the trace events in `actions`.
    events: Vec<u8>,
    /// The message from the test process that arrived while all tasks were waiting.
    order: Option<TurnRequest>,
    /// The waker of the task that handles messages from the test process.
    waker: Option<Waker>,
    /// The names of the servers that the endpoints are connected to.
    ends: Vec<Option<String>>,
    /// The outgoing RPCs that are waiting for a reply, by call ID.
    calls: BTreeMap<u64, oneshot::Sender<Vec<u8>>>,
    next_call: u64,
}

fn lock_state() -> MutexGuard<'static, ConnectionState> {
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Sets up the pipe. Standard output of the code under test is redirected to standard error.
#[allow(unsafe_code, reason = "redirecting a standard stream has no safe interface")]
pub(crate) fn connect_to_test_process(from: File, to: File) -> io::Result<()> {
    let nothing = File::open("/dev/null")?;
    for (whose, stream) in
        [(nothing.as_raw_fd(), libc::STDIN_FILENO), (libc::STDERR_FILENO, libc::STDOUT_FILENO)]
    {
        // SAFETY: both descriptors are open, and nothing has borrowed the stream's descriptor.
        if unsafe { libc::dup2(whose, stream) } < 0 {
            return Err(io::Error::last_os_error());
        }
    }
    lock_state().line = Some(Connection::new(from, to));
    Ok(())
}

/// Queues an action, which is sent to the test process in this process's next message.
pub(crate) fn queue_action(what: Action) {
    lock_state().actions.push(what);
}

/// Queues a trace event, in order with the other actions.
pub(crate) fn queue_trace_event(site: u32, fields: &EncodedFields) {
    let mut state = lock_state();
    state.actions.push(Action::Event);
    events::write(&mut state.events, site, fields);
}

/// Tells the test process of the first refused thread. The message is not queued, because the code
/// under test may react by exiting or by blocking forever.
pub(crate) fn report_refused_thread() {
    static REPORTED: Once = Once::new();
    REPORTED.call_once(|| {
        if let Some(line) = &mut lock_state().line {
            // If the test process is gone, this process exits at the end of its turn.
            line.send(&Turn { is_thread_notice: true, ..Turn::default() }).ok();
        }
    });
}

/// Waits for the first message from the test process.
pub(crate) fn receive_first_message() -> TurnRequest {
    receive_from_test_process(&mut lock_state())
}

/// Sends the queued actions to the test process, and blocks until its next message arrives.
pub(crate) fn end_turn_and_wait(wake: NextWakeup) -> TurnRequest {
    serve::report_changes();
    let mut state = lock_state();
    let turn = Turn {
        outside: mem::take(&mut state.actions),
        events: mem::take(&mut state.events).into(),
        wake,
        is_thread_notice: false,
    };
    let Some(line) = &mut state.line else { std::process::exit(1) };
    if line.send(&turn).is_err() {
        std::process::exit(0);
    }
    receive_from_test_process(&mut state)
}

/// Blocks until the next message from the test process arrives, and sets the clock to the time in
/// that message. Exits this process if no message can be read.
fn receive_from_test_process(state: &mut ConnectionState) -> TurnRequest {
    let received = state.line.as_mut().map(Connection::receive::<TurnRequest>);
    match received {
        Some(Ok(order)) => {
            simulator::clock::set_virtual_time(Duration::from_nanos(order.now));
            simulator::record_progress_of_run();
            order
        }
        // The test process has closed the pipe, so the test is over.
        Some(Err(error)) if error.kind() == ErrorKind::UnexpectedEof => std::process::exit(0),
        _ => std::process::exit(1),
    }
}

/// Returns control to the test process because all tasks are waiting. `timer` is the time until the
/// next timer, in milliseconds.
pub(crate) fn end_idle_turn(timer: Option<u32>) {
    let order = end_turn_and_wait(timer.map_or(NextWakeup::Never, NextWakeup::After));
    let waker = {
        let mut state = lock_state();
        state.order = Some(order);
        state.waker.take()
    };
    waker.into_iter().for_each(Waker::wake);
}

/// Polls for the test process's message that arrived while all tasks were waiting.
pub(crate) fn poll_next_message(cx: &mut Context<'_>) -> Poll<TurnRequest> {
    let mut state = lock_state();
    match state.order.take() {
        Some(order) => Poll::Ready(order),
        None => {
            state.waker = Some(cx.waker().clone());
            Poll::Pending
        }
    }
}

/// Completes a call with its reply, or fails it if `reply` is `None`.
pub(crate) fn complete_call(call: u64, reply: Option<Vec<u8>>) {
    let caller = lock_state().calls.remove(&call);
    if let (Some(caller), Some(reply)) = (caller, reply) {
        // The send fails if the caller has stopped waiting.
        drop(caller.send(reply));
    }
}

/// Returns this process's initial endpoints. `names` holds the name of the server that each
/// endpoint is connected to.
pub(crate) fn initial_endpoints(names: Vec<Option<String>>) -> Vec<End> {
    let numbers = 0..names.len() as u64;
    lock_state().ends = names;
    numbers.map(|number| End::carried(Arc::new(PipeCarrier), number)).collect()
}

/// Creates an endpoint for the server with this name. It belongs to the client with the number
/// `client`, which is 0 in a process with a single clerk or server.
pub fn make_end(client: u64, server: &str) -> End {
    let mut state = lock_state();
    state.ends.push(Some(server.to_owned()));
    state.actions.push(Action::MakeEnd { client, server: server.to_owned() });
    End::carried(Arc::new(PipeCarrier), state.ends.len() as u64 - 1)
}

/// Forwards RPCs to the test process, which sends them over its simulated network.
struct PipeCarrier;

impl Carrier for PipeCarrier {
    fn call(&self, end: u64, method: &str, request: Vec<u8>) -> oneshot::Receiver<Vec<u8>> {
        let (caller, reply) = oneshot::channel();
        let mut state = lock_state();
        let id = state.next_call;
        state.next_call += 1;
        state.calls.insert(id, caller);
        state.actions.push(Action::Call {
            id,
            end,
            method: method.to_owned(),
            request: request.into(),
        });
        reply
    }

    fn server_name(&self, end: u64) -> Option<String> {
        lock_state().ends.get(end as usize).cloned().flatten()
    }
}
