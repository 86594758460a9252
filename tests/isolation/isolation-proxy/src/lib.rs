//! Starts the processes that contain the code under test (crate `isolation-host`), and communicates with
//! them. The crates in `forwarders` build the labs' interfaces on it.
//!
//! This crate is part of the run, which is the process that executes the test. It sends each server
//! events and performs the actions that the server requests, so the server's messages use the run's
//! network, its saves go to the run's storage, and its applied entries go to the run's channel. A
//! process runs only during a turn, which lasts from a message of the run until the process's
//! reply, so its clock always shows the time that the run sent last (crate `isolation-protocol`).
//!
//! A crash is a `SIGKILL`. A restart is a new process that has only the contents of the storage.
//!
//! Start reading at `process.rs`. `turns.rs` handles a single turn, and `rounds.rs` decides the
//! order of turns.

#![cfg(target_os = "linux")]
#![warn(clippy::disallowed_methods)]

mod callback;
mod client;
mod cpu_affinity;
mod process;
mod rounds;
mod spawned;
mod turns;

pub use callback::callback_end;
pub use client::{Client, named_ends};
pub use process::{MakeEnd, Process, Setup, Storage, decode};

/// A term number of Raft.
type Term = u64;
