//! Keeps the mutants up to date: every patch must apply to the current reference and name tests
//! that exist. Whether the mutants are detected is checked by `make zoo`, which takes hours.

use std::{
    fs,
    path::{Path, PathBuf},
};

use run_protocol::TestKind;
use runner::select::select;
use xtask::targets::REAL_PROGRAMS_FOLDER;

use super::{
    Error, MUTANTS_DIR,
    patch::{self, MutantCategory, MutantDefinition},
    report,
    results::{Detection, MutantOutcome, MutantResultsFile, Verdict, Verdicts},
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
fn every_exercise_describes_a_mutant() {
    let page = fs::read_to_string(workspace_root().join("docs/src/mutation-tests.md"))
        .expect("the page exists");
    let (_, section) = page.split_once("\n## Exercises\n").expect("the page has exercises");
    let exercises: Vec<&str> = section.lines().filter(|row| row.starts_with("| `")).collect();
    assert!(!exercises.is_empty(), "the table of exercises has no rows");
    let format_row = |MutantDefinition { name, title, rule, section, .. }: &MutantDefinition| {
        format!("| `{name}` | {title} | {rule} ({section}) |")
    };
    let rows: Vec<String> = read_all_mutants().iter().map(format_row).collect();
    for exercise in exercises {
        assert!(rows.iter().any(|row| row == exercise), "no mutant matches {exercise}");
    }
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
        assert!(
            !patch.required_programs().is_empty(),
            "{}: the mutant's `tests` match no part of any lab",
            patch.name
        );
        if patch.is_in_real_workspace() {
            // The suites of that workspace are not built here, so search their tables.
            let real = workspace_root().join(REAL_PROGRAMS_FOLDER);
            for name in &patch.expect {
                let exists = all.iter().any(|case| case.name == name)
                    || contains_text(&real, &format!("Extra {name:?}"));
                assert!(exists, "{}: there is no test {name}", patch.name);
            }
        } else {
            let relevant =
                select(&all, &patch.tests, true).unwrap_or_else(|e| panic!("{}: {e}", patch.name));
            for name in &patch.expect {
                let exists = relevant.iter().any(|case| case.name == name);
                assert!(exists, "{}: `expect` lists {name}, but `tests` omits it", patch.name);
            }
        }
        // `expect` must be empty exactly if the mutant is harmless or is marked as `uncaught`.
        let must_be_empty = patch.group == MutantCategory::Harmless || patch.uncaught.is_some();
        assert_eq!(patch.expect.is_empty(), must_be_empty, "{}", patch.name);
    }
}

/// Returns whether the crate's sources define a function with this test's name.
fn has_unit_test(krate: &Path, test: &str) -> bool {
    let name = test.rsplit("::").next().unwrap_or_default();
    contains_text(&workspace_root().join(krate), &format!("fn {name}("))
}

/// Returns whether `text` occurs in this file, or in a file below this folder.
fn contains_text(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(_) if path.ends_with("target") => false,
        Ok(entries) => entries.flatten().any(|entry| contains_text(&entry.path(), text)),
        Err(_) => fs::read_to_string(path).is_ok_and(|contents| contents.contains(text)),
    }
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

#[test]
fn a_result_is_reused_only_if_the_mutant_is_unchanged() {
    let (root, all) = (tempfile::tempdir().expect("a folder can be created"), read_all_mutants());
    let open = || MutantResultsFile::open(root.path()).expect("the results are not locked");
    let outdated = MutantOutcome { patch: "another digest".into(), ..undetected_outcome(&all[1]) };
    for outcome in [undetected_outcome(&all[0]), outdated] {
        open().add(outcome).expect("the result can be written");
    }
    let results = open();
    assert!(results.get(&all[0]).is_some() && results.get(&all[1]).is_none());
}

#[test]
fn a_second_invocation_is_locked_out() {
    let root = tempfile::tempdir().expect("a folder can be created");
    let results = MutantResultsFile::open(root.path()).expect("the results are not locked");
    assert!(matches!(MutantResultsFile::open(root.path()), Err(Error::Locked(_))));
    drop(results);
    assert!(MutantResultsFile::open(root.path()).is_ok(), "the lock was released");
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
fn the_table_shows_no_verdict_for_tests_that_did_not_run() {
    let mutant = &read_all_mutants()[0];
    let mut outcome = undetected_outcome(mutant);
    outcome.verdicts.official = Verdict::Undetected { seeds: 0 };
    let table = report::markdown_table(&[(mutant, outcome)]);
    assert!(table.ends_with("| undetected after 7 seeds |  |\n"), "{table}");
}
