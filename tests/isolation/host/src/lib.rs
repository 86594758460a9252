//! The process of one server, or of one clerk: a student's code, alone with a pipe.
//!
//! Its run sends it the time and what has happened; it does all there is to do, says what it wants done outside, and stands still until the next
//! word comes (crate `messages`). To the student's code nothing of this shows. It has a tokio runtime, a clock, ends, storage and an apply channel;
//! but time is what the run said last (`machine`), and behind the others there is nothing but the pipe (`outside`). So a run with a process for each
//! server is a function of its seed, as one in a single process is.
//!
//! How it detects that there is nothing left to do: a tokio runtime whose tasks all wait asks the system to wake it at its next timer. The function
//! by which it asks is defined here, and that question is the end of the turn.
//!
//! A run starts such a program once. That process never comes so far: it copies itself for each server (crate `messages`, `copies`).
//!
//! Before the student's code begins, the process gives up all rights but to read and write what is open, and to have memory (`seal`).
//!
//! This crate must not know any lab but Raft: each of the others has a program of its own, which says how its server and its clerk are made. Start reading at [`run`].

mod events;
pub mod machine;
mod outside;
mod seal;
mod serve;
#[path = "../../../framework/cluster/src/views.rs"]
pub mod views;

pub use serve::{Clerk, Ground, Server, Start, run};
