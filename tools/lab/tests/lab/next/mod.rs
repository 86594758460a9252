//! Tests how `lab next` checks and shows the rules of milestones.

mod real_processes;
mod saved_results;
mod stand_in;
mod unit_tests;

use progress::{LatestCheck, Mark, Standing, checklist};
use test_support::{assert_contains_all, unwrapped};

use self::stand_in::{RAFT, Workspace, rule_of_milestone, source};
use crate::failure_messages::last_screen;

#[test]
fn a_rule_must_hold_on_four_seeds_and_its_screen_tells_the_story() {
    let (workspace, (milestone, rule, test)) = (Workspace::new(false), rule_of_milestone(1));
    assert_contains_all(&workspace.expect(0, "next 2A --seed=10"), &["milestones reached"]);
    assert_eq!(workspace.seeds_of(&test), [10, 11, 12, 13]);

    let later = rule_of_milestone(2).2;
    workspace.edit(RAFT, &source(&format!("{test}:13|{later}:*"), "fail"));
    let screen = workspace.expect(1, "next 2A --seed=10");
    assert_contains_all(&screen, &["Part 2A, leader election:\n  [x] 1. ", "\n  [>] 2. "]);
    assert_contains_all(
        &unwrapped(&screen),
        &[
            &format!("broken: {} note: This is a check of 2A.2, which has passed", rule.statement),
            "The request was late. An entry was lost.",
            &format!(".md#{} replay: make test-2A TEST={test} SEED=13 hint: ", milestone.section),
        ],
    );
    assert_contains_all(&workspace.full_report(&screen), &[rule.id, "skip:   make next ARGS="]);
}

#[test]
fn the_official_tests_get_more_seeds_before_their_part_is_ticked() {
    let workspace = Workspace::new(false);
    workspace.edit(RAFT, &source("TestSecond2A:17", "hang"));
    workspace.expect(0, "test 2A --seed=1");
    assert_contains_all(&workspace.expect(1, "next 2A --seed=10"), &["[>] 6. ", "SEED=17\n"]);
    assert!(workspace.progress().needs_more_seeds());

    workspace.edit(RAFT, &source("TestSecond2A:2?", "skip"));
    let counts = "The simulated official tests of 2A pass on 10 to 20 seeds each.";
    assert_contains_all(&workspace.expect(0, "next 2A --seed=10"), &[counts]);
    assert_eq!(workspace.seeds_of("TestFirst2A"), Vec::from_iter(10..30));
    assert_contains_all(&workspace.expect(0, "next 2A"), &[counts]);
    assert_eq!(workspace.seeds_of("TestFirst2A"), [0; 0]);

    // A pass that `lab test` has saved is only the first seed.
    workspace.edit(RAFT, "");
    workspace.expect(0, "test 2A");
    workspace.expect(0, "next 2A");
    assert_eq!(workspace.seeds_of("TestFirst2A").len(), 19);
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
        &["milestones reached\nPart 2B", "\nadvice: ", "TestLostHeartbeat2A"],
    );
}

#[test]
fn a_rule_for_the_next_lab_holds_its_tick_but_explains_no_official_failure() {
    let (workspace, slow) = (Workspace::new(false), source("TestQuickCommit2B:*", "fail"));
    workspace.expect(0, "next 2B");
    workspace.edit(RAFT, &slow);
    let verdict = "Only the official tests of Lab 3 demand it";
    let screen = unwrapped(&workspace.expect(1, "next 2B"));
    assert_contains_all(&screen, &["[>] 6. ", verdict, "--skip=quick-commit"]);
    assert_contains_all(&unwrapped(&workspace.expect(0, "test 2B")), &[verdict]);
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
        ("fail_in_set_up", ["failed: The test", "An entry was lost."]),
        ("panic", ["The code panics", "index out of bounds"]),
        ("hang", ["The code hangs", "no progress"]),
        ("break_first_rule", [first_rule.statement, first_milestone.section]),
    ] {
        workspace.edit(RAFT, &source(&format!("{test}:*|TestFirst2A:*"), result));
        let screen = workspace.expect(1, "next 2A");
        let (report, can_be_skipped) =
            (workspace.full_report(&screen), !["panic", "hang"].contains(&result));
        assert_eq!(report.contains(&format!("--skip={test}")), can_be_skipped, "{report}");
        let screens = [screen, workspace.expect(1, "test 2A")].map(|screen| unwrapped(&screen));
        assert_contains_all(&screens[0], &expected);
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
        let shown = "last prints: step 4 step 5 step 6 step 7 (3 times) index = 3 ";
        assert_contains_all(&unwrapped(&screen), &[shown, ": make test-2A TEST="]);
    }
    workspace.edit(RAFT, &(source("*", "panic") + "seq 500\n"));
    let replay = workspace.expect(1, "test TestFirst2A");
    assert_contains_all(&replay, &["\n1\n2\n", "\n500\n--- FAIL", "index out of bounds"]);
    workspace.edit(RAFT, &source("*", "panic"));
    assert!(!workspace.expect(1, "next 2A").contains("prints"));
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
    for (result, start) in
        [("todo", "begin: "), ("fail", "so far: The request"), ("panic", "lib.rs:7: index")]
    {
        let workspace = Workspace::new(true);
        workspace.edit(RAFT, &source(&format!("{}:*", rule_of_milestone(1).2), "todo"));
        let first = workspace.expect(0, "next 2A");
        assert!(!first.contains("new: "), "milestone 1 may have been given: {first}");
        workspace.edit(RAFT, &source(&format!("{}:*", next.2), result));
        let screen = workspace.expect(0, "next 2A");
        let task = format!("2A.4 {} task: {}", next.0.title, next.0.task);
        let expected = ["new: [x] 2A.2 ", "new: [x] 2A.3 ", &task, start];
        assert_contains_all(&unwrapped(&last_screen(&screen)), &expected);
        let lesson = rule_of_milestone(2).0.rules[0].statement;
        assert_contains_all(&unwrapped(&screen), &["also passes 2A.3.", lesson]);
        assert_contains_all(&unwrapped(&workspace.expect(0, "next 2A")), &[&task, start]);
    }
}

#[test]
fn a_hang_after_a_new_tick_and_a_panic_after_an_edit_are_failures() {
    let [first, second] = [0, 1].map(|index| format!("{}:*", rule_of_milestone(index).2));
    for (result, code) in [("hang", 1), ("panic", 0)] {
        let workspace = Workspace::new(true);
        workspace.edit(RAFT, &source(&first, "todo"));
        workspace.expect(0, "next 2A");
        workspace.edit(RAFT, &source(&second, result));
        assert_contains_all(&workspace.expect(code, "next 2A"), &["new:    [x] 2A.1 "]);
        workspace.edit(RAFT, &(source(&second, result) + "# an attempt\n"));
        assert_contains_all(&workspace.expect(1, "next 2A"), &["\nfailed: The code "]);
    }
}

#[test]
fn a_panic_in_an_older_test_is_a_fault_of_the_present_work() {
    let (workspace, [old, present]) = (Workspace::new(true), [0, 2].map(rule_of_milestone));
    workspace.edit(RAFT, &source(&format!("{}:*", present.2), "todo"));
    workspace.expect(0, "next 2A");
    workspace.edit(RAFT, &source(&format!("{}:*", old.2), "panic"));
    let screen = unwrapped(&workspace.expect(1, "next 2A"));
    let title =
        format!("2A.3 {} failed: The code panics in the test `{}`.", present.0.title, old.2);
    assert_contains_all(&screen, &["[>] 1. ", "[x] 2. ", "[ ] 3. ", &title, present.0.section]);
    assert!(!screen.contains(old.0.task) && !screen.contains(old.0.section), "{screen}");
}

/// A failed unit test of a function that was written ahead saves such an attempt.
#[test]
fn an_attempt_at_a_later_milestone_ticks_none_before_it() {
    let (workspace, [old, present, ahead]) =
        (Workspace::new(true), [0, 1, 3].map(rule_of_milestone));
    workspace.edit(RAFT, &source(&format!("{}:*", present.2), "todo"));
    workspace.expect(0, "next 2A");
    let attempt = progress::Attempt::read(workspace.root(), stand_in::step("2A"), present.0);
    attempt
        .expect("it was saved")
        .save(workspace.root(), stand_in::step("2A"), ahead.0)
        .expect("a file");
    workspace.edit(RAFT, &source(&format!("{}:*", old.2), "panic"));
    let title = format!("2A.2 {}", present.0.title);
    assert_contains_all(
        &workspace.expect(1, "next 2A"),
        &["[>] 1. ", "[ ] 2. ", "[ ] 3. ", &title],
    );
}

#[test]
fn the_end_of_a_part_points_to_its_questions_and_that_of_a_lab_to_the_next() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &source("TestFirst2A:*", "fail"));
    workspace.expect(1, "next 2");
    workspace.edit(RAFT, &source("*2B:*", "todo"));
    let questions = "think:  docs/src/raft-election.md#what-happens-if\n\n2B.1 ";
    assert_contains_all(&last_screen(&workspace.expect(0, "next 2")), &[questions]);
    workspace.edit(RAFT, "");
    let end = ["raft-snapshots.md#what-happens-if", "Lab 2 passes", "next:   make next LAB=3"];
    assert_contains_all(&last_screen(&workspace.expect(0, "next 2")), &end);
    assert_eq!(LatestCheck::read(workspace.root()), None);
}

#[test]
fn a_screen_has_colours_only_if_they_are_wanted() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &source("*", "panic"));
    for command in ["next 2A", "test 2A"] {
        let screen =
            |variables: &[(&str, &str)]| workspace.run_with_variables(command, variables).1;
        let coloured = screen(&[("CLICOLOR_FORCE", "1"), ("NO_COLOR", "")]);
        assert_contains_all(&coloured, &["\x1b[1;31mfailed:\x1b[0m The code panics"]);
        assert!(coloured.lines().all(|it| !it.contains("FAIL") || !it.contains('\x1b')));
        for plain in [screen(&[]), screen(&[("CLICOLOR_FORCE", "1"), ("NO_COLOR", "1")])] {
            assert!(!plain.contains('\x1b'), "{plain}");
        }
    }
}

#[test]
fn a_failed_official_test_gets_no_task() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &source("TestFirst2A:*", "fail"));
    let screen = workspace.expect(1, "next 2A");
    assert!(screen.contains("\n2A.6 ") && !screen.contains("task"), "{screen}");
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
    assert_contains_all(&workspace.expect(0, "next 2A"), &["[>] 4. "]);
    let first_seeds = workspace.seeds_of(&old.2);
    assert_eq!((first_seeds.len(), workspace.seeds_of(&last.2).len()), (1, 4));
    assert_eq!(workspace.progress().standing_of_milestone(old.0), Standing::PassedEarlier);
    workspace.expect(0, "next 2A");
    assert_ne!(workspace.seeds_of(&old.2), first_seeds);

    // The bug shows only in the test's second run, which must come before the official tests.
    let rare = format!("[ $test = {0} ] && [ $(grep -c {0} runs) -gt 1 ] && result=fail\n", old.2);
    workspace.edit(RAFT, &rare);
    assert_contains_all(&workspace.expect(1, "next 2A"), &["2A.1, which has passed before"]);
    assert_eq!(workspace.seeds_of("TestFirst2A"), [0; 0]);
    workspace.edit(RAFT, "");
    workspace.expect(0, "next 2A");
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
    let report = workspace.full_report(&workspace.expect(1, "next 2A"));
    assert_contains_all(&report, &[rule.id, "--skip=extra-tests-2A"]);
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
    for (attempt, is_offered) in [(1, false), (1, false), (2, true)] {
        workspace.edit(RAFT, &format!("{broken}# attempt {attempt}\n"));
        let screen = workspace.expect(1, "next 2A");
        assert_eq!(screen.contains(&format!("make next ARGS={option}\n")), is_offered, "{screen}");
    }
    let open = format!("  [ ] 1. {} (open: you skipped a check)\n  [x] 2. ", milestone.title);
    for command in [&format!("next 2A {option}"), "next 2A"] {
        assert_contains_all(&workspace.expect(0, command), &[&open, "[>] 3. "]);
    }
    let progress = workspace.progress();
    assert_contains_all(&checklist(progress.step, 2, &[], |it| progress.mark_of(it)), &[&open]);

    workspace.edit(RAFT, &source(&format!("{test}:*"), "fail"));
    assert_contains_all(&workspace.expect(0, "next 2A"), &["election: milestone 1 is open"]);
    workspace.edit(RAFT, "");
    assert_contains_all(&workspace.expect(0, "next 2A"), &["milestones reached"]);
    assert_eq!(workspace.progress().skipped, [""; 0]);
    workspace.expect(2, "next 2A --skip=no-such-rule");
}

#[test]
fn without_a_new_tick_a_panic_or_a_hang_is_a_failure_even_in_a_new_milestone() {
    let test = rule_of_milestone(1).2;
    for (result, code, expected) in [
        ("panic", 1, ["\nfailed: ", "index out of bounds", "\ntask:   "]),
        ("hang", 1, ["\nfailed: ", "no progress", "\nmore:   "]),
        ("todo", 0, ["\ntask:   ", "the `todo!` in raft/src/lib.rs:7", "[>] 2. "]),
        ("fail", 0, ["\ntask:   ", "\nmore:   ", "so far: The request was late."]),
    ] {
        let workspace = Workspace::new(true);
        workspace.edit(RAFT, &source(&format!("{test}:*"), result));
        for _ in 0..2 {
            let screen = workspace.expect(code, "next 2A");
            assert_contains_all(&screen, &[&expected[..], &[".md#"]].concat());
            assert_eq!(screen.contains("replay: "), result != "todo", "{screen}");
            assert_eq!(screen.contains("test `"), code == 1, "{screen}");
        }
        if result == "fail" {
            workspace.edit(RAFT, &(source(&format!("{test}:*"), result) + "# an attempt\n"));
            assert_contains_all(&workspace.expect(1, "next 2A"), &["\nbroken: "]);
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
            &format!("first: the extra test {test} broken: {}", rule.statement),
            milestone.section,
            "runs: 1 passed, 1 failed",
        ],
    );
}
