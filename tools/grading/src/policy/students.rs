//! The students' view of a policy: the policy file in a handout, and a description for its page.
//!
//! Hidden seeds, hidden tests and the staff's own tests are omitted. Additional public seeds
//! replace the hidden ones, so a test has as many runs at home as in the course, and its rule means
//! the same.

use handout::PublicGradingRules;
use itertools::Itertools;
use run_protocol::{Clock, TestCase, TestKind, course::is_my_test};
use xtask::assignment::Assignment;

use super::{PlannedTest, Policy, ScoringRule, sections::full_name};
use crate::{
    result::Visibility,
    summary::{Totals, steps},
    text::format_points,
};

/// The time limit in a handout's policy. It is generous, because a student's computer may be slow.
const HANDOUT_LIMITS_TOML: &str = "[limits]\nbuild_seconds = 3600\n";

impl Policy {
    /// Returns the rules for a handout of the graded labs. `all` lists every existing test.
    pub(crate) fn rules_for_handout(&self, all: &[TestCase]) -> PublicGradingRules {
        let (shown, hidden): (Vec<_>, Vec<_>) =
            self.tests.iter().cloned().partition(is_visible_to_students);
        let is_left_out = |case: &&TestCase| {
            self.scope.contains_test(case.part, case.name)
                && matches!(case.kind, TestKind::Official | TestKind::Threaded)
                && !shown.iter().any(|test| test.case == **case)
        };
        let left_out: Vec<String> = all.iter().filter(is_left_out).map(full_name).collect();
        PublicGradingRules {
            policy: self.policy_text(&shown, &left_out),
            description: self.describe_points_and_runs(&shown, &hidden),
        }
    }

    /// Returns the `policy.toml` of a handout. It grades the tests in `shown`, and skips those in
    /// `left_out`.
    fn policy_text(&self, shown: &[PlannedTest], left_out: &[String]) -> String {
        // Keep the course's choice of labs and parts, as far as the handout has them.
        let whole = &self.scope.assignment;
        let listed = self.scope.listed.iter().flat_map(Assignment::portions);
        let listed = listed.filter(|portion| whole.labs().contains(&portion.lab()));
        let labs = Some(listed.map(|portion| portion.unambiguous_name()).collect_vec());
        let mut text = format!(
            "# The rules of your course, as `make hand-in` reads them.\n\
             # If the course also grades with hidden seeds, this file lists other seeds in their place.\n\
             edition = {}\nlabs = {:?}\n\n[seeds]\npublic = {:?}\n\n{HANDOUT_LIMITS_TOML}\n[late]\npercent = {}\n\n# The settings for all other tests.\n[defaults]\nruns = 1\n",
            whole.labs().next().map(|lab| lab.edition).unwrap_or_default().year(),
            labs.filter(|labs| !labs.is_empty()).unwrap_or_else(|| whole.unambiguous_names()),
            public_seeds_for_handout(shown),
            self.late_percent.unwrap_or_default()
        );
        if !self.crates.is_empty() {
            text += &format!("\n[crates]\n{}", self.crates.to_toml());
        }
        for test in shown {
            let PlannedTest { case, points, seeds, rule, wall, limits, faults, strict, .. } = test;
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
            let chose_real_clock = test.clock == Clock::Real && !case.real_clock;
            text.extend(chose_real_clock.then_some("clock = \"real\"\n"));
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
        for part in steps(shown) {
            text += &format!(
                "| {} | {} | {} |\n",
                part.name,
                format_points(part.totals.points_max),
                describe_required_runs(&part.tests)
            );
        }
        if steps(shown).count() > 1 {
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
        let late = self.late_percent.unwrap_or_default();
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
fn describe_required_runs(tests: &[&PlannedTest]) -> String {
    let words = |test: &&PlannedTest| match (test.seeds.len(), test.rule) {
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
