//! Helpers that build the traces for the tests of histories and diagnoses.

mod builder;
mod causes;
mod lines;
mod versioned_builder;

use run_protocol::{Clock, Symptom};
use serde_json::{Value, json};
use trace::{Header, VERSION};

use super::*;

fn call_event(t: u64, client: &str, op: &str, value: &str) -> Value {
    json!({"t": t, "topic": "CLIENT", "event": "call", "client": client, "op": op, "key": "0", "value": value})
}

fn answer_event(t: u64, client: &str, op: &str, output: &str) -> Value {
    json!({"t": t, "topic": "CLIENT", "event": "return", "client": client, "op": op, "key": "0", "output": output})
}

/// Returns the events of a client's request to a server, with or without a reply.
fn request_events(t: u64, number: u64, client: &str, server: &str, is_replied: bool) -> [Value; 2] {
    let end = if is_replied {
        json!({"t": t + 5, "topic": "NET", "event": "return", "call": number, "bytes": 1})
    } else {
        json!({"t": t + 5, "topic": "NET", "event": "drop", "call": number, "why": "reply lost"})
    };
    [
        json!({"t": t, "topic": "NET", "event": "send", "call": number, "from": client, "to": server, "method": "Kv.ask", "bytes": 9}),
        end,
    ]
}

/// Returns a configuration that assigns shard 8, which holds key 0, to this group.
fn configuration_event(t: u64, num: u64, owner: u64) -> Value {
    json!({"t": t, "topic": "SHARD", "event": "configuration", "num": num, "shards": format!("{:?}", [owner; 10])})
}

/// Returns the event in which a server learns of configuration `num`.
fn configuration_received_event(t: u64, server: &str, num: u64) -> Value {
    json!({"t": t, "topic": "SHARD", "event": "hears", "server": server, "num": num})
}

/// Returns the event in which a message carries the data of shard 8 from one server to another.
fn shard_transfer_event(t: u64, from: &str, to: &str) -> Value {
    json!({"t": t, "topic": "SHARD", "event": "carried", "server": from, "to": to, "shard": 8, "keys": "0", "bytes": 99})
}

/// Builds a trace of these events. Their times are in milliseconds, so that each time is
/// distinguishable in a message.
fn build_trace(events: &[Value]) -> Trace {
    let (part, test) = ("4B".into(), "TestMine".into());
    let header =
        Header { trace: VERSION, part, test, seed: 7, clock: Clock::Virtual, schedule: Vec::new() };
    let event = |fields: &Value| {
        let mut fields = fields.as_object().expect("an object").clone();
        for (_, time) in
            fields.iter_mut().filter(|(name, _)| ["t", "since", "until"].contains(&name.as_str()))
        {
            *time = json!(time.as_u64().expect("a time") * 1000);
        }
        format!("{}\n", Value::Object(fields))
    };
    let text =
        [header.to_line(), events.iter().map(event).collect::<String>().into_bytes()].concat();
    Trace::from_reader(&text[..]).expect("the trace has a header")
}

/// Returns the events of a Put at group 100, whose shards are then assigned to group 101.
fn put_then_move_events() -> Vec<Value> {
    let mut events = vec![
        configuration_event(1, 1, 100),
        configuration_received_event(2, "server-100-0", 1),
        call_event(10, "client 3", "Put", "a"),
    ];
    events.extend(request_events(11, 1, "client 3", "server-100-0", true));
    events.extend([
        answer_event(20, "client 3", "Put", ""),
        configuration_event(30, 2, 101),
        configuration_received_event(31, "server-100-1", 2),
    ]);
    events
}

/// Returns the events of a final, wrong read that returns `a` instead of `ab`.
fn wrong_read_events(number: u64, server: &str) -> Vec<Value> {
    let failure = json!({"t": 90, "topic": "TEST", "event": "failure", "why": "Get(0): expected:\nab\nreceived:\na\n", "symptom": "wrong_result"});
    let asked = request_events(82, number, "client 4", server, true);
    [
        &[call_event(81, "client 4", "Get", "")][..],
        &asked,
        &[answer_event(90, "client 4", "Get", "a"), failure],
    ]
    .concat()
}

/// A long history is shortened to its last lines and the lines about the shard's moves. The test
/// has twenty lines, of which the first few are about moves.
#[test]
fn shortening_keeps_the_last_lines_and_the_shard_moves() {
    let kept = |steps: usize| {
        let line = |event| Line { micros: 0, event, text: String::new(), is_step: event < steps };
        let lines: Vec<Line> = (0..20).map(line).collect();
        let all: Vec<&Line> = lines.iter().collect();
        last_lines_and_shard_moves(&all, 6).iter().map(|line| line.event).collect::<Vec<_>>()
    };
    assert_eq!(kept(0), [14, 15, 16, 17, 18, 19]);
    assert_eq!(kept(2), [0, 1, 16, 17, 18, 19]);
    assert_eq!(kept(9), [6, 7, 8, 17, 18, 19]);
}
