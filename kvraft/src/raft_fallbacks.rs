//! Lets this crate run on a Raft that has only the methods that Lab 2 requires. The lab provides
//! this file.

use raft::{Index, Raft, Term};
use tokio::sync::watch;

/// Fallbacks for a Raft that lacks the optional methods. Rust prefers a type's own methods to those
/// of a trait, so a fallback is called only if the Raft has no method of the same name.
#[allow(dead_code, reason = "the reference's Raft has all these methods")]
pub(crate) trait RaftMethodFallbacks {
    /// Returns a channel that reports the current term, and whether this server is the leader.
    fn watch_state(&self) -> watch::Receiver<(Term, bool)>;
    /// Returns whether the leader needs an entry of its own term in order to commit older entries.
    fn needs_entry_of_own(&self) -> bool;
    /// Returns whether the service may install a snapshot that Raft has delivered.
    fn cond_install_snapshot(&self, _: Term, _: Index, _: &[u8]) -> bool {
        true
    }
}

impl RaftMethodFallbacks for Raft {
    /// Polls `get_state` until the receiver is dropped.
    fn watch_state(&self) -> watch::Receiver<(Term, bool)> {
        let raft = self.clone();
        let (sender, receiver) = watch::channel(raft.get_state());
        tokio::spawn(async move {
            while !sender.is_closed() {
                let state = raft.get_state();
                sender.send_if_modified(|last| std::mem::replace(last, state) != state);
                tokio::time::sleep(std::time::Duration::from_millis(10)).await;
            }
        });
        receiver
    }

    /// Assumes that every new leader has inherited uncommitted entries. An unnecessary no-op is
    /// harmless.
    fn needs_entry_of_own(&self) -> bool {
        true
    }
}
