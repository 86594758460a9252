//! Goal: whatever a crash leaves, storage comes up with all that was durable, and with the first few of the saves after that; what no crash
//! can leave is refused. Method: log files cut and changed at every byte; and a disk that forgets what was not synced, on which the power
//! fails between any two calls.

#[cfg(target_os = "linux")]
mod kernel;
mod long;
mod order;
mod power;
mod traces;

use std::{collections::BTreeMap, fs, path::Path, sync::Arc};

use bytes::Bytes;
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use tempfile::TempDir;
use tokio::sync::oneshot;

use super::{
    Change, Persister, Reason,
    files::RealFolder,
    forgetful::{ForgetfulFolder, Power},
    frame::{self, Label, SnapshotFile},
    journal,
    open::open_in,
    writer::{Writer, report},
};

/// How many disks lose their power; `LAB_POWER_FAILURES=100000` looks longer.
fn seeds() -> u64 {
    std::env::var("LAB_POWER_FAILURES").map_or(300, |count| count.parse().expect("a number"))
}

/// All that can be seen of storage.
type Seen = (Bytes, BTreeMap<u64, Bytes>, Bytes);

fn seen(persister: &Persister) -> Seen {
    let state = persister.raft_state();
    (state.head, (state.first..).zip(state.records).collect(), persister.read_snapshot())
}

fn change(head: &str, keep: std::ops::Range<u64>, append: &[&str]) -> Change {
    let append = append.iter().map(|record| Bytes::copy_from_slice(record.as_bytes())).collect();
    Change { head: Bytes::copy_from_slice(head.as_bytes()), keep, append, snapshot: None }
}

fn folder() -> TempDir {
    tempfile::tempdir().expect("a temporary folder")
}

fn open(folder: &Path) -> Persister {
    Persister::open(folder, "server 1").expect("a folder of its own")
}

/// The same without a real sync, for tests that do it a thousand times. Nobody writes there.
fn look(folder: &Path) -> Result<Persister, Reason> {
    forgetful(folder, &mut SmallRng::seed_from_u64(1), u64::MAX)
        .map(|forgetful| forgetful.persister)
}

fn refusal(folder: &Path) -> Reason {
    Persister::open(folder, "server 1").expect_err("it should be refused").reason
}

/// The newest log.
fn log_of(folder: &Path) -> std::path::PathBuf {
    let entries =
        fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    entries.filter(|path| path.to_string_lossy().contains("log-")).max().expect("a log")
}

/// A folder after some saves, and what was seen after each.
fn filled(folder: &Path) -> Vec<Seen> {
    let persister = open(folder);
    let first =
        Change { snapshot: Some("snapshot".into()), ..change("head 1", 1..1, &["a", "bb"]) };
    let changes = [
        first,
        change("head 2", 1..3, &["ccc"]),
        change("3", 1..2, &["dddd", ""]),
        change("4", 2..4, &[]),
    ];
    changes
        .into_iter()
        .map(|change| {
            persister.save(change);
            seen(&persister)
        })
        .collect()
}

#[test]
fn what_was_saved_is_there_again() {
    let folder = folder();
    let path = &folder.path().join("made/when/needed");
    let last = filled(path).pop();
    for _ in 0..3 {
        assert_eq!(Some(seen(&open(path))), last);
    }
    let persister = open(path).limited(1000);
    persister.save_state_and_snapshot(b"the course's way", b"");
    drop(persister);
    assert_eq!(seen(&open(path)), ("the course's way".into(), BTreeMap::new(), Bytes::new()));
}

/// Leaves one log in the folder, with these bytes.
fn replace_log(folder: &Path, name: &Path, bytes: &[u8]) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.to_string_lossy().contains("log-") {
            fs::remove_file(path).expect("a log to remove");
        }
    }
    fs::write(name, bytes).expect("another log");
}

/// A crash may cut the last write anywhere: then the one before it counts. The head of a log is durable before the log has a name, so one that is cut
/// there was damaged.
#[test]
fn a_log_that_is_cut_anywhere_ends_with_a_whole_save() {
    let folder = folder();
    let states = filled(folder.path());
    let log = log_of(folder.path());
    let bytes = fs::read(&log).expect("the log");
    let mut reached = Vec::new();
    for length in (0..=bytes.len()).rev() {
        replace_log(folder.path(), &log, &bytes[..length]);
        match look(folder.path()) {
            Ok(persister) => {
                reached.push(states.iter().position(|state| *state == seen(&persister)));
            }
            Err(Reason::Damaged { .. }) => reached.push(None),
            Err(error) => panic!("cut to {length} bytes: {error}"),
        }
    }
    reached.dedup();
    assert_eq!(reached, [Some(3), Some(2), Some(1), Some(0), None]);
}

/// A log that has just been begun is all head. That was durable before the log had its name, so nothing of it may be missing.
#[test]
fn a_log_that_ends_within_its_head_is_refused() {
    let folder = folder();
    open(folder.path()).save(change("head", 1..1, &["a", "bb"]));
    drop(open(folder.path()));
    let log = log_of(folder.path());
    let bytes = fs::read(&log).expect("the log");
    for length in 0..bytes.len() {
        replace_log(folder.path(), &log, &bytes[..length]);
        assert!(matches!(refusal(folder.path()), Reason::Damaged { .. }), "cut to {length} bytes");
    }
}

/// A byte that has changed is found wherever it is. In the last save it looks like a write that was not finished; before that the folder is
/// refused, with the place.
#[test]
fn a_log_that_has_changed_is_refused() {
    let folder = folder();
    let states = filled(folder.path());
    let log = log_of(folder.path());
    let bytes = fs::read(&log).expect("the log");
    let mut torn = 0;
    for place in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[place] ^= 0x10;
        replace_log(folder.path(), &log, &changed);
        match look(folder.path()) {
            Ok(persister) => {
                assert_eq!(seen(&persister), states[2], "byte {place} of {}", bytes.len());
                torn += 1;
            }
            Err(Reason::Damaged { file, offset, .. }) => {
                assert!(
                    log.ends_with(file) && offset <= place as u64,
                    "byte {place} is reported as {offset}"
                );
                assert_eq!(torn, 0, "byte {place}");
            }
            Err(error) => panic!("byte {place}: {error}"),
        }
    }
    assert_eq!(torn, 16 + 4 + 1 + 8 + 8 + 4, "the last save is a frame with one change");
}

#[test]
fn a_snapshot_that_has_changed_or_is_gone_is_refused() {
    let folder = folder();
    filled(folder.path());
    let snapshot = folder.path().join("snapshot-00000002");
    fs::write(&snapshot, "snapshoT").expect("another snapshot");
    assert!(
        matches!(refusal(folder.path()), Reason::Damaged { file, .. } if file == "snapshot-00000002")
    );
    fs::remove_file(&snapshot).expect("it is there");
    assert!(matches!(refusal(folder.path()), Reason::Io { .. }));
}

/// What cannot be read may be there tomorrow: to begin without it would be to forget it. Method: a folder in the place of the log, and a folder that is not there.
#[test]
fn what_cannot_be_read_is_not_taken_for_nothing() {
    let folder = folder();
    filled(folder.path());
    let log = log_of(folder.path());
    fs::remove_file(&log).expect("it is there");
    fs::create_dir(&log).expect("room");
    assert!(
        matches!(refusal(folder.path()), Reason::Io { what, .. } if what.starts_with("read log"))
    );
    let gone = RealFolder::new(&folder.path().join("gone"));
    assert!(matches!(journal::read(&gone, "server 1"), Err(Reason::Io { .. })));
}

/// Goal: a server that is killed again and again does not fill its disk.
#[test]
fn what_a_crash_has_left_unfinished_is_removed() {
    let folder = folder();
    filled(folder.path());
    let left = ["log-00000001.new", "snapshot-00000009.new"].map(|name| folder.path().join(name));
    left.iter().for_each(|file| fs::write(file, "half").expect("it is written"));
    open(folder.path());
    assert!(!left.iter().any(|file| file.exists()));
}

/// What a newer version has written is named, and not taken for damage: to restore the folder would not help.
#[test]
fn a_log_of_any_newer_version_is_named() {
    let folder = folder();
    filled(folder.path());
    for version in [u32::from(frame::FORMAT) + 1, 10, 1000] {
        fs::write(log_of(folder.path()), format!("raft log v{version}\nSALTSALT"))
            .expect("it is written");
        let refusal = refusal(folder.path()).to_string();
        assert!(
            refusal.contains("a newer version of this program"),
            "version {version}: {refusal}"
        );
    }
}

/// A snapshot without a log is no new server: it would forget for whom it has voted.
#[test]
fn a_folder_that_has_lost_its_log_is_refused() {
    let folder = folder();
    filled(folder.path());
    fs::remove_file(log_of(folder.path())).expect("it is there");
    assert!(matches!(refusal(folder.path()), Reason::Damaged { what: "has lost its log", .. }));
}

#[test]
fn a_folder_has_one_owner_and_one_process() {
    let folder = folder();
    let persister = open(folder.path());
    assert!(matches!(refusal(folder.path()), Reason::InUse));
    drop(persister);
    let error = Persister::open(folder.path(), "server 2").expect_err("it is another server's");
    let expected =
        format!("{}: this is the data of server 1, not of server 2", folder.path().display());
    assert_eq!(error.to_string(), expected);
    open(folder.path());
}

/// The bytes of version 3. Versions 1 and 2 differ only in the first line. If this fails, give the
/// format a new version, and keep reading the older ones.
#[test]
fn the_format_is_that_of_version_3() {
    let salt = u64::from_le_bytes(*b"SALTSALT");
    let snapshot = Some(SnapshotFile { number: 3, bytes: 5, crc: 7 });
    let mut log = Vec::new();
    frame::put_label(&mut log, salt, &Label { owner: "me".into(), snapshot });
    frame::put_changes(&mut log, salt, &[]);
    frame::put_changes(
        &mut log,
        salt,
        &[change("head", 1..2, &["a", "bc"]), change("", 0..0, &[])],
    );
    let expected = concat!(
        r"raft log v3\nSALTSALT",
        r"SALTSALT\x1a\x00\x00\x00\xf6xjN\x02\x00\x00\x00me",
        r"\x03\x00\x00\x00\x00\x00\x00\x00\x05\x00\x00\x00\x00\x00\x00\x00\x07\x00\x00\x00",
        r"SALTSALT\x00\x00\x00\x00\x00\x00\x00\x00",
        r"SALTSALT?\x00\x00\x00:\x1ee\xf3",
        r"\x04\x00\x00\x00head\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00",
        r"\x02\x00\x00\x00\x01\x00\x00\x00a\x02\x00\x00\x00bc",
        r"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00",
    );
    assert_eq!(log.escape_ascii().to_string(), expected);
}

// --- A disk that forgets ---

/// Storage on such a disk, and who writes: by hand, so that a seed decides everything.
struct Forgetful {
    persister: Persister,
    writer: Writer,
}

fn forgetful(path: &Path, rng: &mut SmallRng, calls: u64) -> Result<Forgetful, Reason> {
    let folder =
        ForgetfulFolder::open(path, rng.random(), Power::lasting(calls)).expect("a folder");
    let (disk, stored, writer) = open_in(Box::new(folder), "server 1")?;
    Ok(Forgetful {
        persister: Persister { stored, disk: Some(Arc::new(disk)), bytes_max: None },
        writer,
    })
}

/// A new log has all that is stored by then in it, so also the snapshot of a save that has come while it was about to begin.
#[test]
fn a_snapshot_that_comes_while_a_log_begins_is_in_it() {
    let folder = folder();
    let Forgetful { persister, mut writer } =
        forgetful(folder.path(), &mut SmallRng::seed_from_u64(1), u64::MAX)
            .expect("an empty folder");
    persister.save_later(Change { snapshot: Some("snapshot".into()), ..change("head", 0..0, &[]) });
    writer.begin(&[change("before", 0..0, &[])]).expect("room");
    assert_eq!(look(folder.path()).expect("it is whole").read_snapshot(), "snapshot");
}

/// Goal: a full store can still be emptied. Method: where a service counts what it has stored, its deletes have some room more than its writes.
#[test]
fn a_full_store_takes_what_frees_room() {
    let persister = Persister::new().limited(20);
    persister
        .save(Change { snapshot: Some("snap".into()), ..change("head", 1..1, &["1234567890"]) });
    assert_eq!(
        [2, 3].map(|bytes| persister.has_room(bytes)),
        [true, false],
        "18 of 20 bytes are taken"
    );
    assert_eq!(
        [2, 3].map(|bytes| persister.takes(bytes)),
        [true, false],
        "nobody says what is stored"
    );
    persister.count(Some(20));
    assert_eq!(
        [1, 64 << 20, (64 << 20) + 1].map(|bytes| persister.takes(bytes)),
        [true, true, false]
    );
    assert!(!persister.has_room(1) && Persister::new().has_room(usize::MAX / 2));
    persister.count(Some(0));
    assert!(!persister.takes((64 << 20) + 10), "a log takes room, too");
}

/// Goal: a snapshot that is on the disk takes no other memory, and is written once. Method: look where its bytes are, and how its file is called.
#[tokio::test]
async fn a_durable_snapshot_is_used_from_its_file() {
    let folder = folder();
    let persister = open(folder.path());
    let name = || {
        let names = fs::read_dir(folder.path())
            .expect("it is there")
            .map(|entry| entry.expect("it is there").file_name());
        names.filter_map(|name| name.into_string().ok()).find(|name| name.starts_with("snapshot"))
    };
    let made = Bytes::from(vec![b'x'; 10_000]);
    let durable = persister.prepared(made.clone()).await.expect("there is no other");
    assert!(durable == made && durable.as_ptr() != made.as_ptr());
    let written = name().expect("it has a file");
    persister.save(Change { snapshot: Some(durable), ..change("head", 1..1, &[]) });
    assert_eq!(name().as_deref(), written.strip_suffix(".new"));
    drop(persister);
    assert_eq!(open(folder.path()).read_snapshot(), made);
}

/// A snapshot that is being written in slices.
type SlicedSnapshot = Option<oneshot::Receiver<Bytes>>;

/// A change as Raft makes them: appends, replaces an end, forgets a beginning with a snapshot. That may have come from a leader, or have been
/// written in slices before.
fn random_change(persister: &Persister, sliced: &mut SlicedSnapshot, rng: &mut SmallRng) -> Change {
    let state = persister.raft_state();
    let (first, next) = (state.first, state.first + state.records.len() as u64);
    let number: u32 = rng.random();
    let append = (0..rng.random_range(0..4)).map(|i| format!("{number} {i}").into()).collect();
    let end = if rng.random_ratio(1, 4) { rng.random_range(first..=next) } else { next };
    let written = sliced.as_mut().and_then(|written| written.try_recv().ok());
    sliced.take_if(|written| written.is_terminated());
    let sent = rng.random_ratio(1, 8).then(|| format!("sent {number}").into());
    let snapshot = written.or(sent);
    let start = if snapshot.is_some() { rng.random_range(first..=end) } else { first };
    Change { head: format!("head {number}").into(), keep: start..end, append, snapshot }
}

/// What has come of a call, unless the power was gone. Nothing else may go wrong.
fn has_power<T>(outcome: std::io::Result<T>) -> Option<T> {
    let is_gone = |error: &std::io::Error| error.to_string() == "the power is gone";
    outcome
        .inspect_err(|error| assert!(is_gone(error), "the journal has lost its way: {error}"))
        .ok()
}

/// The power fails after any call to the disk, again and again, also while storage comes up. What was durable stays, and what comes after
/// it is what was saved next.
#[test]
fn what_was_durable_outlives_the_power() {
    for seed in 0..seeds() {
        let (folder, mut rng) = (folder(), SmallRng::seed_from_u64(seed));
        let mut states = vec![Default::default()];
        let mut durable = 0;
        for incarnation in 0..5 {
            let calls = rng.random_range(0..60);
            let Forgetful { persister, mut writer } =
                match forgetful(folder.path(), &mut rng, calls) {
                    Ok(forgetful) => forgetful,
                    Err(Reason::Io { source, .. }) if source.to_string() == "the power is gone" => {
                        continue;
                    }
                    Err(error) => panic!("seed {seed}, incarnation {incarnation}: {error}"),
                };
            let now = seen(&persister);
            let Some(at) = states[durable..].iter().rposition(|state| *state == now) else {
                panic!(
                    "seed {seed}, incarnation {incarnation}: {now:?} is none of {:?}",
                    &states[durable..]
                );
            };
            // What storage comes up with is durable again: it was written once more.
            states.truncate(durable + at + 1);
            durable += at;
            let (disk, mut sliced) = (persister.disk.clone().expect("a disk"), None);
            loop {
                for _ in 0..rng.random_range(1..4) {
                    persister.save_later(random_change(&persister, &mut sliced, &mut rng));
                    states.push(seen(&persister));
                }
                if sliced.is_none() && rng.random() {
                    let snapshot = Bytes::from(format!("sliced {}", rng.random::<u32>()));
                    sliced = Some(disk.put_snapshot(snapshot));
                }
                let written = writer.write_next().expect("something was to be written");
                if has_power(written).is_none() {
                    break;
                }
                durable = states.len() - 1;
                match has_power(writer.write_slice()) {
                    Some(done) => report(done),
                    None => break,
                }
            }
        }
    }
}
