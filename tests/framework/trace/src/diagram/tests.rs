//! Tests of the conversion from a trace to a page.
//!
//! They use small inline traces to check that nothing is lost or invented, and that no text escapes
//! into markup.

use serde_json::{Value, json};

use super::{page_data_as_json, render_page as html};
use crate::Trace;

const HEADER: &str =
    r#"{"trace":1,"part":"2A","test":"TestMine","seed":18446744073709551615,"clock":"virtual"}"#;

fn trace_from_lines(lines: &[String]) -> Trace {
    Trace::from_reader(format!("{HEADER}\n{}", lines.join("\n")).as_bytes()).expect("a trace")
}

fn page_data_of_trace(trace: &Trace) -> Value {
    serde_json::from_str(&page_data_as_json(trace, None).expect("data")).expect("JSON")
}

/// Returns the page's data as its script sees it.
fn page_data_of_events(events: &[Value]) -> Value {
    let lines: Vec<String> = events.iter().map(Value::to_string).collect();
    page_data_of_trace(&trace_from_lines(&lines))
}

/// Builds an event in which a Raft server reports its state.
fn raft_event(t: u64, server: &str, topic: &str, event: &str, role: &str, term: u64) -> Value {
    json!({"t": t, "server": server, "topic": topic, "event": event, "role": role, "term": term, "commit": 0, "log": "1:1"})
}

fn message_event(t: u64, call: u64, event: &str) -> Value {
    json!({"t": t, "topic": "NET", "event": event, "call": call, "bytes": 3})
}

fn send_event(t: u64, call: u64, from: &str, to: &str) -> Value {
    json!({"t": t, "topic": "NET", "event": "send", "call": call, "from": from, "to": to, "method": "m", "bytes": 3})
}

/// Builds an event of a server that reports no Raft state.
fn server_event(t: u64, server: &str, topic: &str, event: &str) -> Value {
    json!({"t": t, "server": server, "topic": topic, "event": event})
}

/// Returns the contents of one of the page's events.
fn event_contents(page: &Value, at: usize) -> &Value {
    let row = page["events"]["row"][at].as_u64().expect("a number");
    &page["rows"][usize::try_from(row).expect("small")]
}

/// Returns the names of the page's lanes.
fn lane_names(page: &Value) -> Vec<&str> {
    page["lanes"]
        .as_array()
        .expect("lanes")
        .iter()
        .map(|lane| lane["name"].as_str().expect("name"))
        .collect()
}

/// The page shows a question mark only for a log that the server does not report.
#[test]
fn an_empty_log_differs_from_an_unknown_one() {
    let shown_log = |log: Value| {
        let mut event = raft_event(0, "0", "TERM", "comes up", "follower", 0);
        event["log"] = log;
        let page = page_data_of_events(&[event]);
        let index = usize::try_from(page["states"][0][4].as_u64()?).ok()?;
        Some(page["strings"][index].clone())
    };
    assert_eq!([json!(""), Value::Null].map(shown_log), [Some(json!("")), None]);
}

/// A 64-bit seed is preserved, and times and line numbers are stored as differences.
#[test]
fn events_are_stored_as_columns_of_differences() {
    let page = page_data_of_events(&[
        server_event(5, "1", "CRASH", "crash"),
        server_event(25, "0", "CRASH", "start"),
    ]);
    assert_eq!(page["seed"], "18446744073709551615");
    assert_eq!(page["events"]["t"], json!([5, 20]));
    assert_eq!(page["events"]["line"], json!([2, 1]));
    assert_eq!([0, 1].map(|at| &event_contents(&page, at)["lane"]), [1, 0]);
    assert_eq!(page["failure"], Value::Null);
}

/// Events written out of order are shown in order.
#[test]
fn events_are_sorted_by_time() {
    let page = page_data_of_events(&[
        server_event(25, "0", "CRASH", "crash"),
        server_event(5, "1", "CRASH", "start"),
    ]);
    assert_eq!(page["events"]["t"], json!([5, 20]));
    assert_eq!(page["events"]["line"], json!([3, -1]));
}

/// Clients come first, then the groups, each with its shards. A server that only receives messages
/// also has a lane.
#[test]
fn lanes_are_ordered_by_group() {
    let page = page_data_of_events(&[
        server_event(0, "server-101-0", "CRASH", "start"),
        server_event(0, "server-100-1", "CRASH", "start"),
        server_event(0, "ctrler0", "CRASH", "start"),
        json!({"t": 1, "topic": "SHARD", "event": "pulled", "server": "server-100-1", "gid": 100, "shard": 3}),
        send_event(2, 0, "client 0", "server-100-0"),
    ]);
    assert_eq!(
        lane_names(&page),
        ["clients", "ctrler0", "shards", "server-100-1", "server-101-0", "server-100-0"]
    );
    assert_eq!(page["lanes"][2]["group"], "group 100");
    assert_eq!(event_contents(&page, 3)["lane"], 2);
}

/// Covers the five stages of a message, the reason for a loss, an unknown sender, and a call whose
/// start is missing.
#[test]
fn the_events_of_a_call_form_one_message() {
    let page = page_data_of_events(&[
        send_event(0, 7, "0", "1"),
        message_event(1, 7, "deliver"),
        message_event(2, 7, "reply"),
        message_event(3, 7, "return"),
        send_event(4, 8, "", "0"),
        json!({"t": 5, "topic": "NET", "event": "drop", "call": 8, "why": "request lost"}),
        message_event(6, 99, "return"),
        server_event(6, "0", "CRASH", "start"),
    ]);
    let messages = &page["messages"];
    assert_eq!(messages["send"], json!([0, 4]));
    assert_eq!(messages["deliver"], json!([1, 0]));
    assert_eq!(messages["reply"], json!([2, 0]));
    assert_eq!(messages["back"], json!([3, 0]));
    assert_eq!(messages["lost"], json!([0, 1]));
    assert_eq!(messages["route"], json!([0, 1]));
    assert_eq!([&page["routes"][0]["from"], &page["routes"][1]["from"]], [0, -1]);
    let why = usize::try_from(messages["why"][1].as_u64().expect("a number")).expect("small");
    assert_eq!(page["strings"][why], "request lost");
}

/// A candidacy ends with the election, leadership ends with a newer term or a crash, and an
/// unfinished span has no end.
#[test]
fn roles_and_faults_become_spans() {
    let page = page_data_of_events(&[
        raft_event(0, "0", "VOTE", "candidate", "candidate", 1),
        raft_event(1, "0", "LEADER", "elected", "leader", 1),
        raft_event(2, "0", "COMMIT", "by majority", "leader", 1),
        raft_event(3, "0", "TERM", "newer term seen", "follower", 2),
        raft_event(4, "0", "LEADER", "elected", "leader", 3),
        server_event(5, "0", "CRASH", "crash"),
        server_event(6, "0", "CRASH", "crash"),
        server_event(7, "0", "CRASH", "start"),
        server_event(8, "0", "NET", "disconnect"),
    ]);
    let spans: Vec<Value> = page["spans"]
        .as_array()
        .expect("spans")
        .iter()
        .map(|s| json!([s["kind"], s["from"], s["to"], s["term"]]))
        .collect();
    assert_eq!(
        spans,
        [
            json!(["candidate", 0, 1, 1]),
            json!(["leader", 1, 3, 1]),
            json!(["leader", 4, 5, 3]),
            json!(["down", 5, 7, 0]),
            json!(["cut", 8, null, 0]),
        ]
    );
    assert_eq!(page["states"].as_array().expect("states").len(), 5, "equal states are kept once");
}

#[test]
fn an_operation_starts_at_its_call_and_ends_at_its_return() {
    let client = |t: u64, client: &str, event: &str| json!({"t": t, "topic": "CLIENT", "event": event, "client": client, "op": "Put", "key": "k"});
    let page = page_data_of_events(&[
        client(0, "a", "call"),
        client(1, "b", "call"),
        client(2, "a", "return"),
    ]);
    let ends: Vec<&Value> =
        page["operations"].as_array().expect("operations").iter().map(|op| &op["to"]).collect();
    assert_eq!(ends, [&json!(2), &Value::Null]);
    assert_eq!(lane_names(&page), ["clients"]);
}

/// Text from a trace never becomes markup, and template markers inside it are not replaced.
#[test]
fn text_cannot_escape_the_script_element() {
    let hostile = "</script><script>throw 1</script>/*SCRIPT*/<!--";
    let text =
        html(&trace_from_lines(&[server_event(0, hostile, "CRASH", hostile).to_string()]), None)
            .expect("a page");
    assert!(
        !text.contains("throw 1<"),
        "the text from the trace was copied into the page without escaping"
    );
    assert_eq!(text.matches("</script>").count(), 2, "only the template closes script elements");
    assert_eq!(
        text.matches("/*SCRIPT*/").count(),
        3,
        "the marker stays in the server's name, its group and the event's name"
    );
}

/// `-1 as u64` is an ordinary slip. The test tries it, and 0, in each number that the checks use.
#[test]
fn the_largest_and_the_smallest_index_can_be_drawn() {
    let most = u64::MAX;
    let event = |server: &str, topic: &str, name: &str, log: String| {
        json!({
            "server": server, "topic": topic, "event": name, "term": 1, "commit": most,
            "last_log_index": most, "log": log
        })
    };
    for events in [
        vec![event("0", "LEADER", "elected", String::new())],
        vec![event("0", "COMMIT", "by leader", format!("{most}:1")); 2],
        ["1", "2"].map(|server| event(server, "LOG", "", format!("0:{server} 0:3"))).into(),
    ] {
        let trace = trace_from_lines(&events.iter().map(Value::to_string).collect::<Vec<_>>());
        let times = &page_data_of_trace(&trace)["events"]["t"];
        assert_eq!(times.as_array().map(Vec::len), Some(events.len()), "{events:?}");
    }
}

/// The old instance of a server reports a commit after its crash, and again after its successor has
/// started.
#[test]
fn a_crashed_server_neither_leads_nor_commits() {
    let of_life = |life: u64, mut event: Value| {
        event["life"] = life.into();
        event
    };
    let late = of_life(1, raft_event(3, "0", "COMMIT", "by majority", "leader", 1));
    let page = page_data_of_events(&[
        of_life(1, raft_event(0, "0", "TERM", "comes up", "follower", 0)),
        of_life(1, raft_event(1, "0", "LEADER", "elected", "leader", 1)),
        server_event(3, "0", "CRASH", "crash"),
        late.clone(),
        raft_event(3, "0", "NOTE", "has no incarnation", "leader", 1),
        of_life(2, raft_event(3, "0", "TERM", "comes up", "follower", 1)),
        server_event(3, "0", "CRASH", "start"),
        late,
    ]);
    assert_eq!(page["ineffective"], 3);
    assert_eq!(spans_of_page(&page), [json!(["leader", 0, 1, 2]), json!(["down", 0, 2, 4])]);
}

/// Returns the kind, the lane and the first and last event of each span.
fn spans_of_page(page: &Value) -> Vec<Value> {
    let spans = page["spans"].as_array().expect("spans").iter();
    spans.map(|span| json!([span["kind"], span["lane"], span["from"], span["to"]])).collect()
}

#[test]
fn a_server_is_in_a_minority_while_its_links_to_a_majority_are_cut() {
    let mut events: Vec<Value> =
        ["0", "1", "2"].map(|server| server_event(0, server, "CRASH", "start")).into();
    events.extend([
        json!({"t": 1, "topic": "NET", "event": "partition", "one": "[0, 2]", "other": "[1]"}),
        server_event(2, "1", "NET", "connect"),
        json!({"t": 3, "topic": "NET", "event": "link cut", "from": "0", "to": "1"}),
        json!({"t": 4, "topic": "NET", "event": "link cut", "from": "2", "to": "0"}),
        json!({"t": 5, "topic": "NET", "event": "link cut", "from": "1", "to": "0"}),
        json!({"t": 6, "topic": "NET", "event": "link cut", "from": "0", "to": "2"}),
    ]);
    let page = page_data_of_events(&events);
    assert_eq!(
        spans_of_page(&page),
        [json!(["minority", 1, 3, 4]), json!(["minority", 0, 8, null])]
    );
    assert_eq!(page["cuts"].as_array().map(Vec::len), Some(8));
    assert_eq!(page["cuts"][5], json!({"sender": 2, "receiver": 0, "from": 6, "to": null}));
}

/// If the first server of an unwritten lab panics, the others have no events.
#[test]
fn a_server_that_never_started_has_a_lane() {
    let group = json!({"t": 0, "topic": "TEST", "event": "group", "servers": "0,1,2"});
    let page = page_data_of_events(&[group, server_event(0, "1", "NET", "disconnect")]);
    let lanes = page["lanes"].as_array().expect("a list").iter().map(|lane| &lane["name"]);
    assert_eq!(lanes.collect::<Vec<_>>(), ["0", "1", "2"]);
    assert_eq!(page["spans"], json!([]), "the harness's first disconnection is not a fault");
}

#[test]
fn every_message_has_a_fate() {
    for (steps, fate) in [
        (&[][..], "request_under_way"),
        (&["undeliverable"], "undeliverable"),
        (&["undeliverable", "give up", "drop"], "undeliverable"),
        (&["deliver"], "unanswered"),
        (&["deliver", "reply"], "reply_under_way"),
        (&["deliver", "reply", "return", "deliver late"], "returned"),
        (&["deliver", "reply", "drop"], "reply_lost"),
        (&["drop", "deliver late"], "request_lost"),
    ] {
        let step = |name: &&str| json!({"topic": "NET", "event": name, "call": 1, "why": "lost"});
        let events: Vec<Value> =
            [send_event(0, 1, "0", "1")].into_iter().chain(steps.iter().map(step)).collect();
        assert_eq!(page_data_of_events(&events)["fates"], json!([fate]), "{steps:?}");
    }
}
