//! Follows which links between servers a partition or a schedule has cut.

use std::collections::BTreeSet;

use crate::{Event, EventKind};

/// The links that are cut at some moment of a run. A server that is disconnected as a whole has
/// events of its own, and does not appear here.
pub(crate) struct CutLinks<'a> {
    /// The servers by their numbers, which is how a partition names them. It is empty if the run has
    /// several groups, because the numbers are then ambiguous.
    numbered: &'a [&'a str],
    /// The sender and the receiver of each link that is cut.
    pub(crate) cut: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> CutLinks<'a> {
    pub(crate) fn new(numbered: &'a [&'a str]) -> Self {
        CutLinks { numbered, cut: BTreeSet::new() }
    }

    /// Observes an event, and returns whether it may have changed a link.
    pub(crate) fn observe(&mut self, event: &'a Event) -> bool {
        match event.kind() {
            EventKind::Link { from, to } => self.set(from, to, event.name() == "link cut"),
            // Connecting a server restores all of its links.
            EventKind::Connects => {
                self.cut.retain(|(from, to)| ![*from, *to].contains(&event.server()));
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

    /// Returns whether neither direction between two servers is cut.
    pub(crate) fn are_linked(&self, one: &str, other: &str) -> bool {
        !self.cut.contains(&(one, other)) && !self.cut.contains(&(other, one))
    }

    fn set(&mut self, from: &'a str, to: &'a str, is_cut: bool) {
        if is_cut {
            self.cut.insert((from, to));
        } else {
            self.cut.remove(&(from, to));
        }
    }

    /// Returns the servers in a list of numbers, such as `[0, 2]`.
    fn servers_of_side(&self, side: &str) -> Vec<&'a str> {
        let numbers: Vec<usize> = serde_json::from_str(side).unwrap_or_default();
        numbers.into_iter().filter_map(|number| self.numbered.get(number).copied()).collect()
    }
}
