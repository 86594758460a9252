//! The quick extra tests that run automatically after the official tests of a lab part, such as 2A.
//! They never change the official result. If the part passed, they reveal remaining bugs. If it
//! failed, they show which rule is broken.

use std::{
    collections::{BTreeMap, BTreeSet},
    num::NonZeroU64,
    time::Duration,
};

use run_protocol::{Clock, TestCase, TestKind, course::lab_of_part};
use runner::suites;

use crate::{
    cli::OutputFormat,
    running::{
        plan::{Job, Plan},
        report::JobOutcome,
    },
};

/// Returns the quick extra tests to run after the tests of `plan`. The list is empty unless `plan`
/// runs each test once, with text output and without options for debugging.
pub(crate) fn quick_extra_tests(plan: &Plan) -> Vec<TestCase> {
    let asked_plainly = plan.format == OutputFormat::Text
        && plan.runs == NonZeroU64::MIN
        && plan.clock == Clock::Virtual
        && !plan.check_determinism
        && plan.schedule.is_none()
        && plan.trace.is_none();
    if !asked_plainly {
        return Vec::new();
    }
    unrequested_tests_of_fully_selected_parts(plan).filter(|case| case.early).collect()
}

/// For each part whose official tests are all in `plan`, returns its tests that are not in `plan`.
fn unrequested_tests_of_fully_selected_parts(plan: &Plan) -> impl Iterator<Item = TestCase> {
    let parts = fully_selected_parts(plan);
    let all = plan.suites().into_iter().flat_map(|suite| &suite.listing.tests);
    all.filter(move |case| parts.contains(&stage_of(case)) && !plan.cases.contains(case)).copied()
}

/// Returns the test's part, and the step that contains the test. Students work on one step at a
/// time.
fn stage_of(case: &TestCase) -> (&'static str, Option<&'static str>) {
    let mut steps = lab_of_part(case.part).steps();
    (case.part, steps.find(|step| step.contains_test(case.part, case.name)).map(|step| step.name))
}

/// Returns the parts and steps whose official tests are all in `plan`.
fn fully_selected_parts(plan: &Plan) -> BTreeSet<(&'static str, Option<&'static str>)> {
    let all = suites::cases();
    let whole = |stage: &(&str, Option<&str>)| {
        let mut official = all
            .iter()
            .filter(|case| stage_of(case) == *stage && case.kind == TestKind::Official)
            .peekable();
        official.peek().is_some() && official.all(|case| plan.cases.contains(case))
    };
    plan.cases.iter().map(stage_of).filter(whole).collect()
}

/// The maximum length, in characters, of the list of test names after `failed:`.
const FAILED_NAMES_CHARS_MAX: usize = 300;

/// How many seeds each test is tried with, if there is time.
pub(crate) const SEEDS_PER_EXTRA_TEST: u64 = 20;
/// Returns how long the extra tests may continue after all requested runs have finished. `is_green`
/// is true if all requested runs passed. The time is then short, because the user wants to move on,
/// whereas after a failure the user wants to know the cause. Even after this time, every extra test
/// is tried with its first seed.
pub(crate) fn extra_tests_time_limit(is_green: bool) -> Duration {
    Duration::from_millis(if is_green { 200 } else { 500 })
}

/// How long a run of an extra test may take once a requested run has failed. The tests that show a
/// cause are short, and the others would mostly hang for the same reason until their time limit.
pub(crate) const RUN_TIME_MAX_AFTER_FAILURE: Duration = Duration::from_secs(2);

/// Collects the results of the automatic extra tests, and summarizes them in a few lines.
#[derive(Default)]
pub(crate) struct ExtraTestResults {
    /// The tests with at least one finished run, even if that run was skipped.
    tried: BTreeSet<&'static str>,
    /// The tests that passed or failed (and were not skipped) with at least one seed.
    played: BTreeSet<&'static str>,
    failed: BTreeSet<&'static str>,
    /// Tests that were skipped with some seed, and why.
    skipped: BTreeMap<&'static str, String>,
}

impl ExtraTestResults {
    /// Records a finished run of an extra test.
    pub(crate) fn add(&mut self, job: &Job, outcome: &JobOutcome) {
        let name = job.case.name;
        self.tried.insert(name);
        if let Some(why) = outcome.skip_reason() {
            self.skipped.insert(name, why.to_owned());
            return;
        }
        self.played.insert(name);
        if !outcome.passed() {
            self.failed.insert(name);
        }
    }

    /// Records a run that was stopped before it had a result.
    pub(crate) fn add_abandoned(&mut self, job: &Job) {
        self.tried.insert(job.case.name);
    }

    /// Returns whether each of the extra tests has finished at least one run. `planned` is the
    /// number of these tests.
    pub(crate) fn each_test_ran_at_least_once(&self, planned: usize) -> bool {
        self.tried.len() >= planned
    }

    /// Returns the summary of the extra tests, which is printed before the totals. `is_green` is
    /// true if all official tests passed. In that case the summary is empty unless every extra test
    /// has finished a run, because the user may have interrupted the extra tests.
    pub(crate) fn summary_text(&self, plan: &Plan, is_green: bool) -> String {
        let (all, planned) = (self.tried.len(), plan.beyond.len());
        if planned == 0 || (is_green && all < planned) || (!is_green && self.failed.is_empty()) {
            return String::new();
        }
        let played = self.played.len();
        let (tests, pass) =
            if played == 1 { ("extra test", "passes") } else { ("extra tests", "pass") };
        if self.failed.is_empty() {
            let slow = unrequested_tests_of_fully_selected_parts(plan)
                .filter(|case| case.kind == TestKind::Extra && !case.early)
                .count();
            let slow = (slow > 0).then(|| {
                format!("  not run: {slow} slow extra test(s); ARGS=--extra runs them too\n")
            });
            let rest = self.skipped_tests_text() + &slow.unwrap_or_default();
            return format!("beyond the course: {played} {tests} {pass} too\n{rest}");
        }
        let points = if is_green { " (the official result is not affected)" } else { "" };
        let count = self.failed.len();
        let fail = if count == 1 { "fails" } else { "fail" };
        let names = self.failed.iter().copied().collect::<Vec<_>>().join(", ");
        let names = trace::truncate_with_ellipsis(&names, FAILED_NAMES_CHARS_MAX);
        let text = format!(
            "beyond the course: {count} of {played} {tests} {fail}{points}\n  failed: {names}\n"
        );
        if is_green { text + &self.skipped_tests_text() } else { text }
    }

    /// Returns one line for each reason why tests were skipped. A line lists only the tests that
    /// were skipped with every seed.
    fn skipped_tests_text(&self) -> String {
        let mut reasons = BTreeMap::<&str, Vec<&str>>::new();
        for (name, why) in self.skipped.iter().filter(|(name, _)| !self.played.contains(*name)) {
            reasons.entry(why).or_default().push(name);
        }
        reasons.iter().fold(String::new(), |text, (why, names)| {
            text + &format!("  skipped: {}: {why}\n", names.join(", "))
        })
    }
}
