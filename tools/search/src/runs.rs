//! Executes one run in the same way as `lab test`.

use std::time::Duration;

use run_protocol::{Clock, FaultSelection, RunSpec, TestCase, TraceMode};
use runner::{
    child::{self, FinishedRun},
    order::new_run_spec,
    suites::Suite,
};

/// Executes one run of a test in this suite. Warnings count as failures in this run, so that a
/// search also finds and shrinks them.
pub async fn run(
    suite: &Suite,
    case: &TestCase,
    seed: u64,
    play: FaultSelection,
    trace: TraceMode,
    limits: TimeLimitOverrides,
) -> FinishedRun {
    let usual = new_run_spec(case, seed, Clock::Virtual, trace, limits.wall);
    let spec = RunSpec { play, seconds_max: limits.seconds, strict: true, ..usual };
    child::run(suite.command().into(), &spec, None).await
}

/// Overrides for a run's default time limits.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeLimitOverrides {
    /// The approximate limit on wall time.
    pub wall: Option<Duration>,
    /// The time limit in seconds on the run's own clock.
    pub seconds: Option<f64>,
}
