//! Measures and limits the memory of this process. Without `/proc`, nothing is measured.

#![allow(unsafe_code, reason = "the standard library has no wrappers for these system calls")]

use std::fs;

/// Returns the resident memory of this process, in bytes.
pub(crate) fn resident_bytes() -> Option<u64> {
    let sizes = fs::read_to_string("/proc/self/statm").ok()?;
    let pages: u64 = sizes.split(' ').nth(1)?.parse().ok()?;
    // SAFETY: the call has no preconditions.
    let page_bytes = unsafe { libc::sysconf(libc::_SC_PAGESIZE) };
    Some(pages * u64::try_from(page_bytes).ok()?)
}

/// Returns the IDs of this process's threads. The one with the most page faults comes first.
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub(crate) fn threads_by_memory_touched() -> Vec<libc::pid_t> {
    /// The position of `minflt` among the fields after the thread's name; see `proc_pid_stat(5)`.
    const PAGE_FAULTS_FIELD: usize = 7;
    let with_faults = |thread: fs::DirEntry| {
        let stat = fs::read_to_string(thread.path().join("stat")).ok()?;
        let faults: u64 =
            stat.rsplit_once(") ")?.1.split(' ').nth(PAGE_FAULTS_FIELD)?.parse().ok()?;
        Some((faults, thread.file_name().to_str()?.parse::<libc::pid_t>().ok()?))
    };
    let threads = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let mut threads: Vec<_> = threads.filter_map(with_faults).collect();
    threads.sort_unstable();
    threads.into_iter().rev().map(|(_, id)| id).collect()
}

/// On Linux, makes allocations fail beyond `bytes`, in this process and in each of its forks. A
/// lower limit stays as it is.
pub(crate) fn limit_allocations(bytes: libc::rlim_t) {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    // SAFETY: both calls access only `limit`, which is a local variable.
    unsafe {
        if cfg!(target_os = "linux") && libc::getrlimit(libc::RLIMIT_DATA, &raw mut limit) == 0 {
            limit.rlim_cur = limit.rlim_cur.min(bytes);
            libc::setrlimit(libc::RLIMIT_DATA, &raw const limit);
        }
    }
}
