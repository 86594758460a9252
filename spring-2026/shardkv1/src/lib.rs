//! Lab 5 of Spring 2026: a sharded key/value service whose controllers may crash and compete.
//!
//! ```text
//!  Clerk ── query ──► ShardCtrler ── Get, Put ──► Lab 2's server, which stores the configuration
//!    │                     │
//!    │ Get, Put            │ freeze, install, delete
//!    ▼                     ▼
//!  groups of three ShardServers, each on its own Raft
//! ```
//!
//! The keys are divided into [shards](shardcfg), and a configuration assigns each shard to a group.
//! Groups do not know the configuration and never talk to each other. A controller moves a shard in
//! three steps:
//!
//! 1. **Freeze** it at the old group, which stops serving it and returns its keys.
//! 2. **Install** the keys at the new group, which starts serving it.
//! 3. **Delete** the keys at the old group.
//!
//! Clerks cannot reach a shard from its freeze until all shards have moved and the controller has
//! published the new configuration. If the controller crashes, they wait until the application
//! (here, the test) calls `init_controller` or `change_config_to` on another controller.
//!
//! At most one group serves a shard at any time, so Gets and Puts stay linearizable. A controller
//! can crash after any step, and several may run at once. These rules make that safe:
//!
//! | rule | place |
//! | --- | --- |
//! | Only one change is chosen for each configuration number. | `ShardCtrler::change_config_to` |
//! | A change is stored before any shard moves, so any controller can complete it. | the same |
//! | A group ignores steps that it has already taken, and steps of older changes. | `Shard` |
//! | The configuration never goes backwards. | `ShardCtrler::complete_config_change` |
//!
//! A controller may keep sending steps after another has completed the change. It checks for that
//! only when a group does not answer, so that it does not wait forever for a group that has left.
//!
//! Start reading at `shard.rs`, then `server.rs` and `controller.rs`.

#![warn(clippy::disallowed_methods)]

mod clerk;
mod controller;
mod groups;
mod server;
mod shard;
pub mod shardcfg;

pub use clerk::Clerk;
pub use controller::ShardCtrler;
pub use groups::MakeEnd;
pub use server::ShardServer;
