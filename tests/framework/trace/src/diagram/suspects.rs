//! Finds the events that show a problem, which a reader looks for first.

use std::collections::HashSet;

use serde::Serialize;

use crate::{
    Event, EventKind, Trace,
    invariants::{
        Invariants,
        suspect::{BadEvent, find_non_linearizable_answer},
    },
    words::{DISPLAYED_VALUE_CHARACTERS_MAX, truncate_with_ellipsis},
};

/// An event that shows a problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Suspect {
    /// The event's index in time order.
    pub(super) at: usize,
    pub(super) why: String,
}

/// Returns the suspect events in time order: the first violation of each invariant, the operation
/// that cannot be linearized, and the test's failure. `order` holds the trace's events in time
/// order.
pub(super) fn find_suspect_events(trace: &Trace, order: &[&Event]) -> Vec<Suspect> {
    let (mut invariants, mut known) = (Invariants::default(), HashSet::new());
    let broken = trace.events.iter().enumerate().filter_map(|(event, fields)| {
        let violation =
            invariants.observe(fields).filter(|violation| known.insert(violation.rule))?;
        Some(BadEvent { event, why: violation.message() })
    });
    let placed =
        broken.chain(find_non_linearizable_answer(trace)).filter_map(|BadEvent { event, why }| {
            let at = order.iter().position(|other| other.line == trace.events[event].line)?;
            Some(Suspect { at, why: truncate_with_ellipsis(&why, DISPLAYED_VALUE_CHARACTERS_MAX) })
        });
    let mut found: Vec<Suspect> = placed.collect();
    found.extend(index_of_failure_event(order).map(|at| Suspect { at, why: order[at].label() }));
    found.sort_by_key(|suspect| suspect.at);
    // If an event was found for several reasons, keep only the first reason.
    found.dedup_by_key(|suspect| suspect.at);
    found
}

/// Returns the index of the event that says why the test failed.
pub(super) fn index_of_failure_event(order: &[&Event]) -> Option<usize> {
    order.iter().position(|event| {
        event.topic() == "TEST" && matches!(event.kind(), EventKind::Fails { .. })
    })
}
