//! A server of a group in Lab 4. It runs the lab's tasks and handlers on the real map and a disk.
//!
//! | file | job |
//! | --- | --- |
//! | `server` | serves the real commands, and runs the lab's tasks on the durable state machine |
//! | `machine` | adds the incomplete shards and the size limit to the lab's state machine |
//! | `chunks`, `splitting`, `source` | move a large shard in chunks |
//! | `controller`, `registration` | check the controller's replies, and register a group with it |
//! | `directory`, `routing` | keep calls inside this cluster |
//! | `transfers` | lets an operator inspect and complete shard transfers |
//! | `leftovers` | deletes the copies of shards that no group will fetch |

mod chunks;
pub(crate) mod controller;
mod directory;
mod leftovers;
mod machine;
mod registration;
mod routing;
mod server;
mod source;
mod splitting;
pub(crate) mod transfers;

pub use chunks::{Chunk, ChunkedTransport, next_piece};
pub use directory::Directory;
pub use leftovers::delete_leftover_shards;
pub use machine::{Command, GroupMachine};
pub use registration::Registration;
pub use routing::Router;
pub(crate) use server::real_client;
pub use server::{
    GroupServer, ServerEnd, ShardKvServiceClient, ShardPieceEnd, ShardPieceServiceClient,
};
pub use transfers::{Transfer, TransferEnd, TransferService, TransferServiceClient, Transfers};

/// The keys, values and sessions of one shard.
pub type Shard = kvraft::session::ExactlyOnce<crate::Kv>;
/// The state of a transfer in the source group.
pub type Departure = shardkv::Departure<Shard>;
/// The state of one group, without its incomplete shards.
pub type ShardKv = shardkv::ShardKv<Shard>;
