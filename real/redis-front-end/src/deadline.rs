//! The deadlines of a connection's commands.
//!
//! The server reads far ahead in a long pipeline, so a command's time limit cannot count from its
//! arrival. It counts from the connection's last progress instead.
//!
//! There is one exception. If each command of a pipeline waited in turn for a group that is down,
//! the client would time out and repeat the pipeline. So a failure stops the clock for the commands
//! that have already arrived, until the shard that has failed answers again.

use std::{
    pin::pin,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::{Instant, timeout_at};

/// Records the progress of one connection.
#[derive(Default)]
pub(crate) struct ConnectionClock(Mutex<Progress>);

#[derive(Default)]
struct Progress {
    /// When a command last started or succeeded.
    latest: Option<Instant>,
    failure: Option<Failure>,
}

/// The latest command that the store has refused, or has not answered in time.
#[derive(Clone, Copy)]
struct Failure {
    shard: usize,
    /// When the command's time limit began.
    start: Instant,
    end: Instant,
}

impl ConnectionClock {
    fn progress(&self) -> MutexGuard<'_, Progress> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The connection on which a command has arrived, and the time of its arrival.
#[derive(Clone, Copy)]
pub(crate) struct Arrival<'a> {
    pub(crate) clock: &'a ConnectionClock,
    pub(crate) time: Instant,
}

impl<'a> Arrival<'a> {
    /// Returns the command's deadline, given its time limit.
    pub(crate) fn deadline(self, limit: Duration) -> Deadline<'a> {
        Deadline { arrival: self, limit }
    }

    /// Records that the command no longer waits for earlier ones, or for the client to read.
    pub(crate) fn record_start(self) {
        self.clock.progress().latest = Some(Instant::now());
    }

    /// Returns the time from which the command's time limit currently counts.
    fn start(self) -> Instant {
        let progress = self.clock.progress();
        let failure = progress.failure.filter(|failure| self.time <= failure.end);
        let start = failure.map(|failure| failure.start).or(progress.latest);
        start.map_or(self.time, |start| start.max(self.time))
    }
}

/// The deadline of one command, which moves whenever its connection makes progress.
#[derive(Clone, Copy)]
pub(crate) struct Deadline<'a> {
    arrival: Arrival<'a>,
    limit: Duration,
}

impl Deadline<'_> {
    /// Returns the time at which the command fails if there is no further progress.
    pub(crate) fn instant(self) -> Instant {
        self.arrival.start() + self.limit
    }

    pub(crate) fn has_passed(self) -> bool {
        self.instant() <= Instant::now()
    }

    /// Returns the result of `work`, or `None` if the deadline passes first.
    pub(crate) async fn timeout<T>(self, work: impl Future<Output = T>) -> Option<T> {
        let mut work = pin!(work);
        loop {
            match timeout_at(self.instant(), &mut work).await {
                Ok(result) => return Some(result),
                Err(_) if self.has_passed() => return None,
                Err(_) => {}
            }
        }
    }

    /// Records that `shard` has answered the command.
    pub(crate) fn record_success(self, shard: usize) {
        let mut progress = self.arrival.clock.progress();
        progress.latest = Some(Instant::now());
        progress.failure.take_if(|failure| failure.shard == shard);
    }

    /// Records that `shard` has refused the command, or has not answered it in time.
    pub(crate) fn record_failure(self, shard: usize) {
        let failure = Failure { shard, start: self.arrival.start(), end: Instant::now() };
        self.arrival.clock.progress().failure = Some(failure);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn after_a_failure_only_its_shard_restarts_the_time_limit() {
        let (clock, limit) = (&ConnectionClock::default(), Duration::from_secs(1));
        let waiting = Arrival { clock, time: Instant::now() }.deadline(limit);
        tokio::time::sleep(limit).await;
        waiting.record_failure(0);
        waiting.record_success(1);
        assert!(waiting.has_passed());
        waiting.record_success(0);
        assert_eq!(waiting.instant(), Instant::now() + limit);
    }
}
