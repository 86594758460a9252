//! The server's log for its operator, with one line per event on standard error.

use tracing::level_filters::LevelFilter;
use tracing_subscriber::{filter::Targets, fmt, layer::SubscriberExt, util::SubscriberInitExt};

/// Starts logging this project's events at level INFO and above. The labs' trace events and those
/// of other libraries are left out.
pub(crate) fn start_logging() {
    let lines = fmt::layer().with_writer(std::io::stderr).with_target(false).with_ansi(false);
    let ours = Targets::new().with_targets(
        // Each name is a prefix, so `raft` includes `raft_durable`.
        ["labrpc", "raft", "kvraft", "shardkv", "server_process", "kv_cluster"]
            .map(|name| (name, LevelFilter::INFO)),
    );
    tracing_subscriber::registry().with(lines).with(ours).init();
}
