//! Tells a new task from a failed attempt.

use progress::{Mark, Outcome};
use run_protocol::{Clock, FailureKind, course::Step};
use runner::failure::is_todo_panic;

use super::{
    check::{Checker, Unmet},
    requirements::Place,
    unit_tests::UnitFailure,
};
use crate::running::saved_results::SavedResults;

/// The milestone at which a walk has stopped.
pub(super) struct Stop {
    pub(super) place: Place,
    pub(super) cause: Cause,
    pub(super) outcome: Outcome,
    /// Whether the learner has not changed the code since the milestone first came up.
    pub(super) is_new: bool,
    /// The earlier steps whose official tests have not run with the present code.
    pub(super) deferred: Vec<&'static Step>,
}

/// The check that keeps a milestone from being reached.
pub(super) enum Cause {
    Run(Box<Unmet>),
    UnitTest(Box<UnitFailure>),
}

impl Stop {
    /// Judges a failed check. `had_passed` says whether the milestone is the last of its step,
    /// whose official tests had passed before this check.
    pub(super) fn new(checker: &Checker, place: Place, cause: Cause, had_passed: bool) -> Self {
        let (last, code) =
            (checker.last_attempt(place), checker.saved.as_ref().and_then(SavedResults::code));
        let (was_reached, is_new) = match last.map(|last| last.outcome) {
            Some(Outcome::Reached | Outcome::Broken) => (true, false),
            // Without rules, `make test-PART` alone reaches a milestone.
            _ if had_passed && place.milestone.rules.is_empty() => (true, false),
            Some(Outcome::NotBegun) => (false, last.map(|last| last.code) == code),
            Some(Outcome::Failed | Outcome::Unchecked) => (false, false),
            None => (false, true),
        };
        let is_task = match &cause {
            Cause::UnitTest(failure) => {
                let is_about_new_function = place.is_new_function(&failure.test.functions[0]);
                failure.unwritten.is_some()
                    || (is_new && !is_about_new_function && !place.is_written())
            }
            // A task that was shown for the same code stays a task.
            Cause::Run(unmet) => {
                let was_shown = last.is_some() && checker.announced != Some(place);
                is_task(unmet, is_new, was_shown || !checker.new_ticks.is_empty())
            }
        };
        let outcome = match (was_reached, is_task) {
            (true, _) => Outcome::Broken,
            (false, true) => Outcome::NotBegun,
            (false, false) => Outcome::Failed,
        };
        Self { place, cause, outcome, is_new, deferred: Vec::new() }
    }

    /// Saves the attempt, so that the same code gets the same screen.
    pub(super) fn save(&self, checker: &Checker) {
        let Place { step, milestone, .. } = self.place;
        checker.saved.iter().for_each(|saved| saved.save_attempt(step, milestone, self.outcome));
    }

    /// Returns the milestone on which the learner works. That is a later one if the milestone that
    /// fails has passed before.
    pub(super) fn present(&self, checker: &Checker, steps: &[&'static Step]) -> Place {
        let mut later = Place::all(steps);
        later.retain(|it| it.order() > self.place.order() && checker.last_attempt(*it).is_some());
        // The mark tells only whether a milestone was skipped or could not be checked.
        let is_open = |it: &&Place| {
            let mark = checker.progress(it.step).map(|saved| saved.mark_of(it.milestone));
            !checker.has_passed(**it) && mark == Some(Mark::Reached)
        };
        let present = later.iter().find(is_open).or(later.last());
        present.copied().filter(|_| self.outcome == Outcome::Broken).unwrap_or(self.place)
    }
}

/// Returns whether a failed run shows no more than that its milestone has not been begun.
fn is_task(unmet: &Unmet, is_new: bool, follows_tick: bool) -> bool {
    let Some(failure) = &unmet.run.record.failure else { return false };
    // Code that only lacks the milestone's work gives wrong results, or none in time. It may also
    // panic, but without a tick or our design, nothing suggests that the work is still missing.
    let is_expected = match failure.kind {
        FailureKind::Check | FailureKind::Apply | FailureKind::TimeLimit => true,
        FailureKind::Panic => follows_tick || unmet.place.is_guided(),
        _ => unmet.place.is_guided(),
    };
    is_todo_panic(failure)
        || (is_new && is_expected && may_lack_code(unmet) && !unmet.place.is_written())
}

/// Returns whether the run can have failed only because the code of its milestone is missing.
/// Missing code neither stops the virtual clock nor ends the process.
fn may_lack_code(unmet: &Unmet) -> bool {
    let record = &unmet.run.record;
    let is_possible = match record.failure.as_ref().map(|failure| failure.kind) {
        Some(FailureKind::Died) => false,
        Some(FailureKind::Hang) => record.clock == Clock::Real,
        _ => true,
    };
    is_possible && !is_in_earlier_work(unmet)
}

/// Returns whether the run has broken a rule of an earlier milestone, or has failed after all rules
/// of its step held.
fn is_in_earlier_work(unmet: &Unmet) -> bool {
    (!unmet.requirement.subject.is_rule() && unmet.place.index > 0)
        || unmet.broken_rule().is_some_and(|(place, _)| place.order() < unmet.place.order())
}
