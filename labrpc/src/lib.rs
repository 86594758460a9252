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
//! * `network.rs` is the interface for tests, and `end.rs` the one for clients.
//! * `delivery.rs` carries a call (`call.rs`) to a server (`server.rs`) and back.
//! * `state.rs` holds the ends and servers, and decides what happens to each message. It asks the
//!   random stream (`random.rs`, with the probabilities in [`constants`] or in [`Faults`]), or a
//!   [`Chooser`].
//! * `observer.rs` reports each message to the trace and to a test's [`Listener`]. `pace.rs`
//!   notices a program that sends requests in an endless loop.
//! * `timeout.rs` has the timer with which the labs' clerks give up an attempt.
//! * [`transport`] lets another crate take the place of the simulated network.

#![warn(clippy::disallowed_methods)]

mod call;
mod chooser;
pub mod constants;
mod delivery;
mod end;
mod faults;
mod network;
mod observer;
mod pace;
mod random;
mod server;
mod state;
mod timeout;
pub mod transport;

pub use chooser::{Chance, Chooser, Draw};
pub use end::{Carrier, ClientEnd, End, no_answer};
pub use faults::Faults;
pub use network::Network;
pub use observer::{Listener, Message};
pub use random::Latency;
pub use server::{Server, Service};
pub use timeout::AttemptTimer;
pub use tokio::tasks;
