//! Tests with messages as Rust programmers write them: envelopes, enums, newtypes and log IDs.

use labgob::fields::in_words;

use super::*;
use crate::messages::{read_reply, read_request};

#[derive(Serialize)]
struct Slot(u64);

#[derive(Serialize)]
struct LogId {
    term: u64,
    index: Slot,
}

fn id(term: u64, index: u64) -> LogId {
    LogId { term, index: Slot(index) }
}

#[derive(Serialize)]
enum Body {
    Vote { last: LogId },
    Append { prev: LogId, entries: Vec<Item>, commit: Slot },
    Snapshot { last: LogId, data: Vec<u8> },
    Stale,
    Granted,
    Matched(Slot),
    Conflict { retry_from: Slot },
}

/// The only RPC, as tarpc generates it, with an envelope.
#[derive(Serialize)]
enum Rpc {
    Deliver { term: u64, from: usize, body: Body },
}

fn envelope(term: u64, body: Body) -> Rpc {
    Rpc::Deliver { term, from: 0, body }
}

fn append(term: u64, prev: LogId, terms: &[u64]) -> Rpc {
    let entries = terms.iter().map(|&term| Item { term, command: 0 }).collect();
    envelope(term, Body::Append { prev, entries, commit: Slot(0) })
}

/// Reads a request in the form that a trace records.
fn request(method: &str, text: &str) -> Option<Request> {
    read_request(&RecordedMessage { method, text }, &mut FieldNameCache::default())
}

fn reply(text: &str) -> Reply {
    read_reply(&RecordedMessage { method: "", text }, &mut FieldNameCache::default())
}

const POSITION: Option<LogPosition> = Some(LogPosition { term: 2, index: 7 });

fn empty_append(commit: Option<i64>) -> Option<Request> {
    Some(Request::Append { term: 3, prev: POSITION, entries: Some(vec![]), count: Some(0), commit })
}

#[test]
fn requests_in_an_envelope_are_read_alike_in_a_run_and_in_its_trace() {
    let snapshot = Body::Snapshot { last: id(2, 7), data: vec![1] };
    for (message, expected) in [
        (
            envelope(3, Body::Vote { last: id(2, 7) }),
            Some(Request::Vote { term: 3, last: POSITION }),
        ),
        (append(3, id(2, 7), &[]), empty_append(Some(0))),
        (envelope(3, snapshot), Some(Request::Install { term: 3, last: POSITION })),
        (envelope(3, Body::Matched(Slot(7))), None),
    ] {
        assert_eq!(read_request(&message, &mut FieldNameCache::default()), expected);
        assert_eq!(request("deliver", &in_words(&message)), expected);
    }
}

#[test]
fn variants_give_the_verdict_of_a_reply() {
    for (body, vote, success) in [
        (Body::Stale, Some(false), Some(false)),
        (Body::Granted, Some(true), None),
        (Body::Matched(Slot(7)), None, Some(true)),
        (Body::Conflict { retry_from: Slot(1) }, Some(false), Some(false)),
    ] {
        let message = envelope(3, body);
        let read = read_reply(&message, &mut FieldNameCache::default());
        assert_eq!((read.term, read.vote, read.success), (Some(3), vote, success));
        assert_eq!(reply(&in_words(&message)), read);
    }
}

#[test]
fn the_names_of_toydb_and_etcd_are_recognized() {
    let vote = Some(Request::Vote { term: 3, last: POSITION });
    let etcd = "term=3 log_term=2 index=7 entries[] commit=5 reject=false";
    for (text, expected) in [
        ("from=0 term=3 Campaign(last_index=7 last_term=2)", vote.clone()),
        ("from=0 term=3 Append(base_index=7 base_term=2 entries[])", empty_append(None)),
        (&format!("kind=\"MsgVote\" {etcd}"), vote),
        (&format!("kind=\"MsgPreVote\" {etcd}"), Some(Request::Question)),
        (&format!("kind=\"MsgApp\" {etcd}"), empty_append(Some(5))),
        (&format!("kind=\"MsgAppResp\" {etcd}"), None),
        (
            "term=3 Push(prev_log_id(index=7 term=2) entries[] commit(term=1 index=5))",
            empty_append(Some(5)),
        ),
    ] {
        assert_eq!(request("step", text), expected, "{text}");
    }
    assert_eq!(reply("term=3 index=7 reject=true").success, Some(false));
    assert_eq!(reply("term=3 reject=false").vote, Some(true));
}

#[test]
fn ambiguous_forms_stay_unrecognized() {
    for text in [
        // This may be a snapshot or a request for a vote.
        "term=3 Offer(last(term=2 index=7) data=<9 bytes>)",
        // Without entries, the base may be that of a snapshot.
        "term=3 Offer(base_index=7 base_term=2)",
        "term=3 index=7 log_term=2",
        // The only `term` is that of an entry.
        "epoch=3 Vote(last(term=2 index=7))",
        "epoch=3 Append(anchor(term=2 index=7) entries[])",
    ] {
        assert_eq!(request("step", text), None, "{text}");
    }
    // A tuple does not show which number is the term.
    assert_eq!(request("vote", "term=3 last(2 7)"), Some(Request::Vote { term: 3, last: None }));
    for text in [
        "term=3 Ok=7",
        "Err=\"Refused\"",
        "term=3 Accepted(in_full=false)",
        "term=3 Matched=-",
        "term=3 stale=false",
        "term=3 status=\"Success\" Conflict(index=1)",
    ] {
        assert_eq!(reply(text).success, None, "{text}");
    }
    assert!(!reply("term=3 Conflict=-").is_free_of_conflict);
    assert_eq!(reply("Conflict(term=1 first_index=4)").term, None);
    assert_eq!(reply("Conflict(term=3 conflict_term=1)").term, Some(3));
}

/// Returns the note for a group that has exchanged only this request and reply.
fn note_after(method: &str, request: &str, reply: &str) -> String {
    let (mut watched, call) = (RefereedGroup::new(), 99);
    let request = &RecordedMessage { method, text: request };
    watched.observe(Observation::Asks { call, from: 0, to: 1, incarnation: 0, request });
    watched.observe(Observation::Arrives { call, to: 1 });
    let reply = &RecordedMessage { method: "", text: reply };
    watched.observe(Observation::Answers { call, reply });
    watched.referee.unrecognized_messages_advice().unwrap_or_default()
}

#[test]
fn the_note_lists_all_missing_fields_at_once() {
    let request = "term=1 from=0 Append(anchor(term=0 index=0) items[] safe=0)";
    let note = note_after("deliver", request, "term=1");
    let missing = "prev_log_index, prev_log_term, entries, leader_commit in Append.";
    assert!(note.contains(missing), "{note}");
}

/// Builds each message from the names in the note, and checks that nothing more is asked for.
#[test]
fn following_the_note_once_is_enough() {
    let note = note_after("ballot", "epoch=1 who=0 tip(0 0)", "Aye=1");
    assert!(note.contains("the request ballot.") && !note.contains("variant"), "{note}");
    let rows = note.replace(",\n       ", ",").replace(" (a bool)", "=true");
    let rows = rows.replace(" (each with term, command)", "[(term=1 command=7)]");
    let rows = rows.lines().filter_map(|row| {
        let (method, fields) = row.trim().split_once(": ")?;
        Some((method, fields.split_once("; reply: ")?))
    });
    let with_values = |fields: &str| {
        let field = |name: &str| format!("{name}{} ", if name.contains('=') { "" } else { "=1" });
        fields.split(", ").map(field).collect::<String>() + "own=3 other=4"
    };
    let notes = rows.map(|(method, (request, reply))| {
        note_after(method, &with_values(request), &with_values(reply))
    });
    assert_eq!(notes.collect::<Vec<_>>(), ["", "", ""]);
}

/// Returns a group in which server 1 has accepted entries 1 and 2, of terms 1 and 2, from server 0.
fn group_with_two_entries() -> RefereedGroup {
    let mut watched = RefereedGroup::new();
    watched.elect(0, 2, (0, 0));
    watched.exchange(0, 1, &append(2, id(0, 0), &[1, 2]), &envelope(2, Body::Matched(Slot(2))));
    watched
}

#[test]
fn a_reply_proves_only_the_entries_that_it_confirms() {
    for (matched, rules) in [(2, vec![]), (3, vec![Rule::KeepEntries])] {
        let mut watched = group_with_two_entries();
        let reply = envelope(2, Body::Matched(Slot(matched)));
        watched.exchange(0, 1, &append(2, id(0, 0), &[1, 2, 2]), &reply);
        watched.deliver_request(1, 2, &envelope(3, Body::Vote { last: id(2, 2) }));
        assert_eq!(watched.broken_rules(), rules);
        assert_eq!(watched.referee.unrecognized_messages_advice(), None);
    }
}

#[test]
fn a_late_request_that_cuts_off_a_newer_term_is_named() {
    let mut watched = group_with_two_entries();
    watched.exchange(0, 1, &append(2, id(0, 0), &[1]), &envelope(2, Body::Matched(Slot(1))));
    watched.deliver_request(1, 2, &envelope(3, Body::Vote { last: id(1, 1) }));
    assert_eq!(watched.broken_rules(), [Rule::KeepEntries]);
    let why = &watched.found[0].why;
    assert!(why.contains("has lost entry 2 of term 2") && why.contains("up to index 1"), "{why}");
}

#[test]
fn a_request_of_another_crate_is_ignored() {
    let mut watched = RefereedGroup::new();
    let vote = Vote { term: 1, last_log_index: 0, last_log_term: 0 };
    // A range stands for a request that a service's crate defines.
    for (call, request) in [(98, &vote as &dyn Contents), (99, &(1..2))] {
        watched.observe(Observation::Asks { call, from: 0, to: 1, incarnation: 0, request });
        watched.observe(Observation::Arrives { call, to: 1 });
    }
    watched.elect(0, 1, (0, 0));
    watched.exchange_append_entries(0, 1, &append_request(1, (0, 0), &[1], 0), true);
    watched.deliver_request(1, 2, &Vote { term: 2, ..vote });
    assert_eq!(watched.broken_rules(), [Rule::KeepEntries]);
    assert_eq!(watched.referee.unrecognized_messages_advice(), None);
}
