//! Tests how `lab next` checks and shows the rules of milestones.

mod real_processes;
mod saved_results;
mod stand_in;
mod unit_tests;

use progress::{Mark, Standing, checklist};
use test_support::assert_contains_all;

use self::stand_in::{RAFT, Workspace, rule_of_milestone, source};
use crate::failure_messages::last_screen;

/// Joins the lines that a screen has wrapped.
fn unwrapped(screen: &str) -> String {
    screen.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_rule_must_hold_on_four_seeds_and_its_screen_tells_the_story() {
    let (workspace, (milestone, rule, test)) = (Workspace::new(false), rule_of_milestone(1));
    assert_contains_all(&workspace.expect(0, "next 2A --seed=10"), &["milestones reached"]);
    assert_eq!(workspace.seeds_of(&test), [10, 11, 12, 13]);
    assert_eq!(workspace.seeds_of("TestFirst2A"), [10]);

    let later = rule_of_milestone(2).2;
    workspace.edit(RAFT, &source(&format!("{test}:13|{later}:*"), "fail"));
    let screen = workspace.expect(1, "next 2A --seed=10");
    assert_contains_all(&screen, &["Part 2A, leader election:\n  [x] 1. ", "\n  [>] 2. "]);
    assert_contains_all(
        &unwrapped(&screen),
        &[
            "Milestone 2 has passed before, but fails now.",
            &format!("The rule `{}` is broken.", rule.id),
            rule.statement,
            "The request was late. An entry was lost.",
            &format!("replay: make test-2A TEST={test} SEED=13 to skip "),
            &format!(".md#{} Milestone 2 of part 2A has passed before", milestone.section),
            "then: make next",
        ],
    );
}

#[test]
fn a_skipped_run_is_replaced_and_never_passes() {
    let (workspace, (milestone, _, test)) = (Workspace::new(false), rule_of_milestone(0));
    let check = format!("next 2A --milestone={} --seed=1", milestone.section);
    workspace.edit(RAFT, &source(&format!("{test}:[1-5]"), "skip"));
    workspace.expect(0, &check);
    assert_eq!(workspace.seeds_of(&test), Vec::from_iter(1..=9));

    workspace.edit(RAFT, &(source(&format!("{test}:*"), "skip") + &source("*:6", "fail")));
    assert_contains_all(&workspace.expect(1, &check), &["SEED=6\n"]);

    assert!(!workspace.root().join(".progress/2022-2A").exists(), "`--milestone` saves nothing");
}

#[test]
fn a_rule_whose_situation_is_rare_is_neither_a_tick_nor_a_task() {
    let (workspace, (milestone, rule, test)) = (Workspace::new(false), rule_of_milestone(0));
    let later = source(&format!("{}:*", rule_of_milestone(1).2), "todo");
    for (result, passes, count) in [("skip", "0", 0), ("skip", "9", 1), ("judge_nothing", "0", 0)] {
        let design = source(&format!("{test}:*"), result) + &source(&format!("*:{passes}"), "pass");
        workspace.edit(RAFT, &(design + &later));
        let screen = unwrapped(&workspace.expect(0, "next 2A --seed=1"));
        let reason = format!("in {count} of 16 runs: no tie");
        assert_contains_all(&screen, &["[?] 1. ", "[>] 2. ", rule.statement, &reason]);
        assert_eq!(workspace.progress().mark_of(milestone), Mark::Unchecked);
        assert_eq!(workspace.progress().standing_of_milestone(milestone), Standing::Passes);
    }
    assert_contains_all(&workspace.expect(0, "next 2A"), &["[?] 1. ", "no tie"]);
    assert_contains_all(&workspace.expect(1, "next 2A --all"), &["open    2A", "no tie"]);
    workspace.edit(RAFT, &later);
    assert_contains_all(&workspace.expect(0, "next 2A"), &["[x] 1. "]);
    assert_eq!(workspace.progress().mark_of(milestone), Mark::Reached);
}

#[test]
fn a_test_that_cannot_check_the_design_gets_no_further_seeds() {
    let (workspace, (_, rule, test)) = (Workspace::new(false), rule_of_milestone(0));
    let design = source(&format!("{test}:*"), "skip_for_design");
    workspace.edit(RAFT, &(design + &source(&format!("{test}:5"), "fail")));
    let screen = unwrapped(&workspace.expect(0, "next 2A --seed=1"));
    assert_contains_all(&screen, &["Not checked", rule.statement, "was skipped: no tie"]);
}

#[test]
fn tests_for_the_reference_or_by_the_learner_leave_nothing_unchecked() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &source("TestInside2D:*", "fail"));
    workspace.expect(1, "next 2D");
    let other_design = source("TestInside2D:*", "skip_for_design");
    workspace.edit(RAFT, &(other_design + &source("TestMine2D:*", "fail")));
    let screen = workspace.expect(0, "next 2D");
    assert!(screen.contains("milestones reached") && !screen.contains("checked"), "{screen}");
    assert_eq!(workspace.seeds_of("TestMine2D"), [0; 0]);
    workspace.edit(RAFT, &source("TestOther2D:*", "skip_for_design"));
    assert_contains_all(&workspace.expect(0, "next 2D"), &["not fully checked", "`TestOther2D`"]);
}

#[test]
fn advice_is_still_shown_when_its_part_is_finished() {
    let workspace = Workspace::new(true);
    let ignored = source("TestLostHeartbeat2A:*", "fail");
    workspace.edit(RAFT, &(ignored + &source("*2B:*", "todo")));
    assert_contains_all(
        &workspace.expect(0, "next 2"),
        &["milestones reached\nPart 2B", "The advice `timeout-outlasts-lost-heartbeat` is not"],
    );
}

#[test]
fn a_rule_for_the_next_lab_holds_its_tick_but_explains_no_official_failure() {
    let (workspace, slow) = (Workspace::new(false), source("TestQuickCommit2B:*", "fail"));
    workspace.expect(0, "next 2B");
    workspace.edit(RAFT, &slow);
    let verdict = "Only the official tests of Lab 3 demand it";
    assert_contains_all(&workspace.expect(1, "next 2B"), &["[>] 6. ", verdict]);
    assert_contains_all(&workspace.expect(0, "test 2B"), &["rule, which only Lab 3 demands: "]);
    assert_contains_all(&workspace.expect(0, "next 2B --skip=quick-commit"), &["6 is open"]);

    let workspace = Workspace::new(false);
    workspace.edit(RAFT, &(slow + &source("TestFirst2B:*", "fail")));
    assert_contains_all(&workspace.expect(1, "test 2B"), &["failure first: TestFirst2B"]);
}

#[test]
fn a_skipped_official_test_is_not_called_a_pass() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &source("TestFirst2A:*", "skip"));
    assert_contains_all(&workspace.expect(0, "next 2"), &["tests that were not skipped."]);
    workspace.edit(RAFT, &(source("TestFirst2A:*", "skip") + &source("TestFirst2D:*", "fail")));
    assert_contains_all(&workspace.expect(1, "next 2"), &["passed or were skipped with earlier"]);
    workspace.edit(RAFT, "");
    assert_contains_all(&workspace.expect(0, "next 2"), &["passes its official tests."]);
}

#[test]
fn a_screen_names_only_the_rule_that_the_run_has_broken() {
    let (workspace, (milestone, rule, test)) = (Workspace::new(true), rule_of_milestone(1));
    let (first_milestone, first_rule, _) = rule_of_milestone(0);
    workspace.expect(0, "next 2A");
    for (result, expected) in [
        ("fail_in_set_up", ["fails:", "An entry was lost."]),
        ("panic", ["The code panics", "index out of bounds"]),
        ("hang", ["The code hangs", "no progress"]),
        ("break_first_rule", [first_rule.statement, first_milestone.section]),
    ] {
        workspace.edit(RAFT, &source(&format!("{test}:*|TestFirst2A:*"), result));
        let screens =
            ["next 2A", "test 2A"].map(|command| unwrapped(&workspace.expect(1, command)));
        assert_contains_all(&screens[0], &expected);
        let can_be_skipped = !["panic", "hang"].contains(&result);
        assert_eq!(screens[0].contains(&format!("--skip={test}")), can_be_skipped, "{screens:#?}");
        for kept in [rule.id, rule.statement, milestone.section] {
            assert!(!screens.concat().contains(kept), "`{kept}` in {screens:#?}");
        }
    }
    workspace.expect(1, &format!("next 2A --skip={test}"));
    assert_eq!(workspace.progress().skipped, [rule.id]);
}

#[test]
fn a_screen_shows_the_last_prints_of_the_failed_run() {
    let workspace = Workspace::new(true);
    let prints = "for n in 1 2 3 4 5 6 7 7 7; do echo \"step $n\"; done; echo 'index = 3' >&2\n";
    for (result, code) in [("todo", 0), ("panic", 1)] {
        workspace.edit(RAFT, &(source("*", result) + prints));
        let screen = workspace.expect(code, "next 2A");
        let shown = ":\n    step 4\n    step 5\n    step 6\n    step 7 (3 times)\n    index = 3\n";
        assert_contains_all(&screen, &[shown, ": make test-2A TEST="]);
    }
    workspace.edit(RAFT, &(source("*", "panic") + "seq 500\n"));
    let replay = workspace.expect(1, "test TestFirst2A");
    assert_contains_all(&replay, &["\n1\n2\n", "\n500\n--- FAIL", "index out of bounds"]);
    workspace.edit(RAFT, &source("*", "panic"));
    assert!(!workspace.expect(1, "next 2A").contains("printed"));
}

#[test]
fn the_last_screen_holds_a_panic_and_its_line_among_long_prints() {
    let workspace = Workspace::new(true);
    let prints = "for n in 1 2 3 4 5; do printf \"step $n %090d\\n\" 0; done\n";
    let code = source("*", "panic") + prints + "\n\n\n\n  : 'log[index]'\n";
    workspace.edit(RAFT, &code);
    let warning = format!("raft {RAFT}:1: {}\n", "unused ".repeat(28));
    for command in ["next 2A", "test 2A", "test TestFirst2A"] {
        let (_, printed) = workspace.run_after_compiler_warnings(command, &warning.repeat(3));
        let panic = "raft/src/lib.rs:7: index out of bounds\n    line 7 is `: 'log[index]'`\n";
        assert_contains_all(&last_screen(&printed), &[panic, "compiler warning: "]);
    }
}

#[test]
fn the_last_rows_show_new_ticks_and_the_next_task() {
    let next = rule_of_milestone(3);
    for (result, code) in [("todo", 0), ("fail", 0), ("panic", 1)] {
        let workspace = Workspace::new(true);
        workspace.edit(RAFT, &source(&format!("{}:*", rule_of_milestone(1).2), "todo"));
        let first = workspace.expect(0, "next 2A");
        assert!(!first.contains("new: [x]"), "milestone 1 may have been given: {first}");
        workspace.edit(RAFT, &source(&format!("{}:*", next.2), result));
        let screen = workspace.expect(code, "next 2A");
        let expected = ["new: [x] 2A.2 ", "new: [x] 2A.3 ", "Milestone 4 ", next.0.task];
        assert_contains_all(&unwrapped(&last_screen(&screen)), &expected);
        let lesson = rule_of_milestone(2).0.rules[0].statement;
        assert_contains_all(&unwrapped(&screen), &["also passes milestone 3 of part 2A.", lesson]);
    }
}

#[test]
fn a_failed_official_test_gets_no_task() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &source("TestFirst2A:*", "fail"));
    let screen = workspace.expect(1, "next 2A");
    assert!(
        screen.contains("Milestone 6 of part 2A is not") && !screen.contains("task"),
        "{screen}"
    );
}

#[test]
fn an_anchor_that_several_parts_have_needs_its_part() {
    let workspace = Workspace::new(true);
    let refusal = workspace.expect(2, "next 2 --milestone=the-official-tests");
    assert_contains_all(&refusal, &["2A/the-official-tests, 2B/the-official-tests"]);
    let result = workspace.expect(0, "next 2 --milestone=2b/the-official-tests");
    assert!(result.starts_with("passed  2B") && result.lines().count() == 1, "{result}");
}

#[test]
fn older_milestones_get_one_seed_until_the_part_is_ticked() {
    let (workspace, [old, last, open]) = (Workspace::new(false), [0, 2, 3].map(rule_of_milestone));
    let unfinished = source(&format!("{}:*", open.2), "todo");
    workspace.edit(RAFT, &unfinished);
    workspace.expect(0, "next 2A");
    workspace.edit(RAFT, &(unfinished.clone() + "# an edit\n"));
    assert_contains_all(&workspace.expect(0, "next 2A"), &["one new seed", "[>] 4. "]);
    let first_seeds = workspace.seeds_of(&old.2);
    assert_eq!((first_seeds.len(), workspace.seeds_of(&last.2).len()), (1, 4));
    assert_eq!(workspace.progress().standing_of_milestone(old.0), Standing::PassedEarlier);
    workspace.expect(0, "next 2A");
    assert_ne!(workspace.seeds_of(&old.2), first_seeds);

    // The bug shows only in the test's second run, which must come before the official tests.
    let rare = format!("[ $test = {0} ] && [ $(grep -c {0} runs) -gt 1 ] && result=fail\n", old.2);
    workspace.edit(RAFT, &rare);
    assert_contains_all(&workspace.expect(1, "next 2A"), &["Milestone 1 has passed before"]);
    assert_eq!(workspace.seeds_of("TestFirst2A"), [0; 0]);
    workspace.edit(RAFT, "");
    assert!(!workspace.expect(0, "next 2A").contains("one new seed"));
    assert_eq!(workspace.progress().standing_of_milestone(old.0), Standing::Passes);
}

#[test]
fn a_forgotten_await_is_named_even_if_the_checks_pass() {
    let workspace = Workspace::new(true);
    let warnings = format!(
        "raft {RAFT}:3: unused `Sleep`; futures do nothing unless you `.await` or poll them\n\
         raft {RAFT}:4: unused variable: `reply`\n"
    );
    for code in [source("*2B:*", "todo"), String::new()] {
        workspace.edit(RAFT, &code);
        let (status, screen) = workspace.run_after_compiler_warnings("next 2", &warnings);
        assert_contains_all(&last_screen(&screen), &["lib.rs:3 does nothing, because it lacks"]);
        assert!(status == Some(0) && !screen.contains("lib.rs:4"), "{screen}");
    }
}

/// The first run fails at once, and its traced repetition does something else.
#[test]
fn a_panic_is_shown_whether_or_not_it_repeats() {
    let workspace = Workspace::new(false);
    for (first, traced) in [("panic", "pass"), ("panic", "fail"), ("fail", "panic")] {
        let choice =
            format!("case $spec in *.jsonl*) result={traced};; *) result={first};; esac\n");
        workspace.edit(RAFT, &choice);
        let screen = workspace.expect(1, "next 2A --seed 1 --milestone ask-for-votes");
        assert_contains_all(
            &screen,
            &["The code panics", "raft/src/lib.rs:7: index out of bounds"],
        );
        assert!(!screen.contains("DETERMINISTIC"), "{screen}");
        // The trace of a run that has ended differently would explain the wrong failure.
        assert!(traced == "panic" || !screen.contains("trace"), "{screen}");
    }
}

#[test]
fn a_part_is_not_finished_while_a_quick_extra_test_proves_a_bug() {
    let (workspace, rule) = (Workspace::new(true), rule_of_milestone(0).1);
    workspace.edit(RAFT, &source("TestOther2A:*", "break_first_rule"));
    assert_contains_all(&workspace.expect(1, "next 2A"), &[rule.id, "--skip=extra-tests-2A"]);
    assert!(workspace.progress().status().passes());
    assert_eq!(workspace.progress().standing_of_final_tests(), Standing::Open);
    workspace.expect(0, "next 2A --skip=extra-tests-2A");
    workspace.edit(RAFT, &source("TestOther2A:*", "miss_deadline"));
    assert_contains_all(
        &workspace.expect(0, "next 2A"),
        &["not fully checked", "only missed a deadline", "TEST=TestOther2A"],
    );
    assert_eq!(workspace.progress().standing_of_final_tests(), Standing::Passes);
    for result in ["fail_in_set_up", "panic"] {
        workspace.edit(RAFT, &source("TestOther2A:*", result));
        workspace.expect(1, "next 2A");
    }
    workspace.edit(RAFT, &source("TestOther2A:*", "skip"));
    assert_contains_all(&workspace.expect(0, "next 2A"), &["Not checked", "`TestOther2A`"]);
    let progress = workspace.progress();
    let last = milestones::milestones_of(progress.step).last().expect("the part has milestones");
    assert_eq!(progress.mark_of(last), progress::Mark::Unchecked);
}

#[test]
fn a_skipped_rule_leaves_its_milestone_open_until_it_holds() {
    let (workspace, (milestone, rule, test)) = (Workspace::new(true), rule_of_milestone(0));
    let broken = source(&format!("{test}:*|{}:*", rule_of_milestone(2).2), "fail");
    workspace.edit(RAFT, &broken);
    let option = format!("--skip={}", rule.id);
    workspace.expect(0, "next 2A");
    workspace.edit(RAFT, &(broken + "# an attempt\n"));
    assert_contains_all(&workspace.expect(1, "next 2A"), &[&format!("make next ARGS={option}\n")]);
    let open = format!("  [ ] 1. {} (open: you skipped a check)\n  [x] 2. ", milestone.title);
    for command in [&format!("next 2A {option}"), "next 2A"] {
        assert_contains_all(&workspace.expect(0, command), &[&open, "[>] 3. "]);
    }
    let progress = workspace.progress();
    assert_contains_all(&checklist(progress.step, 2, |it| progress.mark_of(it)), &[&open]);

    workspace.edit(RAFT, &source(&format!("{test}:*"), "fail"));
    assert_contains_all(&workspace.expect(0, "next 2A"), &["election: milestone 1 is open"]);
    workspace.edit(RAFT, "");
    assert_contains_all(&workspace.expect(0, "next 2A"), &["milestones reached"]);
    assert_eq!(workspace.progress().skipped, [""; 0]);
    workspace.expect(2, "next 2A --skip=no-such-rule");
}

#[test]
fn a_panic_or_a_hang_is_a_failure_even_in_a_new_milestone() {
    let test = rule_of_milestone(1).2;
    for (result, code, expected) in [
        ("panic", 1, ["not reached yet", "index out of bounds", "its code is missing"]),
        ("hang", 1, ["not reached yet", "no progress", "report: "]),
        ("todo", 0, ["is next", "the `todo!` in raft/src/lib.rs:7", "[>] 2. "]),
        ("fail", 0, ["is next", "ARGS=--milestone=", "The request was late."]),
    ] {
        let workspace = Workspace::new(true);
        workspace.edit(RAFT, &source(&format!("{test}:*"), result));
        for _ in 0..2 {
            let screen = workspace.expect(code, "next 2A");
            assert_contains_all(&screen, &[&expected[..], &[".md#"]].concat());
            assert_eq!(screen.contains("replay: "), code == 1, "{screen}");
            assert_eq!(screen.contains("test `"), result != "todo", "{screen}");
        }
        if result == "fail" {
            workspace.edit(RAFT, &(source(&format!("{test}:*"), result) + "# an attempt\n"));
            assert_contains_all(&workspace.expect(1, "next 2A"), &["not reached yet"]);
        }
    }
}

#[test]
fn the_screen_says_that_the_referee_is_off_only_once_the_rules_hold() {
    let (workspace, [first, second]) = (Workspace::new(true), [0, 1].map(rule_of_milestone));
    let unknown_message = source(&format!("{}:*", first.2), "unchecked");
    workspace.edit(RAFT, &(unknown_message.clone() + &source(&format!("{}:*", second.2), "fail")));
    assert!(!workspace.expect(0, "next 2A").contains("note:"));
    workspace.edit(RAFT, &unknown_message);
    assert_contains_all(&workspace.expect(0, "next 2A"), &["note: the rules of Figure"]);
}

#[test]
fn official_tests_of_a_finished_part_wait_until_the_present_part_passes() {
    let workspace = Workspace::new(true);
    let unfinished = source("TestFirst2B:*", "fail");
    workspace.edit(RAFT, &unfinished);
    assert_contains_all(&workspace.expect(1, "next 2"), &["election: all ", "Part 2B, the log:\n"]);

    let regression = source("TestSecond2A:*", "fail");
    workspace.edit(RAFT, &(unfinished + &regression));
    let screen = workspace.expect(1, "next 2");
    assert_contains_all(&screen, &["the official tests passed with earlier code\nPart 2B"]);
    assert!(
        workspace.seeds_of("TestSecond2A").is_empty() && !screen.contains("milestones reached")
    );
    assert_eq!(workspace.progress().standing_of_final_tests(), Standing::PassedEarlier);

    workspace.edit(RAFT, &regression);
    assert_contains_all(&workspace.expect(1, "next 2"), &["passed before", "TEST=TestSecond2A"]);
}

/// The rule belongs to an earlier part, so it is not among the quick extra tests of 2B.
#[test]
fn when_an_official_test_fails_a_failed_rule_comes_first() {
    let (workspace, (milestone, rule, test)) = (Workspace::new(false), rule_of_milestone(0));
    workspace.edit(RAFT, &source(&format!("TestFirst2B:*|{test}:3"), "fail"));
    assert_contains_all(
        &unwrapped(&workspace.expect(1, "test 2B --seed=1")),
        &[
            "--- FAIL: TestFirst2B",
            &format!("first: the extra test {test} broken rule: {}", rule.statement),
            milestone.section,
            "runs: 1 passed, 1 failed",
        ],
    );
}
