//! The process that hosts one server or one clerk. It runs a student's code, and its only
//! connection to the outside is a pipe.
//!
//! The run (the process that executes the test) sends it the time and new events. The process does
//! all the work that is ready, reports the actions that it wants performed outside, and blocks
//! until the next message (crate `isolation-protocol`). The student's code sees none of this. It has a tokio
//! runtime, a clock, RPC endpoints, storage and an apply channel. But the clock shows the time that
//! the run sent last, and the rest is backed only by the pipe (`outside`). A run with one
//! process per server is therefore determined by its seed, like a run in a single process.
//!
//! To detect that no work is left, this crate overrides `epoll_wait`. A tokio runtime calls that
//! function to sleep until its next timer when all its tasks are waiting, so the call marks the end
//! of the turn, which is the work that the process does for one message from the run.
//!
//! A run starts each host program only once. That first process never hosts a server, but forks a
//! copy of itself for each one (crate `isolation-protocol`, `fork`).
//!
//! Before the student's code starts, the process gives up all rights except reading and writing its
//! open files and allocating memory (`seal`).
//!
//! This crate must not depend on any lab. Each lab has its own program, which defines how its
//! server and its clerk are created. Start reading at [`run`].

mod clients;
mod events;
mod hosted;
pub mod machine;
mod outside;
mod seal;
mod serve;

pub use clients::{Client, Clients};
pub use hosted::{Clerk, Constructors, HostedRaft, Operations, Server, StartArgs};
pub use outside::make_end;
pub use serve::run;
