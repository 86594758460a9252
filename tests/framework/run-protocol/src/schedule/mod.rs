//! Schedules, which fix the decisions that a run would otherwise make at random.
//!
//! A run of a test consists of thousands of decisions, such as whether a message is lost or whether
//! a server crashes after a save. Each decision has a *fault-free* value: the message arrives after
//! the shortest normal delay, and no server crashes or is cut off. A [`Schedule`] lists the
//! decisions that have a different value, one per line:
//!
//! ```text
//! # Two servers ask for the same vote, and the voter forgets the first.
//! request_vote 2 from 1 to 2: waits 40 ms
//! reply to append_entries 14 from 0 to 2: lost
//! 2 after save 1: crash for 20 ms
//! ```
//!
//! A decision is identified by its subject rather than by a global sequence number. The other
//! decisions therefore keep their meaning when one is removed or the code under test changes
//! slightly, and a schedule can be written by hand.
//!
//! This module must not depend on how a run works. The simulator queries a schedule
//! ([`Schedule::find_decision`]), and `lab shrink` tells [`ListShrinker`] whether each shorter list
//! still reproduces the failure. Start reading at [`Decision`].

mod decision;
mod list;
mod outcome;
mod shrinking;

pub use decision::{Decision, DecisionError, ScheduleAction};
pub use list::{BYTES_MAX, ParseError, Schedule};
pub use outcome::DecisionOutcome;
pub use shrinking::ListShrinker;
