//! What one look at a run's clocks says about it. Pure: the guard looks.

use std::time::Duration;

/// On the virtual clock, time passes only when every task waits. If it does not pass for so much processor time, and nothing else
/// happens, no task ever will.
const STUCK: Duration = Duration::from_secs(10);

/// The state of a run at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Look {
    /// Processor time used so far, without that of the test framework's own long work.
    pub(crate) cpu: Duration,
    /// For how long it was seen asleep so far. A run that waits for the processor uses none either, but is not asleep.
    pub(crate) asleep: Duration,
    /// The run's own clock.
    pub(crate) now: Duration,
    /// Events so far.
    pub(crate) events: u64,
}

/// Processor time of a run, apart from that of the test framework's own long work.
pub(crate) struct Used {
    all: Duration,
    excused: Duration,
}

impl Used {
    /// `all` is what has been used so far.
    pub(crate) fn new(all: Duration) -> Self {
        Self { all, excused: Duration::ZERO }
    }

    /// Takes in what has been used so far, and whether the test framework itself is at work. Returns what has come since the last time.
    pub(crate) fn see(&mut self, all: Duration, is_excused: bool) -> Duration {
        // Two clocks are read for it, so it may go back by a hair.
        let spent = all.saturating_sub(self.all);
        self.all += spent;
        if is_excused {
            self.excused += spent;
        }
        spent
    }

    /// What counts as the run's.
    pub(crate) fn by_the_run(&self) -> Duration {
        self.all - self.excused
    }
}

/// Why a run will not end, or not in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Objection {
    /// Time stands still, nothing happens, and the processor is busy.
    Loops,
    /// Time stands still, nothing happens, and the processor has nothing to do.
    Blocks,
    /// It gets on, but has used up what it may use.
    TooSlow,
}

/// Compares the looks at a run on the virtual clock.
pub(crate) struct Progress {
    limit: Duration,
    stuck: Duration,
    /// When something last happened.
    last: Look,
}

impl Progress {
    /// For a run that may use `limit` of processor time.
    pub(crate) fn new(limit: Duration) -> Self {
        Self { limit, stuck: limit.min(STUCK), last: Look::default() }
    }

    /// Takes in a look, and says what is wrong, if anything is.
    pub(crate) fn see(&mut self, look: Look) -> Option<Objection> {
        let got_on = look.now != self.last.now || look.events != self.last.events;
        if got_on {
            self.last = look;
        }
        let (used, asleep) = (look.cpu - self.last.cpu, look.asleep - self.last.asleep);
        if !got_on && used >= self.stuck {
            Some(Objection::Loops)
        } else if !got_on && asleep >= self.stuck {
            Some(Objection::Blocks)
        } else {
            // A run that may be in an endless loop is watched a little longer.
            (look.cpu >= self.limit && used < self.stuck / 2).then_some(Objection::TooSlow)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(seconds: f64) -> Duration {
        Duration::from_secs_f64(seconds)
    }

    fn look(cpu: f64, asleep: f64, now: f64, events: u64) -> Look {
        Look { cpu: seconds(cpu), asleep: seconds(asleep), now: seconds(now), events }
    }

    fn judge(looks: &[Look]) -> Option<Objection> {
        let mut progress = Progress::new(seconds(60.0));
        looks.iter().filter_map(|look| progress.see(*look)).next()
    }

    /// Goal: no code under test is too slow because the test framework checks a long history.
    #[test]
    fn the_frameworks_own_work_is_not_the_runs() {
        let mut used = Used::new(seconds(1.0));
        for (all, is_excused, spent) in
            [(3.0, false, 2.0), (63.0, true, 60.0), (62.0, false, 0.0), (64.0, false, 1.0)]
        {
            assert_eq!(used.see(seconds(all), is_excused), seconds(spent));
        }
        assert_eq!(used.by_the_run(), seconds(4.0));
    }

    #[test]
    fn a_loop_uses_the_processor_and_a_block_does_not() {
        assert_eq!(judge(&[look(0.1, 0.1, 1.0, 5), look(10.2, 0.1, 1.0, 5)]), Some(Objection::Loops));
        assert_eq!(judge(&[look(0.1, 0.1, 1.0, 5), look(0.101, 10.2, 1.0, 5)]), Some(Objection::Blocks));
    }

    /// Also if the limit is short.
    #[test]
    fn a_loop_that_reaches_the_limit_is_a_loop() {
        let looks: Vec<Look> = (1..=8).map(|n| look(f64::from(n) / 4.0, 0.0, 0.0, 1)).collect();
        let mut progress = Progress::new(seconds(1.0));
        let found: Vec<_> = looks.iter().filter_map(|look| progress.see(*look)).collect();
        assert_eq!(found.first(), Some(&Objection::Loops));
    }

    /// Among many others, a run may get nothing of the processor for minutes; and it may sleep, as long as it gets on.
    #[test]
    fn on_a_busy_machine_nobody_is_blamed_for_waiting() {
        assert_eq!(judge(&[look(0.1, 0.1, 1.0, 5), look(0.1, 0.1, 1.0, 5)]), None);
        assert_eq!(
            judge(&[look(1.0, 100.0, 1.0, 5), look(2.0, 500.0, 9.0, 9), look(2.0, 500.2, 9.0, 9)]),
            None
        );
    }

    #[test]
    fn slow_is_what_gets_on_and_uses_up_its_time() {
        let getting_on = |second: u32| look(second.into(), 0.0, f64::from(second) / 9.0, 0);
        let looks: Vec<Look> = (1..=60).map(getting_on).collect();
        assert_eq!(judge(&looks[..59]), None);
        assert_eq!(judge(&looks), Some(Objection::TooSlow));
        // No time passes, but entries are applied.
        let applying = |second: u32| look(second.into(), 0.0, 1.0, second.into());
        assert_eq!(judge(&(1..=60).map(applying).collect::<Vec<_>>()), Some(Objection::TooSlow));
    }
}
