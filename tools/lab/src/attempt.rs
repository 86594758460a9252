//! Executes one job. This takes one run, two runs to compare, or one run and a repetition with
//! tracing.

use protocol::{Clock, TraceMode};
use runner::child::Live;

use super::{determinism, plan::Job, replay, report::Outcome, session::Session};

/// Executes `job`, including any repetitions.
pub(crate) async fn attempt(session: &Session, job: &Job, live: Option<&Live>) -> Outcome {
    // On the real clock no two runs are alike.
    let comparable = job.case.clock(session.plan.clock) == Clock::Virtual;
    if let Some(scratch) = session.scratch.as_ref().filter(|_| comparable) {
        let outcome = determinism::twice(session, job, scratch.path(), live).await;
        session.hangs.note(job, &outcome.record);
        return outcome;
    }
    let mode = session.plan.trace.clone().map_or(TraceMode::Off, TraceMode::File);
    let mut outcome = Outcome::from(session.run(job, mode, live).await);
    let hangs = session.hangs.note(job, &outcome.record);
    match &session.plan.trace {
        Some(file) => outcome.trace = Some(file.clone()),
        None if hangs > 1 => {
            let note = "events: not kept, because this test has hung before; the replay command below records them";
            outcome.notes.push(note.to_owned());
        }
        None => replay::trace_failure(session, job, &mut outcome).await,
    }
    outcome
}
