//! A wrapper around tokio. Every crate in the workspace that uses `tokio` gets this crate instead.
//!
//! It re-exports all of tokio, but replaces the ways to start a task: [`spawn`],
//! [`task::spawn_local`], [`task::spawn_blocking`] and [`task::JoinSet`]. These behave the same,
//! and also track the task. If a run hangs, its report shows the line at which each tracked task is
//! waiting ([`tasks`]). For a task that is started through a `Handle` or a `Runtime`, only its RPCs
//! are tracked.
//!
//! The timers in [`time`] also differ in one corner case of the paused clock.
//!
//! rust-analyzer sees tokio's own items instead of the replacements, so that an editor shows
//! [tokio's documentation](https://docs.rs/tokio). The compiler always gets the replacements.

#[doc(no_inline)]
pub use real::*;
#[cfg(not(rust_analyzer))]
pub use task::spawn;

mod any_sleep;
#[cfg(not(rust_analyzer))]
pub mod task;
pub mod tasks;
#[cfg(not(rust_analyzer))]
pub mod time;

/// tokio's timers.
#[cfg(rust_analyzer)]
pub mod time {
    pub use real::time::*;

    pub use crate::any_sleep::AnySleep;
}
