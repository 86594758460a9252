//! Ends a test whose workers have all failed, instead of waiting for the time limit.
//!
//! The course ignores how a worker ends, so a job may still pass after that. It counts as stuck
//! only if its output stays incomplete for some time.

use std::{
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

use super::{started::ProcessList, test_folder::find_files};
use crate::interface::WORKER;

/// How long a job must be without workers and output after a panic. Tests that replace dead workers
/// do so within a second.
const SECONDS_AFTER_PANIC: u32 = 5;
/// The same after an error, with which correct workers may exit too. It allows for a coordinator
/// that finishes only after the lab's timeout of ten seconds.
const SECONDS_AFTER_ERROR: u32 = 12;

/// Waits until no worker is left, and `folder` has no output.
pub(crate) async fn wait_after_panic(processes: &ProcessList, folder: &Path) {
    wait_without_workers(processes, SECONDS_AFTER_PANIC, || output_bytes(folder) == 0).await;
}

/// Waits until all workers have failed, and the output in `folder` is smaller than `bytes_min`.
pub(crate) async fn wait_after_errors(
    processes: &ProcessList,
    folder: &Path,
    bytes_min: &AtomicU64,
) {
    let is_stuck = || {
        processes.have_all_workers_failed()
            && output_bytes(folder) < bytes_min.load(Ordering::Relaxed)
            && !processes.may_coordinator_be_finishing()
    };
    wait_without_workers(processes, SECONDS_AFTER_ERROR, is_stuck).await;
}

/// Waits until no worker has run, and `is_stuck` has held, for `seconds_min` seconds in a row.
async fn wait_without_workers(
    processes: &ProcessList,
    seconds_min: u32,
    is_stuck: impl Fn() -> bool,
) {
    let mut seconds = 0;
    while seconds < seconds_min {
        let started = processes.count();
        tokio::time::sleep(Duration::from_secs(1)).await;
        let is_idle = processes.count() == started && !processes.is_running(WORKER);
        seconds = if is_idle && is_stuck() { seconds + 1 } else { 0 };
    }
}

fn output_bytes(folder: &Path) -> u64 {
    let files = find_files(folder, |name| name.starts_with("mr-out"));
    files.iter().filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum()
}
