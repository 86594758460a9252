//! All random decisions of the network, which come from one seeded stream.

use std::time::Duration;

use rand::{RngExt, SeedableRng, rngs::SmallRng};

use crate::{
    constants::*,
    faults::{DeliveryDecision, FaultModes, Faults, MessageDirection},
};

/// How long a message takes on a healthy link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Latency {
    /// No delay is added. On the real clock, scheduling provides enough jitter, as in the course's
    /// labrpc.
    None,
    /// A message takes either 1 ms or only a few yields to other tasks, with equal probability. Use
    /// this on a virtual clock. If messages took no time there, they would always arrive in the
    /// same order and hide races, and a loop without sleeps would stop the clock.
    Jitter,
    /// A message takes 1 ms, except that one in four takes only a few yields to other tasks. Use
    /// this for a single client that never pauses, so that it makes about as many calls per second
    /// as in the course's tests.
    Quick,
    /// A message takes 0 to 6 ms. Use this for many clients that never pause. With latencies of at
    /// most 1 ms, they would make ten times as many calls as in the course's tests, where CPU time
    /// slows them down.
    Slow,
}

/// The random number generator of one network.
pub(crate) struct NetworkRng(SmallRng);

impl NetworkRng {
    pub(crate) fn new(seed: u64) -> Self {
        NetworkRng(SmallRng::seed_from_u64(seed))
    }

    /// Returns how long a message takes on a healthy link. For values below one millisecond, see
    /// [`Chance::Takes`](crate::Chance::Takes).
    pub(crate) fn random_link_latency(&mut self, latency: Latency) -> Duration {
        let yields_below = match latency {
            Latency::None => return Duration::ZERO,
            Latency::Jitter => 4,
            Latency::Quick => 2,
            Latency::Slow => match self.0.random_range(0..=6u8) {
                0 => 4,
                ms => return Duration::from_millis(ms.into()),
            },
        };
        let drawn = self.0.random_range(0..8u8);
        if drawn < yields_below {
            Duration::from_micros(drawn.into())
        } else {
            Duration::from_millis(1)
        }
    }

    /// Decides what happens to a message under these modes.
    pub(crate) fn decide_delivery(
        &mut self,
        direction: MessageDirection,
        modes: &FaultModes,
    ) -> DeliveryDecision {
        if let Some(faults) = &modes.faults {
            let lost = self.true_with_probability(faults.lost);
            let delay = Some(self.delay_under_faults(faults));
            let copy =
                self.true_with_probability(faults.doubled).then(|| self.delay_under_faults(faults));
            return DeliveryDecision { lost, delay, copy };
        }
        let wait = (modes.unreliable && direction == MessageDirection::Request)
            .then(|| self.duration_in_millis_range(UNRELIABLE_DELAY_MS));
        let lost = modes.unreliable && self.0.random_ratio(LOSS, LOSS_OF);
        let held_back = if modes.long_reordering && direction == MessageDirection::Reply {
            self.random_reorder_delay()
        } else {
            None
        };
        DeliveryDecision { lost, delay: wait.or(held_back), copy: None }
    }

    /// Returns how long an undeliverable request takes to fail.
    pub(crate) fn random_failure_delay(&mut self, long: bool) -> Duration {
        self.duration_in_millis_range(if long { LONG_DEAD_DELAY_MS } else { DEAD_DELAY_MS })
    }

    pub(crate) fn late_request_delay(&mut self) -> Duration {
        self.duration_in_millis_range(LATE_REQUEST_DELAY_MS)
    }

    /// Returns a random duration whose number of milliseconds is in `range`.
    fn duration_in_millis_range(&mut self, range: std::ops::RangeInclusive<u64>) -> Duration {
        Duration::from_millis(self.0.random_range(range))
    }

    /// Returns true with a probability of `percent` percent.
    fn true_with_probability(&mut self, percent: u8) -> bool {
        self.0.random_ratio(percent.into(), 100)
    }

    /// Returns a random delay for one message under these faults.
    fn delay_under_faults(&mut self, faults: &Faults) -> Duration {
        let longest =
            if self.true_with_probability(faults.late) { faults.late_up_to } else { FAULTY_DELAY };
        self.duration_in_millis_range(0..=longest.as_millis() as u64)
    }

    /// Returns the delay that long reordering adds to a reply, or `None` if it adds none.
    fn random_reorder_delay(&mut self) -> Option<Duration> {
        if !self.0.random_ratio(REORDER, REORDER_OF) {
            return None;
        }
        let longest = self.0.random_range(REORDER_DELAY_MS);
        Some(
            self.duration_in_millis_range(0..=longest)
                + Duration::from_millis(REORDER_DELAY_MIN_MS),
        )
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::{DEAD_DELAY_MS, Latency, NetworkRng};

    /// Checks that every bit of the seed affects the network, by flipping each bit in turn.
    #[test]
    fn every_bit_of_the_seed_affects_the_network() {
        let drawn = |seed| {
            let mut random = NetworkRng::new(seed);
            (0..20).map(|_| random.duration_in_millis_range(DEAD_DELAY_MS)).collect::<Vec<_>>()
        };
        let all: BTreeSet<_> =
            std::iter::once(0).chain((0..64).map(|bit| 1 << bit)).map(drawn).collect();
        assert_eq!(all.len(), 65);
    }

    /// Checks the distribution of each latency, by counting how many of 8000 messages take at least
    /// a millisecond.
    #[test]
    fn each_latency_has_the_expected_distribution() {
        let mut random = NetworkRng::new(1);
        let mut share = |latency| {
            (0..8000).filter(|_| random.random_link_latency(latency).as_millis() > 0).count() / 100
        };
        let [usual, quick, slow] = [Latency::Jitter, Latency::Quick, Latency::Slow].map(&mut share);
        assert!(
            (38..42).contains(&usual) && (58..62).contains(&quick),
            "of every 80 messages, {usual} (Jitter) and {quick} (Quick) took 1 ms; expected 40 and 60"
        );
        // With `Latency::Slow`, one message in seven gets its latency as with `Latency::Jitter`.
        assert!(
            (72..77).contains(&slow),
            "of every 80 messages, {slow} took 1 ms or more; expected 74"
        );
        let longest = (0..1000)
            .filter(|_| random.random_link_latency(Latency::Slow).as_millis() == 6)
            .count();
        assert!(
            (100..190).contains(&longest),
            "{longest} of 1000 messages took 6 ms; expected about 143"
        );
    }
}
