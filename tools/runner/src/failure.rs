//! Formats failures for human readers.

use run_protocol::{Failure, FailureKind};

use crate::output::indented;

/// The start of the panic message of a handout's `todo!`.
const TODO_PREFIX: &str = "not yet implemented: Lab ";

/// Formats a failure, without the events and the replay command that the test framework adds.
pub fn format_failure_report(name: &str, failure: &Failure) -> String {
    let text = failure_heading(name, failure)
        + &format_failure_message(failure)
        + &kind_line(failure)
        + &step_line(failure);
    if is_handout_todo_panic(failure) {
        // The servers' state is irrelevant to an unimplemented function.
        return text;
    }
    failure.places.iter().chain(&failure.servers).fold(text, |text, line| text + &indented(line, 4))
}

/// Returns the lines that the course's tests print for this failure.
pub fn failure_heading(name: &str, failure: &Failure) -> String {
    let mut text = String::new();
    if failure.kind == FailureKind::Apply {
        // The course's Go tests abort the whole package here, without a `--- FAIL` line. We print
        // the same message for scripts that look for it, but also name the test and continue.
        let first = failure.message.lines().next().unwrap_or_default();
        text += &format!("apply error: {}\n", first.trim_start_matches("apply error: "));
    }
    text + &fail_line(name, failure.seconds)
}

/// Returns the line that explains the failure's kind, or an empty string for a failed check.
pub fn kind_line(failure: &Failure) -> String {
    match failure.kind {
        FailureKind::Check => String::new(),
        _ => format!("    kind: {}\n", describe_failure_kind(failure)),
    }
}

/// Returns the line that names the steps that were in progress, or an empty string if none was.
pub fn step_line(failure: &Failure) -> String {
    match failure.step.as_str() {
        "" => String::new(),
        steps => format!("    during: {}\n", shorten_step_list(steps)),
    }
}

/// Shortens the list of the steps that were in progress, which has one step for each client.
fn shorten_step_list(steps: &str) -> String {
    const STEPS_SHOWN_MAX: usize = 2;
    let steps: Vec<&str> = steps.split("; ").collect();
    match steps.split_at_checked(STEPS_SHOWN_MAX) {
        Some((shown, rest)) if !rest.is_empty() => {
            format!("{}; and {} more", shown.join("; "), rest.len())
        }
        _ => steps.join("; "),
    }
}

/// Returns whether the test reached a function that the handout leaves for the student to write.
pub fn is_handout_todo_panic(failure: &Failure) -> bool {
    failure.kind == FailureKind::Panic && failure.message.starts_with(TODO_PREFIX)
}

/// Returns whether the test reached a `todo!`, whether the handout's or the student's own.
pub fn is_todo_panic(failure: &Failure) -> bool {
    failure.kind == FailureKind::Panic && failure.message.starts_with("not yet implemented")
}

/// Returns the line that Go prints for a failed test.
pub fn fail_line(name: &str, seconds: f64) -> String {
    format!("--- FAIL: {name} ({seconds:.2}s)\n")
}

/// Formats the message as Go does: the first line has four spaces and the source location, and
/// further lines have eight spaces.
pub fn format_failure_message(failure: &Failure) -> String {
    let place = match failure.file.as_str() {
        "" => String::new(),
        file => format!("{file}:{}: ", failure.line),
    };
    let (first, rest) = failure.message.split_once('\n').unwrap_or((&failure.message, ""));
    format!("    {place}{first}\n") + &indented(rest, 8)
}

/// Returns the name of a failure kind for text output. JSON uses different spellings.
pub fn failure_kind_name(kind: FailureKind) -> &'static str {
    match kind {
        FailureKind::Check => "check",
        FailureKind::Panic => "panic",
        FailureKind::Apply => "apply error",
        FailureKind::TimeLimit => "time limit",
        FailureKind::Deadlock => "deadlock",
        FailureKind::Hang => "hang",
        FailureKind::Slow => "too slow",
        FailureKind::Storm => "storm of messages",
        FailureKind::Died => "died",
        FailureKind::Harness => "fault of the test framework",
        FailureKind::Machine => "fault of the machine",
    }
}

/// Returns the name of the failure's kind, followed by an explanation in parentheses.
fn describe_failure_kind(failure: &Failure) -> String {
    let meaning = match failure.kind {
        FailureKind::Panic if is_handout_todo_panic(failure) => {
            "you have not written this function yet; HANDOUT.md lists all such functions"
        }
        FailureKind::Check => "a check of the test failed",
        FailureKind::Panic => "the code under test panicked",
        FailureKind::Apply => {
            "a server delivered a wrong command or snapshot to its service, or delivered them out of order"
        }
        FailureKind::TimeLimit => {
            "the test exceeded the course's time limit, measured on the test's virtual or real clock"
        }
        FailureKind::Deadlock => "no task can ever run again",
        FailureKind::Hang => "the run was stopped, because it made no progress",
        FailureKind::Slow => "the run made progress, but exceeded its CPU time limit",
        FailureKind::Storm => "a task keeps sending messages without ever waiting",
        FailureKind::Died => "the process ended before the test did",
        FailureKind::Harness => {
            "the test framework has a bug, or the code under test does something that the framework cannot control"
        }
        FailureKind::Machine => {
            "the run could not start or lacked a resource, so this is not a verdict on your code"
        }
    };
    format!("{} ({meaning})", failure_kind_name(failure.kind))
}
