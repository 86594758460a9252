//! Finds a process's error and its last prints in the text of its log.

use std::{os::unix::process::ExitStatusExt, process::ExitStatus};

use nix::sys::signal::Signal;
use run_protocol::prints;

use super::{
    log_file::end_after_gap,
    panics::{Panic, first_panic_in_log},
};

/// The prefix of the programs' error messages.
pub(crate) const ERROR_MESSAGE_PREFIX: &str = "error: ";
/// The prefix with which Rust prints the error that `main` returns.
const MAIN_ERROR_PREFIX: &str = "Error: ";
/// The prefix with which Rust reports a panic or a stack overflow.
const THREAD_PREFIX: &str = "thread '";
/// The end of the line with which Rust reports a stack overflow.
const STACK_OVERFLOW_SUFFIX: &str = " has overflowed its stack";
/// The maximum number of characters that are shown of a process's last message.
const MESSAGE_CHARS_MAX: usize = 400;

/// Says how a process has failed, as a sentence without its subject and its full stop.
pub(crate) fn describe_failed_exit(status: ExitStatus, text: &str) -> String {
    let is_abort = status.signal() == Some(Signal::SIGABRT as i32);
    if is_abort && text.lines().any(|line| line.ends_with(STACK_OVERFLOW_SUFFIX)) {
        return "had a stack overflow. The usual reasons are endless recursion and a very large \
                array in a local variable"
            .to_owned();
    }
    match (status.code(), describe_panic(text), last_error(text)) {
        (_, Some(panic), _) => panic,
        (Some(_), _, Some(error)) => {
            let prefixes = [MAIN_ERROR_PREFIX, ERROR_MESSAGE_PREFIX];
            let reason = prefixes.iter().find_map(|prefix| error.strip_prefix(prefix));
            format!("exited with an error: {}", reason.unwrap_or(&error))
        }
        (Some(code), ..) => format!("exited with status {code}, as `process::exit({code})` does"),
        _ if is_abort => "aborted, as `process::abort` or a failed allocation does".to_owned(),
        _ => format!("was ended by a signal ({status})"),
    }
}

/// Returns a process's panic or last error in one line.
pub(crate) fn panic_or_error(text: &str) -> Option<String> {
    describe_panic(text).or_else(|| last_error(text))
}

fn describe_panic(text: &str) -> Option<String> {
    let Panic { file, line, message } = first_panic_in_log(text)?;
    Some(shortened(&format!("panicked at {file}:{line}: {}", message.replace('\n', " "))))
}

/// Returns a program's last error message with its causes, as one line.
fn last_error(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    if let Some(start) = lines.iter().rposition(|line| line.starts_with(MAIN_ERROR_PREFIX)) {
        // `anyhow` prints the causes below a heading.
        let parts = lines[start..].iter().filter(|line| **line != "Caused by:");
        return Some(shortened(&parts.copied().collect::<Vec<_>>().join(": ")));
    }
    // The lines after such an error message are only advice.
    lines.into_iter().rfind(|line| line.starts_with(ERROR_MESSAGE_PREFIX)).map(shortened)
}

fn shortened(message: &str) -> String {
    message.chars().take(MESSAGE_CHARS_MAX).collect()
}

/// Returns what a process printed before its first panic or stack overflow, or else before the error
/// that ended it.
pub(super) fn before_error(text: &str) -> &str {
    let starts = |prefix| {
        let all = text.match_indices(prefix).map(|(at, _)| at);
        all.filter(|at| *at == 0 || text[..*at].ends_with('\n'))
    };
    let last_error = [MAIN_ERROR_PREFIX, ERROR_MESSAGE_PREFIX].map(|prefix| starts(prefix).last());
    let start = starts(THREAD_PREFIX).next().or(last_error.into_iter().flatten().next());
    &text[..start.unwrap_or(text.len())]
}

/// Returns the last `count` different lines of a log, with repeats folded.
pub(crate) fn last_lines(text: &str, count: usize) -> Vec<String> {
    prints::last_lines(end_after_gap(text).unwrap_or(text), count)
}

/// Returns the remark that belongs to the [`last_lines`] of a log, whose counts are too low if it
/// has a gap. Returns an empty string for a complete log.
pub(crate) fn remark_on_gap(text: &str) -> &'static str {
    if end_after_gap(text).is_some() { " (at the end of its shortened log)" } else { "" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_way_to_fail_is_named_and_kept_apart_from_the_prints() {
        let (exit, signal) = (|code| ExitStatus::from_raw(code << 8), ExitStatus::from_raw);
        let abort = signal(Signal::SIGABRT as i32);
        let overflow = "\nthread 'main' (7) has overflowed its stack\nfatal runtime error: …\n";
        let panic = "\nthread 'main' (7) panicked at a.rs:1:2:\nno task\n";
        let cases = [
            (exit(1), "Error: a\n\nCaused by:\n    b\n", "exited with an error: a: b"),
            (exit(3), "", "exited with status 3, as `process::exit(3)` does"),
            (exit(101), panic, "panicked at a.rs:1: no task"),
            (exit(101), &panic.repeat(2), "panicked at a.rs:1: no task"),
            (abort, overflow, "had a stack overflow."),
            (abort, "", "aborted"),
            (signal(Signal::SIGKILL as i32), "", "was ended by a signal (signal: 9 (SIGKILL))"),
        ];
        for (status, ending, expected) in cases {
            let text = format!("step\nstep\n{ending}");
            let found = describe_failed_exit(status, &text);
            assert!(found.starts_with(expected), "{found}");
            assert_eq!(last_lines(before_error(&text), 3), ["step (2 times)"]);
        }
    }
}
