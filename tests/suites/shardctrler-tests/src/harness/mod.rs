//! The harness, which runs the servers and clerks, injects faults, and checks configurations.

pub(crate) mod checks;
pub(crate) mod client;
pub mod common;
pub(crate) mod config;
pub(crate) mod settings;
pub(crate) mod solution;
