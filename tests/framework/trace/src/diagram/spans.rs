//! The periods in which a server leads, is a candidate or is down, and the duration of client
//! operations. `cuts` adds the periods in which a server is cut off or in a minority.

use std::collections::HashMap;

use serde::Serialize;

use super::{lanes::Lanes, once::Strings};
use crate::{Event, Name};

/// A period between two events. `to` is `None` if it lasts until the end of the trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Span {
    /// The kind of period: `leader`, `candidate`, `down` (crashed), `cut` (disconnected),
    /// `minority` (its links to a majority are cut), or for a process `paused` or `ended`.
    pub(super) kind: &'static str,
    pub(super) lane: usize,
    pub(super) from: usize,
    pub(super) to: Option<usize>,
    /// The term of a leader or candidate.
    pub(super) term: u64,
}

/// A client's operation, from its call to its return.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Operation {
    pub(super) client: usize,
    pub(super) text: usize,
    pub(super) from: usize,
    pub(super) to: Option<usize>,
}

/// The spans that have not ended yet, by lane.
#[derive(Default)]
struct OpenSpans {
    role: HashMap<usize, usize>,
    down: HashMap<usize, usize>,
}

/// Returns all spans, ordered by their start.
pub(super) fn find_spans<'a>(events: impl Iterator<Item = &'a Event>, lanes: &Lanes) -> Vec<Span> {
    let (mut spans, mut open) = (Vec::new(), OpenSpans::default());
    for (at, event) in events.enumerate() {
        if let Some(lane) = lanes.lane_of_server(event.server()) {
            update_spans(&mut spans, &mut open, (at, lane), event);
        }
    }
    spans
}

/// Opens and closes the spans of a server's lane as one of its events requires.
fn update_spans(
    spans: &mut Vec<Span>,
    open: &mut OpenSpans,
    (at, lane): (usize, usize),
    event: &Event,
) {
    let plain = |kind| Span { kind, lane, from: at, to: None, term: 0 };
    let is_process = event.topic() == "PROC";
    match event.name() {
        "paused" if is_process => begin_span(spans, &mut open.down, plain("paused")),
        "resumed" if is_process => end_open_span(spans, &mut open.down, lane, at),
        "exited" | "killed" if is_process => {
            end_open_span(spans, &mut open.down, lane, at);
            begin_span(spans, &mut open.down, plain("ended"));
        }
        "crash" => {
            // A crashed server is not a leader, whatever it last reported.
            end_open_span(spans, &mut open.role, lane, at);
            begin_span(spans, &mut open.down, plain("down"));
        }
        "start" => end_open_span(spans, &mut open.down, lane, at),
        _ => update_role_span(spans, &mut open.role, (at, lane), event),
    }
}

/// Ends the lane's leader or candidate span if the event reports another role or term, and opens a
/// new span if the server is then a leader or a candidate.
fn update_role_span(
    spans: &mut Vec<Span>,
    open: &mut HashMap<usize, usize>,
    (at, lane): (usize, usize),
    event: &Event,
) {
    let (Some(role), Some(term)) = (event.text(Name::Role), event.number(Name::Term)) else {
        return;
    };
    let kind = ["leader", "candidate"].into_iter().find(|kind| *kind == role);
    let now = open.get(&lane).map(|&span| (spans[span].kind, spans[span].term));
    if now != kind.map(|kind| (kind, term)) {
        end_open_span(spans, open, lane, at);
        if let Some(kind) = kind {
            begin_span(spans, open, Span { kind, lane, from: at, to: None, term });
        }
    }
}

/// Opens a span unless the lane already has one open. For example, a server that is down cannot
/// crash again.
fn begin_span(spans: &mut Vec<Span>, open: &mut HashMap<usize, usize>, span: Span) {
    open.entry(span.lane).or_insert_with(|| {
        spans.push(span);
        spans.len() - 1
    });
}

/// Ends the open span of `lane`, if it has one, at event `at`.
fn end_open_span(spans: &mut [Span], open: &mut HashMap<usize, usize>, lane: usize, at: usize) {
    if let Some(span) = open.remove(&lane) {
        spans[span].to = Some(at);
    }
}

/// Returns the clients' calls. Each client has at most one call in progress.
pub(super) fn find_client_operations<'a>(
    events: impl Iterator<Item = &'a Event>,
    strings: &mut Strings,
) -> Vec<Operation> {
    let (mut operations, mut open): (Vec<Operation>, HashMap<String, usize>) =
        (Vec::new(), HashMap::new());
    for (at, event) in events.enumerate().filter(|(_, event)| event.topic() == "CLIENT") {
        let client = event.text(Name::Client).unwrap_or("?");
        if event.name() == "call" {
            open.insert(client.to_owned(), operations.len());
            let (client, text) = (strings.intern(client), strings.intern(&*event.label()));
            operations.push(Operation { client, text, from: at, to: None });
        } else if let Some(operation) = open.remove(client) {
            operations[operation].to = Some(at);
        }
    }
    operations
}
