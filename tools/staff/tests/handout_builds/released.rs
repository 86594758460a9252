//! Checks the first promise of `docs/src/compatibility.md`: what the docs and handouts of the last
//! release show still works.
//!
//! The sources come from the git history. The release's reference solution stands for a finished
//! guided handout, and its empty implementation for a blank one. Each submission is
//! combined with today's workspace by the grader's own code.

use std::{fs, path::Path, process::Command};

use run_protocol::course::{Edition, MY_TESTS_FOLDER, MY_TESTS_SUITE};
use staff::handout::{Files, HandoutScope, HandoutStyle, Lab};
use tempfile::TempDir;
use test_support::output_to_string;
use xtask::copy::{Replacement, WorkspaceCopy};

use crate::workspace::Workspace;

/// The commit of the last release.
const LAST_RELEASE: &str = "6c22908e";

/// The example programs that the release's pages show or link to.
const EXAMPLES: [&str; 5] = [
    "kvraft/examples",
    "labrpc/examples",
    "raft/examples",
    "tests/framework/linearizability/examples",
    MY_TESTS_FOLDER,
];

/// The release's empty implementations, from which its blank handouts were made.
const BLANK_FOLDER: &str = "tools/handout/blank-solutions";

/// Type-checks the release's solutions, examples and example tests with today's crates.
pub(super) fn check_last_release(workspace: &Workspace) {
    let release = unpack_last_release(&workspace.reference);
    check_examples(workspace, release.path());
    // A guided handout has one lab, which runs on today's solutions of the earlier ones. Spring 2026
    // has no guided handouts of its own labs.
    for labs in
        [&[Lab::MAPREDUCE, Lab::RAFT][..], &[Lab::KVRAFT], &[Lab::SHARDCTRLER], &[Lab::SHARDKV]]
    {
        check_solutions(workspace, release.path(), labs, HandoutStyle::Guided);
    }
    for edition in Edition::ALL {
        let labs: Vec<Lab> = Lab::of_edition(edition).collect();
        check_solutions(workspace, release.path(), &labs, HandoutStyle::Blank);
    }
    let raft = Replacement { name: "raft", folder: release.path().join(BLANK_FOLDER).join("raft") };
    synchronize(workspace, &copy_of_reference(workspace, &[raft]));
    let arguments = ["check", "--workspace", "--bin", Lab::RAFT.suite_crate_name()];
    assert_compiles(workspace, "the blank Raft as RAFT=", &arguments);
}

fn check_examples(workspace: &Workspace, release: &Path) {
    let mut files = copy_of_reference(workspace, &[]);
    for folder in EXAMPLES {
        let sources = read_files_recursively(&release.join(folder)).into_iter();
        let sources = sources.filter(|(name, _)| !name.ends_with("Cargo.toml"));
        files.extend(sources.map(|(name, bytes)| (Path::new(folder).join(name), bytes)));
    }
    synchronize(workspace, &files);
    let arguments = ["check", "--workspace", "--examples", "--bin", MY_TESTS_SUITE];
    assert_compiles(workspace, "an example", &arguments);
}

/// Type-checks the programs that grading would build for a solution of these labs.
fn check_solutions(workspace: &Workspace, release: &Path, labs: &[Lab], style: HandoutStyle) {
    let name = format!("the {style:?} solution of {}", labs[labs.len() - 1]);
    let submission = tempfile::tempdir().expect("a temporary folder can be made");
    let mut mirror = xtask::files::FolderSynchronizer::new(submission.path());
    for &lab in labs {
        for (path, bytes) in solution_files(release, lab, style) {
            mirror
                .write(&Path::new(lab.folder()).join(path), &bytes)
                .expect("a file can be written");
        }
    }
    let prepared = grading::prepare(submission.path(), &workspace.reference);
    let prepared = prepared.unwrap_or_else(|error| panic!("{name}: {error}"));
    assert_eq!(prepared.notes, [""; 0], "{name}");
    for lab in labs {
        let path = Path::new(lab.folder()).join("src/lib.rs");
        let submitted = fs::read(submission.path().join(&path)).expect("the crate is a library");
        assert!(prepared.files[&path] == submitted, "{lab} is not taken from {name}");
    }
    synchronize(workspace, &prepared.files);
    let mut programs =
        runner::build::programs_needed_by_suites(labs.iter().map(|lab| lab.suite_crate_name()));
    programs.extend(labs.iter().flat_map(|lab| lab.course_table_entry().server_programs));
    let mut arguments = runner::build::cargo_build_arguments(&programs);
    arguments[0] = "check";
    assert_compiles(workspace, &name, &arguments);
}

/// Returns the sources that a student of the release would submit, relative to the lab's folder.
fn solution_files(release: &Path, lab: Lab, style: HandoutStyle) -> Files {
    let mut files = read_files_recursively(&match style {
        HandoutStyle::Guided => release.join(lab.folder()),
        HandoutStyle::Blank => release.join(BLANK_FOLDER).join(lab.solution_crate_name()),
    });
    // A blank handout takes these files from the reference.
    let starting_paths: &[&str] = if lab.first_lab_with_same_solution() == Lab::MAPREDUCE {
        &["src/bin", "src/rpc.rs"]
    } else if lab == Lab::SHARDKV {
        &["src/place.rs"]
    } else {
        &[]
    };
    let reference = read_files_recursively(&release.join(lab.folder())).into_iter();
    files
        .extend(reference.filter(|(path, _)| starting_paths.iter().any(|it| path.starts_with(it))));
    let is_provided =
        |path: &Path| lab.course_table_entry().provided.iter().any(|it| path.starts_with(it));
    files.retain(|path, _| path.starts_with("src") && !is_provided(path));
    files
}

/// Returns the files that `make` would build with these replacements, as in `RAFT=folder`.
fn copy_of_reference(workspace: &Workspace, replacements: &[Replacement]) -> Files {
    let copy = WorkspaceCopy::new(&workspace.reference, replacements).expect("it is readable");
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    copy.write(folder.path(), &folder.path().join("target"), "old", &|path| fs::read(path))
        .expect("the copy can be written");
    read_files_recursively(folder.path())
}

fn synchronize(workspace: &Workspace, files: &Files) {
    let files = files.iter().map(|(path, bytes)| (&**path, &**bytes));
    workspace.synchronize_files(files, &HandoutScope::blank(Lab::SHARDKV));
}

/// Runs cargo. Warnings are allowed, because grading ignores them too.
fn assert_compiles(workspace: &Workspace, name: &str, arguments: &[&str]) {
    let mut cargo = workspace.command(env!("CARGO"));
    let output = cargo.args(arguments).arg("--message-format=short").output();
    let output = output.expect("cargo can be started");
    assert!(
        output.status.success(),
        "{name} of {LAST_RELEASE} does not compile:\n{}",
        output_to_string(&output.stderr)
    );
}

/// Returns a folder with the files of the last release.
pub(super) fn unpack_last_release(repository: &Path) -> TempDir {
    let mut git = Command::new("git");
    let output = git.args(["archive", LAST_RELEASE]).current_dir(repository).output();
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

/// Reads the files below a folder. Their paths are relative to it.
pub(super) fn read_files_recursively(folder: &Path) -> Files {
    let paths = xtask::files::list_files_to_copy(folder, Path::new(""), &|_| false)
        .expect("it is readable");
    paths.into_iter().map(|(name, path)| (name, fs::read(path).expect("it is readable"))).collect()
}
