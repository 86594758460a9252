//! The faults that can affect a message: loss, delay and duplication.

use std::time::Duration;

/// Network faults beyond the course's model. Real networks have them, and the extra tests use them.
/// They affect both requests and replies. All probabilities are percentages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Faults {
    /// The probability that a message is lost. The call fails a little later.
    pub lost: u8,
    /// The probability that a request arrives twice, at different times. The second reply is
    /// dropped.
    pub doubled: u8,
    /// The probability that a message is delayed by up to `late_up_to`, while its caller waits.
    /// Other messages are delayed by up to [`FAULTY_DELAY`](crate::constants::FAULTY_DELAY).
    pub late: u8,
    /// The maximum delay of a late message.
    pub late_up_to: Duration,
}

/// The network's current modes. A call uses the modes that were set when the network accepted its
/// request.
#[derive(Clone, Copy, Default)]
pub(crate) struct FaultModes {
    pub(crate) unreliable: bool,
    pub(crate) long_delays: bool,
    pub(crate) long_reordering: bool,
    pub(crate) late_requests: bool,
    pub(crate) faults: Option<Faults>,
}

/// The direction of a message within a call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum MessageDirection {
    Request,
    Reply,
}

/// What happens to one message.
pub(crate) struct DeliveryDecision {
    pub(crate) lost: bool,
    /// How long the message is delayed.
    pub(crate) delay: Option<Duration>,
    /// The delay after which a duplicate arrives.
    pub(crate) copy: Option<Duration>,
}
