//! The patterns of `docs/src/rust-patterns.md`, as parts of a print shop. Run their tests with
//! `cargo test -p labrpc --example patterns`.

#![warn(clippy::disallowed_methods)]

pub mod actor;
pub mod deadline;
pub mod delivery;
pub mod feeding;
pub mod majority;
#[cfg(test)]
mod traps;
pub mod waiting;
