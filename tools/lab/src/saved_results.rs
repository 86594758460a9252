//! Saves the results of a learner's runs, for `make progress`.

use std::path::PathBuf;

use protocol::{TestCase, TestKind, course::Step, shell::variables_for_make_command};
use runner::{
    suites,
    workspace::{
        self, WorkspaceKind,
        progress::{CodeVersion, TestResult},
    },
};

use super::{
    plan::{Job, Plan},
    replay::replay_command,
    report::JobOutcome,
};

/// Returns the root of the learner's workspace, if the plan runs that workspace's present code in the
/// ordinary way. Only such results are saved.
pub(super) fn root_for_results(plan: &Plan) -> Option<PathBuf> {
    let is_ordinary = plan.schedule.is_none()
        && variables_for_make_command().is_empty()
        && plan.suites().iter().all(|suite| suite.source_changed_since_build().is_none());
    let root = workspace::find_root().filter(|_| is_ordinary)?;
    (WorkspaceKind::of(&root) != WorkspaceKind::Reference).then_some(root)
}

/// Returns the tests that decide whether a step passes.
pub(super) fn tests_of_step(step: &Step) -> Vec<TestCase> {
    let mut tests = suites::cases();
    tests.retain(|case| {
        matches!(case.kind, TestKind::Official | TestKind::Threaded)
            && step.contains_test(case.part, case.name)
    });
    tests
}

/// Saves the results of the tests that decide whether a step passes.
pub(super) struct ResultSaver {
    root: PathBuf,
    /// The steps that the plan touches, each with its tests and its code at the start of the runs.
    steps: Vec<(&'static Step, Vec<TestCase>, CodeVersion)>,
}

impl ResultSaver {
    /// Returns `None` unless the plan runs the workspace's present code in the ordinary way.
    pub(super) fn new(plan: &Plan) -> Option<Self> {
        let root = root_for_results(plan)?;
        let labs = WorkspaceKind::of(&root).learners_labs();
        let mut steps = Vec::new();
        for step in labs.iter().flat_map(|lab| lab.steps()) {
            let is_in_step = |case: &TestCase| step.contains_test(case.part, case.name);
            if plan.cases.iter().any(is_in_step) {
                steps.push((step, tests_of_step(step), CodeVersion::read(&root, step.lab())));
            }
        }
        Some(Self { root, steps })
    }

    /// Saves the result of one run, unless the machine or the framework was at fault.
    pub(super) fn save(&self, plan: &Plan, job: &Job, outcome: &JobOutcome) {
        let failure = outcome.record.failure.as_ref();
        if failure.is_some_and(|failure| failure.kind.is_framework_or_machine_fault()) {
            return;
        }
        let passed = failure.is_none();
        // Further passes add nothing to the first, and would slow down a long series of runs.
        if passed && job.seed != plan.seed {
            return;
        }
        for (step, tests, code) in &self.steps {
            let Some(index) = tests.iter().position(|case| *case == job.case) else { continue };
            let (code, replay) = (*code, replay_command(job, plan.clock, false));
            let result = TestResult { code, index, tests_in_step: tests.len(), passed, replay };
            // A result that cannot be saved is shown as not run, which must not fail the test.
            result.save(&self.root, step).ok();
        }
    }
}
