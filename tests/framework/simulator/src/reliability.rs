//! The two kinds of network that the course's tests use.

/// Whether the network loses and delays messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reliability {
    /// Every message arrives.
    Reliable,
    /// A tenth of the requests and replies are lost, and requests are delayed by up to 26 ms.
    Unreliable,
}
