//! Merges the events of all processes into one trace. `docs/src/trace.md` lists its events.

use std::collections::{BTreeMap, HashMap};

use serde_json::{Value, json};

use super::history::ProcessEvent;

/// A call that takes at least this many microseconds also gets an event at its beginning.
const LONG_CALL_MICROS: u64 = 500_000;

/// A process's name and its events.
pub(crate) type ProcessEvents = (String, Vec<ProcessEvent>);

/// Returns the events of the trace in order. The run began at `start`, in microseconds since 1970.
pub(crate) fn merge(processes: &[ProcessEvents], start: u64) -> Vec<Value> {
    let mut timeline = Timeline { start, ..Timeline::default() };
    for (process, events) in processes {
        for event in events {
            match (event.name.as_str(), event.fields["call"].as_u64()) {
                ("deliver", Some(call)) => drop(timeline.receivers.insert(call, process)),
                ("reply", Some(call)) => drop(timeline.replies.insert(call, contents(event))),
                _ => {}
            }
        }
    }
    let mut coordinator = "coordinator";
    for (process, events) in processes {
        if process.starts_with("coordinator") {
            coordinator = process;
        }
        timeline.add_process(process, events, coordinator);
    }
    let mut events = timeline.events;
    events.sort_by_key(|event| event["t"].as_u64());
    let mut numbers = HashMap::new();
    for call in events.iter_mut().filter_map(|event| event.get_mut("call")) {
        let next = numbers.len() + 1;
        *call = json!(*numbers.entry(call.as_u64()).or_insert(next));
    }
    events
}

/// Returns the requests of a process whose calls have not ended.
pub(crate) fn unanswered_requests(events: &[ProcessEvent]) -> Vec<&ProcessEvent> {
    let mut open = BTreeMap::new();
    for event in events {
        match event.name.as_str() {
            "send" => drop(open.insert(event.fields["call"].as_u64(), event)),
            "return" => drop(open.remove(&event.fields["call"].as_u64())),
            // The end of a call may be among the omitted events.
            "omitted" => open.clear(),
            _ => {}
        }
    }
    open.into_values().collect()
}

#[derive(Default)]
struct Timeline<'a> {
    start: u64,
    /// The process that has handled each call, if it has reported that.
    receivers: HashMap<u64, &'a str>,
    replies: HashMap<u64, String>,
    events: Vec<Value>,
}

impl Timeline<'_> {
    fn add(&mut self, at: u64, topic: &str, name: &str, mut fields: Value) {
        fields["t"] = at.saturating_sub(self.start).into();
        fields["target"] = "mapreduce".into();
        fields["topic"] = topic.into();
        fields["event"] = name.into();
        self.events.push(fields);
    }

    /// Adds the events of a process. A call that no process has received is shown as sent to
    /// `coordinator`.
    fn add_process(&mut self, process: &str, events: &[ProcessEvent], coordinator: &str) {
        let (mut requests, mut last_reduce) = (HashMap::new(), None::<usize>);
        for event @ ProcessEvent { at, name, fields } in events {
            let call = fields["call"].as_u64().unwrap_or_default();
            let mut own = fields.clone();
            own["server"] = process.into();
            match name.as_str() {
                "send" => {
                    let to = self.receivers.get(&call).copied().unwrap_or(coordinator);
                    let says = contents(event);
                    let method = says.split([' ', '(']).next().filter(|word| is_variant(word));
                    let method = method.unwrap_or("request");
                    let send = json!({
                        "call": call, "from": process, "to": to, "method": method, "says": says,
                    });
                    self.add(*at, "NET", "send", send);
                    requests.insert(call, event);
                }
                "deliver" => self.add(*at, "NET", "deliver", json!({ "call": call })),
                "reply" => {
                    self.add(*at, "NET", "reply", json!({ "call": call, "says": contents(event) }));
                }
                "return" => {
                    if let Some(request) = requests.remove(&call) {
                        self.add_end_of_call(process, call, request, event);
                    }
                }
                "map" => self.add(*at, "APP", name, own),
                "reduce" => {
                    last_reduce = Some(self.events.len());
                    self.add(*at, "APP", name, own);
                }
                "more reduces" => {
                    if let Some(index) = last_reduce.take() {
                        self.events[index]["more"] = fields["calls"].clone();
                    }
                }
                "print" => self.add(*at, "PRINT", "line", own),
                _ => self.add(*at, "PROC", name, own),
            }
        }
        for request in unanswered_requests(events) {
            self.add_wait(process, request);
        }
    }

    fn add_end_of_call(
        &mut self,
        process: &str,
        call: u64,
        request: &ProcessEvent,
        end: &ProcessEvent,
    ) {
        let waited = end.at.saturating_sub(request.at);
        if waited >= LONG_CALL_MICROS {
            self.add_wait(process, request);
        }
        let mut fields =
            json!({ "server": process, "request": contents(request), "waited": waited });
        if let Some(error) = end.fields["error"].as_str() {
            self.add(end.at, "NET", "drop", json!({ "call": call, "why": error }));
            fields["error"] = error.into();
        } else {
            self.add(end.at, "NET", "return", json!({ "call": call }));
            if let Some(reply) = self.replies.get(&call) {
                fields["reply"] = reply.as_str().into();
            }
        }
        self.add(end.at, "RPC", "ended", fields);
    }

    fn add_wait(&mut self, process: &str, request: &ProcessEvent) {
        let fields = json!({ "server": process, "request": contents(request) });
        self.add(request.at, "RPC", "waits", fields);
    }
}

/// Returns the message that an event reports. One that was cut short remains JSON text.
pub(crate) fn contents(event: &ProcessEvent) -> String {
    let text = event.fields["says"].as_str().unwrap_or_default();
    serde_json::from_str(text).map_or_else(|_| text.to_owned(), |value| format_like_rust(&value))
}

/// Formats a serialized value much like `Debug` would, for example as `Done { task: Map(0) }`.
fn format_like_rust(value: &Value) -> String {
    let list = |items: Vec<String>| items.join(", ");
    match value {
        Value::Null => "None".to_owned(),
        Value::String(name) if is_variant(name) => name.clone(),
        Value::Array(items) => format!("[{}]", list(items.iter().map(format_like_rust).collect())),
        Value::Object(fields) => match fields.iter().next() {
            None => "{}".to_owned(),
            Some((name, inner)) if fields.len() == 1 && is_variant(name) => {
                match format_like_rust(inner) {
                    inner if inner == "{}" => name.clone(),
                    inner if inner.starts_with('{') => format!("{name} {inner}"),
                    inner => format!("{name}({inner})"),
                }
            }
            Some(_) => {
                let field = |(name, value)| format!("{name}: {}", format_like_rust(value));
                format!("{{ {} }}", list(fields.iter().map(field).collect()))
            }
        },
        _ => value.to_string(),
    }
}

fn is_variant(name: &str) -> bool {
    name.starts_with(char::is_uppercase) && name.chars().all(char::is_alphanumeric)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_look_like_their_rust_values() {
        let value =
            json!({ "Done": { "file": "a b", "next": null, "tasks": [{ "Map": 0 }, "Wait"] } });
        assert_eq!(
            format_like_rust(&value),
            r#"Done { file: "a b", next: None, tasks: [Map(0), Wait] }"#
        );
    }

    #[test]
    fn a_call_is_joined_with_the_reply_from_another_process() {
        let event = |at, name, call: u64, says: &str| {
            ProcessEvent::new(at, name, json!({ "call": call, "says": says }))
        };
        let coordinator = vec![event(12, "deliver", 70, ""), event(13, "reply", 70, "\"Wait\"")];
        let worker = vec![
            event(11, "send", 70, "\"Ask\""),
            event(14, "return", 70, ""),
            event(15, "send", 71, "7"),
        ];
        let events = merge(&[("coordinator".into(), coordinator), ("worker 1".into(), worker)], 10);
        let names: Vec<_> = events.iter().filter_map(|event| event["event"].as_str()).collect();
        assert_eq!(names, ["send", "deliver", "reply", "return", "ended", "send", "waits"]);
        let ended = ["request", "reply", "waited", "t"].map(|field| events[4][field].clone());
        assert_eq!(ended, [json!("Ask"), json!("Wait"), json!(3), json!(4)]);
    }
}
