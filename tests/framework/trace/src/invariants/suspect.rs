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

/// The server that a failure concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Suspect<'a> {
    /// The server that the referee has accused, or else the server or client that has panicked.
    pub server: &'a str,
    /// The time of the accusation or the panic. The test may have failed much later.
    pub micros: u64,
    /// The referee's message.
    pub accusation: Option<&'a str>,
}

impl<'a> Suspect<'a> {
    /// Reads the suspect from the event of a test's failure, if it has one.
    pub fn of(failure: &'a Event) -> Option<Self> {
        let EventKind::Fails { why, .. } = failure.kind() else { return None };
        let Some(server) = failure.text("suspect") else { return Self::of_stored_trace(why) };
        let micros = failure.number("accused_at").unwrap_or(failure.micros());
        Some(Self { server, micros, accusation: failure.text("accusation") })
    }

    /// Parses the failure's message in a trace of an earlier release, which lacks these fields.
    /// There the referee's line has the form `server 1 … (RULE), at 1.276 s`.
    fn of_stored_trace(why: &'a str) -> Option<Self> {
        let mut lines = why.lines();
        let first = lines.next()?;
        let earlier = lines.next().and_then(|it| it.strip_prefix(Failure::EARLIER_WARNING_PREFIX));
        let accusation = earlier.unwrap_or(first);
        let seconds: f64 = accusation.strip_suffix(" s")?.rsplit_once("), at ")?.1.parse().ok()?;
        // The time is rounded to milliseconds.
        let micros = ((seconds * 1e6) as u64).saturating_add(500);
        let server = accusation.strip_prefix("server ")?.split(' ').next()?;
        Some(Self { server, micros, accusation: Some(accusation) })
    }
}

/// If `found` is a test failure that follows an accusation of the referee, moves it back to the
/// accused server's last event at that time. Returns any other finding unchanged.
pub fn move_finding_to_cause(trace: &Trace, found: BadEvent) -> BadEvent {
    let failure = &trace.events[found.event];
    let earlier = Suspect::of(failure).and_then(|Suspect { server, micros, accusation }| {
        let is_before = |event: &Event| event.micros() <= micros && event.server() == server;
        let event = trace.events.iter().rposition(is_before)?;
        let why = accusation.filter(|_| micros < failure.micros())?.to_owned();
        Some(BadEvent { event, why })
    });
    earlier.unwrap_or(found)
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
