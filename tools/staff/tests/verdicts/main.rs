//! Checks the verdicts and reports that other designs get. Run by `make test-fixtures`.
//!
//! Each patch in this folder changes crates in `tests/solutions`: it adds valid design choices, or
//! bugs whose reports matter. Where a patch has several bugs, they share a build, and the variable
//! `MISTAKE` selects one. The patches in `violations` break the rules of the milestones in that
//! way. Most tests call `make` as a student would. `tools/README.md` explains how to edit a patch.

mod last_screen;
mod mapreduce;
mod ordinary;
mod rules;
#[cfg(target_os = "linux")]
mod slips;
mod spring_2026;
mod stacks;

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Output},
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
};

use run_protocol::course::{self, Lab};
use runner::build::query_cargo_directories;
use test_support::{PlayPage, assert_contains_all, includes_repetitions, output_to_string};
use xtask::copy::{COPIES_FOLDER, Replacement, copy_name};

/// A lock on the folder that all tests patch. Sharing the folder means that only Raft and the
/// crates that depend on it are rebuilt.
static FOLDER: Mutex<()> = Mutex::new(());

/// A Raft to run the tests on.
struct Solution {
    /// The value of `RAFT=`.
    raft: String,
    /// Further variables of `make`, separated by spaces.
    variables: String,
    _turn: MutexGuard<'static, ()>,
}

fn workspace() -> PathBuf {
    staff::handout::find_workspace_root().expect("the tests run in the workspace")
}

#[track_caller]
fn run_successfully(command: &mut Command) {
    let output = command.output().expect("the program can be started");
    assert!(output.status.success(), "{command:?}: {}", output_to_string(&output.stderr));
}

fn patch_file(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/verdicts/{name}.patch"))
}

/// Copies crates of `tests/solutions` into the scratch folder `scratch`, and applies the patches
/// to the copies. Returns the folder of each copy, relative to the workspace if possible.
fn patched_copies<const N: usize>(
    scratch: &str,
    solutions: [&str; N],
    patches: &[&str],
) -> [PathBuf; N] {
    patched_copies_from("tests/solutions".as_ref(), scratch, solutions, patches)
}

/// Like [`patched_copies`], for crates in the folder `parent` of the workspace.
fn patched_copies_from<const N: usize>(
    parent: &Path,
    scratch: &str,
    solutions: [&str; N],
    patches: &[&str],
) -> [PathBuf; N] {
    let strip = format!("-p{}", 1 + parent.components().count());
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(scratch);
    fs::create_dir_all(&folder).expect("the folder can be made");
    let copies = solutions.map(|name| {
        let (original, copy) = (workspace().join(parent).join(name), folder.join(name));
        if copy.exists() {
            fs::remove_dir_all(&copy).expect("the previous copy can be removed");
        }
        run_successfully(Command::new("cp").arg("-RL").arg(original).arg(&copy));
        copy.strip_prefix(workspace()).unwrap_or(&copy).to_owned()
    });
    for patch in patches {
        let mut git = Command::new("git");
        // Inside a repository, git would resolve the paths against that repository's root.
        git.env("GIT_CEILING_DIRECTORIES", env!("CARGO_TARGET_TMPDIR"));
        run_successfully(git.args(["apply", &strip]).arg(patch_file(patch)).current_dir(&folder));
    }
    copies
}

/// Copies the classic solution of `lab`, and plants the violations of its rules.
fn classic_crate_with_violations(lab: &Lab) -> Replacement {
    let name = lab.solution;
    let (solution, patch) = (format!("classic-{name}"), format!("violations/{name}"));
    let [folder] = patched_copies("classic", [&solution], &[&patch]);
    Replacement { name, folder }
}

/// Returns the classic solutions of all simulated labs. They contain planted bugs, but are correct
/// unless `MISTAKE` selects one.
fn classic_crates() -> &'static [Replacement] {
    static COPIES: OnceLock<Vec<Replacement>> = OnceLock::new();
    let labs = course::replaceable_labs().filter(|lab| lab.simulated);
    COPIES.get_or_init(|| labs.map(classic_crate_with_violations).collect())
}

/// Returns the actor solutions. They contain planted bugs, but are correct unless `MISTAKE` selects
/// one.
fn actor_crates() -> &'static [Replacement] {
    static COPIES: OnceLock<Vec<Replacement>> = OnceLock::new();
    COPIES.get_or_init(|| {
        let names = ["raft", "kvsrv1", "kvraft1", "shardkv1"];
        let solutions = ["actor-raft", "actor-kvsrv1", "actor-kvraft1", "actor-shardkv1"];
        let folders = patched_copies("actor", solutions, &["actor-mistakes"]);
        names.into_iter().zip(folders).map(|(name, folder)| Replacement { name, folder }).collect()
    })
}

/// Returns the Raft among `crates` (or the reference's), and the variables that select the
/// others.
fn stack_of(crates: &[Replacement]) -> (Solution, String) {
    let (raft, services): (Vec<_>, Vec<_>) = crates.iter().partition(|copy| copy.name == "raft");
    let variable = |it: &Replacement| format!("{}={}", it.name.to_uppercase(), it.folder.display());
    let services: Vec<_> = services.into_iter().map(variable).collect();
    let raft = raft.first().map(|raft| raft.folder.to_string_lossy()).unwrap_or_default();
    (Solution::named(&raft), services.join(" "))
}

/// Returns the stack of [`classic_crates`]. All tests share its one build.
fn classic_stack() -> (Solution, String) {
    stack_of(classic_crates())
}

/// Returns the stack of [`actor_crates`]. All tests share its one build.
fn actor_stack() -> (Solution, String) {
    stack_of(actor_crates())
}

/// Builds the tests of `lab` on these crates, and returns the path of the program `lab`. Calling it
/// directly is much faster than calling `make` for each of many runs.
fn build_lab_program(crates: &[Replacement], lab: &Lab) -> PathBuf {
    let (raft, services) = stack_of(crates);
    raft.assert_make_passes(&format!("next LAB={} LAB_DRY_RUN=1 {services}", lab.name));
    let target =
        query_cargo_directories(&workspace()).expect("cargo knows the workspace").target_dir;
    target.join(COPIES_FOLDER).join(copy_name(crates)).join("target/debug/lab")
}

impl Solution {
    fn named(name: &str) -> Self {
        Solution {
            raft: name.to_owned(),
            variables: String::new(),
            _turn: FOLDER.lock().unwrap_or_else(PoisonError::into_inner),
        }
    }

    /// Returns the classic stack with these switches on, which are separated by commas.
    fn with_mistakes(names: &str) -> Self {
        let (raft, services) = classic_stack();
        Solution { variables: format!("{services} MISTAKE={names}"), ..raft }
    }

    /// Returns a copy of the classic Raft with these patches applied.
    fn patched(patches: &[&str]) -> Self {
        let turn = Solution::named("");
        let [raft] = patched_copies("patched", ["classic-raft"], patches);
        Solution { raft: raft.display().to_string(), ..turn }
    }

    /// Runs `make` with these arguments.
    fn make(&self, arguments: &str) -> Output {
        let mut make = Command::new("make");
        make.args(self.variables.split_whitespace());
        make.args(arguments.split(' ')).arg(format!("RAFT={}", self.raft)).current_dir(workspace());
        make.env_remove("MAKEFLAGS").output().expect("make can be started")
    }

    /// Runs `make` with these arguments, checks whether it succeeds, and returns its standard
    /// output.
    #[track_caller]
    fn run_make(&self, arguments: &str, succeeds: bool) -> String {
        let output = self.make(arguments);
        let printed = output_to_string(&output.stdout);
        assert_eq!(
            output.status.success(),
            succeeds,
            "make {arguments}\n{printed}{}",
            output_to_string(&output.stderr)
        );
        printed
    }

    /// Runs `make` with these arguments, asserts that it succeeds, and returns its standard output.
    #[track_caller]
    fn assert_make_passes(&self, arguments: &str) -> String {
        self.run_make(arguments, true)
    }

    /// Runs `make` with these arguments, asserts that it fails, and returns its standard output.
    #[track_caller]
    fn assert_make_fails(&self, arguments: &str) -> String {
        self.run_make(arguments, false)
    }
}

/// Returns the first line of the first failure report.
fn first_line_of_failure_report(output: &str) -> &str {
    let mut lines = output.lines().skip_while(|line| !line.starts_with("--- FAIL"));
    lines.nth(1).unwrap_or_else(|| panic!("there is no failure report in\n{output}"))
}

#[test]
fn valid_design_choices_cause_no_warning() {
    let raft = Solution::patched(&["vote-for-known-leader", "equal-snapshot", "rand-0-8"]);
    raft.assert_make_passes("test-2C TEST=TestFigure8Unreliable2C SEED=1 RUNS=30 ARGS=--strict");
    raft.assert_make_passes("test-2A TEST=TestSlowElection2A SEED=1 RUNS=10");
    raft.assert_make_passes(
        "test-2D TEST=TestSnapshotInstallUnreliable2D SEED=1 RUNS=10 ARGS=--strict",
    );
    if cfg!(all(target_os = "linux", target_env = "gnu")) {
        raft.assert_make_passes("test-2A SEED=1 CHECK=1");
    }
}

#[test]
fn a_raft_that_sends_replies_as_separate_rpcs_passes_with_a_note() {
    let raft = Solution::patched(&["one-way-messages"]);
    let output = raft.assert_make_passes("test-2A SEED=1 RUNS=10 ARGS=--strict");
    assert_contains_all(
        &output,
        &["note: the rules of Figure 2 were not checked", "the request RequestVoteReply"],
    );
    assert_contains_all(&raft.assert_make_passes("test-2A SEED=1"), &["extra tests pass too"]);
}

#[test]
fn a_passing_run_reports_an_unrecognised_rpc_field() {
    let raft = Solution::patched(&["renamed-field"]);
    for arguments in ["test-2B SEED=1", "test-2B SEED=1 ARGS=--figure2"] {
        let output = raft.assert_make_passes(arguments);
        assert_eq!(
            output.matches("not checked. Not recognised: prev_log_index").count(),
            1,
            "{output}"
        );
    }
}

#[test]
fn a_hidden_empty_log_entry_is_not_reported_as_a_bug() {
    let raft = Solution::with_mistakes("hidden-empty-entry");
    let output = raft.assert_make_passes("test-2B TEST=TestOldEntryWaits2B SEED=1");
    assert_contains_all(&output, &["Skipped", "a leader must not append entries of its own"]);
    raft.assert_make_passes("test-2B SEED=1 RUNS=5 ARGS=--strict");
}

#[test]
fn reports_begin_with_the_proven_violation() {
    let raft = Solution::with_mistakes(
        "calls-are-atomic/get-state,reply-with-earlier-term,old-leaders-snapshot-rejected",
    );
    let output = raft.assert_make_fails("test-2D TEST=TestRefusedSnapshot2D SEED=1");
    assert_contains_all(
        first_line_of_failure_report(&output),
        &["installs a snapshot", "Figure 13, InstallSnapshot 1"],
    );
    // On other platforms this test is skipped, because it cannot observe locks there.
    if cfg!(all(target_os = "linux", target_env = "gnu")) {
        for seed in 1..=8 {
            let output = raft
                .assert_make_fails(&format!("test-2B TEST=TestPreemptedGetState2B SEED={seed}"));
            assert_contains_all(first_line_of_failure_report(&output), &["GetState()"]);
            assert!(!output.contains("All Servers 2"), "{output}");
        }
    }
}

/// The course's `TestBasicAgree2B` does not notice that the leader commits alone.
#[test]
fn an_inferred_violation_is_a_warning_in_an_official_test() {
    let raft = Solution::with_mistakes("commit-with-majority");
    let (run, rule) = ("test-2B TEST=TestBasicAgree2B SEED=1", "Figure 2, Leaders, match_index");
    let replay = format!("{run} ARGS=--strict");
    assert_contains_all(
        &raft.assert_make_passes(run),
        &["PASS\n", "warning: 1 run passed", rule, &replay],
    );
    let strict = raft.assert_make_fails(&replay);
    assert_contains_all(first_line_of_failure_report(&strict), &[rule]);
    assert_contains_all(&strict, &[&format!("replay: make {replay}")]);
    assert_contains_all(
        &raft.assert_make_fails("soak-2B TEST=TestBasicAgree2B SEED=1 RUNS=2"),
        &[rule],
    );
    // `TestFailNoAgree2B` detects the bug itself, so the warning only explains the failure of the
    // course's own check.
    let output = raft.assert_make_fails("test-2B TEST=TestFailNoAgree2B SEED=1");
    assert_contains_all(first_line_of_failure_report(&output), &["part_2b.rs"]);
    assert_contains_all(&output, &["earlier in this run: ", rule]);
}

#[test]
fn a_raft_with_only_the_documented_interface_passes() {
    let raft = Solution::named("minimal");
    assert_contains_all(&raft.assert_make_passes("figure2 SEED=1"), &[" 0 broken"]);
    // Even one test compiles its whole suite, which fails if the suite calls an undocumented method.
    let selections = if includes_repetitions() {
        ["test-3 ARGS=--extra", "test-4"]
    } else {
        ["test-3B TEST=TestSnapshotRPC3B", "test-4B TEST=TestMissChange"]
    };
    for selection in selections {
        raft.assert_make_passes(&format!("{selection} SEED=1"));
    }
}

#[test]
fn the_play_page_shows_unreported_logs_as_unknown() {
    let raft = Solution::named("minimal");
    let page = Path::new(env!("CARGO_TARGET_TMPDIR")).join("minimal-raft.html");
    raft.assert_make_passes(&format!("play-2A SEED=1 ARGS=--save={}", page.display()));
    let Some(mut stage) = PlayPage::open_address(&format!("file://{}#t=2", page.display())) else {
        return;
    };
    assert_contains_all(&stage.text("#tries"), &["leads: "]);
    let logs = stage.text("#logs");
    assert!(logs.contains("★ leads") && logs.contains('?') && !logs.contains("empty"), "{logs}");
}
