//! `lab scenario`: runs a scenario that answers a question from the lectures, prints what happens,
//! and saves the run for viewing.
//!
//! The run is an ordinary test of kind [`TestKind::Scenario`](run_protocol::TestKind::Scenario). Its
//! narration (the simulator's `Sim::narrate`) is recorded in its trace and printed from there.

mod questions;

use std::{
    fs,
    io::{self, Write},
    num::{NonZeroU64, NonZeroUsize},
    path::{Path, PathBuf},
};

use run_protocol::{Clock, FailureKind, shell};
use runner::{
    exit::{FAILED, HARNESS_FAULT, NOTHING_MATCHED, PASSED, USAGE_ERROR},
    output::print_note,
    select::most_similar_name,
    signals::TerminationSignals,
    suites,
};
use tokio::runtime::Builder;
use trace::{Event, EventKind, Trace, format_micros_as_seconds};

use self::questions::{SCENARIO_QUESTIONS, ScenarioQuestion};
use crate::{
    cli,
    explaining::failure,
    running::{
        attempt::execute_job,
        plan::{Plan, RequestError},
        report::JobOutcome,
        session::JobContext,
    },
    view,
};

/// Plays the requested scenario, or lists them all.
pub(super) fn run_or_list_scenarios(question: &cli::ScenarioArgs) -> io::Result<u8> {
    let Some(name) = &question.name else {
        return io::stdout().write_all(format_scenario_list().as_bytes()).map(|()| PASSED);
    };
    let Some(found) = available_questions().find(|known| known.name == name || known.test == name)
    else {
        print_note(&unknown_scenario_message(name, available_questions()));
        return Ok(NOTHING_MATCHED);
    };
    runner::usage::exit_if_dry_run();
    let seed = question.seed.unwrap_or(found.seed);
    let base = question
        .out
        .clone()
        .unwrap_or_else(|| trace::failed_runs_folder().join(format!("scenario-{}", found.name)));
    let files =
        OutputFiles { trace: base.with_extension("jsonl"), page: base.with_extension("html") };
    run_and_print_scenario(found, seed, &files)
}

/// Returns the questions whose test is in this build.
fn available_questions() -> impl Iterator<Item = &'static ScenarioQuestion> {
    let all = suites::cases();
    SCENARIO_QUESTIONS
        .iter()
        .filter(move |question| all.iter().any(|case| case.name == question.test))
}

/// Formats one line per available scenario, with its name and its question.
fn format_scenario_list() -> String {
    let width = available_questions().map(|question| question.name.len()).max().unwrap_or(0);
    available_questions()
        .map(|question| format!("{:width$}  {}\n", question.name, question.question))
        .collect()
}

/// Returns the error message for an unknown name.
fn unknown_scenario_message(
    name: &str,
    known: impl Iterator<Item = &'static ScenarioQuestion>,
) -> String {
    let names: Vec<&str> = known.map(|question| question.name).collect();
    let nearest = most_similar_name(names.iter().copied(), name);
    let hint = nearest.map_or_else(String::new, |name| format!("\n  did you mean: {name}?"));
    let names = if names.is_empty() {
        "none; make scenario builds them".to_owned()
    } else {
        names.join(", ")
    };
    format!("error: no scenario is called `{name}`{hint}\n  scenarios in this build: {names}")
}

/// The files to which a scenario's trace and HTML page are written.
struct OutputFiles {
    trace: PathBuf,
    page: PathBuf,
}

/// Runs the question's scenario, prints what happened, and returns the exit status.
fn run_and_print_scenario(
    question: &'static ScenarioQuestion,
    seed: u64,
    files: &OutputFiles,
) -> io::Result<u8> {
    if let Some(folder) = files.trace.parent() {
        // Ignore an error here, because `plan` below reports that the trace cannot be written.
        fs::create_dir_all(folder).ok();
    }
    let plan = match single_run_plan(question, seed, &files.trace) {
        Ok(plan) => plan,
        Err(refusal) => return Ok(refusal.print()),
    };
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let (text, code) = match runtime.block_on(run(plan))? {
        Ok(played) => write_page_and_describe_run(question, &played, files),
        Err(signal) => return Ok(signal),
    };
    io::stdout().write_all(text.as_bytes())?;
    Ok(code)
}

/// Builds a plan that runs the question's test once and writes its trace to `trace`.
fn single_run_plan(
    question: &ScenarioQuestion,
    seed: u64,
    trace: &Path,
) -> Result<Plan, RequestError> {
    Plan::new(cli::TestArgs {
        choice: cli::TestSelectionArgs {
            patterns: vec![question.test.to_owned()],
            extra: true,
            run: None,
        },
        runs: NonZeroU64::MIN,
        seed: Some(seed),
        jobs: Some(NonZeroUsize::MIN),
        clock: Clock::Virtual,
        timeout: None,
        check_determinism: false,
        schedule: None,
        trace: Some(trace.to_owned()),
        format: cli::OutputFormat::Text,
        verbose: None,
        figure2: false,
        strict: false,
    })
}

/// A finished run.
struct FinishedScenario {
    outcome: JobOutcome,
    /// The failure report, which is empty if the run passed.
    report: String,
    seed: u64,
}

/// Executes the plan's only run. If a signal interrupts it, returns the exit status instead.
async fn run(plan: Plan) -> io::Result<Result<FinishedScenario, u8>> {
    let mut signals = TerminationSignals::new()?;
    let session = JobContext::new(plan)?;
    let Some(job) = session.plan.job_at(0) else {
        return Err(io::Error::other(
            "the scenario cannot be played, because no test was selected for it",
        ));
    };
    tokio::select! {
        outcome = execute_job(&session, &job, None) => {
            let report = failure::build_and_save_report(&job, &outcome).with_heading();
            Ok(Ok(FinishedScenario { outcome, report, seed: job.seed }))
        }
        code = signals.next() => Ok(Err(code)),
    }
}

/// Writes the scenario's HTML page. Returns the text to print (the question, the narration, and the
/// answer or failure report) and the exit status.
fn write_page_and_describe_run(
    question: &ScenarioQuestion,
    played: &FinishedScenario,
    files: &OutputFiles,
) -> (String, u8) {
    let trace = match Trace::read(&files.trace) {
        Ok(trace) => trace,
        Err(refusal) => {
            let lost = format!("{}error: {}: {refusal}\n", played.report, files.trace.display());
            return (lost, HARNESS_FAULT);
        }
    };
    let mut text = format!(
        "{}\n(seed {}, virtual clock)\n\n{}\n",
        question.question,
        played.seed,
        format_narration(&trace)
    );
    let code = match &played.outcome.record.failure {
        None => PASSED,
        Some(failure) if failure.kind == FailureKind::Harness => HARNESS_FAULT,
        Some(_) => FAILED,
    };
    text += &if let Some(why) = played.outcome.skip_reason() {
        format!("Skipped: {why}\n\n")
    } else if code == PASSED {
        format!("Answer: {}\n\n", question.answer)
    } else {
        format!("{}\n", played.report)
    };
    match view::write_diagram(&trace, &files.page, None) {
        Ok(()) => (text + &viewing_instructions(question, played.seed, files), code),
        Err(complaint) => (format!("{text}error: {complaint}\n"), code.max(USAGE_ERROR)),
    }
}

/// Formats the scenario's narration: one line for each `Scene` event, with its virtual time.
fn format_narration(trace: &Trace) -> String {
    let line = |event: &Event| match event.kind() {
        EventKind::Scene { text } => {
            Some(format!("{:>10}  {text}\n", format_micros_as_seconds(event.micros())))
        }
        _ => None,
    };
    trace.events.iter().filter_map(line).collect()
}

/// Returns the closing lines, which give the page's path and the commands that show the run.
fn viewing_instructions(question: &ScenarioQuestion, seed: u64, files: &OutputFiles) -> String {
    let (trace, page) = (shell::quote_path(&files.trace), files.page.display());
    let stage = format!("make play TEST={} SEED={seed}", question.test);
    format!(
        "page:   {page}\nstage:  {stage}\nevents: make logs FILE={trace} ARGS='--topic {}'\n",
        question.topics
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_question_uses_valid_trace_topics() {
        for topic in SCENARIO_QUESTIONS.iter().flat_map(|question| question.topics.split(',')) {
            assert!(trace::TOPICS.contains(&topic), "{topic}");
        }
    }
}
