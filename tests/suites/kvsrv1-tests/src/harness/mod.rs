//! The harness, which holds the network, and runs and checks clients. Labs 4 and 5 use it too.

pub mod api;
pub(crate) mod client;
pub(crate) mod directed;
pub(crate) mod endpoints;
pub(crate) mod events;
pub(crate) mod memory;
pub(crate) mod solution;
pub(crate) mod tester;
pub(crate) mod workload;
