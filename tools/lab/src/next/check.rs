//! Decides whether the rules of a milestone hold.

use std::{io, num::NonZeroUsize};

use console::Term;
use milestones::{Milestone, Rule, milestones_of};
use progress::{Standing, StepProgress, official_tests_id};
use protocol::{TestCase, course::Step};

use super::runs::{self, Evidence, Trial};
use crate::{
    explaining::failure::one_line_report,
    running::{
        plan::Job,
        report::JobOutcome,
        saved_results::{SavedResults, is_official, tests_of_rule, tests_of_step},
    },
};

/// A milestone, and its place in the course.
#[derive(Clone, Copy)]
pub(crate) struct Place {
    pub(super) step: &'static Step,
    /// The milestone's index in its step.
    pub(super) index: usize,
    pub(super) milestone: &'static Milestone,
}

impl Place {
    /// Returns the milestones of these steps, in order.
    pub(super) fn all(steps: &[&'static Step]) -> Vec<Self> {
        let of_step = |&step: &&'static Step| {
            let milestones = milestones_of(step).iter().enumerate();
            milestones.map(move |(index, milestone)| Self { step, index, milestone })
        };
        steps.iter().flat_map(of_step).collect()
    }

    pub(super) fn is_last(&self) -> bool {
        self.index + 1 == milestones_of(self.step).len()
    }

    /// Returns what the milestone requires, in order, or `None` if a test has not been built.
    pub(super) fn requirements(&self) -> Option<Vec<Requirement>> {
        let of_rule = |rule: &'static Rule| {
            let tests = tests_of_rule(self.step, rule)?;
            Some(Requirement { id: rule.id.to_owned(), rule: Some(rule), tests })
        };
        let mut all: Vec<_> = self.milestone.rules.iter().map(of_rule).collect::<Option<_>>()?;
        if self.is_last() {
            let mut tests = Some(tests_of_step(self.step)).filter(|tests| !tests.is_empty())?;
            tests.retain(|case| all.iter().all(|of_rule| !of_rule.tests.contains(case)));
            all.push(Requirement { id: official_tests_id(self.step), rule: None, tests });
        }
        Some(all)
    }
}

/// A rule, or those of a step's official tests that no rule of its last milestone names.
pub(super) struct Requirement {
    /// The name with which the learner can skip it.
    pub(super) id: String,
    pub(super) rule: Option<&'static Rule>,
    pub(super) tests: Vec<TestCase>,
}

/// The first requirement of a milestone that is not met.
pub(super) struct Unmet {
    pub(super) place: Place,
    pub(super) id: String,
    /// The rule, or `None` for the official tests.
    pub(super) rule: Option<&'static Rule>,
    pub(super) evidence: Evidence,
}

/// Which tests of a milestone are run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// The tests of its rules, except for official tests, which may take long.
    ExtraTests,
    /// The tests of its rules.
    Rules,
    /// The tests of its rules, and in the last milestone all official tests of the step.
    Everything,
}

/// Checks milestones of one lab.
pub(super) struct Checker {
    /// `None` if no results are read or saved.
    pub(super) saved: Option<SavedResults>,
    /// Whether a test that has passed with the same code is not run again.
    pub(super) reuses_passes: bool,
    pub(super) first_seed: u64,
    pub(super) jobs: Option<NonZeroUsize>,
    /// The IDs of the requirements that do not hold the learner back.
    pub(super) skipped: Vec<String>,
    /// The tests that need not run again, because they have passed in this process.
    pub(super) passed: Vec<TestCase>,
    /// The number of tests for which a saved pass was used.
    pub(super) reused_count: usize,
    /// The most complete of the runs' notes about checks that could not be made.
    pub(super) unchecked_note: Option<String>,
}

impl Checker {
    pub(super) fn new(
        saved: Option<SavedResults>,
        steps: &[&'static Step],
        first_seed: u64,
        jobs: Option<NonZeroUsize>,
    ) -> Self {
        let of_steps = saved.iter().flat_map(|saved| steps.iter().map(|step| saved.read(step)));
        Self {
            skipped: of_steps.flat_map(|progress| progress.skipped).collect(),
            saved,
            reuses_passes: false,
            first_seed,
            jobs,
            passed: Vec::new(),
            reused_count: 0,
            unchecked_note: None,
        }
    }

    pub(super) fn progress(&self, step: &'static Step) -> Option<StepProgress> {
        self.saved.as_ref().map(|saved| saved.read(step))
    }

    /// Lets the learner go on without a requirement, until it is met.
    pub(super) fn set_skipped(&mut self, step: &Step, id: &str, is_skipped: bool) {
        self.skipped.retain(|other| other != id);
        self.skipped.extend(is_skipped.then(|| id.to_owned()));
        self.saved.iter().for_each(|saved| saved.set_skipped(step, id, is_skipped));
    }

    /// Returns whether the milestone is open because of a requirement that is skipped.
    pub(super) fn has_skipped_rule(&self, step: &Step, milestone: &Milestone) -> bool {
        self.skipped.iter().any(|id| {
            milestone.rules.iter().any(|rule| rule.id == id)
                || (milestone.is_last_of(step) && *id == official_tests_id(step))
        })
    }

    /// Returns the first requirement that is neither met nor skipped. If there is none, it also
    /// tries the skipped ones, which stop being skipped once they are met.
    ///
    /// # Errors
    /// Fails if the machine or the test framework is at fault, which says nothing about the code.
    pub(super) async fn check(&mut self, place: Place, scope: Scope) -> io::Result<Option<Unmet>> {
        let Place { step, milestone, .. } = place;
        let _line = StatusLine::show(&format!("checking {}: {}", step.name, milestone.title));
        let mut all = place.requirements().unwrap_or_default();
        all.retain(|it| it.rule.is_some() || scope == Scope::Everything);
        let (skipped, mut required): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| self.skipped.contains(&it.id));
        if scope == Scope::ExtraTests {
            required.iter_mut().for_each(|it| it.tests.retain(|case| !is_official(case)));
        }
        // The official tests start only when the rules hold.
        for batch in required.chunk_by(|one, other| one.rule.is_some() == other.rule.is_some()) {
            if let Some(unmet) = self.first_unmet(place, batch).await? {
                return Ok(Some(unmet));
            }
        }
        for requirement in skipped.chunks(1) {
            let Requirement { id, tests, .. } = &requirement[0];
            let is_in_scope = scope != Scope::ExtraTests || !tests.iter().any(is_official);
            if is_in_scope
                && !self.is_known_to_fail(step, tests)
                && self.first_unmet(place, requirement).await?.is_none()
            {
                self.set_skipped(step, id, false);
            }
        }
        Ok(None)
    }

    /// Returns whether saved results count, and one of these tests has failed with this code.
    fn is_known_to_fail(&self, step: &'static Step, tests: &[TestCase]) -> bool {
        self.progress(step).filter(|_| self.reuses_passes).is_some_and(|progress| {
            let mut records = tests.iter().filter_map(|case| progress.record(case.part, case.name));
            records.any(|record| progress.fails(record))
        })
    }

    async fn first_unmet(
        &mut self,
        place: Place,
        requirements: &[Requirement],
    ) -> io::Result<Option<Unmet>> {
        let (step, progress) = (place.step, self.progress(place.step));
        let (mut owners, mut trials) = (Vec::new(), Vec::new());
        for requirement in requirements {
            for case in &requirement.tests {
                if let Some(trial) = self.trial(step, case, progress.as_ref()) {
                    owners.push(requirement);
                    trials.push(trial);
                }
            }
        }
        let on_run = |job: &Job, run: &JobOutcome| {
            if let Some(saved) =
                self.saved.as_ref().filter(|_| !run.is_framework_or_machine_fault())
            {
                saved.save_run(step, job, run);
            }
            let length = |note: &Option<String>| note.as_ref().map(String::len);
            if length(&run.record.unchecked) > length(&self.unchecked_note) {
                self.unchecked_note.clone_from(&run.record.unchecked);
            }
        };
        let found = runs::first_not_passed(&mut trials, self.jobs, on_run).await?;
        for trial in &trials[..found.as_ref().map_or(trials.len(), |(index, _)| *index)] {
            self.saved.iter().for_each(|saved| saved.save_pass(step, &trial.case));
            self.passed.push(trial.case);
        }
        let Some((index, evidence)) = found else { return Ok(None) };
        let Requirement { id, rule, .. } = owners[index];
        let unmet = Unmet { place, id: id.clone(), rule: *rule, evidence };
        unmet.fail_if_code_is_not_at_fault()?;
        Ok(Some(unmet))
    }

    /// Returns the runs that a test needs, or `None` if it is known to pass with the present code.
    fn trial(
        &mut self,
        step: &Step,
        case: &TestCase,
        progress: Option<&StepProgress>,
    ) -> Option<Trial> {
        let record = progress.and_then(|progress| progress.record(case.part, case.name));
        let failing = record.map_or(&[][..], |record| &record.failing);
        if self.passed.contains(case) && failing.is_empty() {
            // The test may have run for another step, which has its own records.
            self.saved.iter().for_each(|saved| saved.save_pass(step, case));
            return None;
        }
        let standing = progress.zip(record).map(|(progress, record)| progress.standing_of(record));
        if self.reuses_passes && standing == Some(Standing::Passes) {
            self.reused_count += 1;
            self.passed.push(*case);
            return None;
        }
        Some(Trial::new(*case, self.first_seed, failing))
    }
}

impl Unmet {
    /// Fails if the machine or the test framework has caused the failure.
    pub(super) fn fail_if_code_is_not_at_fault(&self) -> io::Result<()> {
        match &self.evidence {
            Evidence::Failure(job, run) if run.is_framework_or_machine_fault() => {
                let report = one_line_report(job, run) + &run.notes.join("\n");
                Err(io::Error::other(format!(
                    "the milestone `{}` could not be checked\n{}",
                    self.place.milestone.title,
                    report.trim_end()
                )))
            }
            _ => Ok(()),
        }
    }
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
