//! What the suites of Labs 3 and 4 share: what clients did and whether that was linearizable ([`Log`]), clients' events in the trace
//! ([`Caller`]), whether a clerk asks anybody ([`Pace`]), and a titled section of a test ([`Baseline`]).
//!
//! It is apart from `cluster` because Lab 2 does without the linearizability checker. A feature would not do: `make` builds with the features of the whole workspace.
//!
//! This crate must not know any solution, nor any test. Start reading at [`Log`].

#![warn(clippy::disallowed_methods)]

mod caller;
mod difference;
mod events;
mod history;
mod moments;
mod pace;
pub mod play;
mod preempted;
mod section;

pub use caller::Caller;
pub use difference::difference;
pub use events::{client_calls, client_is_answered, client_returns, client_submits};
pub use history::{CHECK_OF_KEYS, Log};
pub use pace::Pace;
pub use preempted::PreemptedLeader;
pub use section::Baseline;
