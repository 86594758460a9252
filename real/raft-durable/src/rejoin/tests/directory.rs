//! Checks two things that the simulation of rejoining servers assumes: a server can tell from its
//! data directory alone that its log was truncated, and it can decode the rejoin record that it has
//! stored there.

use std::{collections::BTreeMap, fs, path::Path};

use bytes::Bytes;
use labgob::Tag;
use raft::persister::Change;
use raft_disk::Storage;

use super::super::{
    directories::Directories,
    note::Note,
    record::{Membership, Record},
};

fn open_replaceable_storage(directory: &Path) -> Result<Storage, raft_disk::OpenError> {
    Storage::open(directory, "server").map(Storage::replaceable)
}

#[tokio::test]
async fn storage_detects_any_log_truncation_after_a_clean_exit() {
    let original = tempfile::tempdir().expect("a directory");
    let persister = open_replaceable_storage(original.path()).expect("an empty directory opens");
    for index in 0..2 {
        let append = vec![Bytes::from("entry")];
        persister.save(Change { head: "head".into(), keep: 0..index, append, snapshot: None });
    }
    persister.close().await;
    drop(persister);
    let [log, note] =
        ["log-00000001", "note"].map(|name| fs::read(original.path().join(name)).expect("a file"));
    let mut opened = 0;
    for length in 0..=log.len() {
        let copy = tempfile::tempdir().expect("a directory");
        fs::write(copy.path().join("log-00000001"), &log[..length]).expect("the write succeeds");
        fs::write(copy.path().join("note"), &note).expect("the write succeeds");
        // The second start simulates a crash right after the first start has created a new log.
        for start in 0..2 {
            let Ok(persister) = open_replaceable_storage(copy.path()) else { break };
            assert_eq!(
                persister.may_have_forgotten(),
                length < log.len(),
                "{length} bytes, start {start}"
            );
            opened += 1;
        }
    }
    assert!(opened > 100, "a log that is truncated after its header must still open");
}

#[test]
fn membership_and_group_size_are_read_from_data_format_2() {
    for (stored, membership) in [
        (0_u32, Membership::Empty),
        (1, Membership::Empty),
        (2, Membership::Recovering),
        (3, Membership::Member),
    ] {
        let note = Tag::new("raft::Memory").encode(&(stored, vec![u64::MAX; 5])).expect("numbers");
        assert_eq!(Note::decode(&note), Ok(Record::new(membership, 5).into()));
    }
}

#[test]
fn the_membership_record_is_read_from_data_format_3() {
    let note = Tag::new("raft::Record").encode(&(3_u32, Some(7_u64), 5_u64)).expect("numbers");
    assert_eq!(Note::decode(&note), Ok(Record::new(Membership::Member, 5).with_group_id(7).into()));
}

#[test]
fn the_membership_record_is_read_from_data_format_4() {
    let stored = Tag::new("raft::Record 4").encode(&(3_u32, Some(7_u64), 5_u64, 9_u64));
    let record = Record { directory: 9, ..Record::new(Membership::Member, 5).with_group_id(7) };
    assert_eq!(Note::decode(&stored.expect("numbers")), Ok(record.into()));
}

/// The number after the record is the state of a copy, which today's rule does not need.
#[test]
fn the_note_of_data_format_5_is_read_in_every_state_of_a_copy() {
    let table = BTreeMap::from([(1_u64, BTreeMap::from([(8_u64, false)]))]);
    let mut directories = Directories::default();
    directories.insert(1, 8);
    let record = Record { directory: 9, ..Record::new(Membership::Recovering, 5).with_group_id(7) };
    let expected = Note { directories, ..record.into() };
    for state in 0..4_u32 {
        let stored = (2_u32, Some(7_u64), 5_u64, 9_u64, state, &table);
        let stored = Tag::new("raft::Note 5").encode(&stored).expect("numbers");
        assert_eq!(Note::decode(&stored).as_ref(), Ok(&expected));
    }
}
