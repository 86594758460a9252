//! Replays, saves and reports a failing schedule.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use indicatif::HumanCount;
use run_protocol::{
    FailureKind, FaultSelection, TestCase, TraceMode, course,
    schedule::{Decision, Schedule, ScheduleAction},
    shell::{self, variables_for_make_command},
};
use runner::{
    child::FinishedRun,
    output::{indented, print_line, print_note},
    select, suites,
};
use search::{FailingSchedule, TimeLimitOverrides};
use serde::Serialize;
use trace::Trace;

use crate::{shape::failure_signature, summary::summary};

/// The report of a failing schedule.
#[derive(Debug, Serialize)]
pub(crate) struct FailureReport {
    part: &'static str,
    test: &'static str,
    seed: u64,
    /// The failure in a few lines.
    #[serde(rename = "headline")]
    message: String,
    /// All faults of the schedule. If there are only a few decisions, the normal message delays
    /// follow.
    decisions: Vec<String>,
    /// The number of message delays in the schedule that are not listed here.
    delays: usize,
    /// Whether time ran out before the faults were minimized.
    pub(crate) is_unfinished: bool,
    /// Whether the test's own crashes and partitions are also skipped unless they are listed.
    #[serde(rename = "without_accidents")]
    without_test_faults: bool,
    /// The event summary of the run.
    #[serde(rename = "story")]
    summary: Vec<String>,
    /// What is wrong with the key that the failure is about, as far as the events show it.
    cause: Vec<String>,
    events: PathBuf,
    schedule: PathBuf,
    replay: String,
    /// The result of the replay, if the replay did not reproduce the failure.
    otherwise: Option<String>,
}

/// Replays the schedule, and saves it and its trace next to those of other failures. If `traced`
/// already holds its trace, copies that instead of replaying.
///
/// # Errors
/// If the files cannot be written.
pub(crate) async fn replay_and_save(
    case: &TestCase,
    seed: u64,
    found: &FailingSchedule,
    traced: Option<&Path>,
) -> io::Result<FailureReport> {
    let events = trace::failed_runs_folder().join(trace::file_name(
        case.part,
        case.name,
        seed,
        trace::SHRUNK_TRACE_SUFFIX,
    ));
    let schedule = events.with_extension("schedule");
    let (replay, message) =
        (replay_command(case, seed, &schedule), first_line(&found.failure.message));
    back_up_if_edited(&schedule, &events)?;
    write_creating_folder(&schedule, &format!("# {message}\n# {replay}\n{}", found.schedule))?;
    let (play, mode) =
        (FaultSelection::Schedule(schedule.clone()), TraceMode::File(events.clone()));
    let again = match traced {
        Some(trace) => fs::copy(trace, &events).map(|_| Some(found.failure.clone()))?,
        None => run(case, seed, play, mode, TimeLimitOverrides::default()).await.record.failure,
    };
    let is_same = again
        .as_ref()
        .is_some_and(|again| failure_signature(again) == failure_signature(&found.failure));
    // Only the parent process knows where a run hangs, so two reports of the same hang may have
    // different messages.
    let is_known = is_same || found.failure.kind == FailureKind::Hang;
    let otherwise =
        again.map_or_else(|| "it passes".to_owned(), |again| first_line(&again.message).to_owned());
    let trace = Trace::read(&events).ok();
    let cause = trace.as_ref().map(diagnosis::diagnosis_text).unwrap_or_default();
    // The search wrote this schedule, so it is valid.
    let listed = Schedule::parse(&found.schedule).unwrap_or_default();
    let (decisions, delays) = decisions_to_show(&listed);
    Ok(FailureReport {
        part: case.part,
        test: case.name,
        seed,
        message: shorten_message(&found.failure.message),
        decisions,
        delays,
        is_unfinished: false,
        without_test_faults: listed.has_only_listed_faults(),
        summary: trace.as_ref().map(summary).unwrap_or_default(),
        cause: cause.lines().map(str::to_owned).collect(),
        events,
        schedule,
        replay,
        otherwise: (!is_known).then_some(otherwise),
    })
}

/// Executes one run of a test.
pub(crate) async fn run(
    case: &TestCase,
    seed: u64,
    play: FaultSelection,
    trace: TraceMode,
    limits: TimeLimitOverrides,
) -> FinishedRun {
    let suite = suites::suite_containing(case).expect("the caller has it from a suite");
    search::run(suite, case, seed, play, trace, limits).await
}

/// Writes a file, creating its folder if necessary.
pub(crate) fn write_creating_folder(file: &Path, text: &str) -> io::Result<()> {
    let cannot = |error: io::Error| {
        io::Error::new(error.kind(), format!("cannot write {}: {error}", file.display()))
    };
    if let Some(folder) = file.parent() {
        fs::create_dir_all(folder).map_err(cannot)?;
    }
    fs::write(file, text).map_err(cannot)
}

/// Renames a saved schedule to an unused name if it was edited by hand, which is the case if it is
/// newer than `events`.
fn back_up_if_edited(schedule: &Path, events: &Path) -> io::Result<()> {
    let written = |file: &Path| fs::metadata(file).and_then(|file| file.modified()).ok();
    if written(schedule) <= written(events) {
        return Ok(());
    }
    let mut names =
        (1..).map(|number| schedule.with_extension(format!("edited-{number}.schedule")));
    let backup = names.find(|name| !name.exists()).unwrap_or_default();
    fs::rename(schedule, &backup)?;
    print_note(&format!(
        "note: {} was edited, and is now {}",
        schedule.display(),
        backup.display()
    ));
    Ok(())
}

impl FailureReport {
    /// Formats the report as readable text. `runs` is the number of runs that were needed to find
    /// the schedule.
    pub(crate) fn format_as_text(&self, runs: u64) -> String {
        let lines = |lines: &[String]| indented(&lines.join("\n"), 6);
        let decisions = match self.decisions.len() {
            0 => "no faults except those that the test itself injects".to_owned(),
            1 => "1 decision".to_owned(),
            more => format!("{more} decisions"),
        };
        let noun = if runs == 1 { "run" } else { "runs" };
        let runs = format!("{} {noun}", HumanCount(runs));
        let mut text = format!("--- FAIL: {} ({decisions}, {runs})\n", self.test);
        text += &indented(&self.message, 4);
        if !self.decisions.is_empty() {
            let own = if self.without_test_faults {
                " apart from the test's own server restarts"
            } else {
                ""
            };
            if self.is_unfinished {
                text += "    time ran out, so some of these decisions may be unnecessary:\n";
            } else {
                text +=
                    &format!("    the run fails with these decisions, and no other faults{own}:\n");
            }
            let shown = self.decisions.len().min(SHOWN_DECISIONS_MAX);
            text += &lines(&self.decisions[..shown]);
            if self.decisions.len() > shown {
                text +=
                    &lines(&[format!("… {} more in the schedule", self.decisions.len() - shown)]);
            }
        }
        if self.delays > 0 {
            text += &format!(
                "    message timing matters too: the schedule sets the delays of {} messages\n",
                HumanCount(self.delays as u64)
            );
        }
        if self.is_unfinished {
            let (part, test, seed) = (self.part, self.test, self.seed);
            text += &format!(
                "    to shrink it further: make shrink TEST={part}/{test} SEED={seed} SECONDS=300{}",
                variables_for_make_command()
            );
            if course::lab_of_part(part).simulated {
                text += &format!(
                    "; or run `make explore-{part}`, which searches for failures with few faults"
                );
            }
            text.push('\n');
        }
        if let Some(otherwise) = &self.otherwise {
            text += &format!(
                "    NOT DETERMINISTIC: a replay of this schedule ended differently: {otherwise}\n"
            );
        }
        if !self.summary.is_empty() {
            text += &format!("    what then happens:\n{}", lines(&self.summary));
        }
        if !self.cause.is_empty() {
            text += &format!("    what is wrong:\n{}", lines(&self.cause));
        }
        let (events, schedule) = (self.events.display(), self.schedule.display());
        text += &format!("    events: {events}\n    schedule: {schedule}\n");
        text + &format!(
            "    replay: {}\n    page: make view FILE={}",
            self.replay,
            shell::quote_path(&self.events)
        )
    }
}

/// The maximum number of decisions that a report shows.
const SHOWN_DECISIONS_MAX: usize = 10;

/// Returns the decisions that a report lists, and the number of omitted delays. All faults are
/// listed. The normal message delays follow if there are only a few decisions in total.
fn decisions_to_show(schedule: &Schedule) -> (Vec<String>, usize) {
    let (delays, faults): (Vec<_>, Vec<_>) =
        schedule.decisions().iter().partition(|decision| decision.verb == ScheduleAction::Takes);
    let shown = if faults.len() + delays.len() <= SHOWN_DECISIONS_MAX { delays.len() } else { 0 };
    let decisions = faults.into_iter().chain(delays[..shown].iter().copied());
    (decisions.map(describe_decision).collect(), delays.len() - shown)
}

/// Prints a schedule's faults, without its normal message delays, if there are at most five.
pub(crate) fn print_faults_if_few(schedule: &Schedule) -> io::Result<()> {
    const FAULTS_MAX: usize = 5;
    let faults =
        schedule.decisions().iter().filter(|decision| decision.verb != ScheduleAction::Takes);
    if faults.clone().count() > FAULTS_MAX {
        return Ok(());
    }
    faults.map(describe_decision).try_for_each(|line| print_line(&line))
}

/// Formats a decision, with an explanation for cryptic lines such as `cut 2 of 0: happens`.
fn describe_decision(decision: &Decision) -> String {
    match decision.about.split_once(" of ").filter(|_| decision.verb == ScheduleAction::Happens) {
        Some((fault, "the servers")) => format!("{decision} (the test itself causes {fault})"),
        Some((fault, server)) => {
            format!("{decision} (the test itself causes {fault} of server {server})")
        }
        None => decision.to_string(),
    }
}

/// The maximum number of lines of a failure message, and of characters per line.
const MESSAGE_MAX_LINES_AND_WIDTH: [usize; 2] = [5, 110];

/// Shortens a message to a few short lines. A value is joined to the line that introduces it.
fn shorten_message(message: &str) -> String {
    let [lines_max, width] = MESSAGE_MAX_LINES_AND_WIDTH;
    let mut lines: Vec<String> = Vec::new();
    for line in message.lines() {
        match lines.last_mut().filter(|last| last.ends_with(':')) {
            Some(last) => *last += &format!(" {line}"),
            None => lines.push(line.to_owned()),
        }
    }
    lines
        .iter()
        .take(lines_max)
        .map(|line| trace::truncate_with_ellipsis(line, width))
        .collect::<Vec<_>>()
        .join("\n")
}

fn replay_command(case: &TestCase, seed: u64, schedule: &Path) -> String {
    let pattern = select::unique_pattern_for_test(case, &suites::cases());
    let schedule = shell::quote_path(schedule);
    format!(
        "make test-{} TEST={pattern} SEED={seed} ARGS='--schedule {schedule}'{}",
        case.part,
        variables_for_make_command()
    )
}

fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If shrinking runs out of time, the report does not present the remaining faults as the
    /// cause.
    #[test]
    fn the_report_states_that_shrinking_ran_out_of_time() {
        let report = FailureReport {
            part: "4B",
            test: "TestUnreliable2",
            seed: 1,
            message: "wrong value".to_owned(),
            decisions: (0..14).map(|number| format!("get {number}: lost")).collect(),
            delays: 340,
            is_unfinished: true,
            without_test_faults: false,
            summary: Vec::new(),
            cause: Vec::new(),
            events: "e.jsonl".into(),
            schedule: "e.schedule".into(),
            replay: "make test-4B".to_owned(),
            otherwise: None,
        };
        let printed = report.format_as_text(900);
        for part in [
            "time ran out, so some of these decisions may be unnecessary:",
            "… 4 more in the schedule",
            "sets the delays of 340 messages",
            "SECONDS=300; or run `make explore-4B`",
        ] {
            assert!(printed.contains(part), "`{part}` is missing in {printed}");
        }
        assert!(printed.lines().count() < 25 && !printed.contains("no other faults"), "{printed}");
    }

    /// The test's own server faults are worded differently from other decisions.
    #[test]
    fn a_crash_or_partition_that_the_test_injects_is_described() {
        let explained = |line| describe_decision(&Decision::parse(line).expect("a decision"));
        assert_eq!(
            explained("cut 2 of 0: happens"),
            "cut 2 of 0: happens (the test itself causes cut 2 of server 0)"
        );
        assert_eq!(explained("save 2 of 0: crash"), "save 2 of 0: crash");
    }

    /// A wrong value is shown with the expected value, however long both are. The test uses the
    /// message of a failed read, and a short message.
    #[test]
    fn shortening_keeps_a_value_with_its_label() {
        let value = "x".repeat(500);
        let printed =
            shorten_message(&format!("Get(0): expected:\n{value}\nreceived:\n\nasked by client 0"));
        let lines: Vec<&str> = printed.lines().collect();
        assert!(
            lines[0].starts_with("Get(0): expected: xxx") && lines[0].ends_with("x…"),
            "{printed}"
        );
        assert_eq!(lines[1..], ["received: ", "asked by client 0"]);
        assert_eq!(shorten_message("no leader"), "no leader");
    }
}
