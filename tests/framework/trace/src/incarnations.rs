//! Finds the events that a server's instance writes after it has crashed.
//!
//! A crash cuts the instance off from the network and from its storage, but its tasks may run a
//! little longer. It may then still report that it commits or leads, which has no effect on the run.

use rustc_hash::FxHashMap;

use crate::{Event, EventKind, Name, Trace};

/// What is known about the instances of one server.
#[derive(Default)]
struct Instances {
    is_down: bool,
    /// The incarnation that came up last, until it crashes.
    running: Option<u64>,
    crashed: Vec<u64>,
}

impl Instances {
    /// Observes one of the server's events, and returns whether a crashed instance wrote it.
    fn observe(&mut self, event: &Event) -> bool {
        let incarnation = event.number(Name::Incarnation);
        match event.kind() {
            EventKind::Crashes => {
                self.is_down = true;
                self.crashed.extend(self.running.take());
            }
            EventKind::Starts => self.is_down = false,
            EventKind::ComesUp => {
                // Isolated servers are separate processes, which may reuse a number.
                self.crashed.retain(|crashed| Some(*crashed) != incarnation);
                (self.is_down, self.running) = (false, incarnation);
            }
            // A new instance may write events before the test records its start, but it begins as
            // a follower.
            _ => {
                return incarnation.is_some_and(|number| self.crashed.contains(&number))
                    || self.is_down
                        && matches!(event.text(Name::Role), Some("leader" | "candidate"));
            }
        }
        false
    }
}

impl Trace {
    /// Returns the events that servers wrote after they had crashed, in the order of the trace.
    pub fn events_of_crashed_instances(&self) -> impl Iterator<Item = &Event> {
        let mut servers: FxHashMap<&str, Instances> = FxHashMap::default();
        self.events.iter().filter(move |event| {
            event
                .text(Name::Server)
                .is_some_and(|name| servers.entry(name).or_default().observe(event))
        })
    }

    /// Returns all other events, sorted by time. A page identifies an event by its index in this
    /// list. It omits the events `undeliverable`, which a page shows as the fates of messages.
    pub fn effective_events(&self) -> Vec<&Event> {
        let mut late = self.events_of_crashed_instances().peekable();
        let is_effective =
            |event: &&Event| late.next_if(|late| std::ptr::eq(*late, *event)).is_none();
        let mut order: Vec<&Event> = self.events.iter().filter(is_effective).collect();
        order.retain(|event| !event.is_undeliverable_notice());
        // On the real clock, threads may have written their events out of order.
        order.sort_by_key(|event| event.micros());
        order
    }
}
