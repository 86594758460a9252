//! End-to-end tests of `lab scenario`.

use std::{
    fs,
    path::Path,
    process::{Command, Output},
};

use regex_lite::Regex;
use run_protocol::TestKind;
use tempfile::TempDir;

/// Runs `lab scenario` with these arguments in `folder`.
fn run_lab_scenario(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(test_support::lab_program_path());
    command.arg("scenario").args(arguments).current_dir(folder).env("TMPDIR", folder);
    command.output().expect("lab can be run")
}

/// Creates a temporary folder.
fn temporary_folder() -> TempDir {
    tempfile::tempdir().expect("a folder can be made")
}

fn bytes_to_string(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Returns the names of all scenarios.
fn scenario_names() -> Vec<String> {
    let output = run_lab_scenario(temporary_folder().path(), &[]);
    assert_eq!(output.status.code(), Some(0), "{}", bytes_to_string(&output.stderr));
    let list = bytes_to_string(&output.stdout);
    assert!(
        list.lines().all(|line| line.contains(['?'])),
        "every line should contain a question:\n{list}"
    );
    list.lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

/// Each scenario writes its trace and page to the paths that it prints, and the command that it
/// suggests shows some events.
#[test]
fn every_scenario_writes_a_trace_and_an_html_page() {
    let names = scenario_names();
    let cases =
        test_support::all_test_cases().into_iter().filter(|case| case.kind == TestKind::Scenario);
    assert_eq!(names.len(), cases.count(), "{names:?}");
    let scene = Regex::new(r"(?m)^ +\d+\.\d{3} s  \S").expect("a regular expression");
    for name in names {
        let folder = temporary_folder();
        let output = run_lab_scenario(folder.path(), &[&name, "--out", "kept.html"]);
        let printed = bytes_to_string(&output.stdout);
        assert_eq!(
            output.status.code(),
            Some(0),
            "{name}:\n{printed}{}",
            bytes_to_string(&output.stderr)
        );
        assert!(scene.find_iter(&printed).count() >= 4, "{name} prints too little:\n{printed}");
        assert!(printed.contains("Answer: ") && printed.contains("page:   kept.html"), "{printed}");
        let page = fs::read_to_string(folder.path().join("kept.html")).expect("the page is there");
        assert!(page.starts_with("<!DOCTYPE html>"), "{name}: no page");
        let look = printed.lines().last().expect("a line");
        let topics = look.strip_prefix("events: make logs FILE=kept.jsonl ARGS='--topic ");
        let topics = topics.unwrap_or_else(|| panic!("{look}")).trim_end_matches('\'');
        let shown = Command::new(test_support::lab_program_path())
            .args(["logs", "kept.jsonl", "--topic", topics])
            .current_dir(folder.path())
            .output()
            .expect("lab can be run");
        let shown = bytes_to_string(&shown.stdout);
        assert!(shown.contains("scene") && shown.lines().count() > 10, "{look}:\n{shown}");
    }
}

/// The same seed gives the same output, and another seed gives different output.
#[test]
fn the_seed_determines_the_output() {
    let folder = temporary_folder();
    let play = |seed| {
        bytes_to_string(&run_lab_scenario(folder.path(), &["two-leaders", "--seed", seed]).stdout)
    };
    assert_eq!(play("7"), play("7"));
    assert_ne!(play("7"), play("8"));
    assert!(play("7").contains("(seed 7, virtual clock)"));
}

#[test]
fn invalid_arguments_are_refused() {
    let folder = temporary_folder();
    let refused = |code: i32, arguments: &[&str], words: &str| {
        let output = run_lab_scenario(folder.path(), arguments);
        let complaint = bytes_to_string(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {complaint}");
        assert!(complaint.contains(words), "{arguments:?}: {complaint}");
    };
    refused(4, &["two-leader"], "did you mean: two-leaders?");
    refused(
        4,
        &["TestBasicAgree2B"],
        "`TestBasicAgree2B`\n  scenarios in this build: crash-after-commit",
    );
    refused(2, &["two-leaders", "--seed", "x"], "--seed");
    fs::write(folder.path().join("file"), "").expect("it can be written");
    refused(2, &["two-leaders", "--out", "file/x"], "cannot write the trace to file/x.jsonl");
    refused(2, &["two-leaders", "again"], "Usage: lab scenario");
}
