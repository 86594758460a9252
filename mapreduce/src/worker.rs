//! The worker, which asks for a task, runs it, reports the result, and asks again.

use std::{
    any::Any,
    io::ErrorKind,
    num::NonZeroUsize,
    panic::{self, AssertUnwindSafe},
    path::Path,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Context, Result, anyhow, bail, ensure};
use tarpc::{
    client::{self, NewClient},
    context,
};
use tokio::time::Instant;

use crate::{
    Address, Application,
    descriptors::{self, Budget},
    rpc::{CoordinatorClient, Order, Report, TaskOrder},
    task::{KillSwitch, TaskRunner},
    transport::{REPLY, REQUEST, Wire, connect, transport},
    workplace::Workplace,
};

/// The interval between attempts to connect or reconnect to the coordinator.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);
/// A worker may be suspended for a while without harm, so calls have practically no deadline. A
/// call ends when it is answered or when the connection closes.
const CALL_TIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// The worker's command-line options.
#[derive(Clone, Debug)]
pub struct Options {
    /// The coordinator's address.
    pub coordinator: Address,
    /// The number of tasks to run in parallel.
    pub threads: NonZeroUsize,
    /// How long to keep trying to connect to a coordinator that is not running.
    pub retry: Duration,
    /// Whether to merge values of a key before they are written, if the application allows it.
    pub combine: bool,
    /// For tests: if this is `Some(n)`, the worker kills itself just before the n-th time that it
    /// renames a finished file, counted from 1.
    pub die_before_rename: Option<u32>,
}

/// Works for the coordinator until the job is over.
///
/// # Errors
/// If there is no coordinator, or the job has failed.
pub async fn run(app: Box<dyn Application>, options: Options) -> Result<()> {
    run_with_app_name(None, app, options).await
}

/// Works like [`run`], but only for a job whose application has this name, including its argument.
/// The first worker that joins a job through this function determines the job's application.
///
/// # Errors
/// Fails like [`run`], and also if the job runs another application. The job then continues without
/// this worker.
pub async fn run_named(name: &str, app: Box<dyn Application>, options: Options) -> Result<()> {
    run_with_app_name(Some(name.to_owned()), app, options).await
}

async fn run_with_app_name(
    app_name: Option<String>,
    app: Box<dyn Application>,
    options: Options,
) -> Result<()> {
    let Budget { tasks, read_max } = descriptors::budget(options.threads);
    if tasks < options.threads {
        eprintln!(
            "running {tasks} task(s) at a time instead of {}, because the limit on open files \
             (ulimit -n) is too low",
            options.threads
        );
    }
    let runner = TaskRunner {
        app,
        app_name,
        combine: options.combine,
        open_max: read_max,
        kill_switch: KillSwitch::new(options.die_before_rename),
        noted: Mutex::default(),
        inputs: Mutex::default(),
    };
    let worker =
        Worker { runner, options, over: AtomicBool::new(false), missed: AtomicU64::new(0) };
    let worker = Arc::new(worker);
    futures::future::try_join_all((0..tasks.get()).map(|_| Arc::clone(&worker).run_task_loop()))
        .await
        .map(drop)
}

struct Worker {
    runner: TaskRunner,
    options: Options,
    /// Whether any of the worker's connections has learned that the job is over. The others then
    /// stop looking for the coordinator, which may have exited.
    over: AtomicBool,
    /// The ID of the last job whose files this worker could not find.
    missed: AtomicU64,
}

/// How a connection ended.
enum ConnectionOutcome {
    /// The job is done.
    Done,
    /// The coordinator has gone.
    Lost,
}

impl Worker {
    /// Runs one of the worker's task loops. Each loop has its own connection and runs one task at a
    /// time.
    async fn run_task_loop(self: Arc<Self>) -> Result<()> {
        let mut known = false;
        // The report of a finished task that has not been delivered yet. It is kept so that a
        // restarted coordinator does not have the task run again.
        let mut unsent = None;
        while let Some(client) = self.find_coordinator(known).await? {
            known = true;
            match self.serve(&client, &mut unsent).await? {
                ConnectionOutcome::Done => {
                    self.over.store(true, Ordering::Relaxed);
                    return Ok(());
                }
                // Usually the coordinator has exited because the job is done. Only `--retry` makes
                // the worker wait for a restart.
                ConnectionOutcome::Lost if self.options.retry.is_zero() => return Ok(()),
                ConnectionOutcome::Lost => {}
            }
        }
        Ok(())
    }

    /// Connects to the coordinator. Returns `None` if the job has ended: either another of the
    /// worker's task loops has learned that, or this loop was connected before (`known`) and the
    /// coordinator's socket is gone.
    async fn find_coordinator(&self, known: bool) -> Result<Option<CoordinatorClient>> {
        let address = &self.options.coordinator;
        let deadline = Instant::now() + self.options.retry;
        loop {
            let error = match connect(address).await {
                Ok(wire) => return Ok(Some(client_on_connection(wire))),
                Err(error) => error,
            };
            if self.over.load(Ordering::Relaxed) {
                return Ok(None);
            }
            // The peer is not a coordinator, so retrying will not help.
            if error.kind() == ErrorKind::InvalidData {
                bail!("no coordinator at {address}: {error}");
            }
            // A killed coordinator leaves its socket behind, but one that exits normally removes
            // it.
            if known && error.kind() == ErrorKind::NotFound {
                return Ok(None);
            }
            if Instant::now() >= deadline {
                bail!("no coordinator at {address}: {error}{}", self.missing_coordinator_advice());
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns advice for the user when no coordinator is found.
    fn missing_coordinator_advice(&self) -> String {
        let begin = match self.options.coordinator {
            Address::Unix(_) => "start `mrcoordinator FILE...` in this directory",
            Address::Tcp(_) => "start `mrcoordinator --listen ADDRESS FILE...` there",
        };
        match self.options.retry.as_secs_f64() {
            0.0 => format!("\n  {begin} first, or have the worker wait for it: --retry SECONDS"),
            waited => format!(" (kept trying for {waited} s)\n  {begin}"),
        }
    }

    // lab: 1
    /// Asks for a task, runs it, reports it, and asks again (§3.1), until the coordinator says that
    /// the job is over or the connection closes. A report that could not be delivered stays in
    /// `unsent` and is sent first on the next connection. If a task or the job fails, returns an
    /// error with the reason.
    async fn serve(
        self: &Arc<Self>,
        client: &CoordinatorClient,
        unsent: &mut Option<Report>,
    ) -> Result<ConnectionOutcome> {
        loop {
            if let Some(report) = unsent.clone() {
                if client.report(context_with_long_deadline(), report).await.is_err() {
                    return Ok(ConnectionOutcome::Lost);
                }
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

    // lab: 1
    /// Runs the task with `TaskRunner::run` on a thread that may block, and returns its report.
    /// Returns `None` if the job is over, because no report is needed then. A panic in the
    /// application would recur on every worker, so it is reported like any other error.
    async fn do_task(self: &Arc<Self>, order: TaskOrder) -> Result<Option<Report>> {
        let worker = Arc::clone(self);
        let (job, task) = (order.job, order.task);
        let Some(place) = self.find_job_files(job)? else { return Ok(None) };
        let there = place.clone();
        let work =
            move || panic::catch_unwind(AssertUnwindSafe(|| worker.runner.run(&order, &there)));
        let ended = tokio::task::spawn_blocking(work)
            .await
            .context("the thread of a task was cancelled")?;
        let result = ended.unwrap_or_else(|panic| {
            Err(anyhow!("the application panicked: {}", panic_text(&*panic)))
        });
        if result.is_err() && !place.exists() {
            return Ok(None);
        }
        Ok(Some(Report {
            job,
            task,
            result: result.map_err(|error| format!("{task:?}: {error:#}")),
        }))
    }

    /// Finds the job's files, either in the working directory or next to the coordinator's socket.
    /// Returns `None` if the job may have just ended.
    fn find_job_files(&self, job: u64) -> Result<Option<Workplace>> {
        let next_to_socket = match &self.options.coordinator {
            Address::Unix(socket) => socket.parent(),
            Address::Tcp(_) => None,
        };
        let folders = [Some(Path::new("")), next_to_socket].into_iter().flatten();
        let place = folders.map(|folder| Workplace::of(folder, job)).find(Workplace::exists);
        let missed_twice = place.is_none() && self.missed.swap(job, Ordering::Relaxed) == job;
        ensure!(!missed_twice, "this job runs in another directory: start the worker there");
        // A worker that runs a different application than the job exits, so that its task goes to
        // another worker. An I/O error in this check is ignored, because the task repeats the check
        // and reports the error.
        if let Some(Ok(Some(mismatch))) =
            place.as_ref().map(|place| self.runner.application_mismatch(place))
        {
            bail!(mismatch);
        }
        Ok(place)
    }
}

/// Connects to a coordinator and returns a client for calling it directly.
///
/// # Errors
/// Fails if there is no coordinator at `address`.
pub async fn client(address: &Address) -> std::io::Result<CoordinatorClient> {
    connect(address).await.map(client_on_connection)
}

fn client_on_connection(wire: Box<dyn Wire>) -> CoordinatorClient {
    let NewClient { client, dispatch } =
        CoordinatorClient::new(client::Config::default(), transport(wire, REPLY, REQUEST));
    // The dispatcher ends when the connection closes. Pending calls then fail and report the error.
    drop(tokio::spawn(dispatch));
    client
}

/// Returns an RPC context whose deadline is `CALL_TIME_MAX` from now.
fn context_with_long_deadline() -> context::Context {
    let mut context = context::current();
    context.deadline = std::time::Instant::now() + CALL_TIME_MAX;
    context
}

// lab: 1, helper
/// Returns the message of a panic.
fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}

#[cfg(test)]
mod tests;
