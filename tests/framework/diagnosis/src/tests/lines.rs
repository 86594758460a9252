//! Tests which lines a history has, and how a single event is worded.

use super::*;

/// Returns a subject's lines without their times.
fn line_texts(events: &[Value], subject: &HistorySubject) -> Vec<String> {
    let trace = build_trace(events);
    History::new(&trace).lines(subject).into_iter().map(|line| line.text).collect()
}

/// The history shows a client's unsuccessful requests, even if the call never returns. The test has
/// a refusal, a lost reply and a pending request. Requests to the controller do not count.
#[test]
fn unsuccessful_attempts_of_a_client_are_reported() {
    let mut events = vec![
        configuration_received_event(2, "server-100-0", 1),
        call_event(10, "client 3", "Get", ""),
    ];
    events.extend(request_events(11, 1, "client 3", "server-100-0", true));
    events.extend(request_events(21, 2, "client 3", "ctrler0", true));
    events.extend(request_events(31, 3, "client 3", "server-101-0", false));
    events.extend(request_events(41, 4, "client 3", "server-101-1", true).into_iter().take(1));
    let expected = [
        "client 3 calls get('0'), its call 1",
        "client 3 asks group 100: 1 refused",
        "client 3 asks group 101 until 0.041 s: 1 without a reply, 1 still open",
    ];
    assert_eq!(line_texts(&events, &HistorySubject::Client("client 3".to_owned())), expected);
}

/// A shard's history shows only changes: each group that starts to answer, and the servers' own
/// events about this shard. The test has two answers from one group, and a solution's events for
/// this shard and for another.
#[test]
fn the_history_of_a_shard_shows_only_changes() {
    let settled = |shard: u64| json!({"t": 50, "topic": "SHARD", "event": "frozen", "server": "server-100-0", "shard": shard, "why": "busy"});
    let mut events = put_then_move_events();
    events.truncate(6);
    events.push(call_event(30, "client 4", "Get", ""));
    events.extend(request_events(31, 2, "client 4", "server-100-1", true));
    events.extend([answer_event(40, "client 4", "Get", "a"), settled(8), settled(9)]);
    let expected = [
        "configuration 1 gives shard 8 to group 100",
        "server-100-0 is the first of its group to hear of configuration 1",
        "client 3 is answered by server-100-0: put('0')",
        "server-100-0: SHARD frozen shard=8 why=busy",
    ];
    assert_eq!(line_texts(&events, &HistorySubject::Shard(8)), expected);
}

/// The history of a failure omits the events after it, and is shown only for runs with shards. The
/// test adds an event after the failure, and then repeats the run without any shard configuration.
#[test]
fn the_history_ends_at_the_failure() {
    let mut events = put_then_move_events();
    events.extend(wrong_read_events(2, "server-100-0"));
    events.push(shard_transfer_event(95, "server-100-1", "server-101-0"));
    let history = build_trace(&events);
    let heading = History::new(&history).heading(&HistorySubject::Key("07".to_owned()));
    assert_eq!(heading, "key '07' is in shard 8\n", "a key's first character selects its shard");
    let way = history_before_failure(&history, 20).expect("the failure is about a key in a shard");
    assert_eq!(way.heading, "key '0' is in shard 8");
    assert_eq!(
        way.lines.last().expect("lines").text,
        "client 4 is answered by server-100-0: get('0') -> 'a'"
    );
    events.retain(|event| event["topic"] != "SHARD");
    assert!(super::history_before_failure(&build_trace(&events), 20).is_none());
}

/// A vote's line names the candidate and the reason for a refusal. The test has a granted vote, one
/// refused because of the log, and one refused for another reason.
#[test]
fn a_vote_is_described_as_granted_or_refused() {
    let read = |is_granted: bool, why: Option<&str>| {
        let mut vote = json!({
            "t": 1, "topic": "VOTE", "event": "asked for a vote", "server": "0", "term": 4, "vote_granted": is_granted,
            "candidate": 1, "candidate_term": 3, "candidate_last_index": 5, "candidate_last_term": 2, "last_index": 0, "last_term": 0
        });
        if let Some(why) = why {
            vote["why"] = json!(why);
        }
        build_trace(&[vote]).events[0].log_line()
    };
    assert_eq!(read(true, None), "VOTE T4 grants 1 (T3): its last entry 5 of term 2, mine none");
    assert_eq!(read(false, None), "VOTE T4 refuses 1 (T3): its last entry 5 of term 2, mine none");
    assert_eq!(read(false, Some("older term")), "VOTE T4 refuses 1 (T3): older term");
}

/// The subject of a group's shard event is that shard.
#[test]
fn the_subject_of_a_shard_event_is_its_shard() {
    let served = json!({"t": 1, "topic": "SHARD", "event": "served", "gid": 100, "num": 1, "shard": 3, "owner": 100});
    let pulled =
        json!({"t": 2, "topic": "SHARD", "event": "pulled", "gid": 100, "num": 1, "shard": 4});
    let events = build_trace(&[served, pulled]);
    let subjects = [0, 1].map(|event| concerned::subject_of_event(&events, event));
    assert_eq!(subjects, [Some(HistorySubject::Shard(3)), Some(HistorySubject::Shard(4))]);
}
