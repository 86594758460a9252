//! `lab grade-all` with real submissions.

use std::{
    fs,
    os::unix::fs::symlink,
    process::{Child, Command, Output, Stdio},
};

use nix::sys::signal::Signal;
use serde_json::Value;

use crate::{
    fixture::{
        DEFAULT_POLICY, GradingFixture, copy_folder, graded_tests, is_process_running,
        stdout_and_stderr, unique_process_marker,
    },
    interrupted::{send_signal, wait_until},
};

/// Returns the command that grades the submissions one after the other.
pub(crate) fn grade_all_command(rig: &GradingFixture) -> Command {
    let cache = rig.root().join("cache");
    if !cache.exists() {
        // Use the scratch workspace that all tests share.
        fs::create_dir_all(&cache).expect("a folder can be made");
        symlink(GradingFixture::shared_build_cache(), cache.join("slot-1"))
            .expect("a link can be made");
    }
    let mut command = Command::new(test_support::lab_program_path());
    command.arg("grade-all").arg(rig.root().join("all")).args(["--jobs", "1", "--isolate=never"]);
    command
        .arg("--out")
        .arg(rig.reports_folder())
        .arg("--policy")
        .arg(rig.root().join("policy.toml"));
    command.arg("--cache").arg(cache).env_remove("LAB_HIDDEN_SEEDS");
    command.arg("--allow-missing-sandbox").env("CORPUS", rig.misbehaviour_folder());
    command
}

/// Copies the test's submission into the folder of all submissions, as the student `name`.
pub(crate) fn add_submission_to_class(rig: &GradingFixture, name: &str) {
    copy_folder(&rig.submission_folder(), &rig.root().join("all").join(name));
}

/// Grades all submissions, asserts that the command succeeds, and returns its output.
pub(crate) fn grade_all_successfully(rig: &GradingFixture) -> Output {
    let output = grade_all_command(rig).output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(0), "{}", stdout_and_stderr(&output));
    output
}

/// Starts grading a submission that hangs, and returns the grader's process once a run hangs.
/// `word` identifies the run's processes.
pub(crate) fn start_grading_until_hang(rig: &GradingFixture, word: &str) -> Child {
    rig.select_misbehaviour("sleep", word);
    let mut command = grade_all_command(rig);
    let child =
        command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("lab can be started");
    wait_until("a run has begun", || is_process_running(word));
    child
}

/// Returns the name and the state of each submission in `summary.csv`.
pub(crate) fn read_submission_states(rig: &GradingFixture) -> Vec<(String, String)> {
    let mut table =
        csv::Reader::from_path(rig.reports_folder().join("summary.csv")).expect("a summary");
    let row = |row: Result<csv::StringRecord, csv::Error>| {
        let row = row.expect("a whole row");
        (row[0].to_owned(), row[1].to_owned())
    };
    table.records().map(row).collect()
}

/// Returns the only submission's `grade.json`.
fn read_grade_of_sole_submission(rig: &GradingFixture) -> Value {
    let text =
        fs::read_to_string(rig.reports_folder().join("graded/ada/grade.json")).expect("a report");
    serde_json::from_str(&text).expect("it is whole")
}

/// Converts pairs of a name and a state to the form that `read_submission_states` returns.
fn expected_submission_states(list: [(&str, &str); 2]) -> Vec<(String, String)> {
    list.map(|(name, state)| (name.to_owned(), state.to_owned())).into()
}

/// After `kill -9` or Ctrl-C, no process survives, finished grades are kept, and the same command
/// grades the rest.
#[test]
fn a_killed_batch_resumes() {
    // Use the real clock, on which a hang is not detected early.
    let policy =
        DEFAULT_POLICY.replace("= 60", "= 600\nclock = \"real\"").replace("runs = 2", "runs = 1");
    let rig = GradingFixture::with_misbehaving_raft("be good").with_policy(&policy);
    add_submission_to_class(&rig, "ada");
    grade_all_successfully(&rig);
    add_submission_to_class(&rig, "bob");
    for (number, signal, code) in [(30, Signal::SIGKILL, None), (31, Signal::SIGINT, Some(130))] {
        let word = unique_process_marker(number);
        let mut child = start_grading_until_hang(&rig, &word);
        send_signal(signal, &child);
        assert_eq!(child.wait().expect("the test owns it").code(), code);
        wait_until("all runs have ended", || !is_process_running(&word));
        assert_eq!(
            read_submission_states(&rig),
            expected_submission_states([("ada", "graded"), ("bob", "not yet")])
        );
    }
    rig.select_misbehaviour("be good", "");
    let output = grade_all_successfully(&rig);
    assert!(
        stdout_and_stderr(&output).contains("bob: 10.00 of 10.00"),
        "{}",
        stdout_and_stderr(&output)
    );
    assert!(
        stdout_and_stderr(&output)
            .contains("2 submissions in this shard, 1 of them graded before; 2 graded"),
        "{}",
        stdout_and_stderr(&output)
    );
    assert_eq!(
        read_submission_states(&rig),
        expected_submission_states([("ada", "graded"), ("bob", "graded")])
    );
}

/// Slow code loses no points. It is ungraded if the time limit is too low, and gets full points
/// with a higher one.
#[test]
fn slow_code_is_graded_once_the_time_limit_is_raised() {
    let rig = GradingFixture::with_misbehaving_raft("busy");
    add_submission_to_class(&rig, "ada");
    let less = DEFAULT_POLICY.replace("total_seconds = 7200", "total_seconds = 0.5");
    fs::write(rig.root().join("policy.toml"), less).expect("a file can be written");
    let output = grade_all_command(&rig).output().expect("lab can be started");
    assert_eq!(output.status.code(), Some(1), "{}", stdout_and_stderr(&output));
    assert_eq!(read_submission_states(&rig), [("ada".to_owned(), "not graded".to_owned())]);
    let table = fs::read_to_string(rig.reports_folder().join("summary.csv")).expect("a summary");
    let reason = "the submission exceeded its limit of 0.5 s of CPU time";
    assert!(table.contains(reason) && table.contains("fix: increase "), "{table}");
    let lost = graded_tests(&read_grade_of_sole_submission(&rig))
        .iter()
        .filter(|test| test["status"] == "failed")
        .count();
    assert_eq!(lost, 0, "{table}");
    fs::write(rig.root().join("policy.toml"), DEFAULT_POLICY).expect("a file can be written");
    assert!(stdout_and_stderr(&grade_all_successfully(&rig)).contains("ada: 10.00 of 10.00"));
}
