//! `lab logs`: a trace as columns, one per server.

pub(super) mod cell;
mod columns;
mod diff;
mod filter;
mod stateless;
mod subject;

use std::{
    io::{self, Write},
    path::Path,
};

use columns::Layout;
use filter::EventFilter;
use runner::{exit, output};
use trace::{
    Event, Name, Trace,
    fold::Row,
    invariants::suspect::{self, BadEvent},
};

use super::cli;

/// The number of lines shown before the first bad event.
const CONTEXT_LINES_BEFORE: usize = 20;
/// The number of lines shown after the first bad event.
const CONTEXT_LINES_AFTER: usize = 5;

/// The exit status if a difference or a bad event was found.
const EXIT_PROBLEM_FOUND: u8 = 1;

/// Shows a trace, or says why it cannot.
pub(super) fn show(question: &cli::LogsArgs) -> io::Result<u8> {
    let Some(mut trace) = read_trace_or_print_error(&question.file) else {
        return Ok(exit::USAGE_ERROR);
    };
    if let Some(other) = &question.diff {
        let Some(other) = read_trace_or_print_error(other) else { return Ok(exit::USAGE_ERROR) };
        return diff::show(&trace, &other, question);
    }
    if question.cause {
        return io::stdout()
            .write_all(diagnosis::diagnosis_text(&trace).as_bytes())
            .map(|()| exit::PASSED);
    }
    if let Some(subject) = subject::requested_key_shard_or_client(question) {
        return subject::show(&trace, &subject, &mut io::stdout().lock());
    }
    if !question.messages {
        stateless::add_events_from_messages(&mut trace);
    }
    let filter = match EventFilter::new(question, &trace) {
        Ok(filter) => filter,
        Err(error) => return Ok(report_usage_error(&error.to_string())),
    };
    let sheet = match Layout::new(&trace, &filter.servers(&trace), question) {
        Ok(sheet) => sheet,
        Err(error) => return Ok(report_usage_error(&error.to_string())),
    };
    let mut out = io::stdout().lock();
    if question.first_bad {
        return show_first_bad_event(&trace, &filter, &sheet, &mut out);
    }
    write!(out, "{}", sheet.heading())?;
    let rows = filter.rows(&trace, &[]);
    if rows.is_empty() {
        output::print_note(&filter.empty_result_note(&trace));
    }
    for row in &rows {
        write!(out, "{}", sheet.format_row(&trace, row))?;
    }
    Ok(exit::PASSED)
}

/// Prints `message` as an error, and returns the exit status for wrong usage.
pub(super) fn report_usage_error(message: &str) -> u8 {
    output::print_note(&format!("error: {message}"));
    exit::USAGE_ERROR
}

/// Reads a trace, and warns on standard error about each damaged line. If the file cannot be read
/// as a trace, prints the error and returns `None`.
pub(super) fn read_trace_or_print_error(path: &Path) -> Option<Trace> {
    match Trace::read(path) {
        Ok(trace) => {
            for (line, why) in &trace.broken {
                output::print_note(&format!(
                    "warning: {}:{line}: not an event, left out: {why}",
                    path.display()
                ));
            }
            Some(trace)
        }
        Err(refusal) => {
            output::print_note(&format!("error: {}: {refusal}", path.display()));
            None
        }
    }
}

/// Returns whether `row` may be relevant to the event `bad`. If both are client events, it is
/// relevant only if both use the same key.
fn is_relevant_to_bad_event(trace: &Trace, row: &Row, bad: &Event) -> bool {
    let Row::Event(index) = row else { return true };
    let event = &trace.events[*index];
    let are_clients = event.topic() == "CLIENT" && bad.topic() == "CLIENT";
    !are_clients || event.text(Name::Key) == bad.text(Name::Key)
}

/// Shows the first bad event and the events that led to it. A bad event is an invariant violation,
/// a non-linearizable answer, or the test's failure.
fn show_first_bad_event(
    trace: &Trace,
    filter: &EventFilter,
    sheet: &Layout<'_>,
    out: &mut impl Write,
) -> io::Result<u8> {
    let Some(found) = suspect::find_first_bad_event(trace) else {
        writeln!(
            out,
            "No single event of this trace breaks a rule, and the trace records no failure."
        )?;
        if !trace.broken.is_empty() {
            writeln!(
                out,
                "However, the trace is incomplete, and the missing events may contain an error."
            )?;
        }
        return Ok(exit::PASSED);
    };
    if let Some(code) = subject::show_history_of_first_bad_event(trace, &found, sheet, out)? {
        return Ok(code);
    }
    let BadEvent { event: bad, why } = suspect::move_finding_to_cause(trace, found);
    let rows = filter
        .rows(trace, &[bad])
        .into_iter()
        .filter(|row| is_relevant_to_bad_event(trace, row, &trace.events[bad]));
    let (before, after): (Vec<Row>, Vec<Row>) = rows.partition(|row| row.first_event_index() < bad);
    write!(out, "{}", sheet.heading())?;
    for row in &before[before.len().saturating_sub(CONTEXT_LINES_BEFORE)..] {
        write!(out, "{}", sheet.format_row(trace, row))?;
    }
    writeln!(out, "{}", sheet.highlight(&format!(">>> {why} (line {})", trace.events[bad].line)))?;
    write!(out, "{}", sheet.format_event(&trace.events[bad]))?;
    for row in after.iter().filter(|row| row.first_event_index() > bad).take(CONTEXT_LINES_AFTER) {
        write!(out, "{}", sheet.format_row(trace, row))?;
    }
    write!(out, "{}", diagnosis::diagnosis_text(trace))?;
    Ok(EXIT_PROBLEM_FOUND)
}
