//! Lab 2 of Spring 2026: a key/value server with versioned puts, and a lock built on it. This
//! skeleton compiles but does nothing. The design and the code are up to you.
//!
//! `api.rs` is complete. You may change everything else, as long as the crate provides the items
//! that are exported below.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

mod api;
pub mod clerk;
pub mod lock;
pub mod server;

pub use api::{Error, KvClerk, Version};
pub use clerk::Clerk;
pub use lock::Lock;
pub use server::KvServer;
