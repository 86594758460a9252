//! The checks of a run that is going on.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use protocol::Sentence;
use tokio::sync::Notify;
use trace::{
    Fields,
    invariants::{Invariants, Saves, Seen, Violation},
};

/// The checks of one run. Clones are the same checks.
///
/// An event may come while its server holds its lock, so nothing is reported from here: the first violation is kept, and the run is
/// woken up.
#[derive(Clone, Default)]
pub struct Checks {
    shared: Arc<Shared>,
}

/// What is known of a storm of messages.
pub(crate) struct Storm {
    /// How many, and their sender.
    pub(crate) whose: String,
    /// Lines of code that say more.
    pub(crate) places: Vec<String>,
}

/// A broken rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Broken {
    /// Which.
    pub(crate) rule: &'static str,
    /// The failure message: one line.
    pub(crate) message: String,
}

impl From<Violation> for Broken {
    fn from(violation: Violation) -> Self {
        Broken { rule: violation.rule, message: violation.message() }
    }
}

/// Says how often each sentence of the paper's figures was kept.
type Counter = Arc<dyn Fn() -> Vec<Sentence> + Send + Sync>;

/// Says what looks wrong at this time, if anything does, in the words of a failure message. Must not block.
type Explainer = Arc<dyn Fn(Duration) -> Option<String> + Send + Sync>;

/// Says what would make the report of a failure better, if anything would. Must not block.
type Adviser = Arc<dyn Fn() -> Option<String> + Send + Sync>;

#[derive(Default)]
struct Shared {
    invariants: Mutex<Invariants>,
    broken: Mutex<Option<Broken>>,
    explainers: Mutex<Vec<Explainer>>,
    advisers: Mutex<Vec<Adviser>>,
    counters: Mutex<Vec<Counter>>,
    storm: Mutex<Option<Storm>>,
    violated: Notify,
}

impl Checks {
    /// Takes in an event.
    pub fn observe(&self, event: &dyn Fields) {
        let found = lock(&self.shared.invariants).observe(event);
        self.note(found.map(Into::into));
    }

    /// Takes in what a server says about itself: the labs' `GetState`.
    pub fn state(&self, server: &str, term: u64, is_leader: bool) {
        let found = lock(&self.shared.invariants).state(server, term, is_leader);
        self.note(found.map(Into::into));
    }

    /// Where `server` keeps its state from now on: `saves` returns what that storage has seen.
    pub fn storage(&self, server: &str, saves: impl Fn() -> Seen + Send + Sync + 'static) {
        let saves: Saves = Arc::new(saves);
        lock(&self.shared.invariants).storage(server, saves);
    }

    /// Somebody else has found this rule of the paper broken, and says all about it.
    pub fn found(&self, rule: &'static str, message: String) {
        self.note(Some(Broken { rule, message }));
    }

    /// Adds a function that may know why a test fails, though nobody can prove it.
    pub fn explain_by(&self, explainer: impl Fn(Duration) -> Option<String> + Send + Sync + 'static) {
        lock(&self.shared.explainers).push(Arc::new(explainer));
    }

    /// Adds a function that may know why a failure is not explained.
    pub fn advise_by(&self, adviser: impl Fn() -> Option<String> + Send + Sync + 'static) {
        lock(&self.shared.advisers).push(Arc::new(adviser));
    }

    /// Why a failure is not explained, if that is known.
    pub(crate) fn advice(&self) -> Option<String> {
        let advisers = lock(&self.shared.advisers).clone();
        advisers.iter().find_map(|advise| advise())
    }

    /// Adds a function that counts how often the paper's sentences are kept, in one group of servers. All groups have the same sentences.
    pub fn count_by(&self, counter: impl Fn() -> Vec<Sentence> + Send + Sync + 'static) {
        lock(&self.shared.counters).push(Arc::new(counter));
    }

    /// How often they were kept, in all groups together.
    pub(crate) fn sentences(&self) -> Vec<Sentence> {
        let counters = lock(&self.shared.counters).clone();
        let groups = counters.iter().map(|count| count());
        let sum = groups.reduce(|mut sum, group| {
            for (sentence, other) in sum.iter_mut().zip(group) {
                sentence.kept += other.kept;
                sentence.broken |= other.broken;
            }
            sum
        });
        sum.unwrap_or_default()
    }

    /// What looks wrong at this time.
    pub(crate) fn explanation(&self, now: Duration) -> Option<String> {
        let explainers = lock(&self.shared.explainers).clone();
        explainers.iter().find_map(|explain| explain(now))
    }

    /// The network has noticed a storm of messages.
    pub(crate) fn storm(&self, storm: Storm) {
        lock(&self.shared.storm).get_or_insert(storm);
        self.shared.violated.notify_one();
    }

    /// The first storm, once.
    pub(crate) fn take_storm(&self) -> Option<Storm> {
        lock(&self.shared.storm).take()
    }

    /// Waits for a violation, or a storm.
    pub(crate) async fn violated(&self) {
        self.shared.violated.notified().await;
    }

    /// Whether a broken rule waits to be reported.
    pub(crate) fn is_broken(&self) -> bool {
        lock(&self.shared.broken).is_some()
    }

    /// The first broken rule, once.
    pub(crate) fn take(&self) -> Option<Broken> {
        lock(&self.shared.broken).take()
    }

    fn note(&self, found: Option<Broken>) {
        if let Some(found) = found {
            lock(&self.shared.broken).get_or_insert(found);
            self.shared.violated.notify_one();
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;
    use trace::Event;

    use super::*;

    #[test]
    fn the_first_violation_is_kept() {
        let checks = Checks::default();
        checks.state("0", 1, true);
        assert_eq!(checks.take(), None);
        checks.state("1", 1, true);
        checks.state("2", 1, true);
        assert!(checks.take().is_some_and(|broken| broken.message.contains("servers 0 and 1")));
    }
    /// Goal: a run ends when an invariant is broken, and storage is a witness of that. Method: a server that has never saved anything crashes.
    #[tokio::test(start_paused = true)]
    async fn a_violation_wakes_the_run() {
        let checks = Checks::default();
        checks.storage("0", || Seen::from(0));
        checks.state("0", 3, false);
        let violated = || tokio::time::timeout(Duration::from_secs(1), checks.violated());
        violated().await.expect_err("nothing is wrong");
        let crash = json!({"topic": "CRASH", "event": "crash", "server": "0"});
        checks.observe(&Event { line: 1, fields: crash.as_object().expect("fields").clone().into() });
        violated().await.expect("the run hears of it");
        assert!(checks.take().is_some_and(|broken| broken.message.contains("never saved")));
    }
}
