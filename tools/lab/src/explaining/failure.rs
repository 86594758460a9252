//! Formats a failed run for people. The terminal gets one screen: what went wrong, the evidence,
//! and the next command. Everything else that the framework knows goes to a file.

use std::{
    fs,
    path::{Path, PathBuf},
};

use diagnosis::{Diagnosis, HistorySubject, TracedFailure, diagnose};
use run_protocol::{Clock, Failure, FailureKind, RunRecord, TestKind, course::edition_of, shell};
use runner::{
    compiler_warnings,
    failure::{
        fail_line, failure_heading, failure_kind_name, format_failure_message,
        format_failure_report, is_handout_todo_panic, kind_line, step_line,
    },
    output::{TERMINAL_COLUMNS, indented, wrap},
    replace::check_may_overwrite,
    words::repetition_label,
};
use trace::{Event, EventKind, Trace, truncate_with_ellipsis};

use crate::{
    explaining::{
        explanation::{Explanation, Part, rows_left, rows_of},
        last_events,
        source_functions::is_given_code,
        task_lines,
    },
    running::{
        plan::{Job, runs_programs},
        replay,
        report::JobOutcome,
    },
};

/// The number of lines that a failure message may have on the screen.
const MESSAGE_LINES_MAX: usize = 7;
/// The maximum number of characters in one line of a failure message. It is high because one line
/// may hold a whole explanation.
const MESSAGE_LINE_CHARS_MAX: usize = 600;
/// The maximum number of characters in a test's step, and in the short form of a message.
const BRIEF_LINE_CHARS_MAX: usize = 232;
/// How many characters of two long values are shown before and after their first difference.
const CHARS_AROUND_DIFFERENCE: (usize, usize) = (30, 50);

/// A run that takes more seconds than this cannot be repeated often enough for a brief shrink.
const BRIEF_SHRINK_RUN_SECONDS_MAX: f64 = 0.5;

/// The trace of a failed run and its diagnosis.
#[derive(Default)]
pub(crate) struct Findings {
    trace: Option<Trace>,
    diagnosis: Option<Diagnosis>,
    /// The line that says why the trace cannot be read, or an empty string.
    note: String,
}

impl Findings {
    /// Reads and diagnoses the run's trace, if it has failed and has one.
    pub(crate) fn read(outcome: &JobOutcome) -> Self {
        let failure = outcome.record.failure.as_ref();
        // If the run's process has died, its trace may lack the last events. A diagnosis would then
        // blame whichever events were written last, so none is made.
        let is_needed = failure.is_some_and(|failure| {
            !is_handout_todo_panic(failure) && failure.kind != FailureKind::Died
        });
        match outcome.trace.as_deref().filter(|_| is_needed).map(Trace::read) {
            None => Self::default(),
            Some(Ok(trace)) => {
                Self { diagnosis: diagnose(&trace), trace: Some(trace), note: String::new() }
            }
            Some(Err(error)) => Self {
                note: format!("    no diagnosis, because the trace cannot be read: {error}\n"),
                ..Self::default()
            },
        }
    }

    pub(crate) fn has_diagnosis(&self) -> bool {
        self.diagnosis.is_some()
    }

    pub(crate) fn has_diagnosed_cause(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|found| found.cause.is_some())
    }
}

/// The report of one failed run.
#[derive(Default)]
pub(crate) struct Report {
    /// The `--- FAIL` line, after the `apply error` line if there is one.
    pub(crate) heading: String,
    explanation: Explanation,
    /// The trace whose last events fill any room that is left, because nothing else is known.
    undiagnosed_trace: Option<Trace>,
    /// The file with the full report.
    pub(crate) file: Option<PathBuf>,
    /// The line that names the trace's file.
    trace_line: String,
    /// The command that shows the whole timeline, if the run has one.
    pub(crate) timeline_command: Option<String>,
    /// The line with the command that replays the run.
    replay: String,
    /// The line with the most useful other command, if there is one.
    next: Option<String>,
    /// Whether that command would find more than the replay, as `make why` and `make shrink` do.
    needs_next: bool,
    /// The one command that helps most, unless the report shows the cause or the faulty line.
    pub(crate) tool: Option<String>,
    /// Whether nothing explains the failure, and the run is short enough to be shrunk at once.
    pub(crate) is_worth_shrinking: bool,
}

/// Builds the report of a failed run, and writes the full version to a file. Returns an empty
/// report if the run passed.
pub(crate) fn build_and_save_report(job: &Job, outcome: &JobOutcome) -> Report {
    if outcome.passed() {
        Report::default()
    } else {
        Report::new(job, outcome, Findings::read(outcome))
    }
}

impl Report {
    /// Builds the report of a failed run, and writes the full version to a file.
    pub(crate) fn new(job: &Job, outcome: &JobOutcome, findings: Findings) -> Self {
        let Findings { trace, diagnosis, note } = findings;
        let mut notes =
            outcome.notes.iter().map(|note| indented(note, 4)).collect::<String>() + &note;
        let events = outcome.trace.as_ref().map(|file| format!("    events: {}\n", file.display()));
        let mut report = Report {
            heading: heading_and_short_message(job, outcome).0,
            trace_line: events.unwrap_or_default(),
            replay: format!("    {}\n", replay_line(job, outcome)),
            ..Report::default()
        };
        let Some(failure) = &outcome.record.failure else {
            report.explanation.add(Part::Notes, &notes);
            return report;
        };
        let whole = format_failure_report(job.case.name, failure);
        notes
            .extend(trace.iter().map(|trace| last_events::describe_first_violation(trace, &whole)));
        notes += &compiler_warnings::lines_for_report(&job.case);
        let cause = diagnosis.as_ref().and_then(|found| found.cause.as_deref());
        let cause = cause.or(failure.stated_cause());
        let has_cause = cause.is_some() || outcome.record.broken_rule.is_some();
        let mut explanation = explain_failure(&outcome.record, failure, diagnosis.as_ref());
        explanation.add(Part::Notes, &notes);
        // A diagnosis sees only messages, so a task that waits for a lock is better evidence.
        let has_lock = task_lines::is_stuck_on_lock(&outcome.record, diagnosis.as_ref());
        let is_guess = has_lock && diagnosis.as_ref().is_some_and(Diagnosis::assumes_no_lock);
        let cause = cause.or(diagnosis.as_ref().map(|_| Diagnosis::UNKNOWN_CAUSE_TEXT));
        let diagnosed =
            add_diagnosis(&mut explanation, diagnosis.as_ref(), cause.filter(|_| !is_guess));
        let timeline = trace.as_ref().filter(|trace| trace.has_processes());
        let last_events = timeline.map(last_events::end_of_timeline_for_screen);
        explanation.add(Part::LastEvents, last_events.as_deref().unwrap_or_default());
        let symptom = trace.as_ref().and_then(TracedFailure::find).map(|found| found.symptom);
        let needs_others = !has_cause && task_lines::may_come_from_waiting(failure, symptom);
        task_lines::add_tasks(&mut explanation, &outcome.record, diagnosis.as_ref(), needs_others);

        let needs_shrinking = !has_cause
            && trace.as_ref().is_some_and(|trace| may_depend_on_lost_messages(job, outcome, trace));
        let readable = outcome.trace.as_deref().filter(|_| trace.is_some());
        let why = trace.as_ref().zip(readable);
        let why = why
            .and_then(|(trace, file)| last_events::why_command_if_no_leader(trace, file, &whole));
        report.needs_next = why.is_some() && !has_cause || needs_shrinking;
        let mut commands =
            suggested_commands(job, outcome, failure, readable, why, diagnosis.as_ref());
        commands.sort_by_key(|(name, _)| !(*name == "why" || needs_shrinking && *name == "shrink"));
        let is_evident = has_cause || has_lock || has_stack(failure) || runs_programs(&job.case);
        let best = commands.first().filter(|(name, _)| report.needs_next || *name == "history");
        let tool = best.map(|(_, line)| line.clone()).or_else(|| readable.map(logs_command));
        report.tool = tool.filter(|_| !is_evident);
        if !is_handout_todo_panic(failure) {
            let details = trace.as_ref().map_or_else(String::new, last_events::full_report_details);
            let tasks = task_lines::tasks_missing_from_places(&outcome.record, failure);
            let mut full = [whole, tasks, notes, diagnosed, details].concat()
                + &report.trace_line
                + &report.replay;
            full.extend(commands.iter().map(|(name, line)| format!("    {name}: {line}\n")));
            report.file = save_full_report(job, &full);
        }
        let advice = readable.and_then(|file| time_line_advice(job, file));
        Report {
            trace_line: advice.unwrap_or(report.trace_line),
            explanation,
            timeline_command: timeline_command(job, outcome).filter(|_| last_events.is_some()),
            undiagnosed_trace: trace.filter(|_| {
                cause.is_none() && last_events.is_none() && failure.kind != FailureKind::Panic
            }),
            next: commands.first().map(|(_, line)| format!("    next: {line}\n")),
            is_worth_shrinking: needs_shrinking
                && outcome.record.wall_seconds < BRIEF_SHRINK_RUN_SECONDS_MAX,
            ..report
        }
    }

    /// Returns the whole report for the terminal, beginning with [`Report::heading`].
    pub(crate) fn screen(&self) -> String {
        self.heading.clone() + &self.screen_without_heading("")
    }

    /// Returns the rest of that report, so short that it stays visible if `following` is printed
    /// after it.
    pub(crate) fn screen_without_heading(&self, following: &str) -> String {
        let next = self.next.as_deref().unwrap_or_default();
        let ending = self.file_line() + &self.trace_line + &self.replay + next;
        self.explanation(rows_left(&[&self.heading, &ending, following])) + &ending
    }

    /// Returns the report that ends a command with several tests, before its `totals`. It repeats
    /// none of the course's lines, because scripts count those. `faults` is the result of a brief
    /// shrink.
    pub(crate) fn last_screen(mut self, title: &str, faults: &str, totals: &str) -> String {
        self.explanation.lines_mut(Part::Message).retain(|line| !is_lab_1_verdict_line(line));
        let command = self.next.as_ref().filter(|_| self.needs_next).unwrap_or(&self.replay);
        let timeline = self.timeline_command.iter().map(|line| format!("    timeline: {line}\n"));
        let ending =
            indented(faults, 4) + &self.file_line() + &timeline.collect::<String>() + command;
        format!("{title}{}{ending}", self.explanation.fit(rows_left(&[title, &ending, totals])))
    }

    /// Removes the locations in the tests' sources, which the full report still has.
    pub(crate) fn omit_paths_of_tests(&mut self) {
        if let Some(first) = self.explanation.lines_mut(Part::Message).first_mut()
            && let Some((_, message)) =
                first.strip_prefix("    tests/").and_then(|it| it.split_once(": "))
        {
            *first = format!("    {message}");
        }
        for part in [Part::Stack, Part::Places] {
            let is_in_test = |line: &str| {
                is_caller(line) && location_in(line).is_some_and(|it| it.0.starts_with("tests/"))
            };
            self.explanation.lines_mut(part).retain(|line| !is_in_test(line));
        }
    }

    /// Adds a heading and the last lines that the run has printed, if `prints` is not empty.
    pub(crate) fn add_prints(&mut self, prints: &str) {
        self.explanation.add(Part::Prints, prints);
    }

    /// Returns the message, the evidence and the cause, as far as they fit into `room` rows.
    pub(crate) fn explanation(&self, room: usize) -> String {
        let mut text = self.explanation.fit(room);
        if let Some(trace) = &self.undiagnosed_trace {
            text += &last_events::screen_events(trace, room.saturating_sub(rows_of(&text)));
        }
        text
    }

    fn file_line(&self) -> String {
        self.file.iter().map(|file| format!("    full report: {}\n", file.display())).collect()
    }
}

/// Returns the course's lines for a failed run, and the short form of its message: the first line
/// (unless the course's lines contain it), and the lines that the course's script for Lab 1 prints.
pub(crate) fn heading_and_short_message(job: &Job, outcome: &JobOutcome) -> (String, String) {
    let Some(failure) = &outcome.record.failure else {
        return (fail_line(job.case.name, outcome.record.seconds), String::new());
    };
    let short = Failure { message: shortened_message(&failure.message), ..failure.clone() };
    let whole = format_failure_message(&short);
    let mut lines = whole.lines();
    let first = lines.next().filter(|_| failure.kind != FailureKind::Apply);
    let first = first.map(|line| truncate_with_ellipsis(line, BRIEF_LINE_CHARS_MAX));
    let of_script = lines.filter(|line| line.trim_start().starts_with("--- ")).map(str::to_owned);
    let message = first.into_iter().chain(of_script).map(|line| line + "\n").collect();
    (failure_heading(job.case.name, &short), message)
}

/// Returns the parts of an explanation that the run itself has reported, except its tasks.
fn explain_failure(
    record: &RunRecord,
    failure: &Failure,
    diagnosis: Option<&Diagnosis>,
) -> Explanation {
    // A diagnosed cause replaces a guessed one.
    let has_cause = diagnosis.is_some_and(|found| found.cause.is_some());
    let lines = failure.message.lines();
    let lines =
        lines.filter(|line| !(has_cause && line.starts_with(Failure::POSSIBLE_CAUSE_PREFIX)));
    let message = shortened_message(&lines.collect::<Vec<_>>().join("\n"));
    let step = truncate_with_ellipsis(&failure.step, BRIEF_LINE_CHARS_MAX);
    let short = Failure { message, step, ..failure.clone() };
    let mut explanation = Explanation::default();
    explanation.add(Part::Message, &format_failure_message(&short));
    explanation.add(Part::Kind, &kind_line(&short));
    explanation.add(Part::Step, &step_line(&short));
    if is_handout_todo_panic(failure) {
        return explanation;
    }
    // The tasks are chosen separately, and the note about skipped checks follows the results.
    let tasks = record.tasks.iter().map(|tasks| &tasks.sentence);
    let elsewhere: Vec<&String> = tasks.chain(&record.unchecked).collect();
    let quote = task_lines::quote_panicking_line(record, failure);
    explanation.add(Part::Stack, &quote);
    // Given code matters only if the learner's code has called it.
    let mut has_shown_own_line = !quote.is_empty() && !is_given_code(&failure.file, failure.line);
    for place in failure.places.iter().filter(|place| !elsewhere.contains(place)) {
        let is_given = location_in(place).map(|(file, line)| is_given_code(file, line));
        if is_given == Some(true) && has_shown_own_line && is_caller(place) {
            continue;
        }
        has_shown_own_line |= is_given == Some(false);
        // Once the solution's own line is shown, a remark on the panic matters more than a caller.
        let is_minor = !quote.is_empty() && is_caller(place);
        let part = if has_stack(failure) && !is_minor { Part::Stack } else { Part::Places };
        explanation.add(part, &indented(place, 4));
    }
    // A diagnosis or a stated cause is more precise than the servers' states. In real time there
    // may be no other evidence.
    if diagnosis.is_none() && (failure.stated_cause().is_none() || record.clock == Clock::Real) {
        let mut servers = failure.servers.clone();
        servers.retain(|line| Some(line.as_str()) != failure.stated_cause());
        shorten_repeated_panics(&mut servers, failure);
        explanation.add(Part::Servers, &indented(&servers.join("\n"), 4));
    }
    explanation
}

/// Returns whether the failure's places are the lines that the code was executing.
fn has_stack(failure: &Failure) -> bool {
    failure.kind == FailureKind::Panic || replay::is_cut_short(failure)
}

/// Returns whether one of a failure's places is the caller of the one before it.
fn is_caller(place: &str) -> bool {
    place.trim_start().starts_with(Failure::CALLER_PREFIX)
}

/// Returns the first file and line in one of a failure's places.
fn location_in(place: &str) -> Option<(&str, u32)> {
    let (file, line) =
        place.split_whitespace().find(|word| word.contains(".rs:"))?.rsplit_once(':')?;
    Some((file, line.parse().ok()?))
}

/// Removes the message of a process's panic from its line, if the failure's message or an earlier
/// line shows a panic at the same place.
fn shorten_repeated_panics(lines: &mut [String], failure: &Failure) {
    let mut shown = format_failure_message(failure);
    for line in lines {
        let Some((process, panic)) = line.split_once(": panicked at ") else { continue };
        let place = panic.split_inclusive(": ").next().unwrap_or_default();
        if shown.contains(place) {
            *line = format!("{process}: panicked at {}", place.trim_end_matches(": "));
        } else {
            shown += place;
        }
    }
}

/// Adds the diagnosis and the cause to the explanation, and returns their whole text.
fn add_diagnosis(
    explanation: &mut Explanation,
    diagnosis: Option<&Diagnosis>,
    cause: Option<&str>,
) -> String {
    let mut facts = String::new();
    if let Some(diagnosis) = diagnosis {
        for (index, line) in
            diagnosis.to_string().lines().take(1 + diagnosis.evidence.len()).enumerate()
        {
            let line = indented(line, 4);
            explanation.add(if index == 0 { Part::Summary } else { Part::Evidence }, &line);
            facts += &line;
        }
    }
    let cause = cause.map(|cause| wrap(cause, "    cause: ", &" ".repeat(8), TERMINAL_COLUMNS));
    let cause = cause.unwrap_or_default();
    explanation.add(Part::Cause, &cause);
    facts + &cause
}

/// Returns whether an official test has lost messages at random, and has failed without a panic
/// or a violated invariant that points to the bug.
fn may_depend_on_lost_messages(job: &Job, outcome: &JobOutcome, trace: &Trace) -> bool {
    let is_loss = |event: &Event| matches!(event.kind(), EventKind::Drops { why, .. } if why.ends_with("lost"));
    let is_unexplained = |failure: &Failure| {
        // A violated invariant has no location in a test.
        let is_invariant = failure.kind == FailureKind::Check && failure.file.is_empty();
        failure.kind != FailureKind::Panic
            && !is_invariant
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
        .then(|| format!("    time line: {}\n", view_command(trace)))
}

/// Returns the command that shows the timeline of a run's processes, if it has one.
pub(crate) fn timeline_command(job: &Job, outcome: &JobOutcome) -> Option<String> {
    outcome.trace.as_deref().filter(|_| runs_programs(&job.case)).map(logs_command)
}

fn view_command(trace: &Path) -> String {
    format!("make view FILE={}", shell::quote_path(trace))
}

fn logs_command(trace: &Path) -> String {
    format!("make logs FILE={}", shell::quote_path(trace))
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
    // No invariant is checked on a timeline of processes, so it has no first wrong event.
    let option = if runs_programs(&job.case) { "" } else { " ARGS=--first-bad" };
    let look = ("look", readable_trace.map(|file| logs_command(file) + option));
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
        ("diagram", readable_trace.map(view_command)),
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

/// Returns whether a line is the verdict of the course's script for Lab 1, such as
/// `--- wc test: FAIL`.
fn is_lab_1_verdict_line(line: &str) -> bool {
    line.trim_start().starts_with("--- ") && line.ends_with(" test: FAIL")
}

/// Limits the length and the number of a message's lines. An expected and a received value are
/// shortened around their first difference, and aligned.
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
        // A screen may lack room for the last line, and a label alone would suggest an empty value.
        let label = lines.remove(at) + " ";
        lines[at - 1].insert_str(0, &" ".repeat(label.len()));
        lines[at].insert_str(0, &label);
    }
    if lines.len() > MESSAGE_LINES_MAX {
        // Keep the last line of Lab 1, which is the verdict in the format of the course's script.
        let verdict = lines.pop_if(|line| is_lab_1_verdict_line(line));
        let hidden = lines.len() - (MESSAGE_LINES_MAX - 1);
        lines.truncate(MESSAGE_LINES_MAX - 1);
        lines.push(format!("({hidden} more lines are in the full report)"));
        lines.extend(verdict);
    }
    lines.iter().map(|line| shortened_line(line)).collect::<Vec<_>>().join("\n")
}

/// Leaves out the middle of a line that is too long, because a story ends with its result.
pub(crate) fn shortened_line(line: &str) -> String {
    let Some(excess) = line.chars().count().checked_sub(MESSAGE_LINE_CHARS_MAX + 1) else {
        return line.to_owned();
    };
    let half = MESSAGE_LINE_CHARS_MAX / 2;
    line.chars().take(half).chain(['…']).chain(line.chars().skip(half + excess + 2)).collect()
}

/// Returns a one-line report, for use when there are too many failures.
pub(crate) fn one_line_report(job: &Job, outcome: &JobOutcome) -> String {
    let failure = outcome.record.failure.as_ref();
    let first_line = failure.and_then(|failure| failure.message.lines().next()).unwrap_or_default();
    let kind = failure.map_or("fault", |failure| failure_kind_name(failure.kind));
    let seconds = failure.map_or(outcome.record.seconds, |failure| failure.seconds);
    format!("--- FAIL: {} ({seconds:.2}s) SEED={} {kind}: {first_line}\n", job.case.name, job.seed)
}

/// Returns the command that repeats this run, with a label that says whether it is a replay.
pub(crate) fn replay_line(job: &Job, outcome: &JobOutcome) -> String {
    let label = repetition_label(outcome.record.clock);
    format!("{label}: {}", replay_command_for_outcome(job, outcome))
}

/// Returns the command that replays this run.
pub(crate) fn replay_command_for_outcome(job: &Job, outcome: &JobOutcome) -> String {
    let harness =
        outcome.record.failure.as_ref().is_some_and(|failure| failure.kind == FailureKind::Harness);
    replay::replay_command(job, outcome.record.clock, harness)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_story_keeps_its_result() {
        let short = shortened_message(&("Ä step. ".repeat(200) + "Get(2) returned 1."));
        assert!(short.starts_with("Ä step.") && short.ends_with("Get(2) returned 1."), "{short}");
        assert_eq!(short.chars().count(), MESSAGE_LINE_CHARS_MAX);
    }

    #[test]
    fn the_message_of_each_panic_is_shown_once() {
        let failure = Failure::new(FailureKind::Panic, "no task".to_owned(), 1.0);
        let mut lines = ["a.rs:7: no task", "a.rs:71: poisoned", "a.rs:71: poisoned"]
            .map(|panic| format!("worker: panicked at {panic}"));
        shorten_repeated_panics(&mut lines, &Failure { file: "a.rs".into(), line: 7, ..failure });
        let expected = ["a.rs:7", "a.rs:71: poisoned", "a.rs:71"];
        assert_eq!(lines, expected.map(|panic| format!("worker: panicked at {panic}")));
    }

    #[test]
    fn long_values_are_shortened_around_their_difference() {
        let (same, rest) = ("a".repeat(3000), "z".repeat(700));
        let message = format!("Get(0): expected:\n{same}LOST{rest}\nreceived:\n{same}{rest}");
        let short = shortened_message(&message);
        let lines: Vec<&str> = short.lines().collect();
        assert!(
            lines[1].trim_start().starts_with("…aaa") && lines[1].contains("aLOSTz"),
            "{short}"
        );
        assert!(lines[2].contains("aazz") && short.len() < 300, "{short}");
        assert_eq!(
            shortened_message("Get(0): expected:\nab\nreceived:\na"),
            "Get(0): expected:\n          ab\nreceived: a"
        );
    }
}
