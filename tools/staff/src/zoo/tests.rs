//! Keeps the mutants up to date: every patch must apply to the current reference and name tests
//! that exist. Whether the mutants are detected is checked by `make zoo`, which takes half an hour.

use std::{
    fs,
    path::{Path, PathBuf},
};

use protocol::Kind;
use runner::select::select;

use super::{
    FOLDER, Stop,
    page::EXERCISES,
    patch::{self, Group, Patch},
    results::{self, Detection, Outcome, Results, Verdict, Verdicts},
};

fn root() -> PathBuf {
    handout::find().expect("the tests run in the workspace")
}

fn mutants() -> Vec<Patch> {
    patch::read_all(&root().join(FOLDER)).expect("every mutant can be read")
}

#[test]
fn every_patch_fits_the_reference() {
    let stale: Vec<String> =
        mutants().iter().filter_map(|patch| patch.changes(&root()).err()).collect();
    assert!(stale.is_empty(), "{}", stale.join("\n"));
}

#[test]
fn every_exercise_is_a_mutant() {
    let mutants = mutants();
    let is_there = |name: &&str| mutants.iter().any(|patch| patch.name == *name);
    let missing: Vec<_> = EXERCISES.iter().filter(|name| !is_there(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn every_test_that_is_named_exists() {
    let all = test_support::cases();
    for patch in mutants() {
        if let Some(krate) = patch.unit_tested() {
            patch
                .expect
                .iter()
                .for_each(|test| assert!(has_unit_test(krate, test), "{}: no {test}", patch.name));
            let needs_none = patch.uncaught.is_some() || patch.script.is_some();
            assert_eq!(patch.expect.is_empty(), needs_none, "{}", patch.name);
            continue;
        }
        let relevant =
            select(&all, &patch.tests, true).unwrap_or_else(|e| panic!("{}: {e}", patch.name));
        assert!(!patch.programs().is_empty(), "{}: its tests belong to no part", patch.name);
        for name in &patch.expect {
            let is_there = relevant.iter().any(|case| case.name == name);
            assert!(is_there, "{}: {name} is not among its relevant tests", patch.name);
        }
        // An undetected mutant must explain why in `uncaught`.
        let must_be_empty = patch.group == Group::Harmless || patch.uncaught.is_some();
        assert_eq!(patch.expect.is_empty(), must_be_empty, "{}", patch.name);
    }
}

/// Returns whether the crate's sources define a function with this test's name.
fn has_unit_test(krate: &Path, test: &str) -> bool {
    fn is_in(path: &Path, function: &str) -> bool {
        match fs::read_dir(path) {
            Ok(entries) => entries.flatten().any(|entry| is_in(&entry.path(), function)),
            Err(_) => fs::read_to_string(path).is_ok_and(|text| text.contains(function)),
        }
    }
    let name = test.rsplit("::").next().unwrap_or_default();
    is_in(&root().join(krate), &format!("fn {name}("))
}

#[test]
fn names_are_found_and_others_refused() {
    let mutants = mutants();
    let chosen =
        |name: &str| patch::choose(&mutants, &[name.to_owned()]).map(|patches| patches.len());
    assert_eq!(chosen("raft/figure8-rule-missing"), Ok(1));
    assert_eq!(chosen("figure8-rule-missing"), Ok(1));
    assert!(chosen("raft").is_ok_and(|count| count > 1));
    assert!(chosen("labs-1-3/").is_ok_and(|count| count > 1));
    assert_eq!(chosen("labs-1-3/clients-share-an-identity"), Ok(1));
    let refusal = chosen("figure8-rule-mising").expect_err("no such mutant");
    assert!(refusal.contains("did you mean raft/figure8-rule-missing?"), "{refusal}");
}

#[test]
fn a_trace_in_which_nothing_is_found_is_reported() {
    let mutants = mutants();
    let known = mutants
        .iter()
        .find(|patch| patch.first_bad.is_some())
        .expect("some first wrong events are known");
    let unknown = mutants.iter().find(|patch| patch.first_bad.is_none()).expect("and some are not");
    let says = |patch: &Patch, said: Option<&str>| {
        let (test, part, message) = (String::new(), String::new(), String::new());
        let first_bad = said.map(str::to_owned);
        patch.is_named_by(&Detection {
            test,
            part,
            kind: Kind::Official,
            early: false,
            seed: 1,
            seeds: 1,
            message,
            first_bad,
        })
    };
    assert!(
        says(known, known.first_bad.as_deref())
            && says(unknown, Some("here the test noticed: no leader"))
    );
    assert!(!says(known, Some("here the test noticed: no leader")), "another event is named");
    assert!(!says(known, Some("")) && !says(unknown, Some("")), "nothing is found");
    assert!(says(unknown, None), "a run on the real clock has no trace");
}

/// Goal: results are reused, and two invocations do not interfere. Method: publish a result and
/// look it up, then try to open the results while they are locked.
#[test]
fn results_are_known_to_the_next_call_and_only_one_is_at_work() {
    let (root, mutants) = (tempfile::tempdir().expect("a folder"), mutants());
    fs::create_dir_all(root.path().join(FOLDER)).expect("a folder");
    let undetected = Verdict::Undetected { seeds: 7 };
    let verdicts =
        Verdicts { all: undetected.clone(), plain: undetected.clone(), official: undetected };
    let (mutant, patch) = (mutants[0].name.clone(), mutants[0].digest());
    let outcome = Outcome { mutant, patch, verdicts, build_seconds: 0.0, seconds: 0.0 };
    results::publish(root.path(), [&outcome].into_iter()).expect("written");
    let Ok(results) = Results::open(root.path()) else { panic!("nobody is at work") };
    assert!(results.known(&mutants[0]).is_some() && results.known(&mutants[1]).is_none());
    let Err(Stop::Refused(reason)) = Results::open(root.path()) else {
        panic!("somebody is at work")
    };
    assert!(reason.contains("another `lab zoo`"), "{reason}");
    drop(results);
    assert!(Results::open(root.path()).is_ok(), "nobody is at work any more");
}

/// Goal: published results stay readable even if types are renamed. Method: read each line, and
/// check that it is written back with the same keys.
#[test]
fn published_results_keep_their_keys() {
    let text = fs::read_to_string(root().join(FOLDER).join("results.jsonl")).expect("it is there");
    for line in text.lines() {
        let outcome: Outcome = serde_json::from_str(line).expect(line);
        let published: serde_json::Value = serde_json::from_str(line).expect(line);
        assert_eq!(serde_json::to_value(outcome).expect(line), published);
    }
}
