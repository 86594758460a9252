//! Checks that a result is shown as current only for the code that has produced it.

use std::fs;

use milestones::milestones_of;
use progress::{Standing, Status};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use test_support::assert_contains_all;

use super::stand_in::{LABRPC, RAFT, Workspace, rule_of_milestone, source, step};

#[test]
fn a_failing_seed_is_tried_again_until_it_passes() {
    for test in ["TestFirst2A", &rule_of_milestone(0).2] {
        let (workspace, bug) = (Workspace::new(false), source(&format!("{test}:[35]"), "panic"));
        workspace.edit(RAFT, &bug);
        workspace.expect(1, &format!("test {test} --seed=1 --runs=6"));
        workspace.edit(RAFT, &(bug + "# only a comment\n"));
        assert_contains_all(&workspace.expect(1, "next 2A --seed=100"), &[test, "replay: "]);
        workspace.edit(RAFT, &source(&format!("{test}:5"), "panic"));
        assert_contains_all(&workspace.expect(1, "next 2A --seed=100"), &["SEED=5\n"]);
        workspace.edit(RAFT, "");
        workspace.expect(0, "next 2A --seed=100");
        workspace.expect(0, "next 2A --seed=100");
        assert!(workspace.seeds_of(test).iter().all(|seed| *seed >= 100));
    }
}

#[test]
fn a_saved_pass_is_named_and_a_failure_is_never_taken_from_a_file() {
    let workspace = Workspace::new(true);
    workspace.edit(RAFT, &format!("[ -e busy ] && {}", source("TestFirst2A:*", "fail")));
    workspace.write("busy", "");
    workspace.expect(1, "next 2A");
    fs::remove_file(workspace.root().join("busy")).expect("the file exists");
    let expected = ["milestones reached", "tests were not run again, because they have passed"];
    assert_contains_all(&workspace.expect(0, "next 2A"), &expected);
    assert!(workspace.seeds_of(&rule_of_milestone(0).2).is_empty());
}

/// `make hand-in` packs the lab that was tested last.
#[test]
fn a_lab_counts_as_tested_even_if_every_pass_is_a_saved_one() {
    let workspace = Workspace::new(true);
    workspace.expect(0, "next 2A");
    let labs = ["2A", "3A"].map(|name| step(name).lab());
    progress::mark_as_tested_last(workspace.root(), step("3A")).expect("it can be written");
    workspace.expect(0, "next 2A");
    assert_eq!(progress::lab_tested_last(workspace.root(), &labs), Some(labs[0]));
}

#[test]
fn results_do_not_outlive_a_change_of_provided_code_or_of_a_manifest() {
    let workspace = Workspace::new(true);
    for file in ["lab.rs", "labrpc/Cargo.toml", "Cargo.lock", "raft/build.rs"] {
        workspace.expect(0, "test 2A");
        assert!(workspace.progress().status().passes(), "{file}");
        workspace.write(file, "# changed");
        assert_eq!(workspace.progress().status(), Status::Outdated { had_passed: true }, "{file}");
        workspace.build();
    }
    workspace.expect(0, "next 2A");
    workspace.edit(LABRPC, &source("*", "fail"));
    workspace.expect(1, "next 2A");
    workspace.expect(1, "test 2A");
    assert!(matches!(workspace.progress().status(), Status::Current { passed: 0, .. }));
    workspace.write(LABRPC, "");
    assert_eq!(workspace.progress().status(), Status::Outdated { had_passed: false });
}

#[test]
fn nothing_is_saved_if_a_file_or_its_folder_is_replaced_during_the_build() {
    let workspace = Workspace::new(true);
    workspace.write("raft/other/lib.rs", "# other code\n");
    let rename = |from: &str, to: &str| {
        fs::rename(workspace.root().join(from), workspace.root().join(to)).expect("it exists");
    };
    let swap_folders = || {
        rename("raft/src", "raft/old");
        rename("raft/other", "raft/src");
    };
    let save = || workspace.write(RAFT, &source("*", "fail"));
    for (change, changed) in [(&swap_folders as &dyn Fn(), "raft/src"), (&save, RAFT)] {
        let found = workspace.build_while(|| {
            workspace.compile();
            change();
        });
        assert_eq!(found, Some(changed.into()));
        workspace.expect(0, "next 2A");
        assert_eq!(workspace.progress().status(), Status::NotRun);
    }
    workspace.build();
    assert_contains_all(&workspace.expect(0, "next 2A"), &["[>] 1. "]);
}

#[test]
fn a_warning_in_a_strict_run_is_not_saved_as_an_official_failure() {
    let workspace = Workspace::new(false);
    workspace.edit(RAFT, &source("TestFirst2A:7", "warn"));
    workspace.expect(0, "test TestFirst2A TestSecond2A --seed=1");
    workspace.expect(1, "test TestFirst2A --seed=7 --strict");
    assert!(workspace.progress().status().passes());
}

#[test]
fn a_failing_seed_that_is_skipped_is_kept_but_holds_nobody_back() {
    let (workspace, (milestone, _, test)) = (Workspace::new(false), rule_of_milestone(0));
    let edit = |result| workspace.edit(RAFT, &source(&format!("{test}:3"), result));
    edit("panic");
    workspace.expect(1, "next 2A --seed=1");
    edit("skip");
    workspace.expect(0, "next 2A --seed=100");
    assert_eq!(workspace.progress().standing_of_milestone(milestone), Standing::Passes);
    edit("panic");
    assert_contains_all(&workspace.expect(1, "next 2A --seed=100"), &["SEED=3\n"]);
}

#[test]
fn results_follow_the_sources_if_cargo_lists_them_relative_to_another_folder() {
    let workspace = Workspace::new(true);
    let folder = workspace.root().file_name().expect("the workspace has a name").display();
    for (base, is_saved) in [("unknown".to_owned(), false), (folder.to_string(), true)] {
        workspace.write("programs/raft-suite.d", &format!("raft-suite: {base}/{RAFT}"));
        workspace.edit(RAFT, "");
        workspace.expect(0, "test 2A");
        assert_eq!(workspace.progress().status().passes(), is_saved, "{base}");
        workspace.write(RAFT, "# changed");
        assert!(!workspace.progress().status().passes(), "{base}");
    }
}

#[test]
fn passes_of_format_1_count_as_passes_with_earlier_code() {
    let (workspace, [first, second]) = (Workspace::new(true), [0, 1].map(rule_of_milestone));
    let write = |name: &str, text| workspace.write(&format!(".progress/2022-2A/{name}"), text);
    write(&format!("milestone-{}", first.0.section), "reached 123 1 ");
    write(&format!("milestone-{}", second.0.section), "failed 123 1 a report\nof two lines");
    let standings = [first.0, second.0].map(|it| workspace.progress().standing_of_milestone(it));
    assert_eq!(standings, [Standing::PassedEarlier, Standing::Open]);
    for (name, text, had_passed) in [
        ("0", "123 0 2 true make test-2A TEST=TestFirst2A SEED=1", false),
        ("1", "123 1 2 false make test-2A TEST=TestSecond2A SEED=1", false),
        ("1", "123 1 2 true make test-2A TEST=TestSecond2A SEED=1", true),
    ] {
        write(name, text);
        assert_eq!(workspace.progress().status(), Status::Outdated { had_passed }, "{text}");
    }
    workspace.edit(RAFT, &source("*", "fail"));
    assert_contains_all(&workspace.expect(1, "next 2A"), &["2A.1, which has passed before"]);
    workspace.expect(1, "test TestFirst2A");
    assert!(!workspace.progress().had_passed());
}

#[test]
fn records_of_format_2_are_read_and_those_of_removed_tests_are_dropped() {
    let workspace = Workspace::new(false);
    let records = [
        ("TestFirst2A", "123\n"),
        ("TestSecond2A", "\n123 77 true make\n"),
        ("TestGone2A", "123\n"),
    ];
    for (test, results) in records {
        let file = format!(".progress/2022-2A/2A-{test}.test");
        workspace.write(&file, &format!("2A\n{test}\n3\n{results}"));
    }
    let progress = workspace.progress();
    let standing = progress.record("2A", "TestFirst2A").map(|it| progress.standing_of(it));
    assert_eq!(standing, Some(Standing::PassedEarlier));
    workspace.expect(0, "next 2A");
    assert_eq!(workspace.seeds_of("TestSecond2A")[0], 77);
    assert_eq!(workspace.progress().standing_of_final_tests(), Standing::Passes);
}

#[test]
fn a_test_that_an_update_adds_leaves_its_milestone_reached_with_earlier_code() {
    let (workspace, (milestone, _, test)) = (Workspace::new(true), rule_of_milestone(0));
    workspace.expect(0, "next 2A");
    let record = workspace.root().join(format!(".progress/2022-2A/2A-{test}.test"));
    fs::remove_file(record).expect("the test has a record");
    assert_eq!(workspace.progress().standing_of_milestone(milestone), Standing::PassedEarlier);
    workspace.expect(0, "next 2A");
    assert_eq!(workspace.progress().standing_of_milestone(milestone), Standing::Passes);
}

#[test]
fn damaged_files_are_ignored() {
    let (workspace, test) = (Workspace::new(true), rule_of_milestone(0).2);
    let folder = ".progress/2022-2A";
    workspace.write(&format!("{folder}/0"), "123 rubbish");
    workspace.write(&format!("{folder}/2A-{test}.test"), "2A\nrubbish");
    workspace.write(".progress/builds/raft-suite", "rubbish");
    assert_eq!(workspace.progress().status(), Status::NotRun);
    workspace.edit(RAFT, &source("*", "fail"));
    assert_contains_all(&workspace.expect(0, "next 2A"), &["\n2A.1 ", "\ntask: "]);
}

/// The present sources, each with the test that it breaks, and a number that stands for a comment.
struct Sources([(&'static str, Option<String>, u8); 2]);

impl Sources {
    /// Changes the learner's code or the provided code. With so few versions, many changes revert
    /// an earlier one.
    fn change(&mut self, workspace: &Workspace, random: &mut StdRng) {
        let tests = [rule_of_milestone(0).2, rule_of_milestone(2).2, "TestSecond2A".to_owned()];
        let (file, broken, comment) = &mut self.0[random.random_range(0..2)];
        *broken = tests.get(random.random_range(0..2 * tests.len())).cloned();
        *comment = random.random_range(0..2);
        let bug = broken.iter().map(|test| source(&format!("{test}:*"), "fail"));
        workspace.write(file, &format!("{}# {comment}\n", bug.collect::<String>()));
    }

    /// Returns whether a fresh run of the test would fail.
    fn break_test(&self, test: &str) -> bool {
        self.0.iter().any(|(_, broken, _)| broken.as_deref() == Some(test))
    }

    /// Returns whether a fresh check would reach each milestone of 2A.
    fn reached_milestones(&self) -> Vec<bool> {
        let all = milestones_of(step("2A"));
        let is_reached = |index: usize| {
            let mut tests = all[index].rules.iter().flat_map(|rule| rule.tests);
            tests.all(|test| !self.break_test(&format!("{test}2A")))
                && (index + 1 < all.len() || !self.break_test("TestSecond2A"))
        };
        (0..all.len()).map(is_reached).collect()
    }
}

/// Makes one random move of a learner.
fn make_random_move(workspace: &Workspace, sources: &mut Sources, random: &mut StdRng) {
    match random.random_range(0..8) {
        0 | 1 => sources.change(workspace, random),
        2 => {
            workspace.build();
            let (_, screen) = workspace.run("next 2A");
            let open = sources.reached_milestones().iter().position(|is_reached| !is_reached);
            let mark = open.map(|index| format!("[>] {}. ", index + 1));
            assert_contains_all(&screen, &[mark.as_deref().unwrap_or("milestones reached")]);
        }
        3 => {
            workspace.build();
            workspace.run("test TestFirst2A TestSecond2A");
        }
        // An editor saves before or after the compiler reads the file.
        moment @ (4 | 5) => {
            workspace.build_while(|| {
                workspace.compile();
                sources.change(workspace, random);
                if moment == 5 {
                    workspace.compile();
                }
            });
            workspace.run("next 2A");
        }
        // The program comes from plain cargo or an interrupted build, and is outdated.
        6 => {
            workspace.compile();
            sources.change(workspace, random);
            workspace.run("next 2A");
        }
        // `lab` is killed when it starts a certain test.
        _ => {
            workspace.build();
            workspace.write("interrupt", "");
            workspace.run("next 2A");
            fs::remove_file(workspace.root().join("interrupt")).expect("the file exists");
        }
    }
}

#[test]
fn whatever_a_learner_does_every_current_result_agrees_with_a_fresh_run() {
    let (workspace, mut random) = (Workspace::new(true), StdRng::seed_from_u64(1));
    let head = fs::read_to_string(workspace.root().join("head.sh")).expect("the file exists");
    let interrupt =
        format!("[ $test = {} -a -e interrupt ] && kill -9 $PPID", rule_of_milestone(3).2);
    workspace.write("head.sh", &format!("{head}{interrupt}\n"));
    let mut sources = Sources([(RAFT, None, 0), (LABRPC, None, 0)]);
    let (mut passes_seen, mut failures_seen) = (0, 0);
    for moves in 1..=100 {
        make_random_move(&workspace, &mut sources, &mut random);
        let progress = workspace.progress();
        let milestones = milestones_of(progress.step).iter().zip(sources.reached_milestones());
        for (milestone, is_reached) in milestones {
            let is_ticked = progress.standing_of_milestone(milestone) == Standing::Passes;
            assert!(is_reached || !is_ticked, "`{}` after {moves} moves", milestone.title);
            passes_seen += usize::from(is_ticked);
        }
        if let Status::Current { passed, failures, .. } = progress.status() {
            let failing = usize::from(sources.break_test("TestSecond2A"));
            assert!(failures.len() <= failing && passed + failing <= 2, "after {moves} moves");
            failures_seen += failures.len();
        }
    }
    assert!(passes_seen > 0 && failures_seen > 0, "{passes_seen} and {failures_seen}");
}
