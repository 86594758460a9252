//! The state that the runs of a plan share.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process,
};

use protocol::TraceMode;
use runner::{
    child::{self, FinishedRun, SectionEventCallback},
    suites,
};

use super::{
    hangs::HangCounts,
    plan::{Job, Plan},
    traces::TraceFileAllocator,
};

/// A temporary folder that is removed on drop. The `tempfile` crate does this better, but compiling
/// it would take a tenth of the time of a first build.
pub(crate) struct TemporaryFolder(PathBuf);

impl TemporaryFolder {
    fn new() -> io::Result<Self> {
        let folder =
            env::temp_dir().join(format!("lab-{}-{:016x}", process::id(), rand::random::<u64>()));
        // `create_dir` fails if the folder exists, so someone else's folder is never used or
        // removed.
        fs::create_dir(&folder)?;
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
}

impl JobContext {
    pub(crate) fn new(plan: Plan) -> io::Result<Self> {
        let scratch = if plan.check_determinism { Some(TemporaryFolder::new()?) } else { None };
        Ok(Self { plan, traces: TraceFileAllocator::new(), scratch, hangs: HangCounts::default() })
    }

    /// Executes one run.
    pub(crate) async fn run(
        &self,
        job: &Job,
        trace: TraceMode,
        live: Option<&SectionEventCallback>,
    ) -> FinishedRun {
        let suite =
            suites::suite_containing(&job.case).expect("every test in the plan belongs to a suite");
        child::run(suite.command().into(), &self.plan.spec(job, trace), live).await
    }
}
