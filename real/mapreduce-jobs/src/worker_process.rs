//! The worker's process: it starts a task loop for each thread, and connects and reconnects those
//! loops to the coordinator.

use std::{
    future,
    io::{self, ErrorKind},
    num::NonZeroUsize,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Result, bail, ensure};
use futures::{SinkExt, TryStreamExt};
use tarpc::{
    ClientMessage, Response,
    client::{self, NewClient},
};
use tokio::time::Instant;

use crate::{
    Address, Application,
    apps::timeline::Call,
    descriptors::{self, Budget},
    rpc::{CoordinatorClient, CoordinatorRequest, CoordinatorResponse},
    task::TaskRunner,
    task_checks::TaskChecks,
    transport::{REPLY, REQUEST, Wire, connect, transport},
    worker::{ConnectionOutcome, Worker},
    workplace::Workplace,
};

/// The interval between attempts to connect or reconnect to the coordinator.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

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
/// Fails if there is no coordinator, the job has failed, or the job was begun by a worker with
/// another executable.
///
/// # Cancel safety
/// If the future is dropped, a running task may still write its files, but is not reported. The
/// coordinator gives it to another worker.
pub async fn run(app: Box<dyn Application>, options: Options) -> Result<()> {
    run_with_app_name(None, app, options.retry, options).await
}

/// Works like [`run`], but only for a job whose application has this name, including its argument.
/// The first worker that joins a job through this function determines the job's application.
///
/// # Errors
/// Fails like [`run`], and also if the job runs another application. The job then continues without
/// this worker.
///
/// # Cancel safety
/// The same as for [`run`].
pub async fn run_named(name: &str, app: Box<dyn Application>, options: Options) -> Result<()> {
    run_when_coordinator_starts(name, app, options.retry, options).await
}

/// Works like [`run_named`], but waits up to `start_wait` for its first connection.
/// [`Options::retry`] then applies only to a coordinator that is restarted.
///
/// # Errors
/// Fails like [`run_named`].
///
/// # Cancel safety
/// The same as for [`run`].
pub async fn run_when_coordinator_starts(
    name: &str,
    app: Box<dyn Application>,
    start_wait: Duration,
    options: Options,
) -> Result<()> {
    run_with_app_name(Some(name.to_owned()), app, start_wait, options).await
}

async fn run_with_app_name(
    app_name: Option<String>,
    app: Box<dyn Application>,
    start_wait: Duration,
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
        combine: options.combine,
        open_max: read_max,
        checks: TaskChecks::new(app_name, options.die_before_rename)?,
    };
    let finder =
        JobFinder { options, start_wait, over: AtomicBool::new(false), missed: AtomicU64::new(0) };
    let worker = Arc::new(Worker { runner, finder });
    futures::future::try_join_all((0..tasks.get()).map(|_| run_task_loop(&worker))).await.map(drop)
}

/// Runs one of the worker's task loops. Each loop has its own connection and runs one task at a
/// time.
async fn run_task_loop(worker: &Arc<Worker>) -> Result<()> {
    let mut known = false;
    // The report of a finished task that has not been delivered yet. It is kept so that a
    // restarted coordinator does not have the task run again.
    let mut unsent = None;
    while let Some(client) = worker.finder.find_coordinator(known).await? {
        known = true;
        match worker.serve(&client, &mut unsent).await? {
            ConnectionOutcome::Done => {
                worker.finder.over.store(true, Ordering::Relaxed);
                return Ok(());
            }
            // Usually the coordinator has exited because the job is done. Only `--retry` makes
            // the worker wait for a restart.
            ConnectionOutcome::Lost if worker.finder.options.retry.is_zero() => return Ok(()),
            ConnectionOutcome::Lost => {}
        }
    }
    Ok(())
}

/// Finds the coordinator, and the folder with its job's files.
pub(crate) struct JobFinder {
    options: Options,
    /// How long to keep trying to connect for the first time.
    start_wait: Duration,
    /// Whether any of the worker's connections has learned that the job is over. The others then
    /// stop looking for the coordinator, which may have exited.
    over: AtomicBool,
    /// The ID of the last job whose files this worker could not find.
    missed: AtomicU64,
}

impl JobFinder {
    /// Connects to the coordinator. Returns `None` if the job has ended: either another of the
    /// worker's task loops has learned that, or this loop was connected before (`known`) and the
    /// coordinator's socket is gone.
    async fn find_coordinator(&self, known: bool) -> Result<Option<CoordinatorClient>> {
        let address = &self.options.coordinator;
        let wait = if known { self.options.retry } else { self.start_wait };
        let deadline = Instant::now() + wait;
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
                bail!(
                    "no coordinator at {address}: {error}{}",
                    self.missing_coordinator_advice(wait)
                );
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Returns advice for the user when no coordinator was found within `wait`.
    fn missing_coordinator_advice(&self, wait: Duration) -> String {
        let begin = match self.options.coordinator {
            Address::Unix(_) => "start `mrcoordinator FILE...` in this directory",
            Address::Tcp(_) => "start `mrcoordinator --listen ADDRESS FILE...` there",
        };
        format!(
            " (kept trying for {} s)\n  {begin} first, or have the worker wait longer: --retry SECONDS",
            wait.as_secs_f64()
        )
    }

    /// Finds the job's files, either in the working directory or next to the coordinator's socket.
    /// Returns `None` if the job may have just ended.
    pub(crate) fn find_job_files(
        &self,
        job: u64,
        runner: &TaskRunner,
    ) -> Result<Option<Workplace>> {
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
            place.as_ref().map(|place| runner.checks.application_mismatch(place))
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
///
/// # Cancel safety
/// The future can be dropped at any time.
pub async fn client(address: &Address) -> io::Result<CoordinatorClient> {
    connect(address).await.map(client_on_connection)
}

/// Returns a client whose calls appear in the timeline of a test.
fn client_on_connection(wire: Box<dyn Wire>) -> CoordinatorClient {
    // Each connection numbers its requests from 0, so it gets its own range of the process's calls.
    const CALLS_PER_CONNECTION: u64 = 1 << 20;
    static CONNECTIONS: AtomicU64 = AtomicU64::new(0);
    let first = CONNECTIONS.fetch_add(CALLS_PER_CONNECTION, Ordering::Relaxed);
    let report_request = move |message: ClientMessage<CoordinatorRequest>| {
        if let ClientMessage::Request(request) = &message {
            Call::numbered(first + request.id).report_request(&request.message);
        }
        future::ready(io::Result::Ok(message))
    };
    let report_reply = move |response: &Response<CoordinatorResponse>| {
        let call = Call::numbered(first.wrapping_add(response.request_id));
        response.message.iter().for_each(|reply| call.report_reply(reply));
        call.report_end(None);
    };
    let transport = transport(wire, REPLY, REQUEST).with(report_request).inspect_ok(report_reply);
    let NewClient { client, dispatch } =
        CoordinatorClient::new(client::Config::default(), transport);
    // The dispatcher ends when the connection closes. Pending calls then fail and report the error.
    drop(tokio::spawn(dispatch));
    client
}
