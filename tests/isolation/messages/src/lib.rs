//! What a run and the processes of its servers say to each other, when each server has one of its own.
//!
//! They take turns. The run says what time it is and what has happened ([`Order`]); the process does all that there is to do at that time, says what it
//! wants done outside, in order, and when it must be woken ([`Turn`]); then it stands still. Neither ever speaks out of turn, so a run stays
//! a function of its seed.
//!
//! Each message is encoded by `labgob` and has its length in front ([`Line`]). What comes from such a process was written by a student's code, and may be anything:
//! its reader must expect that.
//!
//! This crate must not know any lab: what only one lab has to say is [`Bytes`](bytes::Bytes) here, and read by the crates that know it (`service`).

#[cfg(target_os = "linux")]
pub mod copies;
pub mod events;
mod line;
pub mod service;
mod words;

pub use line::Line;
pub use words::{Applied, Event, Order, Outside, Place, Role, Site, Status, Turn, Wake};
