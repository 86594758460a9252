//! Formats a failed run for people. The terminal gets one screen: what went wrong, the evidence,
//! and the next command. Everything else that the framework knows goes to a file.

use std::{
    fs,
    path::{Path, PathBuf},
};

use diagnosis::{Diagnosis, HistorySubject, diagnose};
use protocol::{Failure, FailureKind, TestKind, course::edition_of, shell};
use runner::{
    failure::{fail_line, failure_kind_name, format_failure_report, is_handout_todo_panic},
    output::{indented, wrap},
    replace::check_may_overwrite,
};
use trace::{Event, EventKind, Trace, truncate_with_ellipsis};

use super::{last_events, plan::Job, replay, report::JobOutcome};

/// The number of lines that the report of a failure should not exceed.
const REPORT_LINES_MAX: usize = 25;
/// The number of lines that a failure message may have on the screen.
const MESSAGE_LINES_MAX: usize = 7;
/// The maximum number of characters in one line of a failure message. It is high because one line
/// may hold a whole explanation.
const MESSAGE_LINE_CHARS_MAX: usize = 400;
/// The number of source lines that are shown with the diagnosis of a hang.
const SOURCE_LOCATIONS_MAX: usize = 3;
/// The column at which sentences are wrapped.
const WRAP_COLUMN: usize = 116;
/// How many characters of two long values are shown before and after their first difference.
const CHARS_AROUND_DIFFERENCE: (usize, usize) = (30, 50);

/// A run that takes more seconds than this cannot be repeated often enough for a brief shrink.
const BRIEF_SHRINK_RUN_SECONDS_MAX: f64 = 0.5;

/// The texts that describe one failed run.
#[derive(Default)]
pub(super) struct Report {
    /// The report for the terminal, beginning with Go's `--- FAIL` line.
    pub(super) screen: String,
    /// The first lines of `screen`: the `--- FAIL` line, and the `apply error` line if there is
    /// one.
    pub(super) heading: String,
    /// The short form of the failure message: its first line (unless `heading` already contains
    /// it), and any verdict lines in the format of the course's Lab 1 script.
    pub(super) message: String,
    /// The lines of `screen` between its heading and its commands.
    pub(super) explanation: String,
    /// The file with the full report.
    pub(super) file: Option<PathBuf>,
    /// The lines that name the cause, if it is known.
    pub(super) cause: Option<String>,
    /// The run, if nothing explains its failure and it is short enough to be shrunk at once.
    pub(super) unexplained: Option<Job>,
}

/// Builds the report of a failed run, and writes the full version to a file. Returns an empty
/// report if the run passed.
pub(super) fn build_and_save_report(job: &Job, outcome: &JobOutcome) -> Report {
    let mut notes: String = outcome.notes.iter().map(|note| indented(note, 4)).collect();
    let replay = format!("    replay: {}\n", replay_command_for_outcome(job, outcome));
    let events = outcome.trace.as_ref().map(|file| format!("    events: {}\n", file.display()));
    let events = events.unwrap_or_default();
    let Some(failure) = &outcome.record.failure else {
        if outcome.passed() {
            return Report::default();
        }
        let heading = fail_line(job.case.name, outcome.record.seconds);
        let screen = format!("{heading}{notes}{events}{replay}");
        let explanation = notes.clone();
        return Report { screen, heading, explanation, message: notes, ..Report::default() };
    };
    let file = outcome.trace.as_deref().filter(|_| !is_handout_todo_panic(failure));
    let trace = file.and_then(|file| Some((file, read_trace(file, &mut notes)?)));
    let diagnosis = trace.as_ref().and_then(|(_, trace)| diagnose(trace));
    let whole = format_failure_report(job.case.name, failure) + &notes;
    let mut evidence = trace.as_ref().map_or_else(String::new, |(_, trace)| {
        last_events::describe_first_violation(trace, &whole)
    });
    evidence += &diagnosis.as_ref().map_or_else(String::new, diagnosis_text);
    evidence.extend(failure.stated_cause().map(cause_text));
    let cause =
        diagnosis.as_ref().and_then(|found| found.cause.as_deref()).or(failure.stated_cause());
    let needs_shrinking = cause.is_none()
        && trace
            .as_ref()
            .is_some_and(|(_, trace)| may_depend_on_lost_messages(job, outcome, trace));
    let why = trace
        .as_ref()
        .and_then(|(file, trace)| last_events::why_command_if_no_leader(trace, file, &whole));
    let readable = trace.as_ref().map(|(file, _)| *file);
    let mut commands = suggested_commands(job, outcome, failure, readable, why, diagnosis.as_ref());
    commands.sort_by_key(|(name, _)| !(*name == "why" || needs_shrinking && *name == "shrink"));

    let details = trace
        .as_ref()
        .map_or_else(String::new, |(_, trace)| last_events::full_report_details(trace));
    let list: String =
        commands.iter().map(|(name, line)| format!("    {name}: {line}\n")).collect();
    let full = format!("{whole}{evidence}{details}{events}{replay}{list}");
    let file = (!is_handout_todo_panic(failure)).then(|| save_full_report(job, &full)).flatten();

    let mut ending = file
        .as_ref()
        .map_or_else(String::new, |file| format!("    full report: {}\n", file.display()));
    ending += &(events
        + &readable.and_then(|file| time_line_advice(job, file)).unwrap_or_default()
        + &replay);
    ending.extend(commands.first().map(|(_, line)| format!("    next: {line}\n")));
    let lines = |text: &str| text.lines().count();
    let room = REPORT_LINES_MAX.saturating_sub(lines(&notes) + lines(&evidence) + lines(&ending));
    let short = shorten_for_screen(failure, diagnosis.as_ref(), room);
    let mut screen = format_failure_report(job.case.name, &short) + &notes + &evidence;
    if let (Some((_, trace)), None) = (&trace, &diagnosis)
        && cause.is_none()
    {
        screen += &last_events::last_server_events(
            trace,
            REPORT_LINES_MAX.saturating_sub(lines(&screen) + lines(&ending)),
        );
    }
    let (heading, message) = heading_and_short_message(&screen, failure);
    let is_short = outcome.record.wall_seconds < BRIEF_SHRINK_RUN_SECONDS_MAX;
    let unexplained = (needs_shrinking && is_short).then_some(*job);
    let (explanation, cause) = (screen[heading.len()..].to_owned(), cause.map(cause_text));
    Report { screen: screen + &ending, heading, message, explanation, file, cause, unexplained }
}

/// Reads the trace of a failed run, or adds the reason why that is impossible to `notes`.
fn read_trace(file: &Path, notes: &mut String) -> Option<Trace> {
    let note = |error| format!("    no diagnosis, because the trace cannot be read: {error}\n");
    Trace::read(file).map_err(|error| *notes += &note(error)).ok()
}

/// Returns [`Report::heading`] and [`Report::message`] for a report that begins with `screen`.
fn heading_and_short_message(screen: &str, failure: &Failure) -> (String, String) {
    let lines = |text: &str| text.lines().count();
    let heading: String =
        screen.split_inclusive('\n').take_while(|line| !line.starts_with(' ')).collect();
    // For an apply error, the heading already contains the message, as in the course's tests.
    let message = screen.lines().nth(lines(&heading)).filter(|_| lines(&heading) == 1);
    let mut message = message
        .map_or_else(String::new, |line| truncate_with_ellipsis(line, 2 * WRAP_COLUMN) + "\n");
    let verdicts = failure.message.lines().skip(1).filter(|line| is_lab_1_verdict_line(line));
    message.extend(verdicts.map(|line| indented(line, 8)));
    (heading, message)
}

/// Returns whether an official test has lost messages at random, and has failed without a panic
/// or a broken rule that points to the bug.
fn may_depend_on_lost_messages(job: &Job, outcome: &JobOutcome, trace: &Trace) -> bool {
    let is_loss = |event: &Event| matches!(event.kind(), EventKind::Drops { why, .. } if why.ends_with("lost"));
    let is_unexplained = |failure: &Failure| {
        failure.kind != FailureKind::Panic
            && !failure.message.contains(Failure::EARLIER_WARNING_PREFIX)
            && !failure.message.lines().next().is_some_and(|line| line.contains('§'))
            && replay::can_be_shrunk(job, outcome.record.clock, failure)
    };
    matches!(job.case.kind, TestKind::Official | TestKind::Fixture)
        && outcome.record.failure.as_ref().is_some_and(is_unexplained)
        && trace.events.iter().any(is_loss)
}

/// Returns the line that tells how to draw the run, if the course's tester would have drawn it.
fn time_line_advice(job: &Job, trace: &Path) -> Option<String> {
    edition_of(job.case.part)
        .properties()
        .draws_failed_runs
        .then(|| format!("    time line: make view FILE={}\n", shell::quote_path(trace)))
}

/// Returns the commands that help with this failure, each with its label, the most useful first.
fn suggested_commands(
    job: &Job,
    outcome: &JobOutcome,
    failure: &Failure,
    readable_trace: Option<&Path>,
    why: Option<String>,
    diagnosis: Option<&Diagnosis>,
) -> Vec<(&'static str, String)> {
    let clock = outcome.record.clock;
    let look = (
        "look",
        readable_trace
            .map(|file| format!("make logs FILE={} ARGS=--first-bad", shell::quote_path(file))),
    );
    let debug = ("debug", replay::debug_command(job, clock, failure));
    let hint = ("hint", replay::hint_command(&job.case));
    // After a diagnosis, the first wrong event only repeats the report.
    let [first, second, third] =
        if diagnosis.is_some() { [hint, look, debug] } else { [debug, look, hint] };
    let history = match (diagnosis.and_then(|found| found.subject.as_ref()), readable_trace) {
        (Some(HistorySubject::Key(key)), Some(file)) => Some(format!(
            "make logs FILE={} ARGS=--key={}",
            shell::quote_path(file),
            shell::quote_word(key)
        )),
        _ => None,
    };
    let play = replay::play_command(job, clock, failure);
    let save = play.as_ref().map(|line| format!("{line} ARGS='--save run.html'"));
    let commands = [
        ("why", why),
        ("history", history),
        first,
        second,
        third,
        ("shrink", replay::shrink_command(job, clock, failure)),
        ("explore", replay::explore_command(job, failure)),
        ("play", play),
        ("save", save),
    ];
    commands.into_iter().filter_map(|(name, line)| Some((name, line?))).collect()
}

/// Writes the full report into the folder of traces, and returns its path. Returns `None` if it
/// cannot be written. That is not an error, because the short report is still printed.
fn save_full_report(job: &Job, text: &str) -> Option<PathBuf> {
    let name = trace::file_name(job.case.part, job.case.name, job.seed, "");
    let file = trace::failed_runs_folder().join(name).with_extension("txt");
    check_may_overwrite(&file, "--- FAIL: ")
        .or_else(|_| check_may_overwrite(&file, "apply error: "))
        .ok()?;
    fs::create_dir_all(trace::failed_runs_folder()).and_then(|()| fs::write(&file, text)).ok()?;
    Some(file)
}

/// Formats a diagnosis as indented lines.
pub(super) fn diagnosis_text(diagnosis: &Diagnosis) -> String {
    let text = diagnosis.to_string();
    let facts: Vec<&str> = text.lines().take(1 + diagnosis.evidence.len()).collect();
    indented(&facts.join("\n"), 4)
        + &cause_text(diagnosis.cause.as_deref().unwrap_or(Diagnosis::UNKNOWN_CAUSE_TEXT))
}

/// Formats the cause of a failure as a `cause:` paragraph, indented and wrapped.
pub(super) fn cause_text(cause: &str) -> String {
    wrap(cause, "    cause: ", &" ".repeat(11), WRAP_COLUMN)
}

/// Returns the parts of a failure that belong on the screen, in about `room` lines.
fn shorten_for_screen(failure: &Failure, diagnosis: Option<&Diagnosis>, room: usize) -> Failure {
    let mut short = Failure { message: shortened_message(&failure.message), ..failure.clone() };
    short.step = truncate_with_ellipsis(&failure.step, 2 * WRAP_COLUMN);
    // Say only once that Raft does not report its state.
    let mut unknown = 0;
    short.servers.retain(|line| {
        let is_unknown = line.ends_with("the optional method status()");
        unknown += usize::from(is_unknown);
        failure.stated_cause().is_none() && (!is_unknown || unknown == 1)
    });
    if let Some(diagnosis) = diagnosis {
        // A diagnosis is more precise than the guessed causes and the servers' states, so omit
        // those.
        let lines = short.message.lines().filter(|line| {
            diagnosis.cause.is_none() || !line.starts_with(Failure::POSSIBLE_CAUSE_PREFIX)
        });
        short.message = lines.take(room.saturating_sub(2).max(4)).collect::<Vec<_>>().join("\n");
        short.places.retain(|line| shows_server_blocked_in_student_code(line, &diagnosis.blocked));
        short.places.truncate(SOURCE_LOCATIONS_MAX);
        short.servers.clear();
    }
    // Reserve room for the message and three more lines: `--- FAIL`, `kind:` and `during:`.
    let room = room.saturating_sub(short.message.lines().count() + 3);
    if diagnosis.is_none() && short.places.len() + short.servers.len() > room {
        short.places.truncate(room.saturating_sub(short.servers.len()).max(room / 2));
        short.servers.truncate(room - short.places.len());
    }
    short
}

/// Returns whether a line such as `server 1 waits at kvraft/src/server.rs:7` shows where one of the
/// `blocked` servers waits in the student's code. If many servers wait at the same source line, the
/// result is false, because that line is probably an idle loop.
fn shows_server_blocked_in_student_code(line: &str, blocked: &[String]) -> bool {
    let Some((owners, place)) =
        line.split_once(" waits at ").or_else(|| line.split_once(" wait at "))
    else {
        return false;
    };
    let is_given = ["tests/", "labrpc/", "support/", "raft/given/"]
        .iter()
        .any(|folder| place.starts_with(folder));
    let name =
        |owner: &str| owner.trim_start_matches("server ").split(" (").next().map(str::to_owned);
    let owners: Vec<String> = owners.split(", ").filter_map(name).collect();
    !is_given
        && owners.len() <= blocked.len().max(2)
        && owners.iter().any(|owner| blocked.contains(owner))
}

/// Returns whether a line is one that the course's script for Lab 1 prints, such as
/// `--- wc test: FAIL`.
fn is_lab_1_verdict_line(line: &str) -> bool {
    line.trim_start().starts_with("--- ")
}

/// Limits the length and the number of a message's lines. An expected and a received value are
/// shortened around their first difference.
fn shortened_message(message: &str) -> String {
    let mut lines: Vec<String> = message
        .lines()
        .filter(|line| !line.starts_with(Failure::CAUSE_PREFIX))
        .map(str::to_owned)
        .collect();
    let separator = lines.iter().position(|line| line == "received:" || line == ", got");
    if let Some(at) = separator.filter(|at| (1..lines.len() - 1).contains(at)) {
        let same = lines[at - 1]
            .chars()
            .zip(lines[at + 1].chars())
            .take_while(|(one, other)| one == other);
        let skipped = same.count().saturating_sub(CHARS_AROUND_DIFFERENCE.0);
        let is_long = [at - 1, at + 1].iter().any(|at| {
            lines[*at].chars().count() > CHARS_AROUND_DIFFERENCE.0 + CHARS_AROUND_DIFFERENCE.1
        });
        for at in [at - 1, at + 1].into_iter().filter(|_| is_long) {
            let rest = truncate_with_ellipsis(
                &lines[at].chars().skip(skipped).collect::<String>(),
                CHARS_AROUND_DIFFERENCE.0 + CHARS_AROUND_DIFFERENCE.1,
            );
            lines[at] = if skipped > 0 { format!("…{rest}") } else { rest };
        }
    }
    // Never truncate a message of Lab 1. That lab has no trace, so the message is the only
    // evidence, and its last lines are the verdict in the format of the course's script.
    if lines.len() > MESSAGE_LINES_MAX && !lines.iter().any(|line| is_lab_1_verdict_line(line)) {
        let hidden = lines.len() - (MESSAGE_LINES_MAX - 1);
        lines.truncate(MESSAGE_LINES_MAX - 1);
        lines.push(format!("({hidden} more lines are in the full report)"));
    }
    lines
        .iter()
        .map(|line| truncate_with_ellipsis(line, MESSAGE_LINE_CHARS_MAX))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns a one-line report, for use when there are too many failures.
pub(super) fn one_line_report(job: &Job, outcome: &JobOutcome) -> String {
    let failure = outcome.record.failure.as_ref();
    let first_line = failure.and_then(|failure| failure.message.lines().next()).unwrap_or_default();
    let kind = failure.map_or("fault", |failure| failure_kind_name(failure.kind));
    let seconds = failure.map_or(outcome.record.seconds, |failure| failure.seconds);
    format!("--- FAIL: {} ({seconds:.2}s) SEED={} {kind}: {first_line}\n", job.case.name, job.seed)
}

/// Returns the command that replays this run.
pub(super) fn replay_command_for_outcome(job: &Job, outcome: &JobOutcome) -> String {
    let harness =
        outcome.record.failure.as_ref().is_some_and(|failure| failure.kind == FailureKind::Harness);
    replay::replay_command(job, outcome.record.clock, harness)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_values_are_shortened_around_their_difference() {
        let (same, rest) = ("a".repeat(3000), "z".repeat(700));
        let message = format!("Get(0): expected:\n{same}LOST{rest}\nreceived:\n{same}{rest}");
        let short = shortened_message(&message);
        let lines: Vec<&str> = short.lines().collect();
        assert!(lines[1].starts_with("…aaa") && lines[1].contains("aLOSTz"), "{short}");
        assert!(lines[3].contains("aazz") && short.len() < 300, "{short}");
        assert_eq!(
            shortened_message("Get(0): expected:\nab\nreceived:\na"),
            "Get(0): expected:\nab\nreceived:\na"
        );
    }

    #[test]
    fn the_largest_failure_fits_on_the_screen() {
        let many = |count| vec!["x".repeat(5000); count];
        let failure = Failure::new(FailureKind::TimeLimit, many(40).join("\n"), 1.0);
        let failure =
            Failure { step: "a step".into(), places: many(17), servers: many(12), ..failure };
        assert_eq!(
            format_failure_report("TestA", &shorten_for_screen(&failure, None, 21)).lines().count(),
            21
        );
    }

    #[test]
    fn a_hang_shows_only_student_source_lines_of_blocked_servers() {
        let blocked = ["server-100-1".to_owned(), "2".to_owned()];
        for (line, is_shown) in [
            ("server-100-1 (3 tasks) waits at shardkv/src/server.rs:7", true),
            ("server 2 waits at kvraft/src/server.rs:7", true),
            ("server-100-2 waits at shardkv/src/server.rs:7", false),
            ("server-100-1 waits at labrpc/src/end.rs:7", false),
            ("server-100-0, server-100-1, server-100-2 wait at shardkv/src/poll.rs:7", false),
        ] {
            assert_eq!(shows_server_blocked_in_student_code(line, &blocked), is_shown, "{line}");
        }
    }
}
