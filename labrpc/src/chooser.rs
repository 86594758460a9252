//! Lets a schedule or a search decide what happens to each message, instead of the random number
//! generator. This is not part of the course's model. It is needed to find the smallest set of
//! faults that causes a failure.

use std::{fmt::Debug, sync::Arc, time::Duration};

/// A decision about a message that the network asks a `Chooser` to make, such as whether the
/// message is lost or how long it is delayed. Each answer is a duration, or `None` if the event
/// does not happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Chance {
    /// Whether the message is lost. The duration is ignored.
    Lost,
    /// How long the message takes on a healthy link. A value below one millisecond takes no time.
    /// Instead, the message yields to other tasks once per microsecond of the value.
    Takes,
    /// How long the message is delayed in addition to its time on a healthy link.
    Waits,
    /// How much later a duplicate of the message arrives.
    Again,
    /// How long it takes until an undeliverable request fails.
    Fails,
}

/// Two possible answers to a [`Chance`] question about a message, from which a chooser may pick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    /// The random answer, according to the network's seed and modes.
    pub drawn: Option<Duration>,
    /// The answer if there are no faults.
    pub calm: Option<Duration>,
}

/// Decides what happens to each message.
pub trait Chooser: Debug + Send + Sync {
    /// Returns a name for a request that is being sent, which the network later passes to `decide`.
    /// `method` is the request's full tarpc name, and `bytes` is its payload.
    fn name(&self, from: &str, to: &str, method: &str, bytes: &[u8]) -> Arc<str>;
    /// Answers a question about the named request, or about its reply. This is called with the
    /// network's lock held, so it must not use the network.
    fn decide(
        &self,
        request: &Arc<str>,
        is_reply: bool,
        chance: Chance,
        draw: Draw,
    ) -> Option<Duration>;
}
