//! Lets a test say which of its checks decide a rule of a milestone.
//!
//! A test judges a rule only after it has seen the rule's situation come about. Any failure at
//! another time names no rule, and neither does a panic, a hang or the time limit.

use std::{fmt::Display, panic::Location};

use run_protocol::{FailureKind, JudgedRule, Judgement};

use super::Sim;
use crate::{checks::Proof, panics};

/// A period in which the failures in `proofs` show that `rule` is broken.
struct Scope {
    id: u64,
    rule: JudgedRule,
    proofs: Vec<Proof>,
}

/// What a run has judged so far.
#[derive(Default)]
pub(super) struct Judging {
    /// The open scopes, oldest first.
    scopes: Vec<Scope>,
    next_id: u64,
    has_judged_own_rule: bool,
    broken: Option<JudgedRule>,
    has_only_missed_deadline: bool,
    is_inapplicable: bool,
    pub(super) skip_reason: Option<String>,
    /// What the test has last said about the situation.
    pub(super) narration: Option<String>,
}

/// The test judges a rule until this guard is dropped. The newest guard takes precedence.
#[must_use = "the rule is judged only while the guard lives"]
pub struct RuleGuard {
    sim: Sim,
    id: u64,
}

impl RuleGuard {
    /// Lets a proven violation of an invariant, or an apply error, break the rule too. This is for
    /// situations in which breaking the rule shows as, for example, two leaders or a stale read.
    pub fn with_safety_violations(self) -> Self {
        self.with(Proof::SafetyViolation)
    }

    /// Lets the warning with this name break the rule too, because it reports the same mistake.
    pub fn with_warning(self, name: &'static str) -> Self {
        self.with(Proof::Warning(name))
    }

    fn with(self, proof: Proof) -> Self {
        for scope in &mut self.sim.shared.notes.lock().judging.scopes {
            scope.proofs.extend((scope.id == self.id).then_some(proof));
        }
        self
    }
}

impl Drop for RuleGuard {
    fn drop(&mut self) {
        // A violation is reported only when the test next yields, which may be after this scope.
        self.sim.attribute_pending_violation();
        self.sim.shared.notes.lock().judging.scopes.retain(|scope| scope.id != self.id);
    }
}

impl Sim {
    /// Declares that the situation of the test's rule has come about. While the guard lives, a
    /// failed check of the test proves that the rule is broken.
    pub fn judge_rule(&self) -> RuleGuard {
        self.judge(JudgedRule::Own)
    }

    /// Like [`Sim::judge_rule`], for the rule of the same lab that has this ID.
    pub fn judge_other_rule(&self, id: &str) -> RuleGuard {
        self.judge(JudgedRule::Other(id.to_owned()))
    }

    /// Like [`Sim::check`], for the one condition that decides the test's rule.
    #[track_caller]
    pub fn check_rule(&self, holds: bool, message: impl Display) {
        let _judging = self.judge_rule();
        self.check(holds, message);
    }

    /// Fails the run because something has not happened in time, although nothing wrong has
    /// happened. In an extra test without a rule, such a failure holds no learner back.
    pub fn miss_deadline_at(&self, message: impl Display, at: &Location<'_>) -> ! {
        panics::let_other_threads_catch_up(self);
        if self.failure().is_none() && !self.checks().has_violation() {
            self.shared.notes.lock().judging.has_only_missed_deadline = true;
        }
        self.fail_at(FailureKind::Check, message, at)
    }

    /// Like [`Sim::skip`], if the solution's design is the reason. `make next` then tries no
    /// further seeds.
    pub fn skip_for_design(&self, reason: impl Display) -> ! {
        self.shared.notes.lock().judging.is_inapplicable = true;
        self.skip(reason)
    }

    /// Chooses one of `count` variants of a script. Consecutive seeds take them in turn, so the four
    /// runs of `make next` try all of them if there are at most four.
    pub fn variant(&self, count: usize) -> usize {
        (self.shared.spec.seed % count as u64) as usize
    }

    fn judge(&self, rule: JudgedRule) -> RuleGuard {
        let judging = &mut self.shared.notes.lock().judging;
        let id = judging.next_id;
        judging.next_id += 1;
        judging.has_judged_own_rule |= rule == JudgedRule::Own;
        judging.scopes.push(Scope { id, rule, proofs: vec![Proof::Check] });
        RuleGuard { sim: self.clone(), id }
    }

    /// Records which rule is broken by the failure that is about to be stored, if it is the first.
    pub(super) fn attribute_failure(&self, proof: Proof) {
        let mut notes = self.shared.notes.lock();
        if notes.failure.is_none() && notes.judging.broken.is_none() {
            let scope = notes.judging.scopes.iter().rfind(|scope| scope.proofs.contains(&proof));
            notes.judging.broken = scope.map(|scope| scope.rule.clone());
        }
    }

    /// Attributes the violation that the checks have found, if one is waiting to be reported.
    pub(super) fn attribute_pending_violation(&self) {
        if let Some(proof) = self.checks().pending_proof() {
            self.attribute_failure(proof);
        }
    }

    /// Describes the situation in which a rule was broken, which an invariant's message lacks.
    pub(super) fn story_of_broken_rule(&self) -> Option<String> {
        let judging = &self.shared.notes.lock().judging;
        judging
            .broken
            .as_ref()
            .and(judging.narration.as_ref())
            .map(|it| format!("before that: {it}"))
    }

    /// Returns what the finished run proves.
    pub(crate) fn judgement(&self, has_failed: bool) -> Judgement {
        let judging = &self.shared.notes.lock().judging;
        if has_failed {
            return match &judging.broken {
                Some(rule) => Judgement::Broken(rule.clone()),
                None if judging.has_only_missed_deadline => Judgement::MissedDeadline,
                None => Judgement::OtherFailure,
            };
        }
        match &judging.skip_reason {
            Some(reason) if judging.is_inapplicable => Judgement::Inapplicable(reason.clone()),
            Some(reason) => Judgement::NotArranged(reason.clone()),
            None if judging.has_judged_own_rule => Judgement::Kept,
            None => Judgement::NotArranged("the rule's situation did not come about".to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    const BROKEN: Judgement = Judgement::Broken(JudgedRule::Own);

    fn judgement_of(body: impl FnOnce(&Sim)) -> Judgement {
        let sim = Sim::new_without_watchdog(1);
        // Failing and skipping unwind, after they have recorded their result.
        catch_unwind(AssertUnwindSafe(|| body(&sim))).ok();
        sim.note_violation();
        sim.judgement(sim.failure().is_some())
    }

    fn judgement_within(guard: fn(&Sim) -> RuleGuard, body: fn(&Sim)) -> Judgement {
        judgement_of(|sim| {
            let _judging = guard(sim);
            body(sim);
        })
    }

    fn elect_two_leaders(sim: &Sim) {
        ["0", "1"].iter().for_each(|server| sim.checks().check_get_state_result(server, 1, true));
    }

    #[test]
    fn a_rule_is_kept_only_if_the_test_has_judged_it_to_the_end() {
        assert_eq!(judgement_of(|sim| sim.check_rule(true, "")), Judgement::Kept);
        assert!(matches!(judgement_of(|_| ()), Judgement::NotArranged(_)));
        let skipped = judgement_within(Sim::judge_rule, |sim| sim.skip("no race"));
        assert_eq!(skipped, Judgement::NotArranged("no race".to_owned()));
    }

    #[test]
    fn only_a_check_within_the_scope_breaks_a_rule() {
        assert_eq!(judgement_of(|sim| sim.check_rule(false, "")), BROKEN);
        let other = judgement_within(|sim| sim.judge_other_rule("id"), |sim| sim.fail(""));
        assert_eq!(other, Judgement::Broken(JudgedRule::Other("id".to_owned())));
        let afterwards = judgement_of(|sim| {
            sim.check_rule(true, "");
            sim.fail("");
        });
        assert_eq!(afterwards, Judgement::OtherFailure);
        let after_panic = judgement_within(Sim::judge_rule, |sim| {
            sim.note_failure(FailureKind::Panic, String::new(), "raft/src/lib.rs", 1);
            sim.fail("");
        });
        assert_eq!(after_panic, Judgement::OtherFailure);
    }

    #[test]
    fn a_missed_deadline_hides_neither_a_broken_rule_nor_a_violation() {
        let miss: fn(&Sim) = |sim| sim.miss_deadline_at("", Location::caller());
        assert_eq!(judgement_of(miss), Judgement::MissedDeadline);
        assert_eq!(judgement_within(Sim::judge_rule, miss), BROKEN);
        let after_violation = judgement_of(|sim| {
            elect_two_leaders(sim);
            miss(sim);
        });
        assert_eq!(after_violation, Judgement::OtherFailure);
    }

    #[test]
    fn an_invariant_breaks_a_rule_only_if_the_test_says_so() {
        let with_safety = |sim: &Sim| sim.judge_rule().with_safety_violations();
        assert_eq!(judgement_within(Sim::judge_rule, elect_two_leaders), Judgement::OtherFailure);
        assert_eq!(judgement_within(with_safety, elect_two_leaders), BROKEN);
        let warn = |sim: &Sim| sim.checks().report_warning("Votes", String::new());
        assert_ne!(judgement_within(with_safety, warn), BROKEN);
    }
}
