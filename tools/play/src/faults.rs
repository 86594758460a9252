//! The faults that the page offers for a run, at each point where a new kind of message is sent or
//! a server's state changes.

use std::collections::{BTreeMap, HashMap, HashSet};

use run_protocol::course::{self, Edition};
use serde::Serialize;
use trace::{Event, EventKind, Message, Messages, Name, Trace};

/// If the same kind of event keeps repeating, its faults are offered once per interval of this many
/// milliseconds.
const REPEAT_OFFER_INTERVAL_MS: u64 = 1000;
/// The maximum number of message faults offered for one run. The same limit applies separately to
/// server faults.
const FAULTS_PER_CATEGORY_MAX: usize = 200;

/// A fault and its time, in milliseconds on the run's clock.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Fault {
    pub(crate) at_ms: u64,
    /// The fault's line in a schedule.
    pub(crate) line: String,
}

/// The actions that a test's page offers besides network faults and permanent crashes. A page offers
/// nothing for which the learner would have to write a later part.
#[derive(Clone, Copy, Serialize)]
pub(crate) struct OfferedActions {
    /// Whether a server can restart, which needs persistence.
    restarts: bool,
    /// Whether a client can send requests, which needs a log.
    requests: bool,
    /// Whether those requests are commands for one of Raft's servers.
    raft_commands: bool,
}

impl OfferedActions {
    pub(crate) fn of_test(part: &str, test: &str) -> Self {
        let lab = course::lab_of_part(part);
        let step = lab.steps().find(|step| step.contains_test(part, test));
        let step = step.and_then(|step| step.in_edition(Edition::Spring2022)).map(|step| step.name);
        let (restarts, requests) = (!matches!(step, Some("2A" | "2B")), step != Some("2A"));
        OfferedActions { restarts, requests, raft_commands: requests && lab.solution == "raft" }
    }
}

/// Returns all faults to offer, in time order. `command` is the next command that a client would
/// submit to a leader in Lab 2.
pub(crate) fn faults_to_offer(trace: &Trace, command: char) -> Vec<Fault> {
    let mut order: Vec<&Event> = trace.events.iter().collect();
    order.sort_by_key(|event| event.micros());
    let actions = OfferedActions::of_test(&trace.header.part, &trace.header.test);
    let (command, can_restart) = (actions.raft_commands.then_some(command), actions.restarts);
    let has_snapshots = order.iter().any(|event| event.topic() == "SNAP");
    let mut faults =
        FaultCollector { command, can_restart, has_snapshots, ..FaultCollector::default() };
    let messages = Messages::new(order.iter().copied());
    // All events of one millisecond happen before any fault can be injected.
    for tick in order.chunk_by(|one, other| event_time_ms(one) == event_time_ms(other)) {
        for event in tick {
            match messages.message_of_event(event) {
                Some(message) => {
                    faults.offer_message_faults(event, message, event_time_ms(order[message.sent]));
                }
                None => faults.update_server_state(event),
            }
        }
        faults.offer_server_faults(event_time_ms(tick[0]));
    }
    let mut all =
        [sample_faults_evenly(faults.messages), sample_faults_evenly(faults.server_faults)]
            .concat();
    all.sort();
    all
}

/// Returns at most `FAULTS_PER_CATEGORY_MAX` of the faults. If there are more, an evenly spaced
/// sample of each kind is kept. `found` contains pairs of a kind and a fault.
fn sample_faults_evenly(found: Vec<(String, Fault)>) -> Vec<Fault> {
    let mut counts: HashMap<String, usize> = HashMap::new();
    found.iter().for_each(|(kind, _)| *counts.entry(kind.clone()).or_default() += 1);
    let fits = |most: &usize| {
        counts.values().map(|count| count.min(most)).sum::<usize>() <= FAULTS_PER_CATEGORY_MAX
    };
    let most = (1..=found.len()).rev().find(fits).unwrap_or(1);
    let mut seen: HashMap<String, usize> = HashMap::new();
    let is_kept = |(kind, fault): (String, Fault)| {
        let (count, place) = (counts[&kind], seen.entry(kind).or_default());
        *place += 1;
        // Keep a constant fraction of the faults seen so far.
        (count <= most || *place * most / count > (*place - 1) * most / count).then_some(fault)
    };
    found.into_iter().filter_map(is_kept).collect()
}

fn event_time_ms(event: &Event) -> u64 {
    event.micros() / 1000
}

/// A server's current state.
#[derive(Default)]
struct ServerState {
    is_down: bool,
    is_cut: bool,
    leads: bool,
}

/// Collects the faults to offer while the events of a run are visited in time order.
#[derive(Default)]
struct FaultCollector<'a> {
    /// The message faults, each with its kind. `server_faults` holds the server faults in the same
    /// way.
    messages: Vec<(String, Fault)>,
    server_faults: Vec<(String, Fault)>,
    command: Option<char>,
    can_restart: bool,
    /// Whether servers take snapshots. Their use shows only if a crashed server starts again.
    has_snapshots: bool,
    servers: BTreeMap<&'a str, ServerState>,
    /// The kinds of faults that have been offered since a server last changed, each with the number
    /// of the `REPEAT_OFFER_INTERVAL_MS` interval in which it was offered.
    offered: HashSet<(String, u64)>,
}

impl<'a> FaultCollector<'a> {
    /// Updates the state of the server that this event is about.
    fn update_server_state(&mut self, event: &'a Event) {
        let Some(server) = event.text(Name::Server) else { return };
        let known = self.servers.entry(server).or_default();
        match event.kind() {
            EventKind::Crashes => *known = ServerState { is_down: true, ..ServerState::default() },
            EventKind::Starts => known.is_down = false,
            EventKind::Disconnects => known.is_cut = true,
            EventKind::Connects => known.is_cut = false,
            _ => known.leads = event.text(Name::Role).map_or(known.leads, |role| role == "leader"),
        }
        // Offer all faults again, because they may have different consequences in the new state.
        self.offered.clear();
    }

    /// Offers the faults that can affect this request or reply: loss, delay and duplication.
    fn offer_message_faults(&mut self, event: &Event, message: &Message<'_>, sent_ms: u64) {
        let (name, kind) =
            (message.name(), format!("{} from {} to {}", message.method, message.from, message.to));
        // Only delivered messages can be lost. Duplicates matter only for clients' requests, which
        // must be applied once.
        let actions = if message.from.starts_with("client ") { 3 } else { 2 };
        let (about, kind, at_ms, actions) = match event.name() {
            "deliver" => (name, kind, sent_ms, actions),
            "reply" => {
                (format!("reply to {name}"), format!("reply to {kind}"), event_time_ms(event), 2)
            }
            _ => return,
        };
        if self.offered.insert((kind.clone(), at_ms / REPEAT_OFFER_INTERVAL_MS)) {
            for action in &["lost", "waits 1000 ms", "again after 400 ms"][..actions] {
                self.messages.push((
                    format!("{kind}{action}"),
                    Fault { at_ms, line: format!("{about}: {action}") },
                ));
            }
        }
    }

    /// Offers the server faults that are possible in the next millisecond.
    fn offer_server_faults(&mut self, now: u64) {
        // At time 0 the servers are still starting.
        if now == 0 || !self.offered.insert((String::new(), now / REPEAT_OFFER_INTERVAL_MS)) {
            return;
        }
        let at_ms = now + 1;
        for (name, server) in &self.servers {
            let actions: &[&str] = match server {
                ServerState { is_down: true, .. } if self.can_restart => &["restart"],
                ServerState { is_down: true, .. } => &[],
                ServerState { is_cut: true, .. } => &["crash", "reconnect"],
                _ if self.has_snapshots => &["crash", "crash for 500 ms", "cut"],
                _ => &["crash", "cut"],
            };
            for action in actions {
                let line = format!("{name} at {at_ms} ms: {action}");
                self.server_faults.push((format!("{name}{action}"), Fault { at_ms, line }));
            }
            if let Some(command) = self.command.filter(|_| server.leads) {
                let line = format!("client at {at_ms} ms: calls start {command} on {name}");
                self.server_faults.push(("calls".to_owned(), Fault { at_ms, line }));
            }
        }
    }
}
