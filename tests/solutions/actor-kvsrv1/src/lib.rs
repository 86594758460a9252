//! A key/value server with versioned puts, and a lock built on it. `api.rs` is the file that the
//! handout provides.

#![warn(clippy::disallowed_methods)]

mod api;
mod clerk;
mod lock;
mod server;

pub use api::{Error, KvClerk, Version};
pub use clerk::Clerk;
pub use lock::Lock;
pub use server::{KvServer, Store};
