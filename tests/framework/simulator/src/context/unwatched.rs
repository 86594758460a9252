//! Constructors for unit tests, including those of the crates that depend on this one.

use std::sync::Arc;

use run_protocol::{Clock, FaultSelection, RunSpec};

use super::Sim;
use crate::{checks::Checks, scheduler::Scheduler, wire::RunOutput};

#[doc(hidden)]
impl Sim {
    /// Creates a run for a unit test, without a watchdog thread or a parent process.
    pub fn new_without_watchdog(seed: u64) -> Sim {
        Sim::new_with_optional_scheduler(seed, None)
    }

    /// Like `new_without_watchdog`, but the run follows a schedule.
    pub fn new_with_schedule(schedule: &str) -> Sim {
        let sim = Sim::new_without_watchdog(1);
        let scheduler = Scheduler::for_run(&sim.shared.spec, Some(schedule)).expect("a schedule");
        Sim::new_with_optional_scheduler(1, scheduler)
    }

    /// Returns the name of the invariant that this run's servers violated, if any, and clears the
    /// violation.
    pub fn take_violated_invariant(&self) -> Option<&'static str> {
        Some(self.shared.checks.take_violation()?.rule)
    }

    /// Like `new_without_watchdog`, but with an optional scheduler that decides the run's faults.
    fn new_with_optional_scheduler(seed: u64, scheduler: Option<Arc<Scheduler>>) -> Sim {
        let spec = RunSpec {
            nonce: String::new(),
            part: "sim".into(),
            test: "A".into(),
            seed,
            clock: Clock::Virtual,
            trace: run_protocol::TraceMode::Off,
            wall_limit_seconds: f64::INFINITY,
            seconds_max: None,
            play: FaultSelection::Chance,
            strict: true,
            is_graded: false,
            has_blocking_note: false,
        };
        Sim::new(spec, None, RunOutput::terminal(), Checks::new(true), scheduler)
    }
}
