//! Lab 3: a fault-tolerant key/value service on Raft, built from layers that any replicated service
//! can reuse.
//!
//! "The paper" and section numbers refer to the Raft paper by Ongaro and Ousterhout, *In Search of
//! an Understandable Consensus Algorithm (Extended Version)*.
//!
//! # Overview
//!
//! A service is a **state machine** ([`machine`]): an ordinary value with an `apply` method. Every
//! server has a copy, and applies the same commands to it in the order that Raft decides. This
//! crate provides the code between the clients, Raft and the state machine, which is the same for
//! every service:
//!
//! ```text
//!  Clerk ── request ──► service ── submit ──► Rsm ── start ──► Raft
//!    ▲   client, serial              │                           │ committed, in order
//!    │                               │ waiting                   ▼
//!    └───────── reply ◄──────────────┴──── apply: ExactlyOnce ◄── ApplyMsg
//!                                              └─ the machine
//! ```
//!
//! * **[`rsm`] is the replicated state machine.** [`Rsm::submit`] adds a command to Raft's log,
//!   waits until it arrives on the apply channel, and returns its output. Waiting callers are kept
//!   in a table (`waiting.rs`). Five kinds of event can remove a caller from the table, and each of
//!   them answers it, so every caller is answered exactly once. This layer also takes the snapshots
//!   (`replica.rs`).
//! * **[`session`] provides exactly-once execution.** It wraps any state machine, detects duplicate
//!   requests, and answers them without executing them again.
//! * **[`clerk`] is the client.** It remembers the leader, and retries a request with the same
//!   serial number until it gets a reply.
//! * **[`service`]** defines the RPC between clerk and server, and **[`server`]** assembles the
//!   layers.
//! * **[`kv`] is the service of this lab**, a map. Nothing else in the crate is specific to keys
//!   and values, so Lab 4 reuses these layers unchanged.
//!
//! # Why exactly-once execution is hard
//!
//! A clerk that gets no reply cannot tell whether its request or the reply was lost. If it does not
//! retry, the command may never be executed. If it retries, the command may be executed twice. So
//! the clerk retries, and the service must recognise the duplicate. That has to work on every
//! server, and also after a crash, a snapshot or a leader change. These are the rules, and where
//! they are enforced:
//!
//! | rule | place |
//! | --- | --- |
//! | A retry has the same client ID and serial number as the first attempt. | `Identity::request` is called once per operation, not once per attempt. |
//! | Duplicates are detected when a command is *applied*, not when it arrives. | `ExactlyOnce::apply` |
//! | The session table is always saved together with the state. | `ExactlyOnce::snapshot`, which Raft saves atomically with its own state |
//! | A caller gets the output of its own command, not of whatever is applied at its index. | `WaitingCallers::answer_caller_at` compares the entries, each of which has a unique ID. |
//! | Waiting callers are answered when the server stops being the leader. | `WaitingCallers::fail_callers_of_lost_leadership`, called by `handle_leadership_changes` |
//! | They are also answered when the server is killed, or a snapshot covers their index. | `WaitingCallers::fail_all_callers`, `WaitingCallers::fail_callers_up_to` |
//!
//! Watching the leadership keeps a caller from waiting for an index that may never be filled. The
//! entries must still be compared, because a separate task does the watching, and another leader's
//! entry may be applied before that task runs.
//!
//! # Why reads are linearizable
//!
//! A Get goes through the log just like a Put. If the leader answered from its local map instead,
//! it might have been replaced without knowing it, and would return a stale value. §8 of the paper
//! shows how to avoid the log entry safely.
//!
//! # The no-op
//!
//! A new leader must not commit entries from older terms by counting replicas (§5.4.2), so they
//! stay uncommitted until it commits an entry from its own term. A clerk's retry would add one, but
//! there may be no active clerk, for example when a group of Lab 4B restarts during a shard move. A
//! new leader that has such entries therefore appends a no-op. The service does this rather than
//! Raft, because Raft's tests expect particular indices.

#![warn(clippy::disallowed_methods)]

pub mod clerk;
mod embedding;
pub mod kv;
pub mod machine;
mod raft_fallbacks;
mod replica;
pub mod rsm;
pub mod server;
pub mod service;
pub mod session;
pub mod type_checks;
mod waiting;

pub use clerk::Clerk;
pub use kv::{Kv, KvClerk, KvServer};
pub use machine::StateMachine;
pub use rsm::{NotLeader, Rsm};
pub use server::Server;
