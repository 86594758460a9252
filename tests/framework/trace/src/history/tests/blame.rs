//! The diagnosis of a wrong answer names its cause, and does not blame correct behaviour.

use super::*;

/// Returns the events of one call that this server answers.
fn done(t: u64, client: &str, (op, value, output): (&str, &str, &str), server: &str) -> Vec<Value> {
    let asked = asks(t + 1, t, client, server, true);
    [&[call(t, client, op, value)][..], &asked, &[answer(t + 7, client, op, output)]].concat()
}

const APPEND: (&str, &str, &str) = ("Append", "b", "");

/// Returns the start of the diagnosis for a lost `b` that was appended at this time.
fn missing(server: &str, t: u64) -> String {
    format!("'b' is missing, which {server} has answered client 3 at 0.{:03} s\n", t + 7)
}

/// A group may answer for a shard that it has got back, or if it was asked before the shard left.
/// Here the shard moves to another group, which answers, and then comes back. A client that asked
/// in time gets its reply late.
#[test]
fn a_group_that_has_its_shard_back_may_answer() {
    let [request, reply] = asks(28, 90, "client 5", "server-100-0", true);
    let mut events = moved();
    events.splice(6..6, [call(28, "client 5", "Get", ""), request]);
    events.push(carried(35, "server-100-1", "server-101-0"));
    events.extend(done(40, "client 4", ("Get", "", "a"), "server-101-0"));
    events.extend([reply, answer(50, "client 5", "Get", "a")]);
    events.extend([configuration(60, 3, 100), carried(65, "server-101-0", "server-100-0")]);
    events.extend(read_wrong(3, "server-100-0"));
    assert_eq!(verdict(&events), "");
}

/// An answer is not too early if the shard is empty or if transfers cannot be observed. The test
/// gives the same early answer with and without a preceding Put.
#[test]
fn an_answer_is_early_only_where_something_can_be_missing() {
    let read = || read_wrong(3, "server-101-0");
    assert_eq!(verdict(&[moved(), read()].concat()), "", "no contents are ever seen");
    let mut empty = vec![configuration(1, 1, 100), configuration(30, 2, 101)];
    let mut other_shard = carried(40, "server-100-1", "server-101-0");
    other_shard["shard"] = json!(9);
    empty.push(other_shard);
    assert_eq!(verdict(&[empty, read()].concat()), "", "nobody has written anything");
}

/// The diagnosis says where a write was lost while its shard moved. In one case the write is
/// accepted after the new configuration exists. In the other it is refused, but counts as done once
/// the shard has arrived.
#[test]
fn a_change_that_is_lost_on_the_way_is_explained() {
    let mut copied = [moved(), done(40, "client 3", APPEND, "server-100-0")].concat();
    copied.extend([configuration(52, 3, 102), carried(55, "server-100-1", "server-101-0")]);
    copied.extend(read_wrong(3, "server-101-0"));
    let late = "shard 8 has gone to group 101 at 0.055 s: what is accepted after its contents are copied is lost\n";
    assert_eq!(verdict(&copied), missing("server-100-0", 40) + late);

    let mut refused = moved();
    refused.push(call(40, "client 3", "Append", "b"));
    refused.extend(asks(41, 2, "client 3", "server-101-0", true));
    refused.push(carried(50, "server-100-1", "server-101-0"));
    refused.extend(asks(51, 4, "client 3", "server-101-0", true));
    refused.push(answer(57, "client 3", "Append", ""));
    refused.extend(read_wrong(3, "server-101-0"));
    let counted = "group 101 was asked for that before it got shard 8, at 0.050 s: a request that is refused must not count as done\n";
    assert_eq!(verdict(&refused), missing("server-101-0", 50) + counted);
}

/// Events long before or after a loss do not explain it. In one case a shard moves away and back
/// and its servers crash before a write is lost. In the other the shard moves after the write is
/// already lost.
#[test]
fn a_way_before_or_after_a_loss_does_not_explain_it() {
    let mut back = moved();
    back.extend([carried(32, "server-100-1", "server-101-0"), configuration(33, 3, 100)]);
    back.push(carried(35, "server-101-0", "server-100-1"));
    back.extend([0, 1].map(|server| {
        json!({"t": 38, "topic": "CRASH", "event": "crash", "server": format!("server-100-{server}")})
    }));
    back.extend(done(40, "client 3", APPEND, "server-100-0"));
    back.extend(read_wrong(3, "server-100-0"));
    assert_eq!(verdict(&back), missing("server-100-0", 40));

    let mut later = [moved(), done(40, "client 3", APPEND, "server-100-0")].concat();
    later.extend(done(50, "client 4", ("Get", "", "a"), "server-100-0"));
    let read = later.len() - 1;
    later.push(carried(70, "server-100-1", "server-101-0"));
    let trace = trace(&later);
    let said =
        History::new(&trace).verdict(&Subject::Key("0".into()), concerned::read(&trace, read));
    assert_eq!(said, missing("server-100-0", 40));
}

/// The search for a lost write starts where it was last seen. Here it moves with its shard, is read
/// there, and is missing after all servers of that group have crashed.
#[test]
fn a_change_that_was_seen_later_was_lost_later() {
    let mut events = [moved(), done(40, "client 3", APPEND, "server-100-0")].concat();
    events.push(carried(55, "server-100-1", "server-101-0"));
    events.extend(done(60, "client 4", ("Get", "", "ab"), "server-101-0"));
    events.push(json!({"t": 70, "topic": "CRASH", "event": "crash", "server": "server-101-0"}));
    events.extend(read_wrong(3, "server-101-0"));
    let crashed = "all servers of group 101 have crashed by 0.070 s: is all of it in the log or in the snapshot, and are both read at the start?\n";
    assert_eq!(verdict(&events), missing("server-100-0", 40) + crashed);
}

/// A crash is not suggested as the cause if it is unknown which group had the write. Here the
/// answering server is unknown, and one server crashes.
#[test]
fn a_crash_elsewhere_explains_nothing() {
    let mut events = moved();
    events.extend([call(40, "client 3", "Append", "b"), answer(47, "client 3", "Append", "")]);
    events.push(json!({"t": 50, "topic": "CRASH", "event": "crash", "server": "server-100-1"}));
    events.extend(read_wrong(3, "server-100-0"));
    assert_eq!(
        verdict(&events),
        "'b' is missing, whose call has returned to client 3 at 0.047 s\n"
    );
}

/// Among identical writes, the diagnosis names the one that may have been repeated, and considers a
/// crash in between. Two clients append the same text, and the second has to retry. A pending Put
/// replaces nothing.
#[test]
fn of_equal_changes_the_repeated_one_is_named() {
    let mut events = done(10, "client 3", APPEND, "0");
    events.push(call(20, "client 4", "Append", "b"));
    events
        .extend([asks(21, 2, "client 4", "0", false), asks(27, 3, "client 4", "0", true)].concat());
    events.push(
        json!({"t": 32, "topic": "SNAP", "event": "installed from the leader", "server": "0", "index": 9}),
    );
    events.push(answer(33, "client 4", "Append", ""));
    events.push(json!({"t": 35, "topic": "CRASH", "event": "crash", "server": "0"}));
    events.push(call(36, "client 6", "Put", "c"));
    events.extend(done(40, "client 5", ("Get", "", "bbb"), "0"));
    events.push(json!({"t": 47, "topic": "TEST", "event": "failure", "why": "get wrong value, key 0, wanted:\nbb\n, got\nbbb\n"}));
    contains(
        &verdict(&events),
        &[
            "'b' is in the value 3 times instead of at most 2: append('0', 'b') is call 1 of client 4, which was sent 2 times",
            "\nhas each attempt the same number? ",
            "has got a snapshot from the leader at 0.032 s: does its session table replace that of the service?",
            "\nor: all servers have crashed by 0.035 s: does the session table come back, from the log or the snapshot?",
        ],
    );
}

/// A write is not reported as missing if it may be in the part of the value that no event shows.
/// The failure messages quote the value's end, its beginning and its middle.
#[test]
fn what_a_piece_of_a_value_leaves_out_is_not_missing() {
    let said = |piece: &str| {
        let appends = [("ab", 10), ("cd", 20), ("ef", 30)];
        let mut events: Vec<Value> = appends
            .iter()
            .flat_map(|(text, t)| done(*t, "client 3", ("Append", text, ""), "0"))
            .collect();
        events.extend(done(40, "client 4", ("Get", "", "-"), "0"));
        let why = format!("Get(0): expected:\nabcdef\nreceived:\n{piece}\n");
        events.push(json!({"t": 47, "topic": "TEST", "event": "failure", "why": why}));
        verdict(&events)
    };
    assert_eq!(["…ef", "ab…", "…cd…", "…cdef", "abcd…"].map(said), [""; 5]);
    contains(&said("…ab"), &["'cd' is missing"]);
    contains(&said("ef…"), &["'ab' is missing"]);
}

/// Part of a value does not prove that a write is missing if the part's first write is ambiguous.
/// `ab` is appended twice with `cd` in between, and the failure either does or does not say what
/// the value lacks.
#[test]
fn a_text_that_was_written_twice_marks_no_place() {
    let said = |why: &str| {
        let appends = [("ab", 10), ("cd", 20), ("ef", 30), ("ab", 40)];
        let mut events: Vec<Value> = appends
            .iter()
            .flat_map(|(text, t)| done(*t, "client 3", ("Append", text, ""), "0"))
            .collect();
        events.extend(done(50, "client 4", ("Get", "", "ab"), "0"));
        events.push(json!({"t": 57, "topic": "TEST", "event": "failure", "why": why}));
        verdict(&events)
    };
    assert_eq!(said("Get(0): expected:\nabcdefab\nreceived:\n…ab\n"), "");
    let lacks = "Linearizability (Lab 3, §8): a read of key \"0\" has returned a value without \"ef\", which";
    assert!(said(lacks).starts_with("'ef' is missing"), "{}", said(lacks));
}

/// The wrong read is the one that was answered last. Here it starts before an append, and a correct
/// read starts after the append.
#[test]
fn a_read_that_began_later_is_not_taken_for_the_wrong_one() {
    let mut events = vec![call(5, "client 4", "Get", "")];
    events.extend(done(10, "client 3", APPEND, "0"));
    events.extend(done(20, "client 5", ("Get", "", "b"), "0"));
    events.push(answer(33, "client 4", "Get", ""));
    events.push(
        json!({"t": 33, "topic": "TEST", "event": "failure", "why": "Get(0): expected:\nz\nreceived:\n\n"}),
    );
    assert_eq!(verdict(&events), "");
}

/// An old value may come from a Put that was applied again. Here a Put is sent twice and followed
/// by an append.
#[test]
fn a_repeated_put_is_thought_of() {
    let mut events = vec![call(1, "client 4", "Put", "a")];
    events.extend([asks(2, 7, "client 4", "0", false), asks(4, 8, "client 4", "0", true)].concat());
    events.push(answer(9, "client 4", "Put", ""));
    events.extend(done(10, "client 3", APPEND, "0"));
    events.extend(read_wrong(3, "0"));
    contains(
        &verdict(&events),
        &["put('0', 'a'), which was sent 2 times", "or was the Put carried out again?"],
    );
}

/// A Put is not suspected if another Put was confirmed by a deposed leader. That other Put waits
/// while the first is sent twice.
#[test]
fn a_put_that_a_deposed_leader_confirms_is_named() {
    let [request, reply] = asks(2, 6, "client 3", "2", true);
    let mut events =
        vec![call(1, "client 3", "Put", "b"), request, call(3, "client 4", "Put", "a")];
    events
        .extend([asks(4, 7, "client 4", "0", false), asks(10, 8, "client 4", "0", true)].concat());
    events.push(answer(19, "client 4", "Put", ""));
    events.push(json!({"t": 20, "topic": "TERM", "event": "newer term seen", "server": "2"}));
    events.extend([reply, answer(30, "client 3", "Put", "")]);
    events.extend(read_wrong(3, "0"));
    let said = verdict(&events);
    assert!(
        said.starts_with("the value does not show put('0', 'b'): 2 was asked")
            && !said.contains("again"),
        "{said}"
    );
}

/// If the checker reports more of an answer than the trace keeps, the checker's version is used.
/// The test has two simultaneous answers, of which the trace keeps only the end.
#[test]
fn an_answer_is_known_as_the_checker_reports_it() {
    let end = "-".repeat(40);
    let mut events = done(10, "client 3", APPEND, "0");
    events.extend(done(40, "client 4", ("Get", "", &end), "0"));
    let read = events.len() - 1;
    events.extend([(5, "b".to_owned()), (4, format!("--{end}"))].map(|(client, value)| {
        let op = format!("get('0') -> '{value}'");
        json!({"t": 99, "topic": "TEST", "event": "not linearizable", "client": client, "op": op, "since": 40, "until": 47})
    }));
    let trace = trace(&events);
    let said =
        History::new(&trace).verdict(&Subject::Key("0".into()), concerned::read(&trace, read));
    contains(&said, &["'b' is missing"]);
}

/// A read may miss a concurrent write. The test has a concurrent append, followed by a read of
/// another key.
#[test]
fn a_change_during_a_read_may_be_missing() {
    let mut events = done(10, "client 1", ("Put", "a", ""), "0");
    events.push(call(40, "client 4", "Get", ""));
    events.extend([call(41, "client 3", "Append", "b"), answer(45, "client 3", "Append", "")]);
    let mut other_key = [call(46, "client 5", "Get", ""), answer(47, "client 5", "Get", "")];
    other_key.iter_mut().for_each(|event| event["key"] = json!("9"));
    events.extend(other_key);
    // It is only a coincidence that a client is waiting at that time.
    events.extend([call(48, "client 9", "Get", ""), answer(5_000, "client 4", "Get", "a")]);
    events.push(json!({"t": 5_000, "topic": "TEST", "event": "failure", "why": "get wrong value, key 0, wanted:\nab\n, got\na\n"}));
    assert_eq!(verdict(&events), "");
}
