//! Searches all schedules of one scenario with a given number of faults, in several processes.

use std::{
    fs, io,
    path::Path,
    time::{Duration, Instant},
};

use futures::{StreamExt, stream::FuturesUnordered};
use run_protocol::{
    FailureKind, FaultSelection, JsonLine, SearchParameters, SearchReport, TestCase, TraceMode,
};
use runner::{child::FinishedRun, suites::Suite};

use crate::{
    FailingSchedule, SearchOptions,
    runs::{TimeLimitOverrides, run},
};

/// The parameters of one level of the search. A level tries the schedules with one particular
/// number of faults.
#[derive(Clone, Copy)]
pub(crate) struct SearchLevel<'a> {
    pub(crate) case: TestCase,
    /// The suite that contains the scenario.
    pub(crate) suite: &'a Suite,
    pub(crate) options: &'a SearchOptions,
    pub(crate) faults: usize,
    /// The fraction of the choices for the last fault that is tried. 1 means all.
    pub(crate) fraction: f64,
    pub(crate) time: Duration,
}

/// The result of one level of the search, which tries the schedules with one particular number of
/// faults.
#[derive(Debug, Default)]
pub(crate) struct LevelOutcome {
    pub(crate) tried: u64,
    /// Whether all schedules were tried, except those that were deliberately skipped.
    pub(crate) is_whole: bool,
    pub(crate) found: Option<FailingSchedule>,
    /// Why the test was skipped for this solution, if it was.
    pub(crate) skipped: Option<String>,
    pub(crate) took: Duration,
}

/// A search stops by itself when its time is up. Its process then has this long to exit.
const EXIT_GRACE_PERIOD: Duration = Duration::from_secs(30);

impl SearchLevel<'_> {
    /// Runs the search.
    ///
    /// # Errors
    /// Fails if a search process cannot do its work, or if files cannot be written.
    pub(crate) async fn search(self) -> io::Result<LevelOutcome> {
        let folder = tempfile::tempdir()?;
        let started = Instant::now();
        if self.faults == 0 {
            let fault_free = self.run_without_faults(&folder.path().join("fault_free")).await?;
            return Ok(LevelOutcome { took: started.elapsed(), ..fault_free });
        }
        let shares = self.options.jobs as u64;
        let order = |share: u64| SearchParameters {
            faults: self.faults,
            share,
            shares,
            part: self.fraction,
            unreduced: self.options.unreduced,
            seconds: self.time.as_secs_f64(),
            to_the_end: false,
            report: folder.path().join(share.to_string()),
            start: self.options.start.clone(),
        };
        let mut searches: FuturesUnordered<_> =
            (0..shares).map(|share| self.run_search_process(order(share))).collect();
        let mut all = LevelOutcome { is_whole: true, ..LevelOutcome::default() };
        while let Some(share) = searches.next().await {
            let share = share?;
            all.tried += share.tried;
            all.is_whole &= share.is_whole;
            if share.found.is_some() {
                all.found = share.found;
                // Stop the other processes, whose results are no longer needed.
                break;
            }
        }
        Ok(LevelOutcome { took: started.elapsed(), ..all })
    }

    /// Executes the only schedule that has no additional faults. This is a normal test run, so its
    /// watchdog reports where it hangs.
    async fn run_without_faults(&self, file: &Path) -> io::Result<LevelOutcome> {
        fs::write(file, "")?;
        let ended = self
            .run(FaultSelection::Schedule(file.to_owned()), TimeLimitOverrides::default())
            .await;
        match ended.record.failure {
            Some(failure) if failure.kind.is_framework_or_machine_fault() => {
                Err(io::Error::other(failure.message))
            }
            failure => {
                let found =
                    failure.map(|failure| FailingSchedule { schedule: String::new(), failure });
                let mut sections = ended.record.sections.iter();
                let skipped = sections.find_map(|section| {
                    Some(format!("{}: {}", section.title, section.why_skipped()?))
                });
                let tried = u64::from(skipped.is_none());
                Ok(LevelOutcome {
                    tried,
                    is_whole: true,
                    found,
                    skipped,
                    ..LevelOutcome::default()
                })
            }
        }
    }

    /// Runs one search process on its share of the schedules, and returns its outcome.
    async fn run_search_process(&self, order: SearchParameters) -> io::Result<LevelOutcome> {
        let report = order.report.clone();
        let limits = TimeLimitOverrides {
            wall: Some(self.time + EXIT_GRACE_PERIOD),
            ..TimeLimitOverrides::default()
        };
        let ended = self.run(FaultSelection::Search(order), limits).await;
        let outcome = read_search_report(&report)?;
        match ended.record.failure {
            Some(failure) if outcome.is_none() || failure.kind == FailureKind::Machine => {
                Err(io::Error::other(format!("the search stopped early: {}", failure.message)))
            }
            _ => Ok(outcome.unwrap_or_default()),
        }
    }

    async fn run(&self, play: FaultSelection, limits: TimeLimitOverrides) -> FinishedRun {
        run(self.suite, &self.case, self.options.seed, play, TraceMode::Off, limits).await
    }
}

/// Reads a process's report. Returns `None` if the process did not finish.
fn read_search_report(report: &Path) -> io::Result<Option<LevelOutcome>> {
    let text = match fs::read_to_string(report) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        text => text?,
    };
    let (mut outcome, mut has_ended) = (LevelOutcome::default(), false);
    for line in text.lines() {
        match SearchReport::from_line(line.as_bytes())? {
            SearchReport::Found { schedule, failure } => {
                outcome.found = Some(FailingSchedule { schedule, failure });
            }
            SearchReport::Ended { tried, is_whole } => {
                (outcome.tried, outcome.is_whole, has_ended) = (tried, is_whole, true);
            }
        }
    }
    Ok((has_ended || outcome.found.is_some()).then_some(outcome))
}
