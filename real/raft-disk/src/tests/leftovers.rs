//! Checks that old files are deleted, and that their leftover bytes do no harm.

use super::*;

/// A second process that is started by mistake must not change the files that the first process is
/// writing to.
#[test]
fn a_refused_open_leaves_the_folder_unchanged() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    persister.save(change("head", 1..1, &["a"]));
    let before = read_all_files(folder.path());
    assert!(matches!(expect_open_error(folder.path()), Reason::InUse));
    assert_eq!(
        read_all_files(folder.path()),
        before,
        "a refused open must not change files that are in use"
    );
    drop(persister);
    let before = read_all_files(folder.path());
    Storage::open(folder.path(), "server 2").expect_err("the directory belongs to another server");
    assert_eq!(read_all_files(folder.path()), before);
}

/// Old files must be deleted, or repeated snapshots would fill the disk.
#[test]
fn a_folder_holds_one_log_and_one_snapshot() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    for number in 0..3 {
        persister.save_state_and_snapshot(b"state", format!("snapshot {number}").as_bytes());
    }
    let names: Vec<_> = read_all_files(folder.path()).into_keys().collect();
    assert_eq!(names, ["lock", "log-00000007", "origin", "origin-a", "snapshot-00000006"]);
}

/// In a crash, a file can grow without getting its new bytes. It then ends in stale disk contents,
/// such as a save from an older log, which must not be replayed.
#[test]
fn a_stale_save_from_an_older_log_is_ignored() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let old_log = newest_log_path(folder.path());
    let head = fs::read(&old_log).expect("the log").len();
    persister.save(change("old", 1..1, &["old"]));
    let old_save = fs::read(old_log).expect("the log").split_off(head);
    persister.save_state_and_snapshot(b"new", b"snapshot");
    drop(persister);
    let log = newest_log_path(folder.path());
    let bytes = [fs::read(&log).expect("the log"), old_save].concat();
    fs::write(log, bytes).expect("the write succeeds");
    assert_eq!(
        open_without_syncs(folder.path()).expect("the data is valid").raft_state().head,
        "new"
    );
}

/// Damage can span several saves. If any valid save follows, acknowledged data has been lost.
#[test]
fn damage_to_several_saves_is_not_mistaken_for_an_incomplete_write() {
    let folder = temporary_folder();
    save_example_changes(folder.path());
    let log = newest_log_path(folder.path());
    let mut bytes = fs::read(&log).expect("the log");
    let salt = bytes[12..20].to_vec();
    let saves: Vec<_> =
        (20..bytes.len()).filter(|&place| bytes[place..].starts_with(&salt)).collect();
    let [.., first, second, _whole] = saves[..] else { panic!("a log of several saves") };
    for save in [first, second] {
        bytes[save + 16] ^= 1;
    }
    fs::write(&log, bytes).expect("the write succeeds");
    assert!(
        matches!(expect_open_error(folder.path()), Reason::Damaged { offset, .. } if offset == first as u64)
    );
}

/// Freeing an old snapshot on the server's own thread would block the server.
#[test]
fn a_snapshot_is_freed_by_another_thread() {
    struct DropReporter(std::sync::mpsc::Sender<std::thread::ThreadId>);
    impl Drop for DropReporter {
        fn drop(&mut self) {
            self.0.send(std::thread::current().id()).expect("the test waits");
        }
    }
    let (sender, dropped_by) = std::sync::mpsc::channel();
    drop(crate::files::DroppedInBackground(Some(DropReporter(sender))));
    assert_ne!(dropped_by.recv().expect("the value is dropped"), std::thread::current().id());
}

#[test]
fn only_the_servers_own_files_are_deleted() {
    let folder = temporary_folder();
    drop(open_persister(folder.path()));
    let foreign = ["kvserver.toml.new", "log-1", "log.new", "snapshot-2"];
    let own = ["log-00000005.new", "note.new", "snapshot-00000004.new"];
    for name in foreign.iter().chain(&own) {
        fs::write(folder.path().join(name), "text").expect("the write succeeds");
    }
    drop(open_persister(folder.path()));
    let mut files = read_all_files(folder.path());
    files.retain(|_, contents| contents == b"text");
    assert_eq!(files.into_keys().collect::<Vec<_>>(), foreign);
}

/// On a full disk, the new log fits only after the half-written snapshot has been deleted. Here a
/// power failure makes the start fail, which shows what was deleted before.
#[test]
fn a_half_written_snapshot_is_deleted_before_the_new_log_is_written() {
    let folder = temporary_folder();
    let snapshot = folder.path().join("snapshot-00000004.new");
    let is_deleted_first = |seed| {
        fs::write(&snapshot, "half").expect("the write succeeds");
        let started =
            open_with_power_failure_after(folder.path(), &mut SmallRng::seed_from_u64(seed), 1);
        started.is_err() && !snapshot.exists()
    };
    // The disk decides at random whether a deletion is durable without a sync.
    assert!((0..20).any(is_deleted_first));
}
