//! Follows which servers are disconnected, and which links between servers are cut.

use std::collections::BTreeSet;

use crate::{Event, EventKind};

/// The state of the links at some moment of a run. A link is a sender and a receiver.
#[derive(Default)]
pub struct CutLinks<'a> {
    /// The servers by their numbers, which is how a partition names them. It is empty if the run has
    /// several groups, because the numbers are then ambiguous.
    numbered: &'a [&'a str],
    /// The links that were cut one by one, or by a partition.
    cut: BTreeSet<(&'a str, &'a str)>,
    /// The servers that were disconnected as a whole.
    disconnected: BTreeSet<&'a str>,
    /// The links that were restored since either of their servers was last disconnected.
    opened: BTreeSet<(&'a str, &'a str)>,
    /// The servers that the observed events have named.
    seen: BTreeSet<&'a str>,
}

impl<'a> CutLinks<'a> {
    pub(crate) fn new(numbered: &'a [&'a str]) -> Self {
        CutLinks { numbered, ..CutLinks::default() }
    }

    /// Observes an event, and returns whether it may have changed a link.
    pub fn observe(&mut self, event: &'a Event) -> bool {
        let server = event.server();
        let is_first = self.seen.insert(server);
        match event.kind() {
            EventKind::Link { from, to } => self.set(from, to, event.name() == "link cut"),
            // A harness disconnects a server before it first starts it, which is not a fault.
            EventKind::Disconnects if !is_first => {
                self.disconnected.insert(server);
                self.opened.retain(|&(from, to)| from != server && to != server);
            }
            // Connecting a server restores its links to all connected servers.
            EventKind::Connects => {
                self.disconnected.remove(server);
                self.cut.retain(|&(from, to)| from != server && to != server);
            }
            EventKind::Partition { one, other } => {
                let sides = [one, other].map(|side| self.servers_of_side(side));
                for side in &sides {
                    for peer in sides.iter().flatten() {
                        side.iter().for_each(|server| self.set(server, peer, !side.contains(peer)));
                    }
                }
            }
            _ => return false,
        }
        true
    }

    /// Returns whether a server is disconnected, and none of its links has been restored since.
    pub fn is_cut_off(&self, server: &str) -> bool {
        self.disconnected.contains(server)
            && self.opened.iter().all(|&(from, to)| from != server && to != server)
    }

    /// Returns whether a link is cut for another reason than that one of its servers is cut off.
    pub(crate) fn is_cut(&self, from: &str, to: &str) -> bool {
        let has_few_links = |name| self.disconnected.contains(name) && !self.is_cut_off(name);
        self.cut.contains(&(from, to))
            || from != to
                && [from, to].into_iter().any(has_few_links)
                && !self.opened.contains(&(from, to))
    }

    fn set(&mut self, from: &'a str, to: &'a str, is_cut: bool) {
        if is_cut {
            self.cut.insert((from, to));
            self.opened.remove(&(from, to));
        } else if from != to {
            self.cut.remove(&(from, to));
            self.opened.insert((from, to));
        }
    }

    /// Returns the servers in a list of numbers, such as `[0, 2]`.
    fn servers_of_side(&self, side: &str) -> Vec<&'a str> {
        let numbers: Vec<usize> = serde_json::from_str(side).unwrap_or_default();
        numbers.into_iter().filter_map(|number| self.numbered.get(number).copied()).collect()
    }
}
