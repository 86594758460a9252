//! Goal: a save is over when the kernel has been asked to make it durable: that file, with all its bytes. Method:
//! this program has `fdatasync` and `fsync` of its own, which write down what they are called for, and pass it on.

#![allow(
    unsafe_code,
    reason = "a C symbol can only be defined and a system call only be made this way"
)]

use std::{
    ffi::c_int,
    path::PathBuf,
    sync::{Mutex, PoisonError},
};

use super::*;

/// Every sync of this program: the file's path, and how many bytes had been written to it.
static SYNCS: Mutex<Vec<(PathBuf, u64)>> = Mutex::new(Vec::new());

fn note(file: c_int) {
    // Both are gone only if the test's folder is.
    if let Ok(path) = fs::read_link(format!("/proc/self/fd/{file}"))
        && let Ok(about) = fs::metadata(&path)
    {
        // SAFETY: it takes numbers, and moves nothing.
        let length =
            if about.is_dir() { 0 } else { unsafe { libc::lseek(file, 0, libc::SEEK_CUR) as u64 } };
        SYNCS.lock().unwrap_or_else(PoisonError::into_inner).push((path, length));
    }
}

/// `fdatasync(2)` as the C library offers it.
#[unsafe(no_mangle)]
extern "C" fn fdatasync(file: c_int) -> c_int {
    note(file);
    // SAFETY: it takes a number, and refuses a wrong one.
    unsafe { libc::syscall(libc::SYS_fdatasync, file) as c_int }
}

/// `fsync(2)` likewise.
#[unsafe(no_mangle)]
extern "C" fn fsync(file: c_int) -> c_int {
    note(file);
    // SAFETY: as above.
    unsafe { libc::syscall(libc::SYS_fsync, file) as c_int }
}

/// The syncs in this folder since it was last asked, by name of the file. The folder itself has none.
fn syncs(folder: &Path) -> Vec<(String, u64)> {
    let folder = folder.canonicalize().expect("it is there");
    let mut syncs = SYNCS.lock().unwrap_or_else(PoisonError::into_inner);
    let here = syncs.extract_if(.., |(path, _)| path.starts_with(&folder));
    let name = |path: &Path| {
        path.strip_prefix(&folder).expect("it is inside").to_string_lossy().into_owned()
    };
    here.map(|(path, length)| (name(&path), length)).collect()
}

#[test]
fn a_save_returns_when_the_kernel_has_synced_the_log() {
    let folder = folder();
    let persister = open(folder.path());
    syncs(folder.path());
    let log = log_of(folder.path());
    let name = log.file_name().expect("a name").to_string_lossy().into_owned();
    for number in 1..5 {
        persister.save(change(&format!("save {number}"), 0..0, &["end"]));
        let written =
            fs::read(&log).expect("the log").iter().rposition(|byte| *byte != 0).expect("a byte")
                + 1;
        let expected = [(name.clone(), written as u64)];
        assert_eq!(
            syncs(folder.path()),
            expected,
            "save {number} has returned: who has synced what?"
        );
    }
}

/// Few syncs have a new length to write. The room behind the last save is no unfinished write, and is gone when the log is closed.
#[test]
fn an_open_log_grows_in_steps() {
    let folder = folder();
    let persister = open(folder.path());
    let (log, mut lengths) = (log_of(folder.path()), Vec::new());
    for number in 0..10 {
        persister.save(change("head", 0..number, &[&"x".repeat(5000)]));
        lengths.push(fs::metadata(&log).expect("the log").len());
    }
    lengths.dedup();
    assert_eq!(lengths, [32 << 10, 64 << 10]);
    let (killed, saved) = (fs::read(&log).expect("the log"), seen(&persister));
    drop(persister);
    assert_eq!(fs::read(&log).expect("the log").last(), Some(&b'x'));
    assert_eq!(frame::read(&killed.clone().into()).expect("it is whole").torn, 0);
    replace_log(folder.path(), &log, &killed);
    assert_eq!(seen(&open(folder.path())), saved);
}

/// A file is durable before it has its name, a snapshot before a log speaks of it, and a name before anything relies
/// on it.
#[test]
fn a_new_log_relies_on_what_the_kernel_has_synced() {
    let folder = folder();
    let persister = open(folder.path());
    let length = |name: &str| fs::metadata(folder.path().join(name)).expect("a file").len();
    let first = [("log-00000001.new".to_owned(), length("log-00000001")), (String::new(), 0)];
    assert_eq!(syncs(folder.path()), first);
    persister.save(Change { snapshot: Some("12345678".into()), ..change("head", 0..0, &[]) });
    let mut expected: Vec<(String, u64)> =
        [2, 4, 6, 8].map(|length| ("snapshot-00000002.new".to_owned(), length)).into();
    expected.extend([
        (String::new(), 0),
        ("log-00000003.new".to_owned(), length("log-00000003")),
        (String::new(), 0),
    ]);
    assert_eq!(syncs(folder.path()), expected);
}

/// After a power failure a new data folder is there, and so are the folders that were made for it.
#[test]
fn a_new_folder_is_durable_before_anything_is_saved_in_it() {
    let folder = folder();
    drop(open(&folder.path().join("cluster/server-1")));
    let names: Vec<String> = syncs(folder.path()).into_iter().map(|(name, _)| name).collect();
    assert_eq!(names[..2], ["", "cluster"], "{names:?}");
}
