//! The operations that clients performed, and their times.
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The return stamp of an operation whose outcome is unknown. It may have taken effect at any time
/// after its call, or never.
pub const PENDING: u64 = u64::MAX;

/// One operation of one client.
///
/// An operation without an answer (its client died or gave up) is recorded with
/// [`Operation::pending`]; the checker may place it anywhere after its call, or leave it out. A
/// *read* without an answer constrains nothing, so do not record it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<I, O> {
    /// The calling client, which selects the lane on the page. The checker ignores it.
    pub client: usize,
    /// The request.
    pub input: I,
    /// The answer.
    pub output: O,
    /// The timestamp taken before the request was sent.
    pub call: u64,
    /// The timestamp taken after the answer was received, or [`PENDING`].
    pub ret: u64,
}

impl<I, O> Operation<I, O> {
    /// Creates an operation that was called and never answered. The model must accept `output` in
    /// every state.
    pub fn pending(client: usize, input: I, output: O, call: u64) -> Self {
        Self { client, input, output, call, ret: PENDING }
    }

    /// Returns whether this operation was never seen to return.
    pub fn is_pending(&self) -> bool {
        self.ret == PENDING
    }
}

/// A counter that issues unique timestamps ("stamps") to order calls and returns.
///
/// A clock is not enough. In virtual time many events share one instant, and operations that share
/// an instant count as concurrent, so a stale read that begins just as a write ends would be
/// accepted.
#[derive(Clone, Debug, Default)]
pub struct Stamps(Arc<AtomicU64>);

impl Stamps {
    /// Creates a counter. Its clones share the same count.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the next stamp, which is greater than all earlier ones: 1, 2, 3, …
    pub fn next(&self) -> u64 {
        // SeqCst: stamps taken by different threads must agree with the order in which the threads
        // saw each other's effects.
        self.0.fetch_add(1, Ordering::SeqCst) + 1
    }
}
