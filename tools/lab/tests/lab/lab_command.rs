//! Tests the `lab` command's exit codes, messages and cleanup.
//!
//! They must be reliable whatever the code under test does, so these tests run the real program on
//! fixtures that fail on purpose.

use std::{
    fs,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use serde_json::Value;
use test_support::{
    LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code,
    run_lab_expecting_refusal,
};

use crate::failure_messages::full_report;

/// The time limit for any wait. It is generous, because other tests keep the machine busy.
const WAIT_TIME_LIMIT: Duration = Duration::from_secs(30);

fn last_line(text: &str) -> &str {
    text.lines().last().unwrap_or_default()
}

#[test]
fn a_passing_run_exits_with_status_0_and_prints_the_summary_line() {
    let text = run_lab_expecting_code(0, &["test", "TestCarelessCode", "--seed", "7"]);
    assert_eq!(text.lines().next(), Some("seed 7 (virtual clock; replay with SEED=7)"));
    assert_contains_all(&text, &["PASS\nok  \ttests/suites/ground-suite\t"]);
    assert_eq!(last_line(&text), "runs: 1 passed, 0 failed");
}

#[test]
fn figure_2_is_printed_and_written_as_a_page() {
    let lab = LabRunner::new();
    let output = lab.run(&["test", "--figure2", "TestInitialElection2A", "--seed", "1"]);
    let printed = output_to_string(&output.stdout);
    let count =
        printed.lines().find(|line| line.contains(" sentences kept, 0 broken, ")).expect("a count");
    let file =
        printed.lines().find_map(|line| line.strip_prefix("page: ")).expect("a page is named");
    let page = fs::read_to_string(file).expect("it is there");
    assert_contains_all(
        &page,
        &[count, "<h2>RequestVote</h2>", "class=\"kept\"", "class=\"unmet\""],
    );
    assert!(!printed.contains("has failed"), "{printed}");
    let failed = output_to_string(
        &lab.run(&["test", "--figure2", "TestFixtureCheck", "--seed", "1"]).stdout,
    );
    assert_contains_all(
        &failed,
        &[
            "no request was sent",
            "does not show; to replay that run: make test-sim TEST=TestFixtureCheck SEED=1",
        ],
    );
}

#[test]
fn a_failure_exits_with_1_and_prints_its_location_and_replay_command() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureCheck", "--seed", "42"]);
    let replay = "\nreplay: make test-sim TEST=TestFixtureCheck SEED=42\n";
    assert_contains_all(
        &text,
        &[
            "--- FAIL: TestFixtureCheck (",
            "    tests/suites/ground-suite/src/sim/",
            replay,
            "FAIL\nexit status 1\nFAIL\ttests/suites/ground-suite\t",
        ],
    );
    assert_eq!(last_line(&text), "runs: 0 passed, 1 failed");
}

/// A copy of `lab` in an otherwise empty folder runs the tests of the workspace in which it is
/// called.
#[test]
fn an_installed_lab_executable_finds_the_tests_of_the_current_workspace() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let installed = folder.path().join("lab");
    test_support::copy_program(test_support::lab_program_path(), &installed);
    let mut lab = Command::new(&installed);
    lab.args(["test", "TestCarelessCode", "--seed", "7"]).current_dir(env!("CARGO_MANIFEST_DIR"));
    let target =
        test_support::build_programs_once().parent().expect("programs are in target/debug");
    let output = lab.env("CARGO_TARGET_DIR", target).output().expect("it can be started");
    assert_eq!(
        last_line(&output_to_string(&output.stdout)),
        "runs: 1 passed, 0 failed",
        "{}",
        output_to_string(&output.stderr)
    );
}

/// If the workspace's own `lab` has no suites in its folder, it must not execute itself in an
/// endless loop.
#[test]
fn a_lab_executable_without_suites_does_not_exec_itself() {
    let target = tempfile::tempdir().expect("a folder can be made");
    let lab = target.path().join("debug/lab");
    fs::create_dir(target.path().join("debug")).expect("it can be made");
    test_support::copy_program(test_support::lab_program_path(), &lab);
    let mut hint = Command::new(&lab);
    hint.args(["hint", "TestBackup2B"]).current_dir(env!("CARGO_MANIFEST_DIR"));
    let output = hint.env("CARGO_TARGET_DIR", target.path()).output().expect("it can be started");
    assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stderr));
    assert_contains_all(&output_to_string(&output.stdout), &["what it checks"]);
}

/// The replay command repeats the variables that `make` has passed on, so that it gives the same
/// run.
#[test]
fn the_replay_command_repeats_the_make_variables() {
    let lab = LabRunner::new();
    let mut command = lab.command(&["test", "TestFixtureCheck", "--seed", "42"]);
    let output =
        command.env("RAFT", "my raft").env("DISK", "1").output().expect("lab can be started");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_contains_all(&text, &["TEST=TestFixtureCheck SEED=42 RAFT='my raft' DISK=1\n"]);
}

#[test]
fn an_early_exit_never_counts_as_a_pass() {
    for fixture in ["TestFixtureExit0", "TestFixtureAbort"] {
        let text = run_lab_expecting_code(1, &["test", fixture]);
        assert_contains_all(&text, &["--- FAIL: ", "The process dies", "SEED="]);
    }
}

#[test]
fn a_panic_in_any_task_fails_the_run() {
    for fixture in ["TestFixturePanic", "TestFixtureTaskPanic"] {
        assert_contains_all(
            &run_lab_expecting_code(1, &["test", fixture]),
            &["--- FAIL: ", "The code panics"],
        );
    }
}

#[test]
fn an_endless_wait_fails_in_virtual_time() {
    let started = Instant::now();
    let text = run_lab_expecting_code(1, &["test", "TestFixtureHang"]);
    assert_contains_all(&text, &["--- FAIL: TestFixtureHang (120.00s)"]);
    assert!(started.elapsed() < WAIT_TIME_LIMIT, "it took {:?} of wall time", started.elapsed());
}

#[test]
fn blocking_or_looping_code_is_stopped() {
    for fixture in ["TestFixtureSpin", "TestFixtureDeadlock"] {
        let debug = format!("\ntry:    make debug TEST=sim/{fixture} SEED=5\n");
        let text = run_lab_expecting_code(1, &["test", fixture, "--timeout", "1", "--seed", "5"]);
        assert_contains_all(&text, &["--- FAIL: ", "The code hangs", &debug]);
    }
}

#[test]
fn printing_a_success_message_does_not_make_a_test_pass() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureForge", "--timeout", "2"]);
    assert_contains_all(
        &text,
        &["a forged result ...\n  ... Passed --", "--- FAIL: TestFixtureForge"],
    );
    assert_eq!(last_line(&text), "runs: 0 passed, 1 failed");
}

#[test]
fn one_failure_does_not_keep_the_others_from_running() {
    let text = run_lab_expecting_code(
        1,
        &["test", "TestFixtureAbort", "TestCarelessCode", "TestFixtureCheck"],
    );
    assert_eq!(last_line(&text), "runs: 1 passed, 2 failed");
}

#[test]
fn unseeded_randomness_is_reported_as_a_framework_error() {
    let text = run_lab_expecting_code(
        5,
        &["test", "TestFixtureRace", "--check-determinism", "--seed", "1"],
    );
    assert_contains_all(
        &text,
        &[
            "not deterministic",
            "first event that differs: line ",
            "1st run: ",
            "2nd run: ",
            "CHECK=1",
        ],
    );
}

#[test]
fn the_determinism_check_accepts_code_that_uses_system_randomness() {
    let text = run_lab_expecting_code(
        0,
        &["test", "TestCarelessCode", "--check-determinism", "--runs", "3"],
    );
    assert_eq!(last_line(&text), "runs: 3 passed, 0 failed");
}

#[test]
fn invalid_numbers_exit_with_2_and_print_the_usage() {
    for arguments in [
        ["test", "--seed", "abc"],
        ["test", "--seed", "-1"],
        ["test", "--runs", "0"],
        ["test", "--jobs", "none"],
        ["test", "--clock", "sundial"],
        ["test", "--timeout", "0"],
        ["test", "--timeout", "nan"],
        ["test", "--timeout", "1e300"],
        ["test", "--nonsense", "1"],
    ] {
        assert_contains_all(&run_lab_expecting_refusal(2, &arguments), &["Usage: lab test"]);
    }
}

#[test]
fn conflicting_options_exit_with_2() {
    run_lab_expecting_refusal(2, &["test", "sim", "--check-determinism", "--clock", "real"]);
    run_lab_expecting_refusal(
        2,
        &["test", "TestCarelessCode", "--check-determinism", "--trace", "x"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["test", "TestCarelessCode", "--runs", "2", "--trace", "x"]),
        &["TEST="],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["test", "TestFigure8("]),
        &["regular expression"],
    );
}

#[test]
fn an_unknown_test_name_gives_exit_status_4_and_suggestions() {
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["test", "TestCarelesCode"]),
        &["no test matches `TestCarelesCode`", "TestCarelessCode"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["test", "careless_cod"]),
        &["careless_code"],
    );
    assert_contains_all(&run_lab_expecting_refusal(4, &["list", "sims"]), &["did you mean: sim"]);
    run_lab_expecting_refusal(4, &["test", "TestFixture.*"]);
}

#[test]
fn a_trace_that_cannot_be_written_is_reported_before_anything_runs() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let folder = folder.path().to_str().expect("its name is plain");
    for file in [folder, &format!("{folder}/missing/trace.jsonl")] {
        assert_contains_all(
            &run_lab_expecting_refusal(2, &["test", "TestCarelessCode", "--trace", file]),
            &["cannot write the trace", file],
        );
    }
}

#[test]
fn a_trace_is_written_in_json_lines_format() {
    let lab = LabRunner::new();
    assert!(lab.run(&["test", "TestCarelessCode", "--trace", "trace.jsonl"]).status.success());
    let lines = parse_json_lines(
        &fs::read_to_string(lab.folder.path().join("trace.jsonl")).expect("it was written"),
    );
    assert!(lines.len() > 1, "only {} events", lines.len());
}

#[test]
fn a_failed_run_saves_its_trace_and_prints_the_path() {
    let lab = LabRunner::new();
    let text = output_to_string(&lab.run(&["test", "TestFixtureCheck", "--seed", "3"]).stdout);
    let text = full_report(&text);
    let named = text.lines().find_map(|line| line.trim().strip_prefix("events: "));
    let file = Path::new(named.unwrap_or_else(|| panic!("no file is named in:\n{text}")));
    assert!(lab.folder.path().join(file).is_file(), "{}", file.display());
}

/// A trace that cannot be written does not change the verdict. In the first case, a plain file is
/// at the path of the trace folder. In the second case, the disk is full.
#[test]
fn an_unwritable_trace_causes_a_note_but_does_not_change_the_result() {
    let lab = LabRunner::new();
    fs::write(lab.folder.path().join("lab"), "").expect("it can be written");
    for arguments in
        [&["test", "TestFixtureCheck"][..], &["test", "TestFixtureCheck", "--check-determinism"]]
    {
        let output = lab.run(arguments);
        let printed = output_to_string(&output.stdout);
        assert_eq!(output.status.code(), Some(1), "{printed}");
        assert_contains_all(&printed, &["--- FAIL: TestFixtureCheck", "events could not be kept"]);
        assert!(
            !printed.contains("NOT DETERMINISTIC")
                && !printed.contains("fault of the test framework"),
            "{printed}"
        );
    }
    if Path::new("/dev/full").exists() {
        let output = lab.run(&["test", "TestCarelessCode", "--trace", "/dev/full"]);
        assert_eq!(output.status.code(), Some(0), "{}", output_to_string(&output.stdout));
        assert_contains_all(
            &output_to_string(&output.stdout),
            &["note: the trace is incomplete", "runs: 1 passed"],
        );
    }
}

#[track_caller]
fn parse_json_lines(text: &str) -> Vec<Value> {
    let parse =
        |line: &str| serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
    text.lines().map(parse).collect()
}

#[test]
fn json_has_one_line_per_run_and_a_summary() {
    let arguments = [
        "test",
        "TestCarelessCode",
        "TestFixtureCheck",
        "--runs",
        "2",
        "--seed",
        "9",
        "--format",
        "jsonl",
    ];
    let lines = parse_json_lines(&run_lab_expecting_code(1, &arguments));
    let (summary, runs) = lines.split_last().expect("there is a summary");
    assert_eq!(runs.len(), 4);
    for run in runs {
        let failed = run["test"] == "TestFixtureCheck";
        assert_eq!(run["status"], if failed { "failed" } else { "passed" });
        assert_eq!(run["failure"].is_object(), failed);
        assert!(run["seed"].as_u64().is_some_and(|seed| (9..11).contains(&seed)), "{run}");
        assert!(
            run["replay"].as_str().is_some_and(|line| line.starts_with("make test-sim TEST=")),
            "{run}"
        );
    }
    assert_eq!(
        (&summary["passed"], &summary["failed"], &summary["seed"]),
        (&2.into(), &2.into(), &9.into())
    );
}

#[test]
fn repeated_runs_print_a_summary_table() {
    let text = run_lab_expecting_code(
        1,
        &["test", "TestFixtureCheck", "TestCarelessCode", "--runs", "12", "--seed", "100"],
    );
    assert_contains_all(&text, &["test ", "failing seeds", "100 101 102 103 104 … and 7 more"]);
    assert_contains_all(
        &text,
        &["\n12 of 24 failed: failure rate below 69 % with 95 % confidence\n"],
    );
    assert_eq!(
        text.matches("\nreplay: ").count(),
        10,
        "the first ten failures are printed in full"
    );
    assert_eq!(text.matches("\n--- FAIL: ").count(), 12);
    assert_contains_all(&text, &["the smallest cause of the first failure, SEED=100:\n"]);
    assert_eq!(last_line(&text), "runs: 12 passed, 12 failed");
}

#[test]
fn the_seed_is_random_unless_the_user_sets_it() {
    let seed = || {
        run_lab_expecting_code(0, &["test", "TestCarelessCode"]).lines().next().map(str::to_owned)
    };
    assert_ne!(seed(), seed());
    let last = run_lab_expecting_code(
        0,
        &[
            "test",
            "TestCarelessCode",
            "--runs",
            "2",
            "--seed",
            &u64::MAX.to_string(),
            "--format",
            "jsonl",
        ],
    );
    assert_contains_all(&last, &["\"seed\":18446744073709551615,", "\"seed\":0,"]);
}

#[test]
fn environment_variables_set_defaults_unless_empty() {
    let lab = LabRunner::new();
    let output = |name: &str, value: &str| {
        let mut command = lab.command(&["test", "TestCarelessCode"]);
        command.env(name, value).output().expect("lab can be started")
    };
    assert_contains_all(&output_to_string(&output("LAB_SEED", "77").stdout), &["seed 77 "]);
    assert_contains_all(&output_to_string(&output("LAB_RUNS", "3").stdout), &["runs: 3 passed"]);
    assert_eq!(output("LAB_JOBS", "many").status.code(), Some(2));
    for name in ["LAB_SEED", "LAB_RUNS", "LAB_JOBS", "LAB_CLOCK", "LAB_TIME_LIMIT"] {
        assert_eq!(output(name, "").status.code(), Some(0), "{name} is empty");
    }
}

#[test]
fn the_run_option_filters_test_names_as_go_test_does() {
    let listed = run_lab_expecting_code(0, &["list", "labgob", "--run", "GOB|^TestDef"]);
    let names: Vec<_> = listed.lines().filter_map(|line| line.split_whitespace().nth(1)).collect();
    assert_eq!(names, ["TestGOB", "TestDefault"]);
    assert_contains_all(
        &run_lab_expecting_code(0, &["test", "labgob", "--run=Capital"]),
        &["runs: 1 passed, 0 failed"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["test", "labgob", "--run=capital"]),
        &["letter case matters"],
    );
    run_lab_expecting_refusal(2, &["test", "labgob", "--run=("]);
}

#[test]
fn lab_list_shows_extra_tests_but_no_fixtures() {
    assert_contains_all(
        &run_lab_expecting_code(0, &["list", "--extra"]),
        &["sim", "TestCarelessCode", "careless_code"],
    );
    let lines = parse_json_lines(&run_lab_expecting_code(0, &["list", "--format", "jsonl", "sim"]));
    assert!(lines.iter().any(|line| line["name"] == "TestCarelessCode"), "{lines:?}");
    assert!(!run_lab_expecting_code(0, &["list", "--extra"]).contains("Fixture"));
}

/// Runs `lab` with its standard output closed, as `lab … | head -0` does. Returns its exit status
/// and its standard error.
fn run_with_closed_stdout(arguments: &[&str]) -> (Option<i32>, String) {
    let lab = LabRunner::new();
    let mut command = lab.command(arguments);
    let mut child =
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("lab can be started");
    drop(child.stdout.take());
    let output = child.wait_with_output().expect("it ends");
    (output.status.code(), output_to_string(&output.stderr))
}

#[test]
fn a_closed_pipe_does_not_cause_a_panic() {
    let (code, complaint) = run_with_closed_stdout(&["list", "--extra"]);
    assert_eq!((code, complaint.as_str()), (Some(0), ""));
    let (code, complaint) = run_with_closed_stdout(&["test", "TestCarelessCode", "--runs", "5"]);
    assert_eq!((code, complaint.as_str()), (Some(141), ""));
}

/// Sends `signal` to the process with this PID.
/// These tests find processes through `/proc`.
#[cfg(target_os = "linux")]
mod signals {
    use std::{
        io::{BufRead, BufReader},
        thread,
    };

    use nix::{
        sys::signal::{Signal, kill},
        unistd::Pid,
    };
    use test_support::{descendants, poll_until_some, wait_until_all_exit};

    use super::*;

    fn send_signal(signal: Signal, process: u32) {
        let process = Pid::from_raw(i32::try_from(process).expect("process numbers are small"));
        kill(process, signal).expect("it is still alive");
    }

    #[test]
    fn ctrl_c_stops_the_runs_and_prints_the_summary_table() {
        for (signal, code) in [(Signal::SIGINT, 130), (Signal::SIGTERM, 143)] {
            let lab = LabRunner::new();
            let arguments =
                ["test", "TestCarelessCode", "TestFixtureSpin", "--jobs", "2", "--timeout", "600"];
            let child =
                lab.command(&arguments).stdout(Stdio::piped()).spawn().expect("lab can be started");
            let process = child.id();
            // Wait until only the endless run is left, and then a little longer, so that the quick run
            // has surely finished.
            poll_until_some("only the endless run is left", || {
                (descendants(process).len() == 1).then_some(())
            });
            thread::sleep(Duration::from_millis(500));
            let runs = descendants(process);
            send_signal(signal, process);
            let output = child.wait_with_output().expect("it ends");
            assert_eq!(output.status.code(), Some(code));
            let text = output_to_string(&output.stdout);
            assert_contains_all(
                &text,
                &["--- PASS: TestCarelessCode ", "failing seeds", "interrupted: 1 of 2 runs done"],
            );
            assert_eq!(last_line(&text), "runs: 1 passed, 0 failed");
            wait_until_all_exit(&runs);
        }
    }

    #[test]
    fn runs_end_even_if_lab_is_killed() {
        let lab = LabRunner::new();
        let mut command = lab.command(&["test", "TestFixtureSpin", "--timeout", "600"]);
        let mut child = command.stdout(Stdio::null()).spawn().expect("lab can be started");
        let runs = || Some(descendants(child.id())).filter(|runs| !runs.is_empty());
        let runs = poll_until_some("a run is under way", runs);
        send_signal(Signal::SIGKILL, child.id());
        assert_eq!(child.wait().expect("it ends").code(), None);
        wait_until_all_exit(&runs);
    }

    #[test]
    fn json_output_stays_valid_after_a_kill() {
        let lab = LabRunner::new();
        let arguments = ["test", "TestCarelessCode", "--runs", "100000", "--format", "jsonl"];
        let mut child =
            lab.command(&arguments).stdout(Stdio::piped()).spawn().expect("lab can be started");
        let mut lines = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        let first: Vec<String> =
            lines.by_ref().take(5).map(|line| line.expect("it can be read")).collect();
        send_signal(Signal::SIGKILL, child.id());
        child.wait().expect("it ends");
        let rest: Vec<String> = lines.map_while(Result::ok).collect();
        assert!(parse_json_lines(&[first, rest].concat().join("\n")).len() >= 5);
    }
}

#[test]
fn a_summary_has_a_row_per_lab_and_explains_only_failures() {
    let tests = ["TestGOB", "2A", "TestFixtureIndex2B"];
    let printed = run_lab_expecting_code(
        1,
        &[&["test", "--format=summary", "--seed=7"][..], &tests].concat(),
    );
    let is_quick = |case: &&run_protocol::TestCase| case.part == "2A" && case.early;
    let quick = test_support::all_test_cases().iter().filter(is_quick).count();
    let raft = format!("2022 Lab 2: raft 3 of 3 {quick} of {} FAILED", quick + 1);
    assert_contains_all(
        &printed.split_whitespace().collect::<Vec<_>>().join(" "),
        &["got index 1 but expected 5", "provided libraries 1 of 1 - ok", &raft],
    );
    assert!(!printed.contains("Passed") && !printed.contains("TestGOB"), "{printed}");
}
