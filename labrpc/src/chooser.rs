//! Lets a schedule or a search decide what happens to each message, instead of the random number
//! generator. This is not part of the course's model. It is needed to find the smallest set of
//! faults that causes a failure.

use std::{fmt::Debug, sync::Arc, time::Duration};

use crate::{call::Call, faults::Leg, network::Network, random::Latency, state::State};

/// A question about a message. Each answer is a duration, or `None` if the event does not happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Chance {
    /// Whether the message is lost. The duration is ignored.
    Lost,
    /// How long the message takes on a healthy link. A value below one millisecond takes no time.
    /// Instead, the message yields to other tasks once per microsecond of the value.
    Takes,
    /// How long the message is delayed on top of that.
    Waits,
    /// How much later a duplicate of the message arrives.
    Again,
    /// How long it takes until an undeliverable request fails.
    Fails,
}

/// Two possible answers to a question, from which a chooser may pick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Draw {
    /// The random answer, according to the network's seed and modes.
    pub drawn: Option<Duration>,
    /// The answer if there are no faults.
    pub calm: Option<Duration>,
}

/// Decides what happens to each message.
pub trait Chooser: Debug + Send + Sync {
    /// Returns a name for a request that is being sent. `method` is its full tarpc name, and
    /// `bytes` is its payload.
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

/// The time that a hop takes without faults: normally, and with [`Latency::Slow`].
const USUAL_HOP: Duration = Duration::from_millis(1);
const USUAL_SLOW_HOP: Duration = Duration::from_millis(3);
/// How long an undeliverable request takes to fail. This must not be zero, or a caller that retries
/// would loop forever without time advancing.
const USUAL_FAILURE: Duration = Duration::from_millis(50);

impl Network {
    /// Lets `chooser` decide what happens to all messages. Call this before anything is sent.
    pub fn steer(&self, chooser: Arc<dyn Chooser>) {
        self.shared.state().chooser = Some(chooser);
    }
}

impl State {
    /// Returns the chooser's name for a request, if there is a chooser.
    pub(crate) fn request_name(&self, call: &Call, method: &str) -> Option<Arc<str>> {
        let chooser = self.chooser.as_ref()?;
        let (from, to) = self.both_sides(call.end);
        Some(chooser.name(from, to, method, &call.bytes))
    }

    /// Answers a question about a request or its reply. `calm` is the answer if there are no
    /// faults.
    pub(crate) fn decide(
        &self,
        request: &Option<Arc<str>>,
        leg: Leg,
        chance: Chance,
        drawn: Option<Duration>,
        calm: Option<Duration>,
    ) -> Option<Duration> {
        match (&self.chooser, request) {
            (Some(chooser), Some(request)) => {
                chooser.decide(request, leg == Leg::Reply, chance, Draw { drawn, calm })
            }
            _ => drawn,
        }
    }

    /// Returns how long an undeliverable request takes to fail.
    pub(crate) fn failure_delay(&mut self, request: &Option<Arc<str>>, long: bool) -> Duration {
        let (drawn, usual) = (self.random.failure_delay(long), USUAL_FAILURE);
        self.decide(request, Leg::Request, Chance::Fails, Some(drawn), Some(usual)).unwrap_or(usual)
    }

    /// Returns how long a message takes on a healthy link.
    pub(crate) fn hop(&mut self, request: &Option<Arc<str>>, leg: Leg) -> Duration {
        let drawn = self.random.hop(self.latency);
        let usual = if self.latency == Latency::Slow { USUAL_SLOW_HOP } else { USUAL_HOP };
        self.decide(request, leg, Chance::Takes, Some(drawn), Some(usual)).unwrap_or(usual)
    }
}
