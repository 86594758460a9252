//! Executes one job (a test with one seed). Usually the test runs once. It runs again if
//! determinism is being checked, or if it fails and the failure is explained at once.

use std::fs;

use run_protocol::{Clock, TraceMode};
use runner::child::SectionEventCallback;

use crate::running::{
    determinism,
    plan::{Job, runs_programs},
    replay,
    report::JobOutcome,
    session::{JobContext, TemporaryFolder},
};

/// Executes `job`, and repeats the run if that is needed to check determinism or to record a trace.
pub(crate) async fn execute_job(
    session: &JobContext,
    job: &Job,
    live: Option<&SectionEventCallback>,
) -> JobOutcome {
    // Runs on the real clock always differ, so only runs on the virtual clock can be compared.
    let comparable = job.case.effective_clock(session.plan.clock) == Clock::Virtual;
    if let Some(scratch) = session.scratch.as_ref().filter(|_| comparable) {
        let outcome = determinism::run_twice_and_compare(session, job, scratch.path(), live).await;
        session.hangs.record_if_hung(job, &outcome.record);
        return outcome;
    }
    if runs_programs(&job.case) && session.plan.trace.is_none() {
        let outcome = run_and_keep_trace_of_failure(session, job, live).await;
        session.hangs.record_if_hung(job, &outcome.record);
        return outcome;
    }
    let mode = session.plan.trace.clone().map_or(TraceMode::Off, TraceMode::File);
    let mut outcome = JobOutcome::from(session.run(job, mode, live).await);
    session.hangs.record_if_hung(job, &outcome.record);
    match &session.plan.trace {
        Some(file) => outcome.trace = Some(file.clone()),
        None if session.plan.explains_one_failure => {}
        None => replay::rerun_failure_with_tracing(session, job, &mut outcome).await,
    }
    if session.plan.is_text_report_of_single_runs() && !session.plan.explains_one_failure {
        replay::locate_tasks_before_failure(session, job, &mut outcome).await;
    }
    outcome
}

/// Traces the run itself, because real processes would not do the same again.
async fn run_and_keep_trace_of_failure(
    session: &JobContext,
    job: &Job,
    live: Option<&SectionEventCallback>,
) -> JobOutcome {
    // If no folder can be made, the test will report that, because it needs one too.
    let scratch = TemporaryFolder::new().ok();
    let draft = scratch.as_ref().map(|folder| folder.path().join("trace.jsonl"));
    let mode = draft.clone().map_or(TraceMode::Off, TraceMode::Diagnosis);
    let mut outcome = JobOutcome::from(session.run(job, mode, live).await);
    let is_worth_keeping = !outcome.passed() && !outcome.is_framework_or_machine_fault();
    if let Some(draft) = draft.filter(|draft| is_worth_keeping && draft.exists()) {
        let kept = session
            .traces
            .create_trace_file(job, "")
            .and_then(|file| file.map(|file| fs::copy(&draft, &file).map(|_| file)).transpose());
        match kept {
            Ok(file) => outcome.trace = file,
            Err(lost) => outcome.notes.push(lost.to_string()),
        }
    }
    outcome
}
