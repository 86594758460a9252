//! Checks that a save returns only after the kernel has synced the right file. This test program
//! overrides `fdatasync` and `fsync`, to record each call before it makes the system call.

#![allow(
    unsafe_code,
    reason = "defining a C symbol and making a raw system call both need unsafe code"
)]

use std::{
    ffi::c_int,
    os::unix::fs::MetadataExt,
    path::PathBuf,
    sync::{Mutex, PoisonError},
};

use super::*;

/// Every sync in this process, as the file's path and the number of bytes written to it.
static SYNCS: Mutex<Vec<(PathBuf, u64)>> = Mutex::new(Vec::new());

fn record_sync(file: c_int) {
    // These lookups fail only if the test's directory has been deleted.
    if let Ok(path) = fs::read_link(format!("/proc/self/fd/{file}"))
        && let Ok(metadata) = fs::metadata(&path)
    {
        // SAFETY: `lseek` takes no pointers, and an offset of 0 leaves the file position unchanged.
        let length = if metadata.is_dir() {
            0
        } else {
            unsafe { libc::lseek(file, 0, libc::SEEK_CUR) as u64 }
        };
        SYNCS.lock().unwrap_or_else(PoisonError::into_inner).push((path, length));
    }
}

/// Overrides the C library's `fdatasync(2)`.
#[unsafe(no_mangle)]
extern "C" fn fdatasync(file: c_int) -> c_int {
    record_sync(file);
    // SAFETY: the call takes no pointers, and an invalid descriptor only returns an error.
    unsafe { libc::syscall(libc::SYS_fdatasync, file) as c_int }
}

/// Overrides the C library's `fsync(2)`.
#[unsafe(no_mangle)]
extern "C" fn fsync(file: c_int) -> c_int {
    record_sync(file);
    // SAFETY: the call takes no pointers, and an invalid descriptor only returns an error.
    unsafe { libc::syscall(libc::SYS_fsync, file) as c_int }
}

/// Removes and returns the recorded syncs in this directory. An empty name is the directory itself.
fn take_recorded_syncs(folder: &Path) -> Vec<(String, u64)> {
    let folder = folder.canonicalize().expect("the file exists");
    let mut syncs = SYNCS.lock().unwrap_or_else(PoisonError::into_inner);
    let here = syncs.extract_if(.., |(path, _)| path.starts_with(&folder));
    let name = |path: &Path| {
        path.strip_prefix(&folder)
            .expect("the path is in the directory")
            .to_string_lossy()
            .into_owned()
    };
    here.map(|(path, length)| (name(&path), length)).collect()
}

#[test]
fn a_save_returns_when_the_kernel_has_synced_the_log() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    take_recorded_syncs(folder.path());
    let log = newest_log_path(folder.path());
    let name = log.file_name().expect("a name").to_string_lossy().into_owned();
    for number in 1..5 {
        persister.save(change(&format!("save {number}"), 0..0, &["end"]));
        let written =
            fs::read(&log).expect("the log").iter().rposition(|byte| *byte != 0).expect("a byte")
                + 1;
        let expected = [(name.clone(), written as u64)];
        assert_eq!(
            take_recorded_syncs(folder.path()),
            expected,
            "save {number} must sync the whole log, and nothing else"
        );
    }
}

/// The log is padded so that few syncs change its length. The padding is not an incomplete write,
/// and is removed when the log is closed.
#[test]
fn an_open_log_grows_in_steps() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let (log, mut lengths) = (newest_log_path(folder.path()), Vec::new());
    for number in 0..80 {
        persister.save(change("head", 0..number, &[&"x".repeat(5000)]));
        lengths.push(fs::metadata(&log).expect("the log").len());
    }
    lengths.dedup();
    assert_eq!(lengths, [256 << 10, 512 << 10]);
    let (killed, saved) = (fs::read(&log).expect("the log"), state_of(&persister));
    drop(persister);
    assert_eq!(fs::read(&log).expect("the log").last(), Some(&b'x'));
    assert_eq!(frame::decode_log_file(&killed.clone().into()).expect("the data is valid").torn, 0);
    replace_log(folder.path(), &log, &killed);
    assert_eq!(state_of(&open_persister(folder.path())), saved);
}

#[test]
fn small_writes_change_neither_the_length_nor_the_blocks_of_the_log() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let save = |bytes| {
        persister.save(change("head", 0..0, &[&"x".repeat(bytes)]));
        let metadata = fs::metadata(newest_log_path(folder.path())).expect("the log");
        (metadata.len(), metadata.blocks())
    };
    // The second round has a new log, which needs its own padding.
    for _ in 0..2 {
        let first = save(1000);
        for _ in 0..50 {
            assert_eq!(save(1000), first);
        }
        assert!(save(300 << 10).0 < 400 << 10, "a large write must not be padded");
        persister.save(Change { snapshot: Some("new".into()), ..change("head", 0..0, &[]) });
    }
}

/// The sectors of a write into the padding can reach the disk in any order.
#[test]
fn a_write_that_is_torn_inside_the_padding_is_ignored() {
    const SECTOR_BYTES: usize = 512;
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let log = newest_log_path(folder.path());
    let [(old, before), (new, after)] = [1, 1500].map(|bytes| {
        persister.save(change("head", 0..0, &[&"x".repeat(bytes)]));
        (fs::read(&log).expect("the log"), state_of(&persister))
    });
    drop(persister);
    for written in 0..16 {
        let mut torn = old.clone();
        for sector in (0..4).filter(|sector| (written >> sector) & 1 == 1) {
            let range = sector * SECTOR_BYTES..(sector + 1) * SECTOR_BYTES;
            torn[range.clone()].copy_from_slice(&new[range]);
        }
        replace_log(folder.path(), &log, &torn);
        let expected = if written == 15 { &after } else { &before };
        assert_eq!(&state_of(&open_persister(folder.path())), expected, "sectors {written:04b}");
    }
}

/// A file must be synced before it is renamed, and its name before anything refers to it.
#[test]
fn files_are_synced_before_they_are_renamed_or_referenced() {
    let folder = temporary_folder();
    let persister = open_persister(folder.path());
    let length = |name: &str| fs::metadata(folder.path().join(name)).expect("a file").len();
    let synced = |name| [(format!("{name}.new"), length(name)), (String::new(), 0)];
    let witness = [("origin-a".to_owned(), 0), (String::new(), 0)];
    let first = [synced("log-00000001"), witness, synced("origin")].concat();
    assert_eq!(take_recorded_syncs(folder.path()), first);
    persister.save(Change { snapshot: Some("12345678".into()), ..change("head", 0..0, &[]) });
    let mut expected: Vec<(String, u64)> =
        [2, 4, 6, 8].map(|length| ("snapshot-00000002.new".to_owned(), length)).into();
    expected.extend([
        (String::new(), 0),
        ("log-00000003.new".to_owned(), length("log-00000003")),
        // The new log's temporary name, the deletion of the old log, and the final name.
        (String::new(), 0),
        (String::new(), 0),
        (String::new(), 0),
    ]);
    assert_eq!(take_recorded_syncs(folder.path()), expected);
}

/// A new data directory and its new ancestors must survive a power failure.
#[test]
fn a_new_folder_is_durable_before_anything_is_saved_in_it() {
    let folder = temporary_folder();
    drop(open_persister(&folder.path().join("cluster/server-1")));
    let names: Vec<String> =
        take_recorded_syncs(folder.path()).into_iter().map(|(name, _)| name).collect();
    assert_eq!(names[..2], ["", "cluster"], "{names:?}");
}
