//! Selects the events to show.

use std::{collections::BTreeSet, fmt, ops::RangeInclusive};

use trace::{
    Event, Name, Trace,
    fold::{self, Row},
};

use crate::cli;

/// The requested conditions. An event must satisfy all of them.
pub(super) struct EventFilter {
    topics: Vec<String>,
    servers: Vec<String>,
    index: Option<u64>,
    term: Option<u64>,
    micros: Option<RangeInclusive<u64>>,
    messages: bool,
    unfolded: bool,
}

/// The error for a requested server that is not in the trace.
#[derive(Debug)]
pub(super) struct UnknownServer {
    name: String,
    known: Vec<String>,
}

impl fmt::Display for UnknownServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "no server is called {}; the servers in this trace are {}",
            self.name,
            self.known.join(", ")
        )
    }
}

impl std::error::Error for UnknownServer {}

impl EventFilter {
    /// Builds the filter from the options of `lab logs`.
    ///
    /// # Errors
    /// Fails if a requested server is not in the trace.
    pub(super) fn new(
        question: &cli::LogsArgs,
        trace: &Trace,
    ) -> Result<EventFilter, UnknownServer> {
        let known = trace.servers();
        if let Some(unknown) = question.server.iter().find(|name| !known.contains(name)) {
            return Err(UnknownServer { name: unknown.clone(), known });
        }
        let micros = |seconds: f64| (seconds.max(0.0) * 1e6) as u64;
        let around = |t: f64| micros(t - question.window)..=micros(t + question.window);
        Ok(EventFilter {
            topics: question.topic.clone(),
            servers: question.server.clone(),
            index: question.index,
            term: question.term,
            micros: question.around.map(around),
            messages: question.messages,
            unfolded: question.unfolded,
        })
    }

    /// Returns the servers that get a column.
    pub(super) fn servers(&self, trace: &Trace) -> Vec<String> {
        if self.servers.is_empty() { trace.servers() } else { self.servers.clone() }
    }

    /// Returns the rows to show, from top to bottom. Repetitive events are folded into summary
    /// rows, except for the events whose indices are in `keys`.
    pub(super) fn rows(&self, trace: &Trace, keys: &[usize]) -> Vec<Row> {
        if self.unfolded {
            let shown =
                trace.events.iter().enumerate().filter(|(_, event)| self.matches_event(event));
            return shown.map(|(index, _)| Row::Event(index)).collect();
        }
        fold::fold_events(&trace.events.iter().collect::<Vec<_>>(), keys, |event| {
            self.matches_event(event)
        })
    }

    /// Returns the note to print when no event is shown.
    pub(super) fn empty_result_note(&self, trace: &Trace) -> String {
        let there: BTreeSet<&str> = trace.events.iter().map(Event::topic).collect();
        let there = there.into_iter().collect::<Vec<_>>().join(", ");
        if trace.events.is_empty() {
            "note: this trace has no events".to_owned()
        } else if trace.events.iter().any(|event| self.matches_topic(event)) {
            "note: no event of this run matches the options".to_owned()
        } else {
            format!(
                "note: no event has the topic {}; the topics in this run are {there}. A solution can add events of its own: see docs/src/trace.md",
                self.topics.join(", ").to_uppercase()
            )
        }
    }

    /// Returns whether the event satisfies all conditions.
    fn matches_event(&self, event: &Event) -> bool {
        self.matches_topic(event)
            && self.matches_server(event)
            && self.matches_index(event)
            && self.matches_term(event)
            && self.matches_time_window(event)
    }

    /// Returns whether the event matches `--topic`. Network messages make up 90 % of a trace, so
    /// they match only if the user asks for them.
    fn matches_topic(&self, event: &Event) -> bool {
        if self.topics.is_empty() {
            self.messages || !event.is_message_step()
        } else {
            self.topics.iter().any(|topic| topic.eq_ignore_ascii_case(event.topic()))
        }
    }

    /// Returns whether the event matches `--server`.
    fn matches_server(&self, event: &Event) -> bool {
        let concerns = |name: &String| {
            [Name::Server, Name::From, Name::To]
                .iter()
                .any(|field| event.text(*field) == Some(name))
        };
        // An event without a server, such as a partition or the failure, concerns all servers.
        let general = event.server().is_empty() && !event.is_message_step();
        self.servers.is_empty() || general || self.servers.iter().any(concerns)
    }

    /// Returns whether the event matches `--index`.
    fn matches_index(&self, event: &Event) -> bool {
        let Some(wanted) = self.index else { return true };
        let last = [Name::To, Name::LastLogIndex, Name::Index]
            .into_iter()
            .find_map(|field| event.number(field));
        let in_range = event
            .number(Name::From)
            .is_some_and(|from| from <= wanted && last.is_some_and(|to| wanted <= to));
        in_range || event.number(Name::Index) == Some(wanted)
    }

    /// Returns whether the event matches `--term`.
    fn matches_term(&self, event: &Event) -> bool {
        self.term.is_none_or(|wanted| {
            [Name::Term, Name::CandidateTerm, Name::EntryTerm]
                .iter()
                .any(|field| event.number(*field) == Some(wanted))
        })
    }

    /// Returns whether the event is within the period given by `--around` and `--window`.
    fn matches_time_window(&self, event: &Event) -> bool {
        self.micros.as_ref().is_none_or(|range| range.contains(&event.micros()))
    }
}
