//! Goal: what is longer than any limit inside is stored whole. Method: one file, one state and one snapshot of
//! several pieces each.

use std::{
    io::{Seek, SeekFrom, Write},
    os::{fd::OwnedFd, unix::net::UnixStream},
};

use super::{
    super::{
        RaftState,
        files::{File, Folder, RealFolder},
        journal::{self, Journal},
    },
    *,
};

const MB: usize = 1 << 20;

/// A log is read in parts of 64 MB.
#[test]
fn a_long_file_is_read_to_its_end() {
    let folder = folder();
    let length = 2 * 64 * MB + 5;
    let mut file = fs::File::create(folder.path().join("log")).expect("a file");
    for (place, mark) in [(0, "begin"), (64 * MB - 2, "middle"), (length - 3, "end")] {
        file.seek(SeekFrom::Start(place as u64)).expect("a place");
        file.write_all(mark.as_bytes()).expect("room");
    }
    let bytes = RealFolder::new(folder.path()).read("log").expect("it is there");
    assert_eq!(bytes.len(), length, "the file is not read to its end");
    assert!(bytes.starts_with(b"begin") && bytes.ends_with(b"end"));
    assert_eq!(&bytes[64 * MB - 2..][..6], b"middle", "the parts do not follow each other");
}

/// A disk that is nearly full takes the first part of a write, and says so only to the next one. Method: a file that
/// takes no more for a while.
#[test]
fn what_was_written_in_part_is_not_written() {
    let (ours, _theirs) = UnixStream::pair().expect("two sockets");
    ours.set_nonblocking(true).expect("an option");
    let mut file = fs::File::from(OwnedFd::from(ours));
    File::write(&mut file, &vec![0; 64 * MB]).expect_err("there is no room for all of it");
}

/// A state is written in pieces of 1 MB, a snapshot in slices of 2 MB; each byte differs from its neighbours in other
/// pieces.
#[test]
fn a_state_of_many_pieces_is_stored_whole() {
    let folder = folder();
    let bytes = |length: usize, seed: u64| -> Bytes {
        let mut rng = SmallRng::seed_from_u64(seed);
        (0..length).map(|_| rng.random::<u8>()).collect::<Vec<_>>().into()
    };
    let lengths = [MB / 3, 3 * MB, 1, 0, MB, MB - 1, 7];
    let append = lengths.iter().zip(0..).map(|(length, seed)| bytes(*length, seed)).collect();
    let snapshot = Some(bytes(11 * MB + 1, 99));
    let persister = open(folder.path());
    persister.save(Change { head: "head".into(), keep: 5..5, append, snapshot });
    let last = seen(&persister);
    drop(persister);
    for incarnation in 1..4 {
        let now = seen(&open(folder.path()));
        // Not `assert_eq`, which would show all of it.
        assert!(
            now == last,
            "incarnation {incarnation}: {:?} bytes instead of {lengths:?}",
            now.1.values().map(Bytes::len)
        );
    }
}

/// A log that has become mostly history is replaced by a short one, and goes on. So is the next one.
#[test]
fn a_log_that_has_become_long_is_begun_again() {
    let folder = folder();
    let persister = open(folder.path());
    let record = Bytes::from(vec![7; 9 * MB]);
    for least in [8, 9] {
        let begun = log_of(folder.path());
        let mut saves = 0;
        while log_of(folder.path()) == begun {
            saves += 1;
            assert!(saves < 12, "the log grows for ever");
            let append = vec![record.clone(), saves.to_string().into()];
            persister.save(Change { head: "head".into(), keep: 1..1, append, snapshot: None });
        }
        assert!(
            saves > least,
            "after {saves} saves the log is written again: each byte is to be so once at most"
        );
    }
    persister.save(change("last", 2..3, &["more"]));
    let last = seen(&persister);
    drop(persister);
    assert!(
        seen(&open(folder.path())) == last,
        "the new log does not go on where the old one ended"
    );
}

/// However large the state is, a byte of it is written once more for each byte that was saved, at most.
#[test]
fn a_large_state_is_not_written_again_with_each_save() {
    let first = 1000 * MB as u64;
    let is_long = |history: u64| journal::is_mostly_history(first + history, first);
    assert!(!is_long(first) && is_long(first + 65 * MB as u64));
}

/// A log may become too long while a snapshot is written in slices: the clean-up after the new log leaves that file
/// alone.
#[test]
fn a_snapshot_on_its_way_outlives_a_new_log() {
    let folder = folder();
    let real = || Box::new(RealFolder::new(folder.path()));
    let found = journal::read(&*real(), "server 1").expect("an empty folder");
    let state = RaftState { head: "head".into(), ..RaftState::default() };
    let mut journal = Journal::begin_after(real(), found, &state).expect("room");
    let snapshot = Bytes::from("snapshot");
    journal.begin_snapshot(snapshot.clone()).expect("room");
    assert!(!journal.write_slice().expect("room"), "there are more slices to come");
    journal.begin(&state, None).expect("room");
    journal.begin(&state, Some(&snapshot)).expect("the file that is being written is still there");
    drop(journal);
    assert_eq!(open(folder.path()).read_snapshot(), snapshot);
}
