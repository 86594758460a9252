//! The state that the runs of a plan share.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process,
    sync::atomic::AtomicBool,
};

use run_protocol::{RunSpec, TraceMode};
use runner::{
    child::{self, FinishedRun, Notice, SectionEventCallback},
    suites,
};

use crate::running::{
    blocking_call,
    hangs::HangCounts,
    plan::{Job, Plan, runs_programs},
    stalls::StalledRuns,
    traces::TraceFileAllocator,
};

/// A temporary folder that is removed on drop. The `tempfile` crate does this better, but compiling
/// it would take a tenth of the time of a first build.
pub(crate) struct TemporaryFolder(PathBuf);

impl TemporaryFolder {
    /// Creates the folder. The error says where that has failed, and how to fix it.
    pub(crate) fn new() -> io::Result<Self> {
        let parent = env::temp_dir();
        let folder = parent.join(format!("lab-{}-{:016x}", process::id(), rand::random::<u64>()));
        // `create_dir` fails if the folder exists, so someone else's folder is never used or
        // removed.
        fs::create_dir(&folder).map_err(|error| {
            let parent = parent.display();
            io::Error::other(format!(
                "no temporary folder can be made in {parent}: {error}\nfix: export TMPDIR=/var/tmp"
            ))
        })?;
        Ok(Self(folder))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        // Whatever cannot be removed is left to the system's cleanup of temporary files.
        fs::remove_dir_all(&self.0).ok();
    }
}

/// Everything that is needed to execute a job.
pub(crate) struct JobContext {
    pub(crate) plan: Plan,
    pub(crate) traces: TraceFileAllocator,
    /// The folder for traces that are only compared, and not kept.
    pub(crate) scratch: Option<TemporaryFolder>,
    pub(crate) hangs: HangCounts,
    /// Whether one of the requested runs has failed.
    pub(crate) has_failure: AtomicBool,
    /// `None` if the results of all runs are needed.
    stalls: Option<StalledRuns>,
}

impl JobContext {
    /// Prepares the runs of `plan`.
    ///
    /// # Errors
    /// Fails if they need a temporary folder and none can be made, so that no run is blamed for it.
    pub(crate) fn new(plan: Plan) -> io::Result<Self> {
        if plan.cases.iter().any(runs_programs) {
            TemporaryFolder::new()?;
        }
        let scratch = if plan.check_determinism { Some(TemporaryFolder::new()?) } else { None };
        Ok(Self {
            plan,
            traces: TraceFileAllocator::new(),
            scratch,
            hangs: HangCounts::default(),
            has_failure: AtomicBool::new(false),
            stalls: None,
        })
    }

    /// Like `new`, for a plan whose runs count only up to the first that fails.
    pub(crate) fn until_first_failure(plan: Plan) -> io::Result<Self> {
        Ok(Self { stalls: Some(StalledRuns::default()), ..Self::new(plan)? })
    }

    /// Executes one run.
    pub(crate) async fn run(
        &self,
        job: &Job,
        trace: TraceMode,
        live: Option<&SectionEventCallback>,
    ) -> FinishedRun {
        self.run_spec(job, &self.plan.spec(job, trace), live).await
    }

    /// Executes a run without a trace, and ends it with a time-limit failure after `seconds`.
    pub(crate) async fn run_until(&self, job: &Job, seconds: f64) -> FinishedRun {
        let spec = RunSpec { seconds_max: Some(seconds), ..self.plan.spec(job, TraceMode::Off) };
        self.run_spec(job, &spec, None).await
    }

    async fn run_spec(
        &self,
        job: &Job,
        spec: &RunSpec,
        live: Option<&SectionEventCallback>,
    ) -> FinishedRun {
        let suite =
            suites::suite_containing(&job.case).expect("every test in the plan belongs to a suite");
        let spec = &RunSpec { has_blocking_note: blocking_call::has_note(), ..spec.clone() };
        let notify = |notice| match notice {
            Notice::Stalled => self.stalls.iter().for_each(|stalls| stalls.add(job.index)),
            Notice::BlockingCall(note) => blocking_call::record(note),
        };
        let start = || child::run_with_notices(suite.command().into(), spec, live, &notify);
        match &self.stalls {
            Some(stalls) => stalls.give_way(job.index, start).await,
            None => start().await,
        }
    }
}
