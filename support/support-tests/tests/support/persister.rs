//! Checks that the persister holds exactly what was saved, reports the right sizes, and saves
//! atomically. The last test compares random sequences of saves with a simple model.

use std::{
    collections::BTreeMap,
    panic::AssertUnwindSafe,
    sync::{Arc, Mutex},
};

use bytes::Bytes;
use raft_storage::persister::{Change, Persister};
use rand::{RngExt, SeedableRng, rngs::SmallRng};

/// A change that keeps the records `keep` and appends some, without a snapshot.
fn change(head: &str, keep: std::ops::Range<u64>, append: &[&str]) -> Change {
    let append = append.iter().map(|record| Bytes::copy_from_slice(record.as_bytes())).collect();
    Change { head: Bytes::copy_from_slice(head.as_bytes()), keep, append, snapshot: None }
}

/// The stored records as `number:record`, in one line.
fn format_records(persister: &Persister) -> String {
    let state = persister.raft_state();
    let numbered = (state.first..).zip(&state.records);
    let shown: Vec<_> =
        numbered.map(|(number, r)| format!("{number}:{}", String::from_utf8_lossy(r))).collect();
    shown.join(" ")
}

/// Storage with records 1 to 4 and a snapshot.
fn persister_with_example_data() -> Persister {
    let persister = Persister::new();
    persister.save(Change {
        snapshot: Some(Bytes::from("snap")),
        ..change("head", 1..1, &["a", "bb", "ccc", "dddd"])
    });
    persister
}

// --- Whole states ---

/// Empty storage is two empty byte strings.
#[test]
fn new_storage_is_empty() {
    let persister = Persister::new();
    assert_eq!((persister.read_raft_state(), persister.read_snapshot()), (vec![], Bytes::new()));
    assert_eq!((persister.raft_state_size(), persister.snapshot_size()), (0, 0));
}

/// Saving the whole state, as the course does, leaves the snapshot unchanged.
#[test]
fn saving_the_whole_state_leaves_the_snapshot_unchanged() {
    let persister = Persister::new();
    persister.save_state_and_snapshot(b"first", b"snapshot");
    persister.save_raft_state(b"second!");
    assert_eq!(
        (&persister.read_raft_state()[..], &persister.read_snapshot()[..]),
        (&b"second!"[..], &b"snapshot"[..])
    );
    assert_eq!((persister.raft_state_size(), persister.snapshot_size()), (7, 8));
}

/// `save_state_and_snapshot` replaces both.
#[test]
fn state_and_snapshot_are_saved_together() {
    let persister = persister_with_example_data();
    persister.save_state_and_snapshot(b"state", b"s");
    assert_eq!(
        (&persister.read_raft_state()[..], &persister.read_snapshot()[..]),
        (&b"state"[..], &b"s"[..])
    );
    assert_eq!((persister.raft_state_size(), persister.snapshot_size()), (5, 1));
}

/// Saving the whole state deletes all records.
#[test]
fn saving_the_whole_state_deletes_all_records() {
    let persister = persister_with_example_data();
    persister.save_raft_state(b"whole");
    assert_eq!((format_records(&persister), persister.raft_state_size()), (String::new(), 5));
    assert_eq!(persister.raft_state().head, "whole");
    persister.save(change("head", 1..1, &["x"]));
    assert_eq!((&persister.read_raft_state()[..], persister.raft_state_size()), (&b"headx"[..], 5));
}

// --- Records ---

/// `read_raft_state` concatenates the head and the records, and the size is their total length.
#[test]
fn records_are_part_of_the_raft_state() {
    let persister = persister_with_example_data();
    assert_eq!(persister.read_raft_state(), b"headabbcccdddd");
    assert_eq!((persister.raft_state_size(), persister.snapshot_size()), (14, 4));
}

/// The first change sets the number of the first record. New records follow the last one kept.
#[test]
fn records_are_appended_after_the_ones_that_are_kept() {
    let persister = persister_with_example_data();
    persister.save(change("h", 1..5, &["e"]));
    assert_eq!(format_records(&persister), "1:a 2:bb 3:ccc 4:dddd 5:e");
    persister.save(change("h", 1..3, &["x", "y"]));
    assert_eq!(format_records(&persister), "1:a 2:bb 3:x 4:y");
    assert_eq!(persister.raft_state_size(), 1 + 5);
}

/// A snapshot drops records at the front; the numbers of the others stay.
#[test]
fn records_are_dropped_at_the_front() {
    let persister = persister_with_example_data();
    persister.save(change("h", 3..5, &["e"]));
    assert_eq!(format_records(&persister), "3:ccc 4:dddd 5:e");
    assert_eq!(persister.raft_state_size(), 1 + 8);
}

/// If no record is kept, numbering can continue anywhere, because a snapshot may end far beyond the
/// log.
#[test]
fn record_numbers_can_jump_if_no_record_is_kept() {
    for from in [0, 2, 5, 90] {
        let persister = persister_with_example_data();
        persister.save(change("h", from..from, &["x", "y"]));
        assert_eq!(format_records(&persister), format!("{from}:x {}:y", from + 1));
        assert_eq!(persister.raft_state_size(), 3);
    }
}

/// A save with no log records still replaces the head, which holds Raft's term and vote.
#[test]
fn a_change_without_records_replaces_only_the_head() {
    let persister = persister_with_example_data();
    persister.save(change("new head", 1..5, &[]));
    assert_eq!(
        (format_records(&persister), persister.raft_state().head),
        ("1:a 2:bb 3:ccc 4:dddd".into(), "new head".into())
    );
}

/// A change without a snapshot leaves the old one; an empty snapshot replaces it.
#[test]
fn the_snapshot_stays_until_it_is_replaced() {
    let persister = persister_with_example_data();
    persister.save(change("h", 1..5, &["e"]));
    assert_eq!(persister.read_snapshot(), "snap");
    persister.save(Change { snapshot: Some(Bytes::new()), ..change("h", 1..5, &[]) });
    assert_eq!(persister.snapshot_size(), 0);
}

/// Keeping records before the first stored one is a bug.
#[test]
#[should_panic(expected = "missing in storage")]
fn a_gap_before_the_first_record_panics() {
    let persister = Persister::new();
    persister.save(Change { keep: 5..5, append: vec!["five".into()], ..Change::default() });
    persister.save(Change { keep: 1..6, ..Change::default() });
}

/// A save panics if the records that it appends would end before the first stored record.
#[test]
#[should_panic(expected = "missing in storage")]
fn appending_before_the_first_record_panics() {
    let persister = Persister::new();
    persister.save(Change { keep: 5..5, append: vec!["five".into()], ..Change::default() });
    persister.save(Change { keep: 1..3, append: vec!["three".into()], ..Change::default() });
}

/// Saving panics if it would leave a gap in the log, because later records would be read back with
/// the wrong indexes.
#[test]
#[should_panic(expected = "missing in storage")]
fn a_gap_after_the_last_record_panics() {
    persister_with_example_data().save(change("h", 1..6, &["f"]));
}

/// A change that panics must leave the head, the records and the snapshot unchanged.
#[test]
fn a_refused_change_changes_nothing() {
    let persister = persister_with_example_data();
    let (state, snapshot) = (persister.raft_state(), persister.read_snapshot());
    let bad = Change { snapshot: Some(Bytes::from("bad")), ..change("bad", 2..9, &["bad"]) };
    let result = std::panic::catch_unwind(AssertUnwindSafe(|| persister.save(bad)));
    assert!(result.is_err());
    assert_eq!((persister.raft_state(), persister.read_snapshot()), (state, snapshot));
    assert_eq!(persister.raft_state_size(), 14);
}

// --- Copies and clones ---

/// The old instance of a crashed server must not be able to write to the new instance's storage.
#[test]
fn a_copy_is_independent() {
    let original = persister_with_example_data();
    let copy = original.copy();
    assert_eq!(
        (copy.raft_state(), copy.read_snapshot()),
        (original.raft_state(), original.read_snapshot())
    );
    original.save_state_and_snapshot(b"original", b"o");
    assert_eq!(
        (copy.read_raft_state(), copy.read_snapshot()),
        (b"headabbcccdddd".to_vec(), "snap".into())
    );
    copy.save(change("copy", 1..1, &[]));
    assert_eq!((original.read_raft_state(), original.raft_state_size()), (b"original".to_vec(), 8));
}

/// A copy keeps the number of saves, which tells Raft that this is a restart.
#[test]
fn a_copy_keeps_the_save_count() {
    let original = Persister::new();
    original.save_raft_state(b"");
    let copy = original.copy();
    assert_eq!((copy.saves(), copy.durable_saves()), (1, 1));
}

/// `Persister::holding` is how storage is passed to a server in another process.
#[test]
fn storage_can_be_rebuilt_from_its_contents() {
    let original = persister_with_example_data();
    let state = original.raft_state();
    let found =
        Persister::holding(state.head, state.first, state.records.into(), original.read_snapshot());
    assert_eq!((found.raft_state(), found.read_snapshot()), (original.raft_state(), "snap".into()));
    assert_eq!(
        (found.raft_state_size(), found.saves()),
        (14, 0),
        "rebuilt storage must have the same size, and a save count of 0"
    );
}

/// A watcher sees each save once it is complete, and is not called for saves to a copy.
#[test]
fn a_watcher_sees_completed_saves_but_not_those_of_a_copy() {
    let (persister, found) = (Persister::new(), Arc::new(Mutex::new(Vec::new())));
    let (listener, heard) = (found.clone(), found.clone());
    persister.listen(move |change| {
        listener.lock().expect("no panic").push(("listener", change.head.to_vec()));
    });
    persister.watch(move |storage| {
        heard.lock().expect("no panic").push(("done", storage.read_raft_state()));
    });
    persister.save_raft_state(b"1");
    persister.copy().save_raft_state(b"2");
    persister.save_raft_state(b"3");
    let expected =
        ["1", "3"].map(|head| ["listener", "done"].map(|when| (when, head.as_bytes().to_vec())));
    assert_eq!(*found.lock().expect("no panic"), expected.concat());
}

/// A clone is a second handle to the same storage.
#[test]
fn a_clone_shares_the_storage_of_the_original() {
    let original = Persister::new();
    let clone = original.clone();
    original.save_state_and_snapshot(b"state", b"snapshot");
    assert_eq!((clone.read_raft_state(), clone.snapshot_size()), (b"state".to_vec(), 8));
}

/// A concurrent reader must never see a state and a snapshot from different saves.
#[test]
fn no_reader_sees_half_a_change() {
    let persister = Persister::new();
    persister.save_state_and_snapshot(b"0", b"0");
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for number in 0..2000u64 {
                let text = number.to_string();
                let snapshot = Some(Bytes::from(text.clone()));
                persister.save(Change { snapshot, ..change("", number..number, &[&text]) });
            }
        });
        for _ in 0..2000 {
            let seen = persister.copy();
            assert_eq!(seen.read_raft_state(), seen.read_snapshot());
            assert_eq!(seen.raft_state_size(), seen.snapshot_size());
        }
    });
}

// --- Against a model ---

/// A simple model of the persister, with its records in a map.
#[derive(Debug, Default)]
struct PersisterModel {
    head: Vec<u8>,
    records: BTreeMap<u64, Vec<u8>>,
    next: u64,
    snapshot: Bytes,
}

impl PersisterModel {
    /// Returns a valid random change, which keeps some of the stored records or none.
    fn random_change(&self, rng: &mut SmallRng) -> Change {
        let first = self.records.keys().next().copied().unwrap_or(self.next);
        let start = rng.random_range(first..=self.next);
        let end =
            if rng.random_ratio(1, 3) { rng.random_range(start..=self.next) } else { self.next };
        let keep = if rng.random_ratio(1, 10) {
            let beyond = self.next + rng.random_range(0..5);
            beyond..beyond
        } else if rng.random() {
            start..end
        } else {
            first..end.max(first)
        };
        let append = (0..rng.random_range(0..4)).map(|_| random_bytes(rng).into()).collect();
        let snapshot = rng.random_ratio(1, 4).then(|| random_bytes(rng).into());
        Change { head: random_bytes(rng).into(), keep, append, snapshot }
    }

    fn save(&mut self, change: Change) {
        self.records.retain(|number, _| change.keep.contains(number));
        self.next = change.keep.end;
        for record in change.append {
            self.records.insert(self.next, record.into());
            self.next += 1;
        }
        self.head = change.head.into();
        self.snapshot = change.snapshot.unwrap_or(std::mem::take(&mut self.snapshot));
    }

    /// Replaces the Raft state with a single byte string, and replaces the snapshot if one is
    /// given.
    fn save_whole_state(&mut self, state: Vec<u8>, snapshot: Option<Vec<u8>>) {
        *self = PersisterModel {
            head: state,
            snapshot: self.snapshot.clone(),
            ..PersisterModel::default()
        };
        if let Some(snapshot) = snapshot {
            self.snapshot = snapshot.into();
        }
    }

    /// Asserts that `persister` has the same contents and sizes as this model.
    fn assert_matches(&self, persister: &Persister) {
        let state = persister.raft_state();
        assert_eq!(state.head, self.head);
        let stored: BTreeMap<_, _> =
            (state.first..).zip(state.records.iter().map(|r| r.to_vec())).collect();
        assert_eq!(stored, self.records);
        assert_eq!(
            state.first + state.records.len() as u64,
            self.next,
            "the number of the next record differs from the model's"
        );
        let whole =
            [self.head.clone(), self.records.values().flatten().copied().collect()].concat();
        assert_eq!(persister.raft_state_size(), whole.len());
        assert_eq!(persister.read_raft_state(), whole);
        assert_eq!(persister.read_snapshot(), self.snapshot);
        assert_eq!(persister.snapshot_size(), self.snapshot.len());
    }
}

fn random_bytes(rng: &mut SmallRng) -> Vec<u8> {
    (0..rng.random_range(0..10)).map(|_| rng.random()).collect()
}

/// Random sequences of all kinds of saves, with copies in between.
#[test]
fn storage_agrees_with_the_model() {
    for seed in 0..200 {
        println!("seed {seed}");
        let mut rng = SmallRng::seed_from_u64(seed);
        let (mut model, mut persister) = (PersisterModel::default(), Persister::new());
        for _ in 0..100 {
            match rng.random_range(0..20) {
                0 => {
                    let state = random_bytes(&mut rng);
                    persister.save_raft_state(&state);
                    model.save_whole_state(state, None);
                }
                1 => {
                    let (state, snapshot) = (random_bytes(&mut rng), random_bytes(&mut rng));
                    persister.save_state_and_snapshot(&state, &snapshot);
                    model.save_whole_state(state, Some(snapshot));
                }
                2 => {
                    let copy = persister.copy();
                    persister.save_state_and_snapshot(b"overwritten", b"too");
                    persister = copy;
                }
                _ => {
                    let change = model.random_change(&mut rng);
                    persister.save(change.clone());
                    model.save(change);
                }
            }
            model.assert_matches(&persister);
        }
    }
}
