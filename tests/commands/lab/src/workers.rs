//! Which runs go on at the same time, and how it all ends.

use std::{
    io,
    num::NonZeroU64,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use protocol::Clock;
use runner::{
    child::Live,
    exit::{FAILED, PASSED},
    output::note,
    signals::Signals,
};
use tokio::{runtime::Builder, sync::mpsc, task::JoinSet, time::Instant};

use super::{
    attempt::attempt,
    beyond::{self, Beyond},
    plan::{Job, Plan},
    report::{Event, Reporter, Totals},
    session::Session,
    smallest,
    writers::reporter,
};

/// Runs may be so far ahead of the report. If nobody reads it (`lab test | less`), new runs wait,
/// but those that go on are still listened to: a run never sends that many events.
const EVENTS_AHEAD_MAX: usize = 1024;
/// Runs are processes; to watch them takes little.
const THREADS_MAX: usize = 4;

/// Does all runs of `plan`, reports, and returns the exit code.
pub(super) fn run(plan: Plan) -> io::Result<u8> {
    if let Some(warning) = warning(&plan) {
        note(&format!("warning: {warning}"));
    }
    for suite in plan.suites() {
        if let Some(source) = suite.stale() {
            let (name, source) = (&suite.name, source.display());
            note(&format!(
                "warning: {name} is older than {source}; to test what you see: cargo build --workspace --bin {name}"
            ));
        }
    }
    let threads = plan.jobs.get().min(THREADS_MAX);
    let runtime = Builder::new_multi_thread().worker_threads(threads).enable_all().build()?;
    runtime.block_on(conduct(plan))
}

/// What this machine cannot do for the tests, if anything.
fn warning(plan: &Plan) -> Option<&'static str> {
    match plan.clock {
        // The original's words.
        Clock::Real if std::thread::available_parallelism().is_ok_and(|cpus| cpus.get() == 1) => {
            Some("only one CPU, which may conceal locking bugs")
        }
        Clock::Virtual if !plan.is_seedable() => Some(
            "hash maps and rand::rng() do not follow the seed on this system; --check-determinism shows it",
        ),
        _ => None,
    }
}

async fn conduct(plan: Plan) -> io::Result<u8> {
    // Before the first run: from here on Ctrl-C ends in `collect`, where the runs are ended as
    // well.
    let mut signals = Signals::new()?;
    let session = Arc::new(Session::new(plan)?);
    let mut totals = Totals::new(&session.plan);
    let mut reporter = reporter(&session.plan);
    reporter.start(&session.plan)?;
    let (events, receiver) = mpsc::channel(EVENTS_AHEAD_MAX);
    let mut workers = start_workers(&session, &events, reporter.wants_steps());
    drop(events);
    let collected = collect(receiver, &session.plan, &mut signals, reporter.as_mut(), &mut totals).await;
    // Whatever still goes on is not wanted any more. Dropping a run kills its process group.
    workers.shutdown().await;
    let beyond = collected?;
    totals.beyond = beyond.report(&session.plan, totals.code() == PASSED);
    let first = totals.first.filter(|_| session.plan.is_soak() && totals.interrupted.is_none());
    if let Some(job) = first {
        totals.beyond = smallest::cause(&job, session.plan.jobs.get(), &mut signals).await?;
    }
    reporter.close(&totals)?;
    Ok(totals.code())
}

/// One worker per run at the same time; each takes the next job when it is through with one. What
/// runs in addition to the others has a worker of its own.
fn start_workers(session: &Arc<Session>, events: &mpsc::Sender<Event>, steps: bool) -> JoinSet<()> {
    let (plan, next) = (&session.plan, Arc::new(AtomicU64::new(0)));
    let worker = || Worker { session: Arc::clone(session), events: events.clone(), steps };
    let workers = (plan.jobs.get() as u64).min(plan.len());
    let mut all: JoinSet<()> = (0..workers).map(|_| worker().work(Arc::clone(&next))).collect();
    if plan.runs == NonZeroU64::MIN {
        let additional =
            (0..plan.len()).filter_map(|index| plan.job(index)).filter(|job| plan.is_additional(job));
        for job in additional {
            let worker = worker();
            all.spawn(async move {
                worker.run(job).await;
            });
        }
    }
    all
}

/// Does runs, and reports them.
struct Worker {
    session: Arc<Session>,
    events: mpsc::Sender<Event>,
    steps: bool,
}

impl Worker {
    /// Does one run after the other, until there is none or nobody listens.
    async fn work(self, next: Arc<AtomicU64>) {
        while let Some(job) = self.session.plan.job(next.fetch_add(1, Ordering::Relaxed)) {
            if !self.session.plan.is_additional(&job) && !self.run(job).await {
                break;
            }
        }
    }

    /// Does this run, and returns whether anybody listens.
    async fn run(&self, job: Job) -> bool {
        let event = if self.session.hangs.give_up(&job) {
            Event::LeftOut(job)
        } else {
            let steps = self.steps && self.session.plan.is_asked(&job);
            let live = steps.then(|| live(job.index, self.events.clone()));
            Event::Finished(job, Box::new(attempt(&self.session, &job, live.as_deref()).await))
        };
        self.events.send(event).await.is_ok()
    }
}

/// Passes the steps of a run on.
fn live(index: u64, events: mpsc::Sender<Event>) -> Box<Live> {
    Box::new(move |step| {
        let events = events.clone();
        // If nobody listens any more, the run is about to be killed.
        Box::pin(async move { drop(events.send(Event::Step(index, Box::new(step))).await) })
    })
}

/// Takes in events until all workers are done, or a signal comes, or the report cannot be written.
/// What nobody has asked for goes on for a little while after the rest, unless something is not
/// written yet, or the machine is at fault.
async fn collect(
    mut events: mpsc::Receiver<Event>,
    plan: &Plan,
    signals: &mut Signals,
    reporter: &mut dyn Reporter,
    totals: &mut Totals,
) -> io::Result<Beyond> {
    let mut beyond = Beyond::default();
    let mut latest = None;
    while !totals.are_complete() || (matches!(totals.code(), PASSED | FAILED) && !totals.is_unwritten) {
        if totals.are_complete() && latest.is_none() {
            latest = Some(Instant::now() + beyond::time_max(totals.code() == PASSED));
        }
        if latest.is_some_and(|latest| latest <= Instant::now()) && beyond.has_all(plan.beyond.len()) {
            break;
        }
        tokio::select! {
            code = signals.next() => {
                // The result is known: it stands.
                totals.interrupted = (!totals.are_complete()).then_some(code);
                break;
            }
            event = events.recv() => match event {
                None => break,
                Some(Event::Step(index, step)) => reporter.step(index, *step)?,
                Some(Event::LeftOut(job)) => {
                    totals.leave_out(&job);
                    reporter.left_out(totals);
                }
                Some(Event::Finished(job, outcome)) if plan.is_asked(&job) => {
                    totals.add(&job, &outcome);
                    reporter.finished(&job, *outcome, totals)?;
                }
                Some(Event::Finished(job, outcome)) => beyond.add(&job, *outcome),
            },
        }
    }
    Ok(beyond)
}
