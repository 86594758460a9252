//! End-to-end tests of `lab logs`.

use std::{
    fs,
    path::Path,
    process::{Command, Output},
};

/// The first line of a trace file.
const TRACE_HEADER: &str =
    r#"{"trace":1,"part":"2B","test":"TestBackup2B","seed":7,"clock":"virtual"}"#;

/// Writes a trace file with these lines, and returns its path.
fn write_trace_file(folder: &Path, name: &str, lines: &[&str]) -> String {
    let path = folder.join(name);
    fs::write(&path, lines.join("\n") + "\n").expect("a file can be written");
    path.display().to_string()
}

/// Runs `lab logs` with these arguments, without colours.
fn run_lab_logs(arguments: &[&str]) -> Output {
    let lab = test_support::lab_program_path();
    Command::new(lab)
        .arg("logs")
        .args(arguments)
        .env("NO_COLOR", "1")
        .output()
        .expect("lab can be run")
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Returns the trace line of a Raft event on this server in this term.
fn event_line(t: u64, server: u64, term: u64, topic: &str, name: &str, more: &str) -> String {
    format!(
        r#"{{"t":{t},"target":"raft","server":"{server}","term":{term},"topic":"{topic}","event":"{name}","commit":0,"log":""{more}}}"#
    )
}

/// Returns the trace line in which `server` votes for `candidate` in term 3. `theirs` and `ours`
/// are the index and term of the last log entry of the candidate and of the voter.
fn vote_line(t: u64, server: u64, candidate: u64, theirs: (u64, u64), ours: (u64, u64)) -> String {
    let ends = format!(
        r#","candidate_last_index":{},"candidate_last_term":{},"last_index":{},"last_term":{}"#,
        theirs.0, theirs.1, ours.0, ours.1
    );
    let more = format!(r#","vote_granted":true,"candidate":{candidate},"candidate_term":3{ends}"#);
    event_line(t, server, 3, "VOTE", "asked for a vote", &more)
}

#[test]
fn lab_logs_prints_the_trace_of_a_recorded_run() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let file = folder.path().join("trace.jsonl").display().to_string();
    let run = Command::new(test_support::lab_program_path())
        .args(["test", "TestBasicAgree2B", "--seed", "1", "--trace", &file])
        .output()
        .expect("lab can be run");
    assert!(run.status.success(), "{}", stdout(&run));
    let leaders = run_lab_logs(&[&file, "--topic", "leader"]);
    assert_eq!(leaders.status.code(), Some(0), "{}", stderr(&leaders));
    let text = stdout(&leaders);
    let heading = text.lines().next().unwrap_or_default();
    assert!(["0", "1", "2"].iter().all(|server| heading.contains(server)), "{heading}");
    assert!(text.contains("elected") && !text.contains("COMMIT"), "{text}");
    let messages = stdout(&run_lab_logs(&[&file, "--messages"]));
    assert!(messages.contains("RaftService.request_vote"), "{messages}");
    assert_eq!(run_lab_logs(&[&file, "--first-bad"]).status.code(), Some(0));
    assert_eq!(run_lab_logs(&[&file, "--diff", &file]).status.code(), Some(0));
}

/// Checks that a trace can be read in every form in which an editor may save it. Also checks that
/// if a killed run left its last line unfinished, only that line is lost.
#[test]
fn a_trace_saved_by_an_editor_or_cut_short_is_still_readable() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let path = folder.path().join("trace.jsonl");
    let elected = event_line(5, 2, 3, "LEADER", "elected", "");
    for (form, bytes) in
        test_support::text_in_each_encoding(&format!("{TRACE_HEADER}\n{elected}\n"))
    {
        fs::write(&path, bytes).expect("a file can be written");
        let shown = run_lab_logs(&[&path.display().to_string()]);
        assert!(
            stdout(&shown).contains("elected") && stderr(&shown).is_empty(),
            "{form}: {shown:?}"
        );
    }
    let cut =
        [TRACE_HEADER.as_bytes(), b"\n", elected.as_bytes(), b"\n{\"t\":6,\"value\":\"caf\xC3"]
            .concat();
    fs::write(&path, cut).expect("a file can be written");
    let shown = run_lab_logs(&[&path.display().to_string()]);
    assert!(
        stdout(&shown).contains("elected") && stderr(&shown).contains(":3: not an event"),
        "{shown:?}"
    );
}

#[test]
fn the_first_event_that_violates_an_invariant_is_reported() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let cases = [
        (vec![vote_line(5, 1, 0, (4, 2), (9, 1)), vote_line(6, 2, 0, (4, 1), (2, 2))], "§5.4.1"),
        (
            vec![vote_line(5, 1, 0, (0, 0), (0, 0)), vote_line(6, 1, 2, (0, 0), (0, 0))],
            "has already voted for server 0",
        ),
        (
            vec![
                event_line(5, 0, 3, "LEADER", "elected", r#","last_log_index":0"#),
                event_line(6, 1, 3, "LEADER", "elected", r#","last_log_index":0"#),
            ],
            "Election Safety",
        ),
        (
            vec![
                event_line(5, 0, 3, "TERM", "newer term seen", ""),
                event_line(6, 0, 2, "TIMER", "election timeout", ""),
            ],
            "a term never decreases (line",
        ),
    ];
    for (events, wanted) in cases {
        let lines: Vec<&str> =
            [TRACE_HEADER].into_iter().chain(events.iter().map(String::as_str)).collect();
        let output =
            run_lab_logs(&[&write_trace_file(folder.path(), "bad.jsonl", &lines), "--first-bad"]);
        assert_eq!(output.status.code(), Some(1), "{}", stderr(&output));
        let text = stdout(&output);
        let marked = text.lines().find(|line| line.starts_with(">>>")).unwrap_or_default();
        assert!(marked.contains(wanted) && marked.ends_with("(line 3)"), "{wanted}: {text}");
    }
}

#[test]
fn the_event_that_violates_a_figure_2_rule_is_marked() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let events = [(1000, 1), (1000, 2), (9000, 1)]
        .map(|(t, server)| event_line(t, server, 1, "TIMER", "election timeout", ""));
    let failure = r#"{"t":5000000,"topic":"TEST","event":"failure","why":"server 1 is late (Figure 2, Candidates; §5.2), at 0.001 s\nthen: no leader"}"#;
    let file = write_trace_file(
        folder.path(),
        "bad.jsonl",
        &[TRACE_HEADER, &events[0], &events[1], &events[2], failure],
    );
    let text = stdout(&run_lab_logs(&[&file, "--first-bad"]));
    assert!(
        text.contains(">>> server 1 is late (Figure 2, Candidates; §5.2), at 0.001 s (line 2)"),
        "{text}"
    );
}

/// The fields decide, so the wording of the referee's message does not matter.
#[test]
fn the_accused_server_is_marked_at_the_time_of_the_accusation() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let events = [(1000, 1), (1000, 2), (9000, 1)]
        .map(|(t, server)| event_line(t, server, 1, "TIMER", "election timeout", ""));
    let failure = r#"{"t":5000000,"topic":"TEST","event":"failure","why":"no leader","suspect":"1","accusation":"too late","accused_at":1000}"#;
    let lines = [TRACE_HEADER, &events[0], &events[1], &events[2], failure];
    let file = write_trace_file(folder.path(), "bad.jsonl", &lines);
    let text = stdout(&run_lab_logs(&[&file, "--first-bad"]));
    assert!(text.contains(">>> too late (line 2)"), "{text}");
}

/// The test removes from a real trace what a Raft without `status()` does not report.
#[test]
fn the_topics_of_servers_without_a_status_show_their_messages() {
    let lab = test_support::LabRunner::new();
    assert!(
        lab.run(&["test", "TestBasicAgree2B", "--seed=1", "--trace=all.jsonl"]).status.success()
    );
    let all = std::fs::read_to_string(lab.folder.path().join("all.jsonl")).expect("it is written");
    let lines: Vec<_> = all.lines().filter(|line| !line.contains("\"commit\":")).collect();
    let file = write_trace_file(lab.folder.path(), "messages.jsonl", &lines);
    let shown = |option: &str| stdout(&run_lab_logs(&[&file, "--list", option]));
    let votes = shown("--topic=VOTE,LEADER");
    assert!(votes.contains("vote_granted=true") && !votes.contains("append_entries"), "{votes}");
    let entry = shown("--index=2");
    assert!(entry.contains("entries[1 item]") && entry.contains("COMMIT announced"), "{entry}");
    assert!(!entry.contains("request_vote") && shown("--term=1").contains("request_vote"));
}

#[test]
fn diff_shows_where_two_traces_first_differ() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let events = [1, 2, 3].map(|t| event_line(t, 0, 1, "TIMER", "election timeout", ""));
    let other = event_line(3, 2, 1, "TIMER", "election timeout", "");
    let one = write_trace_file(
        folder.path(),
        "one.jsonl",
        &[TRACE_HEADER, &events[0], &events[1], &events[2]],
    );
    let two = write_trace_file(
        folder.path(),
        "two.jsonl",
        &[TRACE_HEADER, &events[0], &events[1], &other],
    );
    let output = run_lab_logs(&[&one, "--diff", &two]);
    assert_eq!(output.status.code(), Some(1));
    let text = stdout(&output);
    assert!(text.contains("the first 2 events are the same"), "{text}");
    assert!(text.contains("< ") && text.contains("> ") && text.contains("2: TIMER"), "{text}");
}

#[test]
fn any_large_width_turns_wrapping_off() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let event = event_line(1, 0, 1, "TIMER", "election timeout", "");
    let file = write_trace_file(folder.path(), "good.jsonl", &[TRACE_HEADER, &event]);
    let output = run_lab_logs(&[&file, "--width", "99999999999"]);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert!(String::from_utf8_lossy(&output.stdout).contains("election timeout"));
}

#[test]
fn invalid_files_and_options_are_explained() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let good = event_line(1, 0, 1, "TIMER", "election timeout", "");
    let file =
        write_trace_file(folder.path(), "good.jsonl", &[TRACE_HEADER, &good, "{broken", &good]);
    let newer = write_trace_file(folder.path(), "newer.jsonl", &[r#"{"trace":99}"#, &good]);
    let foreign = write_trace_file(folder.path(), "foreign.jsonl", &["hello"]);
    let huge = write_trace_file(folder.path(), "huge.jsonl", &[TRACE_HEADER]);
    let sparse = fs::File::options().write(true).open(&huge).expect("the file exists");
    sparse.set_len(1_000_000_001).expect("the file can be extended");
    let cases: [(&[&str], &str); 7] = [
        (&["missing.jsonl"], "missing.jsonl: No such file"),
        (&[&huge], "huge.jsonl: larger than the limit of 1000 MB"),
        (&[&newer], "version 99"),
        (&[&foreign], "not a trace"),
        (&[&file, "--server", "x"], "no server is called x"),
        (&[&file, "--topic", "votes"], "invalid value 'votes'"),
        (&[&file, "--width", "10"], "--width"),
    ];
    for (arguments, wanted) in cases {
        let output = run_lab_logs(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(stderr(&output).contains(wanted), "{arguments:?}: {}", stderr(&output));
    }
    let broken = run_lab_logs(&[&file]);
    assert_eq!(broken.status.code(), Some(0));
    assert!(stderr(&broken).contains("good.jsonl:3: not an event"), "{}", stderr(&broken));
    assert_eq!(stdout(&broken).matches("election timeout").count(), 2, "the rest is shown");
}

/// Checks that the message of a failed check is in the trace and is shown by every command that
/// reads traces. The test uses a real trace of the fixture whose check fails.
#[test]
fn the_trace_contains_the_message_of_a_failed_check() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let file = folder.path().join("trace.jsonl").display().to_string();
    let lab = test_support::LabRunner::new();
    let run = lab.run(&["test", "TestFixtureCheck", "--seed", "1", "--trace", &file]);
    assert_eq!(run.status.code(), Some(1), "{}", stdout(&run));
    let found = run_lab_logs(&["--first-bad", &file]);
    assert_eq!(found.status.code(), Some(1), "{}", stdout(&found));
    assert!(
        stdout(&found).contains(">>> here the test noticed: one is not two"),
        "{}",
        stdout(&found)
    );
    assert_eq!(lab.run(&["view", &file]).status.code(), Some(0));
    let page = fs::read_to_string(folder.path().join("trace.html")).expect("the page is there");
    assert!(page.contains("FAILURE: one is not two") && !page.contains("\"failure\":null"));
}

/// A trace of Lab 4B has twelve servers, which is too many for any terminal.
#[test]
fn events_are_listed_if_the_columns_do_not_fit() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let file = folder.path().join("trace.jsonl").display().to_string();
    let run = Command::new(test_support::lab_program_path())
        .args(["test", "TestStaticShards", "--seed", "1", "--trace", &file])
        .output();
    assert!(run.expect("lab can be run").status.success());
    let found = run_lab_logs(&["--first-bad", &file]);
    assert_eq!(found.status.code(), Some(0), "{}", stderr(&found));
    assert_eq!(stdout(&run_lab_logs(&[&file])), stdout(&run_lab_logs(&["--list", &file])));
    let narrow = run_lab_logs(&["--first-bad", "--width", "100", &file]);
    assert_eq!(narrow.status.code(), Some(2), "a --width that is too narrow must be an error");
}

/// Checks that the reason for a refused vote appears in its event, in the columns and on the page.
/// The test uses a real run with crashes and restarts, which has stale candidates, split votes and
/// outdated logs.
#[test]
fn a_refused_vote_is_shown_with_its_reason() {
    let folder = tempfile::tempdir().expect("a folder can be made");
    let file = folder.path().join("trace.jsonl").display().to_string();
    let lab = test_support::LabRunner::new();
    let run = lab.run(&["test", "TestBackup2B", "--seed", "1", "--trace", &file]);
    assert_eq!(run.status.code(), Some(0), "{}", stdout(&run));
    let votes = stdout(&run_lab_logs(&[&file, "--topic", "vote", "--list"]));
    let refused: Vec<&str> = votes.lines().filter(|line| line.contains(" refuses ")).collect();
    let whys = [
        "refuses 2 (T4): its term 4 is older than 5",
        "refuses 4 (T2): has already voted for 3 in term 2",
        "refuses 0 (T7): the candidate's log is behind: it ends with entry 52 of term 1, \
         but the voter's log ends with entry 51 of term 3",
    ];
    for why in whys {
        assert!(refused.iter().any(|line| line.ends_with(why)), "{why}: {votes}");
    }
    assert_eq!(lab.run(&["view", &file]).status.code(), Some(0));
    let page = fs::read_to_string(folder.path().join("trace.html")).expect("the page is there");
    assert!(
        page.contains("no vote for 2: its term 4 is older than 5"),
        "the page should show the reason too"
    );
}

/// Checks that the reason why a leader steps down appears in the columns and on the page. The test
/// uses a real run in which a leader is disconnected and reconnected.
#[test]
fn the_reason_why_a_leader_steps_down_is_shown() {
    let lab = test_support::LabRunner::new();
    let run = lab.run(&["test", "TestReElection2A", "--seed=1", "--trace=run.jsonl"]);
    assert_eq!(run.status.code(), Some(0), "{}", stdout(&run));
    let leaders = stdout(&lab.run(&["logs", "run.jsonl", "--topic=leader", "--list"]));
    let why = "its term 1 is older than 2";
    assert!(leaders.contains(&format!("0: LEADER T2 steps down why={why}\n")), "{leaders}");
    assert!(
        leaders.matches("steps down").count() < leaders.matches("elected").count(),
        "{leaders}"
    );
    assert_eq!(lab.run(&["view", "run.jsonl"]).status.code(), Some(0));
    let page = fs::read_to_string(lab.folder.path().join("run.html")).expect("the page is there");
    assert!(page.contains(&format!("steps down: {why}")), "the page should show the reason too");
}

/// Checks that the history of a key, shard or client covers all groups in time order. The test uses
/// a real run in which all shards move.
#[test]
fn lab_logs_shows_the_history_of_a_key_shard_or_client() {
    let lab = test_support::LabRunner::new();
    assert!(
        lab.run(&["test", "4B/TestJoinLeave", "--seed=1", "--trace=run.jsonl"]).status.success()
    );
    let history = |option: &str| stdout(&lab.run(&["logs", "run.jsonl", option]));
    let key = history("--key=0");
    let lines = [
        "key '0' is in shard 8",
        "configuration 1 gives shard 8 to group 100",
        "client 0 calls put('0', ",
        "client 0 is answered by server-100-",
        " gives shard 8 to group 101",
        "the contents of shard 8 come from server-100-",
        "client 0 is answered by server-101-",
    ];
    test_support::assert_contains_all(&key, &lines);
    assert!(lines.map(|line| key.find(line)).is_sorted(), "{key}");
    test_support::assert_contains_all(
        &history("--shard=8"),
        &["is answered by server-100-", "is answered by server-101-"],
    );
    test_support::assert_contains_all(
        &history("--client=0"),
        &["), its call 1\n", "), its call 2\n"],
    );
    for unknown in ["--key=80", "--client=9"] {
        assert_eq!(lab.run(&["logs", "run.jsonl", unknown]).status.code(), Some(2), "{unknown}");
    }
}
