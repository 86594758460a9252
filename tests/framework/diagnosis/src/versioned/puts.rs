//! Follows a versioned Put through its attempts, its log entries and the snapshots.

use run_protocol::Symptom;
use trace::Outcome;

use super::operations::{Contradiction, first_contradiction};
use crate::{
    Diagnosis,
    calls::{Attempt, Call},
    causes::{self, Cause},
    contents::{contains_string, encoded_number},
    evidence::{Evidence, Findings, shorten_and_quote},
};

/// The maximum number of bytes between a key and its value in an encoded table.
const KEY_TO_VALUE_BYTES_MAX: usize = 16;

impl Call<'_> {
    /// Returns the attempts that reached a server, except for the one that ended the call.
    fn earlier_attempts(&self) -> impl DoubleEndedIterator<Item = &Attempt<'_>> {
        let last = self.last_reply().map(|attempt| attempt.at);
        self.attempts.iter().filter(move |one| one.delivered.is_some() && Some(one.at) != last)
    }

    /// Returns a cause if the call returned although its last request got no reply.
    fn diagnose_giving_up(&self) -> Option<Cause> {
        let has_given_up = self.answer.is_some()
            && self.last_reply().is_none()
            && self.attempts.last()?.reply_received_at().is_none();
        has_given_up.then(causes::clerk_gives_up)
    }
}

impl Evidence<'_> {
    /// Diagnoses the first Get or Put whose result contradicts the other calls on its key.
    pub(super) fn diagnose_contradiction(&self) -> Option<Diagnosis> {
        let (call, contradiction) = first_contradiction(&self.calls)?;
        let mut findings = Findings::default();
        let (summary, cause) = match contradiction {
            Contradiction::RejectedPutApplied(put) => {
                self.describe_attempts(put, &mut findings);
                let (name, result) = (put.format_operation(), put.describe_outcome());
                let cause = self.diagnose_wrong_check(call).filter(|_| put.attempts.len() == 1);
                let cause = cause.or_else(|| self.diagnose_rejected_put(put));
                (format!("{name} returned {result}, but a later result shows its effect"), cause)
            }
            Contradiction::WrongVersion(put) => {
                self.describe_attempts(put, &mut findings);
                let summary = format!(
                    "a Get has the value of {}, but the wrong version",
                    put.format_operation()
                );
                (summary, self.diagnose_wrong_version(put, call, &mut findings))
            }
            Contradiction::LostPut(put) => {
                self.describe_attempts(put, &mut findings);
                let summary = format!("a result contradicts {}", put.format_operation());
                (summary, self.diagnose_lost_put(put, call, &mut findings))
            }
            Contradiction::NeverWritten => {
                let cause = self.diagnose_unearned_result(call, &mut findings);
                let summary =
                    format!("no Put has given key '{}' the state that a result shows", call.key);
                (summary, cause.or_else(|| self.diagnose_wrong_check(call)))
            }
        };
        Self::describe_result(call, &mut findings);
        Some(Diagnosis::new(summary, findings, cause).with_subject_from_call(call))
    }

    /// Diagnoses a result that the test has just rejected, although no other result contradicts it.
    pub(super) fn diagnose_last_result(&self, symptom: Symptom) -> Option<Diagnosis> {
        let last = self.last_returned_call().filter(|call| call.version.is_some())?;
        let is_abandoned =
            |put: &&Call<'_>| put.key == last.key && put.diagnose_giving_up().is_some();
        let is_rejected = matches!(
            symptom,
            Symptom::WrongResult | Symptom::ReadInMinority | Symptom::WriteInMinority
        );
        let call = self.calls.iter().rfind(is_abandoned).or(is_rejected.then_some(last))?;
        let mut findings = Findings::default();
        self.describe_attempts(call, &mut findings);
        let earlier = || {
            self.calls
                .iter()
                .filter(|put| put.key == call.key && put.is_write() && put.at < call.at)
        };
        let is_missing = earlier().all(Call::is_rejected);
        let rule = match (call.outcome()?, call.attempts.len()) {
            _ if symptom != Symptom::WrongResult => None,
            (Outcome::Maybe, 1) if !self.has_undeliverable_request(call.client, call.at.event) => {
                Some(causes::maybe_after_one_attempt())
            }
            (Outcome::Maybe, _) if self.has_reply_of_success(call) == Some(true) => {
                Some(causes::maybe_after_success())
            }
            (Outcome::WrongVersion, _) if is_missing && call.version > Some(0) => {
                Some(causes::version_error_for_missing_key())
            }
            (Outcome::WrongVersion, 2..) => {
                let earlier = self.executed_attempt(call).unwrap_or(&call.attempts[0]);
                Self::describe_earlier_attempt(earlier, &mut findings);
                Some(causes::version_error_after_retry())
            }
            (Outcome::NoKey | Outcome::WrongVersion, 1)
                if is_missing && call.next_version() == Some(1) =>
            {
                Some(causes::key_not_created())
            }
            _ => None,
        };
        let cause = self.diagnose_unearned_result(call, &mut findings).or(rule);
        let summary = format!("{} returned {}", call.format_operation(), call.describe_outcome());
        Some(Diagnosis::new(summary, findings, cause).with_subject_from_call(call))
    }

    /// Diagnoses a Put that returned `ErrMaybe` in a test without faults.
    pub(super) fn diagnose_needless_retry(&self) -> Option<Diagnosis> {
        let mut uncertain = self.calls.iter().filter(|put| put.outcome() == Some(Outcome::Maybe));
        let (put, attempt) = uncertain.find_map(|put| Some((put, self.executed_attempt(put)?)))?;
        let mut findings = Findings::default();
        self.describe_attempts(put, &mut findings);
        let leader = self.contents.log(attempt.to).and_then(|log| log.leader);
        let is_steady =
            leader.is_some_and(|leader| leader.server == attempt.to && leader.since < attempt.at);
        let cause = (is_steady && attempt.reply_received_at().is_some())
            .then(|| causes::retry_under_steady_leader(attempt.to));
        let summary =
            format!("{} returned ErrMaybe in a test without faults", put.format_operation());
        Some(Diagnosis::new(summary, findings, cause).with_subject_from_call(put))
    }

    /// Adds a line with the result of a call and the reply that it was based on.
    fn describe_result(call: &Call<'_>, findings: &mut Findings) {
        let Some(at) = call.returned_at() else { return };
        let source = call
            .last_reply()
            .map_or("without a reply".to_owned(), |attempt| format!("from {}", attempt.to));
        findings.add_line(at, format!("{}, {source}", call.describe()));
    }

    /// Adds lines for a call, its first committed entry (or else its first entry), the attempt that
    /// may have been executed before the last one, and its result.
    fn describe_attempts(&self, call: &Call<'_>, findings: &mut Findings) {
        findings.add_line(call.at, format!("{} calls {}", call.client, call.format_operation()));
        let entries = self.entries_of(call);
        let entry = entries.iter().find(|entry| entry.committed.is_some()).or(entries.first());
        if let Some(entry) = entry.filter(|_| call.is_write()) {
            findings.add_line(entry.at, self.describe_entry(entry, &call.format_operation()));
        }
        if let Some(attempt) = self.executed_attempt(call) {
            Self::describe_earlier_attempt(attempt, findings);
        }
        Self::describe_result(call, findings);
    }

    /// Adds a line about an attempt after which the clerk has tried again.
    fn describe_earlier_attempt(attempt: &Attempt<'_>, findings: &mut Findings) {
        let text = match (attempt.delivered, attempt.reply_received_at()) {
            (None, _) => "an attempt gets no reply".to_owned(),
            (_, None) => format!(
                "an attempt has reached {}, but {}",
                attempt.to,
                attempt.describe_missing_reply()
            ),
            _ => {
                let reply = shorten_and_quote(attempt.reply);
                format!("an attempt has reached {}, which replies {reply}", attempt.to)
            }
        };
        findings.add_line(attempt.ended.unwrap_or(attempt.at), text);
    }

    /// Returns an attempt before the last one that was committed, or else may have been executed.
    fn executed_attempt<'c>(&self, call: &'c Call<'_>) -> Option<&'c Attempt<'c>> {
        let entries = self.entries_of(call);
        match entries.iter().find(|entry| entry.committed.is_some()) {
            Some(entry) if call.last_reply().is_none_or(|last| entry.at < last.at) => {
                call.earlier_attempts().rfind(|one| one.to == entry.server && one.at < entry.at)
            }
            Some(_) => None,
            None => {
                // Without a log, every attempt is executed, even one whose reply came too late.
                let is_unreplicated =
                    self.contents.logs.is_empty() && self.trace.servers().len() <= 1;
                let lost = call.earlier_attempts().find(|one| one.reply_received_at().is_none());
                lost.or_else(|| call.earlier_attempts().next().filter(|_| is_unreplicated))
            }
        }
    }

    /// Returns whether a Put ended with the same reply as another one that succeeded at once.
    fn has_reply_of_success(&self, put: &Call<'_>) -> Option<bool> {
        let is_plain = |other: &&Call<'_>| {
            other.outcome() == Some(Outcome::Done) && other.earlier_attempts().next().is_none()
        };
        let success = self.calls.iter().find(is_plain)?.last_reply()?.reply;
        let letters = |reply: &str| reply.replace(|c: char| c.is_ascii_digit(), "");
        let reply = put.last_reply()?.reply;
        // A reply of digits alone may be an error code.
        (reply == success || letters(reply) != letters(success))
            .then_some(reply == success)
            .filter(|_| !reply.is_empty())
    }

    /// Returns a cause for a Put that returned an error although it has taken effect.
    fn diagnose_rejected_put(&self, put: &Call<'_>) -> Option<Cause> {
        if let Some(cause) = put.diagnose_giving_up() {
            return Some(cause);
        }
        let is_retry =
            put.outcome() == Some(Outcome::WrongVersion) && self.executed_attempt(put).is_some();
        is_retry.then(causes::version_error_after_retry)
    }

    /// Returns a cause if `call` is a Put that succeeded with a version that the key cannot have
    /// had, and one server has answered all calls on the key without a restart.
    fn diagnose_wrong_check(&self, call: &Call<'_>) -> Option<Cause> {
        let (version, server) = (call.version?, call.answering_server()?);
        let others =
            || self.calls.iter().filter(|other| other.key == call.key && other.at < call.at);
        let is_plain = call.outcome()? == Outcome::Done
            && others().all(|other| other.answering_server().is_none_or(|one| one == server))
            && self
                .last_crash_event(server)
                .is_none_or(|(at, _)| others().all(|other| other.returned_at() > Some(at)))
            && self
                .contents
                .transfers
                .iter()
                .all(|message| !contains_string(&message.bytes, call.key));
        // A Put that began later may have created the key while this one was in progress.
        let is_missing = self
            .calls
            .iter()
            .filter(|other| other.key == call.key && other.at != call.at)
            .all(|other| other.is_rejected() || Some(other.at) > call.returned_at());
        is_plain.then(|| {
            if is_missing {
                causes::key_created_with_version(version)
            } else {
                causes::version_not_compared(version)
            }
        })
    }

    /// Returns a cause if a call returned a result that no committed entry has produced.
    fn diagnose_unearned_result(&self, call: &Call<'_>, findings: &mut Findings) -> Option<Cause> {
        if let Some(cause) = call.diagnose_giving_up() {
            return Some(cause);
        }
        let attempt = call.last_reply()?;
        let (server, delivered, replied) = (attempt.to, attempt.delivered?, attempt.replied?);
        if call.outcome()? == Outcome::Done && self.has_reply_of_success(call) == Some(false) {
            return Some(causes::clerk_accepts_refusal(shorten_and_quote(attempt.reply)));
        }
        let log = self.contents.log(server).filter(|_| self.can_recognize_writes_in_entries())?;
        let mut own = self.entries_of(call);
        own.retain(|entry| entry.server == server && entry.at >= delivered);
        if let Some(entry) = own.last().filter(|entry| log.replacing_entry(entry).is_some()) {
            findings.add_line(entry.at, self.describe_entry(entry, &call.format_operation()));
            return Some(causes::reply_for_replaced_entry(
                call.format_operation(),
                server,
                entry.index,
            ));
        }
        if delivered.micros < replied.micros
            || self.has_round_trip(server, delivered.event..replied.event)
            || log.entries.iter().any(|entry| (delivered..replied).contains(&entry.at))
        {
            return None;
        }
        let reply = shorten_and_quote(attempt.reply);
        findings.add_line(
            replied,
            format!("{server} replies {reply} at once, without asking its peers"),
        );
        let refusal = self.diagnose_accepted_refusal(attempt, findings);
        refusal.or_else(|| Some(causes::answer_from_local_state(server, call.op)))
    }

    /// Returns a cause for a Get that has the value of `put` with another version.
    fn diagnose_wrong_version(
        &self,
        put: &Call<'_>,
        get: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (server, expected, found) =
            (get.answering_server()?, put.next_version()?, get.observed_version()?);
        if put.is_rejected() {
            return (put.attempts.len() == 1).then(causes::rejected_put_changes_value);
        }
        let restores = self.snapshot_restores(server);
        let restore = restores
            .iter()
            .rfind(|restore| put.at < restore.at && Some(restore.at) < get.returned_at());
        findings
            .lines
            .extend(restore.map(|restore| crate::Line::at(restore.at, restore.describe())));
        Some(match (restore, self.describe_moves(put, get, findings)) {
            (Some(_), true) => return None,
            (None, false)
                if put.answering_server() != Some(server)
                    && !self.contents.snapshots.is_empty() =>
            {
                return None;
            }
            (Some(_), false) => causes::versions_not_in_snapshot(server, found, expected),
            (None, true) => causes::versions_not_moved(server, found, expected),
            (None, false) => causes::version_not_incremented(server, found, expected),
        })
    }

    /// Returns a cause for a result of `call` that ignores the effect of `put`.
    fn diagnose_lost_put(
        &self,
        put: &Call<'_>,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let is_written = put.outcome() == Some(Outcome::Done);
        let has_moved = self.describe_moves(put, call, findings);
        findings.choose_cause(&[
            &|facts| is_written.then(|| self.diagnose_unearned_result(put, facts))?,
            &|facts| self.diagnose_unearned_result(call, facts),
            &|facts| self.diagnose_loss_in_move(put, call, facts),
            &|facts| self.diagnose_loss_in_restore(put, call, facts).filter(|_| !has_moved),
            &|_| self.diagnose_wrong_check(call),
        ])
    }

    /// Checks whether the server that answered `call` lost `put` when it had to restore a snapshot.
    fn diagnose_loss_in_restore(
        &self,
        put: &Call<'_>,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (server, until) = (call.answering_server()?, call.answer_sent_at()?);
        let restores = self.snapshot_restores(server);
        let restore = restores.iter().rfind(|restore| restore.at < until)?;
        let (key, saved) = (call.key, self.version_in_table(&restore.snapshot.bytes, call.key));
        let contents = saved.map_or(format!("in which no value of '{key}' is found"), |version| {
            format!("which has the value of version {version}")
        });
        findings.add_line(restore.at, format!("{}, {contents}", restore.describe()));
        if saved > call.observed_version() {
            return Some(restore.cause_if_ignored());
        }
        let is_missing = call.outcome()? == Outcome::NoKey;
        self.diagnose_snapshots_without_data(put).filter(|_| is_missing)
    }

    /// Returns the version whose value follows `key` in an encoded table, if the value shows it.
    pub(super) fn version_in_table(&self, bytes: &[u8], key: &str) -> Option<u64> {
        let encoded = [&encoded_number(key.len() as u64), key.as_bytes()].concat();
        let rest = &bytes
            [bytes.windows(encoded.len()).position(|window| window == encoded)? + encoded.len()..];
        let puts = self
            .calls
            .iter()
            .filter(|put| put.key == key && !put.value.is_empty() && !put.is_rejected());
        let found = puts.filter(|put| {
            let near = &rest[..rest.len().min(put.value.len() + KEY_TO_VALUE_BYTES_MAX)];
            contains_string(near, &put.value)
        });
        found.filter_map(Call::next_version).min()
    }
}
