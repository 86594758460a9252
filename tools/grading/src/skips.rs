//! Decides whether a skipped test earns its points.
//!
//! A test skips itself if it cannot arrange its situation. A correct design may cause that, but so
//! may code that does nothing. The official tests of the same part tell the two apart: a skip earns
//! its points unless more of them fail than pass. Those that the policy omits are run for this
//! purpose alone.

use std::cell::RefCell;

use run_protocol::{TestCase, course::STEPS};

use super::{
    grader::Grader,
    isolation::EarlierRuns,
    result::{RunGrade, Status, TestGrade},
    score_sheet::ScoreSheet,
};

/// The official tests that the policy omits, with the runs that they have had.
pub(super) struct OmittedTests(Vec<OmittedTest>);

struct OmittedTest {
    case: TestCase,
    is_started: bool,
    run: Option<RunGrade>,
}

impl OmittedTests {
    pub(super) fn new(cases: &[TestCase]) -> Self {
        Self(cases.iter().map(|&case| OmittedTest { case, is_started: false, run: None }).collect())
    }

    /// Returns whether the test `skipped`, which is one of the graded `tests`, earns its points.
    /// Returns `None` while official tests without a verdict could still change the answer.
    pub(super) fn earns_points(&self, skipped: &TestGrade, tests: &[TestGrade]) -> Option<bool> {
        let graded = graded_official_tests(skipped, tests).map(|test| match test.status {
            Status::NotRun if test.has_only_skipped_runs() && has_had_its_runs(test) => {
                Status::Skipped
            }
            status => status,
        });
        let omitted = self.of_same_part(skipped).map(|test| match &test.run {
            None => Status::NotRun,
            Some(run) if run.is_inconclusive() => Status::Ungraded,
            Some(RunGrade { failure: Some(_), .. }) => Status::Failed,
            Some(run) if run.has_passed() => Status::Passed,
            Some(_) => Status::Skipped,
        });
        let statuses: Vec<Status> = graded.chain(omitted).collect();
        let count = |status| statuses.iter().filter(|&&one| one == status).count();
        let (passed, failed) = (count(Status::Passed), count(Status::Failed));
        let open = count(Status::NotRun) + count(Status::Ungraded);
        if failed > passed + open { Some(false) } else { (failed + open <= passed).then_some(true) }
    }

    /// Returns the problem that left one of the official tests that judge this skip ungraded.
    pub(super) fn ungraded_reason<'a>(
        &'a self,
        skipped: &'a TestGrade,
        tests: &'a [TestGrade],
    ) -> Option<&'a str> {
        let omitted = self.runs_for(skipped).find(|run| run.is_inconclusive());
        let omitted = omitted.and_then(|run| run.failure.as_ref());
        let graded = || graded_official_tests(skipped, tests).find_map(TestGrade::ungraded_reason);
        omitted.map(|failure| &*failure.message).or_else(graded)
    }

    /// Returns the runs of the omitted tests that judge this skip.
    pub(super) fn runs_for<'a>(
        &'a self,
        skipped: &'a TestGrade,
    ) -> impl Iterator<Item = &'a RunGrade> {
        self.of_same_part(skipped).filter_map(|test| test.run.as_ref())
    }

    /// Marks a test whose result is needed to judge this skip as started, and returns it.
    pub(super) fn start_next(
        &mut self,
        skipped: &TestGrade,
        tests: &[TestGrade],
    ) -> Option<TestCase> {
        if !skipped.has_only_skipped_runs() || self.earns_points(skipped, tests).is_some() {
            return None;
        }
        let mut waiting = self.0.iter_mut().filter(|test| !test.is_started);
        let next = waiting.find(|test| is_in_same_part(skipped, test.case.part, test.case.name))?;
        next.is_started = true;
        Some(next.case)
    }

    /// Records the run of a test that [`Self::start_next`] has returned.
    pub(super) fn record(&mut self, case: &TestCase, run: RunGrade) {
        if let Some(test) = self.0.iter_mut().find(|test| test.case == *case) {
            test.run = Some(run);
        }
    }

    /// Records `run` for every test that has had none.
    pub(super) fn record_for_remaining_tests(&mut self, run: &RunGrade) {
        for test in &mut self.0 {
            test.run.get_or_insert_with(|| run.clone());
        }
    }

    fn of_same_part<'a>(&'a self, skipped: &'a TestGrade) -> impl Iterator<Item = &'a OmittedTest> {
        self.0.iter().filter(|test| is_in_same_part(skipped, test.case.part, test.case.name))
    }
}

/// Returns whether the test gets no further runs, unless one of them has settled its verdict.
pub(super) fn has_had_its_runs(test: &TestGrade) -> bool {
    test.is_cut_short || test.runs.len() as u64 == test.planned
}

fn graded_official_tests<'a>(
    skipped: &'a TestGrade,
    tests: &'a [TestGrade],
) -> impl Iterator<Item = &'a TestGrade> {
    tests.iter().filter(|test| test.official && is_in_same_part(skipped, &test.part, &test.name))
}

/// Returns whether the test with this part and name is in the same part as `skipped`. This means
/// the part that people know, such as 3A, because a correct 3A fails most tests of `raft1`.
fn is_in_same_part(skipped: &TestGrade, part: &str, name: &str) -> bool {
    match STEPS.iter().find(|step| step.contains_test(&skipped.part, &skipped.name)) {
        Some(step) => step.contains_test(part, name),
        None => part == skipped.part,
    }
}

impl Grader {
    /// Runs official tests that the policy omits, as long as the points of the test at `index`
    /// depend on them.
    pub(super) async fn run_omitted_official_tests(
        &self,
        index: usize,
        sheet: &RefCell<ScoreSheet>,
        slot: usize,
    ) {
        while !self.has_exceeded_time(self.total_limit) {
            let Some(case) = sheet.borrow_mut().start_omitted_test(index) else { return };
            let planned = sheet.borrow().planned_test(index).single_run_of(case);
            let run = self.run_all_modes(&planned, EarlierRuns::default(), slot).await;
            sheet.borrow_mut().record_omitted_run(&case, run);
        }
    }
}
