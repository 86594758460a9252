//! Checks that solutions from the handouts of earlier releases still compile when they are graded.
//!
//! The sources come from the git history. A release's reference solution stands for a finished
//! guided handout, and its empty implementation for a blank one. Each submission has all five labs,
//! and is combined with today's workspace by the grader's own code.
//!
//! An old solution of Lab 1 is compiled together with today's files in `real_jobs`, so
//! even the private names that those files share with the student's files must not change.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use run_protocol::course::Edition;
use staff::handout::{Files, HandoutScope, HandoutStyle, Lab, remove_real_servers};
use stored_data::{Release, releases};
use tempfile::TempDir;
use test_support::{includes_repetitions, output_to_string};
use xtask::copy::{Replacement, WorkspaceCopy};

use crate::workspace::Workspace;

const LABS: [Lab; 5] = [Lab::MAPREDUCE, Lab::RAFT, Lab::KVRAFT, Lab::SHARDCTRLER, Lab::SHARDKV];

/// The paths in a lab's folder that a blank handout took from the reference, in any release.
const PROVIDED_PATHS: [&str; 14] = [
    "mapreduce/given",
    "mapreduce/src/app.rs",
    "mapreduce/src/apps",
    "mapreduce/src/corpus.rs",
    "mapreduce/src/given",
    "mapreduce/src/journal.rs",
    "mapreduce/src/values.rs",
    "mapreduce/src/words.rs",
    "raft/given",
    "raft/src/apply.rs",
    "raft/src/persister",
    "raft/src/persister.rs",
    "raft/src/status.rs",
    "shardkv/src/place.rs",
];

/// The first release with the labs of Spring 2026, and with today's layout of `tools`.
const FIRST_WITH_2026: &str = "8f2d8de3";

/// Returns the folder with a release's empty implementations, from which blank handouts were made.
fn blank_solutions_folder(release: Release) -> &'static str {
    match release.commit {
        "d9b76f1" => "tests/blank",
        "c895a2b" | "1494174" => "tests/teaching/handout/blank-solutions",
        _ => "tools/handout/blank-solutions",
    }
}

/// Returns whether the white-box tests of `lab` must run on a guided solution of this release.
fn has_white_box_tests(release: Release, lab: Lab) -> bool {
    release.is_at_least(if lab == Lab::MAPREDUCE { "1494174" } else { "c895a2b" })
}

/// Returns those of `all` releases whose solutions are checked. If `LAB_TEST_ONCE` is set, these are
/// only the oldest and the newest, so that a new release does not lengthen `.ci/run`.
fn releases_to_check(all: impl Iterator<Item = Release>) -> Vec<Release> {
    let all: Vec<Release> = all.collect();
    match all[..] {
        [oldest, .., newest] if !includes_repetitions() => {
            vec![oldest, newest]
        }
        _ => all,
    }
}

/// Type-checks the programs that grading would build for each release and style. Cargo checks
/// nothing again if a release has the same sources as the one before it.
pub(super) fn check_earlier_releases(workspace: &Workspace) {
    let (arguments, mut blank_submissions) = (check_arguments(&LABS), Vec::new());
    for style in [HandoutStyle::Guided, HandoutStyle::Blank] {
        for release in releases_to_check(releases()) {
            let name = format!("{} {style:?}", release.commit);
            let submission = create_submission(release, &workspace.reference, &LABS, style);
            let prepared = grading::prepare(submission.path(), &workspace.reference);
            let prepared = prepared.unwrap_or_else(|error| panic!("{name}: {error}"));
            // The submission is a whole clone, whose provided files differ from today's.
            let is_about_age = |note: &String| {
                note.contains("from an older handout") || note.ends_with("the original is used")
            };
            assert!(prepared.notes.iter().all(is_about_age), "{name}: {:#?}", prepared.notes);
            for lab in LABS.into_iter().filter(|lab| *lab != Lab::RAFT) {
                let manifest = Path::new(lab.course_table_entry().suite_folder).join("Cargo.toml");
                let is_on = output_to_string(&prepared.files[&manifest])
                    .contains(r#"default = ["inside"]"#);
                let expected = style == HandoutStyle::Guided && has_white_box_tests(release, lab);
                assert_eq!(is_on, expected, "{name}: the white-box tests of {lab}");
            }
            let files = prepared.files.iter().map(|(path, bytes)| (&**path, &**bytes));
            workspace.synchronize_files(files, &HandoutScope::blank(Lab::SHARDKV));
            assert_compiles(workspace, &name, &arguments);
            if style == HandoutStyle::Blank {
                blank_submissions.push((name, submission));
            }
        }
    }
    for (name, submission) in blank_submissions {
        check_as_replacement(workspace, &name, &submission.path().join("raft"));
    }
    let with_2026 = releases().filter(|release| release.is_at_least(FIRST_WITH_2026));
    for release in releases_to_check(with_2026) {
        check_labs_of_2026(workspace, release);
    }
}

/// Type-checks today's suites of Spring 2026 with the released blank solutions, which shows that
/// the suites require nothing new. That edition has no guided handouts.
fn check_labs_of_2026(workspace: &Workspace, release: Release) {
    let labs: Vec<Lab> = Lab::of_edition(Edition::Spring2026).collect();
    let submission = create_submission(release, &workspace.reference, &labs, HandoutStyle::Blank);
    let prepared = grading::prepare(submission.path(), &workspace.reference).expect("it is valid");
    for lab in &labs {
        let path = Path::new(lab.folder()).join("src/lib.rs");
        let submitted = fs::read(submission.path().join(&path)).expect("the crate is a library");
        assert!(prepared.files[&path] == submitted, "{lab} is not taken from the submission");
    }
    let files = prepared.files.iter().map(|(path, bytes)| (&**path, &**bytes));
    workspace.synchronize_files(files, &HandoutScope::blank(Lab::SHARDKV));
    assert_compiles(
        workspace,
        &format!("{} of Spring 2026", release.commit),
        &check_arguments(&labs),
    );
}

/// Returns cargo's arguments for type-checking the programs that grading builds for these labs.
fn check_arguments(labs: &[Lab]) -> Vec<&'static str> {
    let mut programs =
        runner::build::programs_needed_by_suites(labs.iter().map(|lab| lab.suite_crate_name()));
    programs.extend(labs.iter().flat_map(|lab| lab.course_table_entry().server_programs));
    let mut arguments = runner::build::cargo_build_arguments(&programs);
    arguments[0] = "check";
    arguments
}

/// Type-checks the tests of Lab 2 in the workspace that `make test-2A RAFT=folder` would build.
fn check_as_replacement(workspace: &Workspace, name: &str, raft: &Path) {
    let replacement = Replacement { name: "raft", folder: raft.to_owned() };
    let copy = WorkspaceCopy::new(&workspace.reference, &[replacement]).expect("it is readable");
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    copy.write(folder.path(), &folder.path().join("target"), "old", &|path| fs::read(path))
        .expect("the copy can be written");
    let files = read_files_recursively(folder.path());
    let files = files.iter().map(|(path, bytes)| (&**path, &**bytes));
    workspace.synchronize_files(files, &HandoutScope::blank(Lab::SHARDKV));
    let arguments = ["check", "--workspace", "--bin", Lab::RAFT.suite_crate_name()];
    assert_compiles(workspace, &format!("{name} as RAFT="), &arguments);
}

/// Runs cargo. Warnings are allowed, because grading ignores them too.
fn assert_compiles(workspace: &Workspace, name: &str, arguments: &[&str]) {
    let mut cargo = workspace.command(env!("CARGO"));
    let output = cargo.args(arguments).arg("--message-format=short").output();
    let output = output.expect("cargo can be started");
    assert!(
        output.status.success(),
        "{name} does not compile:\n{}",
        output_to_string(&output.stderr)
    );
}

/// Returns a folder with the files of a release.
pub(super) fn unpack(release: Release, repository: &Path) -> TempDir {
    let mut git = Command::new("git");
    let output = git.args(["archive", release.commit]).current_dir(repository).output();
    let output = output.expect("git can be started");
    assert!(
        output.status.success(),
        "this test needs the full git history: {}",
        output_to_string(&output.stderr)
    );
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    tar::Archive::new(&*output.stdout).unpack(folder.path()).expect("git wrote an archive");
    folder
}

/// Returns a folder with the files that a student of this release would submit.
fn create_submission(
    release: Release,
    repository: &Path,
    labs: &[Lab],
    style: HandoutStyle,
) -> TempDir {
    let folder = unpack(release, repository);
    // A student has only the labs of one edition.
    for other in Lab::ALL.map(Lab::folder) {
        let path = folder.path().join(other);
        if labs.iter().all(|lab| lab.folder() != other) && path.exists() {
            fs::remove_dir_all(path).expect("the folder can be removed");
        }
    }
    for lab in labs {
        let lab_folder = folder.path().join(lab.folder());
        let mut files = read_files_recursively(&lab_folder);
        if style == HandoutStyle::Blank {
            let is_provided = |path: &PathBuf| {
                PROVIDED_PATHS
                    .iter()
                    .any(|name| Path::new(lab.folder()).join(path).starts_with(name))
            };
            files.retain(|path, _| is_provided(path));
            files.extend(read_files_recursively(
                &folder
                    .path()
                    .join(blank_solutions_folder(release))
                    .join(lab.solution_crate_name()),
            ));
        } else if release.is_at_least(FIRST_WITH_2026) {
            // The earlier releases stand for solutions from a clone, which keep that code.
            remove_real_servers(&mut files, Path::new("src")).expect("valid Rust");
        }
        let mut mirror = xtask::files::FolderSynchronizer::new(&lab_folder);
        for (path, bytes) in &files {
            mirror.write(path, bytes).expect("a file can be written");
        }
        mirror.finish().expect("other files can be removed");
    }
    folder
}

/// Reads the files below a folder. Their paths are relative to it.
pub(super) fn read_files_recursively(folder: &Path) -> Files {
    let paths = xtask::files::list_files_to_copy(folder, Path::new(""), &|_| false)
        .expect("it is readable");
    paths.into_iter().map(|(name, path)| (name, fs::read(path).expect("it is readable"))).collect()
}
