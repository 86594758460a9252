//! Runs the program that contains the test, and reports the result.

use std::{fs, io, path::Path, time::Instant};

use run_protocol::{
    Clock, Failure, FailureKind, FaultSelection, RunSpec, Section, TestCase, TestKind, TraceMode,
    course,
    schedule::{Decision, Schedule},
};
use runner::{
    child,
    exit::{NOTHING_MATCHED, USAGE_ERROR},
    order::new_run_spec,
    select::select,
    suites::{self, Suite},
};
use serde::{Deserialize, Serialize};
use trace::{EventKind, Trace};

use crate::{
    cli,
    reading::TraceReader,
    results::{LineResult, results_of_lines},
    stage::StageFacts,
    steps::{self, Step},
};

/// The size limit for a schedule, in bytes. It is ten times the size of all random decisions in the
/// longest test.
pub(crate) const SCHEDULE_BYTES_MAX: u64 = 16 << 20;

/// The run that the page opens with.
pub(crate) struct InitialRun {
    pub(crate) case: TestCase,
    pub(crate) order: RunRequest,
    /// The schedule's description and the steps that can follow.
    pub(crate) outline: Step,
    /// Whether decisions that the schedule does not list are random, as in a run of `lab test`.
    pub(crate) has_random_faults: bool,
    /// Whether the schedule is the part's own, whose description asks the reader to add a fault.
    has_default_schedule: bool,
}

/// An error that prevents `lab play` from opening the requested run.
pub(crate) struct StartupError {
    pub(crate) why: String,
    pub(crate) code: u8,
}

/// The page's request for one run.
#[derive(Clone, Debug, Default, Deserialize)]
pub(crate) struct RunRequest {
    pub(crate) seed: u64,
    /// The schedule, in the file format.
    pub(crate) schedule: String,
    /// The test's name, if the run is to be saved as a test.
    #[serde(default)]
    pub(crate) name: String,
    /// The time from which to search for a fault, in milliseconds on the run's clock.
    #[serde(default)]
    pub(crate) at_ms: u64,
    /// The maximum number of additional faults in the runs of a saved page.
    #[serde(default)]
    pub(crate) faults: usize,
    /// The description on a saved page.
    #[serde(default)]
    pub(crate) description: String,
    /// The time at which a saved page opens, in microseconds on the run's clock.
    pub(crate) moment: Option<f64>,
}

/// An invalid line in the schedule of a request.
#[derive(Debug, Serialize)]
pub(crate) struct LineError {
    /// The line's number, starting at 1.
    line: usize,
    why: String,
}

impl LineError {
    /// Returns the text of the line, followed by what is wrong with it.
    pub(crate) fn describe(&self, request: &RunRequest) -> String {
        let text = request.schedule.lines().nth(self.line - 1).unwrap_or_default();
        format!("`{}`: {}", text.trim(), self.why)
    }

    /// Returns the error that a run's trace reports about a line of the request, if there is one.
    fn find(trace: &Trace, request: &RunRequest) -> Option<LineError> {
        let mut events = trace.events.iter().filter(|event| event.topic() == "TEST");
        events.find_map(|event| {
            let EventKind::RefusesLine { text, why } = event.kind() else { return None };
            let refused = Decision::parse(text);
            let index =
                request.schedule.lines().position(|line| Decision::parse(line) == refused)?;
            Some(LineError { line: index + 1, why: why.to_owned() })
        })
    }
}

/// The result of a run, which the server sends to the page in response to a `RunRequest`.
#[derive(Debug, Default, Serialize)]
pub(crate) struct RunResponse {
    /// The run's failure message, or `None` if it passed.
    pub(crate) failure: Option<String>,
    /// Why the test ended early without a verdict, if it did.
    skipped: Option<String>,
    /// What became of each line of the requested schedule.
    pub(crate) results: Vec<LineResult>,
    /// The first invalid line. If this is set, there is no run to show.
    pub(crate) error: Option<LineError>,
    stage: StageFacts,
    /// The run's wall time.
    milliseconds: u64,
    /// The diagram's data, already serialized as JSON.
    #[serde(skip)]
    pub(crate) data: String,
}

impl InitialRun {
    /// Finds the requested test and its initial schedule.
    pub(crate) fn new(args: &cli::PlayArgs) -> Result<InitialRun, StartupError> {
        let usage = |why: String| StartupError { why, code: USAGE_ERROR };
        let all = suites::cases();
        let own_name = format!("TestPlay{}", args.test.to_uppercase());
        let pattern = match &*args.test {
            // The servers of part 3C may crash, and take no snapshots.
            "raft1" => "raft1/TestPlay3C".to_owned(),
            _ if all.iter().any(|case| case.name == own_name) => own_name,
            other => other.to_owned(),
        };
        let cases = select(&all, &[pattern], true).map_err(|unmatched| StartupError {
            why: unmatched.to_string(),
            code: NOTHING_MATCHED,
        })?;
        let [case] = cases[..] else {
            let names: Vec<String> =
                cases.iter().map(|case| format!("{}/{}", case.part, case.name)).collect();
            return Err(usage(format!(
                "only one test can be played at a time, but `{}` matches {}",
                args.test,
                names.join(", ")
            )));
        };
        let lab = course::lab_of_part(case.part);
        if lab.simulated && !lab.is_playable() {
            return Err(usage(format!(
                "`lab play` cannot show {}; to study a failed run, use `lab shrink`, `lab view` or \
                 `lab logs`",
                case.part
            )));
        }
        let playground = case.name.strip_prefix("TestPlay");
        if case.real_clock || case.kind == TestKind::Threaded {
            return Err(usage(format!(
                "{} runs in real time, so its runs cannot be replayed",
                case.name
            )));
        }
        let schedule = match &args.schedule {
            Some(file) => read_valid_schedule(file)
                .map_err(|error| usage(format!("{} cannot be read: {error}", file.display())))?,
            None => playground.map_or("", |step| default_schedule(case.part, step)).to_owned(),
        };
        let outline = steps::parse_schedule_steps(&schedule);
        let schedule = outline.schedule.clone();
        let has_random_faults = playground.is_none() && args.schedule.is_none();
        Ok(InitialRun {
            case,
            order: RunRequest {
                seed: case.seed.or(args.seed).unwrap_or(1),
                schedule,
                ..RunRequest::default()
            },
            outline,
            has_random_faults,
            has_default_schedule: args.schedule.is_none(),
        })
    }

    /// Returns the outline for a saved page on which the reader can add this many faults.
    pub(crate) fn outline_of_saved_page(&self, outline: Step, faults: usize) -> Step {
        if faults == 0 && self.has_default_schedule { Step::default() } else { outline }
    }
}

/// Returns the text of a schedule file, or an error that names its first invalid line.
fn read_valid_schedule(file: &Path) -> io::Result<String> {
    let text = plain_text::read(file, SCHEDULE_BYTES_MAX)?;
    Schedule::parse(&text).map_err(io::Error::other)?;
    Ok(text)
}

/// Returns a part's default schedule of client calls.
fn default_schedule(part: &str, step: &str) -> &'static str {
    // Steps 3A to 3D of `raft1` are parts 2A to 2D of 2022.
    let part = if part == "raft1" { &step.replace('3', "2") } else { part };
    match part {
        "2A" => include_str!("schedules/2A.schedule"),
        "2B" | "2C" => include_str!("schedules/2B.schedule"),
        "2D" => include_str!("schedules/2D.schedule"),
        "3A" => include_str!("schedules/3A.schedule"),
        "3B" => include_str!("schedules/3B.schedule"),
        "4A" => include_str!("schedules/4A.schedule"),
        "4B" => include_str!("schedules/4B.schedule"),
        _ => "",
    }
}

/// Returns a failure's message. For a panic it includes the source location, because the message
/// alone often does not identify the cause.
pub(crate) fn failure_message(Failure { kind, message, file, line, .. }: Failure) -> String {
    if kind == FailureKind::Panic { format!("{file}:{line}: {message}") } else { message }
}

fn find_suite_containing(case: &TestCase, folder: &Path) -> Option<Suite> {
    suites::load_from_folder(folder).into_iter().find(|suite| suite.listing.tests.contains(case))
}

/// The compiled suite that contains the selected test, together with that test.
pub(crate) struct TestProgram {
    pub(crate) suite: Suite,
    pub(crate) case: TestCase,
    /// The random decisions of the requested run, as a schedule. Every run follows them, and the
    /// user's decisions take precedence.
    pub(crate) random_decisions: String,
}

impl TestProgram {
    /// Finds the suite next to this executable that contains the test.
    pub(crate) fn find_for_test(case: &TestCase) -> Option<TestProgram> {
        Some(TestProgram {
            suite: find_suite_containing(case, &suites::folder().ok()?)?,
            case: *case,
            random_decisions: String::new(),
        })
    }

    /// Returns this program as it was rebuilt in `folder`, or `None` if the new build lacks the
    /// test.
    pub(crate) fn reload_after_rebuild(&self, folder: &Path) -> Option<TestProgram> {
        Some(TestProgram {
            suite: find_suite_containing(&self.case, folder)?,
            case: self.case,
            random_decisions: self.random_decisions.clone(),
        })
    }

    /// Executes a run with random decisions, and records them for all later runs.
    pub(crate) async fn record_random_decisions(&mut self, seed: u64) -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let recorded = folder.path().join("noted");
        let usual = new_run_spec(&self.case, seed, Clock::Virtual, TraceMode::Off, None);
        let spec = RunSpec { play: FaultSelection::Noted(recorded.clone()), strict: true, ..usual };
        child::run(self.suite.command().into(), &spec, None).await;
        self.random_decisions = fs::read_to_string(recorded)?;
        Ok(())
    }

    /// Returns a run's full schedule. The requested decisions come first, so they override the
    /// random ones.
    pub(crate) fn full_schedule(&self, request: &RunRequest) -> String {
        format!("{}{}", request.schedule, self.random_decisions)
    }

    /// Executes a run from its beginning, following the requested schedule.
    pub(crate) async fn run(&self, request: &RunRequest) -> io::Result<RunResponse> {
        let invalid = |error| RunResponse { error: Some(error), ..RunResponse::default() };
        if let Err(error) = Schedule::parse(&request.schedule) {
            return Ok(invalid(LineError { line: error.line, why: error.why }));
        }
        let (answer, trace) = self.run_and_return_trace(request).await?;
        if let Some(error) = LineError::find(&trace, request) {
            return Ok(invalid(error));
        }
        Ok(RunResponse { data: trace::diagram::page_data_as_json(&trace, None)?, ..answer })
    }

    /// Like `run`, but fails if the schedule has an invalid line.
    pub(crate) async fn run_valid_schedule(&self, request: &RunRequest) -> io::Result<RunResponse> {
        let answer = self.run(request).await?;
        match &answer.error {
            Some(error) => Err(io::Error::other(error.describe(request))),
            None => Ok(answer),
        }
    }

    /// Like `run` for a valid schedule, but returns the trace instead of filling in
    /// [`RunResponse::data`].
    pub(crate) async fn run_and_return_trace(
        &self,
        request: &RunRequest,
    ) -> io::Result<(RunResponse, Trace)> {
        let (folder, begin) = (tempfile::tempdir()?, Instant::now());
        let schedule = folder.path().join("schedule");
        fs::write(&schedule, self.full_schedule(request))?;
        let reading = TraceReader::start_reading(folder.path().join("trace"))?;
        let mode = TraceMode::Picture(reading.file.clone());
        let usual = new_run_spec(&self.case, request.seed, Clock::Virtual, mode, None);
        let spec = RunSpec { play: FaultSelection::Schedule(schedule), strict: true, ..usual };
        let ended = child::run(self.suite.command().into(), &spec, None).await;
        let trace = reading.finish_reading().await?;
        let stage = StageFacts::new(&trace, &ended.record.outcomes);
        let answer = RunResponse {
            failure: ended.record.failure.map(failure_message),
            skipped: ended.record.sections.iter().find_map(Section::why_skipped).map(str::to_owned),
            results: results_of_lines(&request.schedule, ended.record.outcomes, &trace),
            error: None,
            stage,
            data: String::new(),
            milliseconds: u64::try_from(begin.elapsed().as_millis()).unwrap_or(u64::MAX),
        };
        Ok((answer, trace))
    }
}
