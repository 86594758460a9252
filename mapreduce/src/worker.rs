//! The worker: asks for a task, does it, reports it, asks again.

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
    task::{Fuse, Workshop},
    transport::{REPLY, REQUEST, Wire, connect, transport},
    workplace::Workplace,
};

/// How often a worker looks whether a coordinator has come (back).
const RETRY_INTERVAL: Duration = Duration::from_millis(10);
/// A worker may be stopped for a while, and is no worse for it: calls end when they are answered, or when the
/// connection does.
const CALL_TIME_MAX: Duration = Duration::from_secs(24 * 3600);

/// The worker's command line.
#[derive(Clone, Debug)]
pub struct Options {
    /// Where the coordinator is.
    pub coordinator: Address,
    /// How many tasks at the same time.
    pub threads: NonZeroUsize,
    /// For how long to look for a coordinator that is not there.
    pub retry: Duration,
    /// Whether to merge values of a key before they are written, if the application allows it.
    pub combine: bool,
    /// For tests: how many files get their name before the worker dies.
    pub die_before_rename: Option<u32>,
}

/// Works for the coordinator until the job is over.
///
/// # Errors
/// If there is no coordinator, or the job has failed.
pub async fn run(app: Box<dyn Application>, options: Options) -> Result<()> {
    run_as(None, app, options).await
}

/// Works like [`run`], but only for a job whose application has this name, including its argument.
/// The first named worker of a job chooses the application.
///
/// # Errors
/// As [`run`], and if the job runs another application. The job then goes on without this worker.
pub async fn run_named(name: &str, app: Box<dyn Application>, options: Options) -> Result<()> {
    run_as(Some(name.to_owned()), app, options).await
}

async fn run_as(app_name: Option<String>, app: Box<dyn Application>, options: Options) -> Result<()> {
    let Budget { tasks, read_max } = descriptors::budget(options.threads);
    if tasks < options.threads {
        eprintln!(
            "{tasks} task(s) at a time instead of {}: the limit of open files (ulimit -n) is low",
            options.threads
        );
    }
    let workshop = Workshop {
        app,
        app_name,
        combine: options.combine,
        open_max: read_max,
        fuse: Fuse::new(options.die_before_rename),
        noted: Mutex::default(),
        inputs: Mutex::default(),
    };
    let worker = Worker { workshop, options, over: AtomicBool::new(false), missed: AtomicU64::new(0) };
    let worker = Arc::new(worker);
    futures::future::try_join_all((0..tasks.get()).map(|_| Arc::clone(&worker).work())).await.map(drop)
}

struct Worker {
    workshop: Workshop,
    options: Options,
    /// Whether one of its hands knows that the job is over. Then the others need not find the coordinator, which may
    /// have gone.
    over: AtomicBool,
    /// The last job whose files were not found.
    missed: AtomicU64,
}

/// How a connection ended.
enum End {
    /// The job is done.
    Done,
    /// The coordinator has gone.
    Lost,
}

impl Worker {
    /// One hand of the worker: one connection, one task at a time.
    async fn work(self: Arc<Self>) -> Result<()> {
        let mut known = false;
        // Done, but not reported yet: the coordinator may come back and would have it done again.
        let mut unsent = None;
        while let Some(client) = self.find_coordinator(known).await? {
            known = true;
            match self.serve(&client, &mut unsent).await? {
                End::Done => {
                    self.over.store(true, Ordering::Relaxed);
                    return Ok(());
                }
                // The usual end: it goes when the job is done. Who wants to wait for a successor says so.
                End::Lost if self.options.retry.is_zero() => return Ok(()),
                End::Lost => {}
            }
        }
        Ok(())
    }

    /// Connects; `None` if there has been a coordinator, for this hand or another, and it has ended its job.
    async fn find_coordinator(&self, known: bool) -> Result<Option<CoordinatorClient>> {
        let address = &self.options.coordinator;
        let deadline = Instant::now() + self.options.retry;
        loop {
            let error = match connect(address).await {
                Ok(wire) => return Ok(Some(client_of(wire))),
                Err(error) => error,
            };
            if self.over.load(Ordering::Relaxed) {
                return Ok(None);
            }
            // However long one waits, it will not become one.
            if error.kind() == ErrorKind::InvalidData {
                bail!("no coordinator at {address}: {error}");
            }
            // One that was killed leaves its socket behind; one that has ended removes it.
            if known && error.kind() == ErrorKind::NotFound {
                return Ok(None);
            }
            if Instant::now() >= deadline {
                bail!("no coordinator at {address}: {error}{}", self.advice());
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// What to do if there is no coordinator.
    fn advice(&self) -> String {
        let begin = match self.options.coordinator {
            Address::Unix(_) => "start `mrcoordinator FILE...` in this directory",
            Address::Tcp(_) => "start `mrcoordinator --listen ADDRESS FILE...` there",
        };
        match self.options.retry.as_secs_f64() {
            0.0 => format!("\n  {begin} first, or have the worker wait for it: --retry SECONDS"),
            waited => format!(" (looked for {waited} s)\n  {begin}"),
        }
    }

    // lab: 1
    /// Asks for work, does it, reports it, and asks again (§3.1), until the coordinator says that the job
    /// is over, or its connection ends. A report that could not be handed in stays in `unsent`, and is what the next
    /// connection begins with. A task that cannot be done, or a job that has failed, is an error with the reason.
    async fn serve(self: &Arc<Self>, client: &CoordinatorClient, unsent: &mut Option<Report>) -> Result<End> {
        loop {
            if let Some(report) = unsent.clone() {
                if client.report(patient(), report).await.is_err() {
                    return Ok(End::Lost);
                }
                if let Some(Report { result: Err(reason), .. }) = unsent.take() {
                    bail!("{reason}");
                }
            }
            match client.ask(patient()).await {
                Ok(Order::Run(order)) => *unsent = self.do_task(order).await?,
                Ok(Order::Wait) => {}
                Ok(Order::Exit { failure: None }) => return Ok(End::Done),
                Ok(Order::Exit { failure: Some(reason) }) => bail!("the job has failed: {reason}"),
                Err(_) => return Ok(End::Lost),
            }
        }
    }

    // lab: 1
    /// Has the task done by `Workshop::run`, on a thread where it may block, and says how it ended; `None`
    /// if its job is over, so that nobody wants to know. A panic of the application would come back on every worker,
    /// so it is the report's error, like any other.
    async fn do_task(self: &Arc<Self>, order: TaskOrder) -> Result<Option<Report>> {
        let worker = Arc::clone(self);
        let (job, task) = (order.job, order.task);
        let Some(place) = self.workplace(job)? else { return Ok(None) };
        let there = place.clone();
        let work = move || panic::catch_unwind(AssertUnwindSafe(|| worker.workshop.run(&order, &there)));
        let ended = tokio::task::spawn_blocking(work).await.context("a task ended by itself")?;
        let result =
            ended.unwrap_or_else(|panic| Err(anyhow!("the application panicked: {}", panic_text(&*panic))));
        if result.is_err() && !place.exists() {
            return Ok(None);
        }
        Ok(Some(Report { job, task, result: result.map_err(|error| format!("{task:?}: {error:#}")) }))
    }

    /// Where the files of this job are: here, or next to its coordinator's socket. `None` if the job may have ended a
    /// moment ago.
    fn workplace(&self, job: u64) -> Result<Option<Workplace>> {
        let next_to_socket = match &self.options.coordinator {
            Address::Unix(socket) => socket.parent(),
            Address::Tcp(_) => None,
        };
        let folders = [Some(Path::new("")), next_to_socket].into_iter().flatten();
        let place = folders.map(|folder| Workplace::of(folder, job)).find(Workplace::exists);
        let is_strange = place.is_none() && self.missed.swap(job, Ordering::Relaxed) == job;
        ensure!(!is_strange, "this job is at work in another directory: start the worker there");
        // A worker with another application leaves, so that its task goes to another worker. An I/O
        // error recurs in the task, and is reported from there.
        if let Some(Ok(Some(mismatch))) =
            place.as_ref().map(|place| self.workshop.application_mismatch(place))
        {
            bail!(mismatch);
        }
        Ok(place)
    }
}

/// Connects to a coordinator, to speak with it directly.
///
/// # Errors
/// If there is none.
pub async fn client(address: &Address) -> std::io::Result<CoordinatorClient> {
    connect(address).await.map(client_of)
}

fn client_of(wire: Box<dyn Wire>) -> CoordinatorClient {
    let NewClient { client, dispatch } =
        CoordinatorClient::new(client::Config::default(), transport(wire, REPLY, REQUEST));
    // It ends when the connection does, and the calls under way with it: they tell.
    drop(tokio::spawn(dispatch));
    client
}

fn patient() -> context::Context {
    let mut context = context::current();
    context.deadline = std::time::Instant::now() + CALL_TIME_MAX;
    context
}

// lab: 1, helper
/// What a panic says.
fn panic_text(panic: &(dyn Any + Send)) -> &str {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("without a message")
}

#[cfg(test)]
#[path = "worker_tests.rs"]
mod tests;
