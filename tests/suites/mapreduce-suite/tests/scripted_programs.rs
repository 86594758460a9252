//! Checks that the tests give the course's verdict. Shell scripts replace the lab's programs.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use tempfile::TempDir;

/// Writes the output that the scripted `mrsequential` writes, and that `TestJobCount` expects.
const WRITE_RESULT: &str = "echo a 8 > mr-out-0";
/// A coordinator that waits for its workers for longer than any test may take.
const WAIT_FOR_WORKERS: &str = "exec sleep 200";

/// Returns a script that ends like a Rust program that panics with `message`.
fn panic_with(message: &str) -> String {
    format!("echo \"thread 'main' panicked at mapreduce/src/lib.rs:7:9:\n{message}\" >&2; exit 101")
}

/// A finished run of one test.
struct Run {
    has_passed: bool,
    output: String,
    /// The folder of the programs, which is also the run's temporary directory.
    folder: TempDir,
}

impl Run {
    fn new(test: &str, coordinator: &str, worker: &str) -> Self {
        let suite = Path::new(env!("CARGO_BIN_EXE_mapreduce-suite"));
        let folder = tempfile::tempdir_in(suite.parent().unwrap()).unwrap();
        let path = |name| folder.path().join(name);
        fs::hard_link(suite, path("suite")).unwrap();
        for (name, script) in
            [("mrcoordinator", coordinator), ("mrworker", worker), ("mrsequential", WRITE_RESULT)]
        {
            // A shell writes the script. If we opened it, a process that another test starts could
            // inherit the descriptor, and executing the script would fail with `ETXTBSY`.
            let write = r#"printf '#!/bin/sh\n%s\n' "$1" >"$2" && chmod 755 "$2""#;
            let status =
                Command::new("sh").args(["-c", write, "sh", script]).arg(path(name)).status();
            assert!(status.unwrap().success());
        }
        let mut command = Command::new(path("suite"));
        command.args(["debug", test]).env("TMPDIR", folder.path()).env_remove("CORPUS");
        let ended = command.output().unwrap();
        let output = String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()).into_owned();
        Self { has_passed: ended.status.success(), output, folder }
    }

    #[track_caller]
    fn assert_verdict(&self, passes: bool, text: &str) {
        assert!(self.has_passed == passes && self.output.contains(text), "{}", self.output);
    }

    fn kept_folders(&self) -> Vec<PathBuf> {
        let paths = fs::read_dir(&self.folder).unwrap().map(|entry| entry.unwrap().path());
        paths.filter(|path| path.is_dir()).collect()
    }
}

#[test]
fn a_worker_may_panic_if_the_output_is_right() {
    let worker = panic_with("connection refused");
    for test in ["wc", "TestEarlyExit"] {
        Run::new(test, WRITE_RESULT, &format!("until [ -s mr-out-0 ]; do sleep 1; done; {worker}"))
            .assert_verdict(true, "warning: a worker panicked at mapreduce/src/lib.rs:7");
    }
    let coordinator = "echo word 1 > mr-out-0; touch mr-socket; sleep 1";
    Run::new("tiny inputs", coordinator, &worker).assert_verdict(true, "");
}

#[test]
fn a_panic_that_stops_the_job_is_reported_before_the_time_limit() {
    let run = Run::new("TestWc", WAIT_FOR_WORKERS, &panic_with("index out of bounds"));
    run.assert_verdict(false, "index out of bounds");
    assert!(!run.output.contains("took longer"), "{}", run.output);
}

#[test]
fn the_error_of_all_workers_is_reported_before_the_time_limit() {
    let worker = "echo a > mr-out-0; echo 'Error: Bad file descriptor' >&2; exit 1";
    let run = Run::new("TestWc", WAIT_FOR_WORKERS, worker);
    run.assert_verdict(false, "Worker 1 exited with an error: Bad file descriptor.");
    assert!(!run.output.contains("took longer"), "{}", run.output);
}

#[test]
fn a_panic_of_the_coordinator_or_in_an_unwritten_function_fails_the_test() {
    let coordinator = format!("{WRITE_RESULT}; {}", panic_with("no such task"));
    Run::new("wc", &coordinator, "").assert_verdict(false, "no such task");
    let unwritten = "not yet implemented: Lab 1: write run_map for milestone 1";
    Run::new("wc", WRITE_RESULT, &panic_with(unwritten)).assert_verdict(false, unwritten);
}

#[test]
fn a_print_that_is_not_utf_8_changes_no_verdict_and_hides_no_error() {
    let print = r"printf 'caf\351\n'";
    Run::new("TestWc", &format!("{print}; {WRITE_RESULT}"), print).assert_verdict(true, "");
    let failing = format!("{print}; echo 'Error: no such task'; exit 1");
    Run::new("TestWc", &failing, "").assert_verdict(false, "no such task");
    Run::new("wc", &format!("{print} > mr-out-0"), "").assert_verdict(false, "not the same");
}

#[test]
fn the_tests_of_2026_read_the_same_files_as_the_course() {
    let cases = [
        ("TestJobCount", "mr-out-10", true),
        ("TestJobCount", "mr-out-0 mr-out-0.tmp", false),
        ("TestJobCount", "mr-out-0 sub/mr-out-copy", false),
        ("TestWc", "mr-out-0 mr-out-0.tmp", true),
        ("TestWc", "sub/mr-out-0", true),
        ("TestWc", "mr-out-10", false),
    ];
    let verdicts = std::thread::scope(|scope| {
        let runs = cases.map(|(test, files, _)| {
            let coordinator = format!("mkdir sub; echo a 8 | tee {files}");
            scope.spawn(move || (test, files, Run::new(test, &coordinator, "").has_passed))
        });
        runs.map(|run| run.join().unwrap())
    });
    assert_eq!(verdicts, cases);
}

#[test]
fn only_the_folder_of_a_failed_test_is_kept() {
    assert_eq!(Run::new("TestWc", WRITE_RESULT, "").kept_folders(), [""; 0].map(PathBuf::from));
    let run = Run::new("TestWc", "echo wrong > mr-out-0", "");
    let [kept] = &run.kept_folders()[..] else { panic!("no folder was kept: {}", run.output) };
    run.assert_verdict(false, &kept.display().to_string());
    assert_eq!(fs::read_to_string(kept.join("mr-tmp/mr-out-0")).unwrap(), "wrong\n");
}
