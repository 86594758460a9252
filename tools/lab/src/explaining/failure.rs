//! Formats a failed run for people. The terminal gets one screen: what went wrong, the evidence,
//! and the next command. Everything else that the framework knows goes to a file.

use std::{
    fs,
    io::Write,
    mem,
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
    screen::{Label, Row, Screen, stdout_has_colour},
};
use trace::{Event, EventKind, Trace, truncate_with_ellipsis};

use crate::{
    explaining::{
        exchanges,
        explanation::{Explanation, Part, rows_left},
        last_events,
        source_functions::is_given_code,
        task_lines,
    },
    next::BrokenRule,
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

/// The number of requests, each with its reply, that a screen may show.
const SHOWN_EXCHANGES_MAX: usize = 6;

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
    /// The run's screen, without a title and without its evidence.
    pub(crate) screen: Screen,
    pub(crate) explanation: Explanation,
    /// The file with the full report.
    pub(crate) file: Option<PathBuf>,
    /// The command that draws the run, if it has a trace.
    pub(crate) draw_command: Option<String>,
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
        let heading = heading_and_short_message(job, outcome).0;
        let mut report = Report { heading, ..Report::default() };
        report.screen.footer.push(replay_row(job, outcome));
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
        report.explanation = explain_failure(&outcome.record, failure, diagnosis.as_ref());
        report.explanation.add(Part::Notes, &notes);
        let simulated = trace.as_ref().filter(|trace| !trace.has_processes());
        let messages = simulated.map(exchanges::before_failure).unwrap_or_default();
        add_evidence(&mut report.explanation, trace.as_ref(), diagnosis.as_ref(), &messages);
        let symptom = trace.as_ref().and_then(TracedFailure::find).map(|found| found.symptom);
        let rule = BrokenRule::of(&job.case, outcome);
        // A wrong action is explained by what led to it, and not by the state that it has left.
        let is_wrong_action =
            rule.as_ref().is_some_and(BrokenRule::is_for_safety) && !messages.is_empty();
        report.explanation.lines_mut(Part::Servers).retain(|_| !is_wrong_action);
        let needs_others =
            !has_cause && !is_wrong_action && task_lines::may_come_from_waiting(failure, symptom);
        let record = &outcome.record;
        task_lines::add_tasks(&mut report.explanation, record, diagnosis.as_ref(), needs_others);
        // A diagnosis sees only messages, so a task that waits for a lock is better evidence.
        let has_lock = task_lines::is_stuck_on_lock(record, diagnosis.as_ref());
        let is_guess = has_lock && diagnosis.as_ref().is_some_and(Diagnosis::assumes_no_lock);
        let cause = cause.filter(|_| !is_guess);
        report.screen.remarks.extend(cause.map(|cause| Label::Cause.row(cause)));
        let verdict = rule.as_ref().map(BrokenRule::row).or_else(|| sudden_failure(job, failure));
        report.screen.statement.extend(verdict);

        let needs_shrinking = !has_cause
            && trace.as_ref().is_some_and(|trace| may_depend_on_lost_messages(job, outcome, trace));
        report.is_worth_shrinking =
            needs_shrinking && record.wall_seconds < BRIEF_SHRINK_RUN_SECONDS_MAX;
        let readable = outcome.trace.as_deref().filter(|_| trace.is_some());
        report.draw_command = readable.map(view_command);
        let why = trace.as_ref().zip(readable);
        let why = why
            .and_then(|(trace, file)| last_events::why_command_if_no_leader(trace, file, &whole));
        let commands = suggested_commands(job, outcome, failure, readable, why, diagnosis.as_ref());
        if !is_handout_todo_panic(failure) {
            let mut full = whole + &task_lines::tasks_missing_from_places(record, failure) + &notes;
            full.extend(rule.as_ref().map(BrokenRule::details));
            full += &diagnosis_with_cause(diagnosis.as_ref(), cause);
            full.extend(messages.iter().map(|lines| format!("{lines}\n")));
            full.extend(trace.as_ref().map(last_events::full_report_details));
            full.extend(outcome.trace.iter().map(|it| format!("    events: {}\n", it.display())));
            full += &indented(&replay_row(job, outcome).to_string(), 4);
            full.extend(commands.iter().map(|(name, line)| format!("    {name}: {line}\n")));
            let name = trace::file_name(job.case.part, job.case.name, job.seed, "");
            report.file = save_report(&name, &full);
        }
        let tools: &[&str] = if runs_programs(&job.case) {
            &["look"]
        } else if has_cause || has_lock {
            &[]
        } else {
            &["why", if needs_shrinking { "shrink" } else { "history" }]
        };
        report.complete_footer(job, rule.as_ref(), &commands, tools);
        report
    }

    /// Adds the rows that follow the replay command, the most useful first. `tools` names those of
    /// the `commands` that would find more than the screen shows.
    fn complete_footer(
        &mut self,
        job: &Job,
        rule: Option<&BrokenRule>,
        commands: &[(&str, String)],
        tools: &[&str],
    ) {
        let first = |label: Label, names: &[&str]| {
            let named = |name: &&str| commands.iter().find(|(other, _)| other == name);
            names.iter().find_map(named).map(|(_, line)| label.row(line))
        };
        let tool = first(Label::Try, tools);
        let other_tool = first(Label::Try, &["debug", "look"]).filter(|_| tool.is_none());
        // The course's tester of this edition draws a failed run.
        let is_drawn = edition_of(job.case.part).properties().draws_failed_runs;
        let rows = [
            self.file.as_deref().map(|file| more_row(file, "all evidence and tools")),
            rule.map(|rule| Label::Read.row(rule.section())),
            tool,
            first(Label::Hint, &["hint"]),
            first(Label::Draw, &["diagram"]).filter(|_| is_drawn),
            other_tool,
        ];
        self.screen.footer.extend(rows.into_iter().flatten());
    }

    /// Returns the whole report for the terminal, beginning with [`Report::heading`].
    pub(crate) fn with_heading(self) -> String {
        self.heading.clone() + &self.below_heading("")
    }

    /// Returns the rest of that report, so short that it stays visible if `following` is printed
    /// after it. Scripts expect the message right below the course's line, so the row that names
    /// the rule comes after the evidence.
    pub(crate) fn below_heading(mut self, following: &str) -> String {
        self.screen.remarks.splice(..0, mem::take(&mut self.screen.statement));
        self.draw(&(self.heading.clone() + following))
    }

    /// Draws the screen with as much evidence as leaves it and the lines in `others` visible.
    pub(crate) fn draw(&self, others: &str) -> String {
        let evidence = self.explanation.fit(rows_left(&self.screen, others));
        Screen { evidence, ..self.screen.clone() }.draw(stdout_has_colour())
    }

    /// Removes the lines of the course's script for Lab 1, which scripts count.
    pub(crate) fn omit_lines_of_course(&mut self) {
        self.explanation.lines_mut(Part::Message).retain(|line| !is_lab_1_verdict_line(line));
    }

    /// Removes the locations in the tests' sources, which the full report still has.
    pub(crate) fn omit_paths_of_tests(&mut self) {
        if let Some(first) = self.explanation.lines_mut(Part::Message).first_mut()
            && let Some((_, message)) =
                first.strip_prefix("    tests/").and_then(|it| it.split_once(": "))
        {
            *first = format!("    {message}");
        }
        self.explanation.lines_mut(Part::Step).clear();
        let is_in_test = |line: &str| location_in(line).is_some_and(|it| is_file_of_test(it.0));
        for part in [Part::Stack, Part::Places] {
            self.explanation.lines_mut(part).retain(|line| !(is_caller(line) && is_in_test(line)));
        }
        for part in [Part::LockedTasks, Part::InvolvedTasks, Part::OtherTasks] {
            let lines = self.explanation.lines_mut(part);
            lines.retain(|line| !is_in_test(line));
            for line in lines {
                if let Some((_, caller)) = line.split_once(Failure::CALLER_PREFIX)
                    && let Some((file, number)) =
                        location_in(caller).filter(|it| is_file_of_test(it.0))
                {
                    *line =
                        line.replace(&format!(", {} {file}:{number}", Failure::CALLER_PREFIX), "");
                }
            }
        }
    }

    /// Appends text to the full report. The screen does not depend on it, so errors are ignored.
    pub(crate) fn add_to_file(&self, text: &str) {
        let opened = self.file.iter().flat_map(|file| fs::File::options().append(true).open(file));
        opened.for_each(|mut file| drop(file.write_all(text.as_bytes())));
    }
}

/// Returns the row that says that the code has panicked, hung or died, if it has.
fn sudden_failure(job: &Job, failure: &Failure) -> Option<Row> {
    let event = match failure.kind {
        FailureKind::Panic => "The code panics",
        FailureKind::Hang | FailureKind::Deadlock => "The code hangs",
        FailureKind::Died => "The process dies",
        _ => return None,
    };
    Some(Label::Failed.row(format!("{event} in the test `{}`.", job.case.name)))
}

/// Returns the row that names a report's file, and what it contains.
pub(crate) fn more_row(file: &Path, contents: &str) -> Row {
    Label::More.row(file.display().to_string()).with_remark(contents)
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
    if is_handout_todo_panic(failure) || failure.kind.is_framework_or_machine_fault() {
        explanation.add(Part::Kind, &kind_line(failure));
    }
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
    let word = place.split_whitespace().find(|word| word.contains(".rs:"))?;
    let (file, line) = word.trim_end_matches([':', ',']).rsplit_once(':')?;
    Some((file, line.parse().ok()?))
}

/// Returns whether a file belongs to the tests, and not to a solution that they run.
fn is_file_of_test(file: &str) -> bool {
    let is_in = |folder| file.starts_with(folder);
    is_in("tests/") && !is_in("tests/solutions/") && !is_in("tests/stand-in-raft/")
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

/// Adds what the servers did to the explanation: the story that a diagnosis tells, or else the end
/// of a timeline of processes, or else the last messages.
fn add_evidence(
    explanation: &mut Explanation,
    trace: Option<&Trace>,
    found: Option<&Diagnosis>,
    messages: &[String],
) {
    match (trace, found) {
        (_, Some(diagnosis)) => {
            let story = diagnosis_without_cause(diagnosis);
            let (summary, evidence) = story.split_once('\n').unwrap_or_default();
            explanation.add(Part::Summary, summary);
            explanation.add(Part::Evidence, evidence);
        }
        (Some(trace), None) if trace.has_processes() => {
            explanation.add(Part::LastEvents, &last_events::end_of_timeline_for_screen(trace));
        }
        _ => {
            let lines = explanation.lines_mut(Part::Messages);
            lines.extend_from_slice(messages);
            // The first line is the heading.
            if lines.len() > 1 + SHOWN_EXCHANGES_MAX {
                lines.drain(1..lines.len() - SHOWN_EXCHANGES_MAX);
            }
        }
    }
}

fn diagnosis_without_cause(diagnosis: &Diagnosis) -> String {
    let text = diagnosis.to_string();
    text.lines().take(1 + diagnosis.evidence.len()).map(|line| indented(line, 4)).collect()
}

/// Returns the diagnosis and the cause, for the full report.
fn diagnosis_with_cause(found: Option<&Diagnosis>, cause: Option<&str>) -> String {
    let mut text = found.map(diagnosis_without_cause).unwrap_or_default();
    let cause = cause.or(found.map(|_| Diagnosis::UNKNOWN_CAUSE_TEXT));
    text.extend(cause.map(|cause| wrap(cause, "    cause: ", &" ".repeat(8), TERMINAL_COLUMNS)));
    text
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
    let stack = (failure.kind == FailureKind::Panic)
        .then(|| format!("RUST_BACKTRACE=full {}", replay_command_for_outcome(job, outcome)));
    let play = replay::play_command(job, clock, failure);
    let save = play.as_ref().map(|line| format!("{line} ARGS='--save run.html'"));
    let commands = [
        ("why", why),
        ("history", history),
        first,
        second,
        third,
        ("whole stack", stack),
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
pub(crate) fn save_report(name: &str, text: &str) -> Option<PathBuf> {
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
pub(crate) fn replay_row(job: &Job, outcome: &JobOutcome) -> Row {
    let label = if outcome.record.clock == Clock::Real { Label::RunAgain } else { Label::Replay };
    label.row(replay_command_for_outcome(job, outcome))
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
    fn a_learner_sees_waits_without_the_paths_of_our_tests() {
        let mut report = Report::default();
        let waits = "the test waits at tests/suites/a.rs:1\n\
            client 0 waits at tests/solutions/b.rs:2, called from tests/suites/a.rs:3: `get()`";
        report.explanation.add(Part::OtherTasks, waits);
        report.omit_paths_of_tests();
        assert_eq!(
            report.explanation.fit(9),
            "client 0 waits at tests/solutions/b.rs:2: `get()`\n"
        );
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
