//! The state of a network: its ends, servers, modes and counters.

use std::{
    collections::HashMap,
    fmt,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicU64},
};

use tokio::sync::Notify;

use crate::{
    chooser::Chooser,
    faults::Modes,
    held::Held,
    observer::{Listener, Reader},
    pace::Pace,
    random::{Latency, Random},
    server::Server,
};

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
    pub(crate) random: Random,
    /// If set, makes the decisions that would otherwise be random.
    pub(crate) chooser: Option<Arc<dyn Chooser>>,
    pub(crate) reader: Option<Reader>,
    pub(crate) modes: Modes,
    pub(crate) closed: bool,
    /// The number of requests accepted so far.
    pub(crate) calls: u64,
    pub(crate) pace: Pace,
    pub(crate) ends: Vec<Port>,
    end_ids: HashMap<String, usize>,
    /// Each server name, with the server that currently has it. A name that an end is connected to
    /// has a slot even if there is no such server.
    slots: Vec<(Arc<str>, Option<Arc<Server>>)>,
    slot_ids: HashMap<String, usize>,
}

/// The network's state for one client end.
#[derive(Default)]
pub(crate) struct Port {
    pub(crate) enabled: bool,
    slot: Option<usize>,
    /// The server or client that sends through this end, for events. Empty if it has no name.
    pub(crate) owner: Arc<str>,
    pub(crate) listener: Option<Arc<dyn Listener>>,
    pub(crate) held: Held,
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
            random: Random::new(seed),
            chooser: None,
            reader: None,
            modes: Modes::default(),
            closed: false,
            calls: 0,
            pace: Pace::default(),
            ends: Vec::new(),
            end_ids: HashMap::new(),
            slots: Vec::new(),
            slot_ids: HashMap::new(),
        };
        Shared { total_bytes: AtomicU64::new(0), changed: Notify::new(), state: Mutex::new(state) }
    }

    /// Locks the state. Poisoning is ignored, because the panic that caused it has already failed
    /// the run, and a second panic here would hide it.
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Creates a disabled, unconnected end, and returns its index.
    pub(crate) fn add_end(&mut self, name: String) -> usize {
        assert!(!self.end_ids.contains_key(&name), "labrpc: an end called {name} exists already");
        self.end_ids.insert(name, self.ends.len());
        self.ends.push(Port::default());
        self.ends.len() - 1
    }

    /// Returns the end with this name.
    pub(crate) fn port(&mut self, end: &str) -> &mut Port {
        let id = *self.end_ids.get(end).unwrap_or_else(|| panic!("labrpc: no end is called {end}"));
        &mut self.ends[id]
    }

    fn slot_id(&mut self, name: String) -> usize {
        *self.slot_ids.entry(name).or_insert_with_key(|name| {
            self.slots.push((name.as_str().into(), None));
            self.slots.len() - 1
        })
    }

    /// Connects an end to a server name.
    pub(crate) fn bind(&mut self, end: &str, server: String) {
        self.port(end).slot = Some(self.slot_id(server));
    }

    /// Returns the slot for the server with this name.
    pub(crate) fn server(&mut self, name: String) -> &mut Option<Arc<Server>> {
        let slot = self.slot_id(name);
        &mut self.slots[slot].1
    }

    /// Returns the slot, name and server that a request from this end would go to now. Returns
    /// `None` if the end is disabled or unconnected, or the server does not exist.
    pub(crate) fn route(&self, end: usize) -> Option<(usize, Arc<str>, Arc<Server>)> {
        let port = &self.ends[end];
        let slot = port.slot.filter(|_| port.enabled)?;
        let (name, server) = self.server_at(slot);
        Some((slot, name, server?))
    }

    /// Returns the name of a slot, and the server that is currently in it.
    pub(crate) fn server_at(&self, slot: usize) -> (Arc<str>, Option<Arc<Server>>) {
        self.slots[slot].clone()
    }

    /// Returns the names of the sender and the receiver of an end's requests, for events.
    pub(crate) fn both_sides(&self, end: usize) -> (&str, &str) {
        (&self.ends[end].owner, self.server_name(end).unwrap_or("nobody"))
    }

    /// Returns the name of the server that an end is connected to.
    pub(crate) fn server_name(&self, end: usize) -> Option<&str> {
        Some(&self.slots[self.ends[end].slot?].0)
    }

    /// Returns whether a call in flight must fail, because its end is disabled or the server that
    /// received it has been removed or replaced.
    pub(crate) fn is_dead(&self, end: usize, slot: usize, server: &Arc<Server>) -> bool {
        let same = self.slots[slot].1.as_ref().is_some_and(|now| Arc::ptr_eq(now, server));
        !(self.ends[end].enabled && same)
    }
}
