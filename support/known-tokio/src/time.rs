//! tokio's timers, with one change: a task cannot spin for ever on a timer that is due exactly now.
//!
//! The paused clock wakes a task exactly at its deadline. Code such as
//! `sleep_until(deadline).await; if Instant::now() > deadline { … }` is correct on any real clock,
//! which has moved on by then. On the paused clock it would set the same timer again and again, and
//! time would never pass. So after many such timers in a row, the next one lasts a millisecond.

use std::{
    cell::Cell,
    pin::Pin,
    task::{Context, Poll},
};

#[doc(no_inline)]
pub use real::time::*;

pub use crate::any_sleep::AnySleep;

/// How many timers of zero length may be set at one instant before time has to pass.
const ZERO_LENGTH_TIMERS_MAX: u32 = 100;

thread_local! {
    /// The last instant at which a timer of zero length was set, and how many were set then.
    static ZERO_LENGTH_TIMERS: Cell<Option<(Instant, u32)>> = const { Cell::new(None) };
}

/// Returns the extra time to add to a timer that is due exactly now.
fn zero_length_timer_extension(now: Instant) -> Duration {
    let earlier = ZERO_LENGTH_TIMERS
        .get()
        .filter(|(instant, _)| *instant == now)
        .map_or(0, |(_, count)| count);
    ZERO_LENGTH_TIMERS.set(Some((now, earlier.saturating_add(1))));
    if earlier < ZERO_LENGTH_TIMERS_MAX { Duration::ZERO } else { Duration::from_millis(1) }
}

/// Returns `duration`, extended if it is zero and too many such timers were set at this instant.
fn adjusted_duration(duration: Duration) -> Duration {
    if duration.is_zero() { zero_length_timer_extension(Instant::now()) } else { duration }
}

/// Returns `deadline`, postponed if it is now and too many such timers were set at this instant.
fn adjusted_deadline(deadline: Instant) -> Instant {
    if deadline == Instant::now() {
        deadline + zero_length_timer_extension(deadline)
    } else {
        deadline
    }
}

pin_project_lite::pin_project! {
    /// The future that [`sleep`] and [`sleep_until`] return. See [`real::time::Sleep`].
    #[derive(Debug)]
    #[must_use = "futures do nothing unless you `.await` or poll them"]
    pub struct Sleep {
        #[pin]
        timer: real::time::Sleep,
    }
}

impl Sleep {
    /// Returns the instant at which the future will complete.
    pub fn deadline(&self) -> Instant {
        self.timer.deadline()
    }

    /// Returns whether the deadline has been reached.
    pub fn is_elapsed(&self) -> bool {
        self.timer.is_elapsed()
    }

    /// Sets a new deadline, whether or not the future has completed.
    pub fn reset(self: Pin<&mut Self>, deadline: Instant) {
        self.project().timer.reset(adjusted_deadline(deadline));
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.project().timer.poll(context)
    }
}

impl AnySleep for Sleep {
    fn deadline(&self) -> Instant {
        Sleep::deadline(self)
    }

    fn reset(self: Pin<&mut Self>, deadline: Instant) {
        Sleep::reset(self, deadline);
    }
}

/// Waits until `duration` has elapsed. See [`real::time::sleep`].
#[track_caller]
pub fn sleep(duration: Duration) -> Sleep {
    Sleep { timer: real::time::sleep(adjusted_duration(duration)) }
}

/// Waits until `deadline` is reached. See [`real::time::sleep_until`].
#[track_caller]
pub fn sleep_until(deadline: Instant) -> Sleep {
    Sleep { timer: real::time::sleep_until(adjusted_deadline(deadline)) }
}

/// Requires `future` to complete before `duration` has elapsed. See [`real::time::timeout`].
#[track_caller]
pub fn timeout<F: IntoFuture>(duration: Duration, future: F) -> Timeout<F::IntoFuture> {
    real::time::timeout(adjusted_duration(duration), future)
}

/// Requires `future` to complete before `deadline`. See [`real::time::timeout_at`].
#[track_caller]
pub fn timeout_at<F: IntoFuture>(deadline: Instant, future: F) -> Timeout<F::IntoFuture> {
    real::time::timeout_at(adjusted_deadline(deadline), future)
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[test]
    fn time_advances_if_a_loop_keeps_sleeping_until_the_same_deadline() {
        let runtime =
            real::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        runtime.expect("a runtime can be built").block_on(async {
            for way in 0..5 {
                let deadline = Instant::now() + Duration::from_millis(300);
                let mut timer = Box::pin(sleep_until(deadline));
                for _ in 0..1000 {
                    let Some(rest) = deadline.checked_duration_since(Instant::now()) else { break };
                    match way {
                        0 => sleep(rest).await,
                        1 => sleep_until(deadline).await,
                        2 => drop(timeout(rest, pending::<()>()).await),
                        3 => drop(timeout_at(deadline, pending::<()>()).await),
                        _ => {
                            timer.as_mut().reset(deadline);
                            timer.as_mut().await;
                        }
                    }
                }
                assert_eq!(Instant::now() - deadline, Duration::from_millis(1), "way {way}");
            }
        });
    }
}
