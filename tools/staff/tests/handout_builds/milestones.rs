//! Checks `make next` in a whole course, before and after a lab is written.

use milestones::milestones_of;
use staff::handout::Lab;
use test_support::assert_contains_all;

use crate::{
    commands::{check_watch, run_make},
    journey::edit_library,
    play::read,
    warnings::MISTAKES,
    workspace::Workspace,
};

#[track_caller]
fn make_next(workspace: &Workspace, lab: Lab, code: i32, settings: &[&str]) -> String {
    let lab = format!("LAB={}", lab.course_table_entry().label());
    run_make(workspace, code, &[&["next", &lab], settings].concat())
}

/// Checks that a blank lab gets its first task, and reaches no milestone although the labs that it
/// builds on work.
pub(super) fn check_blank_lab(workspace: &Workspace, lab: Lab) {
    let step = lab.course_table_entry().steps().next().expect("every lab has a step");
    let first = &milestones_of(step)[0];
    let (task, section) = (make_next(workspace, lab, 0, &[]), format!("#{}", first.section));
    assert_contains_all(&task, &[&format!("{}\ntask: ", first.title), step.page, &section]);
    let again = make_next(workspace, lab, 0, &[]);
    assert!(again.contains("\ntask: ") && !again.contains("--skip="), "{again}");
    if lab == Lab::MAPREDUCE {
        assert_readme_shows(workspace, &task);
    }
    let mut expected = Vec::new();
    for step in lab.course_table_entry().steps() {
        let own = milestones_of(step).iter().filter(|milestone| !milestone.rules.is_empty());
        expected.extend(own.map(|milestone| format!("FAILED  {}  {}", step.name, milestone.title)));
    }
    let printed = make_next(workspace, lab, 2, &["ARGS=--all", "SEED=1"]);
    assert_eq!(printed.lines().collect::<Vec<_>>(), expected);
}

/// Asserts that our README's first example of output consists of lines of `task`.
fn assert_readme_shows(workspace: &Workspace, task: &str) {
    let readme = read(&workspace.reference.join("README.md"));
    let (_, example) = readme.split_once("```text\n").expect("the README shows a task");
    let lines = example.lines().take_while(|line| *line != "```").filter(|line| *line != "…");
    assert_contains_all(task, &lines.collect::<Vec<_>>());
}

/// Checks that the first task counts as a failed attempt once the code has changed, and that its
/// report repeats the compiler's warning.
pub(super) fn check_failed_attempt(workspace: &Workspace, lab: Lab) {
    edit_library(workspace, lab, |text| text + MISTAKES);
    let warning = format!("compiler warning: {}/src/lib.rs:", lab.folder());
    let screen = make_next(workspace, lab, 2, &[]);
    assert_contains_all(&screen, &["\nmore:   ", "replay: make ", &warning, "`.await`"]);
    let step = lab.course_table_entry().steps().next().expect("every lab has a step");
    let watched = check_watch(workspace, step.name, "SEED=1");
    assert_contains_all(
        &watched,
        &["next is milestone 1 of", milestones_of(step)[0].title, &warning],
    );
}

/// Checks that a solution whose official tests have passed reaches every milestone.
pub(super) fn check_solved_lab(workspace: &Workspace, lab: Lab) {
    assert_contains_all(&make_next(workspace, lab, 0, &[]), &["passes its official tests"]);
}

/// Checks what `make next` says when a solved lab's library is replaced with `blank`.
pub(super) fn check_regression(workspace: &Workspace, lab: Lab, blank: String) {
    edit_library(workspace, lab, |_| blank);
    assert_contains_all(&make_next(workspace, lab, 2, &[]), &["has passed before"]);
}
