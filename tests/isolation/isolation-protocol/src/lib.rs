//! The protocol between a run (the process that executes a test) and its servers when each server
//! has its own process.
//!
//! The run and a server's process never work at the same time. The run sends the time and new
//! events ([`TurnRequest`]). The process does all the work that is ready at that time, and replies
//! with the actions that it wants performed, in order, and the time at which it must be woken
//! ([`Turn`]). Then it blocks. Each side sends only when the other side is waiting for it, so a run
//! is still determined by its seed.
//!
//! Each message is encoded by `labgob` and prefixed with its length ([`Connection`]). Messages from
//! a process come from a student's code, so the reader must treat them as untrusted.
//!
//! This crate must not depend on any lab. Lab-specific data is passed as [`Bytes`](bytes::Bytes),
//! and decoded by the crates that understand it (`service` and `spring_2026`).

pub mod events;
#[cfg(target_os = "linux")]
pub mod fork;
mod line;
mod payload;
pub mod service;
pub mod spring_2026;
mod types;

pub use line::Connection;
pub use payload::{decode_trusted, encode};
pub use types::{
    Action, ApplyMessage, CallSite, Event, NextWakeup, ProcessSetup, Role, Status, Turn,
    TurnRequest,
};
