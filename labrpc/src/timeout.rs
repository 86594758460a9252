//! Timeouts that do not mistake a slow server for a dead one.
//!
//! [`idle_timeout`] is extended for as long as a large message is being transferred. On a real
//! network such a transfer can take minutes, and a caller that gave up and retried would never get
//! a reply. On the simulated network the size of a message costs no time, so this is an ordinary
//! timeout. [`AttemptTimer`] also grows when attempts keep timing out.

use std::{
    cell::Cell,
    future::poll_fn,
    pin::{Pin, pin},
    task::Poll,
    time::Duration,
};

use tokio::time::{AnySleep, Instant, Sleep, sleep};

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
///
/// # Cancel safety
/// A timeout drops `attempt`, and so does dropping this future.
pub async fn idle_timeout<T>(idle_max: Duration, attempt: impl Future<Output = T>) -> Option<T> {
    idle_timeout_with(pin!(sleep(idle_max)), idle_max, pin!(attempt)).await
}

/// Like [`idle_timeout`], but reuses the caller's timer, which is cheaper than creating one for
/// each attempt.
///
/// # Cancel safety
/// The timer can be used again after this future has been dropped.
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

/// The number of attempts in a row that callers must cancel before the server counts as silent. At
/// least one of them must have had its caller's whole deadline, or a slow server would be given up.
/// The first may have begun late in its call. So may the second, because the clerk of a sharded
/// service begins every second call with a query.
const CANCELLED_ATTEMPTS_MAX: u32 = 3;

/// The timeout for a client's attempts at a request. With a fixed timeout, a client whose replies
/// always take a little longer would never get one. This timeout doubles after every second attempt
/// that exceeds it, and returns to its initial value as soon as an answer arrives within that time.
/// A single timeout changes nothing, because it usually means that one server is down.
///
/// A caller whose own deadline is shorter than this timeout cancels every attempt at a silent
/// server, and would never try another one. So after three cancelled attempts in a row, the next
/// attempt times out before it has begun.
#[derive(Debug)]
pub struct AttemptTimer {
    initial: Duration,
    longest: Duration,
    /// The number of attempts that have timed out since the last prompt answer.
    timeouts: u32,
    /// The number of attempts that have begun since one last ended.
    unfinished_attempts: u32,
    /// All attempts share this timer. Resetting a timer is almost free, whereas creating one per
    /// attempt would make a put about 7 % slower.
    timer: Option<Pin<Box<Sleep>>>,
}

impl AttemptTimer {
    /// Creates a timer whose timeout starts at `initial`, and never exceeds `longest`.
    pub fn new(initial: Duration, longest: Duration) -> Self {
        AttemptTimer { initial, longest, timeouts: 0, unfinished_attempts: 0, timer: None }
    }

    /// Returns the timeout of the next attempt.
    pub fn timeout(&self) -> Duration {
        self.initial.saturating_mul(2_u32.saturating_pow(self.timeouts / 2)).min(self.longest)
    }

    /// Returns the result of an attempt, or `None` if it times out as in [`idle_timeout`].
    /// `is_answer` tells an answer from a failure or a refusal. Only a prompt answer shortens the
    /// timeout, because a follower may refuse at once although the leader is slow.
    ///
    /// # Cancel safety
    /// An attempt that is cancelled does not change the timeout.
    pub async fn wait_for<T>(
        &mut self,
        attempt: Pin<&mut impl Future<Output = T>>,
        is_answer: impl FnOnce(&T) -> bool,
    ) -> Option<T> {
        if self.unfinished_attempts == CANCELLED_ATTEMPTS_MAX {
            self.unfinished_attempts = 0;
            return None;
        }
        let timeout = self.timeout();
        // Read the clock only if there is something to reset, which is rare.
        let start = (self.timeouts > 0).then(Instant::now);
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(timeout)));
        self.unfinished_attempts += 1;
        let result = idle_timeout_with(timer.as_mut(), timeout, attempt).await;
        self.unfinished_attempts = 0;
        let Some(result) = result else {
            self.timeouts = self.timeouts.saturating_add(1);
            return None;
        };
        if start.is_some_and(|start| start.elapsed() < self.initial) && is_answer(&result) {
            self.timeouts = 0;
        }
        Some(result)
    }
}

impl Clone for AttemptTimer {
    fn clone(&self) -> Self {
        AttemptTimer { timer: None, ..*self }
    }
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
