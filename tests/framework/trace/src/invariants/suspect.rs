//! Finds the first bad event by running this crate's checks on a recorded trace.
//!
//! Only the events are checked, so a trace without a finding proves nothing. But an event found
//! here is wrong in itself, whatever the test reported and however much later it did so.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use run_protocol::{Clock, Failure};

use crate::{Event, EventKind, Trace, invariants::Invariants};

/// The prefix of a finding that only repeats the test's failure.
static TEST_FAILURE_PREFIX: &str = "here the test noticed: ";

/// A bad event and the reason why it is bad.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadEvent {
    /// Index of the event among [`Trace::events`].
    pub event: usize,
    /// What is wrong with it, and where the paper says so.
    pub why: String,
}

/// Returns the first event that violates an invariant, or else the first client answer that is not
/// linearizable, or else the event at which the test failed. Returns `None` if there is no such
/// event.
pub fn find_first_bad_event(trace: &Trace) -> Option<BadEvent> {
    let mut invariants = Invariants::default();
    trust_announced_saves(&mut invariants, trace);
    let broken = trace.events.iter().enumerate().find_map(|(event, fields)| {
        let violation = invariants.observe(fields)?;
        Some(BadEvent { event, why: violation.message() })
    });
    broken.or_else(|| find_non_linearizable_answer(trace)).or_else(|| test_failure_finding(trace))
}

/// If `found` is a test failure that quotes the referee, moves it back to the last event of the
/// accused server at the time that the referee gives. Returns any other finding unchanged. The
/// referee ends its line of a failure message with that time (`…, at 1.276 s`), which may be long
/// before the test noticed.
pub fn move_finding_to_cause(trace: &Trace, found: BadEvent) -> BadEvent {
    let earlier = || {
        let mut lines = found.why.strip_prefix(TEST_FAILURE_PREFIX)?.lines();
        let first = lines.next()?;
        // Use only a rule that the referee found broken, and not one of its suspicions, because a
        // suspicion does not prove that any event is wrong.
        let cause = lines
            .next()
            .and_then(|line| line.strip_prefix(Failure::EARLIER_WARNING_PREFIX))
            .unwrap_or(first);
        let seconds: f64 = cause.strip_suffix(" s")?.rsplit_once("), at ")?.1.parse().ok()?;
        // The time is rounded to milliseconds.
        let micros = ((seconds * 1e6) as u64).saturating_add(500);
        let server = cause.strip_prefix("server ")?.split(' ').next()?;
        let event = trace
            .events
            .iter()
            .rposition(|event| event.micros() <= micros && event.server() == server)?;
        (micros < trace.events[found.event].micros())
            .then(|| BadEvent { event, why: cause.to_owned() })
    };
    earlier().unwrap_or(found)
}

/// Returns the answer that makes a history non-linearizable. The test checks the history only at
/// its end, long after that answer.
pub fn find_non_linearizable_answer(trace: &Trace) -> Option<BadEvent> {
    let found = trace.events.iter().find_map(|event| match event.kind() {
        EventKind::NotLinearizable { client, op, until, .. } => {
            Some((format!("client {client}"), op, until))
        }
        _ => None,
    });
    let (name, op, until) = found?;
    let is_answer = |event: &Event| {
        event.micros() == until
            && matches!(event.kind(), EventKind::IsAnswered { client, .. } if client == name)
    };
    let event = trace.events.iter().position(is_answer)?;
    Some(BadEvent { event, why: format!("not linearizable: {name}, {op}") })
}

/// Makes every announced save count as saved immediately, because a recorded run has no storage to
/// confirm it. This is skipped on the real clock, where threads may have written events out of
/// order and the timing of votes is too uncertain.
fn trust_announced_saves(invariants: &mut Invariants, trace: &Trace) {
    let saves = trace.events.iter().any(|event| event.topic() == "PERSIST");
    if !saves || trace.header.clock == Clock::Real {
        return;
    }
    invariants.mark_run_as_recorded();
    for server in trace.servers() {
        let looked_at = AtomicU64::new(0);
        invariants.register_storage(
            &server,
            Arc::new(move || (looked_at.fetch_add(1, Ordering::Relaxed) + 1).into()),
        );
    }
}

/// Returns the event at which the test failed, as a finding.
fn test_failure_finding(trace: &Trace) -> Option<BadEvent> {
    trace.events.iter().enumerate().find_map(|(event, fields)| match fields.kind() {
        EventKind::Fails { why, .. } => {
            Some(BadEvent { event, why: format!("{TEST_FAILURE_PREFIX}{why}") })
        }
        _ => None,
    })
}
