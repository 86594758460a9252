//! Lays out events with one column for the time and one per server.

use std::{collections::HashSet, fmt};

use console::{Style, Term, measure_text_width};
use trace::{Event, Messages, Trace, fold::Row};

use super::cell;
use crate::cli;

/// The width of the time column, which fits a time such as `120.000000` and a gap.
const TIME_WIDTH: usize = 12;

/// The minimum width of a server's column. A narrower column would be unreadable.
const COLUMN_WIDTH_MIN: usize = 20;

/// The maximum width of a server's column, because every line is padded to its column.
const COLUMN_WIDTH_MAX: usize = 1000;

/// The width to use if the output is not a terminal.
const PIPED_OUTPUT_WIDTH: usize = 160;

/// How events are laid out.
pub(super) struct Layout<'a> {
    servers: Vec<String>,
    column: usize,
    list: bool,
    /// Finds the message that an event belongs to. This is needed because only a message's first
    /// event names its sender and receiver, and the filter may hide that event.
    messages: Messages<'a>,
    /// The line numbers of the events that servers wrote after their crash.
    lines_after_crash: HashSet<usize>,
}

/// The error for a width that is too small to give each server a column.
#[derive(Debug)]
pub(super) struct WidthTooSmallError {
    width: usize,
    servers: usize,
}

impl fmt::Display for WidthTooSmallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let WidthTooSmallError { width, servers } = self;
        let needed = TIME_WIDTH + servers * COLUMN_WIDTH_MIN;
        write!(
            f,
            "{servers} server columns need a width of {needed} characters, but the width is {width}. Choose \
             servers with --server, pass --width {needed} and let the pager scroll (`less -S`), or \
             pass --list"
        )
    }
}

impl std::error::Error for WidthTooSmallError {}

impl<'a> Layout<'a> {
    /// Chooses the layout: one column per server if they fit, and otherwise a list.
    ///
    /// # Errors
    /// Fails if the columns do not fit into the width that the user has asked for.
    pub(super) fn new(
        trace: &'a Trace,
        servers: &[String],
        question: &cli::LogsArgs,
    ) -> Result<Self, WidthTooSmallError> {
        let piped = !Term::stdout().features().is_attended();
        let terminal = if piped { PIPED_OUTPUT_WIDTH } else { Term::stdout().size().1.into() };
        let width = question.width.unwrap_or(terminal);
        let column =
            (width.saturating_sub(TIME_WIDTH) / servers.len().max(1)).min(COLUMN_WIDTH_MAX);
        let fits = column >= COLUMN_WIDTH_MIN;
        let list = question.list || (question.width.is_none() && !fits);
        if !fits && !list {
            return Err(WidthTooSmallError { width, servers: servers.len() });
        }
        Ok(Layout {
            servers: servers.to_vec(),
            column,
            list,
            messages: Messages::new(&trace.events),
            lines_after_crash: trace
                .events_of_crashed_instances()
                .map(|event| event.line)
                .collect(),
        })
    }

    /// Returns the heading with the servers' names.
    pub(super) fn heading(&self) -> String {
        if self.list {
            return String::new();
        }
        let names = self
            .servers
            .iter()
            .map(|name| format!("{name:<width$}", width = self.column))
            .collect::<String>();
        format!(
            "{:>width$}  {}\n",
            "seconds",
            Style::new().bold().apply_to(names.trim_end()),
            width = TIME_WIDTH - 2
        )
    }

    /// Returns a highlighted line.
    pub(super) fn highlight(&self, text: &str) -> String {
        Style::new().red().bold().apply_to(text).to_string()
    }

    /// Formats an event, or the count of folded events.
    pub(super) fn format_row(&self, trace: &Trace, row: &Row) -> String {
        match row {
            Row::Event(index) => self.format_event(&trace.events[*index]),
            Row::Folded(folded) => {
                let time = format_event_time(&trace.events[row.first_event_index()]);
                let text = format!("⋮ {} (--unfolded shows them)", folded.text);
                format!("{time}  {}\n", Style::new().dim().apply_to(text))
            }
        }
    }

    /// Formats one event in its server's column, on as many lines as it needs.
    pub(super) fn format_event(&self, event: &Event) -> String {
        let time = format_event_time(event);
        let of_message =
            self.messages.message_of_event(event).and_then(|message| event.message_line(message));
        let (server, mut text) = of_message.unwrap_or_else(|| (event.server(), event.log_line()));
        if self.lines_after_crash.contains(&event.line) {
            text += " (after its crash, without effect)";
        }
        let style = cell::topic_style(event.topic());
        if self.list {
            let colon = if server.is_empty() { "" } else { ": " };
            return format!("{time}  {server}{colon}{}\n", style.apply_to(text));
        }
        let Some(place) = self.servers.iter().position(|name| name == server) else {
            return format!("{time}  {}\n", style.apply_to(format!("── {text}")));
        };
        let indent = " ".repeat(place * self.column);
        let lines = wrap_text(&text, self.column - 1);
        let mut row = String::new();
        for (number, line) in lines.iter().enumerate() {
            let time = if number == 0 { time.as_str() } else { "" };
            row += &format!(
                "{time:>width$}  {indent}{}\n",
                style.apply_to(line),
                width = TIME_WIDTH - 2
            );
        }
        row
    }
}

/// Formats an event's time in seconds, right-aligned for the time column.
fn format_event_time(event: &Event) -> String {
    format!("{:>width$.6}", event.micros() as f64 / 1e6, width = TIME_WIDTH - 2)
}

/// Wraps the text into lines no wider than `width`, breaking at spaces where possible.
fn wrap_text(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let last = lines.last_mut().expect("there is a first line");
        if !last.is_empty() && measure_text_width(last) + 1 + measure_text_width(word) > width {
            lines.push(word.to_owned());
        } else {
            let gap = if last.is_empty() { "" } else { " " };
            *last += &format!("{gap}{word}");
        }
    }
    lines.into_iter().flat_map(|line| split_long_word(&line, width)).collect()
}

/// Splits a word that is too long for one line.
fn split_long_word(line: &str, width: usize) -> Vec<String> {
    let (mut parts, mut used) = (Vec::<String>::new(), 0);
    for character in line.chars() {
        let needed = measure_text_width(character.encode_utf8(&mut [0; 4]));
        match parts.last_mut() {
            Some(last) if used + needed <= width => last.push(character),
            _ => {
                parts.push(character.into());
                used = 0;
            }
        }
        used += needed;
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::wrap_text;

    #[test]
    fn wrapping_breaks_at_spaces_and_splits_long_words() {
        assert_eq!(wrap_text("one two three", 7), ["one two", "three"]);
        assert_eq!(wrap_text("abcdefghij", 4), ["abcd", "efgh", "ij"]);
        assert_eq!(wrap_text("選挙の 任期", 5), ["選挙", "の", "任期"]);
    }
}
