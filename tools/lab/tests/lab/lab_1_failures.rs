//! A failed test of Lab 1 names the broken rule, the programs' errors and the unfinished tasks.
//!
//! These tests run the real `lab` and suite. Scripts replace the coordinator and the worker, and
//! produce the symptoms of a bug.
#![cfg(unix)]

use std::{fs, path::Path, process::Command, thread};

use test_support::{LabRunner, assert_contains_all, includes_repetitions, output_to_string};

use crate::failure_messages::last_screen;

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
    let (code, printed) = run_with_scripts(&LabRunner::new(), "1/wc", coordinator, worker);
    assert_eq!(code, Some(1), "{printed}");
    assert!(printed.contains("*** FAILED SOME TESTS\n"), "{printed}");
    printed
}

/// Runs any test with these scripts, and returns the exit code and the output of `lab`.
fn run_with_scripts(
    lab: &LabRunner,
    test: &str,
    coordinator: &str,
    worker: &str,
) -> (Option<i32>, String) {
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
    let output = lab.command(&["test", "--", test]).env("LAB_SUITES", folder.path()).output();
    let output = output.expect("lab can be started");
    (output.status.code(), output_to_string(&output.stdout) + &output_to_string(&output.stderr))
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
            "exited with an error: opening mr-7-0: No such file.\n",
            "(exit status: 1): Error: opening mr-7-0: No such file\n",
            "map task 6 was given to worker ",
            "which has exited without reporting it",
        ],
    );
}

/// The coordinator outlives the panic of its thread.
#[test]
fn the_report_shows_a_panic_once() {
    let coordinator = r#"echo "listening

thread '<unnamed>' (7) panicked at mapreduce/src/coordinator.rs:1:9:
no such task
note: run with \`RUST_BACKTRACE=1\` environment variable to display a backtrace" >&2; sleep 60"#;
    let printed = run_wc_test_with_scripts(coordinator, "exec sleep 60");
    assert_contains_all(&last_screen(&printed), &["coordinator.rs:1: no such task\n", "listening"]);
    assert_eq!(printed.matches("no such task").count(), 1, "{printed}");
    assert!(!printed.contains("RUST_BACKTRACE"), "{printed}");
}

/// The scripts report no events.
#[test]
fn the_report_ends_with_the_prints_of_processes_that_have_exited_and_promises_no_replay() {
    let printed = run_wc_test_with_scripts("echo listening; sleep 3; echo done >&2", "exit 0");
    assert_contains_in_order(
        &printed,
        &[
            "(real clock; each run is different)",
            "last prints (the rest is in ",
            "coordinator: listening",
            "last events:",
            // The workers exit in any order, and only the last two fit.
            " worker ",
            ": PROC exits",
            "coordinator: PRINT done",
            "coordinator: PROC exits (exit status: 0)",
            "run again: make test-1 TEST=",
        ],
    );
    assert!(!printed.contains("replay") && !printed.contains("SEED="), "{printed}");
}

#[test]
fn a_worker_that_prints_in_a_loop_is_called_busy_and_its_prints_are_folded_and_limited() {
    let coordinator = "until [ -d first ]; do sleep 0.1; done; sleep 7";
    let worker = format!("mkdir first 2>&- || exec sleep 60; exec yes '{:<999}'", "pair 0");
    let lab = LabRunner::new();
    let (_, printed) = run_with_scripts(&lab, "1/wc", coordinator, &worker);
    let parts = ["is busy, as in an endless loop", "--- wc test: FAIL", ": pair 0 (", " times)"];
    assert_contains_in_order(&printed, &parts);
    assert_eq!(printed.contains(" (idle or blocked)"), has_proc(), "{printed}");
    let logs = printed.split_once("the rest is in ").and_then(|(_, rest)| rest.split_once("):"));
    let logs = fs::read_dir(logs.expect("the report names the folder").0).expect("it is kept");
    let largest = logs.map(|log| log.unwrap().metadata().unwrap().len()).max();
    assert!(largest.is_some_and(|bytes| (1_000_000..2_100_000).contains(&bytes)), "{largest:?}");
}

/// Returns whether this system shows what a process's threads are doing.
fn has_proc() -> bool {
    Path::new("/proc/self/stat").exists()
}

/// Returns a shell command that reports an event of the timeline.
fn report_event(name: &str) -> String {
    format!(r#"printf '\036[%s000000,"{name}",{{"call":1}}]\n' $(date +%s)"#)
}

#[test]
fn the_report_begins_with_the_process_that_is_gone_or_silent() {
    if !includes_repetitions() {
        return;
    }
    let state = |known| if has_proc() { known } else { "is silent" };
    let (send, end) = (report_event("send"), report_event("return"));
    let wait = "until [ -e started ]; do sleep 0.1; done; sleep 8";
    let overflow = "echo \"thread 'main' has overflowed its stack\"; ulimit -c 0; kill -ABRT $$";
    let cases = [
        (overflow, String::new(), "The coordinator had a stack overflow"),
        (wait, "exit 3".into(), "Worker 1 exited with status 3"),
        (wait, format!("{send}; {end}; exec sleep 60"), state("Worker 1 is blocked")),
        (wait, format!("{send}; {end}; while :; do :; done"), state("Worker 1 is busy")),
    ];
    for (coordinator, worker, headline) in cases {
        let printed = run_wc_test_with_scripts(coordinator, &format!("touch started; {worker}"));
        assert_contains_in_order(&printed, &[headline, "--- wc output is not the same"]);
    }
}

/// Each coordinator outlives its workers by more than the time after which a job counts as stuck.
#[test]
fn a_coordinator_may_finish_long_after_its_workers_have_exited_with_an_error() {
    if !includes_repetitions() {
        return;
    }
    let (write, error) = ("echo a 8 > mr-out-0", "echo 'Error: no coordinator'; exit 1");
    let told_to_exit = format!("{}; {}; {error}", report_event("reduce"), report_event("return"));
    let cases = [
        (format!("{write}; sleep 16"), error),
        (format!("sleep 16; {write}"), &told_to_exit),
        (format!("sleep 16; {write}"), "mkdir first && exit 0; exit 1"),
    ];
    thread::scope(|scope| {
        for (coordinator, worker) in &cases {
            scope.spawn(move || {
                let (code, printed) =
                    run_with_scripts(&LabRunner::new(), "mr/TestJobCount", coordinator, worker);
                assert_eq!(code, Some(0), "{printed}");
            });
        }
    });
}
