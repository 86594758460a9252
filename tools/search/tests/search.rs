//! End-to-end tests of `lab explore` and `lab shrink`, on scenarios with known bugs.

use std::{fs, time::Duration};

use run_protocol::SearchStartPoint;
use runner::suites;
use search::{Search, SearchOptions};
use test_support::{
    LabRunner, assert_contains_all, output_to_string, run_lab_expecting_refusal,
    text_in_each_encoding,
};

/// Runs `lab`, checks its exit code, and returns everything that it printed.
#[track_caller]
fn run_lab_expecting_code(lab: &LabRunner, code: i32, arguments: &[&str]) -> String {
    let output = lab.run(arguments);
    let printed = output_to_string(&output.stdout) + &output_to_string(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "lab {arguments:?}\n{printed}");
    printed
}

/// Returns the file name that follows the label `before` in a report.
#[track_caller]
fn path_after_label(printed: &str, before: &str) -> String {
    let line = printed.lines().find_map(|line| line.trim().strip_prefix(before));
    line.unwrap_or_else(|| panic!("no `{before}` in:\n{printed}")).to_owned()
}

/// The smallest failing schedule is found, reported and replayed. One lost reply makes the counter
/// count twice.
#[test]
fn a_failure_that_needs_one_fault_is_found_and_replayed() {
    let lab = LabRunner::new();
    let report = run_lab_expecting_code(&lab, 1, &["explore", "TestWorldCounter", "--jobs=1"]);
    assert_contains_all(
        &report,
        &[
            "1 decision",
            "the counter was asked to add 2 times, but it counts 3",
            "      reply to add 1 from client to counter: lost\n",
        ],
    );
    assert_contains_all(
        &report,
        &[
            "the answer to Add from client to counter is lost",
            "TEST=TestWorldCounter SEED=1 ARGS='--schedule ",
        ],
    );
    let schedule = path_after_label(&report, "schedule: ");
    let played = run_lab_expecting_code(
        &lab,
        1,
        &["test", "TestWorldCounter", "--seed=1", "--schedule", &schedule],
    );
    assert_contains_all(&played, &["it counts 3", "SEED=1 ARGS='--schedule "]);
    let edited = "# mine\n";
    fs::write(&schedule, edited).expect("it can be written");
    let again = run_lab_expecting_code(&lab, 1, &["explore", "TestWorldCounter", "--jobs=1"]);
    let (_, spared) = again.split_once("was edited, and is now ").expect("it says so");
    let spared = spared.lines().next().expect("a name");
    assert_eq!(fs::read_to_string(lab.folder.path().join(spared)).expect("it is there"), edited);
    let trace = fs::read_to_string(path_after_label(&report, "events: ")).expect("it is there");
    assert_contains_all(
        trace.lines().next().unwrap_or_default(),
        &["\"reply to add 1 from client to counter: lost\""],
    );
    let json =
        run_lab_expecting_code(&lab, 1, &["explore", "TestWorldCounter", "--jobs=1", "--json"]);
    assert_contains_all(
        &json,
        &["\"headline\":", "\"story\":[", "\"without_accidents\":", "\"sentence\":\"\""],
    );
}

/// In a handwritten schedule, a harmless line passes, a line without effect is reported, and a typo
/// is refused.
#[test]
fn a_schedule_can_be_written_by_hand() {
    let lab = LabRunner::new();
    let file = lab.folder.path().join("by-hand");
    let file = file.to_str().expect("a plain name");
    let play = ["test", "TestWorldCounter", "--seed=1", "--schedule", file];
    fs::write(
        file,
        "# harmless\nadd 1 from client to counter: lost\nadd 9 from client to counter: lost\n",
    )
    .expect("it can be written");
    let passed = run_lab_expecting_code(&lab, 0, &play);
    assert_contains_all(
        &passed,
        &["this line of the schedule was never reached: add 9 from client to counter: lost"],
    );
    assert!(!passed.contains("add 1 from"), "{passed}");
    fs::write(file, "add 1 from client to counter: eaten").expect("it can be written");
    assert_contains_all(
        &run_lab_expecting_refusal(2, &play),
        &["by-hand cannot be read: line 1: unknown action `eaten`; the actions are `lost`"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["test", "TestWorldCounter", "--schedule", "nowhere"]),
        &["nowhere cannot be read"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &[&play[..], &["--clock", "real"]].concat()),
        &["--schedule needs the virtual clock"],
    );
}

/// The first line of a schedule takes effect in every encoding, with or without a byte order mark.
#[test]
fn a_schedule_file_is_readable_in_every_text_encoding() {
    let lab = LabRunner::new();
    let file = lab.folder.path().join("by-hand");
    let play = [
        "test",
        "TestWorldCounter",
        "--seed=1",
        "--schedule",
        file.to_str().expect("a plain name"),
    ];
    for (form, bytes) in
        text_in_each_encoding("reply to add 1 from client to counter: Lost\n# that is all\n")
    {
        fs::write(&file, bytes).expect("it can be written");
        let played = run_lab_expecting_code(&lab, 1, &play);
        assert!(
            played.contains("it counts 3") && !played.contains("of the schedule was never reached"),
            "{form}: {played}"
        );
    }
    fs::write(&file, vec![b'#'; 64_000_001]).expect("it can be written");
    assert_contains_all(
        &run_lab_expecting_refusal(2, &play),
        &["by-hand cannot be read: larger than the limit of 64 MB"],
    );
}

/// The client fails only after two particular losses, so a search with one fault finds nothing.
#[test]
fn a_failure_that_needs_two_faults_is_found() {
    let lab = LabRunner::new();
    let all = run_lab_expecting_code(&lab, 0, &["explore", "TestWorldPatience", "--faults=1"]);
    // There are three calls with eight faults each: the request or the reply is lost, late or very
    // late, or the request is duplicated, early or late.
    assert_contains_all(
        &all,
        &[
            "TestWorldPatience: all 25 schedules with at most 1 fault tried, none breaks an invariant",
        ],
    );
    let report = run_lab_expecting_code(&lab, 1, &["explore", "TestWorldPatience", "--faults=2"]);
    assert_contains_all(
        &report,
        &["2 decisions", "the first call was answered, but the second and third were not"],
    );
}

/// A search disconnects servers, and crashes those that save their state. It tries both a short and
/// a long outage.
#[test]
fn a_search_crashes_and_disconnects_servers() {
    let all = run_lab_expecting_code(
        &LabRunner::new(),
        0,
        &["explore", "TestWorldServers", "--faults=1"],
    );
    assert_contains_all(
        &all,
        &["TestWorldServers: all 5 schedules with at most 1 fault tried, none breaks an invariant"],
    );
}

/// A scenario that is skipped for this solution is reported as not tried.
#[test]
fn a_skipped_scenario_is_reported() {
    let skipped = "\nnot tried: TestWorldAbsent: the solution lacks it";
    let alone = run_lab_expecting_code(&LabRunner::new(), 0, &["explore", "TestWorldAbsent"]);
    assert_contains_all(
        &alone,
        &["TestWorldAbsent: no scenario can be run with this solution", skipped],
    );
    let both = run_lab_expecting_code(
        &LabRunner::new(),
        0,
        &["explore", "TestWorldAbsent", "TestWorldPatience", "--faults=1"],
    );
    assert_contains_all(
        &both,
        &["all 25 schedules with at most 1 fault tried, none breaks an invariant", skipped],
    );
}

/// The search injects no faults into a message that repeats an earlier one in the same state,
/// unless `--unreduced` is given. The scenario has three equal calls, and one that is marked as
/// redundant.
#[test]
fn repeated_messages_get_faults_only_with_the_unreduced_option() {
    let explore = ["explore", "TestWorldRepetitions", "--faults=1"];
    let few = run_lab_expecting_code(&LabRunner::new(), 0, &explore);
    assert_contains_all(
        &few,
        &[
            "TestWorldRepetitions: all 9 schedules with at most 1 fault tried, none breaks an invariant",
        ],
    );
    let all =
        run_lab_expecting_code(&LabRunner::new(), 0, &[&explore[..], &["--unreduced"]].concat());
    assert_contains_all(&all, &["all 33 schedules"]);
}

/// A search from the middle of a run keeps the earlier events and the run's schedule. A call and
/// its reply take two milliseconds.
#[tokio::test]
async fn a_search_begins_in_the_middle_of_a_run() {
    let (folder, suites) = (
        tempfile::tempdir().expect("a folder can be made"),
        suites::load_from_folder(test_support::build_programs_once()),
    );
    let of_suite = |suite: &suites::Suite| {
        suite.listing.tests.iter().find(|case| case.name == "TestWorldCounter").copied()
    };
    let scenario =
        suites.iter().find_map(|suite| Some((of_suite(suite)?, suite))).expect("it is there");
    let file = folder.path().join("schedule");
    for (schedule, at_ms, found) in [
        ("", 0, "reply to add 1 from client to counter: lost\n"),
        ("", 3, "reply to add 2 from client to counter: lost\n"),
        (
            "add 1 from client to counter: waits 9 ms",
            3,
            "reply to add 1 from client to counter: lost\n",
        ),
        ("", 5, ""),
    ] {
        fs::write(&file, schedule).expect("it can be written");
        let start = Some(SearchStartPoint { schedule: file.clone(), at_ms });
        let time = Duration::from_secs(60);
        let wanted = SearchOptions { faults: 1, seed: 1, time, unreduced: false, jobs: 1, start };
        let mut search = Search::new(&wanted, [scenario]);
        let ended = search.search_all_levels(|_| ()).await.expect("it can be done");
        let ended = ended.map(|(_, ended)| ended.schedule).unwrap_or_default();
        assert_eq!(
            ended,
            found,
            "`{schedule}`, from {at_ms} ms on: {}",
            search.describe_tried_schedules()
        );
    }
}

/// The search reports an endless loop as a failure, instead of hanging. The scenario's client loops
/// when it gets no reply.
#[test]
fn an_endless_loop_is_found() {
    assert_contains_all(
        &run_lab_expecting_code(&LabRunner::new(), 1, &["explore", "TestWorldLoop"]),
        &["1 decision", "a loop that never waits"],
    );
}

/// Of the random faults in a hundred calls, only the one lost reply that causes the failure
/// remains.
#[test]
fn a_random_failure_shrinks_to_its_cause() {
    let lab = LabRunner::new();
    let report = run_lab_expecting_code(&lab, 1, &["shrink", "TestFixtureRepetition", "--seed=1"]);
    assert_contains_all(&report, &["1 decision", ": lost\n", "the counter was asked to add"]);
    assert_contains_all(&report, &["      reply to add "]);
    let passes = run_lab_expecting_code(&lab, 0, &["shrink", "TestCarelessCode", "--seed=1"]);
    assert_contains_all(&passes, &["passes with SEED=1: there is nothing to shrink"]);
}

/// The original run fails after several calls, but the shrunk run may fail at another one.
#[test]
fn a_shrunk_report_begins_with_the_failure_of_the_shrunk_run() {
    let lab = LabRunner::new();
    let run = |command, more: &[&str]| {
        let arguments = [&[command, "TestFixtureRepetition", "--seed=1"], more].concat();
        run_lab_expecting_code(&lab, 1, &arguments)
    };
    let message = |report: &str| {
        let (_, rest) = report.split_once("the counter was asked").expect("the message is printed");
        rest.lines().next().map(str::to_owned)
    };
    let (original, shrunk) = (run("test", &[]), run("shrink", &[]));
    let replayed = run("test", &["--schedule", &path_after_label(&shrunk, "schedule: ")]);
    assert_ne!(message(&original), message(&replayed), "the test needs two different failures");
    assert_eq!(message(&shrunk), message(&replayed), "{shrunk}");
}

/// If `lab test` finds no cause for a failure, it shrinks the run and prints the remaining faults.
#[test]
fn a_plain_run_shrinks_an_unexplained_failure() {
    let arguments = ["test", "TestFixtureRepetition", "--seed=1"];
    let report = run_lab_expecting_code(&LabRunner::new(), 1, &arguments);
    assert_contains_all(
        &report,
        &["try:    make shrink ", "only these of its random faults:\n", "\n  reply to add "],
    );
}

/// Shrinking keeps the schedule's number of servers. The fixture fails only with five.
#[test]
fn shrinking_keeps_the_server_count_of_a_saved_test() {
    let lab = LabRunner::new();
    let report = run_lab_expecting_code(&lab, 1, &["shrink", "TestFixtureSaved", "--seed=1"]);
    assert_contains_all(
        &report,
        &["1 decision", ": lost\n", "the call got no answer in a run with five servers"],
    );
    let smallest =
        fs::read_to_string(path_after_label(&report, "schedule: ")).expect("it is there");
    assert!(smallest.contains("servers: 5\n"), "{smallest}");
}

/// If a test fails in repeated runs (a soak), the report ends with the shrunk schedule of the first
/// failure, not just its seed.
#[test]
fn repeated_runs_report_the_shrunk_schedule_of_the_first_failure() {
    let soaked = run_lab_expecting_code(
        &LabRunner::new(),
        1,
        &["test", "TestFixtureRepetition", "--runs=3", "--seed=1", "--jobs=1"],
    );
    let (_, cause) = soaked
        .split_once("the smallest cause of the first failure, SEED=1:\n")
        .expect("it is printed");
    assert_contains_all(
        cause,
        &[
            "  --- FAIL: TestFixtureRepetition (1 decision, ",
            "reply to add ",
            "runs: 0 passed, 3 failed",
        ],
    );
}

/// Once a run has been shrunk, `lab view` shows the shrunk run, unless `--whole` is given.
#[test]
fn view_shows_the_shrunk_run_by_default() {
    let lab = LabRunner::new();
    let screen = run_lab_expecting_code(&lab, 1, &["test", "TestFixtureRepetition", "--seed=1"]);
    let report = fs::read_to_string(test_support::report_file(&screen)).expect("it is written");
    let trace = path_after_label(&report, "events: ");
    let page = |arguments: &[&str]| {
        let printed = run_lab_expecting_code(&lab, 0, &[&["view", &trace], arguments].concat());
        let page = printed.lines().find(|line| line.ends_with(".html")).expect("it names the page");
        page.ends_with("-shrunk.html")
    };
    assert!(!page(&[]), "the original run must be shown until it has been shrunk");
    run_lab_expecting_code(&lab, 1, &["shrink", "TestFixtureRepetition", "--seed=1"]);
    assert!(page(&[]), "the shrunk run must be shown by default");
    assert!(!page(&["--whole"]), "--whole must show the original run");
}

#[test]
fn invalid_arguments_are_refused() {
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["explore", "9Z"]),
        &["there is no scenario to explore for `9Z`", "TestWorldCounter"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(4, &["shrink", "TestNothing", "--seed=1"]),
        &["no test matches `TestNothing`"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["shrink", "TestWorldCounter"]),
        &["--seed"],
    );
    // Two labs have a `TestBasic`, so a name alone may not be enough.
    let several = run_lab_expecting_refusal(2, &["shrink", "TestWorld.*", "--seed=1"]);
    assert_contains_all(
        &several,
        &["only one test can be shrunk at a time, but `TestWorld.*` matches ", "/TestWorldCounter"],
    );
    assert_contains_all(
        &run_lab_expecting_refusal(2, &["explore", "2A", "--seconds=0"]),
        &["must be above 0"],
    );
}
