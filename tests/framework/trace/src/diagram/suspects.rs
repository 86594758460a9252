//! Which events are wrong: what the reader looks for first.

use std::collections::HashSet;

use serde::Serialize;

use super::label::cut;
use crate::{
    Event, Trace,
    invariants::{
        Invariants,
        suspect::{Finding, misfit},
    },
};

/// Characters of a reason.
const WHY_MAX: usize = 300;

/// An event with which something is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Suspect {
    /// Its place in the order of time.
    pub(super) at: usize,
    pub(super) why: String,
}

/// All of them in the order of time: the first event that breaks each promise, the operation that fits into no order, and the one with which
/// the test failed. `order` has the trace's events in the order of time.
pub(super) fn suspects(trace: &Trace, order: &[&Event]) -> Vec<Suspect> {
    let mut found: Vec<Suspect> = broken(trace)
        .into_iter()
        .filter_map(|(line, why)| {
            Some(Suspect { at: order.iter().position(|event| event.line == line)?, why })
        })
        .collect();
    found.extend(history(trace, order));
    found.extend(failure(order));
    found.sort_by_key(|suspect| suspect.at);
    // Who has found the promise broken while the run went on has ended it there.
    found.dedup_by(|later, earlier| later.at == earlier.at);
    found
}

/// The event that says which operation fits into no order.
pub(super) fn not_linearizable(trace: &Trace) -> Option<&Event> {
    trace.events.iter().find(|event| event.topic() == "TEST" && event.name() == "not linearizable")
}

/// The place of the event that says why the test failed.
pub(super) fn failed(order: &[&Event]) -> Option<usize> {
    order.iter().position(|event| event.topic() == "TEST" && event.name() == "failure")
}

/// Lines that break a promise, and how. Of each promise only the first: what comes later is its echo.
fn broken(trace: &Trace) -> Vec<(usize, String)> {
    let (mut invariants, mut known) = (Invariants::default(), HashSet::new());
    let violations = trace.events.iter().filter_map(|event| Some((event.line, invariants.observe(event)?)));
    let first = violations.filter(|(_, violation)| known.insert(violation.rule));
    first.map(|(line, violation)| (line, cut(&violation.message(), WHY_MAX))).collect()
}

/// The answer of that operation.
fn history(trace: &Trace, order: &[&Event]) -> Option<Suspect> {
    let Finding { event, why } = misfit(trace)?;
    let at = order.iter().position(|other| other.line == trace.events[event].line)?;
    Some(Suspect { at, why: cut(&why, WHY_MAX) })
}

fn failure(order: &[&Event]) -> Option<Suspect> {
    let at = failed(order)?;
    Some(Suspect { at, why: super::label::short(order[at]) })
}
