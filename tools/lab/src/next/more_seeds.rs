//! Runs the official tests of a step on further seeds, within a fixed budget of CPU time.
//!
//! The next seed always goes to the test that has had the least time. So a short test gets all its
//! seeds, even if a long test of the same step gets only its first.

use std::{io, num::NonZeroUsize, time::Duration};

use progress::SeedCounts;
use run_protocol::TestCase;
use runner::machine::cpu_time_of_exited_children;

use crate::running::{
    plan::{Job, Plan},
    report::JobOutcome,
    workers,
};

/// The CPU time for the further seeds of one step.
const CPU_TIME_BUDGET: Duration = Duration::from_secs(2);
/// The number of seeds that the default grading policy gives a simulated test.
const SEEDS_MAX: u32 = 20;
/// The number of runs that start between two looks at the budget.
const RUNS_PER_BATCH: usize = 4;

/// A simulated official test that has passed on one seed.
pub(super) struct PassedTest {
    case: TestCase,
    /// The wall time of its latest run, which is zero if its pass is a saved one.
    run_time: Duration,
    started: u32,
    passes: u64,
}

impl PassedTest {
    pub(super) fn new(case: TestCase, run_time: Duration) -> Self {
        Self { case, run_time, started: 1, passes: 1 }
    }
}

/// Runs `tests` on the seeds after `first_seed`, and passes each run to `on_run`. Returns how many
/// seeds they have passed, or the first run that has failed.
pub(super) async fn run(
    mut tests: Vec<PassedTest>,
    first_seed: u64,
    jobs: Option<NonZeroUsize>,
    on_run: impl Fn(&Job, &JobOutcome),
) -> io::Result<Result<SeedCounts, (Job, JobOutcome)>> {
    let end = cpu_time_of_exited_children()? + CPU_TIME_BUDGET;
    loop {
        let time_left = end.saturating_sub(cpu_time_of_exited_children()?);
        let runs = start_batch(&mut tests, first_seed, time_left);
        if runs.is_empty() {
            return Ok(Ok(SeedCounts::of(tests.iter().map(|test| test.passes))));
        }
        let mut failure = None;
        let on_finished = |job: Job, run: JobOutcome| {
            on_run(&job, &run);
            let test = tests.iter_mut().find(|it| it.case == job.case).expect("it was planned");
            test.run_time = run.wall_time();
            test.passes += u64::from(run.skip_reason().is_none());
            failure = (!run.passed()).then_some((job, run));
        };
        workers::run_until_first_failure(Plan::of_runs(&runs, jobs), on_finished).await?;
        if let Some(failure) = failure {
            return Ok(Err(failure));
        }
    }
}

/// Returns the next runs that are expected to fit into `time_left`.
fn start_batch(
    tests: &mut [PassedTest],
    first_seed: u64,
    mut time_left: Duration,
) -> Vec<(TestCase, u64)> {
    let start_run = || {
        let fits = |it: &&mut PassedTest| it.started < SEEDS_MAX && it.run_time < time_left;
        let fitting = tests.iter_mut().filter(fits);
        let test = fitting.min_by_key(|it| (it.run_time * it.started, it.started))?;
        time_left -= test.run_time;
        test.started += 1;
        Some((test.case, first_seed.wrapping_add((test.started - 1).into())))
    };
    std::iter::from_fn(start_run).take(RUNS_PER_BATCH).collect()
}

#[cfg(test)]
mod tests {
    use run_protocol::TestKind;

    use super::*;

    #[test]
    fn the_tests_share_the_time_equally_and_none_exceeds_the_limit_of_seeds() {
        let test = |millis| {
            let case = TestCase {
                part: "2A",
                name: "",
                function: "",
                title: "",
                kind: TestKind::Official,
                real_clock: false,
                early: false,
                white_box: false,
                seed: Some(millis),
            };
            PassedTest::new(case, Duration::from_millis(millis))
        };
        let (mut tests, mut time_left) = ([5000, 200, 100, 1].map(test), CPU_TIME_BUDGET);
        while let runs @ [_, ..] = &start_batch(&mut tests, 0, time_left)[..] {
            time_left -= Duration::from_millis(runs.iter().filter_map(|(it, _)| it.seed).sum());
        }
        assert_eq!(tests.map(|test| test.started), [1, 6, 10, 20]);
    }
}
