//! What a trace adds to a failure report: the first bad event, and the last events of every server.

use std::{collections::BTreeSet, path::Path};

use diagnosis::Line;
use run_protocol::shell;
use trace::{
    Event, EventKind, Name, Trace,
    fold::{Row, fold_events},
    invariants::suspect,
};

/// The message with which Lab 2's tests report that there is no leader.
const NO_LEADER_MESSAGE: &str = "expected one leader, got none";

/// The maximum number of events per server, which is about as many as a reader can keep in mind.
const EVENTS_PER_SERVER_MAX: usize = 10;

/// If a server restarted at most this many microseconds before its last events, the restart is
/// shown with them.
const RECENT_RESTART_MICROS: u64 = 500_000;

/// The number of lines shown of the history of the key that the failure is about.
const KEY_HISTORY_LINES_MAX: usize = 30;

/// The maximum number of characters in a line.
const LINE_CHARS_MAX: usize = 120;

/// Returns the details for a full report: the last events of every server and, in a run with
/// shards, the history of the key that the failure is about.
pub(crate) fn full_report_details(trace: &Trace) -> String {
    if trace.has_processes() {
        return end_of_timeline(&trace.events.iter().collect::<Vec<_>>());
    }
    let events = |server: &String| format_last_events(trace, server, EVENTS_PER_SERVER_MAX);
    key_history(trace).unwrap_or_default() + &trace.servers().iter().map(events).collect::<String>()
}

/// Like [`end_of_timeline`], but without what a process prints from its panic on, because the
/// screen shows that panic already.
pub(crate) fn end_of_timeline_for_screen(trace: &Trace) -> String {
    let mut panicked = BTreeSet::new();
    let events = trace.events.iter().filter(|event| {
        if event.kind() != EventKind::Prints {
            return true;
        }
        let text = event.text("text").unwrap_or_default();
        if text.starts_with("thread '") && text.contains(" panicked at ") {
            panicked.insert(event.server());
        }
        !panicked.contains(event.server())
    });
    end_of_timeline(&events.collect::<Vec<_>>())
}

/// Returns the last events of all processes together under a heading, with polling folded.
fn end_of_timeline(events: &[&Event]) -> String {
    const ROWS_MAX: usize = 60;
    let rows = fold_events(events, &[], |event| !event.server().is_empty());
    let format_row = |row: &Row| {
        let event = events[row.first_event_index()];
        let what = match row {
            Row::Event(_) => format!("{}: {}", event.server(), event.log_line()),
            Row::Folded(folded) => format!("⋮ {}", folded.text),
        };
        let line = format!("    {:>8.3} {what}", event.micros() as f64 / 1e6);
        trace::truncate_with_ellipsis(&line, LINE_CHARS_MAX - 1) + "\n"
    };
    let last = rows[rows.len().saturating_sub(ROWS_MAX)..].iter().map(format_row);
    format!("    last events:\n{}", last.collect::<String>())
}

/// If `report` states that there is no leader, returns a `make why` command that explains why one
/// of the servers is not the leader. Returns `None` for other failures, or if the servers' messages
/// cannot be decoded.
pub(crate) fn why_command_if_no_leader(trace: &Trace, file: &Path, report: &str) -> Option<String> {
    let servers = trace.servers();
    // Ask about a connected server if possible, because it is obvious why a disconnected server is
    // not the leader.
    let is_connected = |server: &&String| {
        let mut own =
            trace.events.iter().rev().filter(|event| event.server() == **server).map(Event::kind);
        own.find(|what| matches!(what, EventKind::Connects | EventKind::Disconnects))
            != Some(EventKind::Disconnects)
    };
    let server = servers.iter().find(is_connected).or(servers.first()).filter(|_| {
        report.contains(NO_LEADER_MESSAGE) && !report.contains(referee::RULES_NOT_CHECKED_PHRASE)
    });
    server.map(|server| format!("make why SERVER={server} FILE={}", shell::quote_path(file)))
}

/// Formats the history of the key that the failure is about. Returns `None` if there is no such
/// history, as in a run without shards.
fn key_history(trace: &Trace) -> Option<String> {
    let way = diagnosis::history_before_failure(trace, KEY_HISTORY_LINES_MAX)?;
    let cut = |line: &Line| {
        format!("      {}", line.format_with_time().trim_end())
            .chars()
            .take(LINE_CHARS_MAX)
            .chain(['\n'])
            .collect::<String>()
    };
    let lines: String = way.lines.iter().map(cut).collect();
    Some(format!("    {}, all groups together:\n{lines}", way.heading))
}

/// Describes the first event that violates an invariant. The test may have failed much later.
pub(crate) fn describe_first_violation(trace: &Trace, report: &str) -> String {
    let found = suspect::find_first_bad_event(trace)
        .filter(|found| trace.events[found.event].topic() != "TEST");
    // Skip a client's result that is not linearizable, because the failure message already
    // describes it.
    let found =
        found.filter(|found| suspect::find_non_linearizable_answer(trace).as_ref() != Some(found));
    found.map_or_else(String::new, |found| {
        // If the invariant was checked during the run, the report already contains this violation.
        // Compare only the start of the text, because the two may quote different parts of a long
        // value.
        if report.contains(found.why.split(" without \"").next().unwrap_or_default()) {
            return String::new();
        }
        let seconds = trace.events[found.event].micros() as f64 / 1e6;
        format!(
            "    first wrong event, at {seconds:.3} s: {}\n",
            trace::truncate_with_ellipsis(&found.why, 3 * LINE_CHARS_MAX)
        )
    })
}

/// Formats the last `count` events of `server` under a heading, not counting network messages.
fn format_last_events(trace: &Trace, server: &str, count: usize) -> String {
    let of_server = |event: &&Event| event.server() == server && !event.is_message_step();
    let mut events: Vec<&Event> = trace.events.iter().rev().filter(of_server).take(count).collect();
    // Show nothing if the server has no events after time 0, because they only show its start.
    if events.first().is_none_or(|last| last.micros() == 0) {
        return String::new();
    }
    // If the server restarted shortly before these events, show the restart in place of the oldest
    // event, because it explains the others.
    let is_start = |event: &&Event| of_server(event) && event.kind() == EventKind::Starts;
    let oldest = events.last_mut().expect("there is one");
    if let Some(start) = trace.events.iter().rfind(is_start)
        && start.micros() > 0
        && start.line < oldest.line
        && start.micros() + RECENT_RESTART_MICROS >= oldest.micros()
        && count > 1
    {
        *oldest = start;
    }
    events.reverse();
    let lines = events.into_iter().map(|event| format_event_line(trace, event)).collect::<String>();
    // A `LogEnds` event records a change in `status()`, which is sampled only when there is a
    // message. Its time may therefore be later than the change.
    let is_late =
        |event: &Event| of_server(&event) && matches!(event.kind(), EventKind::LogEnds { .. });
    let when = if trace.events.iter().any(is_late) {
        " (each event shows the time of the server's next message, so the event may have happened earlier)"
    } else {
        ""
    };
    format!("    last events of {server}{when}:\n{lines}")
}

/// Formats an event as one indented line that starts with its time in seconds.
fn format_event_line(trace: &Trace, event: &Event) -> String {
    // Only a role that was inferred from messages has no incarnation.
    let is_role_unknown = (event.topic(), event.name()) == ("TERM", "unknown")
        && event.number(Name::Incarnation).is_none();
    let what = match event.kind() {
        EventKind::Starts if is_restart(trace, event) => "restarts",
        EventKind::Starts => "starts",
        _ if is_role_unknown => "has received a newer term; its messages do not show its role",
        _ => &event.log_line(),
    };
    let text = format!("      {:>10.6} {what}", event.micros() as f64 / 1e6);
    text.chars().take(LINE_CHARS_MAX).chain(['\n']).collect()
}

/// Returns whether the server has run before `start`. A new server may reuse a removed one's name.
fn is_restart(trace: &Trace, start: &Event) -> bool {
    let is_earlier = |event: &&Event| event.line < start.line && event.server() == start.server();
    let mut earlier = trace.events.iter().filter(is_earlier).map(Event::kind);
    earlier.rfind(|kind| matches!(kind, EventKind::Starts | EventKind::Removed))
        == Some(EventKind::Starts)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    /// The first line of a trace file.
    const TRACE_HEADER: &str =
        "{\"trace\":1,\"part\":\"2A\",\"test\":\"TestMine2A\",\"seed\":7,\"clock\":\"virtual\"}\n";

    /// A recent restart is shown, so that state read from storage is not mistaken for a change.
    #[test]
    fn a_recent_restart_is_among_the_last_events() {
        let after = |micros: u64| {
            let events = [
                (9_000_000, "CRASH", "start"),
                (micros, "LOG", "a"),
                (micros, "LOG", "b"),
                (micros, "LOG", "c"),
            ];
            let line = |(t, topic, event)| {
                format!(
                    "{{\"t\":{t},\"topic\":\"{topic}\",\"event\":\"{event}\",\"server\":\"0\"}}\n"
                )
            };
            let file = tempfile::NamedTempFile::new().expect("a file can be made");
            fs::write(&file, TRACE_HEADER.to_owned() + &events.map(line).concat())
                .expect("it can be written");
            format_last_events(&Trace::read(file.path()).expect("a trace"), "0", 2)
        };
        assert!(after(9_100_000).contains("starts"));
        assert!(!after(10_000_000).contains("starts"));
    }

    #[test]
    fn starts_and_unknown_roles_are_described_in_words() {
        let events = r#"{"t":0,"topic":"CRASH","event":"start","server":"0"}
{"t":1,"topic":"TERM","event":"unknown","server":"0","role":"unknown","term":1}
{"t":2,"topic":"CRASH","event":"start","server":"0"}
"#;
        let text = TRACE_HEADER.to_owned() + events;
        let screen = full_report_details(&Trace::from_reader(text.as_bytes()).expect("a trace"));
        assert_eq!(
            screen.lines().skip(1).map(str::trim).collect::<Vec<_>>(),
            [
                "0.000000 starts",
                "0.000001 has received a newer term; its messages do not show its role",
                "0.000002 restarts",
            ]
        );
    }

    /// A report of a missing leader includes the command that explains it.
    #[test]
    fn a_report_of_no_leader_suggests_the_why_command() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let file = folder.path().join("t.jsonl");
        let trace = "{\"t\":0,\"topic\":\"CRASH\",\"event\":\"start\",\"server\":\"0\"}\n\
                     {\"t\":0,\"topic\":\"CRASH\",\"event\":\"start\",\"server\":\"1\"}\n\
                     {\"t\":1,\"topic\":\"NET\",\"event\":\"disconnect\",\"server\":\"0\"}\n";
        fs::write(&file, TRACE_HEADER.to_owned() + trace).expect("a file can be written");
        let trace = Trace::read(&file).expect("a trace");
        let why = |report: &str| why_command_if_no_leader(&trace, &file, report);
        let command = format!("make why SERVER=1 FILE={}", shell::quote_path(&file));
        assert_eq!(why("checks.rs:48: expected one leader, got none"), Some(command));
        assert_eq!(
            why(&format!("expected one leader, got none\n{}", referee::RULES_NOT_CHECKED_PHRASE)),
            None
        );
        assert_eq!(why("one(4) failed to reach agreement"), None);
    }
}
