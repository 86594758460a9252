//! tokio, under its own name: every crate of the workspace that says `tokio` gets this one.
//!
//! All of it is tokio's but for the ways to start a task: [`spawn`], [`task::spawn_local`] and [`task::JoinSet`].
//! Those do the same, and the test framework knows the task: if a run hangs, its report says at which line each of them waits
//! ([`tasks`]). Of tasks that are started through a `Handle` or a `Runtime`, it knows only the calls they make.
//!
//! The timers in [`time`] also differ in one corner case of the paused clock.

#[doc(no_inline)]
pub use real::*;
pub use task::spawn;

pub mod task;
pub mod tasks;
pub mod time;
