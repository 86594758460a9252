//! The types that connect any implementation of Raft to its storage, its service and the tests.
//!
//! * [`persister`] stores the Raft state and the snapshot, so that they survive a crash.
//! * [`apply`] is the channel that delivers committed commands to the service.
//! * [`status`] summarises a server's state for failure reports.
//!
//! Students do not write this crate. Every `raft` crate re-exports these types, and the tests and
//! the later labs use them under those names, for example `raft::Persister`.

#![warn(clippy::disallowed_methods)]

pub mod apply;
pub mod persister;
pub mod status;

/// A term number. It is 0 before the first election.
pub type Term = u64;
/// The index of a log entry, starting at 1.
pub type Index = u64;
/// A server's position in the list of peers, starting at 0.
pub type ServerId = usize;
