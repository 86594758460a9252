//! The steps in which a learner works through the labs.
//!
//! In Spring 2022 each part is one step. The parts of Spring 2026 are the course's Go packages, and
//! a step such as 4C consists of the tests in those packages whose names end in `4C`. Both editions
//! have a step 3A, so a pattern names a step with its year: `2026-3A`, or `2026-3` for all of Lab 3.

use crate::{Edition, Lab, lab_of_part};

/// A group of tests that the course asks a learner to pass before going on.
#[derive(Debug, PartialEq, Eq)]
pub struct Step {
    /// The step's name in its own edition, such as `3A`.
    pub name: &'static str,
    /// What the learner builds in this step.
    pub title: &'static str,
    /// The parts that contain the step's tests.
    pub parts: &'static [&'static str],
    /// The page that explains the step, relative to the workspace root.
    pub page: &'static str,
}

/// The steps of all editions, in the course's order.
#[rustfmt::skip]
pub const STEPS: [Step; 22] = [
    Step::new("1", "coordinator and workers", &["1"], "docs/src/lab-1.md"),
    Step::new("2A", "leader election", &["2A"], "docs/src/raft-election.md"),
    Step::new("2B", "the log", &["2B"], "docs/src/raft-log.md"),
    Step::new("2C", "persistence", &["2C"], "docs/src/raft-persistence.md"),
    Step::new("2D", "snapshots", &["2D"], "docs/src/raft-snapshots.md"),
    Step::new("3A", "clerks and servers", &["3A"], "docs/src/lab-3.md"),
    Step::new("3B", "snapshots", &["3B"], "docs/src/lab-3.md"),
    Step::new("4A", "configurations", &["4A"], "docs/src/lab-4a.md"),
    Step::new("4B", "moving shards", &["4B"], "docs/src/lab-4b.md"),
    Step::new("mr", "coordinator and workers", &["mr"], "docs/src/lab-1.md"),
    Step::new("kvsrv1", "versioned puts", &["kvsrv1"], "docs/src/2026-lab-2.md"),
    Step::new("lock1", "the lock", &["lock1"], "docs/src/2026-lab-2.md"),
    Step::new("3A", "leader election", &["raft1"], "docs/src/raft-election.md"),
    Step::new("3B", "the log", &["raft1"], "docs/src/raft-log.md"),
    Step::new("3C", "persistence", &["raft1"], "docs/src/raft-persistence.md"),
    Step::new("3D", "snapshots", &["raft1"], "docs/src/raft-snapshots.md"),
    Step::new("4A", "the state machine", &["rsm1"], "docs/src/2026-lab-4.md"),
    Step::new("4B", "clerks and servers", &["kvraft1"], "docs/src/2026-lab-4.md"),
    Step::new("4C", "snapshots", &["rsm1", "kvraft1"], "docs/src/2026-lab-4.md"),
    Step::new("5A", "moving shards", &["shardkv1"], "docs/src/2026-lab-5.md"),
    Step::new("5B", "controllers that fail", &["shardkv1"], "docs/src/2026-lab-5.md"),
    Step::new("5C", "controllers that compete", &["shardkv1"], "docs/src/2026-lab-5.md"),
];

impl Step {
    const fn new(
        name: &'static str,
        title: &'static str,
        parts: &'static [&'static str],
        page: &'static str,
    ) -> Self {
        Self { name, title, parts, page }
    }

    /// Returns the lab that the step belongs to.
    pub fn lab(&self) -> &'static Lab {
        lab_of_part(self.parts[0])
    }

    /// Returns the step of `edition` in which the learner builds the same thing in the same crate.
    /// For example, step 2A of 2022 is step 3A of 2026.
    pub fn in_edition(&self, edition: Edition) -> Option<&'static Step> {
        let lab = edition.lab_with_solution(self.lab().solution)?;
        lab.steps().find(|step| step.title == self.title)
    }

    /// Returns whether the test with this part and name belongs to the step.
    pub fn contains_test(&self, part: &str, test: &str) -> bool {
        part == self.name && self.parts == [part]
            || self.parts.contains(&part) && test.ends_with(self.name)
    }
}

/// Returns the steps that a name such as `2026-3A` or `2026-3` selects.
pub fn steps_selected_by(name: &str) -> impl Iterator<Item = &'static Step> {
    let (year, name) = name.split_once('-').unwrap_or_default();
    let steps = Edition::of_year(year).into_iter().flat_map(Edition::labs).flat_map(Lab::steps);
    steps.filter(move |step| {
        step.name.eq_ignore_ascii_case(name) || step.lab().number.to_string() == name
    })
}

/// Returns whether `name`, which may name a part, a lab or a step, selects a test of `part`.
pub fn name_selects_test(name: &str, part: &str, test: &str) -> bool {
    lab_of_part(part).name_selects_part(name, part)
        || steps_selected_by(name).any(|step| step.contains_test(part, test))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_selects_only_the_tests_of_its_edition() {
        let tests = [
            ("4A", "TestBasic"),
            ("rsm1", "TestBasic4A"),
            ("rsm1", "TestSnapshot4C"),
            ("kvraft1", "TestSpeed4C"),
        ];
        let selected = |name| tests.map(|(part, test)| name_selects_test(name, part, test));
        assert_eq!(selected("4A"), [true, false, false, false]);
        assert_eq!(selected("2026-4A"), [false, true, false, false]);
        assert_eq!(selected("2026-4c"), [false, false, true, true]);
        assert_eq!(selected("2026-4"), [false, true, true, true]);
    }
}
