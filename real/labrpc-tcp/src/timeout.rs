//! A timeout that is extended for as long as a large message is being transferred. Such a transfer
//! can take minutes, and a caller that gave up and retried would never get a reply.

use std::{pin::pin, time::Duration};

use labrpc::transport::idle_timeout_with;
use tokio::time::sleep;

/// Runs `attempt`, and returns its result. Returns `None` once `idle_max` has passed in which
/// none of its calls has transferred any part of a large message.
///
/// # Cancel safety
/// A timeout drops `attempt`, and so does dropping this future.
pub async fn idle_timeout<T>(idle_max: Duration, attempt: impl Future<Output = T>) -> Option<T> {
    idle_timeout_with(pin!(sleep(idle_max)), idle_max, pin!(attempt)).await
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, task::Poll};

    use labrpc::transport::report_progress;
    use tokio::time::Instant;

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
