//! Checks that storage recovers from any crash with all durable saves, and refuses damage that a
//! crash cannot cause. The tests truncate and corrupt log files at every byte, and cut the power
//! between any two disk operations.

#[cfg(target_os = "linux")]
mod kernel;
mod large_data;
mod leftovers;
mod other_moments;
mod test_disks;
mod writer_thread;

use std::{collections::BTreeMap, fs, path::Path, sync::Arc};

use bytes::Bytes;
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use tempfile::TempDir;
use tokio::sync::oneshot;

use super::{
    Change, NewSnapshot, Reason, Storage,
    files::RealFolder,
    forgetful::{ForgetfulFolder, PowerFailureCountdown},
    frame::{self, LogMetadata, SnapshotFile},
    journal,
    open::restore_from_folder,
    writer::{Writer, report_snapshot},
};

/// Returns the number of seeds to try. Set `LAB_POWER_FAILURES=100000` for a longer search.
fn seed_count() -> u64 {
    std::env::var("LAB_POWER_FAILURES").map_or(300, |count| count.parse().expect("a number"))
}

/// The head, the records by number, and the snapshot.
type StoredState = (Bytes, BTreeMap<u64, Bytes>, Bytes);

fn state_of(persister: &Storage) -> StoredState {
    let state = persister.raft_state();
    (state.head, (state.first..).zip(state.records).collect(), persister.read_snapshot())
}

fn change(head: &str, keep: std::ops::Range<u64>, append: &[&str]) -> Change {
    let append = append.iter().map(|record| Bytes::copy_from_slice(record.as_bytes())).collect();
    Change { head: Bytes::copy_from_slice(head.as_bytes()), keep, append, snapshot: None }
}

fn temporary_folder() -> TempDir {
    tempfile::tempdir().expect("a temporary folder")
}

fn open_persister(folder: &Path) -> Storage {
    Storage::open(folder, "server 1").expect("the directory can be opened")
}

/// Like `open`, but without real syncs or a writer thread, for tests that open thousands of times.
fn open_without_syncs(folder: &Path) -> Result<Storage, Reason> {
    open_with_power_failure_after(folder, &mut SmallRng::seed_from_u64(1), u64::MAX)
        .map(|forgetful| forgetful.persister)
}

/// Asserts that the directory cannot be opened, and returns the reason.
fn expect_open_error(folder: &Path) -> Reason {
    Storage::open(folder, "server 1").expect_err("the directory must be refused").reason
}

/// Returns the path of the newest log.
fn newest_log_path(folder: &Path) -> std::path::PathBuf {
    let entries = fs::read_dir(folder)
        .expect("the directory can be read")
        .map(|entry| entry.expect("an entry").path());
    entries.filter(|path| path.to_string_lossy().contains("log-")).max().expect("a log")
}

/// Returns the name and contents of every file.
fn read_all_files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(folder)
        .expect("the directory can be read")
        .map(|entry| entry.expect("an entry"));
    let name = |entry: &fs::DirEntry| entry.file_name().into_string().expect("UTF-8");
    entries.map(|entry| (name(&entry), fs::read(entry.path()).expect("a file"))).collect()
}

/// Makes four saves in a directory, and returns the state after each.
fn save_example_changes(folder: &Path) -> Vec<StoredState> {
    let persister = open_persister(folder);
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
            state_of(&persister)
        })
        .collect()
}

#[test]
fn saved_state_survives_reopening() {
    let folder = temporary_folder();
    let path = &folder.path().join("made/when/needed");
    let last = save_example_changes(path).pop();
    for _ in 0..3 {
        assert_eq!(Some(state_of(&open_persister(path))), last);
    }
    let persister = open_persister(path).limited(1000);
    persister.save_state_and_snapshot(b"the course's way", b"");
    drop(persister);
    assert_eq!(
        state_of(&open_persister(path)),
        ("the course's way".into(), BTreeMap::new(), Bytes::new())
    );
}

/// Replaces all logs in the directory with one that contains `bytes`.
fn replace_log(folder: &Path, name: &Path, bytes: &[u8]) {
    for entry in fs::read_dir(folder).expect("the directory can be read") {
        let path = entry.expect("an entry").path();
        if path.to_string_lossy().contains("log-") {
            fs::remove_file(path).expect("a log to remove");
        }
    }
    fs::write(name, bytes).expect("another log");
}

/// A crash can truncate the last write anywhere, and storage then falls back to the previous save.
/// A cut inside the head of the log is damage, because the head is durable before the log is used.
#[test]
fn a_truncated_log_falls_back_to_the_last_complete_save() {
    let folder = temporary_folder();
    let states = save_example_changes(folder.path());
    let log = newest_log_path(folder.path());
    let bytes = fs::read(&log).expect("the log");
    let mut reached = Vec::new();
    for length in (0..=bytes.len()).rev() {
        replace_log(folder.path(), &log, &bytes[..length]);
        match open_without_syncs(folder.path()) {
            Ok(persister) => {
                reached.push(states.iter().position(|state| *state == state_of(&persister)));
            }
            Err(Reason::Damaged { .. }) => reached.push(None),
            Err(error) => panic!("cut to {length} bytes: {error}"),
        }
    }
    reached.dedup();
    assert_eq!(reached, [Some(3), Some(2), Some(1), Some(0), None]);
}

/// A new log consists only of its head, so any truncation is damage.
#[test]
fn a_log_that_ends_within_its_head_is_refused() {
    let folder = temporary_folder();
    open_persister(folder.path()).save(change("head", 1..1, &["a", "bb"]));
    drop(open_persister(folder.path()));
    let log = newest_log_path(folder.path());
    let bytes = fs::read(&log).expect("the log");
    for length in 0..bytes.len() {
        replace_log(folder.path(), &log, &bytes[..length]);
        assert!(
            matches!(expect_open_error(folder.path()), Reason::Damaged { .. }),
            "cut to {length} bytes"
        );
    }
}

/// A corrupt byte in the last save looks like an incomplete write. Anywhere earlier, the directory
/// is refused, and the error gives the offset.
#[test]
fn a_corrupt_log_is_refused() {
    let folder = temporary_folder();
    let states = save_example_changes(folder.path());
    let log = newest_log_path(folder.path());
    let bytes = fs::read(&log).expect("the log");
    let mut torn = 0;
    for place in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[place] ^= 0x10;
        replace_log(folder.path(), &log, &changed);
        match open_without_syncs(folder.path()) {
            Ok(persister) => {
                assert_eq!(state_of(&persister), states[2], "byte {place} of {}", bytes.len());
                torn += 1;
            }
            Err(Reason::Damaged { file, offset, .. }) => {
                assert!(
                    log.ends_with(file) && offset <= place as u64,
                    "byte {place} was corrupted, but the error names another file or a later offset ({offset})"
                );
                assert_eq!(torn, 0, "byte {place}");
            }
            Err(error) => panic!("byte {place}: {error}"),
        }
    }
    assert_eq!(
        torn,
        16 + 4 + 1 + 8 + 8 + 4,
        "only corruption in the last save's frame may count as an incomplete write"
    );
}

#[test]
fn a_corrupt_or_missing_snapshot_is_refused() {
    let folder = temporary_folder();
    save_example_changes(folder.path());
    let snapshot = folder.path().join("snapshot-00000002");
    fs::write(&snapshot, "snapshoT").expect("another snapshot");
    assert!(
        matches!(expect_open_error(folder.path()), Reason::Damaged { file, .. } if file == "snapshot-00000002")
    );
    fs::remove_file(&snapshot).expect("the file exists");
    assert!(matches!(expect_open_error(folder.path()), Reason::Io { .. }));
}

/// A read error may be temporary, so it must not be treated as empty storage.
#[test]
fn a_read_error_is_not_treated_as_empty_storage() {
    let folder = temporary_folder();
    save_example_changes(folder.path());
    let log = newest_log_path(folder.path());
    fs::remove_file(&log).expect("the file exists");
    fs::create_dir(&log).expect("the write succeeds");
    assert!(
        matches!(expect_open_error(folder.path()), Reason::Io { what, .. } if what.starts_with("read log"))
    );
    let gone = RealFolder::new(&folder.path().join("gone"));
    assert!(matches!(journal::read_data_directory(&gone, None), Err(Reason::Io { .. })));
}

/// If unfinished files were kept, a server that crashes repeatedly would fill its disk.
#[test]
fn unfinished_files_are_removed_on_opening() {
    let folder = temporary_folder();
    save_example_changes(folder.path());
    let left = ["log-00000001.new", "snapshot-00000009.new"].map(|name| folder.path().join(name));
    left.iter().for_each(|file| fs::write(file, "half").expect("the write succeeds"));
    open_persister(folder.path());
    assert!(!left.iter().any(|file| file.exists()));
}

/// A newer format must not be reported as damage, because restoring the directory would not help.
#[test]
fn a_newer_log_format_is_reported_as_such() {
    let folder = temporary_folder();
    save_example_changes(folder.path());
    for version in [u32::from(frame::FORMAT) + 1, 10, 1000] {
        fs::write(newest_log_path(folder.path()), format!("raft log v{version}\nSALTSALT"))
            .expect("the write succeeds");
        let open_error = expect_open_error(folder.path()).to_string();
        assert!(
            open_error.contains("a newer version of this program"),
            "version {version}: {open_error}"
        );
    }
}

/// A directory without its log must be refused, because starting as a new server would forget the
/// server's vote.
#[test]
fn a_folder_that_has_lost_its_log_is_refused() {
    let folder = temporary_folder();
    save_example_changes(folder.path());
    fs::remove_file(newest_log_path(folder.path())).expect("the file exists");
    assert!(matches!(expect_open_error(folder.path()), Reason::MissingLog { .. }));
}

#[test]
fn a_folder_refuses_a_second_process_and_a_different_owner() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    assert!(matches!(expect_open_error(folder.path()), Reason::InUse));
    drop(persister);
    let error = Storage::open(folder.path(), "server 2")
        .expect_err("the directory belongs to another server");
    let expected =
        format!("{}: this is the data of server 1, not of server 2", folder.path().display());
    assert_eq!(error.to_string(), expected);
    open_persister(folder.path());
}

/// Checks the exact bytes of a log. Those of earlier versions differ only in the first line. If
/// this test fails, give the format a new version, and keep reading the older ones.
#[test]
fn log_bytes_match_the_format_version() {
    let salt = u64::from_le_bytes(*b"SALTSALT");
    let snapshot = Some(SnapshotFile { number: 3, bytes: 5, crc: 7 });
    let mut log = Vec::new();
    frame::put_metadata(&mut log, salt, &LogMetadata { owner: "me".into(), snapshot });
    frame::put_changes(&mut log, salt, &[]);
    frame::put_changes(
        &mut log,
        salt,
        &[change("head", 1..2, &["a", "bc"]), change("", 0..0, &[])],
    );
    let expected = concat!(
        r"raft log v6\nSALTSALT",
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

// --- Power failures ---

/// Storage on a disk that loses unsynced writes. The test drives the writer, so that the seed
/// determines the whole run.
struct ForgetfulStorage {
    persister: Storage,
    writer: Writer,
}

/// Opens storage on a disk that loses unsynced writes, and whose power fails after `calls`
/// operations.
fn open_with_power_failure_after(
    path: &Path,
    rng: &mut SmallRng,
    calls: u64,
) -> Result<ForgetfulStorage, Reason> {
    let folder =
        ForgetfulFolder::open(path, rng.random(), PowerFailureCountdown::after_operations(calls))
            .expect("the directory can be read");
    let (disk, stored, writer) = restore_from_folder(Box::new(folder), "server 1")?;
    Ok(ForgetfulStorage { persister: Storage::assemble(stored, Some(disk)), writer })
}

/// A new log is written from the in-memory state, so it must include a snapshot that was saved just
/// before.
#[test]
fn a_new_log_includes_a_snapshot_that_was_just_saved() {
    let folder = temporary_folder();
    let ForgetfulStorage { persister, mut writer } =
        open_with_power_failure_after(folder.path(), &mut SmallRng::seed_from_u64(1), u64::MAX)
            .expect("the directory is empty");
    persister.save_later(Change { snapshot: Some("snapshot".into()), ..change("head", 0..0, &[]) });
    writer.start_new_log(&[change("before", 0..0, &[])]).expect("the write succeeds");
    assert_eq!(
        open_without_syncs(folder.path()).expect("the data is valid").read_snapshot(),
        "snapshot"
    );
}

/// If the service reports its size, a full store must still accept the commands that delete data.
#[test]
fn a_full_store_accepts_commands_that_free_space() {
    let persister = Storage::in_memory().limited(20);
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
        "the service has not reported its size"
    );
    persister.count(Some(20));
    assert_eq!(
        [1, 64 << 20, (64 << 20) + 1].map(|bytes| persister.takes(bytes)),
        [true, true, false]
    );
    assert!(!persister.has_room(1) && Storage::in_memory().has_room(usize::MAX / 2));
    persister.count(Some(0));
    assert!(!persister.takes((64 << 20) + 10), "the limit also applies to the log");
}

/// Checks, by its address and file name, that a prepared snapshot is mapped and not written twice.
#[tokio::test]
async fn a_durable_snapshot_is_mapped_from_its_file() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let name = || {
        let names = fs::read_dir(folder.path())
            .expect("the file exists")
            .map(|entry| entry.expect("the file exists").file_name());
        names.filter_map(|name| name.into_string().ok()).find(|name| name.starts_with("snapshot"))
    };
    let made = Bytes::from(vec![b'x'; 10_000]);
    let durable = persister.prepared(made.clone()).await.expect("no newer snapshot replaces it");
    assert!(durable == made && durable.as_ptr() != made.as_ptr());
    let written = name().expect("the snapshot has a file");
    persister.save(Change { snapshot: Some(durable), ..change("head", 1..1, &[]) });
    assert_eq!(name().as_deref(), written.strip_suffix(".new"));
    drop(persister);
    assert_eq!(open_persister(folder.path()).read_snapshot(), made);
}

/// The channel that returns a snapshot once all its slices are written, or `None` if no snapshot is
/// being written.
type PendingSnapshotWrite = Option<oneshot::Receiver<Bytes>>;

/// Returns a change like Raft's: it appends records, and may truncate the log or compact it with a
/// snapshot. The snapshot either comes from a leader or has been written in slices.
fn random_change(
    persister: &Storage,
    sliced: &mut PendingSnapshotWrite,
    rng: &mut SmallRng,
) -> Change {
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

fn whole_or_in_parts(snapshot: Bytes, rng: &mut SmallRng) -> NewSnapshot {
    if rng.random() {
        return NewSnapshot::Whole(snapshot);
    }
    let parts = [snapshot.slice(..2), Bytes::new(), snapshot.slice(2..)];
    NewSnapshot::InParts { parts: Box::new(parts.into_iter()), bytes: rng.random_range(0..60) }
}

/// Returns the result of an operation, or `None` after the power failure. Panics on any other
/// error.
fn none_if_power_failed<T>(outcome: std::io::Result<T>) -> Option<T> {
    let is_gone = |error: &std::io::Error| error.to_string() == "the power is gone";
    outcome.inspect_err(|error| assert!(is_gone(error), "unexpected journal error: {error}")).ok()
}

/// Cuts the power repeatedly at random operations, including during recovery. The recovered state
/// must be that of the last durable save, or of a later one.
#[test]
fn durable_saves_survive_power_failures() {
    for seed in 0..seed_count() {
        let (folder, mut rng) = (temporary_folder(), SmallRng::seed_from_u64(seed));
        let mut states = vec![Default::default()];
        let mut durable = 0;
        for incarnation in 0..5 {
            let calls = rng.random_range(0..60);
            let ForgetfulStorage { persister, mut writer } =
                match open_with_power_failure_after(folder.path(), &mut rng, calls) {
                    Ok(forgetful) => forgetful,
                    Err(Reason::Io { source, .. }) if source.to_string() == "the power is gone" => {
                        continue;
                    }
                    Err(error) => panic!("seed {seed}, incarnation {incarnation}: {error}"),
                };
            let now = state_of(&persister);
            let Some(at) = states[durable..].iter().rposition(|state| *state == now) else {
                panic!(
                    "seed {seed}, incarnation {incarnation}: recovered {now:?}, expected one of {:?}",
                    &states[durable..]
                );
            };
            // The recovered state is durable, because opening the storage writes it to a new log.
            states.truncate(durable + at + 1);
            durable += at;
            let (disk, mut sliced) = (persister.disk().expect("a disk"), None);
            loop {
                for _ in 0..rng.random_range(1..4) {
                    persister.save_later(random_change(&persister, &mut sliced, &mut rng));
                    states.push(state_of(&persister));
                }
                if sliced.is_none() && rng.random() {
                    let snapshot = Bytes::from(format!("sliced {}", rng.random::<u32>()));
                    sliced = Some(disk.queue_snapshot(whole_or_in_parts(snapshot, &mut rng)));
                }
                let written = writer.write_next().expect("the queue is not closed");
                if none_if_power_failed(written).is_none() {
                    break;
                }
                durable = states.len() - 1;
                match none_if_power_failed(writer.write_slice()) {
                    Some(done) => report_snapshot(done),
                    None => break,
                }
            }
        }
    }
}
