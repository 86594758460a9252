//! Lab 4B: a key/value service that is split across groups of servers, with shards that move while
//! they are in use.
//!
//! # Overview
//!
//! Each key belongs to one of ten **shards** ([`key2shard`]). A **group** is a few servers that
//! replicate their state with Raft. The [controller](shardctrler) assigns the shards to groups in a
//! series of numbered configurations, and every group processes them one by one.
//!
//! The whole state of a group, including the shards that are moving to or from it, is one ordinary
//! value, [`ShardKv`] (`machine.rs`). Like the map in Lab 3, it changes only when the group applies
//! a log entry. That file has the rules of this lab for a single group, without any network or clock.
//!
//! ```text
//!  clerk.rs ── Get, Put, Append ──► server.rs ──┐
//!                                               ├── submit ──► Rsm ── log ──► machine.rs
//!  controller ──► configurations.rs ────────────┤
//!  other groups ◄── pull, delete ── movers.rs ──┘
//! ```
//!
//! # The states of a shard
//!
//! A group keeps a [`Status`] for each shard, which only log entries can change:
//!
//! ```text
//! ┌────────┐                        ┌─ we are the shard's latest owner ─────────────────────┐
//! │        │                        │                                                       │
//! │        ├─ ours, from another ───┼─► Arriving ─── installed while it has no owner ──┐    │
//! │        │                        │      │                                           │    │
//! │ Absent │                        │      │ installed while it is ours                │    │
//! │        │                        │      ▼                                           ▼    │
//! │        ├─ ours, as first owner ─┼─► Serving ──────── it has no owner now ──────► Parked │
//! │        │                        │      ▲                                           │    │
//! │        │                        │      └──────────────── ours again ───────────────┘    │
//! │        │◄─ another group's now ─┤                                                       │
//! └────────┘                        └───────────────────────────────────────────────────────┘
//! ```
//!
//! A *transfer* brings a shard's data from one group to the next. It is an [`Arrival`] in the
//! destination group, and a [`Departure`] in the source group, which keeps the data there.
//!
//! # One shard transfer
//!
//! Suppose that configuration 7 moves shard 3 from group A to group B. Both groups identify this
//! transfer as (7, 3), which is a [`TransferId`]. B's leader sends all the requests. Each step
//! marked `log:` is committed before the next one begins.
//!
//! ```text
//!        A                                                   B
//!   log: Reconfigure(7)                                 log: Reconfigure(7)
//!        stops serving shard 3, freezes its                  shard 3 is Arriving
//!        data: Departure::Ready
//!                          ◄──────────── pull(7, 3) ──── the leader retries until it succeeds
//!                          ──── keys, values, sessions ─►
//!                                                       log: Install(7, 3): Serving, if still ours
//!                          ◄────────── delete(7, 3) ───── only after that is committed
//!   log: Delete(7, 3): the data is gone
//!                          ──────────── done ──────────►
//!                                                       log: Settle(7, 3): transfer complete
//! ```
//!
//! If a transfer is interrupted, it resumes from its last log entry. The same leader or the next
//! one can safely repeat any message, because a command whose step has already been applied changes
//! nothing.
//!
//! # Where each rule is enforced
//!
//! | rule | place |
//! | --- | --- |
//! | Ownership of a key is checked when a request is applied, not when it arrives. | `ShardKv::serve` |
//! | All servers of a group stop serving a shard at the same point in the log. | `ShardKv::reconfigure` |
//! | Configurations are processed in order, and none is skipped. | `ShardKv::reconfigure`; `Shared::follow_configurations` asks only for the next one. |
//! | A duplicate request is recognised even after its shard has moved. | A [`Shard`] holds the data and the sessions as one value. |
//! | A request to the wrong group is not recorded in a session. | `ShardKv::serve` applies nothing in that case. |
//! | A shard is not served before its data has arrived. | Only `ShardKv::install` can make a shard from another group `Serving`. |
//! | A shard is not deleted before the destination has committed it (challenge 1). | The tasks of `Shared::move_shards` request a deletion only after the shard is installed. |
//! | Unaffected shards are served during a configuration change (challenge 2). | Each shard has its own status. |
//! | A shard is served as soon as it has arrived, without waiting for others (challenge 2). | `Shared::move_shards` runs one task per transfer. |
//! | A gid that joins again on new servers serves nothing while it replays old configurations. | `Shared::has_caught_up` |
//! | A group that has restarted continues without client requests. | The no-op of `kvraft` commits the existing log, and then the leader resumes the unfinished transfers. |
//!
//! # Why groups do not wait for each other
//!
//! It is tempting to move to the next configuration only when all transfers of the current one are
//! complete. But then a group that has to send a shard to a dead group is stuck, and so is every
//! group that later needs a shard from it.
//!
//! Here, a group processes configurations as fast as the controller creates them, and only
//! individual shards wait. A shard can even be reassigned before it has arrived. It is then
//! [`Departure::Expected`] until its data comes, and is passed on in the next transfer. Each
//! transfer waits only for the previous transfer of the same shard, so two groups can never
//! deadlock.
//!
//! # Limitations
//!
//! A shard is sent in one message and stored in one log entry.
//!
//! When a gid joins again on new servers, the transfers of its old servers stay listed as unfinished
//! in the new state. They hold no data and delay no shard, but the leader keeps asking for them.

#![warn(clippy::disallowed_methods)]

mod clerk;
mod configurations;
mod directory;
mod key;
mod machine;
mod movers;
mod place;
mod replica;
mod rpc;
mod server;
mod shared;
mod transfer;
mod views;

pub use clerk::{Clerk, Owners, WrongGroup, answer_of_group};
pub use directory::{MakeEnd, ServerRpcClient};
pub use key::key2shard;
pub use machine::{Command, GROUP_STATE_TAG, Output, ShardKv, Status};
pub use place::Place;
pub use replica::GroupReplica;
pub use rpc::{ServerEnd, ShardKvError, ShardKvService, ShardKvServiceClient};
pub use server::{ShardKvServer, reply_from_output};
pub use shared::Shared;
pub use transfer::{Arrival, Departure, SHARD, Shard, TransferId};
