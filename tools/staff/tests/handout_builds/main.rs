//! `make check-handout`: builds the handouts, and does in each of them what a student would do. It
//! takes minutes, so it is not part of `cargo test`.
//!
//! Each handout must compile without warnings. The tests of the parts to be written must fail for
//! the right reason, all other tests must pass, and the documented commands must work. All handouts
//! are written into the same folder, so that cargo rebuilds only what differs.
//!
//! `teaching/handout.rs` shows that the earlier labs in a handout are the reference's. Their tests
//! are therefore not repeated here.
//!
//! | module | job |
//! | --- | --- |
//! | `workspace` | writes and builds a handout |
//! | `results` | checks which tests fail, and with which messages |
//! | `commands` | checks the other commands |
//! | `journey` | does a whole course in one workspace, and hands in each lab |
//! | `milestones` | checks `make next` during that journey |
//! | `page_commands` | tries every command on the pages of a whole course |
//! | `play` | checks that `make play-2A` follows the student's edits |
//! | `planted_bugs` | checks that the report of a failed test leads to its cause |
//! | `released` | builds solutions that were written in the handouts of earlier releases |
//! | `updated` | builds a workspace of an earlier release after `make update` |

mod commands;
mod journey;
mod milestones;
mod page_commands;
mod planted_bugs;
mod play;
mod released;
mod results;
mod updated;
mod workspace;

use std::{
    env,
    panic::{self, AssertUnwindSafe},
    time::{Duration, Instant},
};

use nix::sys::{
    resource::{UsageWho, getrusage},
    time::TimeValLike,
};
use protocol::course::Edition;
use staff::handout::{HandoutScope, Lab};

use workspace::Workspace;

/// One handout of each kind, in which all commands are tried. In the others, only the lab's tests
/// are built and run.
const FULLY_CHECKED: [&str; 4] = ["1", "blank-2", "4A", "blank-4B"];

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

#[test]
fn handouts_build_and_their_unwritten_parts_fail() {
    let workspace = Workspace::new();
    workspace.reuse_build_of_reference();
    // Continue after a failure, so that one slow run shows every handout that is broken.
    let mut failed = Vec::new();
    let mut check = |name: &str, work: &dyn Fn()| {
        if is_check_selected(name) {
            let start = Stopwatch::start();
            if panic::catch_unwind(AssertUnwindSafe(work)).is_err() {
                failed.push(name.to_owned());
            }
            println!("{name}: checked in {}", start.format_elapsed_times());
        }
    };
    // A crate that one workspace lacks or changes is compiled again for the next. So the workspaces
    // with the whole framework come first, and those without guidance, which change it, come last.
    for edition in Edition::ALL {
        check(edition.year(), &|| journey::do_whole_course(&workspace, edition));
    }
    check("updated", &|| updated::check_updated_workspaces(&workspace));
    check("released", &|| released::check_earlier_releases(&workspace));
    for (name, scope) in handouts_in_build_order() {
        check(&name, &|| check_handout(&workspace, &name, &scope));
    }
    for edition in Edition::ALL {
        check("no-guidance", &|| journey::start_course_without_guidance(&workspace, edition));
    }
    assert!(failed.is_empty(), "these handouts failed: {}", failed.join(" "));
}

/// Writes, builds and checks one handout.
fn check_handout(workspace: &Workspace, name: &str, scope: &HandoutScope) {
    workspace.write_handout(scope);
    if ONLY_TYPE_CHECKED.contains(&name) {
        workspace.run_cargo(&["check", "--workspace", "--bin", scope.lab().suite_crate_name()]);
        return;
    }
    workspace.compile(scope);
    let failed_run = results::run_tests_and_check_results(workspace, scope);
    if FULLY_CHECKED.contains(&name) {
        // This guided handout has the most labs. `journey` runs the same check on the blank labs.
        if name == "4A" {
            workspace.run_cargo(&["check", "--workspace", "--all-targets"]);
        }
        commands::check_commands_on_failed_test(workspace, scope, &failed_run);
    }
    if name == "blank-2" {
        commands::check_hand_in_of_unwritten_raft(workspace);
        play::check_play_page(workspace);
    }
    if name == "blank-4B" {
        planted_bugs::check_planted_bugs(workspace);
    }
}

/// Measures wall time, and the CPU time of child processes that have exited.
struct Stopwatch(Instant, Duration);

impl Stopwatch {
    fn start() -> Self {
        Stopwatch(Instant::now(), Stopwatch::child_processes_cpu_time())
    }

    fn child_processes_cpu_time() -> Duration {
        let usage = getrusage(UsageWho::RUSAGE_CHILDREN).expect("getrusage works");
        let times = [usage.user_time(), usage.system_time()];
        times.iter().map(|time| Duration::from_micros(time.num_microseconds().unsigned_abs())).sum()
    }

    fn format_elapsed_times(&self) -> String {
        let cpu = (Stopwatch::child_processes_cpu_time() - self.1).as_secs();
        format!("{} s ({cpu} s of CPU time)", self.0.elapsed().as_secs())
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
/// some, as in `PARTS='2A blank-3 2026 released updated no-guidance'`.
fn is_check_selected(name: &str) -> bool {
    let parts = env::var("PARTS").unwrap_or_default();
    parts.trim().is_empty()
        || parts.split_whitespace().any(|wanted| wanted.eq_ignore_ascii_case(name))
}
