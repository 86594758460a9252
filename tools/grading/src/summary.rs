//! Sums points and verdicts by part and in total. Every report, table and page uses these sums.

use itertools::Itertools;
use run_protocol::course::STEPS;
use serde::Serialize;

use crate::result::Status;

/// A test that is worth points: one that is graded, or one that a policy plans.
pub(crate) trait ScoredTest {
    /// Returns the test's part of the course, such as `2A`.
    fn part(&self) -> &str;
    /// Returns the test's name.
    fn name(&self) -> &str;
    /// Returns the test's status, the points earned, and the maximum points.
    fn score(&self) -> (Status, f64, f64);
}

/// The total points of a set of tests, and how many of them passed or failed. The names of the
/// fields are keys in `results.jsonl`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(crate) struct Totals {
    pub(crate) points: f64,
    pub(crate) points_max: f64,
    pub(crate) passed: usize,
    pub(crate) failed: usize,
    /// Tests without a verdict, ungraded ones included.
    pub(crate) not_run: usize,
    /// Tests that skipped themselves, whether or not they earned their points.
    pub(crate) skipped: usize,
}

impl Totals {
    /// Sums these tests.
    pub(crate) fn sum_tests<'a, T: ScoredTest + 'a>(
        tests: impl IntoIterator<Item = &'a T>,
    ) -> Self {
        let mut all = Self::default();
        for (status, points, points_max) in tests.into_iter().map(T::score) {
            all.points += points;
            all.points_max += points_max;
            match status {
                Status::Passed => all.passed += 1,
                Status::Failed => all.failed += 1,
                Status::Skipped => all.skipped += 1,
                Status::NotRun | Status::Ungraded => all.not_run += 1,
            }
        }
        Self { points: round_points(all.points), points_max: round_points(all.points_max), ..all }
    }

    /// Returns the share of the points that were earned, from 0 to 1.
    pub(crate) fn share_of_points(&self) -> f64 {
        if self.points_max > 0.0 { (self.points / self.points_max).clamp(0.0, 1.0) } else { 0.0 }
    }
}

/// A part of the course with its tests.
pub(crate) struct Part<'a, T> {
    pub(crate) name: &'a str,
    pub(crate) tests: &'a [T],
    pub(crate) totals: Totals,
}

/// Groups tests by part. They must be in the course's order.
pub(crate) fn parts<T: ScoredTest>(tests: &[T]) -> impl Iterator<Item = Part<'_, T>> {
    let parts = tests.chunk_by(|one, next| one.part() == next.part());
    parts.map(|tests| Part { name: tests[0].part(), tests, totals: Totals::sum_tests(tests) })
}

/// A step of the course, such as `3A`, with its tests. People know the steps as the parts of a lab,
/// whereas a [`Part`] may be one of the course's Go packages.
pub(crate) struct Step<'a, T> {
    pub(crate) name: &'a str,
    pub(crate) tests: Vec<&'a T>,
    pub(crate) totals: Totals,
}

/// Groups tests by step, in the course's order. A test of no step is listed under its part.
pub(crate) fn steps<T: ScoredTest>(tests: &[T]) -> impl Iterator<Item = Step<'_, T>> {
    let groups = tests.iter().into_group_map_by(|&test| {
        match STEPS.iter().position(|step| step.contains_test(test.part(), test.name())) {
            Some(index) => (index, STEPS[index].name),
            None => (STEPS.len(), test.part()),
        }
    });
    groups.into_iter().sorted_by_key(|(key, _)| *key).map(|((_, name), tests)| Step {
        name,
        totals: Totals::sum_tests(tests.iter().copied()),
        tests,
    })
}

/// Rounds to a millionth, so that twenty points shared by six tests add up to twenty again.
pub(crate) fn round_points(points: f64) -> f64 {
    (points * 1e6).round() / 1e6
}
