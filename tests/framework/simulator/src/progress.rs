//! Decides from samples of a run's clocks whether it is stuck or too slow. This module does no I/O.
//! The watchdog takes the samples.

use std::time::Duration;

/// On the virtual clock, time advances only when every task is waiting. If neither the clock nor
/// the event count advances within this much CPU time, some task will never wait.
const STALL_TIME_LIMIT: Duration = Duration::from_secs(10);

/// A run that has used this much CPU time without progress is probably in an endless loop.
const SUSPICION_TIME: Duration = Duration::from_millis(200);

/// Returns after how much time without progress a run hangs, if it may use `limit` of CPU time.
pub(crate) fn stall_time(limit: Duration) -> Duration {
    limit.min(STALL_TIME_LIMIT)
}

/// A sample of a run's state.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ProgressSample {
    /// The CPU time used so far, excluding the test framework's own lengthy work.
    pub(crate) cpu: Duration,
    /// How long the run has been seen asleep. A run that waits for a CPU also uses no CPU time, but
    /// is not asleep.
    pub(crate) asleep: Duration,
    /// How much time of blocking calls has been skipped since the run last made progress.
    pub(crate) skipped: Duration,
    /// The run's own clock.
    pub(crate) now: Duration,
    /// Events so far.
    pub(crate) events: u64,
}

/// Tracks a run's CPU time separately from that of the test framework's own lengthy work.
pub(crate) struct CpuUsage {
    all: Duration,
    excused: Duration,
}

impl CpuUsage {
    /// Creates the tracker. `all` is the total CPU time used so far.
    pub(crate) fn new(all: Duration) -> Self {
        Self { all, excused: Duration::ZERO }
    }

    /// Records the total CPU time so far, and whether the framework is doing its own work. Returns
    /// the CPU time used since the previous call.
    pub(crate) fn update(&mut self, all: Duration, is_excused: bool) -> Duration {
        // The total is computed from two separate clock readings, so it may decrease slightly.
        let spent = all.saturating_sub(self.all);
        self.all += spent;
        if is_excused {
            self.excused += spent;
        }
        spent
    }

    /// Returns the CPU time that is charged to the run.
    pub(crate) fn excluding_framework(&self) -> Duration {
        self.all - self.excused
    }
}

/// The way in which a run is stuck or too slow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stall {
    /// The clock is stopped, there are no events, and the run is using the CPU.
    Loops,
    /// The clock is stopped, there are no events, and the run is asleep.
    Blocks,
    /// The run makes progress, but has exceeded its CPU time.
    TooSlow,
}

/// Compares successive samples of a run on the virtual clock.
pub(crate) struct StallDetector {
    limit: Duration,
    stuck: Duration,
    /// The last sample that showed progress.
    last: ProgressSample,
}

impl StallDetector {
    /// Creates the tracker for a run that may use `limit` of CPU time.
    pub(crate) fn new(limit: Duration) -> Self {
        Self { limit, stuck: stall_time(limit), last: ProgressSample::default() }
    }

    /// Returns whether the latest sample, `look`, suggests that the run will turn out to loop.
    pub(crate) fn suspects_loop(&self, look: ProgressSample) -> bool {
        look.cpu - self.last.cpu >= SUSPICION_TIME
    }

    /// Records a sample, and returns the problem that it shows, if any.
    pub(crate) fn update(&mut self, look: ProgressSample) -> Option<Stall> {
        let got_on = look.now != self.last.now || look.events != self.last.events;
        if got_on {
            self.last = look;
        }
        let (used, asleep) = (look.cpu - self.last.cpu, look.asleep - self.last.asleep);
        if !got_on && used >= self.stuck {
            Some(Stall::Loops)
        } else if !got_on
            && (asleep >= self.stuck || look.skipped.saturating_add(asleep) > self.stuck)
        {
            Some(Stall::Blocks)
        } else {
            // If much CPU time has passed without progress, delay the verdict "too slow", because
            // the run may soon turn out to be in an endless loop.
            (look.cpu >= self.limit && used < self.stuck / 2).then_some(Stall::TooSlow)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(seconds: f64) -> Duration {
        Duration::from_secs_f64(seconds)
    }

    /// Creates a sample from times in seconds and a number of events.
    fn progress_sample(cpu: f64, asleep: f64, now: f64, events: u64) -> ProgressSample {
        let (cpu, asleep, now) = (seconds(cpu), seconds(asleep), seconds(now));
        ProgressSample { cpu, asleep, skipped: Duration::ZERO, now, events }
    }

    /// Returns the first problem that these samples show under a limit of 60 seconds of CPU time.
    fn first_stall(looks: &[ProgressSample]) -> Option<Stall> {
        let mut progress = StallDetector::new(seconds(60.0));
        looks.iter().filter_map(|look| progress.update(*look)).next()
    }

    /// The time that the framework spends checking a long history is not charged to the code under
    /// test.
    #[test]
    fn framework_cpu_time_is_not_charged_to_the_run() {
        let mut used = CpuUsage::new(seconds(1.0));
        for (all, is_excused, spent) in
            [(3.0, false, 2.0), (63.0, true, 60.0), (62.0, false, 0.0), (64.0, false, 1.0)]
        {
            assert_eq!(used.update(seconds(all), is_excused), seconds(spent));
        }
        assert_eq!(used.excluding_framework(), seconds(4.0));
    }

    #[test]
    fn cpu_use_distinguishes_a_loop_from_a_blocked_thread() {
        assert_eq!(
            first_stall(&[progress_sample(0.1, 0.1, 1.0, 5), progress_sample(10.2, 0.1, 1.0, 5)]),
            Some(Stall::Loops)
        );
        assert_eq!(
            first_stall(&[progress_sample(0.1, 0.1, 1.0, 5), progress_sample(0.101, 10.2, 1.0, 5)]),
            Some(Stall::Blocks)
        );
    }

    /// An endless loop is reported as a loop rather than as a slow run, even if the limit on CPU
    /// time is short.
    #[test]
    fn a_loop_that_reaches_the_cpu_limit_is_reported_as_a_loop() {
        let looks: Vec<ProgressSample> =
            (1..=8).map(|n| progress_sample(f64::from(n) / 4.0, 0.0, 0.0, 1)).collect();
        let mut progress = StallDetector::new(seconds(1.0));
        let found: Vec<_> = looks.iter().filter_map(|look| progress.update(*look)).collect();
        assert_eq!(found.first(), Some(&Stall::Loops));
    }

    /// On a busy machine, a run may get no CPU time for minutes. It may also sleep, as long as it
    /// makes progress.
    #[test]
    fn a_run_that_waits_for_a_cpu_is_not_reported_as_stuck() {
        assert_eq!(
            first_stall(&[progress_sample(0.1, 0.1, 1.0, 5), progress_sample(0.1, 0.1, 1.0, 5)]),
            None
        );
        assert_eq!(
            first_stall(&[
                progress_sample(1.0, 100.0, 1.0, 5),
                progress_sample(2.0, 500.0, 9.0, 9),
                progress_sample(2.0, 500.2, 9.0, 9)
            ]),
            None
        );
    }

    #[test]
    fn a_run_that_progresses_but_exceeds_its_cpu_limit_is_slow() {
        let getting_on =
            |second: u32| progress_sample(second.into(), 0.0, f64::from(second) / 9.0, 0);
        let looks: Vec<ProgressSample> = (1..=60).map(getting_on).collect();
        assert_eq!(first_stall(&looks[..59]), None);
        assert_eq!(first_stall(&looks), Some(Stall::TooSlow));
        // No time passes, but entries are applied.
        let applying = |second: u32| progress_sample(second.into(), 0.0, 1.0, second.into());
        assert_eq!(first_stall(&(1..=60).map(applying).collect::<Vec<_>>()), Some(Stall::TooSlow));
    }
}
