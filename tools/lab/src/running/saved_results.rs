//! Saves the results of a learner's runs with the crate `progress`, and reads them back.

use std::path::PathBuf;

use milestones::Milestone;
use progress::{
    Attempt, Build, CodeVersion, FailingRun, LatestCheck, Outcome, SeedCounts, StepProgress,
    TestRecord,
};
use run_protocol::{
    Clock, TestCase,
    course::{Lab, Step},
    shell::variables_for_make_command,
};
use runner::{
    suites,
    workspace::{self, WorkspaceKind},
};

use crate::{
    next::requirements::{is_official, is_tolerated, official_tests, required_tests},
    running::{
        plan::{Job, Plan, runs_programs},
        replay::{is_hang, replay_command},
        report::JobOutcome,
    },
};

/// The saved results of one of the learner's labs. A result that cannot be written is only shown as
/// not run, so writing never fails.
pub(crate) struct SavedResults {
    root: PathBuf,
    /// The programs that this process runs, or `None` if it is not known what they were built from.
    /// No result is then current or saved.
    build: Option<Build>,
}

impl SavedResults {
    /// Returns `None` unless `lab` is the learner's, and runs on the workspace's own crates.
    pub(crate) fn open(lab: &Lab) -> Option<Self> {
        let root = workspace::find_root().filter(|_| variables_for_make_command().is_empty())?;
        if !WorkspaceKind::of(&root).learners_labs().contains(&lab) {
            return None;
        }
        let suite = suites::all().iter().find(|suite| suite.name == lab.suite)?;
        let build = Build::identify(&root, lab, &suites::folder().ok()?);
        Some(Self { root, build: build.filter(|_| !suite.was_replaced()) })
    }

    /// Returns the version of the code that is tested, unless a build has replaced that code.
    pub(crate) fn code(&self) -> Option<CodeVersion> {
        self.build.as_ref().filter(|build| build.is_in_place()).map(|build| build.code)
    }

    pub(crate) fn read(&self, step: &'static Step) -> StepProgress {
        StepProgress::read(&self.root, step, self.code())
    }

    /// Removes the records of tests that the step has stopped requiring since an update.
    pub(crate) fn remove_obsolete_records(&self, step: &'static Step) {
        let Some(tests) = self.code().and_then(|_| required_tests(step)) else { return };
        for record in TestRecord::read_all(&self.root, step) {
            if !tests.iter().any(|case| case.part == record.part && case.name == record.name) {
                record.remove(&self.root, step).ok();
            }
        }
    }

    /// Removes the record of a test, if it has one.
    pub(crate) fn remove_record(&self, step: &Step, case: &TestCase) {
        TestRecord::read(&self.root, step, case.part, case.name).remove(&self.root, step).ok();
    }

    /// Remembers the seed of a run that has failed, or forgets the seed of one that has passed.
    pub(crate) fn save_run(&self, step: &Step, job: &Job, outcome: &JobOutcome) {
        // With `--strict`, a warning ends an official test, which might have passed without it.
        let is_warning =
            job.strict && is_official(&job.case) && outcome.record.broken_rule.is_some();
        if is_warning || outcome.is_framework_or_machine_fault() {
            return;
        }
        self.update(step, &job.case, |record, code| {
            // A test of real processes is run again without its seed, so any pass shows the fix.
            if runs_programs(&job.case) && outcome.passed() && outcome.skip_reason().is_none() {
                record.failing.retain(|old| old.code == code);
            }
            if outcome.passed() || is_tolerated(&job.case, outcome) {
                return record.add_run_without_failure(job.seed, outcome.skip_reason().is_some());
            }
            // On the real clock a seed does not determine the run, so one is as good as several.
            if job.case.real_clock {
                record.failing.clear();
            }
            let replay = replay_command(job, Clock::Virtual, false);
            record.add_failure(FailingRun { code, seed: job.seed, was_skipped: false, replay });
        });
    }

    /// Saves that a test has completed the runs that a milestone requires of it. `is_proven` says
    /// whether they have shown that its rule is kept.
    pub(crate) fn save_pass(&self, step: &Step, case: &TestCase, is_proven: bool) {
        self.update(step, case, |record, code| {
            (record.passed_with, record.is_unproven) = (Some(code), !is_proven);
        });
    }

    fn update(
        &self,
        step: &Step,
        case: &TestCase,
        edit: impl FnOnce(&mut TestRecord, CodeVersion),
    ) {
        let Some(code) = self.code() else { return };
        let old = TestRecord::read(&self.root, step, case.part, case.name);
        let mut record = old.clone();
        edit(&mut record, code);
        if record != old {
            let decides_step = is_official(case) && step.contains_test(case.part, case.name);
            record.official_count = decides_step.then(|| official_tests(step).len());
            record.save(&self.root, step).ok();
        }
    }

    pub(crate) fn last_attempt(&self, step: &Step, milestone: &Milestone) -> Option<Attempt> {
        Attempt::read(&self.root, step, milestone)
    }

    pub(crate) fn save_attempt(&self, step: &Step, milestone: &Milestone, outcome: Outcome) {
        if let Some(code) = self.code() {
            Attempt { outcome, code }.save(&self.root, step, milestone).ok();
        }
    }

    pub(crate) fn save_seed_counts(&self, step: &Step, counts: SeedCounts) {
        self.code().map(|code| counts.save(&self.root, step, code));
    }

    /// Saves the check at which `lab next` stops, and returns how often in a row it has failed.
    pub(crate) fn save_latest_check(&self, name: &str, hint: &str) -> u32 {
        self.code()
            .and_then(|code| LatestCheck::save(&self.root, name, hint, code).ok())
            .unwrap_or(1)
    }

    pub(crate) fn clear_latest_check(&self) {
        LatestCheck::clear(&self.root).ok();
    }

    pub(crate) fn set_skipped(&self, step: &Step, id: &str, is_skipped: bool) {
        progress::set_skipped(&self.root, step, id, is_skipped).ok();
    }

    /// Makes the lab of `step` the one at which `make next` continues.
    fn mark_as_tested_last(&self, step: &Step) {
        progress::mark_as_tested_last(&self.root, step).ok();
    }
}

/// Saves the runs of `lab test` that matter to a milestone.
pub(crate) struct ResultSaver(Vec<TestedStep>);

/// A step whose results a plan affects.
struct TestedStep {
    step: &'static Step,
    results: SavedResults,
    /// The tests that the step's milestones require.
    tests: Vec<TestCase>,
}

impl ResultSaver {
    /// Returns a saver that does nothing unless the plan runs the tests as `lab next` would.
    pub(crate) fn new(plan: &Plan) -> Self {
        let is_ordinary = plan.schedule.is_none() && plan.clock == Clock::Virtual;
        let mut steps = Vec::new();
        for step in run_protocol::course::STEPS.iter().filter(|_| is_ordinary) {
            let is_tested = plan.cases.iter().any(|case| step.parts.contains(&case.part));
            let Some(results) = is_tested.then(|| SavedResults::open(step.lab())).flatten() else {
                continue;
            };
            let tests = required_tests(step).unwrap_or_else(|| official_tests(step));
            if plan.cases.iter().any(|case| tests.contains(case)) {
                results.remove_obsolete_records(step);
                results.mark_as_tested_last(step);
                steps.push(TestedStep { step, results, tests });
            }
        }
        Self(steps)
    }

    /// Saves one run, unless its failure may be due to `--timeout`.
    pub(crate) fn save(&self, plan: &Plan, job: &Job, outcome: &JobOutcome) {
        let is_cut_short = outcome.record.failure.as_ref().is_some_and(is_hang);
        if is_cut_short && plan.timeout.is_some() {
            return;
        }
        for TestedStep { step, results, .. } in
            self.0.iter().filter(|it| it.tests.contains(&job.case))
        {
            results.save_run(step, job, outcome);
            // The extra tests of a rule need several runs, which only `lab next` counts.
            if is_official(&job.case) && outcome.passed() && outcome.skip_reason().is_none() {
                results.save_pass(step, &job.case, true);
            }
        }
    }
}
