//! Checks `cargo test -p raft` in a workspace of Spring 2022.

use std::{fs, process::Command};

use test_support::{assert_contains_all, output_to_string};

use crate::workspace::{Workspace, run};

/// Checks that a blank Raft fails with one report, whichever way its tests are selected.
pub(super) fn check_cargo_test_of_blank_raft(workspace: &Workspace) {
    for (arguments, test) in
        [(&[][..], "TestInitialElection2A"), (&["TestBackup2B"], "TestBackup2B")]
    {
        let printed = cargo_test(workspace, 101, arguments);
        assert_contains_all(&printed, &[&format!("--- FAIL: {test}"), "`make next` says"]);
        assert_eq!(printed.matches("--- FAIL").count(), 1, "{printed}");
    }
    check_other_workspace_is_tested(workspace);
}

/// Checks that exactly the selected tests run, and that cargo counts them.
pub(super) fn check_cargo_test_of_solved_raft(workspace: &Workspace) {
    assert_contains_all(&cargo_test(workspace, 0, &["2A"]), &["multiple elections", " 4 passed; "]);
    let arguments = ["--", "--test-threads", "1", "Election2A", "--skip", "Initial"];
    let printed = cargo_test(workspace, 0, &arguments);
    assert_contains_all(&printed, &["election after network failure", " 1 passed; "]);
    assert!(!printed.contains("initial election"), "{printed}");
}

/// Starts the compiled tests in another workspace, as cargo does after a move or with a shared
/// target folder. That workspace has only a Makefile, so nothing is compiled.
fn check_other_workspace_is_tested(workspace: &Workspace) {
    let arguments = ["test", "-p", "raft", "--test=lab", "--no-run", "--message-format=json"];
    let messages = run(workspace.command(env!("CARGO")).args(arguments));
    let program = xtask::cargo::last_executable(messages.as_bytes()).expect("cargo names it");
    let other = tempfile::tempdir().expect("a temporary folder can be made");
    fs::create_dir_all(other.path().join("tools/xtask/run")).expect("it can be made");
    let makefile = "test-2A:\n\t@echo another workspace\n";
    fs::write(other.path().join("Makefile"), makefile).expect("it can be written");
    let printed = run(Command::new(program).arg("2A").current_dir(other.path()));
    assert_contains_all(&printed, &["another workspace"]);
}

/// Runs `cargo test -p raft`, asserts its exit code, and returns all that it has printed.
#[track_caller]
fn cargo_test(workspace: &Workspace, code: i32, arguments: &[&str]) -> String {
    let mut cargo = workspace.command(env!("CARGO"));
    let output = cargo.args(["test", "-p", "raft"]).args(arguments).env("SEED", "1").output();
    let output = output.expect("cargo can be started");
    let printed = output_to_string(&[output.stdout, output.stderr].concat());
    assert_eq!(output.status.code(), Some(code), "{printed}");
    printed
}
