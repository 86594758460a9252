//! Lab 4 of Spring 2026: the key/value service of Lab 2, replicated with Raft. This skeleton
//! compiles but does nothing. The design and the code are up to you.
//!
//! You may change anything, as long as the crate provides `KvServer`, `Clerk` and the public items
//! of `rsm`.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

pub mod clerk;
pub mod rsm;
pub mod server;

pub use clerk::Clerk;
pub use server::KvServer;
