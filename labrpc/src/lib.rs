//! A simulated network for tarpc services, which can lose, delay and reorder messages and
//! disconnect servers. The crate's README shows how to use it, and `examples/from_go.rs` is a
//! complete program.
//!
//! # What a caller can rely on
//!
//! * `Ok` means that the handler ran, and contains its reply. `Err` means that no reply arrived.
//!   The caller is not told why, so the handler may or may not have run. In the course's model,
//!   each request is delivered at most once.
//! * A call always returns eventually, unless its handler never returns while the server stays up
//!   and the end stays enabled. There is no other timeout.
//! * Requests can arrive in any order, even those from one end.
//! * Every message is encoded with [`labgob`] on one side and decoded on the other. No memory is
//!   shared, and the byte counters count the real size of the payload.
//!
//! `docs/src/network.md` describes each step of a call, with its delays and probabilities. The
//! extra tests use features beyond the course's model: [late requests](Network::late_requests),
//! requests that are [kept](Network::keep_requests) or [held](Network::hold_requests) until the
//! worst possible moment, and additional [faults](Network::faults).
//!
//! # Source files
//!
//! * `delivery.rs` carries a call (`call.rs`) from an end (`end.rs`) to a server (`server.rs`) and
//!   back. Its delays and probabilities are in [`constants`].
//! * What happens to a message is decided at random (`random.rs`), by [`Faults`], by a [`Chooser`],
//!   or by a test that holds it (`held.rs`).
//! * `network.rs` is the interface for tests, and `observer.rs` the one for traces and checks.
//! * With the feature `tcp`, the code in `tcp/` connects ends and servers over real sockets.

#![warn(clippy::disallowed_methods)]

mod call;
mod chooser;
pub mod constants;
mod delivery;
mod end;
mod faults;
pub mod frames;
mod held;
mod network;
mod observer;
mod pace;
mod patience;
mod pending;
mod random;
mod server;
mod state;
#[cfg(feature = "tcp")]
pub mod tcp;

pub use chooser::{Chance, Chooser, Draw};
pub use end::{Carrier, ClientEnd, End, no_answer};
pub use faults::Faults;
pub use network::Network;
pub use observer::{Listener, Message};
pub use patience::{while_heard, while_heard_by};
pub use random::Latency;
pub use server::{Server, Service};
pub use tokio::tasks;

// Older names, kept for compatibility.
#[doc(hidden)]
pub use {chooser::Chooser as Pilot, faults::Faults as Rough};
