//! Checks that reports show the correct source lines, with lines in the labs' code first.
//!
//! The tests run fixtures that hang or panic in various ways. They look up the expected line
//! numbers in the source files, so that editing those files does not break them.

use std::{fs, path::Path, process::Command};

use test_support::{LabRunner, assert_contains_all, output_to_string, run_lab_expecting_code};

use crate::failure_messages::{full_report, last_screen};

/// Returns `file:line` for the first line that contains `code` after the line that contains
/// `after`.
pub(crate) fn find_source_location(file: &str, after: &str, code: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file);
    let source = fs::read_to_string(&path).expect("it is a file of the workspace");
    let lines = source.lines().enumerate().skip_while(|(_, line)| !line.contains(after));
    let found = lines.skip(1).find(|(_, line)| line.contains(code));
    let (number, _) = found.unwrap_or_else(|| panic!("no `{code}` after `{after}` in {file}"));
    format!("{file}:{}", number + 1)
}

/// The source file of the simulator's fixtures (tests that fail on purpose).
pub(crate) const SIMULATOR_FIXTURES_FILE: &str = "tests/suites/ground-suite/src/sim/fixtures.rs";
/// The source file of the Raft suite's fixtures (tests that fail on purpose).
const RAFT_FIXTURES_FILE: &str = "tests/suites/raft-tests/src/fixtures/faulty_servers.rs";
/// The source file with the reference Raft's background tasks.
const RAFT_NODE_FILE: &str = "raft/src/node.rs";

#[test]
fn an_endless_loop_and_a_double_lock_are_reported_with_their_source_lines() {
    for (fixture, function, code) in [
        ("TestFixtureDeadlock", "async fn deadlock", "drop(lock.lock())"),
        ("TestFixtureGrind", "async fn endless_allocating_loop", "vec![0u8"),
    ] {
        let text = run_lab_expecting_code(1, &["test", fixture, "--timeout", "1"]);
        let place = find_source_location(SIMULATOR_FIXTURES_FILE, function, code);
        assert_contains_all(
            &text,
            &[
                &format!("    {place}: virtual time has stopped at 0.000 s: "),
                &format!("the test's thread was at {place}"),
            ],
        );
    }
}

#[test]
fn a_call_of_thread_sleep_is_reported_with_advice() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureSleep", "--timeout", "1"]);
    let place = find_source_location(
        SIMULATOR_FIXTURES_FILE,
        "async fn blocking_sleep",
        "std::thread::sleep",
    );
    assert_contains_all(
        &text,
        &[
            &format!("    the test's thread was at {place}"),
            "0.000 s: `std::thread::sleep` blocks all tasks; use `tokio::time::sleep",
        ],
    );
    assert!(!text.contains("a lock") && !text.contains("mutex"), "{text}");
    assert!(
        !run_lab_expecting_code(1, &["test", "TestFixtureDeadlock", "--timeout", "1"])
            .contains("std::thread::sleep")
    );
}

/// It is a note, so it fails not even a strict run.
#[test]
fn a_blocking_call_that_returns_is_named_before_the_totals() {
    let text = run_lab_expecting_code(0, &["test", "TestFixtureOneSleep", "--strict"]);
    let place = find_source_location(
        SIMULATOR_FIXTURES_FILE,
        "async fn sleep_that_returns",
        "std::thread::sleep",
    );
    let note = text.lines().rev().nth(2).unwrap_or_default();
    assert_contains_all(note, &[&format!("note: {place}"), "use `tokio::time::sleep"]);
}

#[test]
fn a_timeout_reports_the_lines_where_the_test_and_the_servers_wait() {
    let lab = LabRunner::new();
    let text = output_to_string(&lab.run(&["test", "TestFixtureNoAnswer2A"]).stdout);
    let test =
        find_source_location(RAFT_FIXTURES_FILE, "async fn test_never_ends_2a", "answer.await");
    let message = format!("    {test}: test took longer than 120 seconds");
    assert_contains_all(&last_screen(&text), &[&message]);
    assert_contains_all(&full_report(&text), &[&format!("    the test waits at {test}")]);
    let tick = find_source_location(RAFT_NODE_FILE, "async fn tick_forever", "tokio::select!");
    let apply = find_source_location(
        RAFT_NODE_FILE,
        "async fn apply_forever",
        "self.applier.notified().await",
    );
    assert_contains_all(&text, &[&format!("    server 0, server 1, server 2 wait at {tick}\n")]);
    assert_contains_all(
        &text,
        &[&format!("    server 0, server 1, server 2 wait at {apply} (not woken for ")],
    );
}

#[test]
fn the_report_shows_where_a_server_waits_on_the_apply_channel() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureNobodyApplies2B"]);
    let send =
        find_source_location(RAFT_NODE_FILE, "async fn apply_forever", "self.apply.taken().await");
    assert_contains_all(&text, &[&format!("    server 0, server 1, server 2 wait at {send}")]);
}

/// Checks that tasks are located however they were spawned. The fixture starts one task with each
/// of tokio's spawn functions, and each task waits at a different line.
#[test]
fn the_report_locates_tasks_from_every_tokio_spawn_function() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureTasks"]);
    for code in
        ["spawned.notified()", "of_module.notified()", "in_set.notified()", "tokio::select!"]
    {
        let place = find_source_location(SIMULATOR_FIXTURES_FILE, "async fn tasks_that_wait", code);
        assert_contains_all(&text, &[&format!("    server 3 waits at {place}")]);
    }
    let test = find_source_location(
        SIMULATOR_FIXTURES_FILE,
        "async fn tasks_that_wait",
        "set.join_next()",
    );
    assert_contains_all(&text, &[&format!("    the test waits at {test}")]);
}

#[test]
fn the_report_says_when_a_future_will_never_wake_its_task() {
    assert_contains_all(
        &run_lab_expecting_code(1, &["test", "TestFixtureHang"]),
        &["    the test waits for a future that will never wake its task\n"],
    );
}

#[test]
fn a_panic_in_a_provided_crate_is_reported_with_its_caller() {
    let caller = find_source_location(
        SIMULATOR_FIXTURES_FILE,
        "async fn panic_in_body",
        "net.make_end(\"twice\")",
    );
    let next = caller
        .rsplit_once(':')
        .and_then(|(file, line)| Some((file, line.parse::<u32>().ok()? + 1)));
    let (file, line) = next.expect("a file and a line");
    assert_contains_all(
        &run_lab_expecting_code(1, &["test", "TestFixturePanic"]),
        &[&format!("    called from {file}:{line}")],
    );
}

#[test]
fn a_panic_caused_by_a_request_names_the_line_that_sent_it() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureNoService2A"]);
    let sent = find_source_location(
        RAFT_NODE_FILE,
        "async fn send_request_vote",
        ".request_vote(context::current(), args).await",
    );
    assert_contains_all(
        &text,
        &[": labrpc: unknown service RaftService", &format!("    the request was sent at {sent}")],
    );
}

#[test]
fn the_full_backtrace_is_printed_on_request() {
    let lab = LabRunner::new();
    let run = |value: &str| {
        let mut command = lab.command(&["test", "TestFixturePanic"]);
        output_to_string(
            &command.env("RUST_BACKTRACE", value).output().expect("lab can be started").stdout,
        )
    };
    assert_contains_all(
        &run("full"),
        &["stack of that panic:\n", "Network::make_end", "/library/core/src/panicking.rs:"],
    );
    // `RUST_BACKTRACE=1` must not print the whole stack, because many users always have it set.
    let (usual, without) = (run("1"), run("0"));
    assert_contains_all(&usual, &["    called from "]);
    assert_contains_all(&full_report(&usual), &["whole stack: RUST_BACKTRACE=full make test-sim "]);
    assert!(usual.lines().nth(2).is_some_and(|line| line.starts_with("--- FAIL")), "{usual}");
    assert!(!usual.contains("panicking.rs") && !without.contains("stack"), "{usual}{without}");
}

#[test]
fn a_server_without_a_status_method_is_reported_only_as_disconnected() {
    let text = run_lab_expecting_code(1, &["test", "TestFixtureNoStatus2A"]);
    assert_contains_all(&text, &["    server 0: disconnected\n"]);
    assert!(!text.contains("busy") && !text.contains("unknown"), "{text}");
}

/// Checks that a test that needs a missing optional method is reported as skipped, not as failed or
/// passed. The fixture needs `status()`.
#[test]
fn a_test_that_needs_a_missing_optional_feature_is_reported_as_skipped() {
    let text = run_lab_expecting_code(0, &["test", "TestFixtureSkipped2A", "--seed", "1"]);
    assert_contains_all(
        &text,
        &[
            "... Skipped: TestFixtureSkipped2A: this test needs the optional method Raft::status()\n",
            "ok  \t6.824/raft\t",
            "runs: 0 passed, 0 failed, 1 skipped\n",
        ],
    );
    assert!(!text.contains("--- PASS") && !text.contains("Passed"), "{text}");
    let both =
        run_lab_expecting_code(0, &["test", "TestFixtureSkipped2A", "TestInitialElection2A"]);
    assert_contains_all(&both, &["PASS\nok", "runs: 1 passed, 0 failed, 1 skipped\n"]);
    let many = run_lab_expecting_code(0, &["test", "TestFixtureSkipped2A", "--runs", "3"]);
    assert_contains_all(
        &many,
        &[
            "skipped: this test needs the optional method Raft::status()",
            "runs: 0 passed, 0 failed, 3 skipped\n",
        ],
    );
    assert!(!many.contains("confidence"), "{many}");
    let lines = run_lab_expecting_code(0, &["test", "TestFixtureSkipped2A", "--format", "jsonl"]);
    assert_contains_all(
        &lines,
        &[r#""skipped":"this test needs the optional method Raft::status()"#, r#""skipped":1"#],
    );
}

/// Checks that a truncated trace is reported as incomplete. The disk has room for only the
/// beginning of the trace.
#[test]
fn a_truncated_trace_is_reported_as_incomplete() {
    let lab = LabRunner::new();
    let folder = lab.folder.path().join("lab");
    fs::create_dir(&folder).expect("it is ours");
    let mut command = Command::new("unshare");
    command.args(["--mount", "sh", "-c", "mount -t tmpfs -o size=64k tmpfs \"$0\" && exec \"$@\""]);
    command.arg(&folder).arg(test_support::lab_program_path()).args([
        "test",
        "TestFixtureStorm",
        "--seed=1",
    ]);
    let output = command.current_dir(lab.folder.path()).env("TMPDIR", lab.folder.path()).output();
    let printed = output.map(|output| output_to_string(&output.stdout)).unwrap_or_default();
    if printed.is_empty() {
        return test_support::skip(
            "only root can mount the small file system that this test fills",
        );
    }
    assert_contains_all(
        &printed,
        &["a storm of messages", "its last events could not be written: No space left"],
    );
}
