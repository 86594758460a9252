//! Checks the commands that a student uses besides `make test-…`.

use std::{
    fs::{self, File},
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant, SystemTime},
};

use nix::{
    sys::signal::{Signal, killpg},
    unistd::Pid,
};
use regex_lite::Regex;
use serde_json::Value;
use staff::handout::{HandoutScope, HandoutStyle, Lab};
use test_support::{assert_contains_all, output_to_string};
use xtask::files::list_files_to_copy;

use crate::{results, workspace::Workspace};

/// The time limit for the first test run of `make watch-…` on a busy machine, with nothing to
/// build.
const WATCH_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs each command on one failed test, and checks that the command behaves as documented.
pub(super) fn check_commands_on_failed_test(
    workspace: &Workspace,
    scope: &HandoutScope,
    failed: &Value,
) {
    let (part, test) =
        (scope.parts()[0], failed["test"].as_str().expect("a run has a test").replace(' ', "."));
    // Include the part, as the report does, because two labs may have a test of the same name.
    let (one, seed) = (format!("TEST={part}/{test}"), format!("SEED={}", failed["seed"]));
    let make = |code, words: &[&str]| run_make(workspace, code, words);
    let report = make(2, &[&format!("test-{part}"), &one, &seed]);
    results::assert_report_is_concise(scope, &test, &report);
    // A run on threads is traced only on request.
    let trace = match trace_path_in_report(&report) {
        Some(trace) => format!("FILE={trace}"),
        None => {
            make(2, &[&format!("test-{part}"), &one, &seed, "TRACE=events.jsonl"]);
            "FILE=events.jsonl".into()
        }
    };
    make(2, &[&format!("soak-{part}"), &one, "RUNS=2"]);
    check_watch(workspace, part, &one);
    check_search(workspace, scope, &[&one, &seed]);
    assert_contains_all(&make(0, &["doctor"]), &["this machine is ready", "make next"]);
    make(0, &["hint", &one, "LEVEL=2"]);
    assert_contains_all(
        &make(0, &["hand-in", "ARGS=--only-archive"]),
        &["hand in this file", "/src/lib.rs"],
    );
    for part in scope.parts() {
        assert_hinted_files_exist(
            workspace,
            &make(0, &["hint", &format!("TEST={part}"), "LEVEL=all"]),
        );
    }
    assert_contains_all(&make(0, &["logs", &trace, "ARGS=--first-bad"]), &[">>> "]);
    make(0, &["view", &trace, "OUT=page.html"]);
    let page = fs::read_to_string(workspace.folder.join("page.html")).expect("it is drawn");
    assert!(page.starts_with("<!DOCTYPE html>"), "{test}");
    if scope.builds_on(Lab::RAFT) && scope.lab().has_guided_style() {
        let report = make(2, &[&format!("test-{part}"), &one, &seed, "RAFT=stand-in"]);
        match scope.lab() {
            // The in-memory log cannot serve several groups, and the report says so.
            Lab::SHARDKV => {
                assert_contains_all(&report, &["supports only one group per process"]);
            }
            _ => results::assert_report_is_concise(scope, &test, &report),
        }
    }
    // This is the smallest handout in which Lab 3 is solved.
    if part == "4A" && scope.style() == HandoutStyle::Guided {
        check_stand_in_raft(workspace);
    }
}

/// Checks that `make hand-in` grades a Raft that is not written yet. It must reuse the third-party
/// crates and the framework. Its two builds, with and without the submission, must not share Raft.
pub(super) fn check_hand_in_of_unwritten_raft(workspace: &Workspace) {
    let started = SystemTime::now();
    let printed = run_make(workspace, 2, &["hand-in"]);
    let (before, after) = printed.rsplit_once("2A       0 of 3").expect(&printed);
    let advice = "hand in this file";
    assert!(!before.contains(advice) && after.contains(advice), "{printed}");
    let build = workspace.folder.join("target/hand-in/target/debug");
    let files = list_files_to_copy(&build, Path::new(""), &|_| false).expect("it can be listed");
    let times_compiled = |name: &str| {
        let is_new_library = |path: &&PathBuf| {
            let file = path.file_name().unwrap_or_default().to_string_lossy();
            file.starts_with(&format!("lib{name}-"))
                && file.ends_with(".rlib")
                && fs::metadata(path).and_then(|file| file.modified()).expect("it exists") > started
        };
        files.values().filter(is_new_library).count()
    };
    assert_eq!(["tokio", "trace", "raft"].map(times_compiled), [0, 0, 2]);
}

/// Checks `make shrink` and `make explore-…`. Unwritten code fails without any injected fault.
fn check_search(workspace: &Workspace, scope: &HandoutScope, failed: &[&str]) {
    let part = scope.parts()[0];
    if !scope.lab().course_table_entry().simulated {
        // Lab 1's processes use the real clock, so a run cannot be replayed.
        return assert!(run_make(workspace, 2, &[&["shrink"], failed].concat()).is_empty());
    }
    let shrunk = run_make(workspace, 2, &[&["shrink"], failed].concat());
    assert_contains_all(
        &shrunk,
        &["--- FAIL: Test", "(no faults except", "schedule: target/lab/", "replay: make test-"],
    );
    let explored = run_make(workspace, 2, &[&format!("explore-{part}"), "FAULTS=1"]);
    assert_contains_all(
        &explored,
        &["--- FAIL: TestWorld", "schedule: target/lab/", "replay: make test-"],
    );
}

/// Checks that Lab 3 passes with `RAFT=stand-in`, which replaces Raft with a shared in-memory log,
/// and runs that crate's own tests. The selected tests of Lab 3 cover every kind of fault.
fn check_stand_in_raft(workspace: &Workspace) {
    const TEST_SELECTION: &str =
        "TEST=Test(Basic|Speed|UnreliableOneKey|PersistPartitionUnreliable)3A";
    run_make(workspace, 0, &["test-3A", "RAFT=stand-in", TEST_SELECTION]);
    let copy = workspace.folder_of_copy_with_replacements("tests-stand-in-raft");
    workspace.run_cargo_in(
        &copy,
        &["clippy", "--workspace", "--test", "stand_in", "--", "-D", "warnings"],
    );
    workspace.run_cargo_in(&copy, &["test", "--workspace", "--test", "stand_in"]);
}

/// Runs `make` in the handout, asserts its exit code, and returns its standard output.
#[track_caller]
pub(super) fn run_make(workspace: &Workspace, code: i32, words: &[&str]) -> String {
    let output = workspace.command("make").args(words).output().expect("make can be started");
    let printed = output_to_string(&output.stdout);
    assert_eq!(
        output.status.code(),
        Some(code),
        "make {}\n{printed}{}",
        words.join(" "),
        output_to_string(&output.stderr)
    );
    printed
}

/// Returns the path of the trace that a report names.
fn trace_path_in_report(report: &str) -> Option<&str> {
    let path = Regex::new(r"target/lab/\S+\.jsonl").expect("a valid expression");
    path.find(report).map(|found| found.as_str())
}

/// Asserts that the hints mention only files in the handout.
fn assert_hinted_files_exist(workspace: &Workspace, hints: &str) {
    let file = Regex::new(r"[\w./-]+/[\w./-]+\.(?:rs|md)\b").expect("a valid expression");
    for name in file.find_iter(hints).map(|found| found.as_str()) {
        assert!(workspace.folder.join(name).exists(), "a hint names {name}:\n{hints}");
    }
}

/// Checks that `make watch-…` builds, reports the failed test, and then waits until Ctrl-C.
/// Returns what it has printed.
pub(super) fn check_watch(workspace: &Workspace, part: &str, test: &str) -> String {
    let path = workspace.folder.join("target/watched");
    fs::create_dir_all(path.parent().expect("it is in a folder")).expect("it can be made");
    let output = File::create(&path).expect("it can be written");
    let mut command: Command = workspace.command("make");
    command.args([&format!("watch-{part}"), test]).process_group(0);
    command.stdout(output.try_clone().expect("it is open")).stderr(output);
    let mut command = command.spawn().expect("make can be started");
    let printed = wait_for_text_in_file(&path, "waiting for a file to be saved");
    let group = Pid::from_raw(command.id().try_into().expect("a valid process ID"));
    killpg(group, Signal::SIGINT).expect("make is running");
    command.wait().expect("it is ours");
    let printed = printed
        .unwrap_or_else(|printed| panic!("make watch-{part} {test} does not wait\n{printed}"));
    assert_contains_all(&printed, &["--- building", "FAIL  "]);
    printed
}

/// Waits until a file contains `words`, and returns its text. On timeout the text is the error.
fn wait_for_text_in_file(path: &Path, words: &str) -> Result<String, String> {
    let start = Instant::now();
    loop {
        let printed = fs::read_to_string(path).unwrap_or_default();
        if printed.contains(words) {
            return Ok(printed);
        }
        if start.elapsed() > WATCH_TIMEOUT {
            return Err(printed);
        }
        thread::sleep(Duration::from_millis(20));
    }
}
