//! Decides whether a milestone is reached, from a saved result if the code is unchanged.

use std::{io, num::NonZeroUsize, path::PathBuf};

use console::Term;
use milestones::Milestone;
use protocol::{TestCase, course::Step};
use runner::{
    failure::is_todo_panic,
    seed, suites,
    workspace::progress::{
        CodeVersion, Status,
        milestones::{MilestoneResult, Outcome},
    },
};

use super::{milestones, screen};
use crate::{
    cli::NextArgs,
    failure::one_line_report,
    plan::{Plan, RequestError},
    saved_results::{ResultSaver, root_for_results, tests_of_step},
    workers,
};

/// Checks the milestones of one lab.
pub(super) struct Checker {
    /// The workspace in which results are saved, or `None` if they are not saved.
    root: Option<PathBuf>,
    /// The lab's code before the first run.
    code: CodeVersion,
    seed: Option<u64>,
    jobs: Option<NonZeroUsize>,
}

impl Checker {
    /// Prepares the checks of `steps`, which must not be empty. Fails if a test has not been built.
    pub(super) fn new(steps: &[&'static Step], args: &NextArgs) -> Result<Self, RequestError> {
        let (lab, mut all) = (steps[0].lab(), Vec::new());
        for (step, _, milestone) in milestones(steps) {
            all.extend(tests_of_milestone(step, milestone).ok_or_else(|| {
                RequestError::Usage(format!(
                    "the tests of the milestone `{}` are not in this build; run `make next LAB={}`",
                    milestone.title, lab.name
                ))
            })?);
        }
        let plan = Plan::once(all, 0, args.jobs);
        workers::warn_about_machine_and_build(&plan);
        // `--all` looks ahead, so its failures must not count as attempts.
        let root = root_for_results(&plan).filter(|_| !args.all);
        let code = CodeVersion::read(&root.clone().unwrap_or_default(), lab);
        Ok(Self { root, code, seed: args.seed, jobs: args.jobs })
    }

    /// Returns whether the step's official tests have passed with the present code.
    pub(super) fn has_passed_official_tests(&self, step: &Step) -> bool {
        self.root.as_ref().is_some_and(|root| Status::read(root, step).passes())
    }

    /// Returns the milestone's result for the present code, and saves it.
    ///
    /// # Errors
    /// Fails if the machine or the test framework is at fault, which says nothing about the code.
    pub(super) async fn check(
        &self,
        step: &'static Step,
        milestone: &Milestone,
    ) -> io::Result<MilestoneResult> {
        let saved =
            self.root.as_ref().and_then(|root| MilestoneResult::read(root, step, milestone));
        let result = match self.known_result(step, milestone, saved.as_ref()) {
            Some(result) => result,
            None => self.run_tests(step, milestone, saved.as_ref()).await?,
        };
        if let Some(root) = &self.root {
            // A result that cannot be saved is only checked again.
            result.save(root, step, milestone).ok();
        }
        Ok(result)
    }

    /// Returns the result if earlier runs of the present code decide it. For the official tests,
    /// the runs of `make test-PART` count too.
    fn known_result(
        &self,
        step: &Step,
        milestone: &Milestone,
        saved: Option<&MilestoneResult>,
    ) -> Option<MilestoneResult> {
        let root = self.root.as_ref().filter(|_| self.seed.is_none())?;
        let current = saved.filter(|saved| saved.code == self.code).cloned();
        if !milestone.is_last_of(step) {
            return current;
        }
        let status = Status::read(root, step);
        let (outcome, report) = match &status {
            _ if status.passes() => (Outcome::Reached, String::new()),
            _ if current.as_ref().is_some_and(|saved| saved.outcome != Outcome::Reached) => {
                return current;
            }
            Status::Current { failures, .. } => (
                outcome_of_failure(saved.map(|saved| saved.outcome), true, false),
                screen::earlier_failure(failures.first()?),
            ),
            _ => return None,
        };
        let seed = saved.map_or_else(seed::random, |saved| saved.seed);
        Some(MilestoneResult { outcome, code: self.code, seed, report })
    }

    /// Returns the outcome with the previous code. The official tests may have passed without
    /// `lab next`.
    fn earlier_outcome(
        &self,
        step: &Step,
        milestone: &Milestone,
        saved: Option<&MilestoneResult>,
    ) -> Option<Outcome> {
        let has_passed = |root: &PathBuf| {
            milestone.is_last_of(step)
                && Status::read(root, step) == Status::Outdated { had_passed: true }
        };
        let passed = self.root.as_ref().is_some_and(has_passed).then_some(Outcome::Reached);
        passed.or(saved.map(|saved| saved.outcome))
    }

    async fn run_tests(
        &self,
        step: &'static Step,
        milestone: &Milestone,
        saved: Option<&MilestoneResult>,
    ) -> io::Result<MilestoneResult> {
        // A check keeps its seed until it passes, so that luck does not hide a bug.
        let failed = saved.filter(|saved| saved.outcome != Outcome::Reached);
        let seed = self.seed.or(failed.map(|saved| saved.seed)).unwrap_or_else(seed::random);
        let earlier = self.earlier_outcome(step, milestone, saved);
        let tests = tests_of_milestone(step, milestone).unwrap_or_default();
        let plan = Plan::once(tests, seed, self.jobs);
        let saver = ResultSaver::new(&plan).filter(|_| milestone.is_last_of(step));
        let _line = StatusLine::show(&format!("checking {}: {}", step.name, milestone.title));
        let (outcome, report) = match workers::find_first_failure(plan, saver).await? {
            None => (Outcome::Reached, String::new()),
            Some((job, run)) if run.is_framework_or_machine_fault() => {
                let report = one_line_report(&job, &run) + &run.notes.join("\n");
                return Err(io::Error::other(format!(
                    "the milestone `{}` could not be checked\n{}",
                    milestone.title,
                    report.trim_end()
                )));
            }
            Some((job, run)) => {
                let is_unwritten = run.record.failure.as_ref().is_some_and(is_todo_panic);
                let outcome = outcome_of_failure(earlier, milestone.is_last_of(step), is_unwritten);
                (outcome, screen::failed_run(&job, &run, outcome))
            }
        };
        Ok(MilestoneResult { outcome, code: self.code, seed, report })
    }
}

/// Classifies a failed check. `is_unwritten` is true if the run reached a `todo!`.
fn outcome_of_failure(earlier: Option<Outcome>, is_official: bool, is_unwritten: bool) -> Outcome {
    match earlier {
        Some(Outcome::Reached | Outcome::Broken) => Outcome::Broken,
        _ if is_unwritten => Outcome::NotBegun,
        // The official tests often fail because of a bug in the work so far.
        None if !is_official => Outcome::NotBegun,
        _ => Outcome::Failed,
    }
}

/// Returns the tests of a milestone's check, or `None` if one of them has not been built.
fn tests_of_milestone(step: &Step, milestone: &Milestone) -> Option<Vec<TestCase>> {
    if milestone.is_last_of(step) {
        return Some(tests_of_step(step)).filter(|tests| !tests.is_empty());
    }
    let all = suites::cases();
    let of_step = all.iter().filter(|case| step.parts.contains(&case.part));
    let find =
        |name: &&str| milestones::find_test(step, name, of_step.clone(), |case| case.name).copied();
    milestone.rules.iter().flat_map(|rule| rule.tests).map(find).collect()
}

/// A line that a terminal shows until this value is dropped.
struct StatusLine(Option<Term>);

impl StatusLine {
    fn show(text: &str) -> Self {
        let terminal = Some(Term::stderr()).filter(Term::is_term);
        if let Some(terminal) = &terminal {
            let width = usize::from(terminal.size().1).saturating_sub(1);
            // The line is only a sign of life, so errors do not matter.
            terminal.write_str(&console::truncate_str(text, width, "…")).ok();
        }
        Self(terminal)
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        if let Some(terminal) = &self.0 {
            terminal.clear_line().ok();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_is_a_task_until_the_learner_has_tried_it() {
        use Outcome::{Broken, Failed, NotBegun, Reached};
        let outcomes = |is_official, is_unwritten| {
            [None, Some(NotBegun), Some(Failed), Some(Reached), Some(Broken)]
                .map(|earlier| outcome_of_failure(earlier, is_official, is_unwritten))
        };
        assert_eq!(outcomes(false, false), [NotBegun, Failed, Failed, Broken, Broken]);
        assert_eq!(outcomes(true, false), [Failed, Failed, Failed, Broken, Broken]);
        assert_eq!(outcomes(true, true), [NotBegun, NotBegun, NotBegun, Broken, Broken]);
    }
}
