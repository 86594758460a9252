//! Failure messages that tell what a directed test has arranged.

use std::{fmt::Display, panic::Location, pin::pin, time::Duration};

use simulator::{Lock, Sim, Symptom};
use tokio::time::{Instant, sleep, timeout};

use crate::CALL_TIMEOUT;

/// The steps that a test has taken so far, as sentences. A failure's message starts with them, so
/// it never mentions a step that the run did not reach.
pub struct Story {
    sim: Sim,
    text: Lock<String>,
}

impl Story {
    /// Creates an empty story.
    pub fn new(sim: &Sim) -> Story {
        Story { sim: sim.clone(), text: Lock::default() }
    }

    /// Adds a sentence about a step that has happened.
    pub fn add(&self, sentence: impl Display) {
        let mut text = self.text.lock();
        text.push_str(&sentence.to_string());
        text.push(' ');
    }

    /// Forgets the earlier steps, because they do not matter for the next check.
    pub fn clear(&self) {
        self.text.lock().clear();
    }

    /// Fails unless `holds`. The sentence `outcome` then ends the story.
    #[track_caller]
    pub fn check(&self, holds: bool, outcome: impl Display) {
        if !holds {
            self.fail(Symptom::Explained, &outcome.to_string(), Location::caller());
        }
    }

    /// Like [`Story::check`], for the one condition that decides the test's rule.
    #[track_caller]
    pub fn check_rule(&self, holds: bool, outcome: impl Display) {
        let _judging = self.sim.judge_rule();
        self.check(holds, outcome);
    }

    /// Fails unless a Get of `key` has returned the value `wanted`.
    #[track_caller]
    pub fn check_value(&self, key: &str, got: &str, wanted: &str) {
        self.check(got == wanted, format!("Get({key}) returned {got:?} instead of {wanted:?}."));
    }

    /// Like [`Story::check_value`], for the Get that decides the test's rule. A wrong value breaks
    /// the rule only if `is_symptom`, because other bugs cause other values.
    #[track_caller]
    pub fn judge_value(&self, key: &str, got: &str, wanted: &str, is_symptom: bool) {
        let _judging = (got == wanted || is_symptom).then(|| self.sim.judge_rule());
        self.check_value(key, got, wanted);
    }

    /// Awaits `call`, and fails if it is stuck. `subject` names the call, as in `The Put`.
    #[track_caller]
    pub fn complete<T>(
        &self,
        subject: &str,
        call: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        let at = Location::caller();
        async move {
            // The call stays alive during the failure, so that the report can show where it waits.
            let mut call = pin!(call);
            timeout(CALL_TIMEOUT, &mut call).await.unwrap_or_else(|_| {
                let outcome = format!("{subject} did not return within {CALL_TIMEOUT:?}.");
                self.fail(Symptom::Waiting, &outcome, at)
            })
        }
    }

    fn fail(&self, symptom: Symptom, outcome: &str, at: &Location<'_>) -> ! {
        let message = format!("{}{outcome}", *self.text.lock());
        self.sim.fail_with_symptom_at(symptom, message, at)
    }
}

/// Waits until `holds` returns true, but at most for `limit`, and returns its last result. It is
/// called every millisecond, so that a test can act before the next message arrives.
pub async fn wait_until(limit: Duration, holds: &(dyn Fn() -> bool + Sync)) -> bool {
    let deadline = Instant::now() + limit;
    while !holds() {
        if Instant::now() >= deadline {
            return false;
        }
        sleep(Duration::from_millis(1)).await;
    }
    true
}
