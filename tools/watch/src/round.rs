//! Chooses the order and the seeds of the runs in a round. A round is the sequence of test runs
//! that follows one build.

use std::path::Path;

use progress::TestRecord;
use run_protocol::course::Lab;
use runner::workspace::WorkspaceKind;

/// A test, named as `part/name`, and a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) test: String,
    pub(super) seed: u64,
}

/// Returns the failing runs that are saved in a learner's workspace, apart from those that failed
/// only because of `--strict`.
pub(super) fn saved_failing_runs(root: &Path) -> Vec<Run> {
    let steps = WorkspaceKind::of(root).learners_labs().into_iter().flat_map(Lab::steps);
    let mut runs = Vec::new();
    for record in steps.flat_map(|step| TestRecord::read_all(root, step)) {
        let test = format!("{}/{}", record.part, record.name);
        let failing =
            record.failing.iter().filter(|run| record.official_count.is_some() && !run.was_skipped);
        runs.extend(failing.map(|run| Run { test: test.clone(), seed: run.seed }));
    }
    runs
}

/// Remembers the run that failed after an earlier build.
#[derive(Default)]
pub(super) struct FailedRunTracker {
    failing: Option<Run>,
}

impl FailedRunTracker {
    /// Returns the runs to perform after a build. The run that failed comes first, with its old
    /// seed, to show whether it is fixed. Then come the `saved` runs that have failed in other
    /// commands, and all tests in the course's order.
    pub(super) fn plan_runs(&self, saved: &[Run], tests: &[String], seed: u64) -> Vec<Run> {
        let again = self.failing.iter().chain(saved).filter(|run| tests.contains(&run.test));
        let all = tests.iter().map(|test| Run { test: test.clone(), seed });
        let mut runs: Vec<Run> = Vec::new();
        for run in again.cloned().chain(all) {
            // A second run with the same seed would give the same result.
            if !runs.contains(&run) {
                runs.push(run);
            }
        }
        runs
    }

    /// Returns the run that failed and has not passed since.
    pub(super) fn failing_run(&self) -> Option<&Run> {
        self.failing.as_ref()
    }

    /// Records the result of a run, and returns whether the remaining runs should be performed.
    pub(super) fn record_result(&mut self, run: &Run, passed: bool) -> bool {
        if !passed {
            self.failing = Some(run.clone());
        } else if self.failing.as_ref() == Some(run) {
            self.failing = None;
        }
        passed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(test: &str, seed: u64) -> Run {
        Run { test: test.into(), seed }
    }

    fn tests() -> Vec<String> {
        ["2A/A", "2A/B", "2A/C"].map(str::to_owned).to_vec()
    }

    #[test]
    fn without_an_earlier_failure_all_tests_run_in_order() {
        let runs = FailedRunTracker::default().plan_runs(&[], &tests(), 7);
        assert_eq!(runs, [run("2A/A", 7), run("2A/B", 7), run("2A/C", 7)]);
    }

    #[test]
    fn the_failed_run_comes_first_with_its_seed() {
        let mut memory = FailedRunTracker::default();
        assert!(memory.record_result(&run("2A/A", 7), true));
        assert!(!memory.record_result(&run("2A/B", 7), false), "no run may follow a failure");
        assert_eq!(
            memory.plan_runs(&[], &tests(), 8),
            [run("2A/B", 7), run("2A/A", 8), run("2A/B", 8), run("2A/C", 8)]
        );
        assert_eq!(
            memory.plan_runs(&[], &tests(), 7),
            [run("2A/B", 7), run("2A/A", 7), run("2A/C", 7)]
        );
    }

    #[test]
    fn seeds_that_failed_in_other_commands_are_tried_again() {
        let saved = [run("2A/C", 3), run("2B/D", 4), run("2A/A", 7)];
        assert_eq!(
            FailedRunTracker::default().plan_runs(&saved, &tests(), 7),
            [run("2A/C", 3), run("2A/A", 7), run("2A/B", 7), run("2A/C", 7)]
        );
    }

    #[test]
    fn a_failure_is_remembered_until_the_test_passes_with_the_same_seed() {
        let mut memory = FailedRunTracker::default();
        memory.record_result(&run("2A/B", 7), false);
        memory.record_result(&run("2A/B", 8), true);
        assert_eq!(memory.plan_runs(&[], &tests(), 8)[0], run("2A/B", 7));
        memory.record_result(&run("2A/B", 7), true);
        assert_eq!(memory.plan_runs(&[], &tests(), 9)[0], run("2A/A", 9));
    }

    #[test]
    fn a_failed_test_that_no_longer_exists_is_not_run_again() {
        let mut memory = FailedRunTracker::default();
        memory.record_result(&run("2A/Old", 7), false);
        assert_eq!(memory.plan_runs(&[], &tests(), 8)[0], run("2A/A", 8));
    }
}
