//! One run, as `lab test` does it.

use std::time::Duration;

use protocol::{Clock, Play, RunSpec, TestCase, TraceMode};
use runner::{
    child::{self, Ended},
    order::order,
    suites::Suite,
};

/// Does one run of a test that this suite has. The run is strict, so that a search also finds and
/// shrinks warnings.
pub async fn run(
    suite: &Suite,
    case: &TestCase,
    seed: u64,
    play: Play,
    trace: TraceMode,
    limits: Limits,
) -> Ended {
    let usual = order(case, seed, Clock::Virtual, trace, limits.wall);
    let spec = RunSpec { play, seconds_max: limits.seconds, strict: true, ..usual };
    child::run(suite.command().into(), &spec, None).await
}

/// How long a run may take, if not as long as usual.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// On the wall, more or less.
    pub wall: Option<Duration>,
    /// On its own clock.
    pub seconds: Option<f64>,
}
