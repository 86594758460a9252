//! The trait that this crate's timer shares with tokio's.

use std::pin::Pin;

use real::time::Instant;

/// This crate's [`Sleep`](crate::time::Sleep) or tokio's own. A public function that takes a timer
/// accepts both, because programs outside this workspace use tokio itself.
pub trait AnySleep: Future<Output = ()> {
    /// Returns the instant at which the future will complete.
    fn deadline(&self) -> Instant;
    /// Sets a new deadline, whether or not the future has completed.
    fn reset(self: Pin<&mut Self>, deadline: Instant);
}

impl AnySleep for real::time::Sleep {
    fn deadline(&self) -> Instant {
        real::time::Sleep::deadline(self)
    }

    fn reset(self: Pin<&mut Self>, deadline: Instant) {
        real::time::Sleep::reset(self, deadline);
    }
}
