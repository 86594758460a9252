//! Goes through the milestones of a lab, and stops at the first that is not reached.

use std::io;

use progress::{Outcome, Standing};
use protocol::{FailureKind, course::Step};
use runner::failure::is_todo_panic;

use super::{
    check::{Checker, Place, Scope, Unmet},
    runs::Evidence,
};
use crate::running::saved_results::SavedResults;

/// The milestone at which a walk has stopped.
pub(super) struct Stop {
    pub(super) unmet: Unmet,
    pub(super) outcome: Outcome,
    /// Whether the learner may not have begun the milestone, although the run is reported in full.
    pub(super) may_be_unwritten: bool,
    /// The earlier steps whose official tests have not run with the present code.
    pub(super) deferred: Vec<&'static Step>,
}

/// Returns the first milestone of `steps` that is not reached.
///
/// The official tests of a finished step take much longer than all rules together. So they are
/// deferred until the official tests of a later step pass, unless they have a failing seed.
pub(super) async fn first_open_milestone(
    checker: &mut Checker,
    steps: &[&'static Step],
) -> io::Result<Option<Stop>> {
    let mut deferred: Vec<Place> = Vec::new();
    for place in Place::all(steps) {
        let may_wait = place.is_last() && steps.last() != Some(&place.step);
        let is_deferred =
            may_wait && standing_of_official_tests(checker, place) == Standing::PassedEarlier;
        let scope = if is_deferred { Scope::ExtraTests } else { Scope::Everything };
        if let Some(stop) = attempt(checker, place, scope).await? {
            return Ok(Some(Stop {
                deferred: deferred.iter().map(|it| it.step).collect(),
                ..stop
            }));
        }
        if is_deferred {
            deferred.push(place);
        } else if place.is_last() {
            for earlier in deferred.drain(..) {
                if let Some(stop) = attempt(checker, earlier, Scope::Everything).await? {
                    return Ok(Some(stop));
                }
            }
        }
    }
    Ok(None)
}

/// Returns the first milestone that is not known to be reached. It runs no official test of a last
/// milestone, because `lab watch`, which asks, runs those itself.
pub(super) async fn first_open_milestone_for_watch(
    checker: &mut Checker,
    steps: &[&'static Step],
) -> io::Result<Option<Place>> {
    for place in Place::all(steps) {
        let scope = if place.is_last() { Scope::ExtraTests } else { Scope::Everything };
        if attempt(checker, place, scope).await?.is_some()
            || (place.is_last() && standing_of_official_tests(checker, place) != Standing::Passes)
        {
            return Ok(Some(place));
        }
    }
    Ok(None)
}

fn standing_of_official_tests(checker: &Checker, place: Place) -> Standing {
    checker.progress(place.step).map_or(Standing::Open, |it| it.standing_of_official_tests())
}

/// Checks a milestone, and saves the attempt.
async fn attempt(checker: &mut Checker, place: Place, scope: Scope) -> io::Result<Option<Stop>> {
    let Place { step, milestone, .. } = place;
    let had_passed = place.is_last() && checker.progress(step).is_some_and(|it| it.had_passed());
    let Some(unmet) = checker.check(place, scope).await? else {
        if scope == Scope::Everything && !checker.has_skipped_rule(step, milestone) {
            checker.saved.iter().for_each(|it| it.save_attempt(step, milestone, Outcome::Reached));
        }
        return Ok(None);
    };
    let saved = checker.saved.as_ref();
    let last = saved.and_then(|saved| saved.last_attempt(step, milestone));
    let is_unchanged =
        last.is_some_and(|last| Some(last.code) == saved.and_then(SavedResults::code));
    let history = match last.map(|last| last.outcome) {
        Some(Outcome::Reached | Outcome::Broken) => History::Reached,
        // Without rules, `make test-PART` alone reaches a milestone.
        _ if had_passed && milestone.rules.is_empty() => History::Reached,
        Some(Outcome::NotBegun) if is_unchanged => History::NotTried,
        None => History::NotTried,
        Some(_) => History::Tried,
    };
    let outcome = outcome_of_failure(history, Symptom::of(&unmet));
    // A new milestone stays new until the code changes, so the same code gets the same screen.
    let is_new = history == History::NotTried;
    let remembered = if is_new { Outcome::NotBegun } else { outcome };
    saved.iter().for_each(|saved| saved.save_attempt(step, milestone, remembered));
    let is_in_earlier_work = unmet.rule.is_none() && place.index > 0;
    let may_be_unwritten = is_new && outcome == Outcome::Failed && !is_in_earlier_work;
    Ok(Some(Stop { unmet, outcome, may_be_unwritten, deferred: Vec::new() }))
}

/// What the learner has done about a milestone before this check.
#[derive(Clone, Copy, PartialEq, Eq)]
enum History {
    /// The code has not changed since the milestone was first shown.
    NotTried,
    Tried,
    Reached,
}

/// What a failed check suggests.
#[derive(Clone, Copy)]
enum Symptom {
    /// The run has reached a `todo!`.
    Unwritten,
    /// The test has not seen what it expects, as with any code that lacks the milestone's work.
    Unfulfilled,
    /// The code has panicked, hung or broken an invariant, or fails after all rules have held.
    Bug,
}

impl Symptom {
    fn of(unmet: &Unmet) -> Self {
        let Evidence::Failure(_, run) = &unmet.evidence else { return Self::Unfulfilled };
        let Some(failure) = &run.record.failure else { return Self::Bug };
        // A violated invariant has no location in a test.
        let is_assertion = failure.kind == FailureKind::Check && !failure.file.is_empty();
        let follows_rules = unmet.rule.is_none() && unmet.place.index > 0;
        if is_todo_panic(failure) {
            Self::Unwritten
        } else if is_assertion && run.record.broken_rule.is_none() && !follows_rules {
            Self::Unfulfilled
        } else {
            Self::Bug
        }
    }
}

fn outcome_of_failure(history: History, symptom: Symptom) -> Outcome {
    match (history, symptom) {
        (History::Reached, _) => Outcome::Broken,
        (_, Symptom::Unwritten) | (History::NotTried, Symptom::Unfulfilled) => Outcome::NotBegun,
        _ => Outcome::Failed,
    }
}
