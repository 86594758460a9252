//! End-to-end tests of `lab watch`.
//!
//! The real command runs in a small workspace, with scripts in place of cargo and `lab`. The
//! content of one source file tells the scripts what to do.
#![cfg(target_os = "linux")]

use std::{
    fs::{self, File, Permissions},
    io::Write,
    os::unix::{
        fs::{PermissionsExt, symlink},
        process::CommandExt,
    },
    path::Path,
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::{Pid, Uid},
};
use tempfile::TempDir;

/// The time limit for any wait. It is generous, because other tests keep the machine busy.
const WAIT_TIME_LIMIT: Duration = Duration::from_secs(30);

/// The UID of the user `nobody`, who owns no files.
const NOBODY_UID: u32 = 65534;

/// A mock cargo. It fails if the source file contains `broken`, and otherwise reports an existing
/// suite as built.
const MOCK_CARGO_SCRIPT: &str = r#"#!/bin/sh
if [ "$(cat raft/src/rules.rs)" = broken ]; then echo 'error: it does not compile' >&2; exit 101; fi
echo '{"reason":"compiler-artifact","target":{"name":"ground-suite"},"executable":"'"$SUITES"'/ground-suite"}'
"#;

/// A mock `lab`. One test fails if the source file contains `red`, and tests print warnings if it
/// contains `warned`. Most other commands go to the real `lab`.
const MOCK_LAB_SCRIPT: &str = r#"#!/bin/sh
if [ "$1" = list ]; then exec "$REAL_LAB" "$@"; fi
if [ "$1" = hint ]; then exec "$REAL_LAB" "$@"; fi
if [ "$1" = explore ]; then exec "$REAL_LAB" explore TestWorldCounter --jobs=1; fi
for test; do :; done
if [ "$test" = 2A/TestFixtureSkipped2A ]; then exec "$REAL_LAB" "$@"; fi
if [ "$(cat raft/src/rules.rs)" = warned ] && [ "$test" != labgob/TestGOB ]; then
    printf '%s  %s: a rule is broken\n    make test-labgob SEED=1\nwall 0.1 s\n' "$WARNED_RUN" "$test"
fi
if [ "$(cat raft/src/rules.rs)" = red ] && [ "$test" = labgob/TestCapital ]; then
    echo '--- FAIL: TestCapital'; exit 1
fi
"#;

/// A running `lab watch` and its temporary workspace.
struct WatchProcess {
    folder: TempDir,
    child: Child,
}

impl WatchProcess {
    /// Starts to watch `pattern` in a workspace whose source file contains `state`.
    fn start(pattern: &str, state: &str) -> Self {
        Self::start_with_setup(pattern, state, |_, _| {})
    }

    /// Like `start`, but lets `more` change the workspace and the command first.
    fn start_with_setup(
        pattern: &str,
        state: &str,
        more: impl FnOnce(&Path, &mut Command),
    ) -> Self {
        // Use a folder name with spaces and a quote, to detect paths that are passed to a shell
        // unquoted.
        let folder = tempfile::Builder::new().prefix("pa  ths it's ü").tempdir();
        let folder = folder.expect("a temporary folder can be made");
        let root = folder.path();
        for inner in ["labrpc", "raft/src", "target/debug", "bin"] {
            fs::create_dir_all(root.join(inner)).expect("it is empty");
        }
        fs::write(root.join("Cargo.toml"), "").expect("it can be written");
        fs::write(root.join("labrpc/Cargo.toml"), "").expect("it can be written");
        fs::write(root.join("raft/src/rules.rs"), state).expect("it can be written");
        test_support::write_script(root.join("cargo"), MOCK_CARGO_SCRIPT);
        test_support::write_script(root.join("bin/lab"), MOCK_LAB_SCRIPT);
        let program = root.join("bin/lab-watch");
        test_support::copy_program(test_support::build_programs_once().join("lab-watch"), &program);
        let output = File::create(root.join("output")).expect("it can be written");
        let mut command = Command::new(program);
        command
            .args(["watch", pattern])
            // Start in a subfolder, because the command must work in any folder of the workspace.
            .current_dir(root.join("raft"))
            .env("CARGO", root.join("cargo"))
            .env("REAL_LAB", test_support::lab_program_path())
            .env("WARNED_RUN", runner::words::SINGLE_RUN_WARNING_HEADING)
            .env("SUITES", test_support::build_programs_once())
            .env_remove("LAB_SEED")
            .env_remove("LAB_CLOCK")
            .stdin(Stdio::null())
            .stdout(output.try_clone().expect("it is open"))
            .stderr(output);
        more(root, &mut command);
        let child = command.spawn().expect("lab can be started");
        Self { folder, child }
    }

    fn save(&self, file: &str, text: &str) {
        fs::write(self.folder.path().join(file), text).expect("it can be written");
    }

    fn output(&self) -> String {
        fs::read_to_string(self.folder.path().join("output")).expect("it can be read")
    }

    /// Waits until the command is idle for the `count`th time, and returns its output so far.
    #[track_caller]
    fn wait_until_idle(&self, count: usize) -> String {
        self.wait_for_count("waiting for a file", count)
    }

    /// Waits until the command has printed this text, and returns its output so far.
    #[track_caller]
    fn wait_for(&self, words: &str) -> String {
        self.wait_for_count(words, 1)
    }

    #[track_caller]
    fn wait_for_count(&self, words: &str, count: usize) -> String {
        let started = Instant::now();
        while self.output().matches(words).count() < count {
            assert!(
                started.elapsed() < WAIT_TIME_LIMIT,
                "`{words}` was not printed {count} times:\n{}",
                self.output()
            );
            thread::sleep(Duration::from_millis(20));
        }
        self.output()
    }

    /// Sends Ctrl-C (SIGINT) to the command, and returns its exit status.
    fn interrupt_and_wait(mut self) -> Option<i32> {
        let process =
            Pid::from_raw(i32::try_from(self.child.id()).expect("process numbers are small"));
        kill(process, Signal::SIGINT).expect("it is still alive");
        self.child.wait().expect("it ends").code()
    }
}

/// Returns the lines that report a run's result.
fn run_result_lines(text: &str) -> Vec<&str> {
    text.lines().filter(|line| line.starts_with("ok  ") || line.starts_with("FAIL  ")).collect()
}

#[test]
fn the_failed_test_runs_first_until_it_is_fixed() {
    let watched = WatchProcess::start("labgob", "red");
    let first = watched.wait_until_idle(1);
    let [passed, failed] = run_result_lines(&first)[..] else {
        panic!("expected one passed and one failed run:\n{first}")
    };
    assert!(passed.starts_with("ok    labgob/TestGOB "), "{first}");
    let failed = failed.strip_prefix("FAIL  ").expect("it failed");
    assert!(failed.starts_with("labgob/TestCapital (seed "), "{first}");
    assert!(first.contains("--- FAIL: TestCapital"), "the report is shown:\n{first}");

    watched.save("raft/src/rules.rs", "broken");
    let second = watched.wait_until_idle(2);
    assert!(second.contains("saved: raft/src/rules.rs"), "{second}");
    assert!(second.contains("error: it does not compile"), "{second}");
    assert_eq!(
        run_result_lines(&second).len(),
        2,
        "no test may run after a failed build:\n{second}"
    );

    watched.save("raft/src/rules.rs", "green");
    let third = watched.wait_until_idle(3);
    let after: Vec<&str> = run_result_lines(&third).split_off(2);
    assert_eq!(after[0], format!("ok    {failed}"), "the same seed again:\n{third}");
    let all = ["TestGOB", "TestCapital", "TestDefault"];
    for (line, name) in after[1..].iter().zip(all) {
        assert!(line.starts_with(&format!("ok    labgob/{name} (seed ")), "{third}");
    }
    assert!(third.contains("all green: 3 of 3"), "{third}");
    assert_eq!(watched.interrupt_and_wait(), Some(130));
}

#[test]
fn warnings_of_passing_tests_are_shown() {
    let watched = WatchProcess::start("labgob", "warned");
    let printed = watched.wait_until_idle(1);
    let first = "  labgob/TestCapital: a rule is broken\n    make test-labgob SEED=1\nok  ";
    let summary = "--- 3 of 3 tests passed, 2 with a warning\n";
    test_support::assert_contains_all(&printed, &[first, "), with a warning\n", summary]);
    assert_eq!(watched.interrupt_and_wait(), Some(130));
}

#[test]
fn a_skipped_test_is_not_counted_as_passed() {
    let printed = WatchProcess::start("2A/TestFixtureSkipped2A", "green").wait_until_idle(1);
    let why = "): this test needs the optional method Raft::status()\n";
    test_support::assert_contains_all(
        &printed,
        &["SKIP  2A/TestFixtureSkipped2A (seed ", why, "--- 0 of 1 tests passed, 1 skipped\n"],
    );
}

/// After a failure, each Enter shows the next level of the hint. After a pass, no hint is offered.
#[test]
fn pressing_enter_shows_the_next_hint_level() {
    let mut watched = WatchProcess::start_with_setup("labgob", "red", |_, command| {
        command.stdin(Stdio::piped());
    });
    let mut keyboard = watched.child.stdin.take().expect("it is a pipe");
    let mut enter = || keyboard.write_all(b"\n").expect("it is read");
    assert!(watched.wait_until_idle(1).contains("Enter shows a hint"), "{}", watched.output());
    enter();
    watched.wait_for("1. what it checks");
    enter();
    watched.wait_for("2. what is usually broken");
    watched.save("raft/src/rules.rs", "green");
    let printed = watched.wait_until_idle(2);
    let printed = printed.split("all green").nth(1).expect("nothing fails any more");
    assert!(!printed.contains("Enter"), "no hint may be offered after a pass:\n{printed}");
    assert_eq!(watched.interrupt_and_wait(), Some(130));
}

/// A mock build driver. It stops at a check if the source file contains `red`, and runs until it is
/// asked to end if it contains `slow`.
const MOCK_DRIVER_SCRIPT: &str = r#"#!/bin/sh
state=$(cat raft/src/rules.rs)
mkdir -p .progress/next && : >.progress/next/latest-check
trap 'echo stopped; exit 143' TERM
echo "$* is $state"
case $state in
red) printf 'TestGOB\nTestGOB\n1\n7\n' >.progress/next/latest-check; exit 1 ;;
slow) sleep 100 & wait ;;
esac
"#;

#[test]
fn make_watch_checks_again_after_each_save_and_gives_the_hints_of_the_failed_check() {
    let mut watched = WatchProcess::start_with_setup("--next", "red", |root, command| {
        test_support::write_script(root.join("driver"), MOCK_DRIVER_SCRIPT);
        command
            .arg(root.join("driver"))
            .args(["next", "LAB=2", "--", "--all"])
            .stdin(Stdio::piped());
    });
    let mut keyboard = watched.child.stdin.take().expect("it is a pipe");
    let mut enter = || keyboard.write_all(b"\n").expect("it is read");
    assert!(watched.wait_until_idle(1).starts_with("next LAB=2 -- --all is red\n"));
    for answer in ["1. what it checks", "2. what is usually", "3. where to read", "no further hint"]
    {
        enter();
        watched.wait_for(answer);
    }
    watched.save("raft/src/rules.rs", "slow");
    watched.wait_for("is slow");
    watched.save("raft/src/rules.rs", "green");
    assert!(watched.wait_until_idle(2).contains("stopped\nnext LAB=2 -- --all is green\n"));
    enter();
    watched.wait_for_count("is green", 2);
    watched.save("raft/src/rules.rs", "slow");
    watched.wait_for_count("is slow", 2);
    let processes = test_support::descendants(watched.child.id());
    assert_eq!(watched.interrupt_and_wait(), Some(130));
    test_support::wait_until_all_exit(&processes);
}

/// After all tests of a part have passed, `lab explore` runs. In this test it finds the bug in a
/// fixture.
#[test]
fn a_fault_search_runs_after_all_tests_pass() {
    let watched = WatchProcess::start("2A", "green");
    let printed = watched.wait_until_idle(1);
    let (_, found) = printed.split_once("all green: 3 of 3").expect("the tests come first");
    for part in [
        "but `lab explore`, which injects faults, found a failure",
        "--- FAIL: TestWorldCounter",
        "reply to add 1",
    ] {
        assert!(found.contains(part), "`{part}` is missing in:\n{printed}");
    }
    assert_eq!(watched.interrupt_and_wait(), Some(130));
}

#[test]
fn build_output_does_not_trigger_a_rebuild() {
    let watched = WatchProcess::start("labgob/TestGOB", "green");
    watched.wait_until_idle(1);
    watched.save("target/debug/made.rs", "x");
    watched.save("Cargo.lock", "x");
    thread::sleep(Duration::from_millis(800));
    assert_eq!(watched.output().matches("building").count(), 1, "{}", watched.output());
    assert_eq!(watched.interrupt_and_wait(), Some(130));
}

/// Editors' temporary files, broken links and unreadable folders neither stop the command nor
/// trigger a rebuild.
#[test]
fn temporary_and_unreadable_files_are_ignored() {
    let watched = WatchProcess::start_with_setup("labgob/TestGOB", "green", |root, command| {
        let link = |to: &str, name: &str| symlink(to, root.join(name)).expect("a link can be made");
        link("me@here.1:2", "raft/src/.#rules.rs");
        link("nowhere.rs", "raft/src/gone.rs");
        link("..", "raft/src/up");
        for closed in ["raft/src/closed", "private"] {
            fs::create_dir(root.join(closed)).expect("it can be made");
            fs::set_permissions(root.join(closed), Permissions::from_mode(0o000))
                .expect("it is ours");
        }
        if Uid::effective().is_root() {
            fs::set_permissions(root, Permissions::from_mode(0o755)).expect("it is ours");
            // Root can read folders that have no permissions, so run as another user.
            command.uid(NOBODY_UID);
        }
    });
    watched.wait_until_idle(1);
    for debris in
        ["raft/src/rules.rs~", "raft/src/#rules.rs#", "raft/src/.rules.rs.swp", "raft/src/4913"]
    {
        watched.save(debris, "x");
    }
    watched.save("raft/src/rules.rs", "broken");
    let printed = watched.wait_until_idle(2);
    assert!(printed.contains("saved: raft/src/rules.rs\n"), "{printed}");
    assert_eq!(printed.matches("building").count(), 2, "{printed}");
    assert_eq!(watched.interrupt_and_wait(), Some(130));
}

#[test]
fn watching_outside_a_workspace_is_refused() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let mut command = Command::new(test_support::lab_program_path());
    let output = command
        .args(["watch", "2A"])
        .current_dir(folder.path())
        .output()
        .expect("lab can be started");
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{complaint}");
    assert!(complaint.contains("no workspace"), "{complaint}");
}

#[test]
fn an_unknown_test_name_gives_exit_status_4() {
    let mut watched = WatchProcess::start("TestGOBB", "green");
    assert_eq!(watched.child.wait().expect("it ends").code(), Some(4));
    assert!(watched.output().contains("did you mean: TestGOB"), "{}", watched.output());
}
