//! The faults that can affect a message: loss, delay and duplication.

use std::{sync::Arc, time::Duration};

use crate::{chooser::Chance, network::Network, state::State};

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

impl Network {
    /// Applies these faults to all later messages, instead of [`Network::reliable`] and
    /// [`Network::long_reordering`]. `None` switches back to those modes.
    ///
    /// With faults, a request goes to the server that has the name when the request arrives.
    /// Crashes, restarts and disconnections in the meantime do not stop it. Keeping requests works
    /// as usual.
    pub fn faults(&self, faults: Option<Faults>) {
        self.shared.state().modes.faults = faults;
    }

    #[doc(hidden)]
    pub fn rough(&self, faults: Option<Faults>) {
        self.faults(faults);
    }
}

/// The network's current modes. A call uses the modes that were set when the network took its
/// request.
#[derive(Clone, Copy, Default)]
pub(crate) struct Modes {
    pub(crate) unreliable: bool,
    pub(crate) long_delays: bool,
    pub(crate) long_reordering: bool,
    pub(crate) late_requests: bool,
    pub(crate) faults: Option<Faults>,
}

/// The direction of a message within a call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leg {
    Request,
    Reply,
}

/// What happens to one message.
pub(crate) struct Passage {
    pub(crate) lost: bool,
    /// How long the message is delayed.
    pub(crate) delay: Option<Duration>,
    /// The delay after which a duplicate arrives.
    pub(crate) copy: Option<Duration>,
}

impl State {
    /// Decides what happens to a message, at random unless there is a [`Chooser`](crate::Chooser).
    pub(crate) fn passage(
        &mut self,
        request: &Option<Arc<str>>,
        leg: Leg,
        modes: &Modes,
    ) -> Passage {
        let drawn = self.random.passage(leg, modes);
        let lost = self
            .decide(request, leg, Chance::Lost, drawn.lost.then_some(Duration::ZERO), None)
            .is_some();
        let delay = self.decide(request, leg, Chance::Waits, drawn.delay, None);
        let (delay, may_be_copied) = match modes.faults {
            Some(_) => (Some(delay.unwrap_or_default()), true),
            // As in the course's labrpc, a call whose reply is lost fails without a delay.
            None => (delay.filter(|_| !lost || leg == Leg::Request), !lost),
        };
        if leg == Leg::Reply || !may_be_copied {
            return Passage { lost, delay, copy: None };
        }
        Passage { lost, delay, copy: self.decide(request, leg, Chance::Again, drawn.copy, None) }
    }

    /// Returns the delay after which a "lost" request arrives after all, if it does.
    pub(crate) fn late_request(
        &mut self,
        request: &Option<Arc<str>>,
        modes: &Modes,
    ) -> Option<Duration> {
        if modes.faults.is_some() {
            return None;
        }
        let drawn = modes.late_requests.then(|| self.random.late_request_delay());
        self.decide(request, Leg::Request, Chance::Again, drawn, None)
    }
}
