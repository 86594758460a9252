//! The state of a network: its ends, servers, modes and counters, and the decisions that they
//! imply.

use std::{
    collections::{HashMap, VecDeque},
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicU64},
    time::Duration,
};

use tokio::{
    sync::{Notify, oneshot},
    time::Instant,
};

use crate::{
    call::Call,
    chooser::{Chance, Chooser, Draw},
    faults::{DeliveryDecision, FaultModes, MessageDirection},
    observer::{Listener, Message, MessageTraceCallback},
    pace::{self, RequestRateCounter},
    random::{Latency, NetworkRng},
    server::Server,
};

/// The time that a message normally takes if there are no faults.
const USUAL_LINK_LATENCY: Duration = Duration::from_millis(1);
/// The time that a message takes with [`Latency::Slow`] if there are no faults.
const USUAL_SLOW_LINK_LATENCY: Duration = Duration::from_millis(3);
/// How long an undeliverable request takes to fail. This must not be zero, or a caller that retries
/// would loop forever without time advancing.
const USUAL_FAILURE_DELAY: Duration = Duration::from_millis(50);

/// A callback that returns how long a message is held.
type DelayCallback = Box<dyn Fn(Message<'_>) -> Option<Duration> + Send + Sync>;

/// A callback that returns whether a message is lost.
type LossCallback = Box<dyn Fn(Message<'_>) -> bool + Send + Sync>;

/// The state that all clones of a network share with its ends and its calls.
pub(crate) struct Shared {
    pub(crate) total_bytes: AtomicU64,
    /// Notified when an end is enabled or disabled, or a server is added or removed, because that
    /// can make calls in flight fail.
    pub(crate) changed: Notify,
    state: Mutex<State>,
}

/// The state that the network's lock protects. The lock is never held across an `.await`.
pub(crate) struct State {
    pub(crate) latency: Latency,
    pub(crate) random: NetworkRng,
    /// If set, makes the decisions that would otherwise be random.
    pub(crate) chooser: Option<Arc<dyn Chooser>>,
    pub(crate) reader: Option<MessageTraceCallback>,
    pub(crate) delay: Option<DelayCallback>,
    pub(crate) is_lost: Option<LossCallback>,
    pub(crate) modes: FaultModes,
    pub(crate) closed: bool,
    /// The number of requests accepted so far.
    pub(crate) calls: u64,
    pub(crate) pace: RequestRateCounter,
    /// The deadline of a default context that is as old as the network.
    earliest_default_deadline: std::time::Instant,
    pub(crate) ends: Vec<EndState>,
    end_ids: HashMap<String, usize>,
    /// Each server name, with the server that is currently registered under it. A name that an end
    /// is connected to has a slot even if there is no such server.
    slots: Vec<(Arc<str>, Option<Arc<Server>>)>,
    slot_ids: HashMap<String, usize>,
}

/// The network's state for one client end.
#[derive(Default)]
pub(crate) struct EndState {
    pub(crate) enabled: bool,
    slot: Option<usize>,
    /// The server or client that sends through this end, for events. Empty if it has no name.
    pub(crate) owner: Arc<str>,
    pub(crate) listener: Option<Arc<dyn Listener>>,
    /// `None` until a test first delays this end's messages, so that most ends stay small.
    pub(crate) held: Option<Box<DelayedMessages>>,
}

/// The messages of one end that a test has delayed: held messages, whose callers still wait, and
/// kept requests, whose calls have failed.
#[derive(Default)]
pub(crate) struct DelayedMessages {
    /// One channel for each held message. Sending on it releases the message, and dropping it loses
    /// the message.
    pub(crate) requests: Option<Vec<oneshot::Sender<()>>>,
    pub(crate) replies: Option<Vec<oneshot::Sender<()>>>,
    /// Decides from a request's size in bytes whether to keep it back for later delivery.
    pub(crate) keeps: Option<Box<dyn FnMut(usize) -> bool + Send>>,
    pub(crate) kept: VecDeque<KeptRequest>,
}

/// A request that the test has kept back to deliver later, and its destination. Its call has
/// already failed.
pub(crate) struct KeptRequest {
    pub(crate) call: Call,
    pub(crate) slot: usize,
    pub(crate) server: Arc<Server>,
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Shared")
    }
}

impl Shared {
    pub(crate) fn new(seed: u64, latency: Latency) -> Self {
        let state = State {
            latency,
            random: NetworkRng::new(seed),
            chooser: None,
            reader: None,
            delay: None,
            is_lost: None,
            modes: FaultModes::default(),
            closed: false,
            calls: 0,
            pace: RequestRateCounter::default(),
            earliest_default_deadline: tarpc::context::current().deadline,
            ends: Vec::new(),
            end_ids: HashMap::new(),
            slots: Vec::new(),
            slot_ids: HashMap::new(),
        };
        Shared { total_bytes: AtomicU64::new(0), changed: Notify::new(), state: Mutex::new(state) }
    }

    /// Locks the state. Poisoning is ignored, because the panic that caused it has already failed
    /// the run, and a second panic here would hide it.
    pub(crate) fn lock_state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Creates a disabled, unconnected end, and returns its index.
    pub(crate) fn add_end(&mut self, name: String) -> usize {
        assert!(!self.end_ids.contains_key(&name), "labrpc: an end called {name} exists already");
        self.end_ids.insert(name, self.ends.len());
        self.ends.push(EndState::default());
        self.ends.len() - 1
    }

    /// Returns the state of the client end with this name. Panics if there is no such end.
    pub(crate) fn end_state_mut(&mut self, end: &str) -> &mut EndState {
        let id = *self.end_ids.get(end).unwrap_or_else(|| panic!("labrpc: no end is called {end}"));
        &mut self.ends[id]
    }

    /// Returns the index of the slot for this server name, and creates the slot if necessary.
    fn find_or_create_slot(&mut self, name: String) -> usize {
        *self.slot_ids.entry(name).or_insert_with_key(|name| {
            self.slots.push((name.as_str().into(), None));
            self.slots.len() - 1
        })
    }

    /// Connects an end to a server name.
    pub(crate) fn connect_end(&mut self, end: &str, server: String) {
        self.end_state_mut(end).slot = Some(self.find_or_create_slot(server));
    }

    /// Returns the slot for the server with this name.
    pub(crate) fn server_slot_mut(&mut self, name: String) -> &mut Option<Arc<Server>> {
        let slot = self.find_or_create_slot(name);
        &mut self.slots[slot].1
    }

    /// Returns the slot, name and server that a request from this end would go to now. Returns
    /// `None` if the end is disabled or unconnected, or the server does not exist.
    pub(crate) fn current_destination(&self, end: usize) -> Option<(usize, Arc<str>, Arc<Server>)> {
        let end = &self.ends[end];
        let slot = end.slot.filter(|_| end.enabled)?;
        let (name, server) = self.server_at(slot);
        Some((slot, name, server?))
    }

    /// Returns the name of a slot, and the server that is currently in it.
    pub(crate) fn server_at(&self, slot: usize) -> (Arc<str>, Option<Arc<Server>>) {
        self.slots[slot].clone()
    }

    /// Returns the names of the sender and the receiver of an end's requests, for events.
    pub(crate) fn sender_and_receiver_names(&self, end: usize) -> (&str, &str) {
        (&self.ends[end].owner, self.server_name(end).unwrap_or("nobody"))
    }

    /// Describes a request of an end, or a reply to it, for a test's callback.
    pub(crate) fn message<'a>(
        &'a self,
        end: usize,
        bytes: &'a [u8],
        is_reply: bool,
    ) -> Message<'a> {
        let (caller, server) = self.sender_and_receiver_names(end);
        let (from, to) = if is_reply { (server, caller) } else { (caller, server) };
        Message { from, to, bytes, is_reply }
    }

    /// Returns the name of the server that an end is connected to.
    pub(crate) fn server_name(&self, end: usize) -> Option<&str> {
        Some(&self.slots[self.ends[end].slot?].0)
    }

    /// Returns whether a call in flight must fail, because its end is disabled or the server that
    /// received it has been removed or replaced.
    pub(crate) fn is_end_disabled_or_server_gone(
        &self,
        end: usize,
        slot: usize,
        server: &Arc<Server>,
    ) -> bool {
        let same = self.slots[slot].1.as_ref().is_some_and(|now| Arc::ptr_eq(now, server));
        !(self.ends[end].enabled && same)
    }

    /// If the test holds this end's messages back, returns a channel on which the message must
    /// wait.
    pub(crate) fn release_signal_if_held(
        &mut self,
        end: usize,
        direction: MessageDirection,
    ) -> Option<oneshot::Receiver<()>> {
        let held = self.ends[end].held.as_mut()?;
        let waiting = if direction == MessageDirection::Request {
            &mut held.requests
        } else {
            &mut held.replies
        };
        waiting.as_mut().map(|waiting| {
            let (release, released) = oneshot::channel();
            waiting.push(release);
            released
        })
    }

    /// Records an event if the caller has certainly chosen the call's deadline, so that a report can
    /// say that it is ignored. Deadlines cannot be enforced, because later in a run a chosen one
    /// looks like the default of a context that was created earlier.
    pub(crate) fn check_deadline(&self, call: &Call) {
        if call.context.deadline < self.earliest_default_deadline {
            tracing::trace!(target: "labrpc::deadline", "deadline");
        }
    }

    /// Counts a request. If there are too many, records an event that ends the run. Only senders
    /// with a name are counted, so the test itself may send any number of requests.
    pub(crate) fn check_request_rate(&mut self, call: &Call, method: &str) {
        let owner = &self.ends[call.end].owner;
        if owner.is_empty() {
            return;
        }
        let storm =
            self.pace.count_request(Instant::now(), || (owner.to_string(), method.to_owned()));
        if let Some((from, request, percent)) = storm {
            let requests = pace::REQUESTS_PER_MILLISECOND_MAX;
            tracing::trace!(target: "labrpc::storm", topic = "NET", requests, from, request, percent, "storm");
        }
    }
}

/// The decisions about each message, which come from the chooser or the random stream.
impl State {
    /// Decides what happens to a message, at random unless there is a [`Chooser`].
    pub(crate) fn decide_delivery(
        &mut self,
        request: &Option<Arc<str>>,
        direction: MessageDirection,
        modes: &FaultModes,
    ) -> DeliveryDecision {
        let drawn = self.random.decide_delivery(direction, modes);
        let lost = self
            .decide(request, direction, Chance::Lost, drawn.lost.then_some(Duration::ZERO), None)
            .is_some();
        let delay = self.decide(request, direction, Chance::Waits, drawn.delay, None);
        let (delay, may_be_copied) = match modes.faults {
            Some(_) => (Some(delay.unwrap_or_default()), true),
            // As in the course's labrpc, a call whose reply is lost fails without a delay.
            None => (delay.filter(|_| !lost || direction == MessageDirection::Request), !lost),
        };
        if direction == MessageDirection::Reply || !may_be_copied {
            return DeliveryDecision { lost, delay, copy: None };
        }
        DeliveryDecision {
            lost,
            delay,
            copy: self.decide(request, direction, Chance::Again, drawn.copy, None),
        }
    }

    /// Returns the delay after which a "lost" request still arrives, or `None` if it never arrives.
    pub(crate) fn decide_late_arrival(
        &mut self,
        request: &Option<Arc<str>>,
        modes: &FaultModes,
    ) -> Option<Duration> {
        if modes.faults.is_some() {
            return None;
        }
        let drawn = modes.late_requests.then(|| self.random.late_request_delay());
        self.decide(request, MessageDirection::Request, Chance::Again, drawn, None)
    }

    /// Returns the chooser's name for a request, if there is a chooser.
    pub(crate) fn request_name(&self, call: &Call, method: &str) -> Option<Arc<str>> {
        let chooser = self.chooser.as_ref()?;
        let (from, to) = self.sender_and_receiver_names(call.end);
        Some(chooser.name(from, to, method, &call.bytes))
    }

    /// Returns the chooser's decision about a request or its reply, or the random answer `drawn` if
    /// there is no chooser or the request has no name. `calm` is the answer if there are no faults.
    fn decide(
        &self,
        request: &Option<Arc<str>>,
        direction: MessageDirection,
        chance: Chance,
        drawn: Option<Duration>,
        calm: Option<Duration>,
    ) -> Option<Duration> {
        match (&self.chooser, request) {
            (Some(chooser), Some(request)) => chooser.decide(
                request,
                direction == MessageDirection::Reply,
                chance,
                Draw { drawn, calm },
            ),
            _ => drawn,
        }
    }

    /// Returns how long an undeliverable request takes to fail.
    pub(crate) fn failure_delay(&mut self, request: &Option<Arc<str>>, long: bool) -> Duration {
        let (drawn, usual) = (self.random.random_failure_delay(long), USUAL_FAILURE_DELAY);
        self.decide(request, MessageDirection::Request, Chance::Fails, Some(drawn), Some(usual))
            .unwrap_or(usual)
    }

    /// Returns how long a message takes on a healthy link.
    pub(crate) fn link_latency(
        &mut self,
        request: &Option<Arc<str>>,
        direction: MessageDirection,
    ) -> Duration {
        let drawn = self.random.random_link_latency(self.latency);
        let usual = if self.latency == Latency::Slow {
            USUAL_SLOW_LINK_LATENCY
        } else {
            USUAL_LINK_LATENCY
        };
        self.decide(request, direction, Chance::Takes, Some(drawn), Some(usual)).unwrap_or(usual)
    }
}
