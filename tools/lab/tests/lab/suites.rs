//! `lab` finds its suites next to itself, or in the folder that `LAB_SUITES` names.

use std::{
    fs::{self, File},
    path::Path,
    process::{Command, Output},
    time::{Duration, SystemTime},
};

use tempfile::TempDir;
use test_support::{LabRunner, assert_contains_all, output_to_string};

/// Creates a temporary folder.
fn temporary_folder() -> TempDir {
    tempfile::tempdir().expect("a temporary folder can be made")
}

/// Writes an executable shell script.
fn write_shell_script(file: &Path, lines: &str) {
    test_support::write_script(file, format!("#!/bin/sh\n{lines}\n"));
}

/// Runs `lab` with the suites in `folder`.
fn run_lab_with_suites_in(folder: &Path, arguments: &[&str]) -> Output {
    let lab = LabRunner::new();
    lab.command(arguments).env("LAB_SUITES", folder).output().expect("lab can be started")
}

/// A suite that is older than one of its source files causes a warning, because its results
/// describe old code.
#[test]
fn a_suite_that_is_older_than_its_source_causes_a_warning() {
    let folder = temporary_folder();
    let (program, source) = (folder.path().join("ground-suite"), folder.path().join("rules.rs"));
    test_support::copy_program(test_support::build_programs_once().join("ground-suite"), &program);
    File::open(&program)
        .and_then(|file| file.set_modified(SystemTime::now() - Duration::from_secs(60)))
        .expect("it can be dated");
    File::create(&source).expect("it can be written");
    let run =
        || output_to_string(&run_lab_with_suites_in(folder.path(), &["test", "TestGOB"]).stderr);
    assert_eq!(run(), "", "without cargo's .d file there should be no warning");
    fs::write(
        program.with_extension("d"),
        format!("{}: {}\n", program.display(), source.display()),
    )
    .expect("it can be written");
    assert_contains_all(
        &run(),
        &["warning: ground-suite is older than", "rules.rs", "--bin ground-suite"],
    );
}

/// A program that is not a suite, or uses another protocol version, does not keep the real suites
/// from running.
#[test]
fn an_invalid_suite_only_causes_a_note() {
    let folder = temporary_folder();
    test_support::copy_program(
        test_support::build_programs_once().join("ground-suite"),
        folder.path().join("ground-suite"),
    );
    write_shell_script(&folder.path().join("dead-suite"), "exit 7");
    write_shell_script(
        &folder.path().join("future-suite"),
        "echo '{\"protocol\":99,\"seedable\":true,\"tests\":[]}'",
    );
    let output = run_lab_with_suites_in(folder.path(), &["test", "TestGOB"]);
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stdout));
    let notes = output_to_string(&output.stderr);
    assert_contains_all(
        &notes,
        &["dead-suite cannot list its tests: exit status: 7", "suite uses version 99"],
    );
}

/// If only `lab` has been built, its other commands name the program that is missing.
#[test]
fn an_external_subcommand_reports_its_missing_program() {
    let folder = temporary_folder();
    let lab = folder.path().join("lab");
    test_support::copy_program(test_support::lab_program_path(), &lab);
    let run = |arguments: &[&str]| {
        // Run outside the workspace, because inside it `lab` would find the programs that are built
        // there.
        let mut lab = Command::new(&lab);
        lab.args(arguments).current_dir(folder.path()).output().expect("lab can be started")
    };
    for (word, program) in [
        ("watch", "lab-watch"),
        ("check", "lab-check"),
        ("grade", "lab-staff"),
        ("zoo", "lab-staff"),
    ] {
        let output = run(&[word]);
        assert_eq!(output.status.code(), Some(2), "{word}");
        assert_contains_all(
            &output_to_string(&output.stderr),
            &[program, &format!("cargo build --workspace --bin {program}")],
        );
    }
    assert!(
        !output_to_string(&run(&["--help"]).stdout).contains("lab watch"),
        "--help should not list a command whose program is missing"
    );
    assert_contains_all(
        &output_to_string(&LabRunner::new().run(&["--help"]).stdout),
        &["lab watch, lab explore, lab shrink, lab check, lab hand-in, lab handout, lab grade"],
    );
    assert_eq!(run(&["test", "2A"]).status.code(), Some(4), "no test matches without a suite");
}

/// A debugger starts the suite directly, so the suite must report the result itself.
#[test]
fn a_suite_runs_one_test_in_its_own_process() {
    let run = |arguments: &[&str]| {
        let suite = test_support::build_programs_once().join("ground-suite");
        let output = Command::new(suite).args(arguments).output().expect("a suite can be started");
        (output.status.code(), output_to_string(&output.stdout), output_to_string(&output.stderr))
    };
    let (code, printed, _) = run(&["debug", "labrpc/TestBasic", "7"]);
    assert_eq!(code, Some(0), "{printed}");
    assert_contains_all(&printed, &["passed (seed 7, "]);
    let (code, printed, _) = run(&["debug", "TestFixtureCheck", "7"]);
    assert_eq!(code, Some(1), "{printed}");
    assert_contains_all(
        &printed,
        &["failed (seed 7, ", "fixtures.rs:", "one is not two", "server 0: a fixture"],
    );
    for (code, arguments, words) in [
        (2, &["debug", "TestGOB", "x"][..], "`x` is not a seed"),
        (4, &["debug", "TestGOBB"][..], "no test here is called `TestGOBB`"),
        (2, &[][..], "for a debugger: debug TEST [SEED]"),
        (2, &["__run"][..], "started by `lab test`"),
    ] {
        let (ended, _, complaint) = run(arguments);
        assert_eq!(ended, Some(code), "{arguments:?}: {complaint}");
        assert_contains_all(&complaint, &[words]);
    }
}

/// The mock debugger prints its arguments and runs the program.
#[test]
fn the_debugger_is_started_with_the_test_and_seed() {
    let folder = temporary_folder();
    let debugger = folder.path().join("any-gdb");
    write_shell_script(
        &debugger,
        "echo \"$@\"; while [ \"$1\" != --args ]; do shift; done; shift; exec \"$@\"",
    );
    let lab = LabRunner::new();
    let debug = |arguments: &[&str]| {
        let mut command = lab.command(&[&["debug"], arguments].concat());
        // Use the real workspace, whose third-party crates are already compiled.
        command.current_dir(env!("CARGO_MANIFEST_DIR")).env("DEBUGGER", &debugger);
        command.output().expect("lab can be started")
    };
    let output = debug(&["labgob/TestGOB", "--seed", "7"]);
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}{}", output_to_string(&output.stderr));
    assert_contains_all(
        &printed,
        &[
            "break simulator::context::Sim::note_failure",
            "set print max-depth",
            "debug labgob/TestGOB 7",
            "passed (seed 7, ",
        ],
    );
    let many = debug(&["labgob"]);
    assert_eq!(many.status.code(), Some(2));
    assert_contains_all(
        &output_to_string(&many.stderr),
        &["only one test can be debugged at a time"],
    );
    assert_eq!(debug(&["labgob/TestGOBB"]).status.code(), Some(4));
    assert_eq!(debug(&[]).status.code(), Some(2));
}

/// `--build-only` prints how to start each suite. A mock cargo reports the existing programs.
#[test]
fn the_build_only_option_prints_how_to_start_each_suite() {
    let folder = temporary_folder();
    let (cargo, suite) =
        (folder.path().join("cargo"), test_support::build_programs_once().join("ground-suite"));
    let metadata = format!("[ \"$1\" != metadata ] || exec '{}' \"$@\"", env!("CARGO"));
    write_shell_script(
        &cargo,
        &format!("{metadata}\necho '{{\"executable\":\"{}\"}}'", suite.display()),
    );
    let lab = LabRunner::new();
    let mut command = lab.command(&["debug", "--build-only"]);
    let output = command.current_dir(env!("CARGO_MANIFEST_DIR")).env("CARGO", &cargo).output();
    let output = output.expect("lab can be started");
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
    assert_contains_all(
        &output_to_string(&output.stdout),
        &["/ground-suite debug TEST SEED\n", "/raft-suite debug TEST SEED\n"],
    );
}

/// In every lab, starting a running server means a crash and a restart. Two instances with one name
/// would break invariants or overwrite each other's storage.
#[test]
fn starting_a_running_server_restarts_it_in_every_lab() {
    for part in ["3A", "4A", "4B"] {
        test_support::run_lab_expecting_code(
            0,
            &["test", &format!("TestFixtureRestart{part}"), "--runs", "5", "--seed", "1"],
        );
    }
}
