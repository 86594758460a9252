//! A single turn: sending events to a process, and performing the actions that it requests.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use labrpc::End;
use messages::{
    Applied, Event, Outside, Site, Turn, Wake,
    events::{self, Value as Cell},
};
use protocol::FailureKind;
use raft_storage::persister::Change;
use simulator::processes::{self, Value};
use tokio::{
    sync::{Notify, oneshot, watch},
    time::Instant,
};

use crate::{ApplyMsg, ApplySender, Persister, Term, process::MakeEnd, rounds, spawned::Spawned};

/// The run's state for one process.
pub(crate) struct Shared {
    /// Identifies this start of a server in the run's events.
    pub(crate) incarnation: u64,
    pub(crate) talk: Mutex<Talk>,
    pub(crate) persister: Option<Persister>,
    pub(crate) apply: Option<ApplySender>,
    pub(crate) make_end: Option<MakeEnd>,
    /// The changes of its term and role, if the process reports them.
    pub(crate) changes: OnceLock<watch::Sender<(Term, bool)>>,
    /// Signals a new offer on the apply channel.
    pub(crate) offered: Notify,
}

/// The state that changes from turn to turn.
#[derive(Default)]
pub(crate) struct Talk {
    /// The process, or `None` once it has been killed.
    pub(crate) spawned: Option<Spawned>,
    pub(crate) ends: Vec<End>,
    /// The callers that wait for the answer to a request, and for the output of an operation.
    pub(crate) requests: BTreeMap<u64, oneshot::Sender<Vec<u8>>>,
    pub(crate) operations: BTreeMap<u64, oneshot::Sender<Bytes>>,
    next: u64,
    /// What has happened since its last turn.
    news: Vec<Event>,
    /// When it must have its next turn.
    pub(crate) wake: Option<Instant>,
    /// The call sites that emit events, each with its crate and its field names.
    sites: Vec<(String, Vec<&'static str>)>,
    /// The change count of the last offer on the apply channel.
    turn: u64,
    pub(crate) state: (Term, bool),
    /// When the process reported `state` in answer to `GetState`, if it has had no turn since.
    asked: Option<Instant>,
}

/// How long an answer to `GetState` stays valid if the process has no turn. The process is blocked,
/// so only the passing of time could change its answer.
const ANSWER_HOLDS: Duration = Duration::from_millis(20);

/// The run's clock, in nanoseconds since its first process was started.
fn now() -> u64 {
    static START: OnceLock<Instant> = OnceLock::new();
    START.get_or_init(Instant::now).elapsed().as_nanos() as u64
}

impl Talk {
    /// Creates the state for a process that has not had its first turn.
    pub(crate) fn new(spawned: Option<Spawned>, ends: Vec<End>) -> Talk {
        Talk { spawned, ends, ..Talk::default() }
    }

    /// The number of the next request or operation.
    pub(crate) fn number(&mut self) -> u64 {
        self.next += 1;
        self.next
    }

    /// Returns the cached term and role, if they are still valid.
    pub(crate) fn known_state(&self) -> Option<(Term, bool)> {
        let holds = self.asked.is_some_and(|asked| asked.elapsed() < ANSWER_HOLDS);
        (self.spawned.is_some() && holds).then_some(self.state)
    }

    /// Whether there is anything to send to the process.
    pub(crate) fn is_due(&self) -> bool {
        self.spawned.is_some()
            && (!self.news.is_empty() || self.wake.is_some_and(|wake| wake <= Instant::now()))
    }
}

impl Shared {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Talk> {
        self.talk.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Queues an event, which is sent to the process in the next round.
    pub(crate) fn notify(&self, talk: &mut Talk, event: Event) {
        talk.news.push(event);
        rounds::call();
    }

    /// Sends the process its queued events and `question`, performs its actions, and returns its
    /// answer.
    pub(crate) fn ask(self: &Arc<Self>, talk: &mut Talk, question: Event) -> Option<Outside> {
        talk.news.push(question);
        self.begin_turn(talk);
        let answer = self.end_turn(talk);
        rounds::call();
        answer
    }

    /// Sends the process its queued events without waiting for it.
    pub(crate) fn begin_turn(&self, talk: &mut Talk) {
        let events = std::mem::take(&mut talk.news);
        talk.asked = None;
        if let Some(Err(_)) = talk.spawned.as_mut().map(|spawned| spawned.begin_turn(now(), events))
        {
            Self::is_gone(talk);
        }
    }

    /// Waits until the process ends its turn, performs its actions, and returns its answer if there
    /// is one.
    pub(crate) fn end_turn(self: &Arc<Self>, talk: &mut Talk) -> Option<Outside> {
        let Ok(Turn { outside, events, wake }) = talk.spawned.as_mut()?.end_turn() else {
            Self::is_gone(talk);
            return None;
        };
        let mut events = &events[..];
        let answer = outside
            .into_iter()
            .fold(None, |answer, what| self.carry_out(talk, what, &mut events).or(answer));
        Self::set_alarm(talk, wake);
        answer
    }

    fn is_gone(talk: &mut Talk) {
        let how = talk.spawned.take().map(Spawned::last_words).unwrap_or_default();
        processes::fail(
            FailureKind::Died,
            format!("the process of a server or a clerk is gone: {how}"),
            "",
            0,
        );
    }

    /// Performs one action, or returns it if it is an answer.
    fn carry_out(
        self: &Arc<Self>,
        talk: &mut Talk,
        what: Outside,
        events: &mut &[u8],
    ) -> Option<Outside> {
        match what {
            Outside::Call { id, end, method, request } => {
                self.call(talk, id, end, &method, request)
            }
            Outside::MakeEnd(server) => {
                talk.ends.extend(self.make_end.as_ref().map(|make| make(&server)))
            }
            Outside::Save { head, from, to, append, snapshot } => {
                // A clerk has no storage, so its saves are ignored.
                let change = Change { head, keep: from..to, append, snapshot };
                self.persister.iter().for_each(|persister| persister.save(change.clone()));
            }
            Outside::Offer { turn, messages } => self.offer(talk, turn, messages),
            Outside::Answer { id, reply } => {
                // The network may have stopped waiting.
                drop(talk.requests.remove(&id).map(|waits| waits.send(reply.into())));
            }
            Outside::Done { id, output } => {
                drop(talk.operations.remove(&id).map(|waits| waits.send(output)));
            }
            Outside::Changed(term, leads) => {
                talk.state = (term, leads);
                self.changes
                    .get_or_init(|| watch::Sender::new((term, leads)))
                    .send_replace((term, leads));
            }
            Outside::Site(Site { target, fields }) => {
                talk.sites
                    .push((target, fields.iter().map(|name| processes::kept(name)).collect()));
            }
            Outside::Event => self.hear(talk, events),
            Outside::Panicked { message, file, line } => {
                processes::fail(FailureKind::Panic, message, &file, line);
            }
            answer @ Outside::State(term, leads) => {
                talk.state = (term, leads);
                talk.asked = Some(Instant::now());
                return Some(answer);
            }
            answer @ (Outside::Started(..) | Outside::MayInstall(_) | Outside::Status(_)) => {
                return Some(answer);
            }
        }
        None
    }

    fn call(self: &Arc<Self>, talk: &Talk, call: u64, end: u64, method: &str, request: Bytes) {
        let Some(end) = usize::try_from(end).ok().and_then(|end| talk.ends.get(end)) else {
            return;
        };
        let (reply, shared) = (end.forward(method, request.into()), self.clone());
        tokio::spawn(async move {
            let reply = reply.await.map(Bytes::from);
            shared.notify(&mut shared.lock(), Event::Reply { call, reply });
        });
    }

    fn offer(&self, talk: &mut Talk, turn: u64, messages: Option<Vec<Applied>>) {
        let Some(apply) = &self.apply else { return };
        talk.turn = turn;
        apply.withdraw();
        match messages {
            None => apply.close(),
            Some(messages) if messages.is_empty() => {}
            Some(messages) => {
                // Closed only if the server has been killed.
                apply.offer(messages.into_iter().map(message)).ok();
                self.offered.notify_one();
            }
        }
    }

    /// Forwards the next trace event in `events` to the run.
    fn hear(&self, talk: &Talk, events: &mut &[u8]) {
        let Some((site, fields)) = events::read(events) else { return };
        let Some((target, names)) = talk.sites.get(site as usize) else { return };
        let fields = events::fields(fields).filter_map(|(field, cell)| {
            let name = *names.get(usize::from(field))?;
            let value = match cell {
                // Each process sees only one incarnation, but the checks count incarnations across
                // the run.
                Cell::Number(_) if name == "life" => Value::Number(self.incarnation),
                Cell::Number(number) => Value::Number(number),
                Cell::Signed(number) => Value::Signed(number),
                Cell::Flag(flag) => Value::Flag(flag),
                Cell::Text(text) => Value::Text(text),
            };
            Some((name, value))
        });
        processes::hear(target, fields);
    }

    /// Notes when the process must have its next turn.
    fn set_alarm(talk: &mut Talk, wake: Wake) {
        talk.wake = match wake {
            Wake::AsBefore => return,
            Wake::After(ms) => Some(Instant::now() + Duration::from_millis(ms.into())),
            Wake::Never => None,
        };
    }

    /// Notifies the process when its service has taken what it has applied.
    pub(crate) async fn pass_on_forever(self: Arc<Self>) {
        let Some(apply) = &self.apply else { return };
        loop {
            self.offered.notified().await;
            if apply.taken().await.is_err() {
                return;
            }
            let mut talk = self.lock();
            let turn = talk.turn;
            self.notify(&mut talk, Event::Taken { turn });
        }
    }

    pub(crate) fn kill(&self) {
        let spawned = self.lock().spawned.take();
        drop(spawned);
        rounds::leave(self);
        self.apply.iter().for_each(ApplySender::close);
        self.changes.get().iter().for_each(|state| state.send_modify(|(_, leads)| *leads = false));
        self.offered.notify_one();
    }
}

fn message(applied: Applied) -> ApplyMsg {
    match applied {
        Applied::Command(index, command) => ApplyMsg::Command { index, command },
        Applied::Snapshot(index, term, snapshot) => ApplyMsg::Snapshot { index, term, snapshot },
    }
}
