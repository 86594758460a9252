//! Records in the trace that nobody reads the apply channel of a running server, so that a diagnosis
//! can name that cause. This changes no verdict.

use std::collections::BTreeMap;

use labrpc::tasks;
use raft_storage::apply::ApplyReceiver;
use simulator::Lock;

/// How often each server has crashed. The channels of a process share one observer, and so do its
/// groups.
static CRASH_COUNTS: Lock<BTreeMap<String, u64>> = Lock::new(BTreeMap::new());

/// Observes the apply channels that servers create from now on.
pub(crate) fn trace_unread_channels() {
    ApplyReceiver::observe_unread_channels(|| {
        let server = tasks::current()?;
        let crashes = crash_count(&server);
        Some(Box::new(move |index, last_use| {
            // A killed service may stop reading before its Raft stops sending.
            if crash_count(&server) == crashes {
                let (server, file, line) = (&*server, last_use.file(), last_use.line());
                tracing::trace!(target: "tests", topic = "APPLY", server, index, file, line, "unread");
            }
        }))
    });
}

/// Ends the observation of the channels that `server` has created so far.
pub(crate) fn record_crash(server: String) {
    *CRASH_COUNTS.lock().entry(server).or_default() += 1;
}

fn crash_count(server: &str) -> u64 {
    CRASH_COUNTS.lock().get(server).copied().unwrap_or_default()
}
