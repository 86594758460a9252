//! Tests on small inline traces that repeated events are counted, new events are shown, and none is
//! lost.

use serde_json::{Value, json};

use super::{FoldedEvents, Row, fold_events};
use crate::Event;

fn events_from_json(list: &[Value]) -> Vec<Event> {
    let fields = |value: &Value| value.as_object().expect("an object").clone().into();
    list.iter()
        .enumerate()
        .map(|(at, value)| Event { line: at + 2, fields: fields(value) })
        .collect()
}

fn fold_into_rows(list: &[Value]) -> Vec<Row> {
    fold_events(&events_from_json(list).iter().collect::<Vec<_>>(), &[], |_| true)
}

/// A failed election: one candidate, one refusal.
fn failed_election_events(t: u64, candidate: u64, term: u64, behind_by: u64) -> [Value; 2] {
    [
        json!({"t": t, "topic": "VOTE", "event": "candidate", "server": candidate.to_string(), "term": term}),
        json!({"t": t + 1, "topic": "VOTE", "event": "asked for a vote", "server": "2", "term": term, "candidate": candidate,
            "candidate_term": term, "vote_granted": false, "candidate_last_index": 9 - behind_by, "last_index": 9}),
    ]
}

/// Returns the event indexes in row order. Every event should appear once.
fn event_indices(rows: &[Row]) -> Vec<usize> {
    rows.iter()
        .flat_map(|row| match row {
            Row::Event(index) => vec![*index],
            Row::Folded(folded) => folded.events.clone(),
        })
        .collect()
}

fn folded_rows(rows: &[Row]) -> Vec<&FoldedEvents> {
    rows.iter()
        .filter_map(|row| match row {
            Row::Folded(folded) => Some(folded),
            Row::Event(_) => None,
        })
        .collect()
}

/// Failed elections of alternating candidates are folded into one row. An election that fails for a
/// different reason is not part of that row.
#[test]
fn failed_elections_are_folded_into_one_row() {
    let list: Vec<Value> = (0..10)
        .flat_map(|round| failed_election_events(round * 300_000, round % 2, round + 1, 1))
        .collect();
    let rows = fold_into_rows(&list);
    assert_eq!(event_indices(&rows), (0..20).collect::<Vec<_>>());
    let text = "2.100 s, 16 events that repeat earlier ones: 8 elections without a winner (candidates 0, 1; terms 3 to 10)";
    let folded_as: Vec<_> = folded_rows(&rows).into_iter().map(|fold| fold.text.as_str()).collect();
    assert_eq!(folded_as, [text]);
    let other = [list.as_slice(), &failed_election_events(9_000_000, 0, 11, 0)].concat();
    let rows = fold_into_rows(&other);
    assert_eq!(rows.last(), Some(&Row::Event(21)), "the reason is new: {rows:?}");
}

/// Repeated heartbeats are folded, whatever the order of their events.
#[test]
fn repeated_heartbeats_are_folded() {
    let round = |n: u64| {
        let message = |call: u64, to: &str| {
            let t = n * 100_000;
            [
                json!({"t": t, "topic": "NET", "event": "send", "call": call, "from": "0", "to": to, "method": "m", "bytes": 9}),
                json!({"t": t + 1, "topic": "NET", "event": "return", "call": call, "bytes": 3}),
            ]
        };
        let [mut one, mut other] = [message(2 * n, "1"), message(2 * n + 1, "2")];
        if n.is_multiple_of(2) {
            std::mem::swap(&mut one, &mut other);
        }
        [one, other].concat()
    };
    let list: Vec<Value> = (0..50).flat_map(round).collect();
    let rows = fold_into_rows(&list);
    assert_eq!(rows[..4], [0, 1, 2, 3].map(Row::Event));
    let [fold] = folded_rows(&rows)[..] else { panic!("{rows:?}") };
    assert_eq!((rows.len(), fold.events.len()), (5, 196));
    assert_eq!(fold.text, "4.800 s, 196 events that repeat earlier ones: 98 × m from 0");
}

/// After the run makes progress, events that were seen before are shown once more. This holds even
/// if the event that shows the progress is filtered out.
#[test]
fn folding_starts_again_after_progress() {
    let step = json!({"t": 5_000_000, "topic": "COMMIT", "event": "by majority", "server": "0", "index": 3});
    let rounds =
        |from: u64| (from..from + 4).flat_map(|n| failed_election_events(n * 300_000, 1, n, 1));
    let list: Vec<Value> = rounds(0).chain([step]).chain(rounds(20)).collect();
    let all = events_from_json(&list);
    let shown = fold_events(&all.iter().collect::<Vec<_>>(), &[], |event| event.topic() == "VOTE");
    assert_eq!(folded_rows(&shown).len(), 2, "{shown:?}");
    assert_eq!(shown.iter().filter(|row| matches!(row, Row::Event(_))).count(), 4, "{shown:?}");
}

/// The appends of a leader without a majority, and its followers' stores, are folded. A log that
/// gets shorter is shown.
#[test]
fn appends_of_uncommitted_entries_are_folded() {
    let round = |n: u64| {
        let t = n * 500_000;
        [
            json!({"t": t, "topic": "LOG", "event": "appended as leader", "server": "3", "index": n + 1}),
            json!({"t": t, "topic": "LOG", "event": "stored", "server": "2", "from": n + 1, "last_log_index": n + 1}),
        ]
    };
    let shorter = json!({"t": 9_000_000, "topic": "LOG", "event": "stored", "server": "2", "from": 1, "last_log_index": 1});
    let list: Vec<Value> = (0..10).flat_map(round).chain([shorter]).collect();
    let rows = fold_into_rows(&list);
    let folded_as: Vec<_> = folded_rows(&rows).into_iter().map(|fold| fold.text.as_str()).collect();
    assert_eq!(
        folded_as,
        ["4.000 s, 18 events that repeat earlier ones: 9 entries appended by 3, none committed"]
    );
    assert_eq!(rows.last(), Some(&Row::Event(20)), "{rows:?}");
}

/// An event that the caller lists in `keys` is shown, however often it has occurred before.
#[test]
fn an_event_that_the_caller_lists_is_never_folded() {
    let list: Vec<Value> =
        (0..10).flat_map(|round| failed_election_events(round * 300_000, 1, round, 1)).collect();
    let all = events_from_json(&list);
    let rows = fold_events(&all.iter().collect::<Vec<_>>(), &[11], |_| true);
    assert_eq!(rows.iter().filter(|row| **row == Row::Event(11)).count(), 1, "{rows:?}");
    assert_eq!(event_indices(&rows), (0..20).collect::<Vec<_>>());
}

/// A loop's prints are folded, although they differ in a counter and take almost no time.
#[test]
fn the_prints_of_a_loop_are_folded() {
    let print = |t: u64, text: String| json!({"t": t, "topic": "PRINT", "event": "line", "server": "worker 1", "text": text});
    let pairs = (0..50).map(|n| print(n, format!("pair {n}")));
    let rows = fold_into_rows(&pairs.chain([print(50, "done".into())]).collect::<Vec<_>>());
    assert!(matches!(rows[..], [Row::Event(0), Row::Folded(_), Row::Event(50)]), "{rows:?}");
}

/// Two repetitions are too few to fold.
#[test]
fn two_repetitions_are_not_folded() {
    let list: Vec<Value> =
        (0..3).flat_map(|round| failed_election_events(round * 300_000, 1, round, 1)).collect();
    assert_eq!(fold_into_rows(&list), (0..6).map(Row::Event).collect::<Vec<_>>());
}

/// The start of all servers becomes one line, but later starts and crashes do not.
#[test]
fn the_start_of_all_servers_is_folded_into_one_line() {
    let server = |t: u64, topic: &str, event: &str, server: &str| json!({"t": t, "topic": topic, "event": event, "server": server});
    let list = [
        server(0, "NET", "disconnect", "0"),
        server(0, "CRASH", "start", "0"),
        server(0, "NET", "disconnect", "1"),
        server(0, "CRASH", "start", "1"),
        server(0, "NET", "connect", "0"),
        json!({"t": 0, "topic": "TEST", "event": "begin", "title": "Test"}),
        server(5, "TIMER", "election timeout", "0"),
        server(9, "CRASH", "crash", "0"),
        server(9, "CRASH", "start", "0"),
        server(9, "NET", "connect", "0"),
    ];
    let rows = fold_into_rows(&list);
    assert_eq!(folded_rows(&rows)[0].text, "5 events: 0, 1 start, 1 not connected");
    assert_eq!(rows[1..], [5, 6, 7, 8, 9].map(Row::Event));
    let all = events_from_json(&["0", "1", "2"].map(|name| server(0, "TERM", "comes up", name)));
    let folded_as = super::fold_events(&all.iter().collect::<Vec<_>>(), &[], |_| true);
    assert_eq!(folded_rows(&folded_as)[0].text, "3 events: 0, 1, 2 start");
}
