//! Lab 2: harness, the 25 official tests, one file per part, extra tests, and scenarios.
//!
//! For a test of one's own (the page *A test of your own* has an example):
//!
//! * [`Config`] is the harness: servers, network, what has been delivered. It asks (`check_one_leader`, `one`, `wait`, `n_committed`),
//!   it waits (`eventually`, `require_leader`), it injects faults and ends them (`random_faults`, `heal`).
//! * [`Submitters`] are clients that go on meanwhile, and report what they saw committed.
//! * [`Value`] is a command, [`Logs`] what the servers have delivered.
//!
//! This crate must not know how a solution is built: it uses the labs' interface only, [`interface::Server`], and no service on Raft. Start reading at `election_2a.rs`,
//! then `checks.rs`: the questions that the tests ask.

#![warn(clippy::disallowed_methods)]

mod agreement_2b;
mod applier;
mod bounded;
mod bounded_liveness;
mod checks;
mod churn;
mod config;
mod election_2a;
mod extra;
mod fixtures;
mod fixtures_messages;
pub mod interface;
mod logs;
mod persistence_2c;
mod play;
mod scenarios;
mod scenarios_election;
mod snapshot_2d;
mod snapshot_stage;
mod start;
mod threaded;
mod waits;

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
        &extra::cases(),
        scenarios_election::CASES,
        scenarios::CASES,
        bounded::CASES,
        bounded_liveness::CASES,
        bounded::STAGE,
        play::CASES,
        fixtures::CASES,
        fixtures_messages::CASES,
    ];
    parts.concat()
}
