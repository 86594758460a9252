//! Searches all scenarios with no faults, then with one, then with two, and so on.

use std::{
    io,
    time::{Duration, Instant},
};

use indicatif::HumanCount;
use run_protocol::{SearchStartPoint, TestCase};
use runner::suites::Suite;

use crate::{FailingSchedule, level::SearchLevel};

/// The assumed number of schedules per second and process, until the rate has been measured.
const ASSUMED_SCHEDULES_PER_SECOND: f64 = 1000.0;
/// The fraction of the remaining time that the search plans to use. The rest is a margin, because
/// the estimates are inexact.
const TIME_BUDGET_FRACTION: f64 = 0.8;
/// The minimum number of schedules for measuring the rate. With fewer, starting the processes takes
/// most of the time.
const SCHEDULES_TO_MEASURE_RATE_MIN: u64 = 500;

/// The options of a search.
#[derive(Clone, Debug)]
pub struct SearchOptions {
    /// The maximum number of faults in a schedule.
    pub faults: usize,
    /// The seed that determines the servers' timers.
    pub seed: u64,
    /// The search stops after this much wall time, and reports what it has tried.
    pub time: Duration,
    /// Whether to also try schedules that are expected to be redundant.
    pub unreduced: bool,
    /// The number of processes that search in parallel.
    pub jobs: usize,
    /// The point from which faults are added, in a passing run with a given schedule. If `None`,
    /// the search uses a fault-free run, and starts as soon as the test allows faults.
    pub start: Option<SearchStartPoint>,
}

/// How many of the schedules with one particular number of faults were tried.
#[derive(Debug, Default, PartialEq)]
struct LevelCoverage {
    tried: u64,
    /// The estimated total number of schedules.
    total: u64,
    is_whole: bool,
}

/// One scenario, and how many schedules it has with 0, 1, 2 … faults.
struct Scenario<'a> {
    case: TestCase,
    suite: &'a Suite,
    schedules: Vec<u64>,
}

/// Estimates the number of schedules with one more fault, given the numbers of schedules with 0, 1,
/// 2 … faults. Each known schedule can be extended by any single fault, but the same faults in a
/// different order count only once.
fn estimate_next_level_size(schedules: &[u64]) -> u64 {
    match schedules {
        [] => 1,
        [_] => 0,
        [_, first, .., last] => last * first / schedules.len() as u64,
        [_, first] => first * first / 2,
    }
}

/// A search through some scenarios.
pub struct Search<'a> {
    options: &'a SearchOptions,
    scenarios: Vec<Scenario<'a>>,
    deadline: Instant,
    /// Schedules per second, for all processes together.
    rate: f64,
    levels: Vec<LevelCoverage>,
    /// The tests that were skipped for this solution, each with the reason.
    skipped: Vec<String>,
}

impl<'a> Search<'a> {
    /// Creates a search, whose time limit starts now. Each test is given with the suite that
    /// contains it.
    pub fn new(
        options: &'a SearchOptions,
        scenarios: impl IntoIterator<Item = (TestCase, &'a Suite)>,
    ) -> Self {
        // The run in which the search starts has already been executed.
        let known =
            options.start.as_ref().map(|_| LevelCoverage { tried: 1, total: 1, is_whole: true });
        let schedules: Vec<u64> = known.iter().map(|level| level.tried).collect();
        let scenario = |(case, suite)| Scenario { case, suite, schedules: schedules.clone() };
        let scenarios = scenarios.into_iter().map(scenario).collect();
        let (deadline, rate) =
            (Instant::now() + options.time, ASSUMED_SCHEDULES_PER_SECOND * options.jobs as f64);
        Search {
            options,
            scenarios,
            deadline,
            rate,
            levels: known.into_iter().collect(),
            skipped: Vec::new(),
        }
    }

    /// Searches with an increasing number of faults, until it finds a failure or time runs out.
    /// Calls `progress` after each completed level.
    ///
    /// # Errors
    /// Fails if a search process cannot do its work, or if files cannot be written.
    pub async fn search_all_levels(
        &mut self,
        progress: impl Fn(String) + Send,
    ) -> io::Result<Option<(TestCase, FailingSchedule)>> {
        for faults in self.levels.len()..=self.options.faults {
            let (started, mut tried) =
                (Instant::now(), LevelCoverage { is_whole: true, ..LevelCoverage::default() });
            let found = self.search_with_fault_count(faults, &mut tried).await?;
            let (runs, took) = (tried.tried, started.elapsed().as_secs_f64());
            let is_over = !tried.is_whole || self.scenarios.is_empty();
            self.levels.push(tried);
            if found.is_some() || is_over {
                return Ok(found);
            }
            progress(format!(
                "{}: {} schedules in {took:.1} s",
                format_with_faults_phrase(faults),
                HumanCount(runs)
            ));
        }
        Ok(None)
    }

    /// Returns the number of runs so far.
    pub fn run_count(&self) -> u64 {
        self.levels.iter().map(|level| level.tried).sum()
    }

    /// Returns a sentence for a search that found no failure. It states exactly which schedules
    /// were tried.
    pub fn describe_tried_schedules(&self) -> String {
        match &self.levels[..] {
            // If the search starts in the middle of a run, the total number of schedules is not
            // known in advance.
            [_, first] if self.options.start.is_some() && !first.is_whole => format!(
                "{} schedules with 1 fault tried, but more such schedules exist; none breaks an invariant",
                HumanCount(first.tried)
            ),
            levels => {
                [&[describe_coverage(levels)][..], &self.skipped].concat().join("\nnot tried: ")
            }
        }
    }

    /// Searches all scenarios with this many faults. Each gets an equal share of the remaining
    /// time.
    async fn search_with_fault_count(
        &mut self,
        faults: usize,
        all: &mut LevelCoverage,
    ) -> io::Result<Option<(TestCase, FailingSchedule)>> {
        let (count, mut skipped) = (self.scenarios.len(), Vec::new());
        for place in 0..count {
            let expected = estimate_next_level_size(&self.scenarios[place].schedules);
            let left = self.deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                all.is_whole = false;
                all.total += expected;
                continue;
            }
            let time = left / (count - place) as u32;
            let fraction = self.fraction_that_fits_in_time(expected, time);
            let Scenario { case, suite, .. } = self.scenarios[place];
            let outcome =
                SearchLevel { case, suite, options: self.options, faults, fraction, time }
                    .search()
                    .await?;
            all.tried += outcome.tried;
            if let Some(found) = outcome.found {
                return Ok(Some((case, found)));
            }
            if let Some(why) = outcome.skipped {
                skipped.push(place);
                self.skipped.push(why);
                continue;
            }
            if outcome.tried > SCHEDULES_TO_MEASURE_RATE_MIN {
                self.rate = outcome.tried as f64 / outcome.took.as_secs_f64();
            }
            let is_whole = outcome.is_whole && fraction >= 1.0;
            let total = if is_whole { outcome.tried } else { expected.max(outcome.tried) };
            all.is_whole &= is_whole;
            all.total += total;
            self.scenarios[place].schedules.push(total);
        }
        skipped.into_iter().rev().for_each(|place| drop(self.scenarios.remove(place)));
        Ok(None)
    }

    /// Returns the fraction of the choices for a schedule's last fault that can be tried in `time`,
    /// given `expected` schedules.
    fn fraction_that_fits_in_time(&self, expected: u64, time: Duration) -> f64 {
        (self.rate * time.as_secs_f64() * TIME_BUDGET_FRACTION / expected.max(1) as f64).min(1.0)
    }
}

/// Describes how many schedules were tried with each number of faults, without finding a failure.
fn describe_coverage(levels: &[LevelCoverage]) -> String {
    let whole = levels.iter().take_while(|level| level.is_whole).count();
    let all: u64 = levels[..whole].iter().map(|level| level.tried).sum();
    let mut text = match whole {
        0 => "no search was completed".to_owned(),
        _ if all == 0 => return "no scenario can be run with this solution".to_owned(),
        _ => format!(
            "all {} schedules with at most {} tried",
            HumanCount(all),
            format_fault_count(whole - 1)
        ),
    };
    if let Some(fraction) = levels.get(whole) {
        text += &format!(
            ", and {} of about {} {}",
            HumanCount(fraction.tried),
            HumanCount(fraction.total),
            format_with_faults_phrase(whole)
        );
    }
    text + ", none breaks an invariant"
}

/// Formats a number of faults, such as `1 fault` or `2 faults`.
fn format_fault_count(faults: usize) -> String {
    if faults == 1 { "1 fault".to_owned() } else { format!("{faults} faults") }
}

/// Returns a phrase such as `with 1 fault` or `with 2 faults`.
fn format_with_faults_phrase(faults: usize) -> String {
    format!("with {}", format_fault_count(faults))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_states_whether_all_or_only_some_schedules_were_tried() {
        let whole = |tried| LevelCoverage { tried, total: tried, is_whole: true };
        let fraction = LevelCoverage { tried: 1200, total: 2_345_678, is_whole: false };
        assert_eq!(
            describe_coverage(&[whole(1), whole(140), whole(41_092)]),
            "all 41,233 schedules with at most 2 faults tried, none breaks an invariant"
        );
        assert_eq!(
            describe_coverage(&[whole(1), whole(140), fraction]),
            "all 141 schedules with at most 1 fault tried, and 1,200 of about 2,345,678 with 2 faults, none breaks an invariant"
        );
        assert_eq!(describe_coverage(&[whole(0)]), "no scenario can be run with this solution");
    }

    #[test]
    fn the_size_of_the_next_level_is_estimated() {
        assert_eq!(
            [
                estimate_next_level_size(&[]),
                estimate_next_level_size(&[1, 100]),
                estimate_next_level_size(&[1, 100, 5000])
            ],
            [1, 5000, 166_666]
        );
    }
}
