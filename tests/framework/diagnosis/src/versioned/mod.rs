//! Diagnoses the services of Spring 2026, whose Puts carry a version.
//!
//! | file | what it follows |
//! | --- | --- |
//! | `operations` | finds the first result that contradicts earlier ones |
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

use run_protocol::Symptom;

use crate::{Diagnosis, calls::Call, evidence::Evidence};

impl Evidence<'_> {
    /// Diagnoses a failure with this symptom.
    pub(crate) fn diagnose_versioned(&self, symptom: Symptom) -> Option<Diagnosis> {
        if self.calls.iter().any(|call| call.submitting_server().is_some()) {
            return self.diagnose_submits(symptom);
        }
        // Each of these proves a bug, however the test noticed it.
        let proven = self
            .diagnose_reverted_configuration()
            .or_else(|| self.diagnose_contradiction())
            .or_else(|| self.diagnose_two_holders());
        proven.or_else(|| match symptom {
            Symptom::TooSlow => self.diagnose_slow_puts(),
            Symptom::Waiting if self.has_shards() => self.diagnose_sharded_hang(),
            Symptom::Waiting => self
                .diagnose_stuck_lock()
                .or_else(|| self.diagnose_hang())
                .or_else(|| self.is_time_spent_on_puts().then(|| self.diagnose_slow_puts())?),
            Symptom::WrongPutCount => {
                self.diagnose_last_result(symptom).or_else(|| self.diagnose_needless_retry())
            }
            _ => self
                .diagnose_unfinished_change(symptom)
                .or_else(|| self.diagnose_last_result(symptom)),
        })
    }

    /// Returns the call that returned last, if the test failed at that instant.
    fn last_returned_call(&self) -> Option<&Call<'_>> {
        let returned = self.calls.iter().filter(|call| call.has_returned_before(self.end.event));
        let last = returned.max_by_key(|call| call.returned_at())?;
        (last.returned_at()?.micros == self.end.micros).then_some(last)
    }
}
