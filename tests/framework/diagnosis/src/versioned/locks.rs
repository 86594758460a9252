//! Follows a lock through its holders. The value that a lock writes is never interpreted: a Put
//! during `acquire` claims the lock, and a Put during `release` frees it.

use super::operations::Outcome;
use crate::{
    Diagnosis,
    calls::Call,
    evidence::{Evidence, Findings},
};

impl<'a> Call<'a> {
    /// Returns the quoted name of the lock, if this is a call of its `method`.
    fn lock_name(&self, method: &str) -> Option<&'a str> {
        self.op.strip_prefix(method)?.strip_prefix('(')?.strip_suffix(')')
    }

    /// Returns the client on whose behalf a lock's method is called.
    fn lock_user(&self) -> &'a str {
        self.client.strip_prefix("lock of ").unwrap_or_default()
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
            call.client == acquire.client
                && call.lock_name("release") == acquire.lock_name("acquire")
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
            |call: &&Call<'_>| call.lock_name("acquire").is_some() && call.answer.is_some();
        let mut acquires: Vec<&Call<'_>> = self.calls.iter().filter(is_acquired).collect();
        acquires.sort_by_key(|call| call.returned_at());
        let (first, second) = acquires.iter().enumerate().find_map(|(position, second)| {
            let first = acquires[..position].iter().rfind(|first| first.op == second.op)?;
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
            "{} acquired lock {} while {} held it",
            second.lock_user(),
            second.lock_name("acquire")?,
            first.lock_user()
        );
        Some(Diagnosis::new(summary, findings, cause))
    }

    /// Returns a cause if `acquire` returned without evidence that its own Put took effect.
    fn diagnose_unearned_lock(&self, acquire: &Call<'_>, other: &Call<'_>) -> Option<String> {
        let steps = self.steps_of(acquire);
        let (last, claim) =
            (steps.last()?, self.steps_of(other).into_iter().rfind(|step| step.is_write()));
        let is_same_value = |put: &Call<'_>| {
            put.is_write() && put.client == last.client && last.has_read_value_of(put)
        };
        Some(match last.outcome()? {
            Outcome::Maybe => {
                "acquire returned after ErrMaybe, although another client's Put may have won. It \
                 must read the key again, and look for its own unique ID."
                    .to_owned()
            }
            Outcome::NoKey | Outcome::WrongVersion => {
                format!(
                    "acquire returned after {}. It must try again until its own Put has taken effect.",
                    last.describe_outcome()
                )
            }
            Outcome::Found(_) if !last.has_read_value_of(claim?) => return None,
            Outcome::Found(_) if self.calls.iter().any(is_same_value) => {
                "both clients write the same value, so acquire took the other client's Put for its \
                 own. Each Lock needs a unique ID."
                    .to_owned()
            }
            Outcome::Found(_) => {
                "acquire returned after it had read the value that the other client wrote. It may \
                 return only if the key holds its own ID, which must be unique."
                    .to_owned()
            }
            Outcome::Written => return None,
        })
    }

    /// Finds the Put that replaced the value with which `first` took the lock.
    fn diagnose_overwritten_claim(
        &self,
        first: &Call<'_>,
        second: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let [claim, rival] = [first, second]
            .map(|call| self.steps_of(call).into_iter().rfind(|step| step.is_write()));
        let claim = claim?;
        if rival?.key != claim.key {
            return Some("the two clients use different keys for one lock. The key must depend only on the lock's name.".to_owned());
        }
        let put = self.calls.iter().find(|put| {
            put.is_write()
                && put.key == claim.key
                && put.version == claim.next_version()
                && !put.is_rejected()
        })?;
        let method = self.calls.iter().find(|method| method.has_made(put))?;
        if method.lock_name("release").is_none() {
            return Some("acquire overwrote the value of the client that held the lock. It may write only with the version at which it has seen the lock free.".to_owned());
        }
        self.describe_lock_call(method, findings);
        Some(format!(
            "the release of {} freed the lock while {} held it. release may write only if the key \
             still holds its own ID, because a Put that returned ErrMaybe may have freed the lock already.",
            put.client, claim.client
        ))
    }

    /// Diagnoses a call of `acquire` or `release` that does not return although the server answers.
    pub(super) fn diagnose_stuck_lock(&self) -> Option<Diagnosis> {
        let open =
            self.calls.iter().filter(|call| !call.lock_user().is_empty() && call.answer.is_none());
        let diagnoses = open.filter(|call| self.steps_of(call).len() > 3).map(|call| {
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

    fn diagnose_endless_polling(
        &self,
        method: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let steps = self.steps_of(method);
        let puts: Vec<_> = steps.iter().filter(|step| step.is_write()).collect();
        if method.lock_name("release").is_some()
            && puts.iter().any(|put| put.outcome() == Some(Outcome::Maybe))
        {
            return Some("release keeps trying after ErrMaybe. It must return as soon as the key no longer holds its own ID.".to_owned());
        }
        if let [.., one, other] = puts[..]
            && one.version == other.version
            && one.is_rejected()
            && other.is_rejected()
        {
            return Some("the lock repeats a rejected Put with the same version. It must use the version that a new Get returns, or 0 if the key is missing.".to_owned());
        }
        let read = steps.last().filter(|_| method.lock_name("acquire").is_some())?;
        if read.outcome()? == Outcome::NoKey && puts.is_empty() {
            return Some("acquire waits for a key that nobody creates. A missing key means that the lock is free at version 0.".to_owned());
        }
        let claim = self.calls.iter().rfind(|put| {
            read.has_read_value_of(put)
                && put.next_version() == read.observed_version()
                && !put.is_rejected()
        })?;
        let holder = self.calls.iter().find(|holder| holder.has_made(claim))?;
        self.describe_lock_call(holder, findings);
        if holder.at == method.at {
            let is_rival =
                |put: &Call<'_>| put.client != claim.client && read.has_read_value_of(put);
            if self.calls.iter().any(is_rival) {
                return Some(
                    "several clients write the same value to take the lock, so after ErrMaybe a \
                     client cannot tell whether it holds it. Each Lock needs a unique ID."
                        .to_owned(),
                );
            }
            return Some(format!(
                "the client's Put returned {} and took effect, so the client waits for a lock that it \
                 holds itself. acquire must return if it reads its own unique ID.",
                claim.describe_outcome()
            ));
        }
        if holder.lock_name("release").is_some() {
            return puts.is_empty().then(|| "acquire does not take the value that release writes to mean that the lock is free.".to_owned());
        }
        if holder.op != method.op {
            return Some(format!(
                "two locks with different names use the key '{}'. Each name needs its own key.",
                read.key
            ));
        }
        let release = self
            .release_after(holder)
            .filter(|release| release.has_returned_before(read.at.event))?;
        self.describe_lock_call(release, findings);
        Some("release returned, but the key still holds the value that acquire wrote. release must overwrite it, with the key's current version.".to_owned())
    }
}
