//! Lab 2: harness, the 25 official tests, one file per part, extra tests, and scenarios.
//!
//! For a test of one's own (the book's page *A test of your own* has an example):
//!
//! * [`Config`] is the harness: servers, network, what has been delivered. It asks (`check_one_leader`, `one`, `wait`, `n_committed`),
//!   it waits (`eventually`, `require_leader`), it makes trouble and ends it (`accidents`, `heal`).
//! * [`Submitters`] are clients that go on meanwhile, and tell what they saw committed.
//! * [`Value`] is a command, [`Logs`] what the servers have delivered.
//!
//! This crate must not know how a solution is built: it uses the labs' interface only, [`interface::Server`], and no service on Raft. Start reading at `election_2a.rs`,
//! then `checks.rs`: the questions that the tests ask.

#![warn(clippy::disallowed_methods)]

mod agreement_2b;
mod applier;
mod busy_service;
mod checks;
mod churn;
mod config;
mod election_2a;
mod fixtures;
mod fixtures_told;
pub mod interface;
mod later_years;
mod logs;
mod persistence_2c;
mod play;
mod preempted;
mod rough;
mod scenarios;
mod scenarios_election;
mod snapshot_2d;
mod snapshot_stage;
mod start;
mod strict;
mod strict_boundary;
mod strict_late;
mod strict_quiet;
mod strict_refused;
mod strict_scripted;
mod strict_snapshots;
mod strict_storage;
mod strict_timers;
mod threaded;
mod waits;
mod worlds;
mod worlds_steady;

pub use applier::{Pace, Paces};
pub use checks::Waited;
pub use churn::Submitters;
pub use config::{Config, ELECTION_TIMEOUT};
pub use logs::{Logs, Value};
pub use waits::ELECTED_WITHIN;

use simulator::Case;

/// The tests of Lab 2, in the course's order.
pub fn cases() -> Vec<Case> {
    let parts = [
        election_2a::CASES,
        agreement_2b::CASES,
        persistence_2c::CASES,
        snapshot_2d::CASES,
        threaded::CASES,
        later_years::CASES,
        strict::CASES,
        strict_quiet::CASES,
        strict_scripted::CASES,
        strict_snapshots::CASES,
        strict_late::CASES,
        strict_refused::CASES,
        strict_boundary::CASES,
        strict_storage::CASES,
        strict_timers::CASES,
        busy_service::CASES,
        preempted::CASES,
        rough::CASES,
        scenarios_election::CASES,
        scenarios::CASES,
        worlds::CASES,
        worlds_steady::CASES,
        worlds::STAGE,
        play::CASES,
        fixtures::CASES,
        fixtures_told::CASES,
    ];
    parts.concat()
}
