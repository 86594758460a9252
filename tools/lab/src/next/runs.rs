//! Runs the tests of a check, each on a fixed number of seeds.

use std::{io, mem, num::NonZeroUsize};

use progress::FailingRun;
use protocol::TestCase;

use crate::running::{
    plan::{Job, Plan},
    report::JobOutcome,
    saved_results::is_official,
    workers,
};

/// The number of consecutive seeds that an extra test must pass on the virtual clock. Other tests
/// take much longer, and run once.
const SEEDS_PER_TEST: u64 = 4;
/// A skipped run is replaced by one with a further seed, up to this many times the usual number.
const TRIES_PER_SEED_MAX: u64 = 4;

/// Why a test has not passed.
pub(super) enum Evidence {
    /// This run has failed.
    Failure(Job, Box<JobOutcome>),
    /// All `runs` were skipped, the last of them, `job`, for this `reason`.
    OnlySkips { job: Job, runs: u64, reason: String },
}

/// The runs of one test.
pub(super) struct Trial {
    pub(super) case: TestCase,
    /// The seeds that have failed before and have not been started yet, and whether each is strict.
    failing: Vec<(u64, bool)>,
    first_seed: u64,
    /// How many consecutive seeds have been started, and how many may be.
    started: u64,
    started_max: u64,
    passes: u64,
    passes_wanted: u64,
    finished: u64,
    last_skip: Option<(Job, String)>,
}

impl Trial {
    pub(super) fn new(case: TestCase, first_seed: u64, failing: &[FailingRun]) -> Self {
        let is_long = is_official(&case) || case.real_clock;
        let seeds = if is_long { 1 } else { SEEDS_PER_TEST };
        Self {
            case,
            failing: failing.iter().map(|run| (run.seed, run.strict)).collect(),
            first_seed,
            started: 0,
            started_max: seeds * TRIES_PER_SEED_MAX,
            passes: 0,
            // A seed that has failed before serves as the only run of a long test.
            passes_wanted: if is_long { 1 } else { seeds + failing.len() as u64 },
            finished: 0,
            last_skip: None,
        }
    }

    /// Returns the runs that are needed if none of them is skipped.
    fn start_runs(&mut self) -> Vec<(u64, bool)> {
        let mut runs = mem::take(&mut self.failing);
        let missing = self.passes_wanted.saturating_sub(self.passes + runs.len() as u64);
        let end = (self.started + missing).min(self.started_max);
        runs.extend((self.started..end).map(|round| (self.first_seed.wrapping_add(round), false)));
        self.started = end;
        runs
    }

    /// Counts a run that has not failed.
    fn count(&mut self, job: &Job, skip_reason: Option<&str>) {
        self.finished += 1;
        match skip_reason {
            Some(reason) => self.last_skip = Some((*job, reason.to_owned())),
            None => self.passes += 1,
        }
    }

    /// Returns the evidence against a finished trial without a failure, if there is any.
    fn only_skips(&self) -> Option<Evidence> {
        let (job, reason) = self.last_skip.clone().filter(|_| self.passes == 0)?;
        Some(Evidence::OnlySkips { job, runs: self.finished, reason })
    }
}

/// Runs the trials in parallel, and returns the first in their order that does not pass, with its
/// index. All earlier ones have then passed. `on_run` sees each run up to the first failure.
pub(super) async fn first_not_passed(
    trials: &mut [Trial],
    jobs: Option<NonZeroUsize>,
    mut on_run: impl FnMut(&Job, &JobOutcome),
) -> io::Result<Option<(usize, Evidence)>> {
    let mut failure: Option<(usize, Evidence)> = None;
    loop {
        let trials = match &failure {
            Some((index, _)) => &mut trials[..*index],
            None => &mut *trials,
        };
        let (mut owners, mut runs) = (Vec::new(), Vec::new());
        for (index, trial) in trials.iter_mut().enumerate() {
            for (seed, strict) in trial.start_runs() {
                owners.push(index);
                runs.push((trial.case, seed, strict));
            }
        }
        if runs.is_empty() {
            let mut trials = trials.iter().enumerate();
            let skipped = trials.find_map(|(index, trial)| Some((index, trial.only_skips()?)));
            return Ok(skipped.or(failure));
        }
        let mut owners = owners.into_iter();
        let on_finished = |job: Job, outcome: JobOutcome| {
            let index = owners.next().expect("every run belongs to a trial");
            on_run(&job, &outcome);
            if outcome.passed() {
                trials[index].count(&job, outcome.skip_reason());
            } else {
                failure = Some((index, Evidence::Failure(job, Box::new(outcome))));
            }
        };
        workers::run_until_first_failure(Plan::of_runs(&runs, jobs), on_finished).await?;
    }
}
