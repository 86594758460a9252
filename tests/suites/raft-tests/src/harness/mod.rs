//! The harness, which runs the servers, injects faults, and checks what the servers deliver.

pub(crate) mod applier;
pub(crate) mod checks;
pub(crate) mod churn;
pub(crate) mod config;
pub(crate) mod logs;
pub(crate) mod script;
pub(crate) mod settings;
pub(crate) mod snapshot_stage;
pub(crate) mod solution;
pub(crate) mod start;
pub(crate) mod waits;
