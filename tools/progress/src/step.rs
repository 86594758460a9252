//! Decides what the saved results prove about a step and its milestones.

use std::{cmp::Ordering, path::Path};

use course::Step;
use milestones::{Milestone, find_test, milestones_of};

use crate::{CodeVersion, TestRecord, attempts::read_skipped, official_tests_id};

/// What is known about a test or a milestone, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// It has failed or has never run, or one of its seeds has failed and has not passed since.
    Open,
    /// It passed when it last ran, but the code has changed since.
    PassedEarlier,
    /// It passes with the present code.
    Passes,
}

/// What the saved results say about a step's official tests.
#[derive(Debug, PartialEq, Eq)]
pub enum Status {
    /// None of them has run.
    NotRun,
    /// None has run since the code changed.
    Outdated {
        /// Whether every test had passed when it last ran.
        had_passed: bool,
    },
    /// Some or all of them have run on the present code.
    Current {
        /// The number of tests that passed.
        passed: usize,
        /// For each test that failed, the command that repeats the failure.
        failures: Vec<String>,
        /// The number of tests.
        total: usize,
    },
}

impl Status {
    /// Returns whether all of the tests have passed with the present code, and none has failed.
    pub fn passes(&self) -> bool {
        matches!(self, Self::Current { passed, total, .. } if passed == total)
    }
}

/// The saved results of one step, compared with one version of the code.
#[derive(Debug)]
pub struct StepProgress {
    /// The step.
    pub step: &'static Step,
    /// The IDs of the rules that the learner has chosen to go on without.
    pub skipped: Vec<String>,
    code: Option<CodeVersion>,
    tests: Vec<TestRecord>,
}

impl StepProgress {
    /// Reads the results. If `code` is `None`, none of them is current.
    pub fn read(root: &Path, step: &'static Step, code: Option<CodeVersion>) -> Self {
        let (skipped, tests) = (read_skipped(root, step), TestRecord::read_all(root, step));
        Self { step, skipped, code, tests }
    }

    /// Returns the record of a test, if there is one.
    pub fn record(&self, part: &str, name: &str) -> Option<&TestRecord> {
        self.tests.iter().find(|test| test.part == part && test.name == name)
    }

    /// Returns the standing of a test.
    pub fn standing_of(&self, test: &TestRecord) -> Standing {
        match test.passed_with {
            Some(code) if test.failing.is_empty() && Some(code) == self.code => Standing::Passes,
            Some(_) if test.failing.is_empty() => Standing::PassedEarlier,
            _ => Standing::Open,
        }
    }

    /// Returns whether the test has failed with the present code.
    pub fn fails(&self, test: &TestRecord) -> bool {
        test.failure_with(self.code).is_some()
    }

    /// Returns the worst standing among the official tests.
    pub fn standing_of_official_tests(&self) -> Standing {
        let worst = self.official_tests().map(|test| self.standing_of(test)).min();
        worst.filter(|_| self.has_all_official_tests()).unwrap_or(Standing::Open)
    }

    /// Returns the worst standing among the tests of a milestone, apart from the skipped ones.
    pub fn standing_of_milestone(&self, milestone: &Milestone) -> Standing {
        let (skipped, required): (Vec<_>, Vec<_>) =
            milestone.rules.iter().partition(|rule| self.is_skipped(rule.id));
        let find = |name: &&str| find_test(self.step, name, self.tests.iter(), |test| &test.name);
        let mut tests: Vec<_> = required.iter().flat_map(|rule| rule.tests).map(find).collect();
        if milestone.is_last_of(self.step) && !self.is_skipped(&official_tests_id(self.step)) {
            let waived: Vec<_> = skipped.iter().flat_map(|rule| rule.tests).map(find).collect();
            tests.extend(self.official_tests().map(Some).filter(|test| !waived.contains(test)));
            tests.extend((!self.has_all_official_tests()).then_some(None));
        }
        let standing = |test: Option<_>| test.map_or(Standing::Open, |test| self.standing_of(test));
        tests.into_iter().map(standing).min().unwrap_or(Standing::Passes)
    }

    /// Returns whether the learner has skipped something that the milestone requires.
    pub fn has_skipped_rule(&self, milestone: &Milestone) -> bool {
        milestone.rules.iter().any(|rule| self.is_skipped(rule.id))
            || (milestone.is_last_of(self.step) && self.is_skipped(&official_tests_id(self.step)))
    }

    /// Returns whether every official test had passed when it last ran, with whichever code.
    pub fn had_passed(&self) -> bool {
        let had_passed = |test: &TestRecord| {
            test.passed_with.is_some() && test.failure_with(test.passed_with).is_none()
        };
        self.has_all_official_tests() && self.official_tests().all(had_passed)
    }

    /// Summarises the official tests.
    pub fn status(&self) -> Status {
        let (mut passed, mut failures, mut total) = (0, Vec::new(), None);
        for test in self.official_tests() {
            match test.failure_with(self.code) {
                Some(run) => failures.push(run.replay.clone()),
                None if self.code.is_some() && test.passed_with == self.code => passed += 1,
                None => continue,
            }
            total = test.official_count;
        }
        match total {
            Some(total) => Status::Current { passed, failures, total },
            None if self.official_tests().next().is_none() => Status::NotRun,
            None => Status::Outdated { had_passed: self.had_passed() },
        }
    }

    fn is_skipped(&self, id: &str) -> bool {
        self.skipped.iter().any(|skipped| skipped == id)
    }

    fn official_tests(&self) -> impl Iterator<Item = &TestRecord> {
        self.tests.iter().filter(|test| test.official_count.is_some())
    }

    fn has_all_official_tests(&self) -> bool {
        let total = self.official_tests().filter_map(|test| test.official_count).max();
        total.is_some_and(|total| total <= self.official_tests().count())
    }
}

/// Lists the step's milestones. Those before the index `current` are ticked, unless
/// `has_skipped_rule` returns true for them.
pub fn checklist(
    step: &Step,
    current: usize,
    has_skipped_rule: impl Fn(&Milestone) -> bool,
) -> String {
    let line = |(index, milestone): (usize, &Milestone)| {
        let (mark, remark) = match index.cmp(&current) {
            Ordering::Less if has_skipped_rule(milestone) => (' ', " (open: you skipped a check)"),
            Ordering::Less => ('x', ""),
            Ordering::Equal => ('>', ""),
            Ordering::Greater => (' ', ""),
        };
        format!("  [{mark}] {}. {}{remark}\n", index + 1, milestone.title)
    };
    milestones_of(step).iter().enumerate().map(line).collect()
}
