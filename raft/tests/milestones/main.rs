//! The unit tests of Lab 2's milestones, which `make next` runs before the simulation. The comment
//! above a test gives its milestone and the functions that it calls.
//!
//! Most tests call a single `Core` directly, without a clock, a network or storage. That server is
//! number 0 of five. A log is written as the terms of its entries, and an entry as (index, term).

#![allow(clippy::bool_assert_comparison, reason = "`make next` shows both values")]

mod election;
mod helpers;
mod log;
mod persistence;
mod scenarios;
mod snapshots;
