//! Checks which tests fail in a handout, and how the failures are reported.

use std::fs;

use regex_lite::Regex;
use serde_json::Value;
use staff::handout::{HandoutScope, HandoutStyle, KvraftKind, Lab};
use test_support::output_to_string;

use crate::workspace::Workspace;

/// The maximum length of a failure report in lines, because a student will not read a longer one.
const REPORT_LINES_MAX: usize = 40;

/// Runs the tests of the handout's lab, and checks each result. Returns a failed run of the first
/// part, on the virtual clock if possible.
pub(super) fn run_tests_and_check_results(workspace: &Workspace, scope: &HandoutScope) -> Value {
    let (lab, parts) = (scope.lab(), scope.parts());
    // With `--kvraft=course` the earlier services are not the reference's, so they are tested too.
    let is_other_code = |lab: &Lab| scope.kvraft_kind() == KvraftKind::Course && *lab != Lab::RAFT;
    let earlier = lab.prerequisites().filter(is_other_code).map(Lab::name);
    let parts_of = |name| Lab::named(name).map_or(vec![name], |lab| lab.parts().to_vec());
    // HANDOUT.md promises that `make test-labgob` passes.
    let patterns: Vec<&str> = earlier.chain(["labgob", lab.name()]).flat_map(parts_of).collect();
    let runs = run_tests_once(workspace, &patterns);
    let (to_be_written, finished): (Vec<_>, Vec<_>) =
        runs.iter().partition(|run| parts.iter().any(|part| run["part"] == **part));
    for run in &finished {
        assert_eq!(run["status"], "passed", "{}: {run:#}", parts[0]);
    }
    assert!(!finished.is_empty(), "{}: nothing else was run", parts[0]);
    for part in parts {
        let first = to_be_written.iter().find(|run| run["part"] == **part);
        let first = first.unwrap_or_else(|| panic!("{part}: nothing was run"));
        assert_eq!(first["status"], "failed", "{part}: {first:#}");
    }
    for run in &to_be_written {
        match scope.style() {
            // The next two tests restart no server, so they reach no `todo!`. The second still
            // fails, because it needs the fast backup that students write in 2C.
            HandoutStyle::Guided if parts[0] == "2C" && run["test"] == "TestUnreliableAgree2C" => {
                assert_eq!(run["status"], "passed", "{run:#}");
            }
            HandoutStyle::Guided
                if parts[0] == "2C" && run["test"] == "TestFigure8Unreliable2C" =>
            {
                assert_fails_in_test_assertion(run);
            }
            HandoutStyle::Guided
                if parts[0] == "2C" && restarts_by_chance(run) && run["status"] == "passed" => {}
            HandoutStyle::Guided => assert_fails_in_todo(workspace, lab, run),
            HandoutStyle::Blank if run["status"] == "passed" => {}
            // The blank crates that are new in Spring 2026 leave their methods as `todo!`.
            HandoutStyle::Blank
                if !lab.first_lab_with_same_solution().has_guided_style()
                    && run["failure"]["kind"] == "panic" =>
            {
                assert_fails_in_todo(workspace, lab, run);
            }
            HandoutStyle::Blank => assert_fails_in_test_assertion(run),
        }
    }
    let of_first_part =
        || to_be_written.iter().filter(|run| run["part"] == *parts[0] && run["status"] == "failed");
    let failed = of_first_part().find(|run| run["clock"] == "virtual").or(of_first_part().next());
    (*failed.expect("a test of the first part should have failed")).clone()
}

/// Runs the tests with one seed, which is enough to check a handout's contents. This seed crashes
/// no server in `TestReliableChurn2C`.
fn run_tests_once(workspace: &Workspace, patterns: &[&str]) -> Vec<Value> {
    let output =
        workspace.run_lab(&[&["test", "--format=jsonl", "--seed=2613355788"], patterns].concat());
    let printed = output_to_string(&output.stdout);
    let lines =
        printed.lines().map(|line| serde_json::from_str::<Value>(line).expect("a line of JSON"));
    lines.filter(|line| line["status"].is_string()).collect()
}

/// Returns whether this test of 2C restarts servers at random. One run in ninety restarts none.
fn restarts_by_chance(run: &Value) -> bool {
    ["TestReliableChurn2C", "TestUnreliableChurn2C"].iter().any(|name| run["test"] == *name)
}

/// Asserts that the run failed in a `todo!` of the lab, and that the failure gives its location.
fn assert_fails_in_todo(workspace: &Workspace, lab: Lab, run: &Value) {
    let failure = &run["failure"];
    let message = failure["message"].as_str().unwrap_or_default();
    // A guided handout's message also names the part to which the function belongs.
    let names_part = |rest: &str| {
        !lab.has_guided_style()
            || lab.parts().iter().any(|part| rest.starts_with(&format!(": Lab {part}: ")))
    };
    let is_todo = failure["kind"] == "panic"
        && message.strip_prefix("not yet implemented").is_some_and(names_part);
    assert!(is_todo, "{run:#}");
    let file = failure["file"].as_str().unwrap_or_default();
    let text = fs::read_to_string(workspace.folder.join(file)).unwrap_or_default();
    let line =
        failure["line"].as_u64().and_then(|line| text.lines().nth(usize::try_from(line).ok()? - 1));
    let is_there =
        file.starts_with(lab.folder()) && line.is_some_and(|line| line.contains("todo!("));
    assert!(is_there, "{file} has no todo! there: {run:#}");
}

/// Asserts that one of the test's own checks failed, because an empty implementation must not
/// panic or hang.
fn assert_fails_in_test_assertion(run: &Value) {
    assert_eq!(run["failure"]["kind"], "check", "{run:#}");
}

/// Asserts that the report of a failed test is short. In a guided handout it must also name the
/// unwritten function exactly once.
pub(super) fn assert_report_is_concise(scope: &HandoutScope, test: &str, report: &str) {
    assert!(report.lines().count() <= REPORT_LINES_MAX, "{test}: a long report\n{report}");
    if scope.style() == HandoutStyle::Guided {
        let location = format!(
            r"(?m)^    {}/src/[\w/]+\.rs:\d+: not yet implemented: Lab ",
            scope.lab().folder()
        );
        let location = Regex::new(&location).expect("a valid expression");
        assert!(location.is_match(report), "{test}: no {location} in\n{report}");
        assert_eq!(
            report.matches("not yet implemented").count(),
            1,
            "{test}: reported more than once\n{report}"
        );
    }
}
