//! The coordinator's process: it prepares the job, passes the workers' RPCs to the [`Service`],
//! shows the progress, and cleans up.

use std::{
    convert::Infallible,
    num::{NonZeroU32, NonZeroU64},
    path::PathBuf,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Result, bail};
use futures::StreamExt;
use tarpc::server::{BaseChannel, Channel};

use crate::{
    Address, Settings, Summary, Task, WorkerId,
    coordinator::{End, Service},
    descriptors,
    greeting::{self, ProcessId},
    input,
    job::Job,
    journal::{Event, Journal},
    progress::Progress,
    rpc::{Coordinator, Order, Report},
    signals::Interruption,
    statistics,
    transport::{Listener, REPLY, REQUEST, Wire, transport},
    workplace::{self, Held, Workplace},
};

/// How long the coordinator waits, after the job has ended, for workers that have not learned of
/// the end yet.
pub(crate) const GRACE_MAX: Duration = Duration::from_secs(1);

/// The coordinator's command-line options.
#[derive(Clone, Debug)]
pub struct Options {
    /// The input files.
    pub files: Vec<PathBuf>,
    /// The number of reduce tasks.
    pub reduces: NonZeroU32,
    /// Where to listen.
    pub listen: Address,
    /// The maximum input size of one map task, or `None` to map whole files.
    pub split_bytes: Option<NonZeroU64>,
    /// The file in which to save the job's progress.
    pub checkpoint: Option<PathBuf>,
    /// When to give a task to another worker.
    pub settings: Settings,
    /// Whether to keep the intermediate files when the job is done.
    pub keep: bool,
    /// Whether to delete the results that exist in the working directory, instead of failing.
    pub overwrite: bool,
    /// The file in which to log which worker was given which task.
    pub journal: Option<PathBuf>,
    /// The number of workers to tell about the end of the job, including any that connect late.
    pub workers: usize,
    /// Whether to accept workers whose executables differ from that of the job's first worker.
    pub mix_builds: bool,
}

/// Runs the job. Returns when the job is done and all workers have learned that, or have had a
/// second to learn it.
///
/// # Errors
/// Fails if the job cannot start, for example because results exist, or if a worker reports that a
/// task cannot be done.
///
/// # Cancel safety
/// Dropping the future abandons the job, and may leave its files behind. Connected workers are served
/// until the runtime ends, so end it before you run another job in the same directory.
pub async fn run(options: Options) -> Result<Summary> {
    let interruption = Interruption::expected();
    let _lock = workplace::lock_directory()?;
    let job = Job::plan(&options)?;
    let held = Held::begin(job.number)?;
    let listener = Listener::bind(&options.listen, &held.place).await?;
    let journal = Journal::open(options.journal.as_deref())?;
    held.place.record_mixed_builds(options.mix_builds)?;
    // This call fails if the checkpoint cannot be written. It comes after all other checks, so that
    // no file is removed for a job that is then refused.
    let done = job.begin(&held.place)?;
    if options.listen != *listener.address() {
        eprintln!("listening on {}", listener.address());
    }
    if let (None, Some(advice)) = (options.split_bytes, input::advice(&job.plan.inputs)) {
        eprintln!("note: {advice}");
    }
    let server = Server::new(job, done, held.place.clone(), options.settings, journal);
    let service = &server.service;
    {
        let mut workers = pin!(server.accept_workers(&listener, descriptors::connections_max()));
        tokio::select! {
            never = &mut workers => match never {},
            () = server.show_progress_until_job_ends() => {}
            () = interruption.comes() => service.end(End::Failed("interrupted".into())),
        }
        tokio::select! {
            // Accept connections first, so that no worker that has already connected is missed.
            biased;
            never = &mut workers => match never {},
            _ = tokio::time::timeout(GRACE_MAX, server.until_all_workers_left(options.workers)) => {}
        }
    }
    drop(listener);
    let end = service.state().end.clone();
    service.job.clean_up(held, end == End::Done)?;
    match end {
        End::Failed(reason) => bail!(reason),
        _ => Ok(statistics::summary(&service.job, &service.state())),
    }
}

/// Connects workers to the service, and records what they do in the journal.
pub(crate) struct Server {
    pub(crate) service: Service,
    journal: Journal,
    /// The ID for the next connection. The scheduler treats each connection as one worker.
    next_worker: AtomicU64,
}

impl Server {
    pub(crate) fn new(
        job: Job,
        done: Vec<Task>,
        place: Workplace,
        settings: Settings,
        journal: Journal,
    ) -> Arc<Self> {
        let (maps, reduces) = (job.maps(), job.plan.reduces);
        let service = Service::new(job, &done, place, settings);
        journal.note(None, Event::Began { maps, reduces, done });
        Arc::new(Self { service, journal, next_worker: AtomicU64::new(1) })
    }

    /// Accepts connections, and serves each in its own async task.
    pub(crate) async fn accept_workers(
        self: &Arc<Self>,
        listener: &Listener,
        connections_max: usize,
    ) -> Infallible {
        let mut changes = self.service.changes.subscribe();
        loop {
            // If workers took all file descriptors, the checkpoint could not be written, so
            // additional workers have to wait.
            while self.service.state().statistics.connections >= connections_max {
                changes.changed().await.ok();
            }
            let wire = listener.next_worker().await;
            self.service.state().statistics.connections += 1;
            drop(tokio::spawn(Arc::clone(self).receive(wire)));
        }
    }

    /// Serves a connection if the peer identifies itself as a worker.
    pub(crate) async fn receive(self: Arc<Self>, mut wire: Box<dyn Wire>) {
        if let Ok(process) = greeting::exchange(&mut wire).await {
            self.serve_worker(process, wire).await;
        }
        self.service.state().statistics.connections -= 1;
        self.service.notify_state_changed();
    }

    /// Serves one worker until it disconnects.
    async fn serve_worker(self: &Arc<Self>, process: ProcessId, wire: Box<dyn Wire>) {
        let worker = self.next_worker.fetch_add(1, Ordering::Relaxed);
        self.service.state().statistics.add_thread(process);
        self.service.notify_state_changed();
        let handler = WorkerRpcHandler { server: Arc::clone(self), worker, process };
        let requests =
            BaseChannel::with_defaults(transport(wire, REQUEST, REPLY)).execute(handler.serve());
        let requests = requests.map(|request| drop(tokio::spawn(request)));
        let has_asked = requests.count().await > 0;
        if self.service.state().statistics.remove_thread(process) == 0 {
            self.journal.note(Some(process.number()), Event::Left);
        }
        // A worker that has never sent a request has no task.
        if has_asked {
            self.service.worker_disconnected(worker);
        }
    }

    /// Shows the job's progress until the job is over.
    async fn show_progress_until_job_ends(&self) {
        let mut changes = self.service.changes.subscribe();
        let mut progress = Progress::new();
        loop {
            let (snapshot, is_over) = {
                let state = self.service.state();
                (statistics::progress(&self.service.job, &state), state.end != End::Running)
            };
            progress.show(&snapshot);
            if is_over || changes.changed().await.is_err() {
                return progress.close();
            }
        }
    }

    /// Waits until `expected` workers have connected and all workers have disconnected. A worker
    /// disconnects when it learns that the job is over.
    pub(crate) async fn until_all_workers_left(&self, expected: usize) {
        let mut changes = self.service.changes.subscribe();
        loop {
            // Let the accept loop admit workers that have connected in the meantime.
            tokio::task::yield_now().await;
            let all_left = {
                let state = self.service.state();
                state.statistics.connections == 0 && state.statistics.workers_seen() >= expected
            };
            if all_left || changes.changed().await.is_err() {
                return;
            }
        }
    }
}

/// The RPC handler for one worker. It logs assignments and reports in the journal.
#[derive(Clone)]
struct WorkerRpcHandler {
    server: Arc<Server>,
    worker: WorkerId,
    process: ProcessId,
}

impl WorkerRpcHandler {
    /// Records an event of this worker in the journal.
    fn record_in_journal(&self, event: Event) {
        self.server.journal.note(Some(self.process.number()), event);
    }
}

impl Coordinator for WorkerRpcHandler {
    async fn ask(self, _: tarpc::context::Context) -> Order {
        let order = self.server.service.order(self.worker).await;
        if let Order::Run(order) = &order {
            self.record_in_journal(Event::Given(order.task));
        }
        order
    }

    async fn report(self, _: tarpc::context::Context, report: Report) {
        // Log the report first, so that its consequences follow it in the journal.
        self.record_in_journal(match &report.result {
            Ok(_) => Event::Reported(report.task),
            Err(reason) => Event::Failed(report.task, reason.clone()),
        });
        if !self.server.service.job.has_checkpoint() {
            return self.server.service.take_report(report);
        }
        // Only this worker waits for the disk. The runtime's thread serves the others.
        let taken = tokio::task::spawn_blocking(move || self.server.service.take_report(report));
        if let Err(error) = taken.await
            && let Ok(panic) = error.try_into_panic()
        {
            std::panic::resume_unwind(panic);
        }
    }
}
