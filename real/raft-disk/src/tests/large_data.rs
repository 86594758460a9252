//! Checks files, states and snapshots that are larger than the pieces in which they are processed.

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
    let folder = temporary_folder();
    let length = 2 * 64 * MB + 5;
    let mut file = fs::File::create(folder.path().join("log")).expect("a file");
    for (place, mark) in [(0, "begin"), (64 * MB - 2, "middle"), (length - 3, "end")] {
        file.seek(SeekFrom::Start(place as u64)).expect("the seek succeeds");
        file.write_all(mark.as_bytes()).expect("the write succeeds");
    }
    let bytes = RealFolder::new(folder.path()).read("log").expect("the file exists");
    assert_eq!(bytes.len(), length, "the whole file must be read");
    assert!(bytes.starts_with(b"begin") && bytes.ends_with(b"end"));
    assert_eq!(
        &bytes[64 * MB - 2..][..6],
        b"middle",
        "the bytes around the boundary between two parts are wrong"
    );
}

/// A nearly full disk accepts part of a write and reports the error only on the next one. A
/// non-blocking socket behaves the same way.
#[test]
fn a_partial_write_is_an_error() {
    let (ours, _theirs) = UnixStream::pair().expect("two sockets");
    ours.set_nonblocking(true).expect("the socket can be made non-blocking");
    let mut file = fs::File::from(OwnedFd::from(ours));
    File::write(&mut file, &vec![0; 64 * MB]).expect_err("a write that does not fit must fail");
}

/// A state is written in pieces of 1 MB, and a snapshot in slices of 2 MB. The data is random, so
/// that misplaced pieces are noticed.
#[test]
fn a_state_larger_than_one_write_chunk_is_stored_intact() {
    let folder = temporary_folder();
    let bytes = |length: usize, seed: u64| -> Bytes {
        let mut rng = SmallRng::seed_from_u64(seed);
        (0..length).map(|_| rng.random::<u8>()).collect::<Vec<_>>().into()
    };
    let lengths = [MB / 3, 3 * MB, 1, 0, MB, MB - 1, 7];
    let append = lengths.iter().zip(0..).map(|(length, seed)| bytes(*length, seed)).collect();
    let snapshot = Some(bytes(11 * MB + 1, 99));
    let persister = open_persister(folder.path());
    persister.save(Change { head: "head".into(), keep: 5..5, append, snapshot });
    let last = state_of(&persister);
    drop(persister);
    for incarnation in 1..4 {
        let now = state_of(&open_persister(folder.path()));
        // `assert_eq` would print megabytes of data.
        assert!(
            now == last,
            "reopening {incarnation} changed the state: record sizes {:?}, expected {lengths:?}",
            now.1.values().map(Bytes::len)
        );
    }
}

#[tokio::test]
async fn a_part_of_a_snapshot_is_encoded_only_when_the_previous_ones_are_in_the_file() {
    let folder = temporary_folder();
    let part = |number| Bytes::from(vec![number; 3 * MB]);
    let (file, (report, lengths)) =
        (folder.path().join("snapshot-00000002.new"), std::sync::mpsc::channel());
    let parts = (0..3).map(part).inspect(move |_| {
        report.send(fs::metadata(&file).map_or(0, |file| file.len() as usize / MB)).ok();
    });
    let snapshot = || NewSnapshot::InParts { parts: Box::new(parts.clone()), bytes: 10 * MB };
    let (persister, whole) = (open_persister(folder.path()), [0, 1, 2].map(part).concat());
    let durable = persister.prepared_from(snapshot()).await;
    assert_eq!(lengths.try_iter().collect::<Vec<_>>(), [0, 3, 6]);
    persister.save(Change { snapshot: durable, ..change("head", 1..1, &[]) });
    assert!(folder.path().join("snapshot-00000002").exists(), "the snapshot was written twice");
    drop(persister);
    assert!(open_persister(folder.path()).read_snapshot() == whole);
    assert!(Storage::in_memory().prepared_from(snapshot()).await == Some(whole.into()));
}

/// Fills two logs in a row with obsolete records, and checks that each is replaced.
#[test]
fn a_long_log_is_rewritten() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let record = Bytes::from(vec![7; 9 * MB]);
    for least in [8, 9] {
        let begun = newest_log_path(folder.path());
        let mut saves = 0;
        while newest_log_path(folder.path()) == begun {
            saves += 1;
            assert!(saves < 12, "the log was not rewritten within 11 saves");
            let append = vec![record.clone(), saves.to_string().into()];
            persister.save(Change { head: "head".into(), keep: 1..1, append, snapshot: None });
        }
        assert!(saves > least, "the log was rewritten too early, after {saves} saves");
    }
    persister.save(change("last", 2..3, &["more"]));
    let last = state_of(&persister);
    drop(persister);
    assert!(
        state_of(&open_persister(folder.path())) == last,
        "the state was different after reopening the new log"
    );
}

/// The state is rewritten only after the log has grown by at least the size of that state.
#[test]
fn a_large_state_is_not_written_again_with_each_save() {
    let first = 1000 * MB as u64;
    let is_long = |history: u64| journal::is_worth_rewriting(first + history, first);
    assert!(!is_long(first) && is_long(first + 65 * MB as u64));
}

/// When a new log is started and old files are deleted, a snapshot that is still being written must
/// not be deleted.
#[test]
fn starting_a_new_log_keeps_an_unfinished_snapshot() {
    let folder = temporary_folder();
    let real = || Box::new(RealFolder::new(folder.path()));
    let recovered =
        journal::read_data_directory(&*real(), Some("server 1")).expect("the directory is empty");
    let state = RaftState { head: "head".into(), ..RaftState::default() };
    let mut journal =
        Journal::start_from_recovered_data(real(), recovered, &state).expect("the write succeeds");
    let snapshot = Bytes::from("snapshot");
    journal.start_snapshot(NewSnapshot::Whole(snapshot.clone())).expect("the write succeeds");
    assert!(!journal.write_slice().expect("the write succeeds"), "there are more slices to come");
    journal.start_new_log(&state, None).expect("the write succeeds");
    journal
        .start_new_log(&state, Some(&snapshot))
        .expect("the file that is being written is still there");
    drop(journal);
    assert_eq!(open_persister(folder.path()).read_snapshot(), snapshot);
}
