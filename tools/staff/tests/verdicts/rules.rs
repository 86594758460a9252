//! Checks that every rule of a milestone has a check that fails without it.
//!
//! The patch `violations/CRATE.patch` plants the violations in the classic solution of a lab. Each
//! is a switch `mistake("ID")` or `mistake("ID/variant")`, where `ID` is the rule that it breaks.

use std::{collections::BTreeSet, fs, path::PathBuf, process::Command};

use milestones::{Milestone, Rule, milestones_of};
use protocol::course::{self, LABS, Lab, Step};
use regex_lite::Regex;
use runner::build::query_cargo_directories;
use test_support::output_to_string;
use xtask::copy::{COPIES_FOLDER, copy_name};

use crate::{classic_crates, classic_stack, patch_file, workspace};

/// The first seeds of the checks. They are so far apart that no two checks share a run.
const STARTING_SEEDS: [u64; 3] = [1, 101, 201];

/// Returns the rules of a lab, each with its step and its milestone.
pub(crate) fn rules_of(
    lab: &'static Lab,
) -> Vec<(&'static Step, &'static Milestone, &'static Rule)> {
    let milestones =
        lab.steps().flat_map(|step| milestones_of(step).iter().map(move |it| (step, it)));
    milestones.flat_map(|(step, it)| it.rules.iter().map(move |rule| (step, it, rule))).collect()
}

/// Returns the names of the switches that violate a rule of `lab`.
pub(crate) fn violations_of(lab: &Lab, rule: &Rule) -> BTreeSet<String> {
    let patch = fs::read_to_string(patch_file(&format!("violations/{}", lab.solution)));
    let switch = Regex::new(&format!(r#"mistake\("({}(?:/[^"]+)?)"\)"#, rule.id));
    let (patch, switch) = (patch.unwrap_or_default(), switch.expect("an ID is a plain word"));
    switch.captures_iter(&patch).map(|found| found[1].to_owned()).collect()
}

/// Builds the tests of `lab` on the classic stack, and returns the path of the program `lab`.
fn build_classic_stack(lab: &Lab) -> PathBuf {
    let (raft, others) = classic_stack();
    raft.assert_make_passes(&format!("next LAB={} LAB_DRY_RUN=1 {others}", lab.name));
    let directories = query_cargo_directories(&workspace()).expect("cargo knows the workspace");
    directories
        .target_dir
        .join(COPIES_FOLDER)
        .join(copy_name(classic_crates()))
        .join("target/debug/lab")
}

/// Checks one milestone with a violation. Returns the screen unless it reports `rule` as failed.
pub(crate) fn screen_without_rule(
    mut lab_command: Command,
    (step, milestone, rule): (&Step, &Milestone, &Rule),
    violation: &str,
    seed: u64,
) -> Option<String> {
    let output = lab_command
        .args(["next", &format!("{}-{}", step.lab().edition.year(), step.name)])
        .args(["--milestone", milestone.section, "--seed", &seed.to_string()])
        .env("MISTAKE", violation)
        .current_dir(workspace())
        .output()
        .expect("lab can be started");
    let screen = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    let unwrapped = screen.split_whitespace().collect::<Vec<_>>().join(" ");
    let names_rule =
        unwrapped.contains(&format!("The check of this rule fails: {}", rule.statement));
    (output.status.code() != Some(1) || !names_rule).then_some(screen)
}

/// Asserts that with each violation, and from each of `seeds`, the first rule of its milestone that
/// fails is its own. `lab_command` returns a `lab` whose suites have the patched solution.
fn assert_violations_fail_their_rules(
    lab: &'static Lab,
    lab_command: impl Fn() -> Command,
    seeds: &[u64],
) {
    let mut missed = Vec::new();
    for place @ (step, _, rule) in rules_of(lab) {
        for violation in violations_of(lab, rule) {
            missed.extend(seeds.iter().find_map(|&seed| {
                let screen = screen_without_rule(lab_command(), place, &violation, seed)?;
                Some(format!("{}, MISTAKE={violation}, seed {seed}:\n{screen}", step.name))
            }));
        }
    }
    assert!(missed.is_empty(), "these violations do not fail their rules:\n{}", missed.join("\n"));
}

#[test]
fn every_rule_has_its_own_id_its_own_tests_and_a_violation() {
    let (mut ids, mut faults) = (BTreeSet::new(), Vec::new());
    // The editions share the table of a crate.
    for lab in LABS.iter().filter(|lab| course::lab_of_crate(lab.solution) == Some(lab)) {
        let mut tests = BTreeSet::new();
        for (step, milestone, rule) in rules_of(lab) {
            let is_own =
                |test: &&str| tests.insert((step.name, milestone.section, test.to_string()));
            let checks = [
                (ids.insert(rule.id), "has the ID of another rule"),
                (!rule.tests.is_empty(), "has no test"),
                (rule.tests.iter().all(is_own), "shares a test with a rule of its milestone"),
                (!violations_of(lab, rule).is_empty(), "has no violation"),
            ];
            let failed = checks.into_iter().filter(|(holds, _)| !holds);
            faults.extend(failed.map(|(_, fault)| format!("{}: {} {fault}", step.name, rule.id)));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// A lab that an earlier edition has too runs the same checks again, so one seed is enough there.
#[test]
fn each_violation_in_a_simulated_lab_fails_its_own_rule() {
    for lab in LABS.iter().filter(|lab| lab.simulated) {
        let is_first = course::lab_of_crate(lab.solution) == Some(lab);
        let seeds = if is_first { &STARTING_SEEDS[..] } else { &STARTING_SEEDS[..1] };
        let program = build_classic_stack(lab);
        assert_violations_fail_their_rules(lab, || Command::new(&program), seeds);
    }
}
