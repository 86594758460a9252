//! The worker, which asks for a task, runs it, reports the result, and asks again.
//!
//! That loop is `Worker::serve`. [`run`] connects to the coordinator, and runs one such loop for
//! each of the worker's threads.

use std::{
    any::Any,
    panic::{self, AssertUnwindSafe},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result, anyhow, bail};
use tarpc::context;

pub use crate::worker_process::{Options, client, run, run_named, run_when_coordinator_starts};
use crate::{
    rpc::{CoordinatorClient, Order, Report, TaskOrder},
    task::TaskRunner,
    worker_process::JobFinder,
};

/// A worker may be suspended for a while without harm, so calls have practically no deadline. A
/// call ends when it is answered or when the connection closes.
const CALL_TIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// What the threads of a worker share.
pub(crate) struct Worker {
    pub(crate) runner: TaskRunner,
    /// Finds the coordinator, and the folder with its job's files.
    pub(crate) finder: JobFinder,
}

/// How a connection ended.
pub(crate) enum ConnectionOutcome {
    /// The job is done.
    Done,
    /// The coordinator has gone. The worker exits, unless `--retry` makes it connect again.
    Lost,
}

impl Worker {
    /// Asks for a task, runs it, reports it, and asks again (§3.1), until the coordinator says that
    /// the job is over or the connection closes. A report that could not be delivered stays in
    /// `unsent` and is sent first on the next connection. If a task or the job fails, returns an
    /// error with the reason.
    pub(crate) async fn serve(
        self: &Arc<Self>,
        client: &CoordinatorClient,
        unsent: &mut Option<Report>,
    ) -> Result<ConnectionOutcome> {
        loop {
            if let Some(report) = unsent.clone() {
                if client.report(context_with_long_deadline(), report).await.is_err() {
                    return Ok(ConnectionOutcome::Lost);
                }
                // A failed task ends the job unless another worker has completed it. The reply does
                // not say which happened, so this worker exits in both cases.
                if let Some(Report { result: Err(reason), .. }) = unsent.take() {
                    bail!("{reason}");
                }
            }
            match client.ask(context_with_long_deadline()).await {
                Ok(Order::Run(order)) => *unsent = self.do_task(order).await?,
                Ok(Order::Wait) => {}
                Ok(Order::Exit { failure: None }) => return Ok(ConnectionOutcome::Done),
                Ok(Order::Exit { failure: Some(reason) }) => bail!("the job has failed: {reason}"),
                Err(_) => return Ok(ConnectionOutcome::Lost),
            }
        }
    }

    /// Runs the task with `TaskRunner::run` on a thread that may block, in the folder that
    /// `JobFinder::find_job_files` returns, and returns its report. Returns `None` if the job is
    /// over, because no report is needed then. A panic in the application would recur on every
    /// worker, so it is reported like any other error.
    async fn do_task(self: &Arc<Self>, order: TaskOrder) -> Result<Option<Report>> {
        let worker = Arc::clone(self);
        let (job, task) = (order.job, order.task);
        // The coordinator removes the job's folder when the job ends.
        let Some(place) = self.finder.find_job_files(job, &self.runner)? else { return Ok(None) };
        let there = place.clone();
        let work =
            move || panic::catch_unwind(AssertUnwindSafe(|| worker.runner.run(&order, &there)));
        let ended = tokio::task::spawn_blocking(work)
            .await
            .context("the thread of a task was cancelled")?;
        let result = ended.unwrap_or_else(|panic| {
            Err(anyhow!("the application panicked: {}", panic_text(&*panic)))
        });
        // If the job ended while the task ran, its folder is gone and an error is expected.
        if result.is_err() && !place.exists() {
            return Ok(None);
        }
        Ok(Some(Report {
            job,
            task,
            result: result.map_err(|error| format!("{task:?}: {error:#}")),
        }))
    }
}

/// Returns an RPC context whose deadline is `CALL_TIME_MAX` from now.
fn context_with_long_deadline() -> context::Context {
    let mut context = context::current();
    context.deadline = std::time::Instant::now() + CALL_TIME_MAX;
    context
}

/// Returns the message of a panic.
fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}

#[cfg(test)]
mod tests;
