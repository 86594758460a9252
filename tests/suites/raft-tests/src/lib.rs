//! The Raft lab: the harness, the official tests, extra tests, and scenarios. The 25 official tests
//! of Spring 2022 have one file per part in `official`. There, `spring_2026.rs` lists the 28 of
//! Spring 2026, most of which are the same functions under new names.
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
//! at `official/part_2a.rs`, and continue with `harness/checks.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod fixtures;
mod harness;
mod official;
mod scenarios;

pub use harness::*;

use simulator::Case;

/// Returns the tests of Raft, in the course's order, and makes them run on the solution `S`.
pub fn cases_for<S: Solution>() -> Vec<Case> {
    harness::RegisteredSolution::register::<S>();
    let cases = [official::cases(), extra::cases(), scenarios::cases(), fixtures::cases()].concat();
    let renamed = extra::renamed_extra_tests(&cases);
    [cases, renamed].concat()
}
