//! Checks that Raft's messages and saved state survive a round trip, and pins the encoding of the
//! saved state. Reordering a field or a variant would make old storage unreadable or misread.

use std::fmt::Debug;

use bytes::Bytes;
use raft::{
    append_entries::{AppendEntriesArgs, AppendEntriesReply, Conflict},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    log::Entry,
    ready::Head,
    request_vote::{RequestVoteArgs, RequestVoteReply},
};
use serde::{Serialize, de::DeserializeOwned};

/// The size of the type tag at the start of each encoded value.
const TAG_BYTES: usize = 4;

fn entry(term: u64, command: &'static [u8]) -> Entry {
    Entry { term, command: Bytes::from_static(command) }
}

#[track_caller]
fn assert_round_trip<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: &T) {
    let bytes = labgob::encode(value).expect("the value can be encoded");
    assert_eq!(labgob::decode::<T>(&bytes).as_ref(), Ok(value));
    assert!(labgob::check_round_trip(value));
}

#[track_caller]
fn assert_encoding<T: Serialize>(value: &T, expected: &[u8]) {
    let bytes = labgob::encode(value).expect("the value can be encoded");
    assert_eq!(&bytes[TAG_BYTES..], expected);
}

#[test]
fn persisted_types_keep_their_encoding() {
    let head =
        Head { current_term: 3, voted_for: Some(2), last_included_index: 9, last_included_term: 1 };
    assert_encoding(&head, &[3, 1, 2, 9, 1]);
    assert_encoding(&Head { voted_for: None, ..head }, &[3, 0, 9, 1]);
    assert_encoding(&entry(7, b"abc"), &[7, 3, b'a', b'b', b'c']);
}

#[test]
fn every_request_and_reply_survives_a_round_trip() {
    assert_round_trip(&RequestVoteArgs {
        term: u64::MAX,
        candidate_id: 4,
        last_log_index: 0,
        last_log_term: 1,
    });
    assert_round_trip(&RequestVoteReply { term: 5, vote_granted: true });
    assert_round_trip(&AppendEntriesArgs {
        term: 5,
        leader_id: 1,
        prev_log_index: 300,
        prev_log_term: 4,
        entries: vec![entry(4, b""), entry(5, b"command")],
        leader_commit: 299,
    });
    let conflict = Some(Conflict { conflict_index: 12, conflict_term: 2 });
    assert_round_trip(&AppendEntriesReply { term: 5, success: false, conflict });
    assert_round_trip(&InstallSnapshotArgs {
        term: 5,
        leader_id: 1,
        last_included_index: 99,
        last_included_term: 4,
        data: Bytes::from_static(b"state"),
    });
    assert_round_trip(&InstallSnapshotReply { term: 6 });
}

/// Decoding a request as another type must fail, even if their fields are similar.
#[test]
fn types_are_not_confused() {
    let vote = labgob::encode(&RequestVoteReply { term: 1, vote_granted: true })
        .expect("the value can be encoded");
    assert!(labgob::decode::<InstallSnapshotReply>(&vote).is_err());
    let error =
        labgob::decode::<Head>(&vote).expect_err("a vote must not decode as a Head").to_string();
    assert!(error.contains("Head"), "{error}");
}
