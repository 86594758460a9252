//! What a server reports to its operator: one line per event, on standard error.

use tracing::level_filters::LevelFilter;
use tracing_subscriber::{filter::Targets, fmt, layer::SubscriberExt, util::SubscriberInitExt};

/// From now on events are written: ours, but not those of the labs' tracing, nor those of the libraries below.
pub(super) fn start() {
    let lines = fmt::layer().with_writer(std::io::stderr).with_target(false).with_ansi(false);
    let ours = Targets::new()
        .with_targets(["labrpc", "raft", "kvraft"].map(|name| (name, LevelFilter::INFO)));
    tracing_subscriber::registry().with(lines).with(ours).init();
}
