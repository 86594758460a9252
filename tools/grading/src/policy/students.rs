//! The students' view of a policy: the policy file in a handout, and a description for its page.
//!
//! Hidden seeds, hidden tests and the staff's own tests are omitted. Additional public seeds
//! replace the hidden ones, so a test has as many runs at home as in the course, and its rule means
//! the same.

use handout::{Lab, PublicGradingRules};
use itertools::Itertools;
use protocol::{TestCase, TestKind, course::is_my_test};

use super::{PlannedTest, Policy, ScoringRule, plan::full_name};
use crate::{
    result::Visibility,
    summary::{Totals, parts},
    text::format_points,
};

/// The time limits in a handout's policy. They are generous, because students who grade their own
/// work are in no hurry, and a first build is slow.
const HANDOUT_LIMITS_TOML: &str = "[limits]\ntotal_seconds = 7200\nbuild_seconds = 3600\n";

impl Policy {
    /// Returns the rules for a handout of these labs. `all` lists every existing test.
    pub(crate) fn rules_for_handout(&self, labs: &[Lab], all: &[TestCase]) -> PublicGradingRules {
        let is_its =
            |case: &TestCase| Lab::of_part(case.part).is_some_and(|lab| labs.contains(&lab));
        let tests = self.tests.iter().filter(|test| is_its(&test.case));
        let (shown, hidden): (Vec<_>, Vec<_>) = tests.cloned().partition(is_visible_to_students);
        let is_left_out = |case: &&TestCase| {
            is_its(case)
                && matches!(case.kind, TestKind::Official | TestKind::Threaded)
                && !shown.iter().any(|test| test.case == **case)
        };
        let left_out: Vec<String> = all.iter().filter(is_left_out).map(full_name).collect();
        PublicGradingRules {
            policy: self.policy_text(labs, &shown, &left_out),
            description: self.describe_points_and_runs(&shown, &hidden),
        }
    }

    /// Returns the `policy.toml` of a handout. It grades the tests in `shown`, and skips those in
    /// `left_out`.
    fn policy_text(&self, labs: &[Lab], shown: &[PlannedTest], left_out: &[String]) -> String {
        let mut text = format!(
            "# The rules of your course, as `make hand-in` reads them.\n\
             # If the course also grades with hidden seeds, this file lists other seeds in their place.\n\
             labs = {:?}\n\n[seeds]\npublic = {:?}\n\n{HANDOUT_LIMITS_TOML}\n[late]\npercent = {}\n\n# The settings for all other tests.\n[defaults]\nruns = 1\n",
            labs.iter().map(|lab| lab.name()).collect_vec(),
            public_seeds_for_handout(shown),
            self.late_percent
        );
        if !self.crates.is_empty() {
            text += &format!("\n[crates]\n{}", self.crates.to_toml());
        }
        for PlannedTest { case, points, seeds, rule, wall, limits, faults, strict, .. } in shown {
            let (name, runs, rule) =
                (full_name(case), seeds.len(), rule.to_policy_text(seeds.len() as u64));
            text += &format!(
                "\n[test.\"{name}\"]\npoints = {points}\nruns = {runs}\nrule = \"{rule}\"\n"
            );
            text += &format!(
                "wall_seconds = {}\nmemory_mb = {}\n",
                wall.as_secs_f64(),
                limits.memory_mb
            );
            text.extend(strict.then_some("strict = true\n"));
            text.extend((case.kind == TestKind::World).then(|| format!("faults = {faults}\n")));
        }
        text.extend(left_out.iter().map(|name| format!("\n[test.\"{name}\"]\nskip = true\n")));
        text
    }

    /// Describes the points and runs of the tests in `shown` as Markdown. For the tests in
    /// `hidden`, it gives only their total points.
    fn describe_points_and_runs(&self, shown: &[PlannedTest], hidden: &[PlannedTest]) -> String {
        let total = |tests: &[PlannedTest]| format_points(Totals::sum_tests(tests).points_max);
        let mut text = "| part | points | tests |\n| --- | --- | --- |\n".to_owned();
        for part in parts(shown) {
            text += &format!(
                "| {} | {} | {} |\n",
                part.name,
                total(part.tests),
                describe_required_runs(part.tests)
            );
        }
        if parts(shown).count() > 1 {
            text += &format!("| all | {} | |\n", total(shown));
        }
        if !hidden.is_empty() {
            text += &format!(
                "\n{} more points are for tests that are not listed here.\n",
                total(hidden)
            );
        }
        if shown.iter().any(|test| test.seeds.iter().any(|seed| seed.hidden)) {
            text += "\nSome of these runs use seeds that stay hidden until all submissions are graded.\n";
        }
        if shown.iter().any(|test| test.strict) {
            text += "\nWarnings can cost points in this course. Run the tests with `ARGS=--strict` to get the same verdict.\n";
        }
        if !self.crates.is_empty() {
            text += &format!(
                "\nYour course allows these crates too. To use one, add its line under \
                 `[dependencies]` in your lab's `Cargo.toml`.\n\n```toml\n{}```\n",
                self.crates.to_toml()
            );
        }
        let late = self.late_percent;
        if late > 0.0 {
            text +=
                &format!("\nEach unexcused day after the deadline costs {late} % of the points.\n");
        }
        text
    }
}

/// Returns whether a handout's policy may list this test.
fn is_visible_to_students(test: &PlannedTest) -> bool {
    test.visibility == Visibility::Visible && !is_my_test(test.case.name)
}

/// Returns enough public seeds for the test with the most runs, starting with the course's seeds.
fn public_seeds_for_handout(shown: &[PlannedTest]) -> Vec<u64> {
    let most = shown.iter().map(|test| test.seeds.len()).max().unwrap_or(1);
    let public = |test: &PlannedTest| {
        test.seeds.iter().filter(|seed| !seed.hidden).map(|seed| seed.value).collect()
    };
    let public: Vec<u64> = shown.iter().map(public).max_by_key(Vec::len).unwrap_or_default();
    public.iter().copied().chain((1..).filter(|seed| !public.contains(seed))).take(most).collect()
}

/// Describes how often the tests run, and how many runs must pass.
fn describe_required_runs(tests: &[PlannedTest]) -> String {
    let words = |test: &PlannedTest| match (test.seeds.len(), test.rule) {
        (1, _) => "1 run".to_owned(),
        (runs, ScoringRule::All) => format!("{runs} runs, all of which must pass"),
        (runs, ScoringRule::AtLeast(needed)) => format!("{runs} runs, {needed} of which must pass"),
        (runs, ScoringRule::Fraction) => format!("{runs} runs, each worth a share of the points"),
    };
    let counts = tests.iter().counts_by(words);
    tests
        .iter()
        .map(words)
        .unique()
        .map(|words| format!("{} with {words}", counts[&words]))
        .join("; ")
}
