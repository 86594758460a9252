//! Detects a program that sends requests in an endless loop while time does not advance.

use std::collections::BTreeMap;

use tokio::time::Instant;

/// The limit on requests per millisecond of the run's clock. It is many times more than any test of
/// the labs needs.
pub(crate) const REQUESTS_PER_MILLISECOND_MAX: u32 = 20_000;
/// Above this many requests in one millisecond, requests are also counted by sender and method.
/// That is too expensive to do all the time.
const PER_SENDER_COUNTING_THRESHOLD: u32 = REQUESTS_PER_MILLISECOND_MAX / 2;

/// Counts the requests that a network has accepted in the current millisecond.
#[derive(Default)]
pub(crate) struct RequestRateCounter {
    /// The start of the current millisecond.
    since: Option<Instant>,
    requests: u32,
    by_sender: BTreeMap<(String, String), u32>,
}

impl RequestRateCounter {
    /// Counts a request that is sent at time `now`. If this request reaches the limit, returns the
    /// most frequent sender and method, and their share of the requests as a percentage.
    pub(crate) fn count_request(
        &mut self,
        now: Instant,
        kind: impl FnOnce() -> (String, String),
    ) -> Option<(String, String, u32)> {
        if self.since.is_none_or(|since| now.duration_since(since).as_millis() > 0) {
            *self = Self { since: Some(now), ..Self::default() };
        }
        self.requests += 1;
        if self.requests > PER_SENDER_COUNTING_THRESHOLD
            && self.requests <= REQUESTS_PER_MILLISECOND_MAX
        {
            *self.by_sender.entry(kind()).or_default() += 1;
        }
        if self.requests != REQUESTS_PER_MILLISECOND_MAX {
            return None;
        }
        let ((from, method), count) = self.by_sender.iter().max_by_key(|(_, count)| **count)?;
        Some((
            from.clone(),
            method.clone(),
            count * 100 / (REQUESTS_PER_MILLISECOND_MAX - PER_SENDER_COUNTING_THRESHOLD),
        ))
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Duration;

    use super::*;

    #[test]
    fn a_flood_is_reported_once_with_its_most_frequent_sender() {
        let (mut pace, now) = (RequestRateCounter::default(), Instant::now());
        let sender =
            |n: u32| (format!("{}", u32::from(n.is_multiple_of(4))), "Raft.append".to_owned());
        let storms: Vec<_> = (0..3 * REQUESTS_PER_MILLISECOND_MAX)
            .filter_map(|n| pace.count_request(now, || sender(n)))
            .collect();
        assert_eq!(storms, [("0".into(), "Raft.append".into(), 75)]);
    }

    #[test]
    fn requests_spread_over_time_are_not_reported() {
        let (mut pace, start) = (RequestRateCounter::default(), Instant::now());
        let sender = || unreachable!("too few requests to count them by sender");
        for n in 0..3 * REQUESTS_PER_MILLISECOND_MAX {
            let now = start + Duration::from_millis((n / 5_000).into());
            assert_eq!(pace.count_request(now, sender), None);
        }
    }
}
