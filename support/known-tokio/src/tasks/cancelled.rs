//! Records the tasks that were aborted, for example because their `JoinSet` was dropped.

use std::{
    collections::BTreeMap,
    panic::Location,
    sync::{Mutex, PoisonError},
};

use real::{runtime::Handle, time::Instant};

static CANCELLED: Mutex<BTreeMap<&'static Location<'static>, CancelledTasks>> =
    Mutex::new(BTreeMap::new());

/// The tasks that were spawned at one place, and dropped before they had finished.
#[derive(Clone, Copy, Debug)]
pub struct CancelledTasks {
    /// The place at which the tasks were spawned.
    pub spawned_at: &'static Location<'static>,
    /// The number of these tasks.
    pub count: usize,
    /// When the last of them was dropped.
    pub latest: Instant,
}

/// Records that an unfinished task is being dropped, unless its runtime is gone.
pub(super) fn record_cancelled_task(spawned_at: &'static Location<'static>) {
    if Handle::try_current().is_ok() {
        let latest = Instant::now();
        let mut all = CANCELLED.lock().unwrap_or_else(PoisonError::into_inner);
        let count = all.get(spawned_at).map_or(0, |earlier| earlier.count) + 1;
        all.insert(spawned_at, CancelledTasks { spawned_at, count, latest });
    }
}

/// Returns the tasks that have been cancelled so far, except those of crashed servers.
pub fn cancelled_tasks() -> Vec<CancelledTasks> {
    CANCELLED.lock().unwrap_or_else(PoisonError::into_inner).values().copied().collect()
}
