//! The checks that run alongside every test.
//!
//! A check finds one of two things:
//!
//! * A *proven* safety violation, seen through the required interface alone: two leaders in one
//!   term, or a read that is not linearizable. It fails every test.
//! * A *warning*: anything that is inferred from messages, events or optional methods, and anything
//!   else that the course's tests accept. It fails a strict run. Any other run continues, and
//!   reports the first warning with its result.

use std::{
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
    time::Duration,
};

use run_protocol::RuleStatistics;
use tokio::sync::Notify;
use trace::{
    Fields, Name,
    invariants::{Invariants, PERSISTED_BEFORE_ANSWERED, SaveCountReader, SaveCounts, Violation},
};

/// The checks of one run. Clones share the same state.
///
/// An event may arrive while its server holds a lock, so failures are not reported from here.
/// Instead the first violation is stored and the run is woken.
#[derive(Clone, Default)]
pub struct Checks {
    shared: Arc<ChecksState>,
}

/// A description of a message storm, which is more messages in one millisecond than any solution
/// needs.
pub(crate) struct MessageStorm {
    /// How many messages were sent, and by whom.
    pub(crate) whose: String,
    /// Source locations that help to explain the storm.
    pub(crate) places: Vec<String>,
}

/// A broken rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BrokenRule {
    /// The name of the rule.
    pub(crate) rule: &'static str,
    /// The failure message: one line.
    pub(crate) message: String,
}

/// A warning about what one server did at one moment.
#[derive(Clone, Debug)]
pub struct Accusation {
    /// The server's name in the trace.
    pub server: String,
    /// The time on the run's clock.
    pub at: Duration,
    /// One line that names the rule and the evidence.
    pub message: String,
}

/// What has failed a run, as far as that can show that the rule of a milestone is broken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Proof {
    /// One of the test's own checks.
    Check,
    /// A proven violation of an invariant, or an apply error.
    SafetyViolation,
    /// A warning with this name, which fails a strict run.
    Warning(&'static str),
}

impl From<Violation> for BrokenRule {
    fn from(violation: Violation) -> Self {
        BrokenRule { rule: violation.rule, message: violation.message() }
    }
}

/// Returns how often each rule of the paper's figures was obeyed.
type RuleCountsFn = Arc<dyn Fn() -> Vec<RuleStatistics> + Send + Sync>;

/// Describes what looks wrong at the given time, if anything, for a failure message. Must not
/// block.
type PossibleCauseFn = Arc<dyn Fn(Duration) -> Option<String> + Send + Sync>;

/// A function that describes which checks could not be made and how to enable them. Must not block.
type SkippedChecksFn = Arc<dyn Fn() -> Option<String> + Send + Sync>;

#[derive(Default)]
struct ChecksState {
    /// If true, a warning fails the run.
    strict: bool,
    invariants: Mutex<Invariants>,
    broken: Mutex<Option<(BrokenRule, Proof)>>,
    first_warning: OnceLock<BrokenRule>,
    /// The first warning again, if it is about one server and one moment.
    accusation: OnceLock<Accusation>,
    /// The message about the first server that has restarted without ever having saved its term.
    unsaved_state: OnceLock<String>,
    explainers: Mutex<Vec<PossibleCauseFn>>,
    advisers: Mutex<Vec<SkippedChecksFn>>,
    /// The message about the first check that has given up without a verdict.
    undecided_check: OnceLock<String>,
    counters: Mutex<Vec<RuleCountsFn>>,
    storm: Mutex<Option<MessageStorm>>,
    violated: Notify,
}

impl Checks {
    /// Creates the checks of a run. If `strict` is true, a warning fails the run.
    pub(crate) fn new(strict: bool) -> Self {
        Checks { shared: Arc::new(ChecksState { strict, ..ChecksState::default() }) }
    }

    /// Checks a trace event against the invariants. A violation in clients' calls and replies fails
    /// the run. A violation in a server's own events is only a warning, because the solution emits
    /// those.
    pub fn observe(&self, event: &dyn Fields) {
        let topic = event.text(Name::Topic);
        let is_proof = topic == Some("CLIENT");
        // After a warning, what the checks have recorded about the servers may be wrong, so ignore
        // further events from servers. A crash is the test's event, and is checked against the
        // storage itself.
        if !is_proof && topic != Some("CRASH") && self.warning().is_some() {
            return;
        }
        let Some(found) = lock_ignoring_poison(&self.shared.invariants).observe(event) else {
            return;
        };
        // The other warnings of this rule rely on the solution's own events.
        if topic == Some("CRASH") && found.rule == PERSISTED_BEFORE_ANSWERED {
            self.shared.unsaved_state.get_or_init(|| BrokenRule::from(found.clone()).message);
        }
        if is_proof {
            self.fail(found.into(), Proof::SafetyViolation);
        } else {
            self.warn(found.into());
        }
    }

    /// Checks what `get_state` has returned on `server`.
    pub fn check_get_state_result(&self, server: &str, term: u64, is_leader: bool) {
        let second_leader = is_leader.then(|| {
            lock_ignoring_poison(&self.shared.invariants).check_confirmed_leader(server, term)
        });
        if let Some(found) = second_leader.flatten() {
            self.fail(found.into(), Proof::SafetyViolation);
        }
        self.check_watch_state_update(server, term, is_leader);
    }

    /// Checks a state that the optional method `watch_state` has reported.
    pub fn check_watch_state_update(&self, server: &str, term: u64, is_leader: bool) {
        let found = lock_ignoring_poison(&self.shared.invariants)
            .check_reported_state(server, term, is_leader);
        if let Some(found) = found {
            self.warn(found.into());
        }
    }

    /// Registers the storage that `server` uses from now on. `saves` returns how many saves that
    /// storage has received.
    pub fn register_server_storage(
        &self,
        server: &str,
        saves: impl Fn() -> SaveCounts + Send + Sync + 'static,
    ) {
        let saves: SaveCountReader = Arc::new(saves);
        lock_ignoring_poison(&self.shared.invariants).register_storage(server, saves);
    }

    /// Reports a warning: `rule` is broken, but the course's tests do not check it. `message` is
    /// one line that names the rule and the evidence.
    pub fn report_warning(&self, rule: &'static str, message: String) {
        self.warn(BrokenRule { rule, message });
    }

    /// Works like [`Checks::report_warning`], and lets a failure's report show that server's
    /// messages up to that moment.
    pub fn report_accusation(&self, rule: &'static str, accusation: Accusation) {
        if self.rule_of_first_warning().is_none() {
            self.shared.accusation.get_or_init(|| accusation.clone());
        }
        self.report_warning(rule, accusation.message);
    }

    /// Returns the run's first warning, if that is an accusation.
    pub(crate) fn accusation(&self) -> Option<&Accusation> {
        self.shared.accusation.get()
    }

    /// Returns whether this run is strict, which means that a warning fails it.
    pub fn is_strict(&self) -> bool {
        self.shared.strict
    }

    /// Returns the run's first warning, if any. A strict run has none, because it treats warnings
    /// as failures.
    pub fn warning(&self) -> Option<&str> {
        let first = self.shared.first_warning.get().filter(|_| !self.shared.strict);
        first.map(|warning| warning.message.as_str())
    }

    /// Returns the rule that the run's first warning is about, even if the run is strict.
    pub(crate) fn rule_of_first_warning(&self) -> Option<&'static str> {
        self.shared.first_warning.get().map(|warning| warning.rule)
    }

    /// Returns the first warning that a server has answered before it had saved its state.
    pub(crate) fn unsaved_state(&self) -> Option<&str> {
        self.shared.unsaved_state.get().map(String::as_str)
    }

    /// Adds a function that suggests a possible, unproven cause when a test fails.
    pub fn add_failure_explainer(
        &self,
        explainer: impl Fn(Duration) -> Option<String> + Send + Sync + 'static,
    ) {
        lock_ignoring_poison(&self.shared.explainers).push(Arc::new(explainer));
    }

    /// Adds a function that reports which checks could not be made.
    pub fn add_skipped_checks_reporter(
        &self,
        adviser: impl Fn() -> Option<String> + Send + Sync + 'static,
    ) {
        lock_ignoring_poison(&self.shared.advisers).push(Arc::new(adviser));
    }

    /// Reports that a check has given up without a verdict. Only the first message is kept.
    pub fn report_undecided_check(&self, message: String) {
        self.shared.undecided_check.get_or_init(|| message);
    }

    /// Returns which checks could not be made, if any. The text has one paragraph for an undecided
    /// check, and one from the first reporter that has a note, because the groups of a sharded
    /// service would repeat each other's advice.
    pub(crate) fn skipped_checks_note(&self) -> Option<String> {
        let advisers = lock_ignoring_poison(&self.shared.advisers).clone();
        let advice = advisers.iter().find_map(|advise| advise());
        let notes = self.shared.undecided_check.get().cloned().into_iter().chain(advice);
        notes.reduce(|first, second| format!("{first}\n\n{second}"))
    }

    /// Adds a function that counts how often one group of servers obeyed each of the paper's rules.
    /// All groups must report the same list of rules.
    pub fn add_rule_counter(
        &self,
        counter: impl Fn() -> Vec<RuleStatistics> + Send + Sync + 'static,
    ) {
        lock_ignoring_poison(&self.shared.counters).push(Arc::new(counter));
    }

    /// Returns how often each rule was obeyed, summed over all groups.
    pub(crate) fn obeyed_rule_counts(&self) -> Vec<RuleStatistics> {
        let counters = lock_ignoring_poison(&self.shared.counters).clone();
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

    /// Returns a possible cause of a failure at time `now`. The result comes from the first
    /// registered failure explainer that suggests a cause.
    pub(crate) fn possible_cause(&self, now: Duration) -> Option<String> {
        let explainers = lock_ignoring_poison(&self.shared.explainers).clone();
        explainers.iter().find_map(|explain| explain(now))
    }

    /// Records a message storm that the network has detected.
    pub(crate) fn record_storm(&self, storm: MessageStorm) {
        lock_ignoring_poison(&self.shared.storm).get_or_insert(storm);
        self.shared.violated.notify_one();
    }

    /// Takes the first storm that was recorded.
    pub(crate) fn take_storm(&self) -> Option<MessageStorm> {
        lock_ignoring_poison(&self.shared.storm).take()
    }

    /// Waits until a rule is violated or a message storm is detected.
    pub(crate) async fn wait_for_violation(&self) {
        self.shared.violated.notified().await;
    }

    /// Returns whether a violation is waiting to be reported.
    pub(crate) fn has_violation(&self) -> bool {
        lock_ignoring_poison(&self.shared.broken).is_some()
    }

    /// Takes the first violation that was recorded.
    pub(crate) fn take_violation(&self) -> Option<BrokenRule> {
        lock_ignoring_poison(&self.shared.broken).take().map(|(found, _)| found)
    }

    /// Returns the kind of the violation that is waiting to be reported, if there is one.
    pub(crate) fn pending_proof(&self) -> Option<Proof> {
        lock_ignoring_poison(&self.shared.broken).as_ref().map(|(_, proof)| *proof)
    }

    /// Stores the violation unless an earlier one is stored, and wakes the run so that it fails.
    fn fail(&self, found: BrokenRule, proof: Proof) {
        lock_ignoring_poison(&self.shared.broken).get_or_insert((found, proof));
        self.shared.violated.notify_one();
    }

    /// Stores the violation as a warning if it is the first, and fails a strict run.
    fn warn(&self, found: BrokenRule) {
        self.shared.first_warning.get_or_init(|| found.clone());
        if self.shared.strict {
            let proof = Proof::Warning(found.rule);
            self.fail(found, proof);
        }
    }
}

fn lock_ignoring_poison<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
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
        checks.check_get_state_result("0", 1, true);
        assert_eq!(checks.take_violation(), None);
        checks.check_get_state_result("1", 1, true);
        checks.check_get_state_result("2", 1, true);
        assert!(
            checks
                .take_violation()
                .is_some_and(|broken| broken.message.contains("servers 0 and 1"))
        );
    }

    #[test]
    fn advice_does_not_hide_an_undecided_check() {
        let checks = Checks::default();
        assert_eq!(checks.skipped_checks_note(), None);
        checks.add_skipped_checks_reporter(|| Some("advice".to_owned()));
        checks.report_undecided_check("undecided".to_owned());
        assert_eq!(checks.skipped_checks_note().as_deref(), Some("undecided\n\nadvice"));
    }

    fn event(fields: &serde_json::Value) -> Event {
        Event { line: 1, fields: fields.as_object().expect("an event is an object").clone().into() }
    }

    fn restart_server_0(checks: &Checks) {
        for name in ["crash", "start"] {
            checks.observe(&event(&json!({"topic": "CRASH", "event": name, "server": "0"})));
        }
    }

    /// A warning fails a strict run, but no other run. Each problem in this test is only inferred
    /// or is not a safety violation, so the course's tests would not notice it.
    #[test]
    fn a_warning_fails_only_a_strict_run() {
        let causes: [fn(&Checks); 4] = [
            |checks| checks.report_warning("RequestVote 2", "server 0 voted twice".to_owned()),
            |checks| {
                ["0", "1"]
                    .iter()
                    .for_each(|server| checks.check_watch_state_update(server, 1, true));
            },
            |checks| {
                [3, 2].iter().for_each(|term| checks.check_get_state_result("0", *term, false));
            },
            |checks| {
                checks.check_watch_state_update("0", 1, true);
                checks.check_get_state_result("1", 1, true);
            },
        ];
        for (number, cause) in causes.iter().enumerate() {
            for strict in [false, true] {
                let checks = Checks::new(strict);
                cause(&checks);
                let outcome = (checks.has_violation(), checks.warning().is_some());
                assert_eq!(outcome, (strict, !strict), "cause {number}");
            }
        }
    }

    #[test]
    fn a_proven_violation_fails_a_run_that_has_a_warning() {
        let two_leaders: fn(&Checks) = |checks| {
            ["0", "1"].iter().for_each(|server| checks.check_get_state_result(server, 1, true));
        };
        let lost_write: fn(&Checks) = |checks| {
            for (name, op) in
                [("call", "Put"), ("return", "Put"), ("call", "Get"), ("return", "Get")]
            {
                let fields = json!({"topic": "CLIENT", "event": name, "client": "0", "op": op, "key": "k",
                                    "value": "v", "output": ""});
                checks.observe(&event(&fields));
            }
        };
        for (violate, rule) in [(two_leaders, "Election Safety"), (lost_write, "Linearizability")] {
            let checks = Checks::new(false);
            checks.report_warning("RequestVote 2", "server 0 voted twice".to_owned());
            violate(&checks);
            assert!(
                checks.take_violation().is_some_and(|broken| broken.rule.starts_with(rule)),
                "{rule}"
            );
        }
    }

    #[test]
    fn an_earlier_warning_does_not_hide_that_a_server_has_never_saved() {
        for (saves, is_found) in [(0, true), (1, false)] {
            let checks = Checks::new(false);
            checks.register_server_storage("0", move || SaveCounts::from(saves));
            checks.report_warning("RequestVote 2", "server 0 voted twice".to_owned());
            checks.check_get_state_result("0", 3, false);
            restart_server_0(&checks);
            assert_eq!(checks.unsaved_state().is_some(), is_found, "{saves} saves");
            assert_eq!(checks.warning(), Some("server 0 voted twice"));
            assert!(!checks.has_violation());
        }
    }

    /// A violated invariant ends the run, even if only the server's storage shows the violation.
    /// Here a server restarts without ever having saved its term.
    #[tokio::test(start_paused = true)]
    async fn a_violation_wakes_the_run() {
        let checks = Checks::new(true);
        checks.register_server_storage("0", || SaveCounts::from(0));
        checks.check_get_state_result("0", 3, false);
        let violated = || tokio::time::timeout(Duration::from_secs(1), checks.wait_for_violation());
        violated().await.expect_err("nothing is wrong");
        restart_server_0(&checks);
        violated().await.expect("the run hears of it");
        assert!(
            checks.take_violation().is_some_and(|broken| broken.message.contains("never saved"))
        );
    }
}
