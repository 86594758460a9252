//! Shows what servers without `status()` did, by turning their messages into events.

use std::collections::HashMap;

use referee::ExchangeMeaning;
use serde_json::{Value, json};
use trace::{Event, Name, Trace};

use crate::explaining::exchanges::Exchange;

/// Adds an event for each request with its reply, and for each commit index that a leader sends
/// for the first time. Does nothing if the servers report their own state.
pub(super) fn add_events_from_messages(trace: &mut Trace) {
    if trace.has_processes() || trace.events.iter().any(|it| it.number(Name::Commit).is_some()) {
        return;
    }
    let (mut added, mut commits) = (Vec::new(), HashMap::new());
    for exchange in Exchange::all(&trace.events) {
        let (message, request) = (exchange.message, exchange.request());
        let mut add = |at: usize, mut fields: Value| {
            fields["t"] = trace.events[at].micros().into();
            let Value::Object(mut fields) = fields else { unreachable!("an event is an object") };
            fields.retain(|_, value| !value.is_null());
            added.push(Event { line: trace.events[at].line, fields: fields.into() });
        };
        let numbers = request.numbers();
        if let Some(index) = numbers.and_then(|it| it.commit)
            && index > commits.insert(message.from, index).unwrap_or(0)
        {
            let server = message.from;
            let event =
                json!({"topic": "COMMIT", "event": "announced", "server": server, "index": index});
            add(message.sent, event);
        }
        let topic = match request.meaning("") {
            Some(ExchangeMeaning::Vote { .. }) => "VOTE",
            Some(ExchangeMeaning::Append { .. }) => "LOG",
            Some(ExchangeMeaning::Snapshot) => "SNAP",
            None => "RPC",
        };
        let (first, last) = numbers.and_then(|it| it.entries).unzip();
        let event = json!({
            "topic": topic,
            "event": format!("{} → {} {}", message.from, message.to, exchange.text()),
            "server": if message.delivered.is_some() { message.to } else { message.from },
            "term": numbers.map(|it| it.term), "from": first, "last_log_index": last,
        });
        add(message.replied.or(message.delivered).unwrap_or(message.sent), event);
    }
    trace.events.extend(added);
    trace.events.sort_by_key(|event| event.line);
}
