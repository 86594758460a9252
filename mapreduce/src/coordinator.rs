//! The coordinator, which wraps the scheduler with a clock, a lock and a socket.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    num::{NonZeroU32, NonZeroU64},
    path::PathBuf,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use anyhow::{Result, bail};
use futures::StreamExt;
use tarpc::server::{BaseChannel, Channel};
use tokio::{sync::watch, time::Instant};

use crate::{
    Address, Assignment, Scheduler, Settings, Summary, Task, WorkerId, descriptors,
    greeting::{self, ProcessId},
    input,
    job::Job,
    journal::{Event, Journal},
    progress::{Progress, Snapshot},
    rpc::{Coordinator, Order, Report},
    signals::Interruption,
    transport::{Listener, REPLY, REQUEST, Wire, transport},
    workplace::{self, Held, Workplace},
};

#[cfg(test)]
mod tests;

/// How long the coordinator waits, after the job has ended, for workers that have not learned of
/// the end yet.
const GRACE_MAX: Duration = Duration::from_secs(1);
/// The longest time that a worker's request for a task goes unanswered.
const WAIT_MAX: Duration = Duration::from_secs(5);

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
    /// The file in which to log which worker was given which task.
    pub journal: Option<PathBuf>,
    /// The number of workers to tell about the end of the job, including any that connect late.
    pub workers: usize,
}

/// Runs the job. Returns when the job is done and all workers have learned that, or have had a
/// second to learn it.
///
/// # Errors
/// Fails if the job cannot start, or if a worker reports that a task cannot be done. No results are
/// left in that case.
pub async fn run(options: Options) -> Result<Summary> {
    let interruption = Interruption::expected();
    let _lock = workplace::lock_directory()?;
    let job = Job::plan(&options)?;
    let held = Held::begin(job.number)?;
    let listener = Listener::bind(&options.listen, &held.place).await?;
    let journal = Journal::open(options.journal.as_deref())?;
    // This call fails if the checkpoint cannot be written. It comes after all other checks, so that
    // no file is removed for a job that is then refused.
    let done = job.begin(&held.place)?;
    if options.listen != *listener.address() {
        eprintln!("listening on {}", listener.address());
    }
    if let (None, Some(advice)) = (options.split_bytes, input::advice(&job.plan.inputs)) {
        eprintln!("note: {advice}");
    }
    let service = Arc::new(Service::new(job, done, held.place.clone(), options.settings, journal));
    {
        let mut workers = pin!(service.accept_workers(&listener, descriptors::connections_max()));
        tokio::select! {
            never = &mut workers => match never {},
            () = service.show_progress_until_job_ends() => {}
            () = interruption.comes() => service.end(End::Failed("interrupted".into())),
        }
        tokio::select! {
            // Accept connections first, so that no worker that has already connected is missed.
            biased;
            never = &mut workers => match never {},
            _ = tokio::time::timeout(GRACE_MAX, service.until_all_workers_left(options.workers)) => {}
        }
    }
    drop(listener);
    let end = service.state().end.clone();
    service.job.clean_up(held, end == End::Done, options.keep)?;
    match end {
        End::Failed(reason) => bail!(reason),
        _ => Ok(service.summary()),
    }
}

/// Whether a job is over, and how it ended.
#[derive(Clone, Debug, PartialEq, Eq)]
enum End {
    Running,
    Done,
    Failed(String),
}

/// The state shared by all worker connections. The lock is held only briefly, and never across an
/// await.
struct Service {
    job: Job,
    place: Workplace,
    start: Instant,
    state: Mutex<State>,
    /// Notifies the async tasks that wait for a change of `state`.
    changes: watch::Sender<u64>,
    journal: Journal,
}

struct State {
    scheduler: Scheduler,
    end: End,
    /// The number of open connections.
    connections: usize,
    /// Every worker process seen so far, with its number of connections: one per thread, or zero if
    /// it has left.
    workers: BTreeMap<ProcessId, usize>,
    next_worker: WorkerId,
    /// When the first worker connected.
    first_seen: Option<Instant>,
    /// Bytes of input whose map tasks are done. `mapped_before` is the part that was done under an
    /// earlier coordinator.
    mapped: u64,
    mapped_before: u64,
    seconds: f64,
    intermediate_bytes: u64,
    output_bytes: u64,
}

impl Service {
    fn new(
        job: Job,
        done: Vec<Task>,
        place: Workplace,
        settings: Settings,
        journal: Journal,
    ) -> Self {
        let mut scheduler = Scheduler::new(job.maps(), job.plan.reduces, settings);
        for task in &done {
            scheduler.report(*task, Duration::ZERO);
        }
        let state = State {
            end: if scheduler.is_done() { End::Done } else { End::Running },
            scheduler,
            connections: 0,
            workers: BTreeMap::new(),
            next_worker: 0,
            first_seen: None,
            mapped: job.mapped_bytes(&done),
            mapped_before: job.mapped_bytes(&done),
            seconds: 0.0,
            intermediate_bytes: 0,
            output_bytes: 0,
        };
        journal.note(None, Event::Began { maps: job.maps(), reduces: job.plan.reduces, done });
        let (start, state, changes) = (Instant::now(), Mutex::new(state), watch::Sender::new(0));
        Self { job, place, start, state, changes, journal }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the async tasks that wait for a change of the state.
    fn notify_state_changed(&self) {
        self.changes.send_modify(|count| *count = count.wrapping_add(1));
    }

    async fn accept_workers(
        self: &Arc<Self>,
        listener: &Listener,
        connections_max: usize,
    ) -> Infallible {
        let mut changes = self.changes.subscribe();
        loop {
            // If workers took all file descriptors, the checkpoint could not be written, so
            // additional workers have to wait.
            while self.state().connections >= connections_max {
                changes.changed().await.ok();
            }
            let wire = listener.next_worker().await;
            self.state().connections += 1;
            drop(tokio::spawn(Arc::clone(self).receive(wire)));
        }
    }

    /// Serves a connection if the peer identifies itself as a worker.
    async fn receive(self: Arc<Self>, mut wire: Box<dyn Wire>) {
        if let Ok(process) = greeting::exchange(&mut wire).await {
            self.serve_worker(process, wire).await;
        }
        self.state().connections -= 1;
        self.notify_state_changed();
    }

    /// Serves one worker until it disconnects. A closed connection means that the worker is gone,
    /// so there is no need to wait for the ten-second timeout.
    async fn serve_worker(self: &Arc<Self>, process: ProcessId, wire: Box<dyn Wire>) {
        let worker = {
            let mut state = self.state();
            *state.workers.entry(process).or_default() += 1;
            state.first_seen.get_or_insert_with(Instant::now);
            state.next_worker += 1;
            state.next_worker
        };
        self.notify_state_changed();
        let handler = WorkerRpcHandler { service: Arc::clone(self), worker, process };
        let requests =
            BaseChannel::with_defaults(transport(wire, REQUEST, REPLY)).execute(handler.serve());
        let requests = requests.map(|request| drop(tokio::spawn(request)));
        let has_asked = requests.count().await > 0;
        let mut state = self.state();
        let threads = state.workers.entry(process).or_default();
        *threads -= 1;
        if *threads == 0 {
            self.journal.note(Some(process.number()), Event::Left);
        }
        // A worker that has never sent a request has no task.
        if has_asked {
            state.scheduler.forget(worker);
        }
    }

    /// Ends the job, unless it has ended already.
    fn end(&self, end: End) {
        let mut state = self.state();
        if state.end == End::Running {
            state.end = end;
            state.seconds = self.start.elapsed().as_secs_f64();
        }
        drop(state);
        self.notify_state_changed();
    }

    /// Shows the job's progress until the job is over.
    async fn show_progress_until_job_ends(&self) {
        let mut changes = self.changes.subscribe();
        let mut progress = Progress::new();
        loop {
            let (snapshot, is_over) = {
                let state = self.state();
                (self.progress_snapshot(&state), state.end != End::Running)
            };
            progress.show(&snapshot);
            if is_over || changes.changed().await.is_err() {
                return progress.close();
            }
        }
    }

    /// Waits until `expected` workers have connected and all workers have disconnected. A worker
    /// disconnects when it learns that the job is over.
    async fn until_all_workers_left(&self, expected: usize) {
        let mut changes = self.changes.subscribe();
        loop {
            // Let the accept loop admit workers that have connected in the meantime.
            tokio::task::yield_now().await;
            let all_left = {
                let state = self.state();
                state.connections == 0 && state.workers.len() >= expected
            };
            if all_left || changes.changed().await.is_err() {
                return;
            }
        }
    }

    fn progress_snapshot(&self, state: &State) -> Snapshot {
        Snapshot {
            maps: (state.scheduler.map_progress(), self.job.maps() as usize),
            reduces: (state.scheduler.reduce_progress(), self.job.plan.reduces as usize),
            workers: state.workers.values().filter(|threads| **threads > 0).count(),
            threads: state.workers.values().sum(),
            counts: state.scheduler.counts(),
            mapped: state.mapped,
            mapped_now: state.mapped - state.mapped_before,
            input: self.job.input_bytes(),
            seconds: state.first_seen.map_or(0.0, |since| since.elapsed().as_secs_f64()),
        }
    }

    fn summary(&self) -> Summary {
        let state = self.state();
        Summary {
            maps: self.job.maps() as usize,
            reduces: self.job.plan.reduces as usize,
            counts: state.scheduler.counts(),
            seconds: state.seconds,
            input_bytes: self.job.input_bytes(),
            intermediate_bytes: state.intermediate_bytes,
            output_bytes: state.output_bytes,
        }
    }

    // lab: 1
    /// Returns the next order for `worker`: a task that the [`Scheduler`] assigns, or the order to
    /// exit once the job has ended. While there is nothing to do, this waits for a change or for
    /// the next deadline. After `WAIT_MAX` it tells the worker to wait, and the worker asks again.
    /// After assigning a task, it must notify everything that waits for a change
    /// (`Service::notify_state_changed`). The scheduler's time is the time elapsed since `start`.
    async fn order(&self, worker: WorkerId) -> Order {
        let latest = Instant::now() + WAIT_MAX;
        loop {
            // Subscribe before reading the state, so that no change in between is missed.
            let mut changes = self.changes.subscribe();
            let deadline = {
                let mut state = self.state();
                match &state.end {
                    End::Running => {}
                    End::Done => return Order::Exit { failure: None },
                    End::Failed(reason) => return Order::Exit { failure: Some(reason.clone()) },
                }
                let now = self.start.elapsed();
                if let Assignment::Run(task) = state.scheduler.assign(worker, now) {
                    drop(state);
                    self.notify_state_changed();
                    return Order::Run(self.job.order(task));
                }
                state.scheduler.next_deadline(now).map(|at| self.start + at)
            };
            let until = deadline.unwrap_or(latest).min(latest);
            if tokio::time::timeout_at(until, changes.changed()).await.is_err() && until == latest {
                return Order::Wait;
            }
        }
    }

    // lab: 1
    /// Handles a worker's report, ignoring reports for other jobs. A report that is new to the
    /// [`Scheduler`] adds to the bytes written and is saved (`Job::save`). When all tasks are done,
    /// the job ends (`Service::end`). A failed task also ends the job, with the reason, unless
    /// another worker has already completed it.
    fn take_report(&self, report: Report) {
        if report.job != self.job.number {
            return;
        }
        let mut state = self.state();
        let end = match report.result {
            Ok(bytes) if state.scheduler.report(report.task, self.start.elapsed()) => {
                match report.task {
                    Task::Map(_) => state.intermediate_bytes += bytes,
                    Task::Reduce(_) => state.output_bytes += bytes,
                }
                state.mapped += self.job.mapped_bytes(&[report.task]);
                match self.job.save(|| state.scheduler.done(), &self.place) {
                    Err(error) => End::Failed(format!("{error:#}")),
                    Ok(()) if state.scheduler.is_done() => End::Done,
                    Ok(()) => End::Running,
                }
            }
            Err(reason) if !state.scheduler.done().contains(&report.task) => End::Failed(reason),
            // Another worker has already completed the task.
            _ => return,
        };
        drop(state);
        self.end(end);
    }
}

/// The RPC handler for one worker. It logs assignments and reports in the journal.
#[derive(Clone)]
struct WorkerRpcHandler {
    service: Arc<Service>,
    worker: WorkerId,
    process: ProcessId,
}

impl WorkerRpcHandler {
    /// Records an event of this worker in the journal.
    fn record_in_journal(&self, event: Event) {
        self.service.journal.note(Some(self.process.number()), event);
    }
}

impl Coordinator for WorkerRpcHandler {
    async fn ask(self, _: tarpc::context::Context) -> Order {
        let order = self.service.order(self.worker).await;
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
        self.service.take_report(report);
    }
}
