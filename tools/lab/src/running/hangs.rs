//! Skips the remaining runs of a test that hangs repeatedly. Each of these runs would last until
//! its time limit, and would only report the same hang again.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use run_protocol::{Clock, FailureKind, RunRecord};

use crate::running::plan::Job;

/// After a test has hung this many times, its remaining runs are left out.
const HANGS_MAX: u32 = 2;

/// How often each test has hung.
#[derive(Default)]
pub(crate) struct HangCounts(Mutex<BTreeMap<(&'static str, &'static str), u32>>);

impl HangCounts {
    /// Counts a finished run if it has hung.
    pub(crate) fn record_if_hung(&self, job: &Job, record: &RunRecord) {
        if is_hang(record) {
            *self.lock().entry((job.case.part, job.case.name)).or_default() += 1;
        }
    }

    /// Returns whether this run should be left out because its test has hung too often.
    pub(crate) fn should_skip(&self, job: &Job) -> bool {
        self.lock().get(&(job.case.part, job.case.name)).is_some_and(|count| *count >= HANGS_MAX)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<(&'static str, &'static str), u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns whether a run hung or was too slow, and so took real time until its time limit stopped
/// it.
fn is_hang(record: &RunRecord) -> bool {
    record.failure.as_ref().is_some_and(|failure| match failure.kind {
        FailureKind::Hang | FailureKind::Slow => true,
        FailureKind::TimeLimit => record.clock == Clock::Real,
        _ => false,
    })
}

/// Returns the closing line for a test whose runs were left out.
pub(crate) fn left_out_runs_line(part: &str, name: &str, runs: u64) -> String {
    format!(
        "left out: {runs} runs of {part}/{name}, because that test hung or was too slow {HANGS_MAX} times\n"
    )
}
