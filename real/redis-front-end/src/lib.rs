//! Serves the Redis protocol (RESP) on top of a replicated key/value store.
//!
//! This crate knows nothing about Raft. It translates Redis commands into [`Step`]s, and gives them
//! to a [`Store`], which executes each [`Batch`] of steps exactly once. The real servers of Labs 3
//! and 4 implement that trait in the crate `kv-cluster`.
//!
//! A command such as `SET k v` passes through these modules:
//!
//! | module | job |
//! | --- | --- |
//! | `connection` | serves one client, and decides which of its commands may run concurrently |
//! | `reader`, `parser`, `inline` | split the incoming bytes into lists of arguments |
//! | `command`, `command_table` | [`parse`] the arguments into a [`Command`] |
//! | `client` | tracks the connection's state, and queues the commands of a transaction |
//! | `dispatcher`, `redirects`, `deadline` | route the command, and set its deadline |
//! | `queue` | merges it with its neighbours in a pipeline, unless the store is sharded |
//! | `clerk_pool`, `retry_order` | submit it to the store, and handle timeouts and retries |
//! | `frame`, `encode` | represent and encode the reply |
//!
//! `global` executes the commands that name no key, such as `SCAN` and `INFO`, and `cluster`
//! describes the servers to Redis Cluster clients. `shutdown` lets pipelines finish before an exit.

#![warn(clippy::disallowed_methods)]

mod clerk_pool;
mod client;
mod cluster;
mod command;
mod command_table;
mod connection;
mod deadline;
mod dispatcher;
mod encode;
mod frame;
mod glob;
mod global;
mod inline;
pub mod limits;
mod parser;
mod queue;
mod reader;
mod redirects;
mod retry_order;
mod shutdown;
mod step;
mod store;
pub mod text;

pub use cluster::{SLOTS, slot};
pub use command::{Command, GlobalCommand, ReplyFormat, parse};
pub use dispatcher::{ClientOptions, Dispatcher, READ_TIMEOUT};
pub use frame::{ErrorReply, Frame};
pub use shutdown::ShutdownLock;
pub use step::{Batch, Condition, Step};
pub use store::{Group, LocalServer, NodeStatus, Store, Term};

/// The reply to a client that exceeds the connection limit.
pub const TOO_MANY_CLIENTS: &str = "-ERR max number of clients reached\r\n";
