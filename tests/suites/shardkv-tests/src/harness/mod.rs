//! The harness, which runs the controller, the groups and the clerks, and injects faults.

pub(crate) mod agreement;
pub(crate) mod appenders;
pub(crate) mod client;
pub(crate) mod config;
pub(crate) mod config_extra;
pub(crate) mod group;
pub(crate) mod random_ops;
pub(crate) mod script;
pub(crate) mod settings;
pub(crate) mod shard_observer;
pub(crate) mod solution;
