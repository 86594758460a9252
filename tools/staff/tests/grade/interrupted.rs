//! Interrupted grading must leave valid reports and no running processes.

use std::{
    fs,
    path::Path,
    process::{Child, Stdio},
    thread,
    time::Duration,
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use serde_json::Value;

use crate::fixture::{
    DEFAULT_POLICY, GradingFixture, assert_all_passed, graded_tests, is_process_running, points,
    stdout_and_stderr, unique_process_marker,
};

/// Returns a submission that passes the first test and hangs in the second. `word` identifies its
/// processes.
fn hanging_submission(word: &str, runs: u32) -> GradingFixture {
    // Use the real clock, because on the virtual clock a hung run is stopped after ten seconds.
    let policy =
        DEFAULT_POLICY.replace("= 60", "= 600").replace("runs = 2", &format!("runs = {runs}"))
            + "[test.TestManyElections2A]\nclock = \"real\"\n";
    GradingFixture::misbehaving_with_argument("sleep later", word).with_policy(&policy)
}

/// Starts grading, and returns when the first test has passed and the second hangs.
fn start_grading_until_hang(rig: &GradingFixture, word: &str) -> Child {
    let mut command = rig.command();
    // The tests themselves may run under `nohup`.
    runner::signals::restore_default_hang_up(&mut command);
    let mut child =
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("lab can be started");
    let is_half_done = || {
        fs::read_to_string(rig.reports_folder().join("grade.json"))
            .is_ok_and(|text| text.contains("\"passed\""))
    };
    while !(is_half_done() && is_process_running(word)) {
        assert!(child.try_wait().expect("the test owns it").is_none(), "it ended by itself");
        thread::sleep(Duration::from_millis(20));
    }
    child
}

/// Waits up to a minute for `condition`. `what` describes the condition in the timeout message.
pub(crate) fn wait_until(what: &str, condition: impl Fn() -> bool) {
    for _ in 0..3000 {
        if condition() {
            return;
        }
        thread::sleep(Duration::from_millis(20));
    }
    panic!("timed out waiting until {what}");
}

pub(crate) fn send_signal(signal: Signal, child: &Child) {
    kill(Pid::from_raw(i32::try_from(child.id()).expect("a number of a process")), signal)
        .expect("the test owns it");
}

/// Interrupts grading with this signal. Returns the exit code and the grade that was written.
fn interrupt_grading(word: &str, signal: Signal) -> (Option<i32>, Value) {
    let rig = hanging_submission(word, 1);
    let mut child = start_grading_until_hang(&rig, word);
    send_signal(signal, &child);
    let status = child.wait().expect("the test owns it");
    wait_until("all runs have ended", || !is_process_running(word));
    let grade = rig.read_grade_json();
    assert_only_first_test_was_graded(&grade);
    assert_reports_are_valid(&rig.reports_folder());
    (status.code(), grade)
}

/// Asserts that the grade is unfinished: the first test has passed, and the second was not run.
fn assert_only_first_test_was_graded(grade: &Value) {
    assert_eq!((&grade["build"], &grade["finished"]), (&"done".into(), &false.into()));
    let status: Vec<_> = graded_tests(grade).iter().map(|test| &test["status"]).collect();
    assert_eq!(status, ["passed", "not_run"], "{grade:#}");
    assert_eq!(points(grade), 5.0);
}

/// Asserts that every report is valid, and shows the first test as passed and the second as not
/// run.
fn assert_reports_are_valid(out: &Path) {
    let read = |name: &str| {
        fs::read_to_string(out.join(name)).unwrap_or_else(|_| panic!("{name} is missing"))
    };
    let results: Value = serde_json::from_str(&read("results.json")).expect("JSON");
    let (first, second) = (&results["tests"][0], &results["tests"][1]);
    assert_eq!((&first["status"], &first["score"]), (&"passed".into(), &5.0.into()), "{results:#}");
    assert_eq!(
        (&second["status"], &second["score"]),
        (&"failed".into(), &0.0.into()),
        "{results:#}"
    );
    assert!(
        second["output"].as_str().is_some_and(|text| text.starts_with("not run")),
        "{results:#}"
    );

    let suites = quick_junit::Report::deserialize_from_str(&read("junit.xml")).expect("JUnit");
    let cases: Vec<_> = suites.test_suites.iter().flat_map(|suite| &suite.test_cases).collect();
    let is_skipped = |name: &str| {
        let case =
            cases.iter().find(|case| case.name.as_str() == name).expect("every test is in it");
        matches!(case.status, quick_junit::TestCaseStatus::Skipped { .. })
    };
    assert!(!is_skipped("TestInitialElection2A") && is_skipped("TestManyElections2A"));

    let classroom: Value = serde_json::from_str(&read("classroom.json")).expect("JSON");
    assert!(classroom.to_string().contains("2A"), "{classroom:#}");
    let mut table =
        csv::Reader::from_reader(fs::File::open(out.join("results.csv")).expect("a table"));
    let rows: Vec<csv::StringRecord> =
        table.records().collect::<Result<_, _>>().expect("whole rows");
    assert_eq!(rows.len(), 2);
    assert!(
        rows[0].iter().any(|cell| cell == "passed") && rows[1].iter().any(|cell| cell == "not_run"),
        "{rows:?}"
    );
    let lines: Vec<Value> = read("results.jsonl")
        .lines()
        .map(|line| serde_json::from_str(line).expect("JSON"))
        .collect();
    assert_eq!(lines.len(), 4, "a header, two tests, a summary: {lines:#?}");
    assert!(read("summary.md").contains("not run"));
    assert!(read("official.txt").contains("... Passed --"));
    let left: Vec<_> =
        fs::read_dir(out).expect("it is there").flatten().map(|entry| entry.file_name()).collect();
    assert_eq!(
        left.len(),
        9,
        "expected eight reports, the student's folder and no partly written file: {left:?}"
    );
}

#[test]
fn reports_are_valid_after_sigkill() {
    interrupt_grading(&unique_process_marker(3), Signal::SIGKILL);
}

#[test]
fn a_signal_sets_the_exit_code() {
    for (number, signal, code) in
        [(4, Signal::SIGTERM, 143), (6, Signal::SIGINT, 130), (7, Signal::SIGHUP, 129)]
    {
        assert_eq!(
            interrupt_grading(&unique_process_marker(number), signal).0,
            Some(code),
            "{signal}"
        );
    }
}

/// The policy sets `total_seconds`, which stands for a platform's timeout.
#[test]
fn every_test_gets_a_run_before_any_gets_a_second() {
    let word = unique_process_marker(9);
    let rig = hanging_submission(&word, 20);
    let mut command = rig.command();
    let mut child =
        command.arg("--jobs=1").stderr(Stdio::null()).spawn().expect("lab can be started");
    while !is_process_running(&word) {
        assert!(child.try_wait().expect("the test owns it").is_none(), "it ended by itself");
        thread::sleep(Duration::from_millis(20));
    }
    send_signal(Signal::SIGTERM, &child);
    child.wait().expect("the test owns it");
    let results = fs::read_to_string(rig.reports_folder().join("results.json")).expect("a report");
    assert!(results.contains("not finished after 1 of 20 runs"), "{results}");
}

#[test]
fn the_total_time_limit_leaves_the_remaining_tests_ungraded() {
    // Build first, so that the build does not use up the time limit.
    assert_all_passed(&GradingFixture::with_reference_raft().grade());
    let word = unique_process_marker(8);
    let policy = DEFAULT_POLICY.replace("= 60", "= 600\nclock = \"real\"");
    let policy = policy.replace("total_seconds = 7200", "total_seconds = 30");
    let rig = GradingFixture::misbehaving_with_argument("sleep", &word).with_policy(&policy);
    let output = rig.command().output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(5), "{}", stdout_and_stderr(&output));
    assert!(!is_process_running(&word), "a process has outlived its run");
    let grade = rig.read_grade_json();
    assert_eq!((&grade["build"], &grade["finished"]), (&"done".into(), &false.into()));
    assert!(graded_tests(&grade).iter().all(|test| test["status"] == "ungraded"), "{grade:#}");
    let expected = "the submission exceeded its limit of 30 s";
    assert!(stdout_and_stderr(&output).contains(expected), "{}", stdout_and_stderr(&output));
    let results = fs::read_to_string(rig.reports_folder().join("results.json")).expect("a report");
    assert!(results.contains(expected), "{results}");
}
