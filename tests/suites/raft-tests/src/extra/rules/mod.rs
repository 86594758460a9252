//! The checks of the rules of `make next`, with one file for each part or topic.
//!
//! A check brings about one situation, and needs only the work up to its milestone. It observes
//! `get_state`, `start`, the apply channel, the storage, and the number and size of messages. It
//! never reads a message. It judges its rule only after it has seen that situation, and relies on
//! the earlier rules, which `make next` reports first.

pub(super) mod election;
pub(super) mod log;
pub(super) mod older_terms;
pub(super) mod persistence;
pub(super) mod slow_peers;
pub(super) mod snapshots;
