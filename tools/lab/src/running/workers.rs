//! Executes runs in parallel, and handles their completion and interruption.

use std::{
    collections::BTreeMap,
    io,
    num::NonZeroU64,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use run_protocol::Clock;
use runner::{
    child::SectionEventCallback,
    exit::{FAILED, PASSED},
    output::print_note,
    signals::TerminationSignals,
};
use tokio::{
    runtime::{Builder, Runtime},
    sync::mpsc,
    task::JoinSet,
    time::{Instant, sleep_until, timeout},
};

use crate::{
    explaining::last_screen::FailedRuns,
    formats::writers::new_reporter,
    running::{
        attempt::execute_job,
        extra_tests::{self, ExtraTestResults},
        plan::{Job, Plan, Queue},
        report::{JobOutcome, Reporter, Totals, WorkerEvent},
        saved_results::ResultSaver,
        session::JobContext,
        smallest,
    },
};

/// The capacity of the channel from the workers to the reporter. If nobody reads the report (as in
/// `lab test | less`), the channel fills up and new runs wait. Runs in progress are still
/// supervised, because one run never sends this many events.
const EVENT_CHANNEL_CAPACITY: usize = 1024;
/// Runs are separate processes, so a few threads are enough to watch them.
const THREADS_MAX: usize = 4;

/// Executes all runs of `plan`, reports them, and returns the exit status.
pub(crate) fn run(plan: Plan) -> io::Result<u8> {
    warn_about_machine_and_build(&plan);
    new_runtime(plan.jobs.get())?.block_on(run_plan(plan))
}

/// Creates the runtime that supervises up to `jobs` parallel runs.
pub(crate) fn new_runtime(jobs: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread().worker_threads(jobs.min(THREADS_MAX)).enable_all().build()
}

/// Prints a warning for each reason why the runs of `plan` may not show what the user expects.
pub(crate) fn warn_about_machine_and_build(plan: &Plan) {
    if let Some(warning) = machine_limitation_warning(plan) {
        print_note(&format!("warning: {warning}"));
    }
    for suite in plan.suites() {
        if let Some(source) = suite.source_changed_since_build() {
            let (name, source) = (&suite.name, source.display());
            print_note(&format!(
                "warning: {name} is older than {source}; to rebuild it: cargo build --workspace --bin {name}"
            ));
        }
    }
}

/// Returns a warning about a limitation of this machine, if there is one.
fn machine_limitation_warning(plan: &Plan) -> Option<&'static str> {
    match plan.clock {
        // The course's tests print exactly this message.
        Clock::Real if std::thread::available_parallelism().is_ok_and(|cpus| cpus.get() == 1) => {
            Some("only one CPU, which may conceal locking bugs")
        }
        Clock::Virtual if !plan.seed_controls_all_randomness() => Some(
            "on this system, the seed does not control hash map order or rand::rng(); use --check-determinism to see whether your runs are affected",
        ),
        _ => None,
    }
}

/// Starts the workers, reports the results of their runs, and returns the exit status.
async fn run_plan(plan: Plan) -> io::Result<u8> {
    // Install the handlers before the first run, so that `collect_results` handles Ctrl-C and the
    // runs are ended too.
    let mut signals = TerminationSignals::new()?;
    let session = Arc::new(JobContext::new(plan)?);
    let mut totals = Totals::new(&session.plan);
    let mut reporter = new_reporter(&session.plan);
    reporter.start(&session.plan)?;
    let (events, receiver) = mpsc::channel(EVENT_CHANNEL_CAPACITY);
    let mut workers = start_workers(&session, &events, reporter.needs_progress_events());
    drop(events);
    let collected =
        collect_results(receiver, &session.plan, &mut signals, reporter.as_mut(), &mut totals)
            .await;
    // Runs in progress are no longer needed. Dropping a run kills its process group.
    workers.shutdown().await;
    let (beyond, failed) = collected?;
    totals.beyond = beyond.summary_text(&session.plan, totals.exit_code() == PASSED);
    if session.plan.explains_one_failure && totals.interrupted.is_none() {
        let screen =
            failed.into_last_screen(&totals.final_counts(), &session, &mut signals).await?;
        totals.beyond += &screen.text;
        totals.has_last_screen = !screen.text.is_empty();
        totals.faults += u64::from(screen.has_found_fault);
    }
    if let Some(job) = reporter.unexplained_run().filter(|_| totals.interrupted.is_none()) {
        totals.beyond +=
            &smallest::find_needed_faults(&job, session.plan.jobs.get(), &mut signals).await?;
    }
    let first = totals
        .first
        .filter(|_| session.plan.is_text_report_of_many_runs() && totals.interrupted.is_none());
    if let Some(job) = first {
        totals.beyond =
            smallest::shrink_failed_run(&job, session.plan.jobs.get(), &mut signals).await?;
    }
    reporter.on_all_runs_over(&totals)?;
    Ok(totals.exit_code())
}

/// Executes the runs of `plan` without reporting them, and passes them to `on_finished` in the
/// plan's order, up to the first that fails. The later runs are abandoned.
pub(crate) async fn run_until_first_failure(
    plan: Plan,
    mut on_finished: impl FnMut(Job, JobOutcome),
) -> io::Result<()> {
    let session = Arc::new(JobContext::until_first_failure(plan)?);
    let (events, mut receiver) = mpsc::channel(EVENT_CHANNEL_CAPACITY);
    let mut workers = start_workers(&session, &events, false);
    drop(events);
    let mut finished = BTreeMap::new();
    for index in 0..session.plan.len() {
        let (job, outcome) = loop {
            if let Some(run) = finished.remove(&index) {
                break run;
            }
            match receiver.recv().await {
                Some(WorkerEvent::Finished(job, run)) => finished.insert(job.index, (job, *run)),
                // A run is left out only after an earlier one has hung, which ends this loop.
                Some(_) => continue,
                None => return Err(io::Error::other("the test framework has lost a run")),
            };
        };
        let has_failed = !outcome.passed();
        on_finished(job, outcome);
        if has_failed {
            break;
        }
    }
    workers.shutdown().await;
    Ok(())
}

/// Starts as many workers as runs may execute in parallel. Each worker takes the next job when it
/// has finished one. A run that is exempt from this limit gets its own worker.
fn start_workers(
    session: &Arc<JobContext>,
    events: &mpsc::Sender<WorkerEvent>,
    steps: bool,
) -> JoinSet<()> {
    let plan = &session.plan;
    let worker = || Worker { session: Arc::clone(session), events: events.clone(), steps };
    let workers = (plan.jobs.get() as u64).min(plan.len());
    let mut all = JoinSet::new();
    let mut serve = |queue| {
        let next = Arc::new(AtomicU64::new(0));
        for _ in 0..workers {
            all.spawn(worker().run_jobs(queue, Arc::clone(&next)));
        }
    };
    serve(Queue::Ordinary);
    if plan.runs == NonZeroU64::MIN {
        serve(Queue::MostlyAsleep);
        let unlimited = (0..plan.len())
            .filter_map(|index| plan.job_at(index))
            .filter(|job| plan.queue_of(job).is_none());
        for job in unlimited {
            let worker = worker();
            all.spawn(async move {
                worker.run(job).await;
            });
        }
    }
    all
}

/// Executes runs and reports them.
struct Worker {
    session: Arc<JobContext>,
    events: mpsc::Sender<WorkerEvent>,
    steps: bool,
}

impl Worker {
    /// Executes the jobs of `queue` in turn, until none is left or the event channel is closed.
    async fn run_jobs(self, queue: Queue, next: Arc<AtomicU64>) {
        while let Some(job) = self.session.plan.job_at(next.fetch_add(1, Ordering::Relaxed)) {
            if self.session.plan.queue_of(&job) == Some(queue) && !self.run(job).await {
                break;
            }
        }
    }

    /// Executes `job` and sends its result. Returns false if the event channel is closed, so that
    /// the worker should stop.
    async fn run(&self, job: Job) -> bool {
        let session = &*self.session;
        let is_requested = session.plan.is_requested(&job);
        let live = (self.steps && is_requested)
            .then(|| section_event_forwarder(job.index, self.events.clone()));
        let finished = async {
            let outcome = execute_job(session, &job, live.as_deref()).await;
            session.has_failure.fetch_or(is_requested && !outcome.passed(), Ordering::Relaxed);
            WorkerEvent::Finished(job, Box::new(outcome))
        };
        let event = if session.hangs.should_skip(&job) {
            WorkerEvent::LeftOut(job)
        } else if !is_requested && session.has_failure.load(Ordering::Relaxed) {
            let limited = timeout(extra_tests::RUN_TIME_MAX_AFTER_FAILURE, finished);
            limited.await.unwrap_or(WorkerEvent::Abandoned(job))
        } else {
            finished.await
        };
        self.events.send(event).await.is_ok()
    }
}

/// Returns a callback that sends an event to the reporter whenever a section of the run begins or
/// ends.
fn section_event_forwarder(
    index: u64,
    events: mpsc::Sender<WorkerEvent>,
) -> Box<SectionEventCallback> {
    Box::new(move |step| {
        let events = events.clone();
        // Ignore a send error, because a closed channel means that the run is about to be killed.
        Box::pin(async move { drop(events.send(WorkerEvent::Step(index, Box::new(step))).await) })
    })
}

/// Processes events until all workers are done, a signal arrives, or the report cannot be written.
/// The unrequested extra tests continue briefly after the others, unless the solution is
/// unimplemented, the machine is at fault, or the cause of a failure is already evident.
async fn collect_results(
    mut events: mpsc::Receiver<WorkerEvent>,
    plan: &Plan,
    signals: &mut TerminationSignals,
    reporter: &mut dyn Reporter,
    totals: &mut Totals,
) -> io::Result<(ExtraTestResults, FailedRuns)> {
    let (mut beyond, mut failed) = (ExtraTestResults::default(), FailedRuns::default());
    let mut extra_deadline = None;
    let saver = ResultSaver::new(plan);
    while !totals.are_all_runs_over()
        || totals.exit_code() == PASSED
        || (totals.exit_code() == FAILED && !failed.has_evident_cause(plan))
    {
        if totals.are_all_runs_over() && extra_deadline.is_none() {
            extra_deadline = Some(
                Instant::now() + extra_tests::extra_tests_time_limit(totals.exit_code() == PASSED),
            );
        }
        let end = extra_deadline.filter(|_| beyond.each_test_ran_at_least_once(plan.beyond.len()));
        tokio::select! {
            () = sleep_until(end.unwrap_or_else(Instant::now)), if end.is_some() => break,
            code = signals.next() => {
                // A signal counts as an interruption only if requested runs are still unfinished.
                totals.interrupted = (!totals.are_all_runs_over()).then_some(code);
                break;
            }
            event = events.recv() => match event {
                None => break,
                Some(WorkerEvent::Step(index, step)) => reporter.on_run_progress(index, *step)?,
                Some(WorkerEvent::LeftOut(job)) if !plan.is_requested(&job) => beyond.add_abandoned(&job),
                Some(WorkerEvent::LeftOut(job)) => {
                    totals.record_left_out_run(&job);
                    reporter.on_run_left_out(totals);
                }
                Some(WorkerEvent::Abandoned(job)) => beyond.add_abandoned(&job),
                Some(WorkerEvent::Finished(job, outcome)) if plan.is_requested(&job) => {
                    failed.add(&job, &outcome);
                    totals.record_run(&job, &outcome);
                    saver.save(plan, &job, &outcome);
                    reporter.on_run_finished(&job, *outcome, totals)?;
                }
                Some(WorkerEvent::Finished(job, outcome)) => {
                    failed.add(&job, &outcome);
                    saver.save(plan, &job, &outcome);
                    beyond.add(&job, &outcome);
                }
            },
        }
    }
    Ok((beyond, failed))
}
