//! The probabilities and delays of the course's fault model.
//!
//! The tests depend on these values, so do not change them. All ranges are inclusive.

use std::{ops::RangeInclusive, time::Duration};

/// The time in milliseconds until an undeliverable request fails.
pub const DEAD_DELAY_MS: RangeInclusive<u64> = 0..=99;
/// The time in milliseconds until an undeliverable request fails, if long delays are enabled.
pub const LONG_DEAD_DELAY_MS: RangeInclusive<u64> = 0..=6999;
/// The delay in milliseconds before an unreliable network delivers a request.
pub const UNRELIABLE_DELAY_MS: RangeInclusive<u64> = 0..=26;
/// An unreliable network loses this many out of [`LOSS_OF`] requests, and the same share of
/// replies.
pub const LOSS: u32 = 100;
/// The denominator of the probability that a message is lost. [`LOSS`] is the numerator.
pub const LOSS_OF: u32 = 1000;
/// Long reordering delays this many out of [`REORDER_OF`] replies.
pub const REORDER: u32 = 600;
/// The denominator of the probability that a reply is delayed. [`REORDER`] is the numerator.
pub const REORDER_OF: u32 = 900;
/// The minimum delay in milliseconds of a reply that long reordering delays.
pub const REORDER_DELAY_MIN_MS: u64 = 200;
/// Long reordering picks a random number from this range, and then adds a random delay between 0
/// and that many milliseconds to the minimum.
pub const REORDER_DELAY_MS: RangeInclusive<u64> = 0..=1999;
/// The interval at which the network checks, while a handler runs, that the handler's server still
/// exists and that the caller's end is still enabled.
pub const LIVENESS_INTERVAL: Duration = Duration::from_millis(100);

/// With [late requests](crate::Network::late_requests), a "lost" request arrives after this many
/// milliseconds. This is not part of the course's model.
pub const LATE_REQUEST_DELAY_MS: RangeInclusive<u64> = 27..=999;

/// With [faults](crate::Faults), the maximum delay of a message that is not late. This is not part
/// of the course's model.
pub const FAULTY_DELAY: Duration = Duration::from_millis(20);
