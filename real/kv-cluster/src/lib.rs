//! The key/value stores of Labs 3 and 4 as a real cluster, with disks, TCP and Redis clients. The
//! programs `kvserver`, `ctrlerd`, `shardserver` and `kvctl` are in `src/bin`.
//!
//! | module | job |
//! | --- | --- |
//! | `kv`, `values`, `steps` | the map, which is cheap to clone and executes Redis commands |
//! | `clerk` | the clients, which also handle commands of many megabytes |
//! | [`group`] | a server of Lab 4: chunked transfers, registration and routing |
//! | `kv_store`, `shard_store`, [`text`] | connect the services to the crate `redis-front-end` |

#![warn(clippy::disallowed_methods)]

mod clerk;
pub mod group;
mod kv;
mod kv_store;
mod shard_store;
mod steps;
pub mod text;
mod values;

pub use clerk::{AnyClerk, KvClerk, ShardClerk};
pub use kv::{Command, Kv, KvServer};
pub use kv_store::{KvFrontEnd, KvStore};
pub use redis_front_end::{Store, slot};
pub use shard_store::{NO_GROUP_MESSAGE, ShardStore, stored_key};
pub use steps::Steps;
