//! `lab logs --key K`, `--shard N` and `--client C`: shows the history of one key, shard or client,
//! across all groups.

use std::{
    collections::BTreeSet,
    io::{self, Write},
};

use diagnosis::{
    History, HistorySubject, Line, concerned, diagnose, diagnosis_text, last_lines_and_shard_moves,
};
use runner::exit;
use trace::{EventKind, Trace, invariants::suspect::BadEvent};

use super::{CONTEXT_LINES_BEFORE, EXIT_PROBLEM_FOUND, columns::Layout, report_usage_error};
use crate::cli;

/// The maximum number of names that are suggested for an unknown name.
const SUGGESTED_NAMES_MAX: usize = 12;

/// Returns the requested key, shard or client, if there is one.
pub(super) fn requested_key_shard_or_client(question: &cli::LogsArgs) -> Option<HistorySubject> {
    let client = |name: &String| {
        let is_number = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_digit());
        HistorySubject::Client(if is_number { format!("client {name}") } else { name.clone() })
    };
    let key = question.key.clone().map(HistorySubject::Key);
    key.or_else(|| question.shard.map(HistorySubject::Shard))
        .or_else(|| question.client.as_ref().map(client))
}

/// Prints the history of the key, shard or client, or an error if the trace has none. Returns the
/// exit status.
pub(super) fn show(
    trace: &Trace,
    subject: &HistorySubject,
    out: &mut impl Write,
) -> io::Result<u8> {
    let history = History::new(trace);
    let lines = history.lines(subject);
    if lines.is_empty() {
        return Ok(report_usage_error(&unknown_subject_message(trace, &history, subject)));
    }
    write!(out, "{}", history.heading(subject))?;
    for line in &lines {
        write!(out, "{}", line.format_with_time())?;
    }
    if let Some(diagnosis) = diagnose(trace).filter(|found| history.is_about(found, subject)) {
        write!(out, "{diagnosis}")?;
    }
    Ok(exit::PASSED)
}

/// If the first bad event is about a key or shard, prints the history of that key or shard across
/// all groups, and returns the exit status. Returns `None` for other events, and for runs without
/// shards.
pub(super) fn show_history_of_first_bad_event(
    trace: &Trace,
    BadEvent { event: bad, why }: &BadEvent,
    sheet: &Layout<'_>,
    out: &mut impl Write,
) -> io::Result<Option<u8>> {
    let Some(subject) = concerned::subject_of_event(trace, *bad) else { return Ok(None) };
    let history = History::new(trace);
    if !history.has_shards() {
        return Ok(None);
    }
    let lines = history.lines(&subject);
    let (before, after): (Vec<&Line>, Vec<&Line>) =
        lines.iter().partition(|line| line.event < *bad);
    write!(out, "{}", history.heading(&subject))?;
    let hidden = before.len().saturating_sub(CONTEXT_LINES_BEFORE);
    if hidden > 0 {
        let option = match &subject {
            HistorySubject::Key(key) => format!("--key {key}"),
            HistorySubject::Shard(shard) => format!("--shard {shard}"),
            HistorySubject::Client(client) => format!("--client '{client}'"),
        };
        writeln!(out, "            ⋮ {hidden} other lines ({option} shows them)")?;
    }
    last_lines_and_shard_moves(&before, CONTEXT_LINES_BEFORE)
        .iter()
        .try_for_each(|line| write!(out, "{}", line.format_with_time()))?;
    writeln!(out, "{}", sheet.highlight(&format!(">>> {why} (line {})", trace.events[*bad].line)))?;
    after
        .iter()
        .take(super::CONTEXT_LINES_AFTER)
        .try_for_each(|line| write!(out, "{}", line.format_with_time()))?;
    write!(out, "{}", diagnosis_text(trace))?;
    Ok(Some(EXIT_PROBLEM_FOUND))
}

/// Returns the error message for a key, shard or client that has no events in the trace.
fn unknown_subject_message(
    trace: &Trace,
    history: &History<'_>,
    subject: &HistorySubject,
) -> String {
    let calls = || {
        trace.events.iter().filter_map(|event| match event.kind() {
            EventKind::Calls { client, .. } => Some(client),
            _ => None,
        })
    };
    let names = |names: BTreeSet<&str>| {
        let dots = if names.len() > SUGGESTED_NAMES_MAX { ", …" } else { "" };
        format!(
            "{}{dots}",
            names.into_iter().take(SUGGESTED_NAMES_MAX).collect::<Vec<_>>().join(", ")
        )
    };
    match subject {
        _ if calls().next().is_none() => {
            format!(
                "there are no client calls in this trace of {}/{}",
                trace.header.part, trace.header.test
            )
        }
        HistorySubject::Key(_) if history.keys().next().is_none() => {
            "the calls in this trace have no keys".to_owned()
        }
        HistorySubject::Key(key) => {
            format!(
                "no client uses the key `{key}`; the keys in this trace are {}",
                names(history.keys().collect())
            )
        }
        HistorySubject::Client(client) => {
            format!(
                "no client is called `{client}`; the clients in this trace are {}",
                names(calls().collect())
            )
        }
        HistorySubject::Shard(shard) => match history.shard_count().checked_sub(1) {
            Some(last) => format!(
                "this trace has no events about shard {shard}: its shards are numbered from 0 to {last}"
            ),
            None => format!("this trace has no events about shard {shard}: it has no shards"),
        },
    }
}
