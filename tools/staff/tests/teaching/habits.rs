//! The usual commands and settings of cargo and git do no harm in a learner's workspace.

use std::fs;

use regex_lite::Regex;
use run_protocol::course::Edition;
use staff::handout::HandoutScope;
use tempfile::TempDir;

use super::{handout::handout_of, update_handout::shell};

/// Makes git ignore the settings of whoever runs the tests.
const PLAIN_GIT: &str = "export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_NOSYSTEM=1
    export GIT_AUTHOR_NAME=Kim GIT_AUTHOR_EMAIL=kim@example.edu
    export GIT_COMMITTER_NAME=Kim GIT_COMMITTER_EMAIL=kim@example.edu";

/// Returns a folder with a course's repository in `course`, and a clone of it in `student` that was
/// made with git's usual setting on Windows.
fn cloned_course(edition: Edition) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let handout = handout_of(HandoutScope::course(edition));
    handout.write(&folder.path().join("course")).expect("it is empty");
    run(
        &folder,
        "git init -q course; git -C course add -A; git -C course commit -qm Handout
        git clone -q -c core.autocrlf=true course student",
    );
    folder
}

#[track_caller]
fn run(folder: &TempDir, script: &str) -> String {
    shell(folder.path(), &format!("{PLAIN_GIT}\n{script}"))
}

#[test]
fn a_clone_has_the_same_bytes_whatever_autocrlf_says() {
    run(&cloned_course(Edition::Spring2026), "diff -r -x .git -x target course student");
}

#[test]
fn cargo_leaves_the_provided_files_alone() {
    for edition in Edition::ALL {
        let changed = run(
            &cloned_course(edition),
            "cd student
            unset CARGO_TARGET_DIR CARGO_BUILD_BUILD_DIR
            export CARGO_NET_OFFLINE=true
            cargo add -p raft slab; cargo remove -p raft slab
            cargo fmt
            git status --short
            cargo update
            git status --short | grep -v Cargo.lock || true",
        );
        assert_eq!(changed, "", "{edition:?}");
    }
}

#[test]
fn the_documented_pull_works_for_a_student_who_has_committed() {
    let folder = cloned_course(Edition::Spring2026);
    let page = fs::read_to_string(folder.path().join("student/HANDOUT.md")).expect("it exists");
    let pull = Regex::new("git pull[^`]*").expect("a valid expression");
    let pull = pull.find(&page).expect("the page says how to get updates").as_str();
    run(
        &folder,
        &format!(
            "echo '// mine' >> student/raft/src/lib.rs; git -C student commit -qam Raft
            echo '// new' >> course/labrpc/src/lib.rs; git -C course commit -qam Update
            cd student; git config merge.ff only
            {pull}
            grep '// new' labrpc/src/lib.rs; grep '// mine' raft/src/lib.rs"
        ),
    );
}

/// `.ignore` has the syntax of `.gitignore`, so git can tell what it matches.
#[test]
fn searches_and_diffs_pass_over_the_framework_only() {
    let folder = cloned_course(Edition::Spring2026);
    let ignored = run(&folder, "cd student; git ls-files -ci --exclude-from=.ignore");
    assert_eq!(run(&folder, "cd student; git ls-files ':(attr:linguist-generated)'"), ignored);
    let has_files_in = |folder: &str| ignored.lines().any(|path| path.starts_with(folder));
    assert!(has_files_in("tools/") && has_files_in("tests/framework/"), "{ignored}");
    for folder in ["raft/", "spring-2026/", "labrpc/", "tests/suites/", "docs/"] {
        assert!(!has_files_in(folder), "{folder}");
    }
}
