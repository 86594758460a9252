//! Runs the same seed twice and checks that all events are the same.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader},
    path::{Path, PathBuf},
};

use run_protocol::{Failure, FailureKind, RunRecord, TraceMode};
use runner::child::SectionEventCallback;

use crate::running::{plan::Job, replay::is_hang, report::JobOutcome, session::JobContext};

/// Events longer than this are truncated in messages.
const EVENT_CHARS_MAX: usize = 400;

/// The note that is printed when two runs with the same seed differ. It lists the usual causes.
pub(crate) const NONDETERMINISM_CAUSES_NOTE: &str = "the seed does not control threads, or random bytes that are read \
    from /dev/urandom or the CPU: see docs/src/network.md";

/// Runs `job` twice and compares the runs.
pub(crate) async fn run_twice_and_compare(
    session: &JobContext,
    job: &Job,
    scratch: &Path,
    live: Option<&SectionEventCallback>,
) -> JobOutcome {
    let files = ["-1st", "-2nd"].map(|which| scratch.join(format!("{}{which}.jsonl", job.index)));
    let first = session.run(job, TraceMode::File(files[0].clone()), live).await;
    let second = session.run(job, TraceMode::File(files[1].clone()), None).await.record;
    let mut outcome = JobOutcome::from(first);
    let difference = describe_difference(&outcome.record, &second);
    if difference.is_some() || !outcome.passed() {
        outcome.trace = keep_trace_copy(session, job, &files[0], "", &mut outcome.notes);
    }
    if let Some(difference) = difference {
        let kept = keep_trace_copy(session, job, &files[1], "-2nd", &mut outcome.notes);
        outcome
            .notes
            .extend(kept.map(|file| format!("events of the second run: {}", file.display())));
        let place = describe_first_trace_difference(&files[0], &files[1]);
        outcome.notes.push(NONDETERMINISM_CAUSES_NOTE.to_owned());
        outcome.record.failure = Some(nondeterminism_failure(&difference, &place, &outcome.record));
    }
    for file in &files {
        // Ignore errors. The file may not exist, and the whole folder is removed at the end.
        fs::remove_file(file).ok();
    }
    outcome
}

/// Copies the trace `file` to the folder of kept traces, and returns the path of the copy. Returns
/// `None` if enough traces are kept already, or after an error, which is added to `notes`.
fn keep_trace_copy(
    session: &JobContext,
    job: &Job,
    file: &Path,
    suffix: &str,
    notes: &mut Vec<String>,
) -> Option<PathBuf> {
    let kept = session.traces.create_trace_file(job, suffix).unwrap_or_else(|lost| {
        notes.push(lost.to_string());
        None
    })?;
    let copied = fs::copy(file, &kept);
    copied
        .map_err(|error| notes.push(format!("the run's events could not be kept: {error}")))
        .ok()
        .map(|_| kept)
}

/// Describes how two runs of one seed differ, if they do.
fn describe_difference(first: &RunRecord, second: &RunRecord) -> Option<String> {
    let hung = |record: &RunRecord| record.failure.as_ref().is_some_and(is_hang);
    if hung(first) || hung(second) {
        // If both runs hung, do not compare them, because the point at which a hung run is stopped
        // depends on the machine's speed.
        return (hung(first) != hung(second))
            .then(|| "one run was stopped for taking too long, but the other was not".to_owned());
    }
    // A run is stopped for its use of memory at a point that depends on the machine too.
    if let (Some(one), Some(other)) = (&first.failure, &second.failure)
        && one.kind == FailureKind::Died
        && one.message == other.message
    {
        return None;
    }
    if first.failure != second.failure {
        return Some(format!(
            "one {}, the other {}",
            describe_result(first),
            describe_result(second)
        ));
    }
    if first.failure.is_none() && first.trace_hash.is_none() {
        return Some("the run did not record its events, so nothing can be compared".to_owned());
    }
    let events = |record: &RunRecord| (record.trace_hash.clone(), record.trace_events);
    if events(first) != events(second) {
        return Some(format!(
            "different events (the first run has {} event(s), and the second has {})",
            first.trace_events, second.trace_events
        ));
    }
    let results = |record: &RunRecord| (record.sections.clone(), record.seconds.to_bits());
    (results(first) != results(second))
        .then(|| "both runs had the same events, but different statistics".to_owned())
}

/// Describes how a run ended: `passed`, or `failed` with the kind, time and message of the failure.
fn describe_result(record: &RunRecord) -> String {
    record.failure.as_ref().map_or_else(
        || "passed".to_owned(),
        |failure| {
            format!(
                "failed ({:?} after {:.3} s: {})",
                failure.kind, failure.seconds, failure.message
            )
        },
    )
}

/// Builds the failure that reports two different runs with one seed. `place` describes the first
/// event that differs.
fn nondeterminism_failure(difference: &str, place: &str, record: &RunRecord) -> Failure {
    let message = format!("{NONDETERMINISM_MESSAGE_PREFIX}: {difference}\n{place}");
    Failure::new(FailureKind::Harness, message, record.seconds)
}

/// How the message of a [`nondeterminism_failure`] begins.
const NONDETERMINISM_MESSAGE_PREFIX: &str = "not deterministic: same seed, two different runs";

/// Returns whether a failure reports that two runs with one seed differed.
pub(crate) fn reports_nondeterminism(failure: &Failure) -> bool {
    failure.message.starts_with(NONDETERMINISM_MESSAGE_PREFIX)
}

/// Compares two trace files, and describes the first line in which they differ.
fn describe_first_trace_difference(first: &Path, second: &Path) -> String {
    let open = |file: &Path| File::open(file).map(BufReader::new);
    let found = open(first).and_then(|first| differing_line(first, open(second)?));
    match found {
        Err(error) => format!("the events cannot be compared: {error}"),
        Ok(None) => "the recorded events are the same".to_owned(),
        Ok(Some((number, first, second))) => {
            format!(
                "first event that differs: line {number}\n  1st run: {first}\n  2nd run: {second}"
            )
        }
    }
}

/// Finds the first line in which two streams differ. Returns its line number (from 1) and its text
/// in each stream, or `None` if the streams are equal.
fn differing_line(
    first: impl BufRead,
    second: impl BufRead,
) -> io::Result<Option<(u64, String, String)>> {
    let (mut first, mut second) = (first.split(b'\n'), second.split(b'\n'));
    for number in 1.. {
        let pair = (first.next().transpose()?, second.next().transpose()?);
        match pair {
            (None, None) => break,
            (first, second) if first == second => {}
            (first, second) => {
                return Ok(Some((number, format_trace_line(first), format_trace_line(second))));
            }
        }
    }
    Ok(None)
}

/// Formats a trace line for a message, truncated if it is long. `None` stands for the end of the
/// trace.
fn format_trace_line(line: Option<Vec<u8>>) -> String {
    let Some(line) = line else { return "(no more events)".to_owned() };
    trace::truncate_with_ellipsis(&String::from_utf8_lossy(&line), EVENT_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Calls `differing_line` on two strings.
    fn differing_line_of_strings(first: &str, second: &str) -> Option<(u64, String, String)> {
        differing_line(first.as_bytes(), second.as_bytes()).expect("memory can be read")
    }

    #[test]
    fn the_first_differing_line_is_returned_with_its_number() {
        assert_eq!(differing_line_of_strings("a\nb\n", "a\nb\n"), None);
        assert_eq!(
            differing_line_of_strings("a\nb\nc\n", "a\nx\ny\n"),
            Some((2, "b".into(), "x".into()))
        );
        assert_eq!(
            differing_line_of_strings("a\n", "a\nb\n"),
            Some((2, "(no more events)".into(), "b".into()))
        );
    }

    #[test]
    fn long_events_are_truncated_at_a_character_boundary() {
        let line = "é".repeat(EVENT_CHARS_MAX + 1);
        assert_eq!(format_trace_line(Some(line.into_bytes())).chars().count(), EVENT_CHARS_MAX + 1);
    }
}
