//! Keeps runs from looping side by side when only the first failure counts.
//!
//! An endless loop is reported after ten seconds of CPU time, and usually affects every run. So
//! while one run seems to loop, the runs after it are dropped. They start again if it finishes.

use std::collections::BTreeSet;

use tokio::sync::watch;

/// The indexes of the unfinished runs that have seemed to loop.
#[derive(Default)]
pub(crate) struct StalledRuns(watch::Sender<BTreeSet<u64>>);

impl StalledRuns {
    /// Records that the run with this index seems to loop.
    pub(crate) fn add(&self, index: u64) {
        self.0.send_if_modified(|stalled| stalled.insert(index));
    }

    /// Performs the run with this index, but only while no earlier run is stalled.
    pub(crate) async fn give_way<F: Future>(&self, index: u64, start: impl Fn() -> F) -> F::Output {
        let has_earlier = |stalled: &BTreeSet<u64>| stalled.first().is_some_and(|it| *it < index);
        let mut stalled = self.0.subscribe();
        loop {
            stalled.wait_for(|it| !has_earlier(it)).await.ok();
            let finished = tokio::select! {
                output = start() => Some(output),
                _ = stalled.wait_for(has_earlier) => None,
            };
            self.0.send_if_modified(|stalled| stalled.remove(&index));
            if let Some(output) = finished {
                return output;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, future};

    use tokio::{runtime::Builder, task::yield_now};

    use super::*;

    #[test]
    fn a_later_run_is_dropped_during_a_stall_and_starts_again_after_it() {
        let (stalls, events) = (StalledRuns::default(), RefCell::new(Vec::new()));
        let first = stalls.give_way(0, || async {
            yield_now().await;
            stalls.add(0);
            for _ in 0..10 {
                yield_now().await;
            }
            events.borrow_mut().push("first ends");
        });
        let second = stalls.give_way(1, || async {
            events.borrow_mut().push("second starts");
            if events.borrow().len() == 1 {
                future::pending::<()>().await;
            }
        });
        let runtime = Builder::new_current_thread().build().expect("it needs no resources");
        runtime.block_on(async { tokio::join!(first, second) });
        assert_eq!(events.into_inner(), ["second starts", "first ends", "second starts"]);
    }
}
