//! Explains a lost point. The first failed run is repeated with a trace, which is diagnosed as on
//! the student's terminal. Then `lab shrink` reduces the run to as few faults as it can.
//!
//! The points are final by then, and nothing here can change them. Shrinking replays the run many
//! times inside one sandbox like that of a run. Its output is as untrusted as a run's, so it is
//! truncated and sanitized in the same way. The reports omit the cause if none can be found: for a
//! hidden seed, on the real clock, if no time is left, or if `lab-search` is not next to this
//! program.

use std::{cell::RefCell, fs, io, path::Path, process::Stdio, time::Duration};

use futures::{StreamExt, stream};
use run_protocol::{Clock, Failure, FailureKind, RunSpec, TestKind, TraceMode, course};
use runner::{child, failure::is_handout_todo_panic, family, suites};
use serde_json::Value;
use tokio::{
    io::AsyncReadExt,
    process::Command,
    time::{Instant, timeout_at},
};
use trace::Trace;

use super::{
    grader::{Grader, build_run_spec},
    isolation::RunMode,
    policy::{PlannedTest, Seed},
    score_sheet::ScoreSheet,
    submission::file_in,
    text::{PartToKeep, shorten},
};

/// The name of the program that shrinks a failed run to fewer faults. It is expected next to this
/// executable.
const SHRINKER_PROGRAM: &str = "lab-search";
/// The time limit for shrinking one test's failure. Half of all failures are shrunk in little more
/// than a second.
const SHRINK_SECONDS_PER_TEST: u64 = 10;
/// The time limit for shrinking all failures of a submission together.
const SHRINK_SECONDS_PER_SUBMISSION: u64 = 30;
const LINE_BYTES_MAX: usize = 1 << 10;
/// The maximum number of lines in the explanation of a failure's cause.
const CAUSE_LINES_MAX: usize = 50;
/// The size limit of the shrinking program's output.
const SHRINKER_OUTPUT_BYTES_MAX: u64 = 1 << 20;
/// The size limit of a trace. Most traces are smaller than a hundredth of this limit.
const TRACE_BYTES_MAX: u64 = 64 << 20;

impl Grader {
    /// Records the diagnosis and the smallest cause of every test that has lost points, as time
    /// permits.
    pub(super) async fn add_failure_causes(&self, sheet: &RefCell<ScoreSheet>, deadline: Instant) {
        let failed = failures_to_explain(&sheet.borrow());
        let written = failed.iter().filter(|run| !is_handout_todo_panic(&run.failure));
        let diagnoses = stream::iter(written).for_each_concurrent(self.jobs, async |run| {
            let lines = self.diagnose(run).await.unwrap_or_default();
            sheet.borrow_mut().grade.tests[run.index].diagnosis = lines;
        });
        timeout_at(deadline, diagnoses).await.ok();
        let program = self.submission_programs_folder().join(SHRINKER_PROGRAM);
        let built = std::env::current_exe().map(|program| program.with_file_name(SHRINKER_PROGRAM));
        if built.and_then(|built| fs::copy(built, &program)).is_err() {
            return;
        }
        let quick = failed.iter().filter(|run| !is_wait(&run.failure));
        let causes = stream::iter(quick).for_each_concurrent(self.jobs, async |run| {
            if let Ok((lines, page)) = self.find_smallest_cause(&program, run).await {
                // Failing to write the page does not affect the points.
                sheet.borrow_mut().add_shrunk_failure(run.index, lines, page).ok();
            }
        });
        let until =
            deadline.min(Instant::now() + Duration::from_secs(SHRINK_SECONDS_PER_SUBMISSION));
        timeout_at(until, causes).await.ok();
    }

    /// Shrinks a failed run. Returns what remains as lines of text, and as an HTML diagram if one
    /// can be drawn.
    async fn find_smallest_cause(
        &self,
        program: &Path,
        FailedRun { planned, seed, .. }: &FailedRun,
    ) -> io::Result<(Vec<String>, Option<String>)> {
        let own = self.create_run_folder()?;
        let slot = self.take_run_slot();
        let shrunk = async {
            let command = self.sandboxed_command(own.path(), planned, slot, program)?;
            shrink(command, &self.submission_programs_folder(), planned, *seed).await
        };
        let output = shrunk.await;
        self.release_run_slot(slot);
        self.kill_leftover_processes();
        let page = render_shrunk_trace(own.path(), planned, *seed);
        own.close().ok();
        Ok((cause_lines_from_shrinker_output(&output?), page))
    }

    /// Repeats a failed run with tracing, and returns the lines of its diagnosis.
    async fn diagnose(
        &self,
        FailedRun { planned, seed, .. }: &FailedRun,
    ) -> io::Result<Vec<String>> {
        let (own, name) = (self.create_run_folder()?, Path::new("failed.jsonl"));
        let file = own.path().join(name);
        let spec = build_run_spec(planned, Seed { value: *seed, hidden: false }, 0, own.path());
        let spec = RunSpec { trace: TraceMode::File(file.clone()), ..spec };
        let slot = self.take_run_slot();
        let repeated = async {
            let command = self.command_for_run(own.path(), planned, slot, RunMode::Shared)?;
            io::Result::Ok(child::run(command, &spec, None).await.record.failure.is_some())
        };
        let has_failed = repeated.await;
        self.release_run_slot(slot);
        self.kill_leftover_processes();
        // Check the file first, because the code under test can write to this folder.
        if !has_failed? || file_in(own.path(), name, TRACE_BYTES_MAX).is_none() {
            return Ok(Vec::new());
        }
        let text = diagnosis::diagnosis_text(&Trace::read(&file).map_err(io::Error::other)?);
        let lines = text.lines().map(|line| shorten(line, PartToKeep::Start(LINE_BYTES_MAX)));
        Ok(lines.take(CAUSE_LINES_MAX).collect())
    }
}

/// A failed run that students may see and repeat.
struct FailedRun {
    /// The index of the test on the score sheet.
    index: usize,
    planned: PlannedTest,
    seed: u64,
    failure: Failure,
}

/// Returns whether the run was stuck waiting. Such a run takes too long to be shrunk.
fn is_wait(failure: &Failure) -> bool {
    matches!(failure.kind, FailureKind::TimeLimit | FailureKind::Deadlock)
}

/// Renders the trace of the shrunk run as `lab view` does, or returns `None` if there is no usable
/// trace. Symbolic links are not followed, because the code under test can write to the folder
/// `own`.
fn render_shrunk_trace(own: &Path, planned: &PlannedTest, seed: u64) -> Option<String> {
    let name =
        trace::file_name(planned.case.part, planned.case.name, seed, trace::SHRUNK_TRACE_SUFFIX);
    let file = Path::new("lab").join(name);
    file_in(own, &file, TRACE_BYTES_MAX)?;
    trace::diagram::render_page(&Trace::read(&own.join(file)).ok()?, None).ok()
}

/// Returns the first failed run of each test that lost points in a run that students may see.
fn failures_to_explain(sheet: &ScoreSheet) -> Vec<FailedRun> {
    let tests = sheet.grade.tests.iter().enumerate();
    let lost =
        tests.filter(|(_, test)| test.points < test.points_max && test.clock == Clock::Virtual);
    let can_be =
        |kind| matches!(kind, FailureKind::Check | FailureKind::Panic | FailureKind::Apply);
    let is_shown = |failure: &Failure| can_be(failure.kind) || is_wait(failure);
    lost.filter(|(index, _)| {
        let case = sheet.planned_test(*index).case;
        case.kind != TestKind::World && !case.real_clock && course::lab_of_part(case.part).simulated
    })
    .filter_map(|(index, test)| {
        let (run, failure) =
            test.failures().find(|(run, failure)| is_shown(failure) && !run.hidden)?;
        let planned = sheet.planned_test(index);
        Some(FailedRun { index, planned, seed: run.seed, failure: failure.clone() })
    })
    .collect()
}

/// Runs the shrinking program and returns its JSON output.
async fn shrink(
    mut command: Command,
    suites: &Path,
    planned: &PlannedTest,
    seed: u64,
) -> io::Result<Value> {
    let test = format!("{}/{}", planned.case.part, planned.case.name);
    command.args([
        "shrink",
        "--json",
        "--jobs=1",
        "--seconds",
        &SHRINK_SECONDS_PER_TEST.to_string(),
    ]);
    command.args(["--seed", &seed.to_string(), "--", &test]).kill_on_drop(true);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let (mut child, _group) = family::start(suites::set_suites_folder(&mut command, suites))?;
    let mut output = Vec::new();
    if let Some(stdout) = child.stdout.take() {
        stdout.take(SHRINKER_OUTPUT_BYTES_MAX).read_to_end(&mut output).await?;
    }
    child.wait().await?;
    Ok(serde_json::from_slice(&output)?)
}

/// Extracts the faults and the summary of events from the shrinking program's output. Returns no
/// lines if there is only one, which would just repeat the failure, or if there are more than
/// `CAUSE_LINES_MAX`, because time ran out before the run was small.
fn cause_lines_from_shrinker_output(output: &Value) -> Vec<String> {
    let found = &output["found"];
    let lines_of =
        |field: &str| found[field].as_array().into_iter().flatten().filter_map(Value::as_str);
    let lines: Vec<&str> =
        lines_of("decisions").chain(lines_of("story")).take(CAUSE_LINES_MAX + 1).collect();
    let is_worth_reading = (2..=CAUSE_LINES_MAX).contains(&lines.len());
    lines
        .into_iter()
        .filter(|_| is_worth_reading)
        .map(|line| shorten(line, PartToKeep::Start(LINE_BYTES_MAX)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn malformed_or_oversized_shrinker_output_is_dropped_or_truncated() {
        let output = serde_json::json!({ "found": { "decisions": ["a: lost"], "story": ["0.1 s  S0 crashes", 7, "x".repeat(1 << 20)] } });
        let kept = cause_lines_from_shrinker_output(&output);
        assert_eq!(kept[..2], ["a: lost", "0.1 s  S0 crashes"]);
        assert!(kept.len() == 3 && kept[2].len() < 2 * LINE_BYTES_MAX);
        for nothing in ["null", "[]", "{\"found\":null}", "{\"found\":{\"story\":\"x\"}}"] {
            assert_eq!(
                cause_lines_from_shrinker_output(&serde_json::from_str(nothing).expect("JSON")),
                [""; 0]
            );
        }
        for length in [1, CAUSE_LINES_MAX + 1] {
            let output =
                serde_json::json!({ "found": { "story": vec!["5 s  broken: no leader"; length] } });
            assert_eq!(
                cause_lines_from_shrinker_output(&output),
                [""; 0],
                "a cause of {length} lines must be dropped"
            );
        }
    }
}
