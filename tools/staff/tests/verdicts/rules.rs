//! Checks that every rule of a milestone holds in a correct solution, and fails without the rule.
//!
//! The patch `violations/CRATE.patch` plants the violations in the classic solution of a lab. Each
//! is a switch `mistake("ID")` or `mistake("ID/variant")`, where `ID` is the rule that it breaks.
//! A switch `design("NAME")` selects another correct design, which must finish its lab.
//! `make check-rule RULE=ID` checks only that rule, and prints the screens. `RULE=CRATE` checks a lab.

use std::{collections::BTreeSet, env, fs, path::Path, process::Command, sync::Mutex, thread};

use milestones::{Milestone, Purpose, Rule, milestones_of};
use regex_lite::Regex;
use run_protocol::course::{self, LABS, Lab, Step};
use test_support::{
    assert_contains_all, includes_repetitions, one_of_each_kind, output_to_string, unwrapped,
};

use crate::{build_lab_program, classic_crates, mapreduce, patch_file, workspace};

/// The first seeds of the checks. They are so far apart that no two checks share a run.
const STARTING_SEEDS: [u64; 3] = [1, 101, 201];

/// Returns the rule or the crate that `make check-rule` has selected.
fn selected_rule() -> Option<String> {
    env::var("RULE").ok().filter(|id| !id.is_empty())
}

/// Returns the rules of a lab, each with its step and its milestone.
fn rules_of(lab: &'static Lab) -> Vec<(&'static Step, &'static Milestone, &'static Rule)> {
    let milestones =
        lab.steps().flat_map(|step| milestones_of(step).iter().map(move |it| (step, it)));
    milestones.flat_map(|(step, it)| it.rules.iter().map(move |rule| (step, it, rule))).collect()
}

/// Returns the names that match the regular expression `name`, among the switches of one `kind`.
fn switches(lab: &Lab, kind: &str, name: &str) -> BTreeSet<String> {
    let patch = fs::read_to_string(patch_file(&format!("violations/{}", lab.solution)));
    let switch = Regex::new(&format!(r#"{kind}\("({name})"\)"#));
    let (patch, switch) = (patch.unwrap_or_default(), switch.expect("the expression is valid"));
    switch.captures_iter(&patch).map(|found| found[1].to_owned()).collect()
}

/// Returns the names of the switches that violate a rule of `lab`.
fn violations_of(lab: &Lab, rule: &Rule) -> BTreeSet<String> {
    switches(lab, "mistake", &format!(r#"{}(?:/[^"]+)?"#, rule.id))
}

/// Runs `lab next` with this build and this switch, and returns its exit status and its screen.
fn next(program: &Path, arguments: &str, switch: (&str, &str)) -> (Option<i32>, String) {
    let mut command = Command::new(program);
    command.arg("next").args(arguments.split(' ')).envs([switch]).current_dir(workspace());
    let output = command.output().expect("lab can be started");
    (output.status.code(), output_to_string(&[output.stdout, output.stderr].concat()))
}

/// One run of the checks of a milestone.
pub(crate) struct Trial {
    pub(crate) step: &'static Step,
    pub(crate) milestone: &'static Milestone,
    /// The switch to turn on, and the rule that it breaks. Without one, the solution is correct.
    pub(crate) violation: Option<(String, &'static Rule)>,
    pub(crate) seed: u64,
}

impl Trial {
    /// Runs the checks with this build of `lab`. Returns the screen if it is wrong: a correct
    /// solution must keep every rule, and with a violation, the run must prove its own rule broken.
    pub(crate) fn find_fault(&self, program: &Path) -> Option<String> {
        let Self { step, milestone, violation, seed } = self;
        let (mistake, code, expected) = match violation {
            Some((name, rule)) if rule.purpose == Purpose::Advice => {
                (&name[..], 0, format!("advice: {}", rule.statement))
            }
            Some((name, rule)) => (&name[..], 1, format!("broken: {}", rule.statement)),
            None => ("", 0, format!("passed  {}  {}", step.name, milestone.title)),
        };
        if milestone.rules.iter().any(|rule| rule.id == "mr-same-file-system")
            && !mapreduce::has_second_file_system()
        {
            test_support::skip("this machine has no second file system for a milestone of Lab 1");
            return None;
        }
        let (year, anchor) = (step.lab().edition.year(), milestone.section);
        let arguments = format!("{year}-{} --milestone {anchor} --seed {seed}", step.name);
        let (status, screen) = next(program, &arguments, ("MISTAKE", mistake));
        let has_false_advice = violation.is_none() && screen.contains("advice: ");
        let is_right = status == Some(code)
            && unwrapped(&screen).contains(&unwrapped(&expected))
            && !has_false_advice;
        let solution =
            violation.as_ref().map_or("correct code".into(), |_| format!("MISTAKE={mistake}"));
        let report = format!("--- {}, {solution}, seed {seed}:\n{screen}", step.name);
        if is_right && selected_rule().is_some() && *seed == STARTING_SEEDS[0] {
            println!("\n{report}");
        }
        (!is_right).then(|| format!("{report}expected: {expected}\n"))
    }
}

/// Returns the trials of a lab: each milestone on correct code and, unless `LAB_TEST_ONCE` is set,
/// each violation of its rules.
fn trials_of(lab: &'static Lab, seed: u64) -> Vec<Trial> {
    let mut trials: Vec<Trial> = Vec::new();
    let is_selected =
        |rule: &Rule| selected_rule().is_none_or(|id| id == rule.id || id == lab.solution);
    for (step, milestone, rule) in rules_of(lab).into_iter().filter(|it| is_selected(it.2)) {
        if trials.last().is_none_or(|last| last.milestone != milestone) {
            trials.push(Trial { step, milestone, violation: None, seed });
        }
        if includes_repetitions() {
            let violations = violations_of(lab, rule).into_iter().map(|name| Some((name, rule)));
            trials.extend(violations.map(|violation| Trial { step, milestone, violation, seed }));
        }
    }
    trials
}

/// Checks several `cases` at a time, and asserts that `find_fault` finds nothing. This suits
/// the checks of Lab 1, which mostly wait.
pub(crate) fn assert_no_faults<T: Send>(
    cases: impl Iterator<Item = T>,
    find_fault: impl Fn(T) -> Option<String> + Sync,
) {
    /// Each case of Lab 1 starts dozens of processes, which must not starve each other.
    const CONCURRENT_CASES: usize = 7;
    let cases: Vec<T> = cases.collect();
    assert!(!cases.is_empty());
    // Later milestones wait longer, so the last case starts first.
    let cases = Mutex::new(cases);
    let take_case = || cases.lock().expect("no check panics").pop();
    let check = || std::iter::from_fn(take_case).filter_map(&find_fault).collect::<Vec<_>>();
    let faults: Vec<String> = thread::scope(|scope| {
        let checks = [(); CONCURRENT_CASES].map(|()| scope.spawn(check));
        checks.into_iter().flat_map(|check| check.join().expect("no check panics")).collect()
    });
    assert!(faults.is_empty(), "{}", faults.join("\n"));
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

#[test]
fn correct_code_keeps_each_rule_and_its_violations_fail_it() {
    let mut faults = Vec::new();
    for lab in &LABS {
        let is_first = course::lab_of_crate(lab.solution) == Some(lab);
        let seeds = match (is_first, lab.simulated && includes_repetitions()) {
            (true, true) => &STARTING_SEEDS[..],
            // No check of Lab 1 depends on its seed. A later edition only repeats a lab's checks.
            (true, false) | (false, true) => &STARTING_SEEDS[..1],
            (false, false) => &[],
        };
        let trials: Vec<_> = seeds.iter().flat_map(|&seed| trials_of(lab, seed)).collect();
        if trials.is_empty() {
            continue;
        }
        if lab.simulated {
            let program = build_lab_program(classic_crates(), lab);
            faults.extend(trials.iter().filter_map(|trial| trial.find_fault(&program)));
        } else {
            let program = mapreduce::classic();
            assert_no_faults(trials.iter(), |trial| trial.find_fault(program));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn every_other_design_finishes_its_lab() {
    let is_selected = |lab: &&Lab| selected_rule().is_none_or(|name| name == lab.solution);
    let labs = LABS.iter().filter(|lab| course::lab_of_crate(lab.solution) == Some(lab));
    for lab in labs.filter(is_selected) {
        let designs = one_of_each_kind(switches(lab, "design", r#"[^"]+"#), |_| lab.name);
        let program = match (designs.is_empty(), lab.simulated) {
            (true, _) => continue,
            (false, true) => build_lab_program(classic_crates(), lab),
            (false, false) => mapreduce::classic().to_owned(),
        };
        assert_no_faults(designs.iter(), |name| {
            let (status, screen) =
                next(&program, &format!("{} --seed 1", lab.name), ("DESIGN", name));
            let report = format!("--- DESIGN={name}:\n{screen}");
            if selected_rule().is_some() {
                println!("\n{report}");
            }
            // A new task is no failure, so only the checklist shows that a milestone is open.
            (status != Some(0) || screen.contains("[>]")).then_some(report)
        });
    }
}

/// Such a Raft is too slow for the next lab, but the course accepts it in its own.
#[test]
fn a_raft_that_sends_only_with_heartbeats_breaks_only_the_rule_for_the_next_lab() {
    let is_selected = selected_rule().is_none_or(|id| id == "raft" || id == "quick-commit");
    let labs = LABS.iter().filter(|lab| is_selected && lab.solution == "raft");
    for (lab, next_lab) in labs.zip(["Lab 3", "Lab 4"]) {
        let program = build_lab_program(classic_crates(), lab);
        let check = |arguments: String| next(&program, &arguments, ("MISTAKE", "quick-commit"));
        let step = lab.steps().nth(1).expect("the second step is about the log");
        let year = lab.edition.year();
        let (_, screen) = check(format!("{year}-{} --milestone the-official-tests", step.name));
        let verdict = format!("Only the official tests of {next_lab} demand it");
        assert_contains_all(&unwrapped(&screen), &[&verdict, "--skip=quick-commit"]);
        if includes_repetitions() {
            let (_, screen) = check(format!("{} --skip quick-commit --seed 1", lab.name));
            assert_contains_all(&screen, &["because you skipped", "snapshots: all 5 milestones"]);
        }
    }
}
