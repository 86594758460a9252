//! The harness, which runs the servers and clerks, and injects faults.

pub(crate) mod client;
pub(crate) mod config;
pub(crate) mod settings;
pub(crate) mod solution;
