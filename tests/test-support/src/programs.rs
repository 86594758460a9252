//! All programs of the workspace, built once per process.

use std::{
    path::{Path, PathBuf},
    process::Stdio,
    sync::OnceLock,
};

use run_protocol::TestCase;
use runner::{build, suites};
use xtask::cargo;

/// Builds all programs, and returns the folder in which cargo has put them.
pub fn build_programs_once() -> &'static Path {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    FOLDER.get_or_init(build_all_programs)
}

fn build_all_programs() -> PathBuf {
    let programs = build::programs_needed_by_suites(suites::all_suite_crates().chain([
        "own-suite",
        "lab",
        "lab-watch",
        "lab-play",
        "lab-search",
        "lab-check",
        "lab-staff",
        "lab-handout",
        "lab-hand-in",
    ]));
    let mut command = cargo::command();
    command
        .args(build::cargo_build_arguments(&programs))
        .args(["--quiet", cargo::JSON_MESSAGES_FLAG]);
    // The test's working directory may be outside the workspace.
    command.current_dir(env!("CARGO_MANIFEST_DIR"));
    let output = command.stderr(Stdio::inherit()).output().expect("cargo can be started");
    assert!(output.status.success(), "cargo failed to build the workspace's programs");
    let program = cargo::last_executable(&output.stdout).expect("cargo reports the programs");
    program.parent().expect("a program is in a folder").to_owned()
}

/// Returns the path of `lab`.
pub fn lab_program_path() -> PathBuf {
    build_programs_once().join("lab")
}

/// Returns the tests of all suites, in the course's order.
pub fn all_test_cases() -> Vec<TestCase> {
    suites::tests_in_suites(&suites::load_from_folder(build_programs_once()))
}
