//! First no fault in any scenario, then one, then two.

use std::{
    io,
    time::{Duration, Instant},
};

use protocol::{Start, TestCase};
use runner::{output::grouped, suites::Suite};

use crate::{Found, level::Level};

/// Schedules a process tries in a second, until that is known.
const USUAL_RATE: f64 = 1000.0;
/// So much of the time that is left is planned for: estimates are estimates.
const PLANNED: f64 = 0.8;
/// Of fewer schedules, most of the time is the start of the processes.
const SAMPLE_MIN: u64 = 500;

/// What is searched for, and for how long.
#[derive(Clone, Debug)]
pub struct Wanted {
    /// The most faults of a schedule.
    pub faults: usize,
    /// The timers of the servers are drawn from it.
    pub seed: u64,
    /// The search ends after this time on the wall, and says what was tried by then.
    pub time: Duration,
    /// Whether it also tries what should show nothing new.
    pub unreduced: bool,
    /// Processes that search at the same time.
    pub jobs: usize,
    /// From where on, in a run that has a schedule, and in which nothing is wrong; none: where the test says so, in a run without faults.
    pub start: Option<Start>,
}

/// What was tried with one number of faults.
#[derive(Debug, Default, PartialEq)]
struct Tried {
    tried: u64,
    /// About so many schedules there are.
    there_are: u64,
    is_whole: bool,
}

/// One scenario, and how many schedules it has with 0, 1, 2 … faults.
struct Scenario<'a> {
    case: TestCase,
    suite: &'a Suite,
    schedules: Vec<u64>,
}

/// How many schedules there are with one fault more. Each that is known can be followed by any of the first faults, but in one order only.
fn expected(schedules: &[u64]) -> u64 {
    match schedules {
        [] => 1,
        [_] => 0,
        [_, first, .., last] => last * first / schedules.len() as u64,
        [_, first] => first * first / 2,
    }
}

/// A search through some scenarios.
pub struct Search<'a> {
    wanted: &'a Wanted,
    scenarios: Vec<Scenario<'a>>,
    until: Instant,
    /// Schedules in a second, of all processes together.
    rate: f64,
    levels: Vec<Tried>,
    /// Tests that do not run with this solution, each with the reason.
    skipped: Vec<String>,
}

impl<'a> Search<'a> {
    /// Its time begins now. Each test comes with the program that has it.
    pub fn new(wanted: &'a Wanted, scenarios: impl IntoIterator<Item = (TestCase, &'a Suite)>) -> Self {
        // The run that a search begins in has been done.
        let known = wanted.start.as_ref().map(|_| Tried { tried: 1, there_are: 1, is_whole: true });
        let schedules: Vec<u64> = known.iter().map(|level| level.tried).collect();
        let scenario = |(case, suite)| Scenario { case, suite, schedules: schedules.clone() };
        let scenarios = scenarios.into_iter().map(scenario).collect();
        let (until, rate) = (Instant::now() + wanted.time, USUAL_RATE * wanted.jobs as f64);
        Search { wanted, scenarios, until, rate, levels: known.into_iter().collect(), skipped: Vec::new() }
    }

    /// One number of faults after the other, until something is found or the time is over. `progress` hears of each that is done.
    ///
    /// # Errors
    /// If a process of the search cannot do its work, or files cannot be written.
    pub async fn all_levels(
        &mut self,
        progress: impl Fn(String) + Send,
    ) -> io::Result<Option<(TestCase, Found)>> {
        for faults in self.levels.len()..=self.wanted.faults {
            let (started, mut tried) = (Instant::now(), Tried { is_whole: true, ..Tried::default() });
            let found = self.level(faults, &mut tried).await?;
            let (runs, took) = (tried.tried, started.elapsed().as_secs_f64());
            let is_over = !tried.is_whole || self.scenarios.is_empty();
            self.levels.push(tried);
            if found.is_some() || is_over {
                return Ok(found);
            }
            progress(format!("{}: {} schedules in {took:.1} s", with(faults), grouped(runs)));
        }
        Ok(None)
    }

    /// Runs so far.
    pub fn runs(&self) -> u64 {
        self.levels.iter().map(|level| level.tried).sum()
    }

    /// What it means that nothing was found: no more than was tried.
    pub fn sentence(&self) -> String {
        match &self.levels[..] {
            // How many there are in the middle of a run, nobody knows before.
            [_, first] if self.wanted.start.is_some() && !first.is_whole => format!(
                "{} schedules with 1 fault tried, and there are more; none breaks an invariant",
                grouped(first.tried)
            ),
            levels => [&[sentence(levels)][..], &self.skipped].concat().join("\nnot tried: "),
        }
    }

    /// All scenarios with so many faults. Each has its share of the time that is left.
    async fn level(&mut self, faults: usize, all: &mut Tried) -> io::Result<Option<(TestCase, Found)>> {
        let (count, mut skipped) = (self.scenarios.len(), Vec::new());
        for place in 0..count {
            let expected = expected(&self.scenarios[place].schedules);
            let left = self.until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                all.is_whole = false;
                all.there_are += expected;
                continue;
            }
            let time = left / (count - place) as u32;
            let part = self.part(expected, time);
            let Scenario { case, suite, .. } = self.scenarios[place];
            let outcome = Level { case, suite, wanted: self.wanted, faults, part, time }.search().await?;
            all.tried += outcome.tried;
            if let Some(found) = outcome.found {
                return Ok(Some((case, found)));
            }
            if let Some(why) = outcome.skipped {
                skipped.push(place);
                self.skipped.push(why);
                continue;
            }
            if outcome.tried > SAMPLE_MIN {
                self.rate = outcome.tried as f64 / outcome.took.as_secs_f64();
            }
            let is_whole = outcome.is_whole && part >= 1.0;
            let there_are = if is_whole { outcome.tried } else { expected.max(outcome.tried) };
            all.is_whole &= is_whole;
            all.there_are += there_are;
            self.scenarios[place].schedules.push(there_are);
        }
        skipped.into_iter().rev().for_each(|place| drop(self.scenarios.remove(place)));
        Ok(None)
    }

    /// Which part of the last faults can be tried in that time, if there are so many schedules.
    fn part(&self, expected: u64, time: Duration) -> f64 {
        (self.rate * time.as_secs_f64() * PLANNED / expected.max(1) as f64).min(1.0)
    }
}

fn sentence(levels: &[Tried]) -> String {
    let whole = levels.iter().take_while(|level| level.is_whole).count();
    let all: u64 = levels[..whole].iter().map(|level| level.tried).sum();
    let mut text = match whole {
        0 => "nothing tried to its end".to_owned(),
        _ if all == 0 => return "no scenario fits this solution".to_owned(),
        _ => format!("all {} schedules with at most {} tried", grouped(all), plural(whole - 1)),
    };
    if let Some(part) = levels.get(whole) {
        text +=
            &format!(", and {} of about {} {}", grouped(part.tried), grouped(part.there_are), with(whole));
    }
    text + ", none breaks an invariant"
}

fn plural(faults: usize) -> String {
    if faults == 1 { "1 fault".to_owned() } else { format!("{faults} faults") }
}

fn with(faults: usize) -> String {
    format!("with {}", plural(faults))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sentence_says_what_was_tried_and_no_more() {
        let whole = |tried| Tried { tried, there_are: tried, is_whole: true };
        let part = Tried { tried: 1200, there_are: 2_345_678, is_whole: false };
        assert_eq!(
            sentence(&[whole(1), whole(140), whole(41_092)]),
            "all 41,233 schedules with at most 2 faults tried, none breaks an invariant"
        );
        assert_eq!(
            sentence(&[whole(1), whole(140), part]),
            "all 141 schedules with at most 1 fault tried, and 1,200 of about 2,345,678 with 2 faults, none breaks an invariant"
        );
        assert_eq!(sentence(&[whole(0)]), "no scenario fits this solution");
    }

    #[test]
    fn what_is_to_come_is_estimated() {
        assert_eq!([expected(&[]), expected(&[1, 100]), expected(&[1, 100, 5000])], [1, 5000, 166_666]);
    }
}
