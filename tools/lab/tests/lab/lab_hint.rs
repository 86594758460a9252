//! End-to-end tests of `lab hint`.

use std::collections::BTreeSet;

use run_protocol::{
    TestKind,
    course::{Edition, edition_of},
};
use test_support::{
    LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code,
    run_lab_expecting_refusal,
};

#[test]
fn a_hint_is_shown_one_level_at_a_time() {
    let first = run_lab_expecting_code(0, &["hint", "TestGOB"]);
    assert_contains_all(
        &first,
        &["labgob TestGOB", "1. what it checks", "next: make hint TEST=TestGOB LEVEL=2"],
    );
    assert!(!first.contains("2. what"), "one level at a time:\n{first}");
    assert_contains_all(
        &run_lab_expecting_code(0, &["hint", "labgob", "--level", "all"]),
        &["TestCapital", "3. where to read about it"],
    );
    // Hints cover the whole course whichever suites are built, including names that occur twice.
    assert_contains_all(
        &run_lab_expecting_code(0, &["hint", "4A/TestBasic", "--level", "3"]),
        &["4A TestBasic", "Lab 4 page"],
    );
    assert_contains_all(
        &run_lab_expecting_code(0, &["hint", "labrpc/TestBasic"]),
        &["next: make hint TEST=labrpc/TestBasic LEVEL=2"],
    );
}

#[test]
fn asking_for_a_missing_hint_is_an_error() {
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["hint", "TestFigure9"]),
        &["no official test matches", "TestFigure82C"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["hint", "TestCarelessCode"]),
        &["careless_code"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["hint", "TestGOB", "--level", "4"]),
        &["Usage: lab hint"],
    );
    assert_contains_all(&run_lab_expecting_refusal(2, &["hint"]), &["Usage: lab hint"]);
    run_lab_expecting_refusal(2, &["hint", "TestFigure8("]);
}

#[test]
fn the_hint_for_an_extra_test_states_the_goal_of_the_test() {
    let lab = LabRunner::new();
    let mut command = lab.command(&["hint", "TestGetAtOldLeader3A"]);
    let output =
        command.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("lab can be started");
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}");
    assert_contains_all(
        &printed,
        &[
            "3A TestGetAtOldLeader3A (an extra test",
            "Goal: a leader that has been replaced",
            "fn get_at_old_leader_3a",
        ],
    );
}

#[test]
fn the_hint_for_a_step_lists_its_extra_tests_under_the_names_of_its_edition() {
    let hint = |pattern: &str| {
        let mut command = LabRunner::new().command(&["hint", pattern]);
        let output = command.current_dir(env!("CARGO_MANIFEST_DIR")).output();
        output_to_string(&output.expect("lab can be started").stdout)
    };
    for (pattern, part, step) in [("2B", "2B", "2B"), ("2026-3B", "raft1", "3B")] {
        let printed = hint(pattern);
        // The example of a user's own test is listed whether or not it has been built.
        let is_ours = |name: &&str| !name.starts_with("Mine");
        let listed = printed.lines().filter_map(|line| line.strip_prefix("  Test")).filter(is_ours);
        let cases = test_support::all_test_cases();
        let extra = cases.iter().filter(|case| {
            matches!(case.kind, TestKind::Extra | TestKind::Threaded)
                && case.part == part
                && case.name.ends_with(step)
        });
        let extra = extra.filter_map(|case| case.name.strip_prefix("Test")).filter(is_ours);
        assert_eq!(listed.collect::<BTreeSet<_>>(), extra.collect(), "{printed}");
        assert_contains_all(&printed, &["Goal: a request that arrives after a later one"]);
    }
    assert_contains_all(&hint("mr"), &["  TestLateMapReport\n"]);
    assert!(!hint("TestRejoin2B").contains("extra tests"), "one test has no list");
}

/// Compares the hints with the suites' tests, part by part and function by function.
#[test]
fn hints_and_official_tests_correspond_one_to_one() {
    let all = test_support::all_test_cases();
    let official: Vec<_> = all.iter().filter(|case| case.kind == TestKind::Official).collect();
    let parts: BTreeSet<&str> = official.iter().map(|case| case.part).collect();
    for part in parts {
        let printed = run_lab_expecting_code(0, &["hint", part]);
        let is_heading = |line: &&str| line.starts_with(part) && !line.starts_with(' ');
        let hinted: Vec<&str> = printed.lines().filter(is_heading).collect();
        let of_part = official.iter().filter(|case| case.part == part);
        assert_eq!(hinted, of_part.map(|case| format!("{part} {}", case.name)).collect::<Vec<_>>());
    }
    // Look up only the hints of 2022 by function name, because those of 2026 can be found only by
    // the test's name.
    for case in official.iter().filter(|case| edition_of(case.part) == Edition::Spring2022) {
        assert_contains_all(
            &run_lab_expecting_code(0, &["hint", case.function_name()]),
            &[&format!("{} {}\n", case.part, case.name)],
        );
    }
}

/// Every extra test has a hint, which can be found by its name and by its function.
#[test]
fn every_extra_test_has_a_hint() {
    let hint = |pattern: &str| {
        let mut command = LabRunner::new().command(&["hint", pattern]);
        // Run inside the workspace, because the hints of extra tests are read from the sources.
        let output =
            command.current_dir(env!("CARGO_MANIFEST_DIR")).output().expect("lab can be started");
        (output.status.code(), output_to_string(&output.stdout))
    };
    let listing = Edition::ALL.map(|edition| hint(edition.year()).1).concat();
    let (cases, mut asked_parts) = (test_support::all_test_cases(), BTreeSet::new());
    for case in cases.iter().filter(|case| {
        matches!(case.kind, TestKind::Threaded | TestKind::Extra | TestKind::Scenario)
    }) {
        // Starting `lab hint` for every test is slow. Skip a test whose goal is in `listing`,
        // unless it is the first of its part or its name could also select another test.
        let is_listed = listing.contains(&format!("\n  {}\n     Goal: ", case.name));
        let is_unique = cases.iter().filter(|other| other.name.contains(case.name)).count() == 1;
        if !asked_parts.insert(case.part) && is_listed && is_unique {
            continue;
        }
        // Both editions have a `TestPlay3A`.
        let part = if case.part == "raft1" { "raft1/" } else { "" };
        let (code, printed) = hint(&format!("{part}{}", case.name));
        assert_eq!(code, Some(0), "{} has no goal", case.name);
        assert_contains_all(
            &printed,
            &[&format!(
                "{} {} (an extra test, which has only this one hint)",
                case.part, case.name
            )],
        );
        assert!(printed.len() > 120, "{}: {printed}", case.name);
    }
    assert_eq!(hint("careless_code"), hint("TestCarelessCode"));
    assert_eq!(hint("TestCarelessCod").0, Some(4), "no extra test has this name");
}
