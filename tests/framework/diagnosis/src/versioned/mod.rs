//! Diagnoses the services of Spring 2026, whose Puts carry a version.
//!
//! | file | what it follows |
//! | --- | --- |
//! | `operations` | parses Gets and Puts, and finds the first result that contradicts earlier ones |
//! | `puts` | a Put, through its attempts, its log entries and the snapshots |
//! | `moves` | a shard, through freeze and install |
//! | `locks` | a lock, through its holders |
//! | `submits` | a call of `submit`, to the entry that answered it |
//! | `controllers` | a configuration, through the controllers that work on it |
//! | `waits` | a call of Lab 5 that does not return, and Puts that are too slow |

mod controllers;
mod locks;
mod moves;
mod operations;
mod puts;
mod submits;
mod waits;

pub(crate) use operations::parse_operation;

use crate::{Diagnosis, calls::Call, evidence::Evidence};

/// Parts of the messages with which tests say that they have waited in vain.
const WAITING_PHRASES: [&str; 8] = [
    "test took longer than",
    "no event is left",
    "has not returned",
    "didn't finish",
    "didn't return",
    "didn't complete",
    "did not complete",
    "is still waiting",
];

impl Evidence<'_> {
    /// Diagnoses a failure whose message begins with the line `failure`.
    pub(crate) fn diagnose_versioned(&self, failure: &str) -> Option<Diagnosis> {
        let is_waiting = WAITING_PHRASES.iter().any(|phrase| failure.contains(phrase));
        if self.trace.header.part == "rsm1" {
            return self.diagnose_submits(failure, is_waiting);
        }
        if failure.contains("too slowly") {
            return self.diagnose_slow_puts();
        }
        if failure.contains("use too much space") {
            return self.diagnose_undeleted_shards();
        }
        // Each of these proves a bug, however the test noticed it.
        let proven = self
            .diagnose_reverted_configuration()
            .or_else(|| self.diagnose_contradiction())
            .or_else(|| self.diagnose_two_holders());
        if proven.is_some() {
            proven
        } else if failure.starts_with("Reliable: Wrong number of puts") {
            self.diagnose_last_result(failure).or_else(|| self.diagnose_needless_retry())
        } else if !is_waiting {
            self.diagnose_unfinished_change(failure).or_else(|| self.diagnose_last_result(failure))
        } else if self.has_shards() {
            self.diagnose_sharded_hang()
        } else {
            self.diagnose_stuck_lock()
                .or_else(|| self.diagnose_hang())
                .or_else(|| self.diagnose_slow_puts())
        }
    }

    /// Returns the call that returned last, if the test failed at that instant.
    fn last_returned_call(&self) -> Option<&Call<'_>> {
        let returned = self.calls.iter().filter(|call| call.has_returned_before(self.end.event));
        let last = returned.max_by_key(|call| call.returned_at())?;
        (last.returned_at()?.micros == self.end.micros).then_some(last)
    }
}
