//! Makes a server's wall clock jump, which must have no effect because the servers use only the
//! monotonic clock. Jumps of the monotonic clock are tested by the fault
//! [`Pause`](crate::schedule::Fault::Pause).

use std::{
    fs,
    path::{Path, PathBuf},
};

/// Returns the path of libfaketime, if it is installed.
pub(crate) fn find_libfaketime() -> Option<PathBuf> {
    let folders = fs::read_dir("/usr/lib").ok()?.flatten().map(|entry| entry.path());
    folders.map(|folder| folder.join("faketime/libfaketime.so.1")).find(|library| library.exists())
}

/// Returns the environment variables that make a process read its clock offset, such as `+5h`, from
/// `file` once per second.
pub(crate) fn libfaketime_environment(library: &Path, file: &Path) -> [(&'static str, String); 4] {
    [
        ("LD_PRELOAD", library.display().to_string()),
        ("FAKETIME_TIMESTAMP_FILE", file.display().to_string()),
        ("FAKETIME_CACHE_DURATION", "1".into()),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1".into()),
    ]
}

/// Removes the shared memory files that libfaketime leaves behind when its process is killed.
pub(crate) fn remove_libfaketime_files(pid: u32) {
    for name in [format!("faketime_shm_{pid}"), format!("sem.faketime_sem_{pid}")] {
        // The file does not exist if the process exited normally.
        fs::remove_file(Path::new("/dev/shm").join(name)).ok();
    }
}
