//! One exchange of messages with a process, which is called a turn. The test process sends it
//! events, and then performs the actions that it requests in its reply.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use isolation_protocol::{
    Action, ApplyMessage, CallSite, Event, NextWakeup, Turn,
    events::{self, Value as Cell},
};
use labrpc::End;
use raft_storage::{
    apply::{ApplyMsg, ApplySender},
    persister::{Change, Persister},
};
use run_protocol::FailureKind;
use simulator::processes::{self, EventFieldValue};
use tokio::{
    sync::{Notify, oneshot, watch},
    time::Instant,
};

use crate::{Term, process::MakeEnd, rounds, spawned::ChildProcess};

/// The state that the test process keeps for the process of one server or clerk.
pub(crate) struct SharedProcessState {
    /// A number that is unique to this start of a server. Trace events carry it in their field
    /// `life`. It is 0 for a clerk.
    pub(crate) incarnation: u64,
    pub(crate) turn_state: Mutex<TurnState>,
    pub(crate) persister: Option<Persister>,
    pub(crate) apply: Option<ApplySender>,
    /// Publishes each change of the server's term and role, if its process reports them.
    pub(crate) changes: OnceLock<watch::Sender<(Term, bool)>>,
    /// Signals that new messages are waiting on the apply channel.
    pub(crate) offered: Notify,
}

/// The state that changes with each exchange of messages with the process.
#[derive(Default)]
pub(crate) struct TurnState {
    /// The process, or `None` once it has been killed.
    pub(crate) spawned: Option<ChildProcess>,
    pub(crate) ends: Vec<End>,
    /// The function that creates further endpoints, for each client in the process.
    pub(crate) make_ends: Vec<MakeEnd>,
    /// The callers that wait for the reply to an RPC request, by ID. `operations` holds the callers
    /// that wait for the output of a clerk's operation.
    pub(crate) requests: BTreeMap<u64, oneshot::Sender<Vec<u8>>>,
    pub(crate) operations: BTreeMap<u64, oneshot::Sender<Bytes>>,
    next: u64,
    /// The number of requests that the process has sent.
    pub(crate) sent_requests: u64,
    /// The events that have not been sent to the process yet.
    pending_events: Vec<Event>,
    /// When the process must be woken next.
    pub(crate) wake: Option<Instant>,
    /// The call sites that emit events, each with its crate and its field names.
    sites: Vec<(String, Vec<&'static str>)>,
    /// The number of the latest [`Action::Offer`] from the server's process. It identifies the
    /// messages that are waiting on the apply channel.
    turn: u64,
    pub(crate) state: (Term, bool),
    /// The time at which the process answered `GetState` with `state`. It is reset to `None`
    /// whenever the process runs again.
    asked: Option<Instant>,
}

/// How long an answer to `GetState` stays valid if the process does not run. The process is
/// blocked, so only the passing of time could change its answer.
const STATE_CACHE_DURATION: Duration = Duration::from_millis(20);

/// Returns the test's current time, in nanoseconds since the first server or clerk was started.
fn test_time_nanos() -> u64 {
    static START: OnceLock<Instant> = OnceLock::new();
    START.get_or_init(Instant::now).elapsed().as_nanos() as u64
}

impl TurnState {
    /// Creates the state for a process that has not run yet.
    pub(crate) fn new(
        spawned: Option<ChildProcess>,
        ends: Vec<End>,
        make_end: Option<MakeEnd>,
    ) -> TurnState {
        TurnState { spawned, ends, make_ends: Vec::from_iter(make_end), ..TurnState::default() }
    }

    /// Returns the ID for the next request or operation.
    pub(crate) fn next_request_id(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// Returns the cached term and role, if they are still valid.
    pub(crate) fn cached_term_and_role(&self) -> Option<(Term, bool)> {
        let holds = self.asked.is_some_and(|asked| asked.elapsed() < STATE_CACHE_DURATION);
        (self.spawned.is_some() && holds).then_some(self.state)
    }

    /// Returns whether the process is alive and must run now, because it has pending events or its
    /// wake-up time has come.
    pub(crate) fn is_due(&self) -> bool {
        self.spawned.is_some()
            && (!self.pending_events.is_empty()
                || self.wake.is_some_and(|wake| wake <= Instant::now()))
    }
}

impl SharedProcessState {
    pub(crate) fn lock(&self) -> MutexGuard<'_, TurnState> {
        self.turn_state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues an event, and wakes the scheduler task, which sends it to the process.
    pub(crate) fn queue_event(&self, turn_state: &mut TurnState, event: Event) {
        turn_state.pending_events.push(event);
        rounds::wake_scheduler();
    }

    /// Sends the process its queued events, followed by the synchronous call `question`. Performs
    /// the actions that the process requests, and returns the result of the call, if there is one.
    pub(crate) fn ask(
        self: &Arc<Self>,
        turn_state: &mut TurnState,
        question: Event,
    ) -> Option<Action> {
        turn_state.pending_events.push(question);
        self.begin_turn(turn_state);
        let answer = self.end_turn(turn_state);
        rounds::wake_scheduler();
        answer
    }

    /// Sends the process its queued events without waiting for it.
    pub(crate) fn begin_turn(&self, turn_state: &mut TurnState) {
        let events = std::mem::take(&mut turn_state.pending_events);
        turn_state.asked = None;
        if let Some(Err(_)) =
            turn_state.spawned.as_mut().map(|spawned| spawned.begin_turn(test_time_nanos(), events))
        {
            Self::report_exit(turn_state);
        }
    }

    /// Waits for the process's reply, and performs the actions that it requests. Returns the result
    /// of a synchronous call such as `Start`, if the reply contains one.
    pub(crate) fn end_turn(self: &Arc<Self>, turn_state: &mut TurnState) -> Option<Action> {
        let Ok(Turn { outside, events, wake, .. }) = turn_state.spawned.as_mut()?.end_turn() else {
            Self::report_exit(turn_state);
            return None;
        };
        let mut events = &events[..];
        let answer = outside.into_iter().fold(None, |answer, what| {
            self.perform_action(turn_state, what, &mut events).or(answer)
        });
        Self::set_wake_up_time(turn_state, wake);
        answer
    }

    /// Fails the test because the process has stopped answering, and reports how the process ended.
    fn report_exit(turn_state: &mut TurnState) {
        let how = turn_state.spawned.take().map(ChildProcess::describe_exit).unwrap_or_default();
        processes::fail(
            FailureKind::Died,
            format!("the process of a server or a clerk is gone: {how}"),
            "",
            0,
        );
    }

    /// Performs one action that the process has requested. If the action is the result of a
    /// synchronous call such as `Start`, returns it to the caller.
    fn perform_action(
        self: &Arc<Self>,
        turn_state: &mut TurnState,
        what: Action,
        events: &mut &[u8],
    ) -> Option<Action> {
        match what {
            Action::Call { id, end, method, request } => {
                turn_state.sent_requests += 1;
                self.forward_rpc(turn_state, id, end, &method, request);
            }
            Action::MakeEnd { client, server } => {
                let make_end = turn_state.make_ends.get(client as usize);
                turn_state.ends.extend(make_end.map(|make| make(&server)));
            }
            Action::Save { head, from, to, append, snapshot } => {
                // A clerk has no storage, so its saves are ignored.
                let change = Change { head, keep: from..to, append, snapshot };
                self.persister.iter().for_each(|persister| persister.save(change.clone()));
            }
            Action::Offer { turn, messages } => {
                self.replace_apply_messages(turn_state, turn, messages);
            }
            Action::Answer { id, reply } => {
                // The send fails if the simulated network no longer waits for this reply.
                drop(turn_state.requests.remove(&id).map(|waits| waits.send(reply.into())));
            }
            Action::Done { id, output } => {
                drop(turn_state.operations.remove(&id).map(|waits| waits.send(output)));
            }
            Action::Changed(term, leads) => {
                turn_state.state = (term, leads);
                self.changes
                    .get_or_init(|| watch::Sender::new((term, leads)))
                    .send_replace((term, leads));
            }
            Action::Site(CallSite { target, fields }) => {
                turn_state.sites.push((
                    target,
                    fields.iter().map(|name| processes::intern_field_name(name)).collect(),
                ));
            }
            Action::Event => self.forward_event(turn_state, events),
            Action::Panicked { message, file, line } => {
                processes::fail(FailureKind::Panic, message, &file, line);
            }
            answer @ Action::State(term, leads) => {
                turn_state.state = (term, leads);
                turn_state.asked = Some(Instant::now());
                return Some(answer);
            }
            answer @ (Action::Started(..)
            | Action::MayInstall(_)
            | Action::Status(_)
            | Action::Output(_)) => {
                return Some(answer);
            }
        }
        None
    }

    /// Sends a process's RPC over the simulated network, and queues the outcome as an event for the
    /// process.
    fn forward_rpc(
        self: &Arc<Self>,
        turn_state: &TurnState,
        call: u64,
        end: u64,
        method: &str,
        request: Bytes,
    ) {
        let Some(end) = usize::try_from(end).ok().and_then(|end| turn_state.ends.get(end)) else {
            return;
        };
        let (reply, shared) = (end.forward(method, request.into()), self.clone());
        tokio::spawn(async move {
            let reply = reply.await.map(Bytes::from);
            shared.queue_event(&mut shared.lock(), Event::Reply { call, reply });
        });
    }

    /// Replaces the messages that are waiting on the test process's copy of the apply channel.
    /// Closes the channel if `messages` is `None`.
    fn replace_apply_messages(
        &self,
        turn_state: &mut TurnState,
        turn: u64,
        messages: Option<Vec<ApplyMessage>>,
    ) {
        let Some(apply) = &self.apply else { return };
        turn_state.turn = turn;
        apply.withdraw();
        match messages {
            None => apply.close(),
            Some(messages) if messages.is_empty() => {}
            Some(messages) => {
                // This fails only if the channel is closed because the server has been killed.
                apply.offer(messages.into_iter().map(to_apply_msg)).ok();
                self.offered.notify_one();
            }
        }
    }

    /// Removes the next trace event from `events`, and passes it to the simulator, which checks and
    /// records it.
    fn forward_event(&self, turn_state: &TurnState, events: &mut &[u8]) {
        let Some((site, fields)) = events::read(events) else { return };
        let Some((target, names)) = turn_state.sites.get(site as usize) else { return };
        let fields = events::decode_fields(fields).filter_map(|(field, cell)| {
            let name = *names.get(usize::from(field))?;
            let value = match cell {
                // The field `life` numbers the starts of servers. A process can count only its own
                // start, but the checks need a number that is unique in the test.
                Cell::Number(_) if name == "life" => EventFieldValue::Number(self.incarnation),
                Cell::Number(number) => EventFieldValue::Number(number),
                Cell::Signed(number) => EventFieldValue::Signed(number),
                Cell::Flag(flag) => EventFieldValue::Flag(flag),
                Cell::Text(text) => EventFieldValue::Text(text),
            };
            Some((name, value))
        });
        processes::record_server_event(target, fields);
    }

    /// Records when the process must be woken next.
    fn set_wake_up_time(turn_state: &mut TurnState, wake: NextWakeup) {
        turn_state.wake = match wake {
            NextWakeup::AsBefore => return,
            NextWakeup::After(ms) => Some(Instant::now() + Duration::from_millis(ms.into())),
            NextWakeup::Never => None,
        };
    }

    /// Notifies the process whenever its service has received the messages on the apply channel.
    pub(crate) async fn report_received_apply_messages(self: Arc<Self>) {
        let Some(apply) = &self.apply else { return };
        loop {
            self.offered.notified().await;
            if apply.taken().await.is_err() {
                return;
            }
            let mut turn_state = self.lock();
            let turn = turn_state.turn;
            self.queue_event(&mut turn_state, Event::Taken { turn });
        }
    }

    /// Kills the process, removes it from the scheduler, and closes its apply channel.
    pub(crate) fn kill(&self) {
        let spawned = self.lock().spawned.take();
        drop(spawned);
        rounds::unregister_process(self);
        self.apply.iter().for_each(ApplySender::close);
        self.changes.get().iter().for_each(|state| state.send_modify(|(_, leads)| *leads = false));
        self.offered.notify_one();
    }
}

fn to_apply_msg(applied: ApplyMessage) -> ApplyMsg {
    match applied {
        ApplyMessage::Command(index, command) => ApplyMsg::Command { index, command },
        ApplyMessage::Snapshot(index, term, snapshot) => {
            ApplyMsg::Snapshot { index, term, snapshot }
        }
    }
}
