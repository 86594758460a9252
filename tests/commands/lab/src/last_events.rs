//! What a recorded failure adds to its report: the first wrong event, and the last events of every server.

use std::{ops::RangeInclusive, path::Path};

use protocol::shell;
use runner::output::indented;
use trace::{Event, Trace, What, history::Line, invariants::suspect};

/// How the tests of Lab 2 say that nobody leads.
const NO_LEADER: &str = "expected one leader, got none";

/// A report that does not fit on a screen is not read.
const REPORT_LINES_MAX: usize = 40;

/// The seed and the title; the commands at the end, and how the run and all runs ended.
const LINES_AROUND: usize = 13;

/// As many events as one remembers.
const PER_SERVER_MAX: usize = 10;

/// A restart at most so long before a server's last events is shown with them.
const RECENT_MICROS: u64 = 500_000;

/// Lines of the history of a key: as many as there is room for.
const HISTORY: RangeInclusive<usize> = 4..=14;

/// The lines above them: where to look, and the heading.
const LINES_OF_HISTORY: usize = 2;

/// Characters of a line.
const WIDTH: usize = 120;

/// The text to add to a report. Empty if the trace cannot be read: then its own line is still true.
pub(super) fn of(file: &Path, report: &str) -> String {
    let Ok(trace) = Trace::read(file) else { return String::new() };
    let servers = trace.servers();
    let cause = why(&trace, file, report) + &indented(&trace::history::cause(&trace), 4);
    let around = LINES_AROUND + report.lines().count() + cause.lines().count();
    let left = REPORT_LINES_MAX.saturating_sub(around);
    let each = (left.saturating_sub(servers.len()) / servers.len().max(1)).min(PER_SERVER_MAX);
    let wrong = wrong(&trace, file, report);
    if let Some(history) = of_key(&trace, left.saturating_sub(LINES_OF_HISTORY)) {
        let look = format!("    look: make logs FILE={} ARGS=--first-bad\n", shell::path(file));
        let look = if wrong.contains(&look) { String::new() } else { look };
        return wrong + &look + &history + &cause;
    }
    wrong + &cause + &servers.iter().map(|server| last(&trace, server, each)).collect::<String>()
}

/// Nobody leads: the command that says why one of the servers does not, if their messages can be read.
fn why(trace: &Trace, file: &Path, report: &str) -> String {
    let servers = trace.servers();
    // One that is cut off has reason enough.
    let is_connected = |server: &&String| {
        let mut own = trace.events.iter().rev().filter(|event| event.server() == **server).map(Event::what);
        own.find(|what| matches!(what, What::Connects | What::Disconnects)) != Some(What::Disconnects)
    };
    let server = servers
        .iter()
        .find(is_connected)
        .or(servers.first())
        .filter(|_| report.contains(NO_LEADER) && !report.contains(referee::NOT_CHECKED));
    server.map_or_else(String::new, |server| {
        format!("    why: make why SERVER={server} FILE={}\n", shell::path(file))
    })
}

/// Where shards move, the last events of nine or more servers say less than what has happened to the one key that the failure is about.
fn of_key(trace: &Trace, room: usize) -> Option<String> {
    let way = trace::history::way(trace, room.clamp(*HISTORY.start(), *HISTORY.end()))?;
    let cut = |line: &Line| {
        format!("      {}", line.printed().trim_end()).chars().take(WIDTH).chain(['\n']).collect::<String>()
    };
    let lines: String = way.lines.iter().map(cut).collect();
    Some(format!("    {}, all groups together:\n{lines}", way.heading))
}

/// The first event that breaks an invariant; the test may have failed much later.
fn wrong(trace: &Trace, file: &Path, report: &str) -> String {
    let found = suspect::first_bad(trace).filter(|found| trace.events[found.event].topic() != "TEST");
    found.map_or_else(String::new, |found| {
        let look = format!("    look: make logs FILE={} ARGS=--first-bad\n", shell::path(file));
        // An invariant that was checked during the run is the failure message already.
        // Of a long value, it may quote another piece.
        if report.contains(found.why.split(" without \"").next().unwrap_or_default()) {
            return look;
        }
        let seconds = trace.events[found.event].micros() as f64 / 1e6;
        format!("    first wrong event, at {seconds:.3} s: {}\n{look}", found.why)
    })
}

fn last(trace: &Trace, server: &str, count: usize) -> String {
    let of_server = |event: &&Event| event.server() == server && !event.is_of_message();
    let mut events: Vec<&Event> = trace.events.iter().rev().filter(of_server).take(count).collect();
    // That it was started, and no more, is said by its state.
    if events.first().is_none_or(|last| last.micros() == 0) {
        return String::new();
    }
    // A restart a moment ago explains them.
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
    // Such an event is a change of `status()`, which is looked at only then.
    let is_late = |event: &Event| of_server(&event) && matches!(event.what(), What::LogEnds { .. });
    let when = if trace.events.iter().any(is_late) { ", each dated at its next message" } else { "" };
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

    /// Goal: what a server has read from storage is not taken for news.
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
                format!("{{\"t\":{t},\"topic\":\"{topic}\",\"event\":\"{event}\",\"server\":\"0\"}}\n")
            };
            let file = tempfile::NamedTempFile::new().expect("a file can be made");
            fs::write(&file, HEADER.to_owned() + &events.map(line).concat()).expect("it can be written");
            last(&Trace::read(file.path()).expect("a trace"), "0", 2)
        };
        assert!(after(9_100_000).contains("CRASH start"));
        assert!(!after(10_000_000).contains("CRASH start"));
    }

    /// Goal: the question that a student has then is one command away.
    #[test]
    fn a_report_without_a_leader_says_how_to_ask_why() {
        let folder = tempfile::tempdir().expect("a folder can be made");
        let file = folder.path().join("t.jsonl");
        let trace = "{\"t\":0,\"topic\":\"CRASH\",\"event\":\"start\",\"server\":\"0\"}\n\
                     {\"t\":0,\"topic\":\"CRASH\",\"event\":\"start\",\"server\":\"1\"}\n\
                     {\"t\":1,\"topic\":\"NET\",\"event\":\"disconnect\",\"server\":\"0\"}\n";
        fs::write(&file, HEADER.to_owned() + trace).expect("a file can be written");
        let command = format!("why: make why SERVER=1 FILE={}\n", shell::path(&file));
        assert!(of(&file, "checks.rs:48: expected one leader, got none").contains(&command));
        let unread = format!("expected one leader, got none\n{}", referee::NOT_CHECKED);
        assert!(!of(&file, &unread).contains("make why"));
        assert!(!of(&file, "one(4) failed to reach agreement").contains("make why"));
    }
}
