//! Commands work in folders whose names contain spaces, quotes and non-ASCII letters, and the
//! commands that they print can be run unchanged.
//!
//! The tests run the real Makefile and the real programs in a shell. Only cargo is replaced, by a
//! script that copies programs which are already built.
#![cfg(unix)]

use std::{
    env,
    ffi::OsString,
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;
use test_support::{assert_contains_all, output_to_string};

/// A name with every character that a shell or make could misinterpret.
const NAME_WITH_SPECIAL_CHARACTERS: &str = "pa  ths it's \"ü\"";

/// A fake `cargo` script that copies the requested programs and reports them as cargo does.
const FAKE_CARGO_SCRIPT: &str = r#"#!/bin/sh
[ "$1" != metadata ] || exec "$REAL_CARGO" "$@"
[ "$1" = build ] || { echo "cargo $1: not here" >&2; exit 101; }
mkdir -p "$CARGO_TARGET_DIR/debug"
folder=$(cd "$CARGO_TARGET_DIR/debug" && pwd)
while [ $# -gt 0 ]; do
    case $1 in
    --bin)
        ln -f "$PROGRAMS/$2" "$folder/$2" 2>/dev/null || cp "$PROGRAMS/$2" "$folder/$2" || exit 101
        printf '{"executable":"%s"}\n' "$(printf %s "$folder/$2" | sed 's/"/\\"/g')"
        shift ;;
    --manifest-path=*) [ -f "${1#*=}" ] || { echo "no ${1#*=}" >&2; exit 101; } ;;
    esac
    shift
done
"#;

struct Workspace {
    folder: TempDir,
}

impl Workspace {
    /// Creates a workspace of symbolic links to the files of this one.
    fn new() -> Self {
        let folder = tempfile::Builder::new()
            .prefix(NAME_WITH_SPECIAL_CHARACTERS)
            .tempdir()
            .expect("a temporary folder can be made");
        let workspace = Self { folder };
        for inner in ["bin", NAME_WITH_SPECIAL_CHARACTERS] {
            fs::create_dir(workspace.path(inner)).expect("it is empty");
        }
        let ours = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../..")
            .canonicalize()
            .expect("it is there");
        for entry in fs::read_dir(&ours).expect("the workspace can be read") {
            let name = entry.expect("the workspace can be read").file_name();
            if name != "target" && name != ".git" {
                symlink(ours.join(&name), workspace.root().join(&name))
                    .expect("a link can be made");
            }
        }
        // All workspaces share the compiled build driver, which saves seconds in each test.
        let drivers = Path::new(env!("CARGO_TARGET_TMPDIR")).join("drivers");
        fs::create_dir_all(&drivers).expect("it can be made");
        fs::create_dir(workspace.root().join("target")).expect("it can be made");
        symlink(drivers, workspace.root().join("target/xtask")).expect("a link can be made");
        let cargo = workspace.path("bin/cargo");
        test_support::write_script(&cargo, FAKE_CARGO_SCRIPT);
        workspace
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the folder of the workspace.
    fn root(&self) -> PathBuf {
        self.path(NAME_WITH_SPECIAL_CHARACTERS)
    }

    /// Runs a shell command in the workspace, asserts its exit code, and returns all its output.
    /// The placeholder `ODD` in the command stands for the name with special characters.
    #[track_caller]
    fn run(&self, code: i32, line: &str) -> String {
        self.run_with_environment(code, line, &[])
    }

    #[track_caller]
    fn run_with_environment(&self, code: i32, line: &str, environment: &[(&str, &str)]) -> String {
        let line =
            line.replace("ODD", &run_protocol::shell::quote_word(NAME_WITH_SPECIAL_CHARACTERS));
        let mut command = Command::new("sh");
        for name in ["SEED", "RUNS", "JOBS", "CLOCK", "TIME_LIMIT"] {
            command.env_remove(format!("LAB_{name}"));
        }
        for name in ["CARGO", "CARGO_BUILD_BUILD_DIR", "MAKEFLAGS", "MAKELEVEL", "RAFT", "KVRAFT"] {
            command.env_remove(name);
        }
        command.args(["-c", &line]).current_dir(self.root());
        command
            .env("PATH", self.search_path())
            .env("PROGRAMS", test_support::build_programs_once());
        command.env("REAL_CARGO", env!("CARGO")).env("CARGO_TARGET_DIR", "target");
        command.env("TMPDIR", self.folder.path()).envs(environment.iter().copied());
        let output = command.output().expect("there is a shell");
        let shown = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{line}\n{shown}");
        shown
    }

    /// Returns a `PATH` in which the fake `cargo` comes first.
    fn search_path(&self) -> OsString {
        let usual = env::var_os("PATH").unwrap_or_default();
        env::join_paths([self.path("bin")].into_iter().chain(env::split_paths(&usual)))
            .expect("no colons")
    }
}

/// Returns the text after `name:` in a report.
#[track_caller]
fn report_field<'a>(report: &'a str, name: &str) -> &'a str {
    let line = report.lines().find_map(|line| line.split_once(&format!("{name}: ")));
    line.unwrap_or_else(|| panic!("no line with `{name}:` in\n{report}")).1.trim()
}

#[test]
fn a_handout_is_made_and_its_first_command_runs() {
    let workspace = Workspace::new();
    let shown = workspace.run(0, "make handout LAB=2 PART=2D OUT=ODD/ODD");
    assert_contains_all(&shown, &["functions of part 2D"]);
    let out =
        workspace.root().join(NAME_WITH_SPECIAL_CHARACTERS).join(NAME_WITH_SPECIAL_CHARACTERS);
    assert!(out.join("HANDOUT.md").is_file(), "{shown}");
    let command = format!("{} ARGS=--milestone=trim-the-log", report_field(&shown, "then run"));
    assert_contains_all(&workspace.run(0, &command), &["passed  2D"]);
    assert_contains_all(
        &workspace.run(2, "make handout LAB=2 OUT=ODD/ODD"),
        &[NAME_WITH_SPECIAL_CHARACTERS, "exists and is not empty"],
    );
}

#[test]
fn the_replay_command_uses_the_same_replacement_raft_as_the_test() {
    let workspace = Workspace::new();
    workspace.run(0, "cp -RL tests/stand-in-raft ODD");
    let report = workspace.run(2, "make test-sim TEST=TestFixtureCheck SEED=1 RAFT=ODD");
    assert_contains_all(&workspace.run(2, report_field(&report, "replay")), &["one is not two"]);
    let copies: Vec<_> =
        fs::read_dir(workspace.root().join("target/with-labs")).expect("it is there").collect();
    let [Ok(copy)] = &copies[..] else { panic!("one folder, one copy: {copies:?}") };
    let copied =
        |file: &str| fs::read(copy.path().join("workspace").join(file)).expect("it is copied");
    let theirs = fs::read(workspace.root().join(NAME_WITH_SPECIAL_CHARACTERS).join("src/lib.rs"))
        .expect("it is there");
    assert!(copied("raft/src/lib.rs") == theirs, "another raft was copied");
    // Two folders whose names differ in one non-ASCII letter must get separate copies.
    let other = NAME_WITH_SPECIAL_CHARACTERS.replace('ü', "ö");
    fs::rename(workspace.root().join(NAME_WITH_SPECIAL_CHARACTERS), workspace.root().join(&other))
        .expect("it can be renamed");
    let shown = workspace.run(
        0,
        &format!("make test-3A TEST=TestBasic3A RAFT={}", run_protocol::shell::quote_word(&other)),
    );
    assert_contains_all(&shown, &["... Passed"]);
    assert_eq!(
        fs::read_dir(workspace.root().join("target/with-labs")).expect("it is there").count(),
        2
    );
    assert_contains_all(
        &workspace.run(2, "make test-3A RAFT=ODD-nowhere"),
        &["not a folder with a crate named raft"],
    );
}

/// `--only-archive` builds no suite, unless there is a policy whose test names must be checked.
#[test]
fn creating_only_the_archive_builds_no_suite() {
    let builds_tests = |arguments: &str| {
        let workspace = Workspace::new();
        // `--help` ends the program right after the build.
        workspace.run(0, &format!("touch ODD.toml && make hand-in {arguments}"));
        workspace.root().join("target/debug/raft-suite").exists()
    };
    assert!(!builds_tests("ARGS='--only-archive --help'"));
    assert!(builds_tests("ARGS='--only-archive --help' POLICY=ODD.toml"));
    assert!(builds_tests("ARGS=--help"));
}

/// If a required variable is missing, the target's error message names that variable.
#[test]
fn a_missing_variable_is_reported() {
    let workspace = Workspace::new();
    for (target, variable) in [
        ("hint", "TEST="),
        ("logs", "FILE="),
        ("view", "FILE="),
        ("why", "SERVER="),
        ("shrink", "TEST="),
        ("debug", "TEST="),
        ("play", "TEST="),
        ("reuse", "FROM="),
        ("handout", "OUT="),
        ("grade", "OUT="),
        ("grade-all", "OUT="),
        ("bench-build", "BASE="),
    ] {
        assert_contains_all(&workspace.run(2, &format!("make {target}")), &[variable]);
    }
}

/// A mistyped path is reported before the build, which can take minutes.
#[test]
fn a_missing_file_is_reported_before_the_build() {
    let workspace = Workspace::new();
    for (target, variable) in [
        ("grade OUT=out", "SUBMISSION"),
        ("grade OUT=out", "POLICY"),
        ("grade-all OUT=out", "SUBMISSIONS"),
        ("grade-all OUT=out SUBMISSIONS=.", "CLASS"),
        ("grade-all OUT=out SUBMISSIONS=.", "POLICY"),
        ("hand-in", "POLICY"),
        ("handout LAB=2 OUT=out", "POLICY"),
        ("logs", "FILE"),
        ("view", "FILE"),
        ("wc", "CORPUS"),
    ] {
        let shown = workspace.run(2, &format!("make {target} {variable}=ODD"));
        assert_contains_all(
            &shown,
            &[&format!(
                "{variable}={NAME_WITH_SPECIAL_CHARACTERS}: there is no such file or folder"
            )],
        );
    }
    let etcd = workspace.path("bin/etcd");
    test_support::write_script(&etcd, "#!/bin/sh\nexit 127\n");
    assert_contains_all(&workspace.run(2, "make bench-cluster"), &["etcd is missing"]);
    assert!(!workspace.root().join("target/debug").exists());
}

/// `make lint-others` runs cargo in a copy of the workspace that contains the alternative
/// solutions.
#[test]
fn the_lint_others_target_checks_the_alternative_solutions() {
    let workspace = Workspace::new();
    assert_contains_all(&workspace.run(2, "make lint-others"), &["cargo fmt: not here"]);
    for solution in ["raft", "kvraft", "shardctrler", "shardkv"] {
        let copied = format!("cat target/with-labs/*/workspace/{solution}/src/lib.rs");
        assert_eq!(
            workspace.run(0, &copied),
            workspace.run(0, &format!("cat tests/solutions/classic-{solution}/src/lib.rs"))
        );
    }
}

/// `RAFT=stand-in` is a shorthand for one of our solutions. A folder whose name merely contains
/// `stand-in` is not mistaken for it.
#[test]
fn a_shorthand_must_match_the_whole_folder_name() {
    let workspace = Workspace::new();
    workspace.run(0, "cp -RL tests/solutions/classic-raft 'my stand-in'");
    workspace.run(0, "make test-3A TEST=TestBasic3A RAFT='my stand-in'");
}

#[test]
fn traces_can_be_saved_printed_and_viewed() {
    let workspace = Workspace::new();
    workspace.run(2, "make test-sim TEST=TestFixtureCheck SEED=1 TRACE=ODD.jsonl");
    assert_contains_all(
        &workspace.run(0, "make logs FILE=ODD.jsonl ARGS=--first-bad"),
        &["one is not two"],
    );
    // A reader that closes the pipe early is not an error.
    let printed = workspace.run(0, "{ make logs FILE=ODD.jsonl; echo \"ended with $?\" >&2; } | :");
    assert_contains_all(&printed, &["ended with 0"]);
    assert_contains_all(
        &workspace.run(0, "make view FILE=ODD.jsonl OUT=ODD.html"),
        &[&format!("{NAME_WITH_SPECIAL_CHARACTERS}.html")],
    );
    assert_contains_all(
        &workspace.run(0, "make view FILE=ODD.jsonl"),
        &[NAME_WITH_SPECIAL_CHARACTERS],
    );
    let page =
        fs::read_to_string(workspace.root().join(format!("{NAME_WITH_SPECIAL_CHARACTERS}.html")))
            .expect("it is drawn");
    assert!(page.starts_with("<!DOCTYPE html>"));
    let shown = workspace.run(0, "make scenario NAME=two-leaders OUT=ODD.html");
    assert_contains_all(&shown, &["Answer: "]);
}

#[test]
fn make_wc_counts_the_words_of_a_corpus() {
    let workspace = Workspace::new();
    workspace.run(0, "mkdir ODD && echo 'to be or not to be' > ODD/ODD.txt");
    assert_contains_all(&workspace.run(0, "make wc CORPUS=ODD MAPREDUCE=classic"), &["be 2"]);
}

#[test]
fn submission_paths_with_special_characters_reach_the_grader_unchanged() {
    let workspace = Workspace::new();
    workspace.run(0, "mkdir -p ODD/raft/src");
    let shown = workspace.run(2, "make grade SUBMISSION=ODD OUT=ODD-out POLICY=ODD.toml");
    assert_contains_all(&shown, &[&format!("{NAME_WITH_SPECIAL_CHARACTERS}.toml")]);
    let shown = workspace.run(2, "make grade-all SUBMISSIONS=ODD OUT=ODD/out");
    assert_contains_all(&shown, &["is inside the submissions", NAME_WITH_SPECIAL_CHARACTERS]);
}

#[test]
fn the_target_folder_may_be_anywhere() {
    let workspace = Workspace::new();
    for folder in [NAME_WITH_SPECIAL_CHARACTERS, "./ünder/../bi lt"] {
        let shown =
            workspace.run_with_environment(0, "make test-labgob", &[("CARGO_TARGET_DIR", folder)]);
        assert_contains_all(&shown, &["PASS"]);
        assert!(workspace.root().join(folder).join("debug/lab").is_file());
        // `make doctor` uses the suites that exist, and builds no others.
        workspace.run_with_environment(
            0,
            "make test-2A SEED=1 TEST=TestInitialElection2A",
            &[("CARGO_TARGET_DIR", folder)],
        );
        let ground = workspace.root().join(folder).join("debug/ground-suite");
        fs::remove_file(&ground).expect("it was built");
        workspace.run_with_environment(0, "make doctor || true", &[("CARGO_TARGET_DIR", folder)]);
        assert!(!ground.exists(), "doctor built another suite");
    }
}
