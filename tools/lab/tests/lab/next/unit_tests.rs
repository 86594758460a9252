//! Tests how `lab next` uses the unit tests of a guided lab. They are real, but the simulation is a
//! stand-in, and so is cargo, which only calls the compiler.

use std::{fs, os::unix::fs::PermissionsExt, process::Command};

use progress::{Mark, Standing};
use test_support::{assert_contains_all, unwrapped};

use super::stand_in::{RAFT, Workspace, rule_of_milestone, source};
use crate::failure_messages::last_screen;

const CARGO: &str = r#"#!/bin/sh
rustc --test --edition=2024 --cap-lints=allow raft/tests/milestones/main.rs -o unit-tests \
    --remap-path-prefix=raft/tests/milestones/../..=raft &&
    echo '{"profile":{"test":true},"executable":"'"$PWD"'/unit-tests"}'
"#;

const TESTS: &str = r#"#[path = "../../src/rules.rs"]
mod rules;

// milestone: 2A ask-for-votes: next_deadline, tick
/// The deadline follows the tick.
#[test]
fn indirect() {
    assert_eq!(rules::next_deadline(), 2, "the deadline");
}

// milestone: 2A ask-for-votes: tick
/// A tick adds one.
#[test]
fn direct() {
    println!("input: now = 1");
    assert_eq!(rules::tick(1), 2, "the time");
}

// milestone: 2A win-an-election: observe_term
/// A newer term is adopted.
#[test]
fn later() {
    assert_eq!(rules::observe_term(), (), "nothing");
    assert_eq!(rules::TERM.get(), 1, "the term");
}
"#;

const TODO: &str = "todo!(\"Lab 2A: write `tick`\")";

fn guided_workspace() -> Workspace {
    let workspace = Workspace::new(false);
    workspace.write("Cargo.toml", "metadata = { lab = \"2\", style = \"guided\" }");
    workspace.write("raft/tests/milestones/main.rs", TESTS);
    workspace.write("cargo", CARGO);
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(workspace.root().join("cargo"), executable).expect("the file is ours");
    workspace
}

/// Gives `tick` and `observe_term` these bodies. The simulation has the results in `runs`.
fn edit(workspace: &Workspace, tick: &str, observe_term: &str, runs: &str) {
    let rules = format!(
        "pub fn tick(now: u8) -> u8 {{\n    {tick}\n}}\n\
         pub fn next_deadline() -> u8 {{\n    tick(1)\n}}\n\
         pub fn observe_term() {{\n    {observe_term}\n}}\n\
         pub fn become_leader_if_elected() {{\n}}\n\
         thread_local!(pub static TERM: std::cell::Cell<u8> = 0.into());\n"
    );
    workspace.write("raft/src/rules.rs", &rules);
    workspace.edit(RAFT, &format!("{runs}# {tick} {observe_term}\n"));
}

#[test]
fn a_slip_is_named_before_any_simulation_and_an_unwritten_function_gets_its_task() {
    let (workspace, (first, _, test)) = (guided_workspace(), rule_of_milestone(0));
    edit(&workspace, TODO, "", "");
    let task = workspace.expect(0, "next 2A");
    assert_contains_all(
        &task,
        &["\n2A.1 ", "begin:  the `todo!` of `tick` in raft/src/rules.rs:2\n"],
    );

    edit(&workspace, "dbg!(now) + 2", "", "");
    let warning = format!("raft {RAFT}:3: futures do nothing unless you `.await` or poll them\n");
    let (status, screen) = workspace.run_after_compiler_warnings("next 2A", &warning);
    assert_eq!(status, Some(1), "{screen}");
    assert_contains_all(
        &unwrapped(&last_screen(&screen)),
        &[
            "broken: A tick adds one. function: `tick` in raft/src/rules.rs:1 input: now = 1 \
             checked: the time expected: 2 actual: 3 printed: ",
            "lib.rs:3 does nothing, because it lacks an `.await`",
            "hint: make hint TEST=TestAsksForVotes2A more: ",
        ],
    );
    let replay = "replay: cargo test -p raft --test=milestones ";
    assert_contains_all(&workspace.full_report(&screen), &[replay, "--skip=unit-tests"]);
    assert_eq!(workspace.seeds_of(&test), [0; 0]);

    edit(&workspace, "now + 1", "", "");
    let task = workspace.expect(0, "next 2A");
    assert_contains_all(&task, &["new:    [x] 2A.1 ", "the placeholder of `observe_term`"]);
    for (comment, is_offered) in [("// Not yet.", false), ("// Never.", true)] {
        edit(&workspace, "now + 1", comment, "");
        let task = workspace.expect(0, "next 2A");
        assert_eq!(task.contains("--skip=unit-tests"), is_offered, "{task}");
    }

    // The slip in the new function also breaks the runs of the first milestone.
    edit(&workspace, "now + 1", "TERM.set(7);", &source("*", "fail"));
    assert_contains_all(&workspace.expect(1, "next 2A"), &["`observe_term` in ", "\n2A.2 "]);

    edit(&workspace, "[0][now as usize]", "TERM.set(1);", "");
    let screen = unwrapped(&workspace.expect(1, "next 2A"));
    assert_contains_all(&screen, &["a panic in `tick`", "out of bounds", "has passed before"]);
    assert_eq!(workspace.progress().standing_of_milestone(first), Standing::Open);

    edit(&workspace, "todo!()", "TERM.set(1);", "");
    assert_contains_all(&workspace.expect(1, "next 2A"), &["not yet implemented", "passed before"]);

    for command in ["next 2A --skip=unit-tests", "next 2A"] {
        assert_contains_all(&workspace.expect(0, command), &["all 6 milestones reached"]);
    }
}

#[test]
fn a_function_that_is_written_early_hides_no_earlier_task_but_explains_a_failure() {
    let first = rule_of_milestone(0).2;
    for (result, code, expected) in [("todo", 0, "\nbegin: "), ("fail", 1, "`observe_term` in ")] {
        let workspace = guided_workspace();
        edit(&workspace, "now + 1", "TERM.set(7);", &source(&format!("{first}:*"), result));
        workspace.write("raft/src/request_vote.rs", "fn queue_request_vote() {}");
        let rules =
            fs::read_to_string(workspace.root().join("raft/src/rules.rs")).expect("it exists");
        workspace.write(
            "raft/src/rules.rs",
            &(rules + "fn reset_election_timer() {}\nfn become_candidate() {}\n"),
        );
        assert_contains_all(&workspace.expect(code, "next 2A"), &[expected]);
    }
}

#[test]
fn a_test_whose_set_up_fails_is_shown_only_if_no_other_test_fails() {
    let workspace = guided_workspace();
    let tests = TESTS.replace("the time", "the time that sets up this test");
    workspace.write("raft/tests/milestones/main.rs", &tests);
    edit(&workspace, TODO, "", "");
    workspace.expect(0, "next 2A");
    edit(&workspace, "now + 2", "", "");
    let both = "function: `next_deadline` in raft/src/rules.rs:4 or: `tick` in raft/src/rules.rs:1";
    assert_contains_all(&unwrapped(&workspace.expect(1, "next 2A")), &[both]);
}

#[test]
fn a_new_task_shows_a_failed_run_of_the_present_code_unless_it_reaches_a_todo() {
    let (milestone, _, test) = rule_of_milestone(1);
    for result in ["fail", "todo", "pass"] {
        let (workspace, runs) = (guided_workspace(), source(&format!("{test}:*"), result));
        edit(&workspace, "now + 1", "", &runs);
        let task = workspace.expect(0, "next 2A");
        assert_eq!(task.contains("so far: The request was late."), result == "fail", "{task}");
        assert_eq!(workspace.progress().standing_of_milestone(milestone), Standing::Open);
        assert!(workspace.progress().record("2A", &test).is_none(), "the run is only an example");
        edit(&workspace, "now + 1", "// Begun.", &runs);
        workspace.expect(0, "next 2A");
        assert_eq!(workspace.seeds_of(&test), [0; 0]);
    }
}

#[test]
fn a_test_that_crashes_or_hangs_costs_its_own_tick_and_hides_no_other_failure() {
    let first = rule_of_milestone(0).0;
    for (bug, note) in [("std::process::exit(0)", "crashes"), ("std::thread::park()", "hangs")] {
        let workspace = guided_workspace();
        let tests = TESTS.replace("println!(\"input: now = 1\")", bug);
        workspace.write("raft/tests/milestones/main.rs", &tests);
        edit(&workspace, "now + 1", "TERM.set(1);", "");
        let note =
            format!("`direct` of raft/tests/milestones/main.rs {note}, so 2A.1 is not fully");
        let screen = unwrapped(&workspace.expect(0, "next 2A"));
        assert_contains_all(&screen, &[&note, "election: milestone 1 is not fully checked"]);
        assert_eq!(workspace.progress().mark_of(first), Mark::Unchecked);

        // This fails `indirect`, which runs after `direct`.
        edit(&workspace, "now + 2", "TERM.set(1);", "");
        assert_contains_all(&workspace.expect(1, "next 2A"), &["`next_deadline` in "]);
        assert_eq!(workspace.progress().standing_of_milestone(first), Standing::Open);
        edit(&workspace, "now + 1", "TERM.set(7);", "");
        assert_contains_all(&workspace.expect(1, "next 2A"), &["`observe_term` in "]);
    }
}

#[test]
fn a_test_that_is_ignored_or_deleted_or_does_not_compile_earns_no_tick() {
    let (workspace, second) = (guided_workspace(), rule_of_milestone(1).0);
    let pack = "mkdir -p tools/grading && tar czf tools/grading/given.tar.gz raft";
    let packed = Command::new("sh").args(["-c", pack]).current_dir(workspace.root()).status();
    assert!(packed.expect("there is a shell").success());
    edit(&workspace, "now + 1", "TERM.set(1);", "");
    let without_later = TESTS.split_once("// milestone: 2A win").expect("the mark exists").0;
    for (tests, note) in [
        (&*TESTS.replace("fn later", "#[ignore]\nfn later"), "is ignored, so 2A.2 is not"),
        (without_later, "`later` of raft/tests/milestones/main.rs is missing, so 2A.2 is not"),
        (&TESTS.replace("::TERM", "::MISSING"), "` does not compile"),
    ] {
        for (tests, note, mark) in
            [(tests, note, Mark::Unchecked), (TESTS, "all 6 milestones reached", Mark::Reached)]
        {
            workspace.write("raft/tests/milestones/main.rs", tests);
            assert_ne!(workspace.progress().standing_of_milestone(second), Standing::Passes);
            workspace.build();
            assert_contains_all(&unwrapped(&workspace.expect(0, "next 2A")), &[note]);
            assert_eq!(workspace.progress().mark_of(second), mark, "{note}");
        }
    }
}

#[test]
fn a_broken_milestone_is_outdated_once_the_code_has_changed() {
    let (workspace, second) = (guided_workspace(), rule_of_milestone(1).0);
    for (observe_term, status) in [("TERM.set(1);", 0), ("TERM.set(7);", 1)] {
        edit(&workspace, "now + 1", observe_term, "");
        workspace.expect(status, "next 2A");
    }
    assert!(!workspace.progress().is_outdated(second));
    edit(&workspace, "now + 1", "TERM.set(1); // Repaired.", "");
    assert!(workspace.progress().is_outdated(second));
    workspace.edit(RAFT, &source(&format!("{}:*", rule_of_milestone(1).2), "fail"));
    workspace.expect(1, &format!("test {}", rule_of_milestone(1).2));
    assert!(!workspace.progress().is_outdated(second));
}

#[test]
fn a_blank_lab_has_no_unit_tests() {
    let workspace = guided_workspace();
    workspace.write("Cargo.toml", "metadata = { lab = \"2\", style = \"blank\" }");
    edit(&workspace, "now", "", "");
    assert!(!workspace.expect(0, "next 2A").contains("unit"));
}
