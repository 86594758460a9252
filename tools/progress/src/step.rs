//! Decides what the saved results prove about a step and its milestones.

use std::{cmp::Ordering, path::Path};

use course::Step;
use milestones::{Milestone, Purpose, Rule, find_test, milestones_of};

use crate::{
    Attempt, CodeVersion, Outcome, SeedCounts, TestRecord, attempts::read_skipped, extra_tests_id,
    first_format::FirstFormat, official_tests_id,
};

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

/// How a milestone is shown that does not hold the learner back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// All of its checks have passed.
    Reached,
    /// The situation of one of its checks does not come about with this design, or one of its unit
    /// tests has no result.
    Unchecked,
    /// The learner has chosen to go on without one of its checks.
    Skipped,
}

impl Mark {
    /// Returns the mark of a milestone, given the IDs of the requirements that are skipped.
    pub fn of(step: &Step, milestone: &Milestone, skipped: &[String], is_unchecked: bool) -> Self {
        let of_last = [official_tests_id(step), extra_tests_id(step)];
        let is_required = |id: &String| {
            milestone.rules.iter().any(|rule| rule.id == id)
                || (milestone.is_last_of(step) && of_last.contains(id))
        };
        match (skipped.iter().any(is_required), is_unchecked) {
            (true, _) => Self::Skipped,
            (false, true) => Self::Unchecked,
            (false, false) => Self::Reached,
        }
    }
}

/// What the saved results say about a step's official tests.
#[derive(Debug, PartialEq, Eq)]
pub enum Status {
    /// None of them has run.
    NotRun,
    /// None has run since the code changed.
    Outdated {
        /// Whether every test had passed or was skipped when it last ran.
        had_passed: bool,
    },
    /// Some or all of them have run on the present code.
    Current {
        /// The number of tests that passed.
        passed: usize,
        /// The number of tests whose runs were skipped, so that they neither passed nor failed.
        skipped: usize,
        /// For each test that failed, the command that repeats the failure.
        failures: Vec<String>,
        /// The number of tests.
        total: usize,
    },
}

impl Status {
    /// Returns whether each of the tests has passed or was skipped with the present code.
    pub fn passes(&self) -> bool {
        matches!(self, Self::Current { passed, skipped, total, .. } if passed + skipped == *total)
    }
}

/// The saved results of one step, compared with one version of the code.
#[derive(Debug)]
pub struct StepProgress {
    /// The step.
    pub step: &'static Step,
    /// The IDs of the rules that the learner has chosen to go on without.
    pub skipped: Vec<String>,
    /// The seeds on which `make next` has passed the official tests with the present code.
    pub seed_counts: Option<SeedCounts>,
    code: Option<CodeVersion>,
    tests: Vec<TestRecord>,
    /// The latest check of each milestone that has had one.
    attempts: Vec<(&'static Milestone, Attempt)>,
    first_format: FirstFormat,
}

impl StepProgress {
    /// Reads the results. If `code` is `None`, none of them is current.
    pub fn read(root: &Path, step: &'static Step, code: Option<CodeVersion>) -> Self {
        let (skipped, tests) = (read_skipped(root, step), TestRecord::read_all(root, step));
        let attempt = |milestone| Some((milestone, Attempt::read(root, step, milestone)?));
        let attempts = milestones_of(step).iter().filter_map(attempt).collect();
        let seed_counts = code.and_then(|code| SeedCounts::read(root, step, code));
        let first_format = FirstFormat::read(root, step);
        Self { step, skipped, seed_counts, code, tests, attempts, first_format }
    }

    /// Returns whether `make next` has yet to run the official tests on further seeds.
    pub fn needs_more_seeds(&self) -> bool {
        self.seed_counts.is_none() && !self.is_skipped(&official_tests_id(self.step))
    }

    /// Returns the record of a test, if there is one.
    pub fn record(&self, part: &str, name: &str) -> Option<&TestRecord> {
        self.tests.iter().find(|test| test.part == part && test.name == name)
    }

    /// Returns the standing of a test.
    pub fn standing_of(&self, test: &TestRecord) -> Standing {
        match test.passed_with {
            _ if test.has_failing_seed() => Standing::Open,
            Some(code) if Some(code) == self.code => Standing::Passes,
            Some(_) => Standing::PassedEarlier,
            None => Standing::Open,
        }
    }

    /// Returns whether the test has failed with the present code.
    pub fn fails(&self, test: &TestRecord) -> bool {
        test.failure_with(self.code).is_some()
    }

    /// Returns the worst standing among the official tests. The step's extra tests without a rule
    /// count too, but only if they fail.
    pub fn standing_of_final_tests(&self) -> Standing {
        self.standing_of_official_tests(&[]).min(self.standing_of_other_extra_tests())
    }

    /// Returns the worst standing among the tests of a milestone, apart from the skipped ones.
    pub fn standing_of_milestone(&self, milestone: &Milestone) -> Standing {
        let (skipped, required): (Vec<_>, Vec<_>) =
            milestone.rules.iter().partition(|rule| self.is_skipped(rule.id));
        let last = self.attempt_at(milestone);
        // A reached milestone lacks records in format 1, and after an update has added a test.
        let without_record = earlier_if(last.is_some_and(|it| it.outcome == Outcome::Reached));
        let standing = |test: Option<_>| test.map_or(without_record, |test| self.standing_of(test));
        let mut all: Vec<_> = self.records_of(required).into_iter().map(standing).collect();
        if milestone.is_last_of(self.step) {
            all.push(self.standing_of_other_extra_tests());
            if !self.is_skipped(&official_tests_id(self.step)) {
                all.push(self.standing_of_official_tests(&self.records_of(skipped)));
            }
        }
        // A failed unit test leaves only an attempt. In a last milestone, `make test-PART` may have
        // refuted the attempt of other code since. An unchecked rule leaves an attempt as it was.
        let is_broken = last.is_some_and(|it| {
            matches!(it.outcome, Outcome::Failed | Outcome::Broken)
                && (Some(it.code) == self.code || !milestone.is_last_of(self.step))
                && self.mark_of(milestone) == Mark::Reached
        });
        all.extend(is_broken.then_some(Standing::Open));
        all.into_iter().min().unwrap_or(Standing::Passes)
    }

    /// Returns how a milestone is shown once it does not hold the learner back.
    pub fn mark_of(&self, milestone: &Milestone) -> Mark {
        let rules = milestone.rules.iter().filter(|rule| rule.purpose != Purpose::Advice);
        let is_unchecked = self.tests_of(milestone, rules).any(|test| test.is_unproven)
            || self.attempt_at(milestone).is_some_and(|it| it.outcome == Outcome::Unchecked);
        Mark::of(self.step, milestone, &self.skipped, is_unchecked)
    }

    /// Returns whether a milestone was last checked with other code, and none of its tests has
    /// failed with the present code.
    pub fn is_outdated(&self, milestone: &Milestone) -> bool {
        self.attempt_at(milestone).is_some_and(|it| Some(it.code) != self.code)
            && !self.tests_of(milestone, milestone.rules).any(|test| self.fails(test))
    }

    fn attempt_at(&self, milestone: &Milestone) -> Option<Attempt> {
        self.attempts.iter().find(|it| it.0 == milestone).map(|it| it.1)
    }

    /// Returns the records of these rules of a milestone, and those of the step's other tests if it
    /// is the last.
    fn tests_of(
        &self,
        milestone: &Milestone,
        rules: impl IntoIterator<Item = &'static Rule>,
    ) -> impl Iterator<Item = &TestRecord> {
        let is_last = milestone.is_last_of(self.step);
        let of_step = self.official_tests().chain(self.other_extra_tests());
        self.records_of(rules).into_iter().flatten().chain(of_step.filter(move |_| is_last))
    }

    /// Returns the record of each test of these rules, if it has one.
    fn records_of(
        &self,
        rules: impl IntoIterator<Item = &'static Rule>,
    ) -> Vec<Option<&TestRecord>> {
        let find = |name: &&str| find_test(self.step, name, self.tests.iter(), |test| &test.name);
        rules.into_iter().flat_map(|rule| rule.tests).map(find).collect()
    }

    fn standing_of_official_tests(&self, waived: &[Option<&TestRecord>]) -> Standing {
        let required = self.official_tests().filter(|test| !waived.contains(&Some(test)));
        let without_record =
            (!self.has_all_official_tests()).then(|| earlier_if(self.first_format.had_passed));
        let all = required.map(|test| self.standing_of(test)).chain(without_record);
        all.min().unwrap_or(Standing::Passes)
    }

    fn standing_of_other_extra_tests(&self) -> Standing {
        let fails = self.other_extra_tests().any(TestRecord::has_failing_seed);
        let is_open = fails && !self.is_skipped(&extra_tests_id(self.step));
        if is_open { Standing::Open } else { Standing::Passes }
    }

    /// Returns the records of the extra tests that no rule names.
    fn other_extra_tests(&self) -> impl Iterator<Item = &TestRecord> {
        let of_rules = self.records_of(milestones_of(self.step).iter().flat_map(|it| it.rules));
        let extra = self.tests.iter().filter(|test| test.official_count.is_none());
        extra.filter(move |test| !of_rules.contains(&Some(test)))
    }

    /// Returns whether every official test passed or was skipped in its last run, with any code.
    pub fn had_passed(&self) -> bool {
        let had_passed = |test: &TestRecord| {
            test.passed_with.is_some() && test.failure_with(test.passed_with).is_none()
        };
        (self.has_all_official_tests() || self.first_format.had_passed)
            && self.official_tests().all(had_passed)
    }

    /// Returns whether an official test was skipped when it last ran.
    pub fn has_skipped_test(&self) -> bool {
        self.official_tests().any(|test| test.is_unproven)
    }

    /// Summarises the official tests.
    pub fn status(&self) -> Status {
        let (mut passed, mut skipped, mut failures, mut total) = (0, 0, Vec::new(), None);
        for test in self.official_tests() {
            match test.failure_with(self.code) {
                Some(run) => failures.push(run.replay.clone()),
                None if self.code.is_none() || test.passed_with != self.code => continue,
                None if test.is_unproven => skipped += 1,
                None => passed += 1,
            }
            total = test.official_count;
        }
        match total {
            Some(total) => Status::Current { passed, skipped, failures, total },
            None if self.official_tests().next().is_none() && !self.first_format.has_run => {
                Status::NotRun
            }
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

/// Returns the standing of a test without a record, given whether earlier results stand in for it.
fn earlier_if(had_passed: bool) -> Standing {
    if had_passed { Standing::PassedEarlier } else { Standing::Open }
}

/// Returns the line that names the lab of `step`, and says where its code is.
pub fn lab_heading(step: &Step) -> String {
    let lab = step.lab();
    format!("Lab {}: {} (your code is in {}/src)\n", lab.label(), lab.title, lab.solution_folder)
}

/// Lists the step's milestones. Those before the index `current` are shown with their marks.
/// Later ones keep their ticks if their indexes are in `passed_earlier`.
pub fn checklist(
    step: &Step,
    current: usize,
    passed_earlier: &[usize],
    mark_of: impl Fn(&Milestone) -> Mark,
) -> String {
    let line = |(index, milestone): (usize, &Milestone)| {
        let (mark, remark) = match index.cmp(&current) {
            Ordering::Less => match mark_of(milestone) {
                Mark::Reached => ('x', ""),
                Mark::Unchecked => ('?', " (not fully checked)"),
                Mark::Skipped => (' ', " (open: you skipped a check)"),
            },
            Ordering::Equal => ('>', ""),
            Ordering::Greater
                if passed_earlier.contains(&index) && mark_of(milestone) == Mark::Reached =>
            {
                ('x', " (with earlier code)")
            }
            Ordering::Greater => (' ', ""),
        };
        format!("  [{mark}] {}. {}{remark}\n", index + 1, milestone.title)
    };
    milestones_of(step).iter().enumerate().map(line).collect()
}
