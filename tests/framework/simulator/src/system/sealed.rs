//! Protects a run's memory from other processes.

/// Prevents other processes of the same user from reading this process's memory, taking its open
/// files, or tracing it. The process holds the run's secret and its result socket, and the code
/// under test may start processes. This works on Linux and does nothing elsewhere.
#[allow(unsafe_code)]
pub(crate) fn protect_process_memory() {
    // SAFETY: the call takes only integers.
    #[cfg(target_os = "linux")]
    unsafe {
        libc::prctl(libc::PR_SET_DUMPABLE, 0, 0, 0, 0);
    }
}
