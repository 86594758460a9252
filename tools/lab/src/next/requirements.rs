//! Connects the table of milestones with the tests that have been built.

use milestones::{Function, Guide, Milestone, Purpose, Rule, milestones_of};
use progress::{extra_tests_id, official_tests_id};
use run_protocol::{
    JudgedRule, Judgement, TestCase, TestKind,
    course::{Lab, Step, is_my_test, lab_of_part},
};
use runner::{
    screen::Screen,
    suites,
    workspace::{self, Unwritten},
};

use crate::running::report::JobOutcome;

/// A milestone, and its place in the course.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Place {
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

    /// Returns a key that sorts the milestones of one lab.
    pub(super) fn order(&self) -> (Option<usize>, usize) {
        (self.step.lab().steps().position(|step| step == self.step), self.index)
    }

    /// Returns the milestone's number with its step, such as `2A.3`.
    pub(super) fn number(&self) -> String {
        format!("{}.{}", self.step.name, self.index + 1)
    }

    /// Returns the section that explains the milestone.
    pub(super) fn section(&self) -> String {
        format!("{}#{}", self.step.page, self.milestone.section)
    }

    /// Returns the screen of the milestone's task, without anything that a test has shown.
    pub(super) fn task_screen(&self) -> Screen {
        workspace::task_screen(&workspace::find_root().unwrap_or_default(), self.step, self.index)
    }

    /// Returns whether the learner does this milestone by filling in our functions.
    pub(super) fn is_guided(&self) -> bool {
        let root = workspace::find_root().unwrap_or_default();
        !workspace::describe_functions(&root, self.step, self.milestone).is_empty()
    }

    /// Returns the functions that are new in this milestone of a guided lab.
    pub(super) fn new_functions(&self) -> &'static [Function] {
        Guide::of(self.step, self.milestone).map_or(&[], |guide| guide.writes)
    }

    pub(super) fn is_new_function(&self, function: &Function) -> bool {
        self.new_functions().iter().any(|new| new.is(function))
    }

    /// Returns the first of these functions of the milestone's lab that is still as handed out.
    pub(super) fn first_unwritten(&self, functions: &[Function]) -> Option<Unwritten> {
        workspace::first_unwritten(&workspace::find_root()?, self.step.lab(), functions)
    }

    /// Returns whether the milestone has new functions, and the learner has written all of them.
    pub(super) fn is_written(&self) -> bool {
        let new = self.new_functions();
        !new.is_empty() && self.is_guided() && self.first_unwritten(new).is_none()
    }

    /// Returns what the milestone requires, in order, or `None` if a test has not been built.
    pub(super) fn requirements(&self) -> Option<Vec<Requirement>> {
        let step = self.step;
        let of_rule = |rule: &'static Rule| {
            let tests = tests_of_rule(step, rule)?;
            Some(Requirement { id: rule.id.to_owned(), subject: Subject::Rule(rule), tests })
        };
        let mut all: Vec<_> = self.milestone.rules.iter().map(of_rule).collect::<Option<_>>()?;
        if self.is_last() {
            let mut tests = Some(official_tests(step)).filter(|tests| !tests.is_empty())?;
            tests.retain(|case| all.iter().all(|of_rule| !of_rule.tests.contains(case)));
            all.push(Requirement {
                id: official_tests_id(step),
                subject: Subject::Official,
                tests,
            });
            let tests = other_quick_tests(step);
            all.push(Requirement { id: extra_tests_id(step), subject: Subject::Extra, tests });
        }
        Some(all)
    }
}

/// Tests that a milestone requires, and that the learner can skip together.
#[derive(Clone)]
pub(super) struct Requirement {
    /// The name with which the learner can skip it.
    pub(super) id: String,
    pub(super) subject: Subject,
    pub(super) tests: Vec<TestCase>,
}

/// What the tests of a requirement have in common.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    /// They check this rule.
    Rule(&'static Rule),
    /// They are the step's official tests that no rule of its last milestone names.
    Official,
    /// They are the step's quick extra tests that no rule names.
    Extra,
}

impl Subject {
    pub(super) fn is_rule(self) -> bool {
        matches!(self, Self::Rule(_))
    }

    pub(super) fn is_advice(self) -> bool {
        matches!(self, Self::Rule(rule) if rule.purpose == Purpose::Advice)
    }
}

/// Returns whether the test is one of those that decide whether its step passes.
pub(crate) fn is_official(case: &TestCase) -> bool {
    matches!(case.kind, TestKind::Official | TestKind::Threaded)
}

/// Returns the tests that decide whether a step passes.
pub(crate) fn official_tests(step: &Step) -> Vec<TestCase> {
    let mut tests = suites::cases();
    tests.retain(|case| is_official(case) && step.contains_test(case.part, case.name));
    tests
}

/// Returns all tests that the milestones of a step require, or `None` if one has not been built.
pub(crate) fn required_tests(step: &'static Step) -> Option<Vec<TestCase>> {
    let all: Vec<_> = Place::all(&[step]).iter().map(Place::requirements).collect::<Option<_>>()?;
    Some(all.into_iter().flatten().flat_map(|requirement| requirement.tests).collect())
}

/// Returns the tests of one of a step's rules, or `None` if one of them has not been built.
fn tests_of_rule(step: &Step, rule: &Rule) -> Option<Vec<TestCase>> {
    let all = suites::all().iter().flat_map(|suite| &suite.listing.tests);
    let of_step = all.filter(|case| step.parts.contains(&case.part));
    let find = |name: &&str| milestones::find_test(step, name, of_step.clone(), |case| case.name);
    rule.tests.iter().map(|name| find(name).copied()).collect()
}

/// Returns the extra tests that `lab test` runs after the step's official tests, except those of
/// rules and the learner's own. A step without guidance has no rules, and requires only its
/// official tests.
fn other_quick_tests(step: &Step) -> Vec<TestCase> {
    let of_rules = rules_of(step.lab()).filter_map(|(place, rule)| tests_of_rule(place.step, rule));
    let of_rules: Vec<_> = of_rules.flatten().collect();
    let has_rules = milestones_of(step).iter().any(|milestone| !milestone.rules.is_empty());
    let mut tests = if has_rules { suites::cases() } else { Vec::new() };
    tests.retain(|case| case.early && !is_official(case) && !of_rules.contains(case));
    tests.retain(|case| step.contains_test(case.part, case.name) && !is_my_test(case.name));
    tests
}

/// Returns the rules of a lab, in order.
fn rules_of(lab: &Lab) -> impl Iterator<Item = (Place, &'static Rule)> + use<> {
    let places = Place::all(&lab.steps().collect::<Vec<_>>()).into_iter();
    places.flat_map(|place| place.milestone.rules.iter().map(move |rule| (place, rule)))
}

/// Returns whether `case` is one of the tests of `rule`.
fn checks(case: &TestCase, (place, rule): &(Place, &Rule)) -> bool {
    tests_of_rule(place.step, rule).is_some_and(|tests| tests.contains(case))
}

/// Returns the position of the first rule that `case` checks, among the rules of its lab.
pub(crate) fn position_of_rule(case: &TestCase) -> Option<usize> {
    rules_of(lab_of_part(case.part)).position(|rule| checks(case, &rule))
}

/// Returns the rule that a run of `case` has proved broken, with its milestone.
pub(super) fn broken_rule(case: &TestCase, run: &JobOutcome) -> Option<(Place, &'static Rule)> {
    let Judgement::Broken(judged) = &run.record.judgement else { return None };
    let found = rules_of(lab_of_part(case.part)).find(|rule| match judged {
        JudgedRule::Own => checks(case, rule),
        JudgedRule::Other(id) => rule.1.id == id,
    });
    found.filter(|_| !run.is_framework_or_machine_fault())
}

/// Returns the purpose of the rule that a run of an extra test has proved broken.
fn purpose_of_broken_rule(case: &TestCase, run: &JobOutcome) -> Option<Purpose> {
    broken_rule(case, run).filter(|_| !is_official(case)).map(|(_, rule)| rule.purpose)
}

/// Returns whether a run has broken a rule that its own lab does not need, so that it cannot
/// explain the failure of another test.
pub(crate) fn breaks_unneeded_rule(case: &TestCase, run: &JobOutcome) -> bool {
    matches!(purpose_of_broken_rule(case, run), Some(Purpose::Advice | Purpose::NextLabTests))
}

/// Returns whether a failed run is only reported, and holds nobody back.
///
/// Besides advice, that is a missed deadline in an extra test that has no rule. Correct code may be
/// too slow for such a test, for example because quick backing up comes in a later part.
pub(crate) fn is_tolerated(case: &TestCase, run: &JobOutcome) -> bool {
    let may_be_slow = run.record.judgement == Judgement::MissedDeadline
        && !is_official(case)
        && position_of_rule(case).is_none();
    may_be_slow || purpose_of_broken_rule(case, run) == Some(Purpose::Advice)
}
