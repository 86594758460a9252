//! The quick extra tests that run automatically after the official tests of a lab part, such as 2A.
//! They never change the official result. If the part passed, they reveal remaining bugs. If it
//! failed, they show which rule is broken.

use std::{
    collections::{BTreeMap, BTreeSet},
    num::NonZeroU64,
    path::PathBuf,
    time::Duration,
};

use diagnosis::{Diagnosis, diagnose};
use protocol::{
    Clock, Failure, FailureKind, TestCase, TestKind, course::lab_of_part,
    shell::variables_for_make_command,
};
use runner::{select, suites};
use trace::Trace;

use super::{
    cli::OutputFormat,
    failure::{cause_text, diagnosis_text},
    plan::{Job, Plan},
    report::JobOutcome,
};

/// Returns the quick extra tests to run after the tests of `plan`. The list is empty unless `plan`
/// runs each test once, with text output and without options for debugging.
pub(super) fn quick_extra_tests(plan: &Plan) -> Vec<TestCase> {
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

/// How many failed extra tests are described in detail: 5 if the official tests passed, and 2 if
/// they failed. Further failed tests are listed only by name.
const DETAILED_FAILURES_MAX: [usize; 2] = [5, 2];

/// The maximum length, in characters, of the list of test names after `also failed:`.
const FAILED_NAMES_CHARS_MAX: usize = 300;

/// How many seeds each test is tried with, if there is time.
pub(super) const SEEDS_PER_EXTRA_TEST: u64 = 20;
/// Returns how long the extra tests may continue after all requested runs have finished. `is_green`
/// is true if all requested runs passed. The time is then short, because the user wants to move on,
/// whereas after a failure the user wants to know the cause. Even after this time, every extra test
/// finishes its first seed.
pub(super) fn extra_tests_time_limit(is_green: bool) -> Duration {
    Duration::from_millis(if is_green { 200 } else { 2000 })
}

/// Collects the results of the automatic extra tests, and summarizes them in a few lines.
#[derive(Default)]
pub(super) struct ExtraTestResults {
    /// The tests with at least one finished run, even if that run was skipped.
    tried: BTreeSet<&'static str>,
    /// The tests that passed or failed (and were not skipped) with at least one seed.
    played: BTreeSet<&'static str>,
    failed: Vec<ExtraTestFailure>,
    /// Tests that were skipped with some seed, and why.
    skipped: BTreeMap<&'static str, String>,
}

/// The first failed run of an extra test.
struct ExtraTestFailure {
    case: TestCase,
    seed: u64,
    /// The run's index in the plan.
    position: u64,
    message: String,
    /// Whether the failure names a rule of the paper.
    is_rule: bool,
    /// The cause that the test itself has stated.
    cause: Option<String>,
    trace: Option<PathBuf>,
}

impl ExtraTestResults {
    /// Records a finished run of an extra test. Only the first failure of each test is kept.
    pub(super) fn add(&mut self, job: &Job, outcome: JobOutcome) {
        let name = job.case.name;
        self.tried.insert(name);
        if let Some(why) = outcome.skip_reason() {
            self.skipped.insert(name, why.to_owned());
            return;
        }
        self.played.insert(name);
        if outcome.passed() || self.failed.iter().any(|found| found.case.name == name) {
            return;
        }
        let Some(failure) = outcome.record.failure else { return };
        let explanation =
            failure.explanation().map(|line| format!("\n    {line}")).unwrap_or_default();
        let cause = failure.stated_cause().map(str::to_owned);
        let Failure { kind, message, file, line, .. } = failure;
        // A violation of one of the paper's rules has no location in a test.
        let is_rule = kind == FailureKind::Check && file.is_empty();
        let place = if kind == FailureKind::Panic {
            format!("panic at {file}:{line}: ")
        } else {
            String::new()
        };
        let message = place + message.lines().next().unwrap_or_default() + &explanation;
        self.failed.push(ExtraTestFailure {
            case: job.case,
            seed: job.seed,
            position: job.index,
            message,
            is_rule,
            cause,
            trace: outcome.trace,
        });
    }

    /// Returns whether each of the extra tests has finished at least one run. `planned` is the
    /// number of these tests.
    pub(super) fn each_test_ran_at_least_once(&self, planned: usize) -> bool {
        self.tried.len() >= planned
    }

    /// Returns the summary of the extra tests, which is printed before the totals. `is_green` is
    /// true if all official tests passed. In that case the summary is empty unless every extra test
    /// has finished a run, because the user may have interrupted the extra tests. `has_cause` is
    /// true if the report of an official test has named a cause.
    pub(super) fn into_summary_text(
        mut self,
        plan: &Plan,
        is_green: bool,
        has_cause: bool,
    ) -> String {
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
        let diagnosis = self.sort_and_diagnose_failures(has_cause);
        let points = if is_green {
            " (the official result is not affected, but your solution breaks a rule)"
        } else {
            ""
        };
        let count = self.failed.len();
        let fail = if count == 1 { "fails" } else { "fail" };
        let mut text = format!("beyond the course: {count} of {played} {tests} {fail}{points}\n");
        let (shown, others) =
            self.failed.split_at(count.min(DETAILED_FAILURES_MAX[usize::from(!is_green)]));
        for (position, ExtraTestFailure { case, seed, message, cause, .. }) in
            shown.iter().enumerate()
        {
            text += &format!("  {} {}: {message}\n", case.part, case.name);
            text.extend(cause.as_deref().map(cause_text));
            text.extend(
                diagnosis
                    .as_ref()
                    .filter(|found| position == 0 && (is_green || found.cause.is_some()))
                    .map(diagnosis_text),
            );
            let name = select::unique_pattern_for_test(case, []);
            text += &format!(
                "    make test-{} TEST={name} SEED={seed}{}\n",
                case.part,
                variables_for_make_command()
            );
        }
        if !others.is_empty() {
            let names: Vec<&str> = others.iter().map(|found| found.case.name).collect();
            text += &format!(
                "  also failed: {}\n",
                trace::truncate_with_ellipsis(&names.join(", "), FAILED_NAMES_CHARS_MAX)
            );
        }
        if is_green { text + &self.skipped_tests_text() } else { text }
    }

    /// Puts the failures that explain most first: those that name a rule or a cause. If no cause is
    /// known yet, looks for one in the traces, and returns the diagnosis of the first failure.
    fn sort_and_diagnose_failures(&mut self, has_cause: bool) -> Option<Diagnosis> {
        self.failed.sort_by_key(|found| (!found.is_rule, found.cause.is_none(), found.position));
        if has_cause || self.failed.first()?.cause.is_some() {
            return None;
        }
        let services =
            self.failed.iter().take_while(|found| lab_of_part(found.case.part).solution != "raft");
        let mut diagnoses = services.enumerate().filter_map(|(index, found)| {
            Some((index, diagnose(&Trace::read(found.trace.as_ref()?).ok()?)?))
        });
        let first = diagnoses.next()?;
        let explained =
            first.1.cause.is_none().then(|| diagnoses.find(|(_, other)| other.cause.is_some()));
        let (index, diagnosis) = explained.flatten().unwrap_or(first);
        self.failed[..=index].rotate_right(1);
        Some(diagnosis)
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
