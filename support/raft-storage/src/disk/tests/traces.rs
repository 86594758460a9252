//! Goal: what earlier files leave in a folder, or on its disk, does no harm. Method: look at all files, and put old
//! bytes where a crash can leave them.

use super::*;

/// All files with their content.
fn files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry"));
    let name = |entry: &fs::DirEntry| entry.file_name().into_string().expect("UTF-8");
    entries.map(|entry| (name(&entry), fs::read(entry.path()).expect("a file"))).collect()
}

/// A second process that is started by mistake must not touch what the first one is writing to.
#[test]
fn a_folder_that_is_refused_stays_as_it_was() {
    let folder = folder();
    let persister = open(folder.path());
    persister.save(change("head", 1..1, &["a"]));
    let before = files(folder.path());
    assert!(matches!(refusal(folder.path()), Reason::InUse));
    assert_eq!(files(folder.path()), before, "its log has been replaced while it is in use");
    drop(persister);
    let before = files(folder.path());
    Persister::open(folder.path(), "server 2").expect_err("it is another server's");
    assert_eq!(files(folder.path()), before);
}

/// Goal: a store of which snapshots are taken does not fill its disk.
#[test]
fn a_folder_holds_one_log_and_one_snapshot() {
    let folder = folder();
    let persister = open(folder.path());
    for number in 0..3 {
        persister.save_state_and_snapshot(b"state", format!("snapshot {number}").as_bytes());
    }
    let names: Vec<_> = files(folder.path()).into_keys().collect();
    assert_eq!(names, ["lock", "log-00000007", "snapshot-00000006"]);
}

/// A file may grow before its new bytes are on the disk. Then its end is whatever stood there, such as a save of an
/// older log: that is not done again.
#[test]
fn a_save_of_an_older_log_is_none_of_this_one() {
    let folder = folder();
    let persister = open(folder.path());
    let old_log = log_of(folder.path());
    let head = fs::read(&old_log).expect("the log").len();
    persister.save(change("old", 1..1, &["old"]));
    let old_save = fs::read(old_log).expect("the log").split_off(head);
    persister.save_state_and_snapshot(b"new", b"snapshot");
    drop(persister);
    let log = log_of(folder.path());
    let bytes = [fs::read(&log).expect("the log"), old_save].concat();
    fs::write(log, bytes).expect("room");
    assert_eq!(look(folder.path()).expect("it is whole").raft_state().head, "new");
}

/// Damage may be longer than one save. As long as any whole one follows, there were syncs in between, and something
/// is lost that was promised.
#[test]
fn several_damaged_saves_are_no_unfinished_write() {
    let folder = folder();
    filled(folder.path());
    let log = log_of(folder.path());
    let mut bytes = fs::read(&log).expect("the log");
    let salt = bytes[12..20].to_vec();
    let saves: Vec<_> =
        (20..bytes.len()).filter(|&place| bytes[place..].starts_with(&salt)).collect();
    let [.., first, second, _whole] = saves[..] else { panic!("a log of several saves") };
    for save in [first, second] {
        bytes[save + 16] ^= 1;
    }
    fs::write(&log, bytes).expect("room");
    assert!(
        matches!(refusal(folder.path()), Reason::Damaged { offset, .. } if offset == first as u64)
    );
}

/// Goal: a server does not stand still while its last snapshot is freed. Method: bytes that say which thread drops them.
#[test]
fn a_snapshot_is_freed_by_another_thread() {
    struct Witness(std::sync::mpsc::Sender<std::thread::ThreadId>);
    impl Drop for Witness {
        fn drop(&mut self) {
            self.0.send(std::thread::current().id()).expect("the test waits");
        }
    }
    let (report, dropped_by) = std::sync::mpsc::channel();
    drop(crate::disk::files::FreedAside(Some(Witness(report))));
    assert_ne!(dropped_by.recv().expect("it is dropped"), std::thread::current().id());
}
