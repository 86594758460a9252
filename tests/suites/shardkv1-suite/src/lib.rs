//! Lab 5 of Spring 2026: the 23 official tests of the sharded service, and extra tests.
//!
//! This crate uses only the interface of the blank solution. Start reading at `harness.rs`, then
//! `part_5a.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod harness;
mod interface;
mod part_5a;
mod part_5b_5c;

/// Returns the tests of Lab 5, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    [part_5a::CASES, part_5b_5c::CASES, &extra::cases()].concat()
}
