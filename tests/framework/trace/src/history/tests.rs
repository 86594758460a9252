//! Tests the diagnoses of keys, shards and clients on Lab 4B traces with known bugs.

mod blame;
mod causes;
mod lines;
mod waiting;

use protocol::Clock;
use serde_json::{Value, json};

use super::*;
use crate::{Event, Header, VERSION};

fn call(t: u64, client: &str, op: &str, value: &str) -> Value {
    json!({"t": t, "topic": "CLIENT", "event": "call", "client": client, "op": op, "key": "0", "value": value})
}

fn answer(t: u64, client: &str, op: &str, output: &str) -> Value {
    json!({"t": t, "topic": "CLIENT", "event": "return", "client": client, "op": op, "key": "0", "output": output})
}

/// Returns the events of a client's request to a server, with or without a reply.
fn asks(t: u64, number: u64, client: &str, server: &str, is_replied: bool) -> [Value; 2] {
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
fn configuration(t: u64, num: u64, owner: u64) -> Value {
    json!({"t": t, "topic": "SHARD", "event": "configuration", "num": num, "shards": format!("{:?}", [owner; 10])})
}

fn hears(t: u64, server: &str, num: u64) -> Value {
    json!({"t": t, "topic": "SHARD", "event": "hears", "server": server, "num": num})
}

fn carried(t: u64, from: &str, to: &str) -> Value {
    json!({"t": t, "topic": "SHARD", "event": "carried", "server": from, "to": to, "shard": 8, "keys": "0", "bytes": 99})
}

/// Builds a trace of these events. Their times are in milliseconds, so that each time is
/// distinguishable in a message.
fn trace(events: &[Value]) -> Trace {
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
        Event { line: 0, fields: fields.into() }
    };
    Trace { header, events: events.iter().map(event).collect(), broken: Vec::new() }
}

/// Returns the diagnosis of the failure, which is the last event.
fn verdict(events: &[Value]) -> String {
    let (trace, last) = (trace(events), events.len() - 1);
    let subject = concerned::by(&trace, last).expect("it is about a key");
    History::new(&trace).verdict(&subject, concerned::read(&trace, last))
}

#[track_caller]
fn contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is missing in:\n{text}");
    }
}

/// Returns the events of a Put at group 100, whose shards are then assigned to group 101.
fn moved() -> Vec<Value> {
    let mut events = vec![
        configuration(1, 1, 100),
        hears(2, "server-100-0", 1),
        call(10, "client 3", "Put", "a"),
    ];
    events.extend(asks(11, 1, "client 3", "server-100-0", true));
    events.extend([
        answer(20, "client 3", "Put", ""),
        configuration(30, 2, 101),
        hears(31, "server-100-1", 2),
    ]);
    events
}

/// A group that serves a shard that it has lost is named. Here it answers after the next owner has
/// answered.
#[test]
fn an_old_owner_that_answers_is_named() {
    let failure = |t: u64, why: &str| json!({"t": t, "topic": "TEST", "event": "failure", "why": why, "file": "a.rs", "line": 1});
    let mut late = moved();
    late.push(carried(35, "server-100-1", "server-101-0"));
    for (number, server, output) in [(2, "server-101-0", "ab"), (3, "server-100-0", "a")] {
        late.push(call(number * 20, "client 4", "Get", ""));
        late.extend(asks(number * 20 + 1, number, "client 4", server, true));
        late.push(answer(number * 20 + 9, "client 4", "Get", output));
    }
    late.push(failure(69, "Get(0): expected:\nab\nreceived:\na\n"));
    contains(
        &verdict(&late),
        &[
            "group 100 has answered for shard 8 at 0.069 s, though it is group 101's by configuration 2, which has answered for it since 0.049 s",
        ],
    );
}

/// The diagnosis says where a shard is missing if it bypassed the second of three owners. Here it
/// goes straight to the third group, and from there to the second.
#[test]
fn contents_from_another_group_are_no_arrival() {
    let mut events = moved();
    events.extend([configuration(40, 3, 102), hears(41, "server-100-0", 3)]);
    events.extend([carried(50, "server-100-1", "server-102-0"), configuration(60, 4, 101)]);
    events.extend([carried(70, "server-102-0", "server-101-0"), call(80, "client 3", "Get", "")]);
    events.push(json!({"t": 9_000, "topic": "TEST", "event": "failure", "why": "too long", "file": "a.rs", "line": 1}));
    let said = verdict(&events);
    contains(
        &said,
        &[
            "configuration 2 moves it from group 100 to group 101, and no message has brought its contents there",
        ],
    );
    assert!(!said.contains("never served"), "group 100 has had it from the beginning: {said}");
}

/// Returns the events of a final, wrong read that returns `a` instead of `ab`.
fn read_wrong(number: u64, server: &str) -> Vec<Value> {
    let failure = json!({"t": 90, "topic": "TEST", "event": "failure", "why": "Get(0): expected:\nab\nreceived:\na\n", "file": "a.rs", "line": 1});
    let asked = asks(82, number, "client 4", server, true);
    [&[call(81, "client 4", "Get", "")][..], &asked, &[answer(90, "client 4", "Get", "a"), failure]]
        .concat()
}

/// The diagnosis says what may have lost a write or keeps a client waiting. The cases are an old
/// owner that keeps serving, a crash of all servers, and a client that never asks the controller
/// again.
#[test]
fn what_has_become_of_a_change_is_said() {
    let mut kept = moved();
    let mut other_shard = carried(45, "server-101-0", "server-100-1");
    other_shard["shard"] = json!(9);
    kept.extend([carried(40, "server-100-1", "server-101-0"), other_shard]);
    kept.push(call(50, "client 3", "Append", "b"));
    kept.extend(asks(51, 2, "client 3", "server-100-0", true));
    kept.push(answer(60, "client 3", "Append", ""));
    kept.extend(read_wrong(3, "server-101-0"));
    let sent = "group 100 had sent the contents of shard 8 to group 101 at 0.040 s: from then on it must not serve it";
    contains(&verdict(&kept), &["'b' is missing", sent]);

    let mut crashed = vec![call(10, "client 3", "Append", "b")];
    crashed.extend(asks(11, 1, "client 3", "0", true));
    crashed.push(answer(20, "client 3", "Append", ""));
    let crash =
        |server: &str| json!({"t": 30, "topic": "CRASH", "event": "crash", "server": server});
    crashed.extend(["0", "1"].map(crash));
    crashed.extend(read_wrong(2, "1"));
    let gone = "all servers have crashed by 0.030 s: is all of it in the log or in the snapshot, and are both read at the start?";
    contains(&verdict(&crashed), &["'b' is missing", gone]);

    let mut astray = moved();
    astray.push(call(50, "client 3", "Get", ""));
    astray.extend(asks(51, 2, "client 3", "server-100-0", true));
    astray.push(json!({"t": 9_000, "topic": "TEST", "event": "failure", "why": "too long", "file": "a.rs", "line": 1}));
    let still = "client 3 still asks group 100, and by configuration 2 the shard is group 101's";
    contains(&verdict(&astray), &[still]);
}

/// A group that lags behind is not blamed. Here a shard moves away and back in configurations that
/// its group has not learned of, and the group still has the data.
#[test]
fn who_still_has_a_shard_may_serve_it() {
    let mut events = moved();
    events.extend([configuration(40, 3, 100), call(50, "client 3", "Get", "")]);
    events.extend(asks(51, 2, "client 3", "server-100-0", true));
    events.push(answer(60, "client 3", "Get", "a"));
    events.extend([
        carried(70, "server-100-1", "server-101-0"),
        carried(80, "server-101-0", "server-100-0"),
    ]);
    events.extend(read_wrong(3, "server-100-0"));
    assert_eq!(verdict(&events), "");
}

/// A long history is shortened to its end and the shard's steps. The test has twenty lines, of
/// which the first are steps.
#[test]
fn the_last_lines_and_steps_are_kept() {
    let kept = |steps: usize| {
        let line = |event| Line { micros: 0, event, text: String::new(), is_step: event < steps };
        let lines: Vec<Line> = (0..20).map(line).collect();
        let all: Vec<&Line> = lines.iter().collect();
        shortened(&all, 6).iter().map(|line| line.event).collect::<Vec<_>>()
    };
    assert_eq!(kept(0), [14, 15, 16, 17, 18, 19]);
    assert_eq!(kept(2), [0, 1, 16, 17, 18, 19]);
    assert_eq!(kept(9), [6, 7, 8, 17, 18, 19]);
}

/// A write is not reported as lost if another Put may have replaced it. The test checks a missing
/// value with and without a concurrent Put.
#[test]
fn what_may_have_been_replaced_is_not_lost() {
    let failure = json!({"t": 50, "topic": "TEST", "event": "failure", "why": "Get(0): expected:\na\nreceived:\nb\n", "file": "a.rs", "line": 1});
    let put = [call(10, "client 1", "Put", "a"), answer(20, "client 1", "Put", "")];
    let read = [call(40, "client 1", "Get", ""), answer(50, "client 1", "Get", "b"), failure];
    let alone = verdict(&[&put[..], &read].concat());
    assert_eq!(alone, "'a' is missing, whose call has returned to client 1 at 0.020 s\n");
    let other = [call(15, "client 2", "Put", "b"), answer(25, "client 2", "Put", "")];
    assert_eq!(verdict(&[&put[..1], &other[..1], &put[1..], &other[1..], &read].concat()), "");
}
