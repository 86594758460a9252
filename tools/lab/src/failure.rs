//! Formats a failed run for people: the failure, what else the framework knows, and what to do
//! next.

use protocol::FailureKind;
use runner::{
    failure::{fail_line, is_to_be_written, name, report_of},
    output::indented,
};

use super::{last_events, plan::Job, replay, report::Outcome};

/// Returns the whole report, beginning with Go's `--- FAIL` line. It is empty for a run that
/// passed.
pub(super) fn report(job: &Job, outcome: &Outcome) -> String {
    let mut text = String::new();
    match &outcome.record.failure {
        Some(failure) => text += &report_of(job.case.name, failure),
        None if outcome.passed() => return text,
        None => text += &fail_line(job.case.name, outcome.record.seconds),
    }
    for note in &outcome.notes {
        text += &indented(note, 4);
    }
    if let Some(trace) = &outcome.trace {
        if !outcome.record.failure.as_ref().is_some_and(is_to_be_written) {
            text += &last_events::of(trace, &text);
        }
        text += &format!("    events: {}\n", trace.display());
    }
    text += &format!("    replay: {}\n", replay_line(job, outcome));
    let failure = outcome.record.failure.as_ref();
    let debugger = failure.and_then(|failure| replay::debugger(job, outcome.record.clock, failure));
    let stage = failure.and_then(|failure| replay::stage(job, outcome.record.clock, failure));
    text += &stage.map_or_else(String::new, |line| {
        format!("    play: {line}\n    save: {line} ARGS='--save run.html'\n")
    });
    text += &debugger.map_or_else(String::new, |line| format!("    debug: {line}\n"));
    let explore = failure.and_then(|failure| replay::explore(job, failure));
    text += &explore.map_or_else(String::new, |line| format!("    explore: {line}\n"));
    let shrink = failure.and_then(|failure| replay::shrink(job, outcome.record.clock, failure));
    text += &shrink.map_or_else(String::new, |line| format!("    shrink: {line}\n"));
    text + &replay::hint(&job.case).map_or_else(String::new, |line| format!("    hint: {line}\n"))
}

/// Returns a one-line report, for use when there are too many failures.
pub(super) fn line(job: &Job, outcome: &Outcome) -> String {
    let failure = outcome.record.failure.as_ref();
    let first_line = failure.and_then(|failure| failure.message.lines().next()).unwrap_or_default();
    let kind = failure.map_or("fault", |failure| name(failure.kind));
    let seconds = failure.map_or(outcome.record.seconds, |failure| failure.seconds);
    format!("--- FAIL: {} ({seconds:.2}s) SEED={} {kind}: {first_line}\n", job.case.name, job.seed)
}

/// Returns the command that replays this run.
pub(super) fn replay_line(job: &Job, outcome: &Outcome) -> String {
    let harness =
        outcome.record.failure.as_ref().is_some_and(|failure| failure.kind == FailureKind::Harness);
    replay::command(job, outcome.record.clock, harness)
}
