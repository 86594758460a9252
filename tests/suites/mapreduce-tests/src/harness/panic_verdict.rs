//! Decides what the panic of a process means for the test.
//!
//! The course ignores how a worker ends, and its own skeleton dies with an error once the
//! coordinator is gone. A worker's panic alone therefore does not fail an official test.

use std::{path::PathBuf, sync::Arc};

use run_protocol::FailureKind;
use simulator::{Lock, Sim};

use super::{panics::Panic, started::ProcessList, stuck_job};
use crate::interface::COORDINATOR;

/// The start of the panic message of a function that a guided handout leaves to the student.
const UNWRITTEN_FUNCTION_PREFIX: &str = "not yet implemented: Lab ";

/// The effect of a panic that does not stop the job.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum PanicVerdict {
    Failure,
    Warning,
    Ignored,
}

/// What a test knows about the panics of all its processes. Clones share the same record.
#[derive(Clone, Default)]
pub(crate) struct PanicRecord(Arc<Lock<PanicState>>);

#[derive(Default)]
struct PanicState {
    /// The first panic of a worker whose coordinator was still running. A later panic may only mean
    /// that the worker could not reach the coordinator.
    first: Option<Panic>,
    is_ignoring: bool,
}

impl PanicRecord {
    /// Lets every process panic from now on, even the coordinator.
    pub(crate) fn ignore_from_now_on(&self) {
        self.0.lock().is_ignoring = true;
    }

    /// Makes a worker's panic, if there was one, the failure of a test that is about to fail with
    /// the message `story`.
    pub(crate) fn blame_worker_panic(&self, sim: &Sim, story: &str) {
        let first = self.0.lock().first.take();
        if let Some(Panic { file, line, message }) = first {
            let message = format!("{message}\nThis was a worker's panic. {story}");
            sim.note_failure(FailureKind::Panic, message, &file, line);
        }
    }
}

/// Reports the panics of one process.
#[derive(Clone)]
pub(crate) struct PanicReporter {
    pub(crate) sim: Sim,
    pub(crate) verdict: PanicVerdict,
    pub(crate) processes: ProcessList,
    pub(crate) record: PanicRecord,
    /// The working directory of the process.
    pub(crate) folder: PathBuf,
}

impl PanicReporter {
    pub(crate) fn report(&self, panic: Panic) {
        if self.record.0.lock().is_ignoring {
            return;
        }
        let Panic { file, line, message } = &panic;
        if self.verdict == PanicVerdict::Failure || message.starts_with(UNWRITTEN_FUNCTION_PREFIX) {
            return self.sim.note_failure(FailureKind::Panic, message.clone(), file, *line);
        }
        if self.verdict == PanicVerdict::Warning {
            let summary = message.lines().next().unwrap_or_default();
            let warning = format!("a worker panicked at {file}:{line}: {summary}");
            self.sim.checks().report_warning("worker panic", warning);
        }
        if self.processes.is_running(COORDINATOR) {
            self.record.0.lock().first.get_or_insert_with(|| panic.clone());
        }
        tokio::spawn(self.clone().fail_if_job_gets_stuck(panic));
    }

    /// Fails the test if the job can no longer finish, instead of waiting for the time limit.
    async fn fail_if_job_gets_stuck(self, Panic { file, line, message }: Panic) {
        stuck_job::wait_after_panic(&self.processes, &self.folder).await;
        let message = format!("{message}\nall workers have ended, and the job has no output");
        self.sim.note_failure(FailureKind::Panic, message, &file, line);
    }
}
