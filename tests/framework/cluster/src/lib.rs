//! A group of servers that run on a solution's Raft, for Labs 2 to 4.
//!
//! The group itself, [`Cluster`], is in the crate `cluster-core`. This crate adds the little code
//! that names the solution's types, and so is compiled again after every edit of Raft:
//!
//! * [`ServerControls`] are the functions through which a [`Cluster`] kills and queries a server.
//! * [`link_server`] hides the type of a service's server from that service's tests.
//! * [`views`] has the optional methods that a solution may offer beyond the course's interface.
//! * `signatures` turns a wrong signature into one error.

#![warn(clippy::disallowed_methods)]

mod controls;
mod service;
mod signatures;
pub mod views;

pub use cluster_core::*;
pub use controls::ServerControls;
pub use service::link_server;
