//! A failed test of Lab 1 names the broken rule, the programs' errors and the unfinished tasks.
//!
//! These tests run the real `lab` and suite. Scripts replace the coordinator and the worker, and
//! produce the symptoms of a bug.
#![cfg(unix)]

use std::{path::Path, process::Command};

use test_support::{LabRunner, assert_contains_all, output_to_string};

/// Builds the programs of Lab 1, which its suite starts.
pub(crate) fn build_lab_1_programs() {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.args(["build", "--quiet", "--workspace"]);
    command.args(["--bin=mrcoordinator", "--bin=mrsequential", "--bin=mrworker"]);
    assert!(
        command.current_dir(env!("CARGO_MANIFEST_DIR")).status().expect("cargo starts").success()
    );
}

/// Runs the test `wc` with these shell scripts as the coordinator and the worker, and returns its
/// output.
fn run_wc_test_with_scripts(coordinator: &str, worker: &str) -> String {
    build_lab_1_programs();
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    for program in ["mapreduce-suite", "mrsequential"] {
        test_support::copy_program(
            test_support::build_programs_once().join(program),
            folder.path().join(program),
        );
    }
    // The script writes its events to the journal file that `MR_JOURNAL` names.
    write_shell_script(
        &folder.path().join("mrcoordinator"),
        &format!("now=$(date +%s)\n{coordinator}"),
    );
    write_shell_script(&folder.path().join("mrworker"), worker);
    let lab = LabRunner::new();
    let output = lab.command(&["test", "--", "1/wc"]).env("LAB_SUITES", folder.path()).output();
    let output = output.expect("lab can be started");
    let printed = output_to_string(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{printed}{}", output_to_string(&output.stderr));
    assert!(printed.contains("*** FAILED SOME TESTS\n"), "{printed}");
    printed
}

/// Writes an executable shell script.
fn write_shell_script(file: &Path, lines: &str) {
    test_support::write_script(file, format!("#!/bin/sh\n{lines}\n"));
}

/// A shell command that writes the journal's first event: a job with 8 map and 10 reduce tasks has
/// begun.
const LOG_JOB_START_COMMAND: &str = r#"echo '{"at":'$now',"worker":null,"event":{"Began":{"maps":8,"reduces":10,"done":[]}}}' >> "$MR_JOURNAL""#;

/// Panics unless `text` contains the parts in this order.
#[track_caller]
fn assert_contains_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let at = rest
            .find(part)
            .unwrap_or_else(|| panic!("`{part}` is missing, or too early, in:\n{text}"));
        rest = &rest[at..];
    }
}

#[test]
fn the_report_names_a_reduce_task_that_was_assigned_too_early() {
    let coordinator = format!(
        r#"{LOG_JOB_START_COMMAND}
echo '{{"at":'$now',"worker":7,"event":{{"Reported":{{"Map":0}}}}}}' >> "$MR_JOURNAL"
echo '{{"at":'$now',"worker":8,"event":{{"Given":{{"Reduce":0}}}}}}' >> "$MR_JOURNAL"
echo 'error: Reduce(0): cannot read mr-1-0: No such file' >&2; exit 1"#
    );
    let printed = run_wc_test_with_scripts(
        &coordinator,
        "echo 'error: the job has failed: Reduce(0): cannot read mr-1-0: No such file' >&2; exit 1",
    );
    assert_contains_in_order(
        &printed,
        &[
            "cannot read mr-1-0: No such file",
            "--- wc output is not the same as mr-correct-wc.txt",
            "is missing in the output",
            "--- wc test: FAIL",
            "cause: reduce task 0 was given out before map task 1 was done",
        ],
    );
    let message = printed.split("wc output is not").next().unwrap_or_default();
    assert_eq!(
        message.matches("cannot read mr-1-0").count(),
        1,
        "the reason should be printed once:\n{printed}"
    );
}

#[test]
fn the_report_names_a_task_that_was_never_reassigned() {
    let coordinator = format!(
        r#"{LOG_JOB_START_COMMAND}
echo '{{"at":'$now',"worker":7,"event":{{"Given":{{"Map":6}}}}}}' >> "$MR_JOURNAL"
echo '{{"at":'$now',"worker":7,"event":"Left"}}' >> "$MR_JOURNAL""#
    );
    let printed = run_wc_test_with_scripts(&coordinator, "exit 0");
    assert_contains_all(
        &printed,
        &[
            "tasks done: 0 of 8 maps, 0 of 10 reduces",
            "map task 6 was given to process 7 at",
            "which died at",
            "the task has not been reassigned",
        ],
    );
    assert!(!printed.contains("no more lines"), "{printed}");
}

/// The coordinator does not notice that the worker has gone, and `anyhow` prints several lines.
#[test]
fn the_report_shows_the_whole_error_of_a_worker_that_has_exited() {
    let coordinator = format!(
        r#"{LOG_JOB_START_COMMAND}
until [ -s pid ]; do sleep 0.1; done; sleep 1
echo '{{"at":'$now',"worker":'$(head -1 pid)',"event":{{"Given":{{"Map":6}}}}}}' >> "$MR_JOURNAL""#
    );
    let worker = r"printf 'Error: opening mr-7-0\n\nCaused by:\n    No such file\n' >&2
exec 2>&-; echo $$ >> pid; exit 1";
    assert_contains_all(
        &run_wc_test_with_scripts(&coordinator, worker),
        &[
            "(has exited): Error: opening mr-7-0: No such file\n",
            "map task 6 was given to worker ",
            "which has exited without reporting it",
        ],
    );
}

/// The scripts report no events, like a solution from an old handout.
#[test]
fn the_report_ends_with_the_prints_of_processes_that_have_exited_and_promises_no_replay() {
    let printed = run_wc_test_with_scripts("echo listening; sleep 3; echo done >&2", "exit 0");
    assert_contains_in_order(
        &printed,
        &[
            "(real clock; each run is different)",
            "last events:",
            "worker 3: PROC exits",
            "coordinator: PRINT done",
            "coordinator: PROC exits (exit status: 0)",
            "run again: make test-1 TEST=",
        ],
    );
    assert!(!printed.contains("replay") && !printed.contains("SEED="), "{printed}");
}
