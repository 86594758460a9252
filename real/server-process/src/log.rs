//! The server's log for its operator, with one line per event on standard error.
//!
//! Writing to a pipe blocks if its reader has stalled. So a thread of its own writes the lines, and
//! they are dropped if that thread falls too far behind.

use std::{
    io, process,
    sync::{Mutex, PoisonError},
    thread,
    time::Duration,
};

use tracing::level_filters::LevelFilter;
use tracing_appender::non_blocking::{NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::{filter::Targets, fmt, layer::SubscriberExt, util::SubscriberInitExt};

/// The maximum number of lines that wait to be written.
const WAITING_LINES_MAX: usize = 1024;
/// How long a server that exits may take to write its last lines and its error message.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);

/// Dropping this guard writes the lines that are waiting.
static FLUSH_GUARD: Mutex<Option<WorkerGuard>> = Mutex::new(None);

/// Starts logging this project's events at level INFO and above. The labs' trace events and those
/// of other libraries are left out.
pub(crate) fn start_logging() {
    let writer = NonBlockingBuilder::default().lossy(true).buffered_lines_limit(WAITING_LINES_MAX);
    let (writer, guard) = writer.finish(io::stderr());
    *FLUSH_GUARD.lock().unwrap_or_else(PoisonError::into_inner) = Some(guard);
    let lines = fmt::layer().with_writer(writer).with_target(false).with_ansi(false);
    let ours = Targets::new().with_targets(
        // Each name is a prefix, so `raft` includes `raft_durable`.
        ["labrpc", "raft", "kvraft", "shardkv", "server_process", "kv_cluster"]
            .map(|name| (name, LevelFilter::INFO)),
    );
    tracing_subscriber::registry().with(lines).with(ours).init();
}

/// Writes the lines that are waiting, before the process exits with status `code`. If this call or
/// any later output blocks, another thread ends the process. Does nothing in a program without a
/// log.
pub(crate) fn flush_before_exit(code: u8) {
    let Some(guard) = FLUSH_GUARD.lock().unwrap_or_else(PoisonError::into_inner).take() else {
        return;
    };
    let exit_later = move || {
        thread::sleep(EXIT_TIMEOUT);
        process::exit(code.into());
    };
    // If no thread can be started, the process still exits unless its log has stalled.
    thread::Builder::new().spawn(exit_later).ok();
    drop(guard);
}
