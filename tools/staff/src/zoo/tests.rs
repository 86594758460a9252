//! Keeps the mutants up to date: every patch must apply to the current reference and name tests
//! that exist. Whether the mutants are detected is checked by `make zoo`, which takes hours.

use std::{
    fs,
    path::{Path, PathBuf},
};

use protocol::TestKind;
use runner::select::select;

use super::{
    Error, MUTANTS_DIR,
    page::{self, EXERCISE_MUTANTS},
    patch::{self, MutantCategory, MutantDefinition},
    results::{self, Detection, MutantOutcome, MutantResultsFile, Verdict, Verdicts},
};

fn workspace_root() -> PathBuf {
    handout::find_workspace_root().expect("the tests run in the workspace")
}

fn read_all_mutants() -> Vec<MutantDefinition> {
    patch::read_all(&workspace_root().join(MUTANTS_DIR)).expect("every mutant can be read")
}

#[test]
fn every_patch_applies_to_the_reference() {
    let stale: Vec<String> = read_all_mutants()
        .iter()
        .filter_map(|patch| Some(patch.changed_files(&workspace_root()).err()?.to_string()))
        .collect();
    assert!(stale.is_empty(), "{}", stale.join("\n"));
}

#[test]
fn every_exercise_is_a_mutant() {
    let mutants = read_all_mutants();
    let exists = |name: &&str| mutants.iter().any(|patch| patch.name == *name);
    let missing: Vec<_> = EXERCISE_MUTANTS.iter().filter(|name| !exists(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn mutants_refer_only_to_existing_tests() {
    let all = test_support::all_test_cases();
    for patch in read_all_mutants() {
        if let Some(krate) = patch.unit_test_crate() {
            for test in &patch.expect {
                assert!(has_unit_test(krate, test), "{}: there is no unit test {test}", patch.name);
            }
            let must_be_empty = patch.uncaught.is_some() || patch.script.is_some();
            assert_eq!(patch.expect.is_empty(), must_be_empty, "{}", patch.name);
            continue;
        }
        let relevant =
            select(&all, &patch.tests, true).unwrap_or_else(|e| panic!("{}: {e}", patch.name));
        assert!(
            !patch.required_programs().is_empty(),
            "{}: the mutant's `tests` match no part of any lab",
            patch.name
        );
        for name in &patch.expect {
            let exists = relevant.iter().any(|case| case.name == name);
            assert!(exists, "{}: `expect` lists {name}, but `tests` omits it", patch.name);
        }
        // `expect` must be empty exactly if the mutant is harmless or is marked as `uncaught`.
        let must_be_empty = patch.group == MutantCategory::Harmless || patch.uncaught.is_some();
        assert_eq!(patch.expect.is_empty(), must_be_empty, "{}", patch.name);
    }
}

/// Returns whether the crate's sources define a function with this test's name.
fn has_unit_test(krate: &Path, test: &str) -> bool {
    fn contains_function(path: &Path, function: &str) -> bool {
        match fs::read_dir(path) {
            Ok(entries) => {
                entries.flatten().any(|entry| contains_function(&entry.path(), function))
            }
            Err(_) => fs::read_to_string(path).is_ok_and(|text| text.contains(function)),
        }
    }
    let name = test.rsplit("::").next().unwrap_or_default();
    contains_function(&workspace_root().join(krate), &format!("fn {name}("))
}

#[test]
fn mutants_are_selected_by_name_or_folder() {
    let mutants = read_all_mutants();
    let count_selected = |name: &str| {
        patch::select_mutants(&mutants, &[name.to_owned()]).map(|patches| patches.len())
    };
    assert_eq!(count_selected("raft/figure8-rule-missing").ok(), Some(1));
    assert_eq!(count_selected("figure8-rule-missing").ok(), Some(1));
    assert!(count_selected("raft").is_ok_and(|count| count > 1));
    assert!(count_selected("labs-1-3/").is_ok_and(|count| count > 1));
    assert_eq!(count_selected("labs-1-3/clients-share-an-identity").ok(), Some(1));
    let message =
        count_selected("figure8-rule-mising").expect_err("the name is misspelled").to_string();
    assert!(message.contains("did you mean raft/figure8-rule-missing?"), "{message}");
}

#[test]
fn the_first_bad_event_must_match_the_one_that_the_mutant_declares() {
    let mutants = read_all_mutants();
    let known = mutants
        .iter()
        .find(|patch| patch.first_bad.is_some())
        .expect("some mutants declare `first_bad`");
    let unknown = mutants
        .iter()
        .find(|patch| patch.first_bad.is_none())
        .expect("some mutants omit `first_bad`");
    let accepts = |patch: &MutantDefinition, reported: Option<&str>| {
        let (test, part, message) = (String::new(), String::new(), String::new());
        let first_bad = reported.map(str::to_owned);
        patch.is_expected_first_bad_event(&Detection {
            test,
            part,
            kind: TestKind::Official,
            early: false,
            seed: 1,
            seeds: 1,
            message,
            first_bad,
        })
    };
    assert!(
        accepts(known, known.first_bad.as_deref())
            && accepts(unknown, Some("here the test noticed: no leader"))
    );
    assert!(
        !accepts(known, Some("here the test noticed: no leader")),
        "a report of the wrong event must be rejected"
    );
    assert!(
        !accepts(known, Some("")) && !accepts(unknown, Some("")),
        "an empty report must be rejected"
    );
    assert!(accepts(unknown, None), "a run on the real clock needs no report, as it has no trace");
}

/// Returns a result in which no test detected the present version of this mutant.
fn undetected_outcome(definition: &MutantDefinition) -> MutantOutcome {
    let undetected = Verdict::Undetected { seeds: 7 };
    let verdicts =
        Verdicts { all: undetected.clone(), plain: undetected.clone(), official: undetected };
    let (mutant, patch) = (definition.name.clone(), definition.content_hash());
    MutantOutcome { mutant, patch, verdicts, build_seconds: 0.0, seconds: 0.0, tested_at: None }
}

/// Renaming something in the reference changes many mutants, and running them again takes hours.
#[test]
fn an_outdated_result_is_shown_with_a_label_but_is_not_reused() {
    let (root, mutant) =
        (tempfile::tempdir().expect("a folder can be created"), &read_all_mutants()[0]);
    let mut results = MutantResultsFile::open(root.path()).expect("the results are not locked");
    let outdated = MutantOutcome { patch: "another digest".into(), ..undetected_outcome(mutant) };
    let describe_latest = |results: &MutantResultsFile| {
        let outcome = results.latest(mutant).expect("there is a result");
        [page::format_outcome_line(mutant, &outcome), page::summary(&[(mutant, outcome)])]
    };
    let has_label = |text: &String| text.contains("for an earlier version");

    results.add(outdated.clone()).expect("the result can be written");
    assert!(results.get(mutant).is_none());
    assert!(describe_latest(&results).iter().all(has_label));
    assert!(describe_latest(&results)[1].starts_with("0 of 0 mutants"), "it is not counted");

    results.add(undetected_outcome(mutant)).expect("the result can be written");
    results.add(outdated).expect("the result can be written");
    assert!(!describe_latest(&results).iter().any(has_label), "a current result is preferred");
}

/// Results are reused, and two invocations do not interfere. The test publishes a result and looks
/// it up, then tries to open the results while they are locked.
#[test]
fn published_results_are_reused_and_a_second_invocation_is_locked_out() {
    let (root, mutants) =
        (tempfile::tempdir().expect("a folder can be created"), read_all_mutants());
    fs::create_dir_all(root.path().join(MUTANTS_DIR)).expect("a folder can be created");
    let outcome = undetected_outcome(&mutants[0]);
    results::publish(root.path(), [&outcome].into_iter()).expect("the results can be written");
    let results = MutantResultsFile::open(root.path()).expect("the results are not locked");
    assert!(results.get(&mutants[0]).is_some() && results.get(&mutants[1]).is_none());
    assert!(matches!(MutantResultsFile::open(root.path()), Err(Error::Locked(_))));
    drop(results);
    assert!(MutantResultsFile::open(root.path()).is_ok(), "the lock was released");
}

/// Published results stay readable even if types are renamed. The test reads each line, and checks
/// that it is written back with the same keys.
#[test]
fn published_results_are_written_back_with_the_same_json_keys() {
    let text = fs::read_to_string(workspace_root().join(MUTANTS_DIR).join("results.jsonl"))
        .expect("the results file exists");
    for line in text.lines() {
        let outcome: MutantOutcome = serde_json::from_str(line).expect(line);
        let published: serde_json::Value = serde_json::from_str(line).expect(line);
        assert_eq!(serde_json::to_value(outcome).expect(line), published);
    }
}

#[test]
fn missing_results_are_refreshed_first_and_then_the_oldest() {
    let (root, all) = (tempfile::tempdir().expect("a folder can be created"), read_all_mutants());
    let mut results = MutantResultsFile::open(root.path()).expect("the results are not locked");
    for (mutant, tested_at) in all.iter().zip([Some(20), None, Some(10)]) {
        let outcome = MutantOutcome { tested_at, ..undetected_outcome(mutant) };
        results.add(outcome).expect("the result can be written");
    }
    let mut mutants: Vec<_> = all.iter().take(4).collect();
    results.sort_for_refresh(&mut mutants);
    let names: Vec<_> = mutants.iter().map(|mutant| &mutant.name).collect();
    assert_eq!(names, [3, 1, 2, 0].map(|index| &all[index].name));
}

#[test]
fn the_page_counts_only_current_results_of_existing_tests() {
    const PAGE: &str = "docs/src/mutation-tests.md";
    let (all, cases) = (read_all_mutants(), test_support::all_test_cases());
    let with_mutant = |outcome: MutantOutcome| {
        Some((all.iter().find(|patch| outcome.is_current(patch))?, outcome))
    };
    let rows: Vec<_> =
        results::read_published(&workspace_root()).into_iter().filter_map(with_mutant).collect();
    let is_gone = |patch: &MutantDefinition, verdict: &Verdict| {
        let Verdict::Detected(Detection { test, .. }) = verdict else { return false };
        match patch.unit_test_crate() {
            Some(krate) => patch.script.is_none() && !has_unit_test(krate, test),
            None => cases.iter().all(|case| case.name != test),
        }
    };
    let stale = rows.iter().filter(|(patch, MutantOutcome { verdicts, .. })| {
        is_gone(patch, &verdicts.all) || is_gone(patch, &verdicts.plain)
    });
    let stale: Vec<_> = stale.map(|(patch, _)| &patch.name).collect();
    assert!(stale.is_empty(), "results.jsonl names tests that do not exist for {stale:?}");
    let published = fs::read_to_string(workspace_root().join(PAGE)).expect("the page exists");
    assert!(
        published == page::render_markdown_page(&rows, &all),
        "the page is outdated; run: make zoo ARGS='--known --markdown {PAGE}'"
    );
}
