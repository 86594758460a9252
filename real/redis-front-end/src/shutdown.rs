//! Lets a shutdown wait until clients have their replies. A client that loses its connection may
//! repeat a whole pipeline, including the commands that have been executed.

use std::{
    mem,
    sync::{Arc, OnceLock},
    time::Duration,
};

use tokio::{
    sync::{RwLock, RwLockReadGuard},
    time::{Instant, timeout},
};

/// How long a shutdown waits for replies.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(4);
/// How long a pipeline may go on during a shutdown. The remaining time is for the replies to the
/// commands that have started by then.
const PIPELINE_TIMEOUT: Duration = Duration::from_secs(3);

/// A lock that each connection holds from the first command of a pipeline to its last reply.
/// Clones share it.
#[derive(Clone, Debug, Default)]
pub struct ShutdownLock {
    lock: Arc<RwLock<()>>,
    began: Arc<OnceLock<Instant>>,
}

impl ShutdownLock {
    /// Waits a limited time for the pipelines that are under way, and lets no other one start.
    ///
    /// # Cancel safety
    /// If the future is dropped, new pipelines can start again.
    pub async fn drain(&self) {
        self.began.get_or_init(Instant::now);
        timeout(SHUTDOWN_TIMEOUT, self.lock.write()).await.map(mem::forget).ok();
    }

    /// Delays a shutdown until the result is dropped. Does not return once a shutdown has begun.
    pub(crate) async fn hold(&self) -> RwLockReadGuard<'_, ()> {
        self.lock.read().await
    }

    /// Returns whether a pipeline that has not ended must stop.
    pub(crate) fn is_overdue(&self) -> bool {
        self.began.get().is_some_and(|began| began.elapsed() >= PIPELINE_TIMEOUT)
    }
}
