//! Follows a call of `submit`, in the tests of `rsm`, to the log entry that answered it.

use run_protocol::Symptom;
use trace::{EventKind, Operation, Outcome};

use crate::{
    Diagnosis, Moment,
    calls::Call,
    causes::{self, Cause},
    contents::Entry,
    evidence::{Evidence, Findings},
};

impl<'a> Call<'a> {
    /// Returns the server to which this call submits a command.
    pub(super) fn submitting_server(&self) -> Option<&'a str> {
        match self.operation {
            Some(Operation::Submit { server, .. }) => Some(server),
            _ => None,
        }
    }

    /// Returns whether this call submits a command to a leader that is cut off.
    fn is_in_minority(&self) -> bool {
        matches!(self.operation, Some(Operation::Submit { in_minority: true, .. }))
    }

    /// Returns the counter's value that the call has returned.
    fn counter_value(&self) -> Option<u64> {
        match self.outcome()? {
            Outcome::Number(value) => Some(value),
            _ => None,
        }
    }

    fn has_failed(&self) -> bool {
        self.outcome() == Some(Outcome::Failed)
    }
}

impl Evidence<'_> {
    /// Diagnoses the call of `submit` that a failure is about.
    pub(super) fn diagnose_submits(&self, symptom: Symptom) -> Option<Diagnosis> {
        let mut in_minority = self.calls.iter().filter(|call| call.is_in_minority());
        let mut findings = Findings::default();
        let (call, cause) = if symptom == Symptom::EarlyReturn {
            let call = in_minority.next()?;
            (call, self.diagnose_abandoned_submit(call))
        } else if let Some(call) =
            in_minority.find(|call| call.answer.is_some() && !call.has_failed())
        {
            (call, self.diagnose_foreign_output(call, &mut findings))
        } else if symptom == Symptom::Waiting {
            let call = self.calls.iter().find(|call| !call.has_returned_before(self.end.event))?;
            (call, self.diagnose_stuck_submit(call, &mut findings))
        } else {
            let (earlier, call) = self.first_repeated_value()?;
            findings.add_line(
                earlier.returned_at()?,
                format!("{} returns {}", earlier.op, earlier.counter_value()?),
            );
            (call, self.diagnose_repeated_value(earlier, call, &mut findings))
        };
        findings.add_line(call.at, format!("the test calls {}", call.op));
        if let Some(entry) = self.first_entry_after(call) {
            findings.add_line(entry.at, self.describe_entry(entry, "its next command"));
        }
        let result = call.returned_at().map_or("has not returned".to_owned(), |at| {
            findings.add_line(at, format!("the call returns {}", call.describe_outcome()));
            format!("returned {}", call.describe_outcome())
        });
        Some(Diagnosis::new(format!("{} {result}", call.op), findings, cause))
    }

    /// Returns the entries that the call's server has sent since the call.
    fn entries_after<'s>(&'s self, call: &'s Call<'_>) -> impl Iterator<Item = &'s Entry<'s>> {
        let server = call.submitting_server().unwrap_or_default();
        let entries = self.contents.log(server).into_iter().flat_map(|log| &log.entries);
        entries.filter(move |entry| entry.server == server && entry.at >= call.at)
    }

    /// Returns the first entry that the call's server sent after the call. Of several concurrent
    /// calls, it belongs to the first.
    fn first_entry_after<'s>(&'s self, call: &'s Call<'_>) -> Option<&'s Entry<'s>> {
        self.entries_after(call).next()
    }

    /// Returns an increment, and the first one after it that did not return a higher value.
    fn first_repeated_value(&self) -> Option<(&Call<'_>, &Call<'_>)> {
        let increments: Vec<_> =
            self.calls.iter().filter(|call| call.counter_value().is_some()).collect();
        increments.windows(2).map(|pair| (pair[0], pair[1])).find(|(earlier, call)| {
            earlier.has_returned_before(call.at.event)
                && call.counter_value() <= earlier.counter_value()
        })
    }

    /// Returns a cause if a call failed after it had waited on a leader that was cut off. A call
    /// that fails at once may have been refused before it reached Raft.
    fn diagnose_abandoned_submit(&self, call: &Call<'_>) -> Option<Cause> {
        let has_waited = call.has_failed() && call.returned_at()?.micros > call.at.micros;
        has_waited.then(causes::submit_gives_up_in_minority)
    }

    /// Returns a cause if a call on a leader that was cut off has another command's output.
    fn diagnose_foreign_output(&self, call: &Call<'_>, findings: &mut Findings) -> Option<Cause> {
        // Only an increment returns a value, and this call's command is not one.
        call.counter_value()?;
        let log = self.contents.log(call.submitting_server()?);
        if let Some(other) = log.and_then(|log| log.replacing_entry(self.first_entry_after(call)?))
        {
            findings.add_line(other.at, self.describe_entry(other, "another command"));
        }
        Some(causes::submit_returns_other_output())
    }

    /// Returns a cause if `call` repeats a value after a restart that the log has survived.
    fn diagnose_repeated_value(
        &self,
        earlier: &Call<'_>,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let server = call.submitting_server()?;
        let (restart, _) =
            self.last_crash_event(server).filter(|(at, _)| (earlier.at..call.at).contains(at))?;
        if let Some(restore) = self.snapshot_restores(server).last() {
            findings.add_line(restore.at, restore.describe());
            return None;
        }
        findings.add_line(restart, format!("{server} restarts without a snapshot"));
        let has_kept_log =
            self.first_entry_after(call)?.index > self.first_entry_after(earlier)?.index;
        has_kept_log.then(causes::old_entry_answers_submit)
    }

    /// Returns a cause for a call that does not return although Raft has sent its command.
    fn diagnose_stuck_submit(&self, call: &Call<'_>, findings: &mut Findings) -> Option<Cause> {
        let server = call.submitting_server()?;
        findings.blocked.push(server.to_owned());
        if matches!(self.last_crash_event(server), Some((_, EventKind::Crashes))) {
            return None;
        }
        // Entries are not matched with calls, so a call has an entry only if all of them have one.
        // That includes the calls that have returned since, and those that Raft may have refused.
        let calls_since = |at: Moment| {
            let calls = self.calls.iter().filter(|other| other.submitting_server() == Some(server));
            calls.filter(move |other| !other.has_returned_before(at.event))
        };
        let first = calls_since(call.at).next()?;
        let (calls, entries) = (calls_since(first.at).count(), self.entries_after(first).count());
        if entries < calls {
            if self.contents.log(server).is_some() {
                let text = match entries {
                    0 => format!("{server} has sent no entry since the call"),
                    _ => {
                        format!("{server} has sent entries for at most {entries} of {calls} calls")
                    }
                };
                findings.add_line(self.end, text);
            }
            return None;
        }
        if self.entries_after(first).all(|entry| entry.committed.is_some()) {
            return Some(causes::result_not_delivered(server));
        }
        findings
            .lines
            .push(self.answer_to_newer_leader(server, self.first_entry_after(call)?.term)?);
        Some(causes::submit_outlives_term(server))
    }
}
