//! Records in the trace that nobody reads the apply channel of a running server, so that a diagnosis
//! can name that cause. This changes no verdict.

use std::collections::BTreeMap;

use labrpc::tasks;
use raft_storage::apply::ApplyReceiver;
use simulator::Lock;

/// How often each server has been killed. All groups of the process share this, as they share the
/// function that creates the observers.
static KILL_COUNTS: Lock<BTreeMap<String, u64>> = Lock::new(BTreeMap::new());

/// Observes the apply channels that servers create from now on.
pub(crate) fn trace_unread_channels() {
    ApplyReceiver::observe_unread_channels(|| {
        let server = tasks::current()?;
        let kills = kill_count(&server);
        Some(Box::new(move |index, last_use| {
            // A killed service may stop reading before its Raft stops sending.
            if kill_count(&server) == kills {
                let (server, file, line) = (&*server, last_use.file(), last_use.line());
                tracing::trace!(target: "tests", topic = "APPLY", server, index, file, line, "unread");
            }
        }))
    });
}

/// Ends the observation of the channels that `server` has created so far.
pub(crate) fn record_kill(server: String) {
    *KILL_COUNTS.lock().entry(server).or_default() += 1;
}

fn kill_count(server: &str) -> u64 {
    KILL_COUNTS.lock().get(server).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    };

    use raft_storage::apply::{ApplyMsg, apply_channel};
    use simulator::Sim;
    use tracing::{Event, Subscriber};
    use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

    use super::*;
    use crate::Cluster;

    struct EventCounter(Arc<AtomicUsize>);

    impl<S: Subscriber> Layer<S> for EventCounter {
        fn on_event(&self, _: &Event<'_>, _: Context<'_, S>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_channel_from_before_a_crash_is_not_traced() {
        tasks::know_all();
        let sim = Sim::new_without_watchdog(1);
        let group = Cluster::<()>::with_name_prefix(&sim, sim.create_network(), "unread-", 1);
        let old = group.on_behalf_of(0, apply_channel);
        group.crash(0);
        let new = group.on_behalf_of(0, apply_channel);
        let counts = [old, new].map(|(sender, receiver)| {
            let count = Arc::default();
            let counter = tracing_subscriber::registry().with(EventCounter(Arc::clone(&count)));
            sender.offer([ApplyMsg::Command { index: 1, command: Vec::new().into() }]).unwrap();
            tracing::subscriber::with_default(counter, || drop(receiver));
            count.load(Ordering::Relaxed)
        });
        assert_eq!(counts, [0, 1]);
    }
}
