//! Follows a lock through its holders. The value that a lock writes is never interpreted: a Put
//! during `acquire` claims the lock, and a Put during `release` frees it.

use trace::{Operation, Outcome};

use crate::{
    Diagnosis,
    calls::Call,
    causes::{self, Cause},
    evidence::{Evidence, Findings},
    hang::STUCK_CALL_MICROS_MIN,
};

impl<'a> Call<'a> {
    /// Returns the name of the lock that this call acquires.
    fn acquired_lock(&self) -> Option<&'a str> {
        match self.operation {
            Some(Operation::Acquire { lock, .. }) => Some(lock),
            _ => None,
        }
    }

    /// Returns the name of the lock that this call releases.
    fn released_lock(&self) -> Option<&'a str> {
        match self.operation {
            Some(Operation::Release { lock, .. }) => Some(lock),
            _ => None,
        }
    }

    /// Returns the client on whose behalf a lock's method is called, or nothing for another call.
    fn lock_user(&self) -> &'a str {
        match self.operation {
            Some(Operation::Acquire { user, .. } | Operation::Release { user, .. }) => user,
            _ => "",
        }
    }

    /// Returns whether this call of a lock's method has made the Get or Put `inner`.
    fn has_made(&self, inner: &Call<'_>) -> bool {
        self.lock_user() == inner.client
            && self.at < inner.at
            && !self.has_returned_before(inner.at.event)
    }
}

impl Evidence<'_> {
    /// Returns the completed Gets and Puts of a call of `acquire` or `release`.
    fn steps_of(&self, method: &Call<'_>) -> Vec<&Call<'_>> {
        self.calls.iter().filter(|call| method.has_made(call) && call.answer.is_some()).collect()
    }

    /// Returns the call of `release` that follows a call of `acquire`.
    fn release_after(&self, acquire: &Call<'_>) -> Option<&Call<'_>> {
        let later = &self.calls[self.calls.partition_point(|call| call.at <= acquire.at)..];
        later.iter().find(|call| {
            call.client == acquire.client && call.released_lock() == acquire.acquired_lock()
        })
    }

    /// Adds lines for a call of a lock's method, with its last Put and its last step.
    fn describe_lock_call(&self, method: &Call<'_>, findings: &mut Findings) {
        let (steps, user) = (self.steps_of(method), method.lock_user());
        for step in steps.iter().rfind(|step| step.is_write()).into_iter().chain(steps.last()) {
            findings.add_line(step.returned_at().unwrap_or(step.at), step.describe());
        }
        match method.returned_at() {
            Some(at) => findings.add_line(at, format!("{user}'s {} returns", method.op)),
            None => findings.add_line(method.at, format!("{user} calls {}", method.op)),
        }
    }

    /// Diagnoses the first time that two clients hold one lock.
    pub(super) fn diagnose_two_holders(&self) -> Option<Diagnosis> {
        let is_acquired =
            |call: &&Call<'_>| call.acquired_lock().is_some() && call.answer.is_some();
        let mut acquires: Vec<&Call<'_>> = self.calls.iter().filter(is_acquired).collect();
        acquires.sort_by_key(|call| call.returned_at());
        let (first, second) = acquires.iter().enumerate().find_map(|(position, second)| {
            let first = acquires[..position]
                .iter()
                .rfind(|first| first.acquired_lock() == second.acquired_lock())?;
            let is_held = self
                .release_after(first)
                .is_none_or(|release| Some(release.at) > second.returned_at());
            is_held.then_some((*first, *second))
        })?;
        let mut findings = Findings::default();
        self.describe_lock_call(first, &mut findings);
        self.describe_lock_call(second, &mut findings);
        let cause = self
            .diagnose_unearned_lock(second, first)
            .or_else(|| self.diagnose_unearned_lock(first, second))
            .or_else(|| self.diagnose_overwritten_claim(first, second, &mut findings));
        let summary = format!(
            "{} acquired lock '{}' while {} held it",
            second.lock_user(),
            second.acquired_lock()?,
            first.lock_user()
        );
        Some(Diagnosis::new(summary, findings, cause))
    }

    /// Returns a cause if `acquire` returned without evidence that its own Put took effect.
    fn diagnose_unearned_lock(&self, acquire: &Call<'_>, other: &Call<'_>) -> Option<Cause> {
        let steps = self.steps_of(acquire);
        let (last, claim) =
            (steps.last()?, self.steps_of(other).into_iter().rfind(|step| step.is_write()));
        let is_same_value = |put: &Call<'_>| {
            put.is_write() && put.client == last.client && last.has_read_value_of(put)
        };
        Some(match last.outcome()? {
            Outcome::Maybe => causes::acquire_trusts_maybe(),
            Outcome::NoKey | Outcome::WrongVersion => {
                causes::acquire_ignores_rejection(last.describe_outcome())
            }
            Outcome::Found(..) if !last.has_read_value_of(claim?) => return None,
            Outcome::Found(..) if self.calls.iter().any(is_same_value) => {
                causes::lock_id_not_unique()
            }
            Outcome::Found(..) => causes::acquire_accepts_other_holder(),
            _ => return None,
        })
    }

    /// Finds the Put that replaced the value with which `first` took the lock.
    fn diagnose_overwritten_claim(
        &self,
        first: &Call<'_>,
        second: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let [claim, rival] = [first, second]
            .map(|call| self.steps_of(call).into_iter().rfind(|step| step.is_write()));
        let claim = claim.filter(|claim| rival.is_some_and(|rival| rival.key == claim.key))?;
        let put = self.calls.iter().find(|put| {
            put.is_write()
                && put.key == claim.key
                && put.version == claim.next_version()
                && !put.is_rejected()
        })?;
        let method = self.calls.iter().find(|method| method.has_made(put))?;
        if method.released_lock().is_none() {
            return Some(causes::acquire_overwrites_holder());
        }
        self.describe_lock_call(method, findings);
        Some(causes::release_frees_other_holder(put.client, claim.client))
    }

    /// Diagnoses a call of `acquire` or `release` that does not return although the server answers.
    pub(super) fn diagnose_stuck_lock(&self) -> Option<Diagnosis> {
        let is_stuck = |call: &&Call<'_>| {
            let steps = self.steps_of(call);
            let waits_by_itself = call.released_lock().is_some()
                && call.at.micros + STUCK_CALL_MICROS_MIN <= self.end.micros
                && steps.iter().all(|step| step.answer.is_some());
            steps.len() > 3 || waits_by_itself
        };
        let open =
            self.calls.iter().filter(|call| !call.lock_user().is_empty() && call.answer.is_none());
        let mut stuck: Vec<_> = open.filter(is_stuck).collect();
        // An `acquire` waits for a `release`, but never the other way round.
        stuck.sort_by_key(|call| call.released_lock().is_none());
        let diagnoses = stuck.into_iter().map(|call| {
            let mut findings = Findings::default();
            self.describe_lock_call(call, &mut findings);
            let cause = self.diagnose_endless_polling(call, &mut findings);
            Diagnosis::new(
                format!("{}'s {} has not returned", call.lock_user(), call.op),
                findings,
                cause,
            )
        });
        diagnoses.min_by_key(|diagnosis| diagnosis.cause.is_none())
    }

    /// Returns the cause for a call of a lock's method that keeps making Gets and Puts.
    fn diagnose_endless_polling(
        &self,
        method: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let steps = self.steps_of(method);
        let puts: Vec<_> = steps.iter().filter(|step| step.is_write()).collect();

        if let [.., one, other] = puts[..]
            && one.version == other.version
            && one.is_rejected()
            && other.is_rejected()
        {
            findings.add_line(one.returned_at()?, one.describe());
            return Some(causes::lock_repeats_version());
        }
        let (read, is_release) = (steps.last()?, method.released_lock().is_some());
        if read.outcome()? == Outcome::NoKey && puts.is_empty() && !is_release {
            return Some(causes::lock_key_never_created());
        }
        let claim = self.calls.iter().rfind(|put| {
            read.has_read_value_of(put)
                && put.next_version() == read.observed_version()
                && !put.is_rejected()
        })?;
        let holder = self.calls.iter().find(|holder| holder.has_made(claim))?;
        self.describe_lock_call(holder, findings);
        if is_release {
            let is_taken = holder.acquired_lock() == method.released_lock()
                && holder.returned_at() > Some(method.at)
                && read.at.micros + STUCK_CALL_MICROS_MIN > self.end.micros;
            return is_taken.then(|| causes::release_waits_for_next_holder(holder.lock_user()));
        }
        if holder.at == method.at {
            let is_rival =
                |put: &Call<'_>| put.client != claim.client && read.has_read_value_of(put);
            if self.calls.iter().any(is_rival) {
                return Some(causes::lock_id_not_unique());
            }
            return Some(causes::acquire_waits_for_itself(claim.describe_outcome()));
        }
        if holder.released_lock().is_some() {
            return None;
        }
        if holder.acquired_lock() != method.acquired_lock() {
            return Some(causes::locks_share_key(read.key));
        }
        let release = self
            .release_after(holder)
            .filter(|release| release.has_returned_before(read.at.event))?;
        self.describe_lock_call(release, findings);
        Some(causes::release_has_no_effect())
    }
}
