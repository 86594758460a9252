//! Tests the causes that are suggested for failures other than the three most common bugs.

use super::*;

fn failure(t: u64, why: &str) -> Value {
    json!({"t": t, "topic": "TEST", "event": "failure", "why": why, "file": "a.rs", "line": 1})
}

/// Returns a server's event.
fn event_of(t: u64, server: &str, topic: &str, event: &str) -> Value {
    json!({"t": t, "topic": topic, "event": event, "server": server, "term": 2, "last_log_index": 1})
}

/// The diagnosis explains a wrong answer to a request that was valid when it arrived. Between the
/// request and the answer, the group learns that it has lost the shard, or the server sees a newer
/// term.
#[test]
fn what_changes_between_request_and_answer_is_said() {
    let outdated = |is_asked_before: bool| {
        let [request, reply] = asks(50, 2, "client 4", "server-100-1", true);
        let mut asked = [request, hears(52, "server-100-1", 2)];
        asked.rotate_left(usize::from(!is_asked_before));
        let end =
            [answer(55, "client 4", "Get", ""), failure(55, "Get(0): expected:\na\nreceived:\n\n")];
        verdict(
            &[&moved()[..7], &[call(50, "client 4", "Get", "")], &asked, &[reply], &end].concat(),
        )
    };
    let heard = "group 100 was asked at 0.050 s, has heard at 0.052 s of configuration 2, which takes shard 8 away, and has answered at 0.055 s: whose it is must be looked at when the entry is applied";
    contains(&outdated(true), &["'a' is missing", heard]);
    assert_eq!(
        outdated(false),
        "'a' is missing, which server-100-0 has answered client 3 at 0.020 s\n"
    );

    let deposed = |server: &str| {
        let [request, reply] = asks(11, 1, "client 3", "0", true);
        let newer = event_of(12, server, "TERM", "newer term seen");
        let earlier = event_of(5, "0", "TERM", "newer term seen");
        let written = [earlier, call(10, "client 3", "Append", "b"), request, newer, reply];
        verdict(
            &[&written[..], &[answer(20, "client 3", "Append", "")], &read_wrong(2, "1")].concat(),
        )
    };
    contains(
        &deposed("0"),
        &["'b' is missing", "what is applied at the index may be another entry"],
    );
    assert_eq!(
        deposed("2"),
        "'b' is missing, which 0 has answered client 3 at 0.020 s\n",
        "another server"
    );
}

/// If a group has the shard but does not serve it, the diagnosis says what happened to the group.
/// After the shard has arrived and been served, all servers crash, or the leader changes, or only
/// another shard is missing.
#[test]
fn a_group_that_has_the_shard_and_refuses_is_explained() {
    let mut served = moved();
    let crash =
        ["server-101-0", "server-101-1"].map(|server| event_of(70, server, "CRASH", "crash"));
    served.push(carried(40, "server-100-1", "server-101-0"));
    // What comes before the last answer does not count.
    served.extend([&crash[..], &[event_of(45, "server-101-1", "LEADER", "elected")]].concat());
    served.push(call(50, "client 3", "Append", "b"));
    served.extend(asks(51, 2, "client 3", "server-101-0", true));
    served.push(answer(60, "client 3", "Append", ""));
    let refused = |between: &[Value]| {
        let asked = asks(81, 3, "client 3", "server-101-0", true);
        let end = failure(9_000, "test took longer than 120 seconds");
        verdict(
            &[&served[..], between, &[call(80, "client 3", "Get", "")], &asked, &[end]].concat(),
        )
    };
    let crashed = refused(&crash);
    contains(
        &crashed,
        &[
            "group 101 has served it until",
            "is all that it knows of its shards in the log or the snapshot?",
        ],
    );
    let changed = refused(&[event_of(70, "server-101-1", "LEADER", "elected")]);
    contains(
        &changed,
        &["server-101-1 leads since", "is every change of configuration in the log?"],
    );
    let unchanged =
        ["server-101-0", "server-100-1"].map(|server| event_of(70, server, "LEADER", "elected"));
    let said = refused(&unchanged);
    assert!(
        said.ends_with("group 101 has served it until 0.060 s\n"),
        "nobody else leads the group: {said}"
    );

    let mut partly = moved();
    partly[2]["key"] = json!("1");
    partly[5]["key"] = json!("1");
    partly.extend([call(32, "client 3", "Put", "c"), answer(34, "client 3", "Put", "")]);
    partly.extend([carried(40, "server-100-1", "server-101-0"), call(50, "client 3", "Get", "")]);
    partly.extend(asks(51, 2, "client 3", "server-101-0", true));
    partly.push(failure(9_000, "test took longer than 120 seconds"));
    let other = "is still waiting for shard 9 from group 100; it must serve each shard";
    contains(&verdict(&partly), &[other]);
}

/// If only the end of a value is known, the diagnosis reports what is missing there, but nothing
/// that may come earlier. The second of two appends is missing, and the first is either present or
/// not.
#[test]
fn what_is_missing_in_the_end_of_a_value_is_found() {
    let append = |t: u64, value: &str| {
        [call(t, "client 1", "Append", value), answer(t + 5, "client 1", "Append", "")]
    };
    let read = |output: &str| {
        let text = format!("{output:->40}");
        let events = [
            append(10, "ab"),
            append(20, "cd"),
            [call(30, "client 2", "Get", ""), answer(40, "client 2", "Get", &text)],
        ]
        .concat();
        let trace = trace(&events);
        History::new(&trace)
            .verdict(&Subject::Key("0".into()), concerned::read(&trace, events.len() - 1))
    };
    contains(&read("ab"), &["'cd' is missing"]);
    assert_eq!(read("xy"), "");
}

/// A Lab 3 failure about a value concerns that value's key, and not a waiting client. The test uses
/// Lab 3's messages while another client has a pending call.
#[test]
fn a_wrong_value_of_lab_3_is_about_its_key() {
    let mut other = call(1, "client 9", "Get", "");
    other["key"] = json!("9");
    let asked = [other, call(10, "client 1", "Append", "ab"), answer(20, "client 1", "Append", "")];
    let said = |read: &str, why: &str| {
        let read = [
            call(30, "client 2", "Get", ""),
            answer(40, "client 2", "Get", read),
            failure(40, why),
        ];
        verdict(&[&asked[..], &read].concat())
    };
    contains(
        &said("abab", "get wrong value, key 0, wanted:\nab\n, got\nabab\n"),
        &["'ab' is in the value 2 times"],
    );
    contains(&said("a", "1 missing element ab in Append result a\n"), &["'ab' is missing"]);
}

/// A reply that leaves before the shard's data arrives is too early, even if the client receives it
/// afterwards.
#[test]
fn an_answer_counts_from_when_it_leaves_the_server() {
    let mut events = moved();
    let [request, reply] = asks(41, 2, "client 4", "server-101-0", true);
    let left = json!({"t": 42, "topic": "NET", "event": "reply", "call": 2});
    events.extend([
        call(40, "client 4", "Get", ""),
        request,
        left,
        carried(43, "server-100-1", "server-101-0"),
        reply,
    ]);
    events.extend([
        answer(46, "client 4", "Get", ""),
        failure(46, "Get(0): expected:\na\nreceived:\n\n"),
    ]);
    let said = verdict(&events);
    contains(
        &said,
        &["group 101 has answered for shard 8 at 0.042 s, and its contents have come at 0.043 s"],
    );
    assert!(
        !said.contains("after its contents are copied"),
        "it was written before there was a change: {said}"
    );
}

/// A deposed leader that keeps a client waiting is named, and no other server is blamed. The cases
/// are a pending request with a newer term on that server, a newer term on another server, and a
/// server that has already refused.
#[test]
fn a_server_that_never_replies_is_named() {
    let said = |is_replied: bool, server: &str| {
        let [request, reply] = asks(11, 1, "client 3", "0", true);
        let newer = event_of(17, server, "TERM", "newer term seen");
        let end = failure(9_000, "test took longer than 120 seconds");
        let asked = if is_replied { vec![request, reply] } else { vec![request] };
        let begin = [event_of(5, "0", "TERM", "newer term seen"), call(10, "client 3", "Get", "")];
        verdict(&[&begin[..], &asked, &[newer, end]].concat())
    };
    let waits = "client 3 waits for get('0') since 0.010 s\n";
    contains(
        &said(false, "0"),
        &[waits, "0 was asked at 0.011 s, has seen a newer term at 0.017 s, and never"],
    );
    assert_eq!([said(false, "1"), said(true, "0")], [waits; 2]);
}

/// The diagnosis considers a snapshot that the service did not install. Here a read from a server
/// that received a snapshot lacks a write.
#[test]
fn a_snapshot_from_the_leader_is_remembered() {
    let said = |server: &str, at: usize| {
        let mut events = vec![call(10, "client 3", "Append", "b")];
        events.extend(asks(11, 1, "client 3", "0", true));
        let installed = json!({"t": 30, "topic": "SNAP", "event": "installed from the leader", "server": server, "index": 9});
        events.push(answer(20, "client 3", "Append", ""));
        events.insert(at, installed);
        verdict(&[events, read_wrong(2, "1")].concat())
    };
    let installed = "has got a snapshot from the leader at 0.030 s: does the service take it over?";
    contains(&said("1", 4), &["'b' is missing", installed]);
    assert!(!said("2", 4).contains("snapshot"), "it has answered nothing");
    assert!(!said("1", 0).contains("snapshot"), "the change came later");

    let mut events = vec![call(10, "client 3", "Append", "b")];
    events.extend(asks(11, 1, "client 3", "0", true));
    events.extend([
        answer(20, "client 3", "Append", ""),
        json!({"t": 29, "topic": "NET", "event": "send", "call": 9, "from": "0", "to": "1", "method": "Peer.InstallSnapshot", "bytes": 9}),
        json!({"t": 30, "topic": "NET", "event": "deliver", "call": 9}),
    ]);
    contains(&verdict(&[events, read_wrong(2, "1")].concat()), &[installed]);
}

/// A server that answers before the entry is committed is detected. The test loses the same write
/// with and without a commit between request and reply.
#[test]
fn an_answer_without_a_commit_is_detected() {
    let commit = |t: u64| json!({"t": t, "topic": "COMMIT", "event": "by majority", "server": "0", "index": 1, "entry_term": 1});
    let said = |at: usize, before: &[Value]| {
        let [request, reply] = asks(11, 1, "client 3", "0", true);
        let mut events = [&[call(10, "client 3", "Append", "b")], before].concat();
        events.extend([request, reply, answer(20, "client 3", "Append", "")]);
        events.insert(at, commit(12));
        events.extend(read_wrong(2, "1"));
        events.insert(events.len() - 2, json!({"t": 85, "topic": "COMMIT", "event": "by leader", "server": "1", "index": 1, "entry_term": 1}));
        verdict(&events)
    };
    let early = "0 was asked for append('0', 'b') at 0.011 s, has answered at 0.020 s, and has committed nothing in between";
    contains(&said(4, &[]), &["'b' is missing", early]);
    assert!(!said(2, &[]).contains("committed nothing"));
    let lost = asks(10, 9, "client 3", "0", false);
    assert!(
        !said(3, &lost).contains("committed nothing"),
        "the first attempt is committed, its answer lost"
    );
}

/// Text from before the last Put is neither missing nor counted. The same text is appended before
/// and after the Put, and then appears twice.
#[test]
fn a_put_begins_a_value_again() {
    let written = |t: u64, op: &str, value: &str| {
        [call(t, "client 1", op, value), answer(t + 5, "client 1", op, "")]
    };
    let mut events = [
        written(10, "Append", "old"),
        written(20, "Append", "ab"),
        written(30, "Put", ""),
        written(40, "Append", "ab"),
    ]
    .concat();
    events.extend([call(50, "client 2", "Get", ""), answer(60, "client 2", "Get", "abab")]);
    events.push(failure(60, "get wrong value, key 0, wanted:\nab\n, got\nabab\n"));
    let said = verdict(&events);
    contains(&said, &["'ab' is in the value 2 times"]);
    assert!(!said.contains("missing"), "{said}");
}

/// A write that is known to be repeated is named even if the trace has only the end of the value.
/// The test uses that invariant's message.
#[test]
fn a_repetition_that_is_known_is_named() {
    let mark = "x 1 0 y";
    let mut events =
        vec![call(5, "client 3", "Append", "older"), answer(8, "client 3", "Append", "")];
    events.push(call(10, "client 1", "Append", mark));
    events
        .extend([asks(11, 1, "client 1", "0", false), asks(15, 2, "client 1", "0", true)].concat());
    events.extend([
        answer(20, "client 1", "Append", ""),
        call(30, "client 2", "Get", ""),
        answer(40, "client 2", "Get", mark),
    ]);
    let why = "Exactly once (Lab 3, §8): an append of \"x 1 0 y\" to key \"0\" has been carried out more often than it was asked for";
    events.push(failure(40, why));
    let said = verdict(&events);
    contains(&said, &["'x 1 0 y' is in the value 2 times", "has each attempt the same number"]);
    assert!(!said.contains("missing"), "what is older comes before the end: {said}");
}

/// A late repetition does not make later writes look lost. The trace has only the end of the value,
/// where the first of two appends appears again because the network redelivered its request.
#[test]
fn what_stands_before_a_late_repetition_is_not_missing() {
    let mark = "x 1 0 y";
    let mut events = vec![call(10, "client 1", "Append", mark)];
    events.extend(asks(11, 1, "client 1", "0", true));
    let deliver = |t: u64| json!({"t": t, "topic": "NET", "event": "deliver", "call": 1});
    events.extend([
        answer(20, "client 1", "Append", ""),
        call(21, "client 1", "Append", "x 1 1 y"),
        answer(25, "client 1", "Append", ""),
        deliver(26),
        deliver(27),
        call(30, "client 2", "Get", ""),
        answer(40, "client 2", "Get", mark),
    ]);
    let why = "Exactly once (Lab 3, §8): an append of \"x 1 0 y\" to key \"0\" has been carried out more often than it was asked for";
    events.push(failure(40, why));
    let said = verdict(&events);
    contains(
        &said,
        &["whose request has arrived twice", "also after a later number of that client"],
    );
    assert!(!said.contains("missing"), "{said}");
}

/// A stale value is diagnosed even if an invariant detects it before the test does. The test uses
/// that invariant's message.
#[test]
fn what_an_old_value_lacks_is_named() {
    let mut events = vec![
        call(10, "client 1", "Append", "old"),
        answer(15, "client 1", "Append", ""),
        call(20, "client 1", "Append", "new"),
        answer(25, "client 1", "Append", ""),
        call(50, "client 2", "Get", ""),
        answer(60, "client 2", "Get", "old"),
    ];
    let why = "Linearizability (Lab 3, §8): a read of key \"0\" has returned a value without \"new\", which was written before it began";
    events.push(failure(60, why));
    contains(&verdict(&events), &["'new' is missing, whose call"]);
}

/// Nothing is reported as lost if the answer belongs to another call. Here a read returns another
/// key's value, which partly has the same text.
#[test]
fn the_value_of_another_key_is_recognised() {
    let mut events = vec![
        call(10, "client 1", "Append", "x 1 0 y"),
        answer(15, "client 1", "Append", ""),
        call(20, "client 2", "Append", "x 2 0 y"),
        call(50, "client 1", "Get", ""),
        answer(60, "client 1", "Get", "x 1 0 yx 2 0 y"),
        failure(60, "get wrong value, key 0, wanted:\nx 1 0 y\n, got\nx 1 0 yx 2 0 y"),
    ];
    events[2]["key"] = "2".into();
    assert_eq!(
        verdict(&events).trim_end(),
        "'x 2 0 y' is in the value, and was written to key '2': has a handler got the result of another command?"
    );
}

/// If a group discarded a shard before the next owner had stored it, the diagnosis points to the
/// group that it was sent to. Here the shard is sent once, never served, and due to move on.
#[test]
fn a_shard_that_was_sent_and_never_served_is_detected() {
    let mut events = moved();
    events.extend([
        carried(40, "server-100-1", "server-101-0"),
        configuration(50, 3, 102),
        call(60, "client 3", "Get", ""),
    ]);
    events.push(failure(9_000, "test took longer than 120 seconds"));
    let unserved =
        "group 101, which was sent the shard's contents at 0.040 s, has never served the shard";
    contains(
        &verdict(&events),
        &["configuration 3 moves it from group 101 to group 102", unserved],
    );
}

/// The diagnosis considers that a crash may have made a group forget a shard before sending it.
/// Here all its servers crash after the configuration, and nothing is sent.
#[test]
fn a_shard_that_a_crash_may_have_kept_back_is_detected() {
    let mut events = moved();
    events.extend(
        [0, 1].map(|server| event_of(40, &format!("server-100-{server}"), "CRASH", "crash")),
    );
    events.extend([
        call(60, "client 3", "Get", ""),
        failure(9_000, "test took longer than 120 seconds"),
    ]);
    contains(
        &verdict(&events),
        &["configuration 2 moves it", "is what it still has to send in the log or the snapshot?"],
    );
}
