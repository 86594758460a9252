//! Executes one job (a test with one seed). Usually the test runs once. It runs again if
//! determinism is being checked, or if it fails and the failure is explained at once.

use protocol::{Clock, TraceMode};
use runner::child::SectionEventCallback;

use crate::running::{determinism, plan::Job, replay, report::JobOutcome, session::JobContext};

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
    let mode = session.plan.trace.clone().map_or(TraceMode::Off, TraceMode::File);
    let mut outcome = JobOutcome::from(session.run(job, mode, live).await);
    let hangs = session.hangs.record_if_hung(job, &outcome.record);
    match &session.plan.trace {
        Some(file) => outcome.trace = Some(file.clone()),
        None if session.plan.explains_one_failure => {}
        None if hangs > 1 => {
            let note = "events: not kept, because this test has hung before; to record the trace, run the replay command below";
            outcome.notes.push(note.to_owned());
        }
        None => replay::rerun_failure_with_tracing(session, job, &mut outcome).await,
    }
    if session.plan.is_text_report_of_single_runs() && !session.plan.explains_one_failure {
        replay::locate_tasks_before_failure(session, job, &mut outcome).await;
    }
    outcome
}
