//! Checks that a workspace of the last release still builds and passes after `make update`.
//!
//! The release's own generator makes the workspace, and its classic solutions stand for the
//! learner's work.

use std::fs;

use run_protocol::course::{Edition, MY_TESTS_FOLDER};
use staff::handout::HandoutScope;
use test_support::{assert_contains_all, includes_repetitions};
use xtask::{cargo::Metadata, grading_warnings, reuse::copy_compiled_crates};

use crate::{
    commands::run_make,
    journey::solution_folder,
    play::copy_solution_into_handout,
    released::{read_files_recursively, unpack_last_release},
    warnings::check_warnings_about_mistakes,
    workspace::{Workspace, make_in, run, setting},
};

pub(super) fn check_updated_workspaces(workspace: &Workspace) {
    let clone = unpack_last_release(&workspace.reference);
    let target = clone.path().join("target");
    let reference = Metadata::query_in_folder(&workspace.reference).expect("cargo knows it");
    copy_compiled_crates(&reference, &[clone.path()], &target).expect("they can be copied");
    for edition in Edition::ALL {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let (scope, out) = (HandoutScope::course(edition), setting("OUT", folder.path()));
        let mut make = make_in(clone.path());
        make.env("CARGO_BUILD_BUILD_DIR", &target).env("CARGO_TARGET_DIR", &target);
        run(make.args(["handout", &format!("LAB={}", edition.year()), &out]));
        for lab in scope.students_labs() {
            let sources = folder.path().join(lab.folder()).join("src");
            let solution = clone.path().join(solution_folder(lab));
            copy_solution_into_handout(&solution, &sources);
            // Unit tests are in subfolders, which that function leaves out.
            let files = read_files_recursively(&solution).into_iter();
            for (name, bytes) in files.filter(|(name, _)| name.ends_with("tests.rs")) {
                let file = sources.join(name);
                fs::create_dir_all(file.parent().expect("a folder")).expect("it can be created");
                fs::write(file, bytes).expect("it can be written");
            }
        }
        // An edit makes the update keep the release's example tests.
        let own_tests = folder.path().join(MY_TESTS_FOLDER).join("src/lib.rs");
        let text = fs::read_to_string(&own_tests).expect("every workspace has example tests");
        fs::write(&own_tests, text + "// Mine.\n").expect("it can be written");
        let printed = run(make_in(&workspace.reference).args(["update", &out]));
        assert_contains_all(&printed, &["kept your work in raft", MY_TESTS_FOLDER]);
        let labs: Vec<_> = edition.labs().collect();
        let warnings = grading_warnings::find(folder.path(), &labs);
        assert_eq!(warnings, [""; 0], "the learner has changed only their own files");

        // The framework is now today's, which the shared folder has already compiled.
        let files = read_files_recursively(folder.path());
        workspace.synchronize_files(files.iter().map(|(path, bytes)| (&**path, &**bytes)), &scope);
        workspace.run_cargo(&["check", "--locked", "--workspace", "--all-targets"]);
        let last_lab = scope.students_labs().last().expect("a course has labs");
        check_warnings_about_mistakes(workspace, last_lab);
        if edition == Edition::default() || includes_repetitions() {
            // The last lab runs on the learner's Raft and services.
            let last = scope.steps().pop().expect("a course has steps");
            let target = format!("test-{}", last.name);
            run_make(workspace, 0, &[&target, "SEED=1"]);
            if edition == Edition::default() {
                run_make(workspace, 0, &[&target, "TEST=TestMine", "SEED=1"]);
            }
        }
    }
}
