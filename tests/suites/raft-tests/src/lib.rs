//! The Raft lab: the harness, the official tests, extra tests, and scenarios. The 25 official tests
//! of Spring 2022 have one file per part. `spring_2026.rs` lists the 28 of Spring 2026, most of
//! which are the same functions under new names.
//!
//! * [`Harness`], or `Config` in a test, holds the servers, the network and the delivered commands.
//!   It checks (`check_one_leader`, `one`, `wait`, `n_committed`), waits (`poll_until_some`,
//!   `wait_for_leader_among`), and injects and ends faults (`random_faults`, `heal`).
//! * [`Submitters`] are background clients that report which commands they saw committed.
//! * [`Value`] is a command, and [`DeliveredCommands`] records the commands that the servers have
//!   delivered.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a server
//! through [`RaftServer`], which the crate `raft-suite` implements for the solution. Start reading
//! at `election_2a.rs`, and continue with the checks in `checks.rs`.

#![warn(clippy::disallowed_methods)]

mod agreement_2b;
mod applier;
mod bounded;
mod bounded_liveness;
mod checks;
mod churn;
mod compat;
mod config;
mod election_2a;
mod extra;
mod fixtures;
mod fixtures_messages;
mod logs;
mod persistence_2c;
mod play;
mod scenarios;
mod scenarios_election;
mod script;
mod snapshot_2d;
mod snapshot_stage;
mod solution;
mod spring_2026;
mod start;
mod threaded;
mod waits;

pub use applier::{ServiceTiming, ServiceTimingByServer};
pub use checks::CommitWaitOutcome;
pub use churn::Submitters;
#[doc(hidden)]
pub use compat::*;
pub use config::{ELECTION_TIMEOUT, Harness};
pub use logs::{DeliveredCommands, Value};
pub use solution::{RaftHandle, RaftServer, Solution};
pub use waits::ELECTION_TIME_LIMIT;

use simulator::Case;

use config::Config;

/// Returns the tests of Raft, in the course's order, and makes them run on the solution `S`.
pub fn cases_for<S: Solution>() -> Vec<Case> {
    solution::RegisteredSolution::register::<S>();
    let parts = [
        election_2a::CASES,
        agreement_2b::CASES,
        persistence_2c::CASES,
        snapshot_2d::CASES,
        spring_2026::CASES,
        threaded::CASES,
        &extra::cases(),
        scenarios_election::CASES,
        scenarios::CASES,
        bounded::CASES,
        bounded_liveness::CASES,
        bounded::HAND_WRITTEN_SCHEDULE_CASES,
        play::CASES,
        fixtures::CASES,
        fixtures_messages::CASES,
    ];
    let cases = parts.concat();
    let renamed = spring_2026::renamed_extra_tests(&cases);
    [cases, renamed].concat()
}
