//! What a job needs outside the lab: sockets, checkpoints, large inputs, text encodings, limits,
//! and the protection of unrelated files.
//!
//! A guided handout provides all of this code.

pub(crate) mod checkpoint;
pub mod command;
pub(crate) mod contents;
pub(crate) mod coordinator_process;
pub(crate) mod descriptors;
pub(crate) mod greeting;
pub(crate) mod input;
pub(crate) mod job;
pub(crate) mod ownership;
pub(crate) mod progress;
pub mod sequential;
pub(crate) mod signals;
pub(crate) mod statistics;
pub(crate) mod task_checks;
pub(crate) mod transport;
pub(crate) mod worker_process;
pub(crate) mod workplace;
