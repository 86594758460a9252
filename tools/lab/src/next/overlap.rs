//! Runs the tests of real processes together, also those of later milestones.
//!
//! Such a test mostly waits for a task's timeout, so all of them take little longer than the
//! longest. The milestones are still checked in order, and take their results from here.

use std::{
    collections::VecDeque,
    fs, io,
    time::{Duration, Instant},
};

use run_protocol::TestCase;
use tokio::{task::JoinSet, time::sleep_until};

use super::{requirements::is_tolerated, status_line::StatusLine};
use crate::running::{
    attempt::execute_job,
    plan::{Job, Plan, cpu_core_count},
    report::JobOutcome,
    session::JobContext,
};

/// The time between the starts of two runs that are not needed yet. A run needs the CPU mostly at
/// its start.
const START_INTERVAL: Duration = Duration::from_millis(100);
/// The load, in runnable threads per core, above which no run is started before its result is
/// needed. A learner's MapReduce workers may ask for tasks in a busy loop, and many such runs at
/// once would leave each other too little CPU time to meet the tests' deadlines.
const RUNNABLE_THREADS_PER_CORE_MAX: usize = 5;

/// A test and a seed.
pub(super) type Run = (TestCase, u64);

/// The runs that are planned, in progress or finished. Dropping this kills those in progress.
pub(super) struct OverlappingRuns {
    /// The runs that will be needed if the earlier ones pass.
    planned: VecDeque<Run>,
    /// The runs that have been started, and whose results have not been taken.
    started: Vec<Run>,
    in_progress: JoinSet<io::Result<(Job, JobOutcome)>>,
    finished: Vec<(Job, JobOutcome)>,
    finished_count: usize,
    began: Instant,
    next_start: Instant,
}

impl OverlappingRuns {
    pub(super) fn new() -> Self {
        Self {
            planned: VecDeque::new(),
            started: Vec::new(),
            in_progress: JoinSet::new(),
            finished: Vec::new(),
            finished_count: 0,
            began: Instant::now(),
            next_start: Instant::now(),
        }
    }

    /// Plans a run that may be needed later.
    pub(super) fn plan(&mut self, run: Run) {
        self.planned.push_back(run);
    }

    /// Starts a run now, unless it has been started.
    pub(super) fn start(&mut self, run: Run) {
        self.planned.retain(|planned| *planned != run);
        if !self.started.contains(&run) {
            self.started.push(run);
            self.in_progress.spawn(async move {
                let session = JobContext::new(Plan::of_runs(&[run], None))?;
                let job = session.plan.job_at(0).expect("the plan has one run");
                Ok((job, execute_job(&session, &job, None).await))
            });
        }
    }

    /// Returns the result of a run. Until it has one, planned runs are started one by one.
    pub(super) async fn take(&mut self, run: Run) -> io::Result<(Job, JobOutcome)> {
        self.start(run);
        let status = StatusLine::new();
        loop {
            if let Some(at) = self.finished.iter().position(|(job, _)| (job.case, job.seed) == run)
            {
                self.started.retain(|started| *started != run);
                return Ok(self.finished.remove(at));
            }
            status.show(&self.describe_progress(&run.0));
            tokio::select! {
                Some(ended) = self.in_progress.join_next() => self.add_result(ended??),
                () = sleep_until(self.next_start.into()) => {
                    self.next_start = Instant::now() + START_INTERVAL;
                    if let Some(&next) = self.planned.front().filter(|_| !is_machine_overloaded()) {
                        self.start(next);
                    }
                }
            }
        }
    }

    fn add_result(&mut self, (job, outcome): (Job, JobOutcome)) {
        // The checks will stop at this run, or before it.
        if !outcome.passed() && !is_tolerated(&job.case, &outcome) {
            self.planned.clear();
        }
        self.finished.push((job, outcome));
        self.finished_count += 1;
    }

    fn describe_progress(&self, awaited: &TestCase) -> String {
        let (done, seconds) = (self.finished_count, self.began.elapsed().as_secs());
        let all = done + self.in_progress.len() + self.planned.len();
        format!("{seconds} s: {done} of {all} tests are done; waiting for `{}`", awaited.name)
    }
}

/// Returns whether too many threads are waiting for a CPU. Only Linux reports their number.
fn is_machine_overloaded() -> bool {
    let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    let runnable = load.split([' ', '/']).nth(3).and_then(|count| count.parse::<usize>().ok());
    runnable.is_some_and(|count| count > RUNNABLE_THREADS_PER_CORE_MAX * cpu_core_count().get())
}
