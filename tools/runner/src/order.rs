//! Builds the specification of one run.

use std::time::Duration;

use run_protocol::{Clock, FaultSelection, RunSpec, TestCase, TraceMode};

/// The CPU time limit on the virtual clock: ten times what the slowest official test takes on a
/// slow machine.
const CPU_TIME_LIMIT: Duration = Duration::from_secs(60);
/// The wall time limit on the real clock. It covers the 120 seconds (180 in Lab 1) that a test may
/// take, plus time to start and stop on a busy machine.
const WALL_TIME_LIMIT: Duration = Duration::from_secs(200);

/// Returns a run's default time limit: CPU time on the virtual clock, wall time on the real one.
fn default_time_limit(clock: Clock) -> Duration {
    match clock {
        Clock::Virtual => CPU_TIME_LIMIT,
        Clock::Real => WALL_TIME_LIMIT,
    }
}

/// Returns the specification of one run of this test, with a new random secret that authenticates
/// the run's result. `clock` is ignored if the test supports only one clock. `wall_limit` replaces
/// the default time limit; see [`RunSpec::wall_limit_seconds`].
pub fn new_run_spec(
    case: &TestCase,
    seed: u64,
    clock: Clock,
    trace: TraceMode,
    wall_limit: Option<Duration>,
) -> RunSpec {
    let clock = case.effective_clock(clock);
    RunSpec {
        nonce: format!("{:032x}", rand::random::<u128>()),
        part: case.part.to_owned(),
        test: case.name.to_owned(),
        seed,
        clock,
        trace,
        wall_limit_seconds: wall_limit.unwrap_or_else(|| default_time_limit(clock)).as_secs_f64(),
        seconds_max: None,
        play: FaultSelection::Chance,
        strict: case.kind.is_strict(),
        is_graded: false,
        has_blocking_note: false,
    }
}
