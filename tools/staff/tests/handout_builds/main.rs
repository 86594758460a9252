//! `make check-handout`: builds the handouts, and does in each of them what a student would do. It
//! takes minutes, so it is not part of `cargo test`.
//!
//! Each handout must compile without warnings. The tests of the parts to be written must fail for
//! the right reason, all other tests must pass, and the documented commands must work. Each test
//! writes its handouts into one folder, so that cargo rebuilds only what differs.
//!
//! `teaching/handout.rs` shows that the earlier labs in a handout are the reference's. Their tests
//! are therefore not repeated here.
//!
//! | module | job |
//! | --- | --- |
//! | `workspace` | writes and builds a handout |
//! | `results` | checks which tests fail, and with which messages |
//! | `commands` | checks the other commands |
//! | `cargo_test` | checks that `cargo test` runs the official tests |
//! | `journey` | does a whole course in one workspace, and hands in each lab |
//! | `milestones` | checks `make next` during that journey |
//! | `page_commands` | tries every command on the pages of a whole course |
//! | `play` | checks that `make play-2A` follows the student's edits, and needs no later part |
//! | `replays` | checks that what the page of `make play` hands out repeats its run |
//! | `planted_bugs` | checks that the report of a failed test leads to its cause |
//! | `warnings` | checks that the compiler warns of real mistakes |
//! | `released` | builds the solutions and examples of the last release |
//! | `updated` | builds a workspace of the last release after `make update` |
//! | `guided` | fills in each guided lab milestone by milestone, unless `LAB_TEST_ONCE` is set |
//! | `interrupts` | interrupts builds in the students' profile, unless `LAB_TEST_ONCE` is set |
//! | `benchmark` | follows the manual's section about benchmarks, unless `LAB_TEST_ONCE` is set |

mod benchmark;
mod cargo_test;
mod commands;
mod guided;
mod interrupts;
mod journey;
mod milestones;
mod page_commands;
mod planted_bugs;
mod play;
mod released;
mod replays;
mod results;
mod updated;
mod warnings;
mod workspace;

use std::{
    env,
    panic::{self, AssertUnwindSafe},
    time::Instant,
};

use run_protocol::course::Edition;
use staff::handout::{HandoutScope, Lab};
use test_support::includes_repetitions;

use workspace::Workspace;

/// One handout of each kind, in which all commands are tried. Unless `LAB_TEST_ONCE` is set, they
/// are also tried in `blank-4B`. In the others, only the lab's tests are built and run.
const FULLY_CHECKED: [&str; 3] = ["1", "blank-2", "4A"];

/// The handouts whose blank labs the journeys test. They are only type-checked, to show that they
/// contain the crates that they need.
const ONLY_TYPE_CHECKED: [&str; 9] = [
    "blank-1",
    "blank-3",
    "blank-4A",
    "course-4B",
    "blank-mr",
    "blank-kvsrv1",
    "blank-raft1",
    "blank-kvraft1",
    "blank-shardkv1",
];

/// The guided handouts that differ from an earlier part's only in which functions are written.
/// If `LAB_TEST_ONCE` is set, they are type-checked but not run.
const LATER_PARTS: [&str; 4] = ["2B", "2C", "2D", "3B"];

/// A check, with the name by which PARTS selects it.
type Check = (String, Box<dyn Fn(&Workspace)>);

fn check(name: &str, work: impl Fn(&Workspace) + 'static) -> Check {
    (name.to_owned(), Box::new(work))
}

fn whole_course(edition: Edition) -> Check {
    check(edition.year(), move |folder| journey::do_whole_course(folder, edition))
}

#[test]
fn the_first_edition_can_be_solved_and_every_kind_of_course_builds() {
    // These checks share one build folder, so that `cargo check` can reuse its earlier results.
    let checks = vec![
        whole_course(Edition::ALL[0]),
        check("all-targets", check_all_targets),
        check("updated", updated::check_updated_workspaces),
        // These workspaces change the framework, which is then compiled again. So they come last.
        check("no-guidance", journey::start_courses_without_guidance),
    ];
    run_selected_checks("first", checks);
}

#[test]
fn later_editions_can_be_solved() {
    run_selected_checks("later", Edition::ALL.into_iter().skip(1).map(whole_course).collect());
}

#[test]
fn released_solutions_and_the_handouts_of_single_labs_build() {
    let mut checks = vec![check("released", released::check_last_release)];
    for (name, scope) in handouts_in_build_order() {
        checks.push(check(&name.clone(), move |folder| check_handout(folder, &name, &scope)));
    }
    run_selected_checks("labs", checks);
}

#[test]
fn the_manual_sets_up_a_task_for_a_benchmark() {
    if includes_repetitions() && is_check_selected("benchmark") {
        benchmark::check_task_for_benchmark();
    }
}

#[test]
fn a_guided_lab_can_be_written_in_small_steps() {
    let labs = Lab::ALL.into_iter().filter(|lab| lab.has_guided_style() && includes_repetitions());
    let checks = labs.map(|lab| {
        check(&format!("guided-{}", lab.name()), move |folder| {
            guided::check_milestones(folder, lab);
        })
    });
    run_selected_checks("guided", checks.collect());
}

#[test]
fn an_interrupted_build_harms_no_later_one() {
    if includes_repetitions() {
        let checks = vec![check("interrupts", interrupts::check_interrupted_builds)];
        run_selected_checks("interrupts", checks);
    }
}

/// Runs the selected checks one after the other, in a folder of this name. It continues after a
/// failure, so that one slow run shows every handout that is broken.
fn run_selected_checks(folder: &str, mut checks: Vec<Check>) {
    checks.retain(|(name, _)| is_check_selected(name));
    if checks.is_empty() {
        return;
    }
    let (workspace, mut failed) = (Workspace::new(folder), Vec::new());
    for (name, work) in checks {
        let start = Instant::now();
        if panic::catch_unwind(AssertUnwindSafe(|| work(&workspace))).is_err() {
            failed.push(name.clone());
        }
        println!("{name}: checked in {} s", start.elapsed().as_secs());
    }
    assert!(failed.is_empty(), "these handouts failed: {}", failed.join(" "));
    workspace.remove_build();
}

/// Type-checks all targets, as a learner's editor does, in a guided handout and in each blank course.
/// Mistakes go into the last lab, on which the fewest crates depend.
fn check_all_targets(workspace: &Workspace) {
    let guided = HandoutScope::guided(Lab::SHARDCTRLER, Some("4A")).expect("there is a part 4A");
    for scope in [guided].into_iter().chain(Edition::ALL.map(HandoutScope::course)) {
        workspace.write_handout(&scope);
        workspace.run_cargo(&["check", "--workspace", "--all-targets"]);
        let lab = scope.students_labs().last().expect("a handout has a lab");
        warnings::check_warnings_about_mistakes(workspace, lab);
        // The suites of these labs call a solution through traits that have its methods' names.
        if lab == Lab::SHARDKV {
            let siblings =
                [Lab::KVRAFT, Lab::SHARDKV].into_iter().filter(|_| includes_repetitions());
            for lab in siblings.chain([Lab::SHARDCTRLER]) {
                warnings::check_error_about_missing_method(workspace, lab);
            }
        }
    }
}

/// Writes, builds and checks one handout.
fn check_handout(workspace: &Workspace, name: &str, scope: &HandoutScope) {
    workspace.write_handout(scope);
    if ONLY_TYPE_CHECKED.contains(&name) || LATER_PARTS.contains(&name) && !includes_repetitions() {
        workspace.run_cargo(&["check", "--workspace", "--bin", scope.lab().suite_crate_name()]);
        return;
    }
    workspace.compile(scope);
    let failed_run = results::run_tests_and_check_results(workspace, scope);
    if FULLY_CHECKED.contains(&name) || name == "blank-4B" && includes_repetitions() {
        commands::check_commands_on_failed_test(workspace, scope, &failed_run);
    }
    if name == "blank-2" {
        commands::check_hand_in_of_unwritten_raft(workspace);
        play::check_play_page(workspace);
    }
    if name == "2A" {
        play::check_menus_of_half_finished_raft(workspace);
    }
    if name == "blank-4B" {
        planted_bugs::check_planted_bugs(workspace);
    }
}

/// Returns every handout with its name, in the order that needs the least rebuilding.
///
/// A lab's guided handouts come last, because they differ least from its finished solution. Labs
/// that share a solution are neighbours. The labs that are new in Spring 2026 follow in reverse
/// order, so that no crate is removed and then needed again.
fn handouts_in_build_order() -> Vec<(String, HandoutScope)> {
    let (mut labs, newer): (Vec<Lab>, Vec<Lab>) =
        Lab::ALL.into_iter().partition(|lab| lab.first_lab_with_same_solution().has_guided_style());
    labs.sort_by_key(|lab| {
        (lab.first_lab_with_same_solution(), lab.first_lab_with_same_solution() == *lab)
    });
    labs.extend(newer.into_iter().rev());
    let mut all = Vec::new();
    for lab in labs {
        let blank = HandoutScope::blank(lab);
        all.push((format!("blank-{}", lab.name()), blank));
        all.extend(
            blank.with_plain_kvraft().map(|scope| (format!("course-{}", lab.name()), scope)),
        );
        for part in lab.parts() {
            all.extend(
                HandoutScope::guided(lab, Some(part)).map(|scope| ((*part).to_owned(), scope)),
            );
        }
    }
    all
}

/// Returns whether the check `name` should run. All checks run unless the variable PARTS selects
/// some, as in `PARTS='2A blank-3 guided-4B 2026 all-targets released updated no-guidance interrupts
/// benchmark'`.
fn is_check_selected(name: &str) -> bool {
    let parts = env::var("PARTS").unwrap_or_default();
    parts.trim().is_empty()
        || parts.split_whitespace().any(|wanted| wanted.eq_ignore_ascii_case(name))
}
