//! Lab 2 of Spring 2026: a key/value server with versioned puts, and a lock built on it.
//!
//! Every key has a version, which counts its writes. A Put names the version that it expects and is
//! refused if the key has another one. A request can therefore take effect at most once, however
//! often it is sent, and the server needs to remember nothing about its clients.
//!
//! The price is that a client sometimes cannot tell whether its Put took effect. If a retry is
//! refused, either the first attempt succeeded and its reply was lost, or another client wrote
//! first. The clerk then returns [`Error::Maybe`], and the application has to find out. [`Lock`]
//! shows how.
//!
//! Start reading at [`Store`], then [`Clerk`] and [`Lock`].

#![warn(clippy::disallowed_methods)]

mod api;
mod clerk;
mod lock;
mod server;
mod store;

pub use api::{Error, KvClerk, Version};
pub use clerk::{Clerk, result_of_retried_put};
pub use lock::Lock;
pub use server::KvServer;
pub use store::Store;
