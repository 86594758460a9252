//! Schedules: what happens in a run where otherwise chance would decide.
//!
//! A run of a test is made of thousands of decisions: this message is lost, that server crashes after this save. Each has a *fault-free* value: the message
//! arrives after the shortest normal time, nobody crashes, nobody is cut off. A [`Schedule`] lists the decisions that have another value, a line for each:
//!
//! ```text
//! # Two servers ask for the same vote, and the voter forgets the first.
//! request_vote 2 from 1 to 2: waits 40 ms
//! reply to append_entries 14 from 0 to 2: lost
//! 2 after save 1: crash for 20 ms
//! ```
//!
//! A decision is named by what it is about, and not by a number that counts them all. So when one is taken out, or the code under test has changed a
//! little, the names of the others still mean what they meant; and a schedule can be written by hand.
//!
//! This module must not know what a run is: the simulator asks a schedule ([`Schedule::find`]), and `lab shrink` ([`Shrinking`]) says of each
//! shorter list whether it will do. Start reading at [`Decision`].

mod decision;
mod list;
mod shrinking;

pub use decision::{Decision, Verb};
pub use list::{BYTES_MAX, ParseError, Schedule};
pub use shrinking::Shrinking;
