//! The harness, which runs one Raft group with a counter or the key/value service.

pub(crate) mod counter;
pub(crate) mod group;
pub(crate) mod leader_checks;
pub(crate) mod service;
pub(crate) mod solution;
