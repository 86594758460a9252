//! Keeps work on large data from delaying a server's other tasks, such as its heartbeats.

use tokio::{
    runtime::{Handle, RuntimeFlavor},
    task::block_in_place,
};

/// Data of at least this size can keep a thread or a connection busy for a while.
pub const LARGE_DATA_THRESHOLD_BYTES: usize = 256 << 10;

/// Calls `work`, which processes `bytes` bytes. If that is enough data to keep the thread busy for
/// a while, the runtime first moves this thread's other tasks to another thread.
pub fn block_if_large<T>(bytes: usize, work: impl FnOnce() -> T) -> T {
    if bytes < LARGE_DATA_THRESHOLD_BYTES
        || Handle::current().runtime_flavor() != RuntimeFlavor::MultiThread
    {
        return work();
    }
    block_in_place(work)
}
