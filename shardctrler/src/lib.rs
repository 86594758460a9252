//! Lab 4A: the shard controller, which decides which group of servers stores which part of the
//! data.
//!
//! # Overview
//!
//! Lab 4 divides the data into ten **shards**, and each shard is stored by one **group** of
//! servers. All servers and clients must agree on which group that is, even after crashes, so the
//! controller is itself a replicated service. It provides a [`Config`], which lists the group ID
//! (gid) of each shard's owner and the names of each group's servers.
//!
//! ```text
//!           Join, Leave, Move, Query                       log, sessions, snapshots
//!  Clerk ─────────────────────────────► kvraft::Server ◄─────────────────────────────► Raft
//!                                             │ apply, in the same order on every server
//!                                             ▼
//!                                        ShardCtrler:  [0] [1] [2] … [newest]
//!                                             └─ rebalance, when groups join or leave
//! ```
//!
//! The server, the log, the sessions and the snapshots all come unchanged from Lab 3. The new logic
//! is in two files:
//!
//! * **`controller.rs` holds the list of all configurations.** A [`Command`] that asks for a change
//!   either creates the next configuration, or is rejected with a [`Refusal`] and changes nothing.
//!   Configuration 0 exists from the start. It has no groups, and no shard has an owner.
//! * **`rebalance.rs` assigns the shards to groups.** It is a pure function that computes the new
//!   assignment from the old one and the new list of groups.
//!
//! # A configuration never changes
//!
//! Each change creates a new configuration instead. A number therefore means the *same*
//! configuration to everyone, whether that is a group about to transfer a shard or a client that
//! has been idle for an hour. A Query can ask for any past number, and the groups of Lab 4B process
//! the configurations one by one, without skipping any.
//!
//! In this crate, Rust's ownership rules enforce this. A [`Config`] is a value, the next one starts
//! as a copy (`ShardCtrler::draft_next_config`), and no one keeps a reference into the list. In
//! languages where maps are shared by reference, a classic bug is to reuse the old configuration's
//! map of groups in the new one, which modifies the old configuration too.
//!
//! # Rebalancing
//!
//! Moving a shard delays its clients, so the assignment should be even and should move as few
//! shards as possible. [`rebalance()`] meets both goals.
//!
//! Each server computes the assignment itself, so the result must be the *same* on every server.
//! Groups are therefore kept in sorted maps, and ties are broken by gid. With a hash map, each
//! server would compute a different assignment. All of them would be even, so a test that asks only
//! one server would not notice.
//!
//! # Why a Query goes through the log
//!
//! A leader that answered from its local state might have been replaced without knowing it, and
//! would send clients to groups that gave their shards away long ago. So [`Clerk::query`] is a
//! command like the others, except that its reply need not be stored (`ShardCtrler::is_read`).
//!
//! # Where each rule is enforced
//!
//! | rule | place |
//! | --- | --- |
//! | Configuration 0 exists, and the numbers have no gaps. | `ShardCtrler::default`, `ShardCtrler::draft_next_config` |
//! | All configurations are kept, and none changes. | `ShardCtrler::apply` only appends. |
//! | The assignment is even, and moves as few shards as possible. | [`rebalance()`] |
//! | The assignment is the same on every server. | `Config::groups` is sorted, and [`rebalance()`] breaks ties by gid. |
//! | Without groups, no shard has an owner. | [`rebalance()`] |
//! | Move changes one shard and does not rebalance. | `ShardCtrler::config_after_move` does not call [`rebalance()`]. |
//! | An invalid request has no effect, not even a partial one. | `config_after_join`, `config_after_leave` and `config_after_move` work on a copy, which `apply` stores only if they succeed. |
//! | A number that is too large, or the labs' -1, selects the newest configuration. | `ShardCtrler::config`, [`NEWEST`] |
//! | A Query sees every change that completed before it. | It goes through the log, in `kvraft::Rsm::submit`. |
//! | A retried Join is executed once. | `kvraft::session::ExactlyOnce` wraps the controller. |
//! | The log stays short although the groups poll forever. | [`start_server`] enables snapshots, which the course does not require. |
//!
//! # What the course leaves open
//!
//! The course does not say what happens when a group that is already present joins, or an absent
//! group leaves, and its official tests never try. This controller rejects both, because such a
//! caller has a wrong idea of the current configuration and should find that out. A *retry* of a
//! successful request is different: the session table recognises it and returns the original reply.

#![warn(clippy::disallowed_methods)]

mod clerk;
mod config;
mod controller;
mod rebalance;
mod server;

pub use clerk::Clerk;
pub use config::{Config, ConfigNum, Gid, N_SHARDS, NO_GROUP};
pub use controller::{Command, NEWEST, Refusal, ShardCtrler};
pub use rebalance::rebalance;
pub use server::{ShardCtrlerServer, start_server};
