//! A sharded key/value service whose controller moves all shards concurrently. It needs
//! `actor-kvsrv1` and `actor-kvraft1`. `shardcfg.rs` is the file that the handout provides.

#![warn(clippy::disallowed_methods)]

mod clerk;
mod controller;
mod link;
mod server;
pub mod shardcfg;

pub use clerk::Clerk;
pub use controller::ShardCtrler;
pub use server::ShardServer;

/// Returns the endpoint that leads to the server with the given name.
pub type MakeEnd = std::sync::Arc<dyn Fn(&str) -> labrpc::End + Send + Sync>;
