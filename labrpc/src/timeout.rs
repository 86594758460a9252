//! A timeout that is extended for as long as a large message is being transferred.
//!
//! On a real network such a transfer can take minutes, and a caller that gave up and retried would
//! never get a reply. On the simulated network the size of a message costs no time, so this is an
//! ordinary timeout.

use std::{
    cell::Cell,
    future::poll_fn,
    pin::{Pin, pin},
    task::Poll,
    time::Duration,
};

use tokio::time::{AnySleep, Instant, sleep};

thread_local! {
    /// The last time at which any call that is being polled made progress.
    static LAST_PROGRESS: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Reports when a call last made progress. Must be called while that call is being polled.
#[cfg(feature = "tcp")]
pub(crate) fn report_progress(at: Option<Instant>) {
    LAST_PROGRESS.set(LAST_PROGRESS.get().max(at));
}

/// Runs `attempt`, and returns its result. Returns `None` once `idle_max` has passed in which
/// none of its calls has transferred any part of a large message.
pub async fn idle_timeout<T>(idle_max: Duration, attempt: impl Future<Output = T>) -> Option<T> {
    idle_timeout_with(pin!(sleep(idle_max)), idle_max, pin!(attempt)).await
}

/// Like [`idle_timeout`], but reuses the caller's timer, which is cheaper than creating one for
/// each attempt.
pub async fn idle_timeout_with<T>(
    mut timer: Pin<&mut impl AnySleep>,
    idle_max: Duration,
    mut attempt: Pin<&mut impl Future<Output = T>>,
) -> Option<T> {
    let mut end = Instant::now() + idle_max;
    timer.as_mut().reset(end);
    poll_fn(|context| {
        // Pass any progress on to an enclosing timeout, so that it is extended too.
        let outer = LAST_PROGRESS.take();
        let done = attempt.as_mut().poll(context);
        let progress = LAST_PROGRESS.get();
        LAST_PROGRESS.set(progress.max(outer));
        if let Poll::Ready(done) = done {
            return Poll::Ready(Some(done));
        }
        end = end.max(progress.map_or(end, |at| at + idle_max));
        while timer.as_mut().poll(context).is_ready() {
            if timer.deadline() >= end {
                return Poll::Ready(None);
            }
            timer.as_mut().reset(end);
        }
        Poll::Pending
    })
    .await
}

#[cfg(all(test, feature = "tcp"))]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// Nests two timeouts around a call that makes progress three times. Both must be extended.
    #[tokio::test(start_paused = true)]
    async fn progress_extends_nested_timeouts() {
        let start = Instant::now();
        let attempt = async {
            let mut last = None;
            for _ in 0..3 {
                let pause = pin!(sleep(SECOND / 2));
                let mut pause = pause;
                poll_fn(|context| {
                    report_progress(last);
                    pause.as_mut().poll(context)
                })
                .await;
                last = Some(Instant::now());
            }
            poll_fn(|_| {
                report_progress(last);
                Poll::<()>::Pending
            })
            .await;
        };
        let inner = idle_timeout(SECOND, attempt);
        assert_eq!(idle_timeout(2 * SECOND, inner).await, Some(None));
        assert_eq!(start.elapsed().as_millis() / 10, 250);
    }
}
