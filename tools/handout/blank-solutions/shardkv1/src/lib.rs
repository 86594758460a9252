//! Lab 5 of Spring 2026: a sharded key/value service whose controllers may crash and compete. This
//! skeleton compiles but does nothing. The design and the code are up to you.
//!
//! `shardcfg.rs` is complete. You may change everything else, as long as the crate provides
//! `MakeEnd` and the items that are exported below.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

pub mod clerk;
pub mod controller;
pub mod server;
pub mod shardcfg;

pub use clerk::Clerk;
pub use controller::ShardCtrler;
pub use server::ShardServer;

/// Returns the endpoint that leads to the server with the given name: `make_end("server-1-0")`.
/// Calling it again for the same name is cheap. An endpoint keeps working when its server restarts.
pub type MakeEnd = std::sync::Arc<dyn Fn(&str) -> labrpc::End + Send + Sync>;
