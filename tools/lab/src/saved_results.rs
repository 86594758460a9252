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

/// Saves the results of the tests that decide whether a step passes.
pub(super) struct ResultSaver {
    root: PathBuf,
    /// The steps that the plan touches, each with its tests and its code at the start of the runs.
    steps: Vec<(&'static Step, Vec<TestCase>, CodeVersion)>,
}

impl ResultSaver {
    /// Returns `None` unless the plan runs the workspace's present code in the ordinary way.
    pub(super) fn new(plan: &Plan) -> Option<Self> {
        let root = workspace::find_root()?;
        let labs = WorkspaceKind::of(&root).learners_labs();
        if labs.is_empty()
            || plan.schedule.is_some()
            || !variables_for_make_command().is_empty()
            || plan.suites().iter().any(|suite| suite.source_changed_since_build().is_some())
        {
            return None;
        }
        let mut all = suites::cases();
        all.retain(|case| matches!(case.kind, TestKind::Official | TestKind::Threaded));
        let mut steps = Vec::new();
        for step in labs.iter().flat_map(|lab| lab.steps()) {
            let is_in_step = |case: &TestCase| step.contains_test(case.part, case.name);
            if plan.cases.iter().any(is_in_step) {
                let tests = all.iter().copied().filter(is_in_step).collect();
                steps.push((step, tests, CodeVersion::read(&root, step.lab())));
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
