//! The page's data, stored as columns of numbers with every string interned. 200,000 objects with
//! named fields would be ten times as large.

use std::{collections::HashMap, thread};

use serde::Serialize;

use super::{
    cuts::{self, LinkCut},
    lanes::{Lane, Lanes},
    messages::{Messages, Route},
    once::{Interner, Strings},
    spans::{self, Operation, Span},
    suspects::{self, Suspect},
};
use crate::{Event, EventKind, Fate, Name, TOPICS, Trace, fold};

/// The interned contents of events. Most events repeat the contents of others, including those of
/// other runs of the same test.
#[derive(Debug, Default, Serialize)]
pub struct Said {
    pub(super) strings: Strings,
    pub(super) rows: Interner<Row>,
    pub(super) states: Interner<State>,
    pub(super) fates: Interner<Fate>,
    pub(super) routes: Interner<Route>,
}

/// All data of the page except the interned contents, which are in [`Said`].
#[derive(Serialize)]
pub(super) struct Page {
    pub(super) part: String,
    pub(super) test: String,
    /// The seed as a string, because JavaScript's numbers cannot hold 64 bits.
    pub(super) seed: String,
    pub(super) clock: run_protocol::Clock,
    /// The numbers of the damaged lines, which the diagram omits.
    pub(super) broken: Vec<usize>,
    /// The number of events that servers wrote after their crash, which the diagram omits.
    pub(super) ineffective: usize,
    pub(super) lanes: Vec<Lane>,
    pub(super) topics: Vec<String>,
    pub(super) events: Events,
    pub(super) messages: Messages,
    pub(super) spans: Vec<Span>,
    pub(super) cuts: Vec<LinkCut>,
    pub(super) operations: Vec<Operation>,
    /// The event with which the test failed.
    pub(super) failure: Option<usize>,
    pub(super) suspects: Vec<Suspect>,
    pub(super) folds: Vec<Fold>,
    /// The path of the clients' history page, relative to this page.
    pub(super) history: Option<String>,
}

/// A range of events that only repeat earlier ones, including both ends.
#[derive(Serialize)]
pub(super) struct Fold {
    from: usize,
    to: usize,
    text: String,
}

/// The events of a run as columns. Each column has one element per event.
#[derive(Default, Serialize)]
pub(super) struct Events {
    /// Microseconds since the previous event.
    pub(super) t: Vec<u64>,
    /// The event's line number in the trace, minus that of the previous event.
    pub(super) line: Vec<i64>,
    /// The event's contents, as an index into [`Said::rows`].
    pub(super) row: Vec<usize>,
}

/// The contents of one event.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub(super) struct Row {
    topic: usize,
    /// The lane's index, or -1 if there is none.
    lane: i64,
    /// An index into [`Said::states`], or -1 if the event reports no state.
    state: i64,
    /// String indexes of the event's name in the trace, its label, and its remaining fields.
    name: usize,
    label: usize,
    detail: usize,
}

/// A server's Raft state as term, role, vote (-1 if it has not voted), commit index and last log
/// entries. The role and the entries are string indexes. `None` means that the value is unknown.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize)]
pub(super) struct State(u64, usize, Option<i64>, Option<u64>, Option<usize>);

impl Page {
    pub(super) fn new(trace: &Trace, history: Option<String>, said: &mut Said) -> Page {
        let order = trace.effective_events();
        let lanes = Lanes::new(trace);
        // Encoding and analysing the events take about equally long and the user waits for both, so
        // run them in parallel.
        let page = thread::scope(|scope| {
            let judged = scope.spawn(|| {
                (
                    find_suspects_and_folds(trace, &order),
                    spans::find_spans(order.iter().copied(), &lanes),
                    cuts::find_cuts_and_their_spans(&order, &lanes),
                )
            });
            let page = Page::new_without_analysis(trace, &order, &lanes, said);
            let ((suspects, folds), spans, (cuts, cut_spans)) =
                judged.join().expect("the analysis accepts any event");
            Page { suspects, folds, spans: [spans, cut_spans].concat(), cuts, history, ..page }
        });
        Page { lanes: lanes.list, ..page }
    }

    /// Builds the page from the raw events, without the analysis.
    fn new_without_analysis(
        trace: &Trace,
        order: &[&Event],
        lanes: &Lanes,
        said: &mut Said,
    ) -> Page {
        let (topics, topic) = intern_topics(order);
        Page {
            part: trace.header.part.clone(),
            test: trace.header.test.clone(),
            seed: trace.header.seed.to_string(),
            clock: trace.header.clock,
            broken: trace.broken.iter().map(|(line, _)| *line).collect(),
            ineffective: trace.events_of_crashed_instances().count(),
            messages: Messages::new(trace, order, lanes, said),
            spans: Vec::new(),
            cuts: Vec::new(),
            operations: spans::find_client_operations(order.iter().copied(), &mut said.strings),
            failure: suspects::index_of_failure_event(order),
            suspects: Vec::new(),
            folds: Vec::new(),
            history: None,
            lanes: Vec::new(),
            topics,
            events: event_columns(order, &topic, lanes, said),
        }
    }
}

/// Finds the suspect events and the ranges of repeated events.
fn find_suspects_and_folds(trace: &Trace, order: &[&Event]) -> (Vec<Suspect>, Vec<Fold>) {
    let suspects = suspects::find_suspect_events(trace, order);
    let folds =
        foldable_ranges(order, &suspects.iter().map(|suspect| suspect.at).collect::<Vec<_>>());
    (suspects, folds)
}

/// Ranges of repeated events that last fewer microseconds than this are not folded. For example,
/// the start of the servers is usually that short.
const FOLD_MICROS_MIN: u64 = 20_000;

/// Returns the ranges of repeated events that the page can fold. Events whose indexes are in `keys`
/// are never folded.
fn foldable_ranges(order: &[&Event], keys: &[usize]) -> Vec<Fold> {
    let folded = fold::fold_events(order, keys, |_| true).into_iter().filter_map(|row| match row {
        fold::Row::Folded(folded) => Some(folded),
        fold::Row::Event(_) => None,
    });
    let folds = folded.filter_map(|folded| {
        let (from, to) = (*folded.events.first()?, *folded.events.last()?);
        Some(Fold { from, to, text: folded.text })
    });
    folds
        .filter(|fold| order[fold.to].micros() - order[fold.from].micros() >= FOLD_MICROS_MIN)
        .collect()
}

/// Returns all topics, with the known ones before a student's own, and the topic index of each
/// event.
fn intern_topics(events: &[&Event]) -> (Vec<String>, Vec<usize>) {
    let mut topics = Strings::default();
    for topic in TOPICS {
        topics.intern(topic);
    }
    let of_events = events.iter().map(|event| topics.intern(event.topic())).collect();
    (topics.list, of_events)
}

/// Builds the event columns. `topics` holds the topic index of each event.
fn event_columns(events: &[&Event], topics: &[usize], lanes: &Lanes, said: &mut Said) -> Events {
    let (mut columns, Said { strings, rows, states, .. }) = (Events::default(), said);
    let (mut t, mut line, nothing) = (0, 0, strings.intern(""));
    let mut last_states: HashMap<&str, State> = HashMap::new();
    for (event, &topic) in events.iter().zip(topics) {
        columns.t.push(event.micros() - t);
        columns.line.push(index_to_i64(event.line) - line);
        (t, line) = (event.micros(), index_to_i64(event.line));
        let name = strings.intern(event.name());
        // A message's details are stored with the message.
        let is_message = event.is_message_step();
        let lane = lanes.lane_of_event(event);
        let (label, detail) = if is_message {
            (name, nothing)
        } else {
            let mut details = event.format_details();
            // The lane of a group does not show which of its servers wrote the event.
            if let Some(server) = event.text(Name::Server)
                && lane != lanes.lane_of_server(server)
            {
                details += &format!("server: {server}\n");
            }
            (strings.intern(&*event.label()), strings.intern(&*details))
        };
        let mut state = reported_raft_state(event, strings);
        if event.topic() == "CRASH" && event.kind() == EventKind::Crashes {
            // The role does not survive a crash, even if the next instance reports nothing.
            state = last_states.remove(event.server()).map(|State(term, _, vote, commit, log)| {
                State(term, strings.intern("unknown"), vote, commit, log)
            });
        } else if let Some(state) = &state {
            last_states.insert(event.server(), state.clone());
        }
        let state = state.map_or(-1, |state| index_to_i64(states.intern(&state)));
        let lane = lane.map_or(-1, index_to_i64);
        columns.row.push(rows.intern(&Row { topic, lane, state, name, label, detail }));
    }
    columns
}

/// Returns the Raft state that an event reports, or `None` if it has no term or no role.
fn reported_raft_state(event: &Event, strings: &mut Strings) -> Option<State> {
    let (term, role) = (event.number(Name::Term)?, event.text(Name::Role)?);
    let commit = event.number(Name::Commit);
    // `Event::text` would treat an empty log like one that is not reported.
    let log = event.fields.get(Name::Log.text()).and_then(|log| log.as_str());
    // An event without a `voted_for` field means "has not voted" only if it reports the whole
    // state, including the log. Otherwise the vote is unknown.
    let vote =
        event.number(Name::VotedFor).and_then(|vote| i64::try_from(vote).ok()).or(log.map(|_| -1));
    Some(State(term, strings.intern(role), vote, commit, log.map(|log| strings.intern(log))))
}

fn index_to_i64(number: usize) -> i64 {
    i64::try_from(number).expect("an index fits in an i64")
}
