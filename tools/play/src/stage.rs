//! The facts that only the animated picture of the servers shows: what each message says, and who
//! has each shard. Messages and events are numbered as in the diagram.

use std::collections::HashMap;

use referee::{ExchangeMeaning, RecordedMessage};
use run_protocol::schedule::{DecisionOutcome, Schedule, ScheduleAction};
use serde::Serialize;
use trace::{
    Messages, Name, Trace,
    shards::{Holding, ShardState, ShardTable, shard_tables},
};

/// The facts about one run.
#[derive(Debug, Default, Serialize)]
pub(crate) struct StageFacts {
    /// The captions of each request and of its reply. A caption is empty if the message does not
    /// show what it means.
    captions: Vec<(&'static str, &'static str)>,
    shard_tables: Vec<Table>,
    /// The name that the schedule has for `client 0`, `client 1` and so on.
    client_names: Vec<String>,
}

/// A [`ShardTable`] as the page draws it.
#[derive(Debug, Serialize)]
struct Table {
    at: usize,
    num: u64,
    shards: Vec<Shard>,
}

#[derive(Debug, Serialize)]
struct Shard {
    owner: u64,
    /// Whether the owner has the data, or needs none.
    is_in_place: bool,
    description: String,
}

impl StageFacts {
    /// `outcomes` are those of the decisions in the run's schedule.
    pub(crate) fn new(trace: &Trace, outcomes: &[DecisionOutcome]) -> Self {
        let mut schedule = Schedule::parse(&trace.header.schedule.join("\n")).unwrap_or_default();
        // A test that ignores the schedule's calls has clients of its own.
        let mut results = schedule.decisions().iter().zip(outcomes);
        if !results.any(|(it, outcome)| {
            it.verb == ScheduleAction::Calls && *outcome != DecisionOutcome::Unreached
        }) {
            schedule = Schedule::default();
        }
        let events = trace.effective_events();
        let contents = |at: usize| events[at].text(Name::Says).unwrap_or_default();
        // Most messages are repeated heartbeats, so each different exchange is read only once.
        let mut known = HashMap::new();
        let messages = Messages::new(events.iter().copied()).list.into_iter();
        let exchanges = messages.map(|message| {
            let request = RecordedMessage { method: message.method, text: contents(message.sent) };
            let reply = message.replied.map_or("", contents);
            let exchange = (request.method, request.text, reply);
            *known.entry(exchange).or_insert_with(|| captions(request.meaning(reply)))
        });
        let table = |ShardTable { at, num, shards }| Table {
            at,
            num,
            shards: shards.into_iter().map(Shard::new).collect(),
        };
        StageFacts {
            captions: exchanges.collect(),
            shard_tables: shard_tables(&events).into_iter().map(table).collect(),
            client_names: schedule.client_names().into_iter().map(str::to_owned).collect(),
        }
    }
}

impl Shard {
    fn new(state: ShardState) -> Self {
        let is_in_place = matches!(state.holding, Holding::Held | Holding::NothingToMove);
        Shard { owner: state.owner, is_in_place, description: state.to_string() }
    }
}

/// Returns the captions of a request and of its reply.
fn captions(meaning: Option<ExchangeMeaning>) -> (&'static str, &'static str) {
    let either = |fact: Option<bool>, yes, no| fact.map_or("", |fact| if fact { yes } else { no });
    match meaning {
        Some(ExchangeMeaning::Vote { is_granted }) => {
            ("vote for me", either(is_granted, "my vote", "no vote"))
        }
        Some(ExchangeMeaning::Append { entries, is_accepted }) => (
            either(entries.map(|count| count > 0), "write this", "I lead"),
            either(is_accepted, "ok", "refused"),
        ),
        Some(ExchangeMeaning::Snapshot) => ("take this snapshot", ""),
        None => ("", ""),
    }
}
