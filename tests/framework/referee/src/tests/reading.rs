//! Tests that messages are read correctly however a solution structures them.

use serde::Serialize;

use crate::{messages::*, names::FieldNameCache};

/// A log entry.
#[derive(Serialize)]
struct Item {
    term: u64,
    command: Vec<u8>,
}

/// An AppendEntries request whose fields are serialized with camel-case names.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Args {
    term: u64,
    prev_log_index: i64,
    prev_log_term: u64,
    entries: Vec<Item>,
    leader_commit: i64,
}

/// The hint in a rejection, whose `term` is not the term of the reply.
#[derive(Serialize)]
struct Hint {
    term: u64,
}

/// A reply to AppendEntries that signals success by having no `conflict`.
#[derive(Serialize)]
struct Answer {
    conflict: Option<Hint>,
    term: u64,
}

/// A request to a Raft service, with one variant per method, as tarpc generates it.
#[derive(Serialize)]
#[allow(clippy::enum_variant_names, reason = "tarpc calls them so")]
enum Call {
    AppendEntries { args: Args },
    RequestVote { term: u64, candidate: usize, trial: bool },
    Heartbeat { term: u64 },
    Hello { to: u64 },
}

/// Checks that messages are understood however a solution structures them.
///
/// The test uses other spellings of the names, -1 as the index before the first entry, and
/// arguments with and without their own struct.
#[test]
fn requests_are_recognized_by_their_fields() {
    let entries = vec![Item { term: 2, command: vec![1] }, Item { term: 3, command: vec![1] }];
    let args = Args { term: 3, prev_log_index: -1, prev_log_term: 0, entries, leader_commit: -1 };
    let read = read_request(&Call::AppendEntries { args }, &mut FieldNameCache::default());
    let Some(Request::Append {
        term: 3,
        prev,
        entries: Some(entries),
        count: Some(2),
        commit: Some(-1),
    }) = read
    else {
        panic!("{read:?}")
    };
    assert_eq!(prev, Some(LogPosition { term: 0, index: -1 }));
    assert_eq!(entries.iter().map(|entry| entry.term).collect::<Vec<_>>(), [2, 3]);
    assert!(
        entries[0].command.is_some() && entries[0].command == entries[1].command,
        "{entries:?}"
    );
    let heartbeat =
        Request::Append { term: 4, prev: None, entries: None, count: None, commit: None };
    assert_eq!(
        read_request(&Call::Heartbeat { term: 4 }, &mut FieldNameCache::default()),
        Some(heartbeat)
    );
    assert_eq!(read_request(&Call::Hello { to: 1 }, &mut FieldNameCache::default()), None);
}

#[test]
fn a_pre_vote_is_not_read_as_a_vote() {
    let vote = |trial| {
        read_request(
            &Call::RequestVote { term: 4, candidate: 1, trial },
            &mut FieldNameCache::default(),
        )
    };
    assert_eq!(vote(false), Some(Request::Vote { term: 4, last: None }));
    assert_eq!(vote(true), Some(Request::Question), "a mark that nobody knows");
}

#[test]
fn the_term_in_a_conflict_hint_is_not_read_as_the_term_of_the_reply() {
    let read = read_reply(
        &Answer { conflict: Some(Hint { term: 1 }), term: 7 },
        &mut FieldNameCache::default(),
    );
    assert_eq!((read.term, read.is_free_of_conflict), (Some(7), false));
    assert!(
        read_reply(&Answer { conflict: None, term: 7 }, &mut FieldNameCache::default())
            .is_free_of_conflict
    );
}
