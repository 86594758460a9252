//! How long to wait for a reply: as long as bytes move. On a real network a long message takes seconds or minutes; a
//! caller that gave up in the meantime and asked again would never get an answer. On the simulated network messages
//! take no time for their length, so the wait is never longer.

use std::{
    cell::Cell,
    future::poll_fn,
    pin::{Pin, pin},
    task::Poll,
    time::Duration,
};

use tokio::time::{AnySleep, Instant, sleep};

thread_local! {
    /// When bytes of the calls that are being polled have moved last.
    static MOVED: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// To be called while a call is polled: when bytes of its messages have moved last.
#[cfg(feature = "tcp")]
pub(crate) fn moved(at: Option<Instant>) {
    MOVED.set(MOVED.get().max(at));
}

/// The result of an attempt that makes calls. `None`: for so long, it has not ended, and no bytes of long messages have
/// moved.
pub async fn while_heard<T>(silence_max: Duration, attempt: impl Future<Output = T>) -> Option<T> {
    while_heard_by(pin!(sleep(silence_max)), silence_max, pin!(attempt)).await
}

/// The same with the caller's timer, for many attempts: to reset a timer costs less than to make one.
pub async fn while_heard_by<T>(
    mut timer: Pin<&mut impl AnySleep>,
    silence_max: Duration,
    mut attempt: Pin<&mut impl Future<Output = T>>,
) -> Option<T> {
    let mut end = Instant::now() + silence_max;
    timer.as_mut().reset(end);
    poll_fn(|context| {
        // A wait around this one gets longer, too.
        let around = MOVED.take();
        let done = attempt.as_mut().poll(context);
        let moved = MOVED.get();
        MOVED.set(moved.max(around));
        if let Poll::Ready(done) = done {
            return Poll::Ready(Some(done));
        }
        end = end.max(moved.map_or(end, |at| at + silence_max));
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

    /// Goal: a wait ends one silence after the last bytes, and so does a wait around it. Method: a call whose bytes
    /// move three times, in a wait within a wait.
    #[tokio::test(start_paused = true)]
    async fn bytes_that_move_put_off_the_end() {
        let start = Instant::now();
        let attempt = async {
            let mut last = None;
            for _ in 0..3 {
                let pause = pin!(sleep(SECOND / 2));
                let mut pause = pause;
                poll_fn(|context| {
                    moved(last);
                    pause.as_mut().poll(context)
                })
                .await;
                last = Some(Instant::now());
            }
            poll_fn(|_| {
                moved(last);
                Poll::<()>::Pending
            })
            .await;
        };
        let within = while_heard(SECOND, attempt);
        assert_eq!(while_heard(2 * SECOND, within).await, Some(None));
        assert_eq!(start.elapsed().as_millis() / 10, 250);
    }
}
