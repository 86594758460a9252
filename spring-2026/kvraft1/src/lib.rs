//! Lab 4 of Spring 2026: the key/value service of Lab 2, replicated with Raft.
//!
//! ```text
//!  Clerk ─► GroupClerk ── RPC ──► services ── submit ──► Rsm ── start ──► Raft
//!               ▲                                         │                 │ committed entries
//!               └────────────── reply ◄────────────── Database::apply ◄─────┘
//! ```
//!
//! * [`rsm`] turns any state machine into a replicated one (4A), and takes its snapshots (4C).
//! * [`group`] connects clerks to such a state machine, and finds the leader for them.
//! * [`KvServer`] and [`Clerk`] are the key/value service (4B). Lab 5 reuses everything else.
//!
//! There is no table of duplicate requests. A retried Put may be in the log several times, but its
//! version matches at most once. A Get goes through the log too, because a leader that has been
//! replaced without knowing it would return a stale value from its own copy.

#![warn(clippy::disallowed_methods)]

mod clerk;
pub mod group;
mod server;

pub use clerk::Clerk;
pub use server::KvServer;

pub mod rsm {
    //! The replicated state machine. It is the same as in Lab 3 of 2022, so its code is in
    //! `kvraft/src/rsm.rs`.

    pub use kvraft::{NotLeader, Rsm, StateMachine};
}
