//! The timeout for a client's attempts, which does not mistake a slow server for a dead one.

use std::{pin::Pin, time::Duration};

use tokio::time::{Instant, Sleep, sleep};

use crate::transport::idle_timeout_with;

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

    /// Returns the result of an attempt, or `None` if it times out.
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
