//! Tests the session table around a state machine that appends each command to a text, and returns
//! the whole text.

use labgob::Decoder;

use super::{ClientId, ExactlyOnce, Request, Seen, Serial, Sessions};
use crate::machine::StateMachine;

type Call = (ClientId, Serial, &'static str);

fn apply(text: &mut ExactlyOnce<String>, (client, serial, command): Call) -> Option<String> {
    text.apply(Request { client, serial, command: command.into() })
}

fn text_after(calls: &[Call]) -> ExactlyOnce<String> {
    let mut text = ExactlyOnce::new(String::new());
    for &call in calls {
        apply(&mut text, call);
    }
    text
}

// milestone: 3A a-resent-request-is-executed-once: seen
/// A request is outdated if its client has a higher serial number in the table, and executed if its
/// own reply is stored. Otherwise it is new.
#[test]
fn a_request_is_new_executed_or_outdated() {
    for (stored, (client, serial), expected) in [
        (Some("reply"), (8, 1), Seen::No),
        (Some("reply"), (8, 5), Seen::No),
        (Some("reply"), (7, 6), Seen::No),
        (Some("reply"), (7, 9), Seen::No),
        (Some("reply"), (7, 5), Seen::Yes("reply")),
        (Some("reply"), (7, 4), Seen::Outdated),
        (Some("reply"), (7, 1), Seen::Outdated),
        (None, (7, 6), Seen::No),
        (None, (7, 5), Seen::No),
        (None, (7, 4), Seen::Outdated),
    ] {
        let mut sessions = Sessions::default();
        sessions.last.insert(7, (5, stored));
        println!("input: client {client}, serial {serial}, and the table {:?}", sessions.last);
        assert_eq!(sessions.seen(client, serial), expected, "the result");
    }
}

// milestone: 3A a-resent-request-is-executed-once: remember
/// A request's record replaces the previous record of the same client.
#[test]
fn the_latest_request_of_each_client_is_recorded() {
    let requests = [(7, 1, Some("a")), (8, 1, Some("b")), (7, 2, Some("c"))];
    println!("input: (client, serial, answer) is each of {requests:?}");
    let mut sessions = Sessions::default();
    for (client, serial, answer) in requests {
        sessions.remember(client, serial, answer);
    }
    let records = [7, 8].map(|client| sessions.last.get(&client).copied());
    assert_eq!(records, [Some((2, Some("c"))), Some((1, Some("b")))], "the records of 7 and 8");
}

// milestone: 3A a-resent-request-is-executed-once: session::apply, seen, remember
/// Each write is executed once, however late a copy of it arrives.
#[test]
fn a_duplicate_is_not_executed() {
    let cases: [(&[Call], &str); 4] = [
        (&[(7, 1, "a"), (7, 1, "a")], "a"),
        (&[(7, 1, "a"), (8, 1, "b")], "ab"),
        (&[(7, 1, "a"), (7, 2, "b"), (7, 1, "a"), (7, 2, "b")], "ab"),
        (&[(7, 1, "a"), (7, 2, ""), (7, 1, "a")], "a"),
    ];
    for (calls, expected) in cases {
        println!("input: (client, serial, text to append) is each of {calls:?}");
        assert_eq!(text_after(calls).machine(), expected, "the machine's text");
    }
}

// milestone: 3A a-resent-request-is-executed-once: session::apply, seen, remember
/// A new request gets its output, and a retry gets a reply too.
#[test]
fn a_duplicate_is_answered() {
    let mut text = text_after(&[]);
    for (call, kind) in [((7, 1, "a"), "a write"), ((7, 2, ""), "a read")] {
        println!("input: client 7 sends {kind} twice, and the machine's output is \"a\"");
        let replies = [call; 2].map(|call| apply(&mut text, call));
        assert_eq!(replies, [Some("a".into()), Some("a".into())], "the two replies");
    }
}

// milestone: 3B duplicates-are-recognised-after-a-snapshot: session::snapshot
/// Both the session table and the state machine are appended to `out`.
#[test]
fn a_snapshot_contains_the_table_and_the_machine() {
    let snapshot_of = |text: &str, serial| {
        let (mut state, mut out) = (ExactlyOnce::new(text.to_owned()), vec![1, 2, 3]);
        state.sessions.last.insert(7, (serial, Some("a".into())));
        state.snapshot(&mut out);
        out
    };
    println!("input: `out` holds [1, 2, 3]");
    let snapshot = snapshot_of("a", 1);
    assert_eq!(snapshot.get(..3), Some(&[1, 2, 3][..]), "the first bytes of `out`");
    for (text, serial, part) in [("a", 2, "session tables"), ("b", 1, "state machines")] {
        println!("input: two states that differ only in their {part}");
        let out = snapshot_of(text, serial);
        assert!(out != snapshot, "their snapshots\nexpected: different\nactual: equal");
    }
}

// milestone: 3B duplicates-are-recognised-after-a-snapshot: session::restore, session::snapshot
/// Restoring reads what `snapshot` has written, and replaces both the state machine and the session
/// table.
#[test]
fn the_session_table_survives_a_snapshot() {
    println!(
        "input: a server at client 7's serial 1 (\"a\") restores a snapshot at serial 2 (\"ab\")"
    );
    let mut snapshot = Vec::new();
    text_after(&[(7, 1, "a"), (7, 2, "b")]).snapshot(&mut snapshot);
    let (mut text, mut decoder) = (text_after(&[(7, 1, "a")]), Decoder::new(&snapshot));
    assert_eq!(text.restore(&mut decoder).map_err(|it| it.to_string()), Ok(()), "the result");
    assert_eq!(text.machine(), "ab", "the machine's text");
    assert_eq!(decoder.remaining(), 0, "the number of unread bytes");
    let reply = apply(&mut text, (7, 2, "b"));
    assert_eq!(text.machine(), "ab", "the machine's text after a retry of serial 2");
    assert_eq!(reply.as_deref(), Some("ab"), "the reply to a retry of serial 2");
}
