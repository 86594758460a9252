//! What a trace adds to a failure report: the first bad event, and the last events of every server.

use std::path::Path;

use protocol::shell;
use trace::{Event, Trace, What, history::Line, invariants::suspect};

/// The message with which Lab 2's tests report that there is no leader.
const NO_LEADER: &str = "expected one leader, got none";

/// The maximum number of events per server, which is about as many as a reader can keep in mind.
const PER_SERVER_MAX: usize = 10;

/// A restart at most this long before a server's last events is shown with them.
const RECENT_MICROS: u64 = 500_000;

/// The number of lines of a key's history.
const HISTORY_LINES: usize = 30;

/// The maximum number of characters in a line.
const WIDTH: usize = 120;

/// Returns the details for a full report: the history of the failure's key, if there are shards,
/// and the last events of every server.
pub(super) fn details(trace: &Trace) -> String {
    key_history(trace).unwrap_or_default() + &last_server_events(trace, usize::MAX)
}

/// Returns the last events of every server, in at most `room` lines.
pub(super) fn last_server_events(trace: &Trace, room: usize) -> String {
    let servers = trace.servers();
    let each = (room / servers.len().max(1)).saturating_sub(1).min(PER_SERVER_MAX);
    servers.iter().map(|server| last(trace, server, each)).collect()
}

/// If there is no leader, returns the command that explains why one of the servers is not the
/// leader. This requires that their messages can be decoded.
pub(super) fn why_no_leader(trace: &Trace, file: &Path, report: &str) -> Option<String> {
    let servers = trace.servers();
    // Prefer a connected server, because being cut off is already an explanation.
    let is_connected = |server: &&String| {
        let mut own =
            trace.events.iter().rev().filter(|event| event.server() == **server).map(Event::what);
        own.find(|what| matches!(what, What::Connects | What::Disconnects))
            != Some(What::Disconnects)
    };
    let server = servers
        .iter()
        .find(is_connected)
        .or(servers.first())
        .filter(|_| report.contains(NO_LEADER) && !report.contains(referee::NOT_CHECKED));
    server.map(|server| format!("make why SERVER={server} FILE={}", shell::path(file)))
}

/// Returns the history of the failure's key, in a run with shards.
fn key_history(trace: &Trace) -> Option<String> {
    let way = trace::history::way(trace, HISTORY_LINES)?;
    let cut = |line: &Line| {
        format!("      {}", line.printed().trim_end())
            .chars()
            .take(WIDTH)
            .chain(['\n'])
            .collect::<String>()
    };
    let lines: String = way.lines.iter().map(cut).collect();
    Some(format!("    {}, all groups together:\n{lines}", way.heading))
}

/// Describes the first event that violates an invariant. The test may have failed much later.
pub(super) fn first_violation(trace: &Trace, report: &str) -> String {
    let found =
        suspect::first_bad(trace).filter(|found| trace.events[found.event].topic() != "TEST");
    // The failure message already describes an answer that is not linearizable.
    let found = found.filter(|found| suspect::misfit(trace).as_ref() != Some(found));
    found.map_or_else(String::new, |found| {
        // An invariant that was checked during the run is already the failure message, although it
        // may quote a different part of a long value.
        if report.contains(found.why.split(" without \"").next().unwrap_or_default()) {
            return String::new();
        }
        let seconds = trace.events[found.event].micros() as f64 / 1e6;
        format!("    first wrong event, at {seconds:.3} s: {}\n", trace::cut(&found.why, 3 * WIDTH))
    })
}

fn last(trace: &Trace, server: &str, count: usize) -> String {
    let of_server = |event: &&Event| event.server() == server && !event.is_of_message();
    let mut events: Vec<&Event> = trace.events.iter().rev().filter(of_server).take(count).collect();
    // If the server has only started, its status line already says so.
    if events.first().is_none_or(|last| last.micros() == 0) {
        return String::new();
    }
    // A recent restart explains the last events.
    let is_start = |event: &&Event| of_server(event) && event.what() == What::Starts;
    let oldest = events.last_mut().expect("there is one");
    if let Some(start) = trace.events.iter().rfind(is_start)
        && start.micros() > 0
        && start.line < oldest.line
        && start.micros() + RECENT_MICROS >= oldest.micros()
        && count > 1
    {
        *oldest = start;
    }
    events.reverse();
    let lines = events.into_iter().map(line).collect::<String>();
    // Such an event is a change in `status()`, which is sampled only when there is a message.
    let is_late = |event: &Event| of_server(&event) && matches!(event.what(), What::LogEnds { .. });
    let when =
        if trace.events.iter().any(is_late) { ", each dated at its next message" } else { "" };
    format!("    last events of {server}{when}:\n{lines}")
}

fn line(event: &Event) -> String {
    let text = format!("      {:>10.6} {}", event.micros() as f64 / 1e6, event.log_line());
    text.chars().take(WIDTH).chain(['\n']).collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const HEADER: &str =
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
            fs::write(&file, HEADER.to_owned() + &events.map(line).concat())
                .expect("it can be written");
            last(&Trace::read(file.path()).expect("a trace"), "0", 2)
        };
        assert!(after(9_100_000).contains("CRASH start"));
        assert!(!after(10_000_000).contains("CRASH start"));
    }

    /// A report of a missing leader includes the command that explains it.
    #[test]
    fn a_report_without_a_leader_says_how_to_ask_why() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let file = folder.path().join("t.jsonl");
        let trace = "{\"t\":0,\"topic\":\"CRASH\",\"event\":\"start\",\"server\":\"0\"}\n\
                     {\"t\":0,\"topic\":\"CRASH\",\"event\":\"start\",\"server\":\"1\"}\n\
                     {\"t\":1,\"topic\":\"NET\",\"event\":\"disconnect\",\"server\":\"0\"}\n";
        fs::write(&file, HEADER.to_owned() + trace).expect("a file can be written");
        let trace = Trace::read(&file).expect("a trace");
        let why = |report: &str| why_no_leader(&trace, &file, report);
        let command = format!("make why SERVER=1 FILE={}", shell::path(&file));
        assert_eq!(why("checks.rs:48: expected one leader, got none"), Some(command));
        assert_eq!(why(&format!("expected one leader, got none\n{}", referee::NOT_CHECKED)), None);
        assert_eq!(why("one(4) failed to reach agreement"), None);
    }
}
